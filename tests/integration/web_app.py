"""Counts visits, for web_servers_test.py. Like many applications, it makes its first call when it is imported."""

from collections.abc import Callable
from typing import Any

import quorate
import quorate.asyncio

client = quorate.connect_from_env()
client.create_keyspace("site", partitions=4)
site = client.keyspace("site")
async_site = quorate.asyncio.connect_from_env().keyspace("site")


def wsgi(request: dict[str, Any], respond: Callable[..., object]) -> list[bytes]:
    number = site.increment(request["PATH_INFO"])
    key = f"{request['PATH_INFO']}/{number}"
    with site.lock(f"lock{key}", 60):
        site.put_json(key, number, ttl=3600)
    values = site.get_many([key])
    respond("200 OK", [])
    return [values[0] or b""]


async def asgi(request: dict[str, Any], receive: object, send: Callable[..., Any]) -> None:
    number = await async_site.increment(request["path"])
    key = f"{request['path']}/{number}"
    async with async_site.lock(f"lock{key}", 60):
        await async_site.put_json(key, number, ttl=3600)
    body = await async_site.get(key)
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": body})
