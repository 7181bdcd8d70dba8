"""One call of the program: attempts at one node after another, until it ends as done, not done or unknown."""

import math
import os
import re
from collections.abc import Awaitable, Callable, Coroutine
from typing import Any, TypeVar

from ._channel import outwait_forks, unrepeatable_writes
from ._cluster import Cluster, KeyspaceInfo, Node, log
from ._errors import QuorateError, UnknownOutcomeError
from ._failure import CANCELLED, DEADLINE_EXCEEDED, INVALID_ARGUMENT, NOT_FOUND, Failure
from ._nearest import jitter
from ._runtime import now

T = TypeVar("T")
Repeat = Callable[[str], Coroutine[Any, Any, Any]]

# A node has this long for an attempt. Each timeout doubles it, since the node may only be slow.
_ATTEMPT_SECONDS, _ATTEMPT_SECONDS_MIN = 2, 0.5
_DOUBLINGS_MAX = 5
# A larger request may take long to send, and would hold up the others in a pipeline.
LARGE_BYTES = 256 << 10
# The node's time ends this much sooner than ours, so that its answer says whether a write was applied.
_ANSWER_MARGIN_SECONDS = 0.1
# Below this timeout, the margin, the shortest attempt and the pauses shrink with it.
_SHORT_TIMEOUT_SECONDS = 1
# An idle gRPC may not notice that its connection has closed, which would leave a write without an id unknown.
_IDLE_SECONDS = 2
_NODE_SECONDS_MAX = 3600
_BACKOFF_SECONDS, _BACKOFF_DOUBLINGS_MAX = 0.02, 3
# A node may lag behind the creation of a keyspace.
_MISSING_KEYSPACE_RETRIES = 3
_ID_RENEWALS_MAX = 3
_REQUEST_BYTES_MAX = 19 << 20


def backoff(failures: int) -> float:
    return float(jitter.uniform(0.5, 1) * _BACKOFF_SECONDS * 2 ** min(failures, _BACKOFF_DOUBLINGS_MAX))


def _scaled(seconds: float, timeout: float) -> float:
    return seconds * min(max(timeout, 0) / _SHORT_TIMEOUT_SECONDS, 1)


def is_worth_trying(pause: float, deadline: float, timeout: float) -> bool:
    """An attempt without time could only turn "not done" into "unknown"."""
    return now() + pause + 2 * _scaled(_ANSWER_MARGIN_SECONDS, timeout) < deadline


def request_id_text(request_id: dict[str, Any]) -> str:
    return f"{request_id['client_id'].hex()}-{request_id['sequence']}-{request_id['cluster_time_us']}"


def _parse_request_id(text: str) -> dict[str, Any]:
    match = isinstance(text, str) and re.fullmatch(r"([0-9a-fA-F]{32})-(\d{1,19})-(\d{1,19})", text)
    if not match:
        raise ValueError(f"request_id must be that of an UnknownOutcomeError, not {text!r}")
    return {"client_id": bytes.fromhex(match[1]), "sequence": int(match[2]), "cluster_time_us": int(match[3])}


class Call:
    """One task uses it, but for `cancel`."""

    def __init__(self, cluster: Cluster, timeout: float, keyspace: str = "", *, writes: bool = False,
                 request_id: str | None = None, ids: int = 1, size: int = 0) -> None:
        cluster.enter()
        self.cluster, self.keyspace, self.writes = cluster, keyspace, writes
        self.deadline = now() + timeout
        self.node: Node = cluster.current
        self.request_id = None if request_id is None else _parse_request_id(request_id)
        self.may_be_applied = writes and request_id is not None
        self.is_repeatable = True  # after an attempt that may be applied
        self.is_urgent = False  # it may renew or release a lock, so the retry budget does not delay it
        self.needs_keyspace = writes and keyspace != ""
        self.keyspace_info: KeyspaceInfo | None = None
        self.seconds = 0.0  # for the current attempt
        self.failure: Failure | None = None  # the one that explains most
        self._ids, self._size = ids, size
        self._failures = self._timeouts = self._renewals = self._misses = 0
        self._is_cancelled = False
        self._tried: set[Node] = set()
        self._timeout, self._process = timeout, cluster.process

    async def run(self, attempt: Callable[[dict[str, Any]], Awaitable[T]], repeat: Repeat | None = None) -> T:
        """Calls `attempt` with a request header until it raises no Failure. `repeat` is for the error's `retry`."""
        while True:
            try:
                began = now()
                header = await self._prepare()
                if not self.is_repeatable:
                    unrepeatable_writes.add(self)
                result = await attempt(header)
                if self.deadline - began < _SHORT_TIMEOUT_SECONDS:
                    self.cluster.attempt_seconds = max(now() - began, 0.8 * self.cluster.attempt_seconds)
                if self.writes:  # a watch may end without an answer
                    self.node.answered_at = now()
                if self._failures and self.keyspace and not self._is_cancelled:
                    self.cluster.current = self.node
                self.cluster.left.clear()
                self.cluster.retry_budget.note_success(self.keyspace, self._size)
                return result
            except Failure as failure:
                failed, pause = self.node, self._pause_after(failure)
                if pause is not None:  # the failure's text may quote a key
                    log.debug("retrying a call on %r in %.3f s: %s at node %s", self.keyspace, pause, failure.reason,
                              failed.address)
            finally:
                unrepeatable_writes.discard(self)
            if pause is None:
                raise self.error_for(self.failure, self.may_be_applied, self.request_id, repeat)
            if pause > 0:
                await self.cluster.runtime.sleep(pause)

    def note_progress(self) -> None:
        """The node has served a part of the call, so the next failure gets the shortest pause."""
        self._failures, self._misses, self.failure = self.cluster.size, 0, None
        self._tried = {each for each in self._tried if each.is_verified}  # those that were down may be back by then
        self.cluster.left.clear()

    def cancel(self) -> None:
        self._is_cancelled = True

    def error_for(self, failure: Failure | None, may_be_applied: bool, request_id: dict[str, Any] | None,
                  repeat: Repeat | None) -> QuorateError:
        assert failure is not None
        error = failure.to_error(may_be_applied)
        if failure.is_transient and self._failures > 1:
            error.args = (f"{error} ({self._failures} attempts failed)",)
        if isinstance(error, UnknownOutcomeError) and request_id is not None and self.is_repeatable:
            text = error.request_id = request_id_text(request_id)
            if repeat is not None and failure.reason != "REQUEST_ID_EXPIRED":
                runtime, again = self.cluster.runtime, repeat
                error._repeat = lambda: runtime.for_caller(again(text))
        return error

    async def _prepare(self) -> dict[str, Any]:
        await outwait_forks(self.cluster.runtime, self.deadline)
        if self.cluster.is_closed or self._is_cancelled or self._process != os.getpid():
            raise Failure(CANCELLED, "the client is closed", reason="CLOSED", sent=False)
        if self._size > _REQUEST_BYTES_MAX:
            raise Failure(INVALID_ARGUMENT, f"the request has {self._size} bytes, more than any node accepts",
                          reason="INVALID_FIELD", sent=False)
        patience = _ATTEMPT_SECONDS * 2 ** min(self._timeouts, _DOUBLINGS_MAX)
        if not self._timeouts and self.cluster.size > 1:  # a second node must have a chance
            needed = max(_scaled(_ATTEMPT_SECONDS_MIN, self._timeout), 2 * self.cluster.attempt_seconds)
            patience = min(patience, max((self.deadline - now()) / 2, min(needed, _ATTEMPT_SECONDS_MIN)))
        info = self.keyspace_info = self.cluster.keyspaces.get(self.keyspace)
        missing = self.keyspace if self.needs_keyspace and info is None else ""
        looks_up = bool(missing) or not self.node.is_verified or self._size > LARGE_BYTES
        has_no_id = self.writes and (not self.is_repeatable or (info is not None and info.is_quorum))
        was_idle = has_no_id and not looks_up and (
            self.node.answered_at + _IDLE_SECONDS < now() < self.deadline - 4 * self.node.lookup_seconds)
        looks_up |= was_idle
        if looks_up and now() < self.deadline:
            self.keyspace_info = await self.cluster.look_up(self.node, missing, patience, self.deadline) or info
        if now() >= self.deadline:
            raise Failure(DEADLINE_EXCEEDED, "the timeout passed before the request was sent", reason="DEADLINE",
                          sent=False)
        if was_idle and now() + self.node.lookup_seconds > self.deadline:
            raise Failure(CANCELLED, "too little of the timeout was left to send it", reason="DEADLINE", sent=False)
        header: dict[str, Any] = {"keyspace": self.keyspace, "cluster": self.cluster.id}
        if self.needs_keyspace:
            self._prepare_write(header)
        # An attempt that cannot be repeated is never abandoned. Nor is one at a node that has just answered: that node
        # keeps to timeout_ms, so a longer wait is for a slow link, and another attempt would begin from nothing.
        left = min(max(self.deadline - now(), 0.001), _NODE_SECONDS_MAX)
        for_node = min(left, patience) if self.is_repeatable else left
        self.seconds = left if looks_up else for_node
        header["timeout_ms"] = math.ceil(1000 * max(for_node - _ANSWER_MARGIN_SECONDS, 0.75 * for_node))
        return header

    def _prepare_write(self, header: dict[str, Any]) -> None:
        if (info := self.keyspace_info) is None:
            raise Failure(NOT_FOUND, f"no keyspace is named {self.keyspace}", reason="KEYSPACE_NOT_FOUND", sent=False)
        # With this, a node refuses the id if the keyspace has since become one that does not deduplicate.
        header["policy_epoch"] = info.policy_epoch
        self.is_repeatable = not (info.is_quorum and self.writes)
        if not self.is_repeatable and self.may_be_applied:
            raise Failure(INVALID_ARGUMENT, f"keyspace {self.keyspace} has quorum replication, so a write cannot be "
                          "repeated under its id", reason="NEEDS_RAFT", sent=False)
        if self.writes and self.is_repeatable:
            header["request_id"] = self.request_id = self.request_id or self.cluster.new_request_id(self._ids)

    def _pause_after(self, failure: Failure) -> float | None:
        """Chooses the next node, and returns the seconds to wait for it. None ends the call."""
        self._failures += 1
        # A node calls an old id unknown, since it cannot know that this was the first attempt.
        renews = failure.reason == "REQUEST_ID_EXPIRED" and not self.may_be_applied
        self.may_be_applied |= self.writes and failure.may_be_applied and not renews
        stays_unknown = self.may_be_applied and not self.is_repeatable
        is_final = not (failure.is_transient or renews) or stays_unknown
        if is_final or self.failure is None or _weight(failure) >= _weight(self.failure):
            self.failure = failure
        if renews:
            self.request_id, self.node.is_verified = None, False  # the lookup fetches the cluster's time
            self._renewals += 1
        if failure.reason in ("KEYSPACE_NOT_FOUND", "STALE_EPOCH") or stays_unknown:
            self.cluster.keyspaces.pop(self.keyspace, None)
        self._misses += failure.reason == "KEYSPACE_NOT_FOUND"
        self._timeouts += failure.code == DEADLINE_EXCEEDED
        if self._timeouts > 1:  # the cluster is slow, so the next call should not divide its time
            self.cluster.attempt_seconds = _ATTEMPT_SECONDS_MIN
        if failure.another_node_may_serve:
            self._leave_node(failure, stays_unknown)
        # The first round over the nodes has no pauses.
        is_early = failure.another_node_may_serve and not self._misses and self._failures < self.cluster.size
        usual = _scaled(backoff(max(self._failures - self.cluster.size, self._misses)), self._timeout)
        pause = max(failure.delay, 0 if is_early else usual)
        if is_final or self._misses > _MISSING_KEYSPACE_RETRIES or self._renewals > _ID_RENEWALS_MAX:
            return None
        if failure.reason in ("QUEUE_FULL", "MEMORY_PRESSURE"):
            pause = self._pause_for_overload(pause)
        return pause if is_worth_trying(pause, self.deadline, self._timeout) else None

    def _pause_for_overload(self, advised: float) -> float:
        """Neither the node's advice nor the budget ends a call that still has time for an attempt."""
        owed = 0 if self.is_urgent else self.cluster.retry_budget.take(self.keyspace, self._size)
        longest = self.deadline - now() - 3 * _scaled(_ANSWER_MARGIN_SECONDS, self._timeout)
        return min(max(advised, owed), longest) if longest > _BACKOFF_SECONDS else advised

    def _leave_node(self, failure: Failure, stays_unknown: bool) -> None:
        """A call that stays unknown ends here, so it will not find a better node for the next."""
        failed = self.node
        is_down = failure.is_from_network or failure.reason in ("SHUTTING_DOWN", "WRONG_CLUSTER", "NOT_INITIALISED")
        self._tried.add(failed)
        # A region that is cut off must not use up the whole timeout, nor stall a watch at each of its nodes in turn.
        has_stalled = failure.code == DEADLINE_EXCEEDED or failure.reason == "TOO_STALE"
        is_late = has_stalled if self.deadline == math.inf else self.deadline - now() < self._timeout * 2 / 3
        goes_far = len(self._tried) > 1 and is_late
        hint = failure.detail.leader.address if failure.reason == "NOT_LEADER" else ""
        self.node = self.cluster.after(failed, hint, self._tried, goes_far)
        if is_down:
            failed.is_verified = False
        current = self.cluster.current
        # Otherwise each call with a short timeout would end before it has left the region.
        has_stalled_twice = goes_far and has_stalled and self.deadline < math.inf and current in self._tried
        if self.node is current:
            return
        leaves = (is_down or stays_unknown) and current is failed
        if leaves and (is_down or not self.cluster.leaves_region(self.node)):
            self.cluster.left.add(current)
            log.info("leaving node %s for %s: %s", current.address, self.node.address, failure.reason)
            self.cluster.current = self.node
        elif leaves or has_stalled_twice:
            self.cluster.seek_refuge(self._tried, failure.reason)


async def keyspace_info(cluster: Cluster, name: str, timeout: float, *, fresh: bool = False) -> KeyspaceInfo:
    """A quorum keyspace or a cache is always looked up again, since it may have become one that can hold locks."""
    call = Call(cluster, timeout, name)
    call.needs_keyspace = True
    if (known := cluster.keyspaces.get(name)) and (fresh or known.is_quorum or known.is_cache):
        cluster.keyspaces.pop(name, None)

    async def attempt(_: dict[str, Any]) -> KeyspaceInfo:
        assert call.keyspace_info is not None
        return call.keyspace_info

    return await call.run(attempt)


def _weight(failure: Failure) -> int:
    """What a member of the cluster says explains more than that another node is down or foreign."""
    if failure.reason == "DEADLINE" and not failure.sent:
        return 0
    return 1 if failure.is_from_network else 2 if failure.reason in ("WRONG_CLUSTER", "NOT_INITIALISED") else 3
