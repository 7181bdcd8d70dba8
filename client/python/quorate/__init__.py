"""The client library of Quorate. This module blocks; quorate.asyncio has the same calls for asyncio.

    orders = quorate.connect("host:7400").keyspace("orders")
    orders.put("cart", "2 apples", ttl=60)
    print(orders.get("cart"))
"""

from . import op
from ._blocking import Client, Keyspace, Lock, Transaction, Watch, connect, connect_from_env
from ._errors import (BatchError, ConditionFalseError, LockLostError, LockTimeoutError, NotDoneError, QuorateError,
                      UnknownOutcomeError)
from ._results import Entry, Event, Page, Receipt, Result
from ._session import Session
from .op import NEVER

__all__ = ["NEVER", "BatchError", "Client", "ConditionFalseError", "Entry", "Event", "Keyspace", "Lock",
           "LockLostError", "LockTimeoutError", "NotDoneError", "Page", "QuorateError", "Receipt", "Result", "Session",
           "Transaction", "UnknownOutcomeError", "Watch", "connect", "connect_from_env", "op"]
__version__ = "0.5.0"
