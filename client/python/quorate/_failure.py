"""The failure of one attempt, and what follows from it. docs/using/errors.md has the rules."""

import contextlib
from typing import Any

from google.protobuf.message import DecodeError

from ._errors import ConditionFalseError, NotDoneError, QuorateError, UnknownOutcomeError
from ._messages import message, words

CANCELLED, UNKNOWN, DEADLINE_EXCEEDED, NOT_FOUND, RESOURCE_EXHAUSTED, FAILED_PRECONDITION = 1, 2, 4, 5, 8, 9
INVALID_ARGUMENT, ABORTED, UNIMPLEMENTED, INTERNAL, UNAVAILABLE, DATA_LOSS = 3, 10, 12, 13, 14, 15
_OUTCOME_NOT_DONE = 1

_REASON_OF_CODE = {DEADLINE_EXCEEDED: "DEADLINE", UNIMPLEMENTED: "NOT_AVAILABLE_YET"}
_NODE_CANNOT_SERVE = (UNAVAILABLE, DEADLINE_EXCEEDED, DATA_LOSS)
_BROKEN_CONNECTION = (*_NODE_CANNOT_SERVE, CANCELLED, UNKNOWN, RESOURCE_EXHAUSTED, ABORTED, INTERNAL)
# The partition gave these in answer to the request's id, so no earlier attempt was applied either.
_SETTLING = ("CONDITION_FALSE", "BATCH_NOT_APPLIED", "ANSWER_TOO_LARGE", "NOT_A_NUMBER", "NUMBER_OVERFLOW",
             "KEY_NOT_FOUND")


class Failure(Exception):
    """`detail` is the node's ErrorDetail. `sent` is false if the request certainly reached no node."""

    def __init__(self, code: int, text: str, detail: Any = None, *, reason: str = "", sent: bool = True) -> None:
        super().__init__(code, text)
        self.code, self.text, self.detail, self.sent = code, text, detail, sent
        self.is_from_network = detail is None and not reason
        if detail is not None:
            reason = words("Reason").get(detail.reason, str(detail.reason)).upper()
        self.reason = reason or _REASON_OF_CODE.get(code, "UNREACHABLE")

    @classmethod
    def of_rpc(cls, address: str, error: Any) -> "Failure":
        code, text, detail = error.code().value[0], error.details() or "", None
        for name, value in error.trailing_metadata() or ():
            if name == "grpc-status-details-bin":
                with contextlib.suppress(DecodeError):  # it is not from a node
                    detail = _detail_in(value)
        # gRPC has no other way to say that it had no connection. Another wording only makes more writes unknown.
        unsent = code == UNIMPLEMENTED or (code == UNAVAILABLE and text.startswith("failed to connect to all addr"))
        advice = "; is this a node's port for clients?" if code == UNIMPLEMENTED and detail is None else ""
        return cls(code, f"node {address}: {text}{advice}", detail, sent=not unsent)

    @classmethod
    def of_answer(cls, answer: Any) -> "Failure":
        """Takes a BatchResult or a PipelineAnswer."""
        return cls(answer.code, answer.message, answer.error)

    def unsent(self) -> "Failure":
        """Returns a copy for a request that only waited for the one that failed."""
        return Failure(self.code, self.text, self.detail, reason="" if self.is_from_network else self.reason,
                       sent=False)

    @property
    def may_be_applied(self) -> bool:
        return self.sent and (self.detail is None or self.detail.outcome != _OUTCOME_NOT_DONE)

    @property
    def settles(self) -> bool:
        return self.reason in _SETTLING

    @property
    def delay(self) -> float:
        return 0.0 if self.detail is None else float(self.detail.retry_delay_ms / 1000)

    @property
    def another_node_may_serve(self) -> bool:
        if self.is_from_network:
            return self.code in _BROKEN_CONNECTION and "larger than max" not in self.text
        return (self.code in _NODE_CANNOT_SERVE
                or self.reason in ("NOT_INITIALISED", "WRONG_CLUSTER", "KEYSPACE_NOT_FOUND"))

    @property
    def is_transient(self) -> bool:
        return (self.another_node_may_serve or self.delay > 0
                or self.reason in ("QUEUE_FULL", "MEMORY_PRESSURE", "CONFLICT"))

    def to_error(self, may_be_applied: bool) -> QuorateError:
        if may_be_applied and not self.settles:
            return UnknownOutcomeError(f"the write may or may not be applied: {self.text}", self.reason)
        error = (ConditionFalseError if self.reason == "CONDITION_FALSE" else NotDoneError)(self.text, self.reason)
        if (detail := self.detail) is not None:
            error.field = detail.field
            error.operation = detail.operation if detail.HasField("operation") else None
            if isinstance(error, ConditionFalseError):
                error.current_version = detail.current_version.hex() or None
                error.current_value = detail.current_value if detail.HasField("current_value") else None
        return error


def _detail_in(trailer: bytes) -> Any:
    packed = {each.type_url.rpartition("/")[2]: each.value for each in message("RpcStatus").FromString(trailer).details}
    if "kv.v1.ErrorDetail" not in packed:
        return None
    detail = message("ErrorDetail").FromString(packed["kv.v1.ErrorDetail"])
    if "kv.v1.SessionToken" in packed:
        detail.session_token.MergeFromString(packed["kv.v1.SessionToken"])
    return detail
