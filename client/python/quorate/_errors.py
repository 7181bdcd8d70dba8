"""What a call raises."""

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from ._results import Result


class QuorateError(Exception):
    """`reason` is a name from docs/using/errors.md, such as "KEYSPACE_NOT_FOUND", or one of the library's own."""

    def __init__(self, message: str, reason: str = "") -> None:
        super().__init__(message)
        self.reason = reason

    def __reduce__(self) -> tuple[Any, ...]:
        # Process pools pickle exceptions, and a connection cannot go with them.
        return type(self), self.args, {name: value for name, value in vars(self).items() if name != "_repeat"}


class NotDoneError(QuorateError):
    """The call had no effect and never will."""

    field = ""  # the request's field that is at fault
    operation: int | None = None  # the index of the operation that failed an atomic batch or a transaction


class ConditionFalseError(NotDoneError):
    """The condition of a write did not hold."""

    current_version: str | None = None  # None: the key is absent
    current_value: bytes | None = None  # also None above 2048 bytes, and after a retry


class LockTimeoutError(NotDoneError):
    """Others held the lock, or were queued for it, until the wait ended."""


class UnknownOutcomeError(QuorateError):
    """The write may have been applied, or may be applied later."""

    request_id: str | None = None  # None in quorum keyspaces, where no write can be repeated safely
    _repeat: Callable[[], Any] | None = None

    @property
    def can_retry(self) -> bool:
        return self._repeat is not None

    def retry(self) -> Any:
        """Repeats the write under its id, so that it is applied at most once. With asyncio, await this.

        Returns or raises what the call would have. Without `can_retry`, it raises this error again.
        """
        if self._repeat is None:
            raise self
        return self._repeat()


class BatchError(QuorateError):
    """Some operations of a batch failed, and the others are done. Each of `results` has its own `error`."""

    results: list["Result"]


class LockLostError(QuorateError):
    """Another client may have held the lock before the `with` block ended."""
