"""What a client knows of its cluster: the nodes, the time for request ids, and the keyspaces that it writes."""

import dataclasses
import math
import os
import random
import re
import sys
import threading
from collections.abc import Callable
from typing import Any

from ._channel import prepare_process
from ._connection import Connection
from ._credentials import Credentials
from ._failure import DEADLINE_EXCEEDED, FAILED_PRECONDITION, Failure
from ._gevent import has_greenlets, note_main_hub
from ._messages import number_of, words
from ._pipeline import Pipeline
from ._retry_budget import RetryBudget
from ._runtime import Runtime, Signal, now

_REFRESH_SECONDS = 60
_REFRESH_TIMEOUT_SECONDS = 2
_LOOKUP_SECONDS_MIN = 0.5
# A node puts several writes into one log entry only if the times of their ids are equal.
_ID_TIME_STEP_US = 4000
_REPLICATION_QUORUM, _ROUTING_WHOLE = 2, 2
_BROKEN_OFF = re.compile("reset by peer|socket closed|handshake", re.IGNORECASE)

# The program may seed the module's generator alike in all its processes.
jitter = random.SystemRandom()


@dataclasses.dataclass(frozen=True)
class KeyspaceInfo:
    is_quorum: bool
    routes_by_tag: bool
    policy_epoch: int
    fresh_read: dict[str, int]  # the header of a read that sees every acknowledged write


def _fresh_read(policy: Any, older: Any) -> dict[str, int]:
    """`older` is the policy before a change that is under way."""
    if policy.replication != _REPLICATION_QUORUM:
        return {"read_mode": number_of("ReadMode", "read", "linearizable")}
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
    """All calls go to `current`, which forwards them, until it fails. It is thread-safe."""

    def __init__(self, runtime: Runtime, endpoints: list[str], credentials: Credentials, discover: bool) -> None:
        self.runtime = runtime
        self.is_closed = False
        self.id = 0
        self._endpoints, self._credentials, self._discover = endpoints, credentials, discover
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

    def _start_over(self) -> None:
        """A forked process must not use its parent's request ids, nor use or close its connections."""
        self._inherited += self._nodes.values()
        self._mutex = threading.Lock()
        self._nodes = {address: Node(self.runtime, address, self._credentials)
                       for address in jitter.sample(self._endpoints, len(self._endpoints))}
        self.current = next(iter(self._nodes.values()))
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

    def after(self, node: Node, hint: str = "") -> Node:
        """Returns the node to try next: the one at `hint` if it is known."""
        nodes = self._nodes
        if hint in nodes and hint != node.address:
            return nodes[hint]
        order = list(nodes.values())
        return order[(order.index(node) + 1) % len(order) if node in order else 0]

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
            keyspace.policy.replication == _REPLICATION_QUORUM, keyspace.policy.routing != _ROUTING_WHOLE,
            keyspace.policy_epoch, _fresh_read(keyspace.policy, getattr(keyspace.change, "from")))
        return info

    def close(self) -> None:
        self.is_closed = True
        if self.process == os.getpid():
            for end in self.on_close.copy():
                end()
            for node in self._nodes.values():
                node.close()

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

    def _learn(self, node: Node, state: Any) -> None:
        with self._mutex:
            self.id = self.id or int(state.cluster_id[:16], 16)
            if self.id != int(state.cluster_id[:16], 16):
                raise Failure(FAILED_PRECONDITION, f"node {node.address}: it belongs to cluster {state.cluster_id}, "
                              f"and this client to {self.id:016x}…", reason="WRONG_CLUSTER")
            ahead_us = state.cluster_time_us - now() * 1e6
            self._time_ahead_us = ahead_us if self._time_ahead_us is None else max(self._time_ahead_us, ahead_us)
            if self._discover and state.epoch > self._epoch and not self.is_closed:
                self._epoch = state.epoch
                members = [each.address for each in state.nodes if not each.removed]
                kept = [address for address in self._nodes if address in self._endpoints or address in members]
                self._nodes = {address: self._nodes.get(address) or Node(self.runtime, address, self._credentials)
                               for address in kept + jitter.sample(members, len(members))}
            node.is_verified, node.answered_at = True, now()
