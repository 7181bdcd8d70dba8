"""Spaces out the retries that follow a refusal for overload, which would otherwise keep the nodes overloaded."""

from ._runtime import now

_BURST_SECONDS, _DELAY_SECONDS_MAX = 0.5, 4


def _cost(size: int) -> float:
    return 0.005 + size / (32 << 20)


class RetryBudget:
    """Each keyspace may have 200 such retries or 32 MiB a second, and one more for each call that succeeds. Threads
    may lose each other's updates, which only shifts a delay."""

    def __init__(self) -> None:
        self._spent_until: dict[str, float] = {}

    def take(self, keyspace: str, size: int) -> float:
        """Returns the seconds that the retry should wait."""
        owed = max(self._spent_until.get(keyspace, 0) - now(), 0)
        self._spent_until[keyspace] = now() + min(owed + _cost(size), _BURST_SECONDS + _DELAY_SECONDS_MAX)
        return owed - _BURST_SECONDS

    def note_success(self, keyspace: str, size: int) -> None:
        if (until := self._spent_until.pop(keyspace, None)) is not None and until > now():
            self._spent_until[keyspace] = until - _cost(size)
