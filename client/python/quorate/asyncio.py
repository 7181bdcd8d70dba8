"""The client for asyncio. Errors, results and operations are those of the module quorate.

    async with quorate.asyncio.connect("host:7400") as client:
        await client.keyspace("orders").put("cart", "2 apples", ttl=60)
"""

from ._client import Client, Connector
from ._keyspace import Keyspace
from ._lock import Lock
from ._runtime_asyncio import AsyncioRuntime
from ._transaction import Transaction
from ._watch import Watch

__all__ = ["Client", "Keyspace", "Lock", "Transaction", "Watch", "connect"]

connect = Connector[Client](AsyncioRuntime(), lambda client: client).connect
