"""What a client knows of its cluster: the nodes, the time for request ids, and the keyspaces that it writes."""

import dataclasses
import functools
import logging
import math
import os
import re
import sys
import threading
from collections.abc import Callable
from typing import Any

from ._channel import prepare_process
from ._connection import Connection, ProbeConnection
from ._credentials import Credentials
from ._failure import DEADLINE_EXCEEDED, FAILED_PRECONDITION, Failure
from ._gevent import has_greenlets, note_main_hub
from ._messages import number_of, words
from ._nearest import LAN_SECONDS, Nearest, jitter
from ._pipeline import Pipeline
from ._retry_budget import RetryBudget
from ._runtime import Runtime, Signal, now

_REFRESH_SECONDS = 60
_REFRESH_TIMEOUT_SECONDS = 2
_LOOKUP_SECONDS_MIN = 0.5
_PROBE_REQUESTS_MAX, _PROBE_TIMEOUT_SECONDS = 4, 3
_PROBE = {"named_only": True, "known_epoch": 1 << 62}  # with this epoch the answer leaves out the nodes
# A node puts several writes into one log entry only if the times of their ids are equal.
_ID_TIME_STEP_US = 4000
_REPLICATION_QUORUM, _ROUTING_WHOLE, _SERVING = 2, 2, 1
_BROKEN_OFF = re.compile("reset by peer|socket closed|handshake", re.IGNORECASE)

log = logging.getLogger("quorate")
log.addHandler(logging.NullHandler())


@dataclasses.dataclass(frozen=True)
class KeyspaceInfo:
    is_quorum: bool
    is_cache: bool
    routes_by_tag: bool
    policy_epoch: int
    fresh_read: dict[str, int]  # the header of a read that sees every acknowledged write


def _fresh_read(policy: Any, older: Any) -> dict[str, int]:
    """`older` is the policy before a change that is under way."""
    if policy.replication != _REPLICATION_QUORUM:
        return {"read_mode": number_of("ReadMode", "read", "linearizable")}
    if words("QuorumSize").get(policy.write_quorum) in ("local", "each"):
        return {"quorum": number_of("QuorumSize", "quorum", "each")}
    if number_of("OnPartition", "on_partition", "sloppy") in (policy.on_partition, older.on_partition):
        return {"quorum": number_of("QuorumSize", "quorum", "all")}  # the node then waits for the hints
    named = {"all": policy.replicas, "quorum": policy.replicas // 2 + 1}
    written = min(named.get(words("QuorumSize").get(each, "quorum"), each)
                  for each in (policy.write_quorum, older.write_quorum or policy.write_quorum))
    return {"quorum": policy.replicas + 1 - written}


class Node(Connection):
    # It has named its cluster, and has not failed since. Nothing else is sent to a node before that, so that a dead one
    # leaves no write unknown.
    is_verified = False
    answered_at = -math.inf
    lookup_seconds = 0.0
    _pipeline: Pipeline | None = None

    def shared_pipeline(self) -> Pipeline:
        if self._pipeline is None or not self._pipeline.is_usable():
            with self._mutex:
                if self._pipeline is None or not self._pipeline.is_usable():
                    self._pipeline = Pipeline(self)
        return self._pipeline

    def end_pipeline(self) -> None:
        if self._pipeline is not None:
            self._pipeline.stop_sending()


@dataclasses.dataclass
class _Lookup:
    done: Signal
    failure: Failure | None = None
    keyspace: KeyspaceInfo | None = None


class Cluster:
    """All calls go to `current`, which forwards them, until it fails or a nearer node answers. It is thread-safe."""

    def __init__(self, runtime: Runtime, endpoints: list[str], credentials: Credentials, discover: bool,
                 region: str = "") -> None:
        self.runtime = runtime
        self.is_closed = False
        self.id = 0
        self._endpoints, self._credentials, self._discover = endpoints, credentials, discover
        self._region = region
        self._owner = (0, False)  # locks are useless after a fork, and after gevent has replaced the threads
        self._nodes: dict[str, Node] = {}
        self._inherited: list[Node] = []
        self._first_use: dict[object, threading.Lock] = {}  # by owner
        self._refresh_at = math.inf
        note_main_hub()

    def __del__(self) -> None:
        # The threads of a pipeline would outlive a client that nobody closed.
        for node in self._nodes.values() if not sys.is_finalizing() and self.process == os.getpid() else ():
            node.end_pipeline()

    def __repr__(self) -> str:
        return ",".join(self._endpoints) + (", closed" if self.is_closed else "")

    def enter(self) -> None:
        """Every call begins with this."""
        if self._owner != (owner := (os.getpid(), has_greenlets())):
            with self._first_use.setdefault(owner, threading.Lock()):
                if self._owner != owner:
                    prepare_process(self.runtime)
                    self._start_over()
                    self._owner = owner
        if now() > self._refresh_at:
            self._refresh_at = now() + _REFRESH_SECONDS
            self._start_lookup(self.current, "", _REFRESH_TIMEOUT_SECONDS)
        self._search_if_due()

    def _start_over(self) -> None:
        """A forked process must not use its parent's request ids, nor use or close its connections."""
        self._inherited += self._nodes.values()
        self._mutex = threading.Lock()
        self._nodes = {address: Node(self.runtime, address, self._credentials)
                       for address in jitter.sample(self._endpoints, len(self._endpoints))}
        self.current = next(iter(self._nodes.values()))
        self.left: set[Node] = set()  # those that failed as `current` since a call last succeeded
        self._nearest = Nearest(self._region)
        self._seeks_refuge = False
        self._no_refuges: set[Node] = set()  # searches skip these until all nodes have had their turn
        self.attempt_seconds = 0.0  # the longest of the recent attempts with a short timeout
        self.retry_budget = RetryBudget()
        self.keyspaces: dict[str, KeyspaceInfo] = {}
        self.open_calls: set[object] = set()  # of single operations
        self.open_watches: set[object] = set()
        self.on_close: set[Callable[[], None]] = set()
        self._lookups: dict[tuple[Node, str], _Lookup] = {}
        self._epoch = 0
        self._refresh_at = now() + _REFRESH_SECONDS
        self._client_id, self._sequence = os.urandom(16), 0
        self._time_ahead_us: float | None = None  # of the local clock; it only grows

    @property
    def process(self) -> int:
        """The process that the connections belong to."""
        return self._owner[0]

    @property
    def size(self) -> int:
        return len(self._nodes)

    def after(self, node: Node, hint: str = "", tried: set[Node] | None = None, goes_far: bool = False) -> Node:
        """Returns the node to try next: the one at `hint` if it is known, or else the nearest that has not failed.

        It empties `tried` once that has all nodes.
        """
        nodes = self._nodes
        if hint in nodes and hint != node.address:
            return nodes[hint]
        order = list(nodes.values())
        for failed in (skipped := tried or set(), self.left):
            if failed.issuperset(order):
                failed.clear()
        start = order.index(node) + 1 if node in order else 0
        local, fast = self._nearest.preferred()
        return min(order[start:] + order[:start], key=lambda each: (
            each is node, each in skipped, each in self.left, (each.address in local) == goes_far,
            (each.address in fast) == goes_far))

    def leaves_region(self, to: Node) -> bool:
        local, _ = self._nearest.preferred()
        return self.current.address in local and to.address not in local

    def seek_refuge(self, tried: set[Node], reason: str) -> None:
        """Moves to a far node, but only once that is known to be ready. `current` still answers, and may serve other
        calls, which must not wait at a node behind a cut."""
        owner, origin, skipped = self._owner, self.current, self._no_refuges
        # A far node may have failed only because the call's time ran out there.
        stalled = {each for each in tried if not self.leaves_region(each)}

        async def move() -> None:
            try:
                skipped.update([origin] if skipped else [origin, *stalled])
                skipped.add(to := self.after(origin, "", skipped, goes_far=True))
                if to is not origin and await self._move(owner, origin.address, to.address, reason):
                    skipped.clear()
            finally:
                self._seeks_refuge = False

        with self._mutex:
            if self._seeks_refuge:
                return
            self._seeks_refuge = True
        self.runtime.spawn(move())

    def new_request_id(self, count: int = 1) -> dict[str, Any]:
        """Reserves `count` sequence numbers, and returns the first."""
        with self._mutex:
            self._sequence += count
            time_us = int(now() * 1e6 + (self._time_ahead_us or 0)) // _ID_TIME_STEP_US * _ID_TIME_STEP_US
            return {"client_id": self._client_id, "sequence": self._sequence - count + 1, "cluster_time_us": time_us}

    async def look_up(self, node: Node, keyspace: str, seconds: float, deadline: float) -> KeyspaceInfo | None:
        """Verifies the node, and returns the keyspace if it exists. Concurrent calls share one request."""
        # A lookup that takes too long for this call still serves the next one.
        lookup = self._start_lookup(node, keyspace, max(seconds, _LOOKUP_SECONDS_MIN))
        if not await lookup.done.wait_for(min(seconds, deadline - now())):
            hint = "; other gRPC channels that were open at the fork can cause this" if self._inherited else ""
            raise Failure(DEADLINE_EXCEEDED, f"node {node.address}: no answer in time{hint}", sent=False)
        if lookup.failure is not None:
            raise lookup.failure.unsent()
        return lookup.keyspace

    def remember(self, keyspace: Any) -> KeyspaceInfo:
        info = self.keyspaces[keyspace.name] = KeyspaceInfo(
            keyspace.policy.replication == _REPLICATION_QUORUM, bool(keyspace.policy.evict),
            keyspace.policy.routing != _ROUTING_WHOLE, keyspace.policy_epoch,
            _fresh_read(keyspace.policy, getattr(keyspace.change, "from")))
        return info

    def close(self) -> None:
        self.is_closed = True
        if self.process == os.getpid():
            for end in self.on_close.copy():
                end()
            for node in self._nodes.values():
                node.close()

    def _search_if_due(self) -> None:
        if self._nearest.is_due(self.current.address):
            with self._mutex:
                begins = self._nearest.begin_search(self.current.address)
            if begins:
                self.runtime.spawn(self._nearest.search(functools.partial(self._probe, self._owner),
                                                        functools.partial(self._move, self._owner)))

    def _serves(self, owner: object) -> bool:
        """A greenlet goes on in a forked child, and a thread after gevent's patch."""
        return not self.is_closed and owner == (os.getpid(), has_greenlets())

    async def _probe(self, owner: object, address: str) -> float:
        """Its own connection waits behind no large value, and does not stay open."""
        connection, least = ProbeConnection(self.runtime, address, self._credentials), math.inf
        self.on_close.add(connection.close)
        try:
            for _ in range(_PROBE_REQUESTS_MAX):
                if least < LAN_SECONDS or not self._serves(owner):
                    break
                began = now()
                await connection.call("Admin.GetClusterState", _PROBE, _PROBE_TIMEOUT_SECONDS)
                least = min(least, now() - began)
            return least
        except Failure:
            return math.inf
        finally:
            self.on_close.discard(connection.close)
            connection.close()

    async def _move(self, owner: object, origin: str, address: str, reason: str = "it is nearer") -> bool:
        if not self._serves(owner) or (node := self._nodes.get(address)) is None:
            return False
        try:
            await self.look_up(node, "", _PROBE_TIMEOUT_SECONDS, math.inf)  # so no call waits for the connection
            # A node that is cut off from its cluster still answers a lookup.
            if not self._serves(owner) or (
                    await node.call("Health.Check", {}, _PROBE_TIMEOUT_SECONDS)).value != _SERVING:
                return False
        except Failure:
            return False
        if moves := self._serves(owner) and self.current.address == origin:
            self.current = node
            log.info("leaving node %s for %s: %s", origin, address, reason)
        return moves

    def _start_lookup(self, node: Node, keyspace: str, seconds: float) -> _Lookup:
        new = _Lookup(self.runtime.signal())
        lookup = self._lookups.setdefault((node, keyspace), new)
        if lookup is new:
            self.runtime.spawn(self._ask(node, keyspace, seconds, new))
        return lookup

    async def _ask(self, node: Node, keyspace: str, seconds: float, lookup: _Lookup) -> None:
        lookup.failure = Failure(DEADLINE_EXCEEDED, f"node {node.address}: the request was cancelled")
        try:
            node.reload_certificates()
            began = now()
            state = await node.call(
                "Admin.GetClusterState", {"named_only": True, "keyspaces": [keyspace] if keyspace else []}, seconds)
            node.lookup_seconds = now() - began
            self._learn(node, state)
            lookup.keyspace = next((self.remember(each) for each in state.keyspaces if each.name == keyspace), None)
            lookup.failure = None
        except Failure as failure:
            lookup.failure = failure
            if failure.is_from_network and _BROKEN_OFF.search(failure.text):
                failure.text += f"; {self._credentials.hint()}"
        finally:
            self._lookups.pop((node, keyspace), None)
            lookup.done.set()
        self._search_if_due()

    def _learn(self, node: Node, state: Any) -> None:
        regions = {each.address: each.zone.partition("/")[0] for each in state.nodes if not each.removed}
        with self._mutex:
            self.id = self.id or int(state.cluster_id[:16], 16)
            if self.id != int(state.cluster_id[:16], 16):
                raise Failure(FAILED_PRECONDITION, f"node {node.address}: it belongs to cluster {state.cluster_id}, "
                              f"and this client to {self.id:016x}…", reason="WRONG_CLUSTER")
            self._credentials.cluster = (("quorate-cluster", f"{self.id:016x}"),)
            ahead_us = state.cluster_time_us - now() * 1e6
            self._time_ahead_us = ahead_us if self._time_ahead_us is None else max(self._time_ahead_us, ahead_us)
            is_first = self._epoch == 0
            if state.epoch > self._epoch and not self.is_closed:
                self._epoch = state.epoch
                members = list(regions) if self._discover else []
                kept = [address for address in self._nodes if address in self._endpoints or address in members]
                self._nodes = {address: self._nodes.get(address) or Node(self.runtime, address, self._credentials)
                               for address in kept + jitter.sample(members, len(members))}
                self._nearest.learn({address: regions.get(address, "") for address in self._nodes})
            node.is_verified, node.answered_at = True, now()
        if is_first and self._region and self._region not in regions.values():
            log.warning("no node is in region %r, so the client prefers the fastest", self._region)
