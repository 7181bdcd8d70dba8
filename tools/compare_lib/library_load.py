"""Prints the rate of one Python library, after a warm-up of a third of the time. "load" puts each key once.

    library_load.py blocking|asyncio|etcd ENDPOINT get|put|load KEYS IN_FLIGHT SECONDS
"""

import asyncio
import concurrent.futures
import os
import random
import sys
import time
from collections.abc import Iterator
from typing import Any

import etcd3

import quorate
import quorate.asyncio

VALUE = os.urandom(100)


def main(library: str, endpoint: str, operation: str, keys: int, in_flight: int, seconds: float) -> None:
    store: Any = etcd3.client(*endpoint.split(":")) if library == "etcd" else (
        quorate.connect if library == "blocking" else quorate.asyncio.connect)(endpoint).keyspace("spread")
    call = store.get if operation == "get" else lambda key: store.put(key, VALUE)
    begin, counts = time.monotonic() + seconds / 3, []

    def next_keys() -> Iterator[str]:
        count = 0
        while (now := time.monotonic()) < begin + seconds:
            yield f"key-{random.randrange(keys)}"
            count += now >= begin
        counts.append(count)

    def thread(_: int) -> None:
        for key in map("key-{}".format, range(keys)) if operation == "load" else next_keys():
            call(key)

    async def task() -> None:
        for key in next_keys():
            await call(key)

    async def tasks() -> None:
        await asyncio.gather(*[task() for _ in range(in_flight)])

    if library == "asyncio":
        asyncio.run(tasks())
    else:
        with concurrent.futures.ThreadPoolExecutor(in_flight) as pool:
            list(pool.map(thread, range(in_flight)))
    print(sum(counts) / (seconds or 1))


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], sys.argv[3], int(sys.argv[4]), int(sys.argv[5]), float(sys.argv[6]))
