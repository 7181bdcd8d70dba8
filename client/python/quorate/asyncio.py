"""The client for asyncio. Errors, results and operations are those of the module quorate.

    async with quorate.asyncio.connect("host:7400") as client:
        await client.keyspace("orders").put("cart", "2 apples", ttl=60)
"""

from . import (NEVER, BatchError, ConditionFalseError, Entry, Event, LockLostError, LockTimeoutError, NotDoneError,
               Page, QuorateError, Receipt, Result, Session, UnknownOutcomeError, op)
from ._client import Client, Connector
from ._keyspace import Keyspace
from ._lock import Lock
from ._runtime_asyncio import AsyncioRuntime
from ._transaction import Transaction
from ._watch import Watch

__all__ = ["NEVER", "BatchError", "Client", "ConditionFalseError", "Entry", "Event", "Keyspace", "Lock",
           "LockLostError", "LockTimeoutError", "NotDoneError", "Page", "QuorateError", "Receipt", "Result", "Session",
           "Transaction", "UnknownOutcomeError", "Watch", "connect", "connect_from_env", "op"]

_connector = Connector[Client](AsyncioRuntime(), lambda client: client)
connect, connect_from_env = _connector.connect, _connector.connect_from_env
