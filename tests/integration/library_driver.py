"""Runs the commands of libraries.py with the Python library: library_driver.py blocking|asyncio CONNECTION."""

import asyncio
import concurrent.futures
import inspect
import json
import sys
from collections.abc import Callable, Iterator
from typing import Any

import quorate
import quorate.asyncio

Json = dict[str, Any]


class TooPoor(Exception):
    pass


async def done(returned: Any) -> Any:
    return await returned if inspect.isawaitable(returned) else returned


def arguments_of(fields: Json, *left_out: str) -> Json:
    arguments = {}
    for name, value in fields.items():
        if name.endswith("_ms"):
            arguments[name.removesuffix("_ms")] = value / 1000
        elif name not in left_out:
            arguments[name] = bytes.fromhex(value) if name in ("context", "resume_token") else value
    return arguments


def operation_of(fields: Json) -> quorate.op.Operation:
    return getattr(quorate.op, fields["kind"])(**arguments_of(fields, "kind", "keyspace"))


def text(data: bytes | None) -> str | None:
    return None if data is None else data.decode()


def json_of_error(error: quorate.QuorateError) -> Json:
    if isinstance(error, quorate.BatchError):
        return json_of_results(error.results)
    return {"outcome": "unknown" if isinstance(error, quorate.UnknownOutcomeError) else "not-done",
            "reason": error.reason, "message": str(error), "current_value": text(getattr(error, "current_value", None)),
            **{name: getattr(error, name, None) for name in ("request_id", "operation", "current_version")}}


def json_of(result: quorate.Result) -> Json:
    if result.error:
        return json_of_error(result.error)
    receipt = result.receipt and {"served_by": result.receipt.served_by, "linearizable": result.receipt.linearizable,
                                  "owners": len(result.receipt.owners)}
    return {"outcome": "done", "version": result.version, "value": text(result.value), "existed": result.existed,
            "number": result.number, "ttl_ms": (result.ttl or 0) * 1000, "context": result.context.hex(),
            "siblings": [text(each) for each in result.siblings], **(receipt or {})}


def json_of_results(results: list[quorate.Result]) -> Json:
    return {"results": [json_of(each) for each in results]}


class Driver:
    def __init__(self, blocks: bool, connection: Json) -> None:
        self.blocks = blocks
        self.client: Any = (quorate.connect if blocks else quorate.asyncio.connect)(**arguments_of(connection))

    async def run(self, command: Json) -> Json:
        options = arguments_of(command.get("options", {}))
        if "session" in options:
            options["session"] = quorate.Session(options["session"] or None)
        keyspace = self.client.keyspace(command["keyspace"]).with_options(**options)
        try:
            answer = {"outcome": "done", **await getattr(self, "do_" + command["do"])(keyspace, command)}
        except quorate.QuorateError as error:
            self.error: Any = error
            answer = {"outcome": "done", **json_of_error(error)}
        return {**answer, "session": options["session"].export() if "session" in options else None}

    async def do_create(self, keyspace: Any, command: Json) -> Json:
        return {"created": await done(self.client.create_keyspace(keyspace.name, **command["policy"]))}

    async def do_drop(self, keyspace: Any, command: Json) -> Json:
        return {"existed": await done(self.client.drop_keyspace(keyspace.name))}

    async def do_execute(self, keyspace: Any, command: Json) -> Json:
        return json_of(await done(keyspace.execute(operation_of(command["operation"]), command.get("request_id"))))

    async def do_batch(self, keyspace: Any, command: Json) -> Json:
        return json_of_results(await done(keyspace.batch(
            map(operation_of, command["operations"]), atomic=command["atomic"], request_id=command.get("request_id"))))

    async def do_transact(self, keyspace: Any, command: Json) -> Json:
        steps = [(each.get("keyspace", keyspace), operation_of(each)) for each in command["operations"]]
        return json_of_results(await done(self.client.transact(steps, command.get("request_id"))))

    async def do_transfer(self, keyspace: Any, command: Json) -> Json:
        def write(transaction: Any, source: bytes | None, target: bytes | None) -> None:
            if int(source or 0) < command["amount"]:
                raise TooPoor
            transaction.put(keyspace, command["from"], int(source or 0) - command["amount"])
            transaction.put(keyspace, command["to"], int(target or 0) + command["amount"])

        def blocking(transaction: Any) -> None:
            write(transaction, *[transaction.get(keyspace, command[side]) for side in ("from", "to")])

        async def awaiting(transaction: Any) -> None:
            write(transaction, *[await transaction.get(keyspace, command[side]) for side in ("from", "to")])

        try:
            await self.until_known(lambda: self.client.transaction(blocking if self.blocks else awaiting))
        except TooPoor:
            return {"outcome": "not-done", "reason": "TOO_POOR"}
        return {}

    async def until_known(self, write: Callable[[], Any]) -> Any:
        while True:
            try:
                return await done(write())
            except quorate.UnknownOutcomeError as error:
                if not error.can_retry:
                    raise
                write = error.retry

    async def do_count(self, keyspace: Any, command: Json) -> Json:
        async def count(key: str) -> int | None:
            try:
                return await self.until_known(lambda: keyspace.increment(key))
            except quorate.NotDoneError:
                return None

        if not self.blocks:
            return {"sums": await asyncio.gather(*map(count, command["keys"]))}
        with concurrent.futures.ThreadPoolExecutor(len(command["keys"])) as pool:
            return {"sums": list(pool.map(lambda key: asyncio.run(count(key)), command["keys"]))}

    async def do_scan(self, keyspace: Any, command: Json) -> Json:
        scan = keyspace.scan(**command["range"])
        entries = list(scan) if self.blocks else [entry async for entry in scan]
        return {"keys": [text(each.key) for each in entries], "bytes": sum(len(each.value) for each in entries)}

    async def do_page(self, keyspace: Any, command: Json) -> Json:
        page = await done(keyspace.page(**command["range"]))
        return {"keys": [text(each.key) for each in page.entries], "cursor": page.cursor}

    async def do_ping(self, keyspace: Any, command: Json) -> Json:
        return {"seconds": await done(self.client.ping())}

    async def do_get_many(self, keyspace: Any, command: Json) -> Json:
        return {"values": [text(each) for each in await done(keyspace.get_many(command["keys"]))]}

    async def do_put_many(self, keyspace: Any, command: Json) -> Json:
        await done(keyspace.put_many(**arguments_of(command, "do", "keyspace", "options")))
        return {}

    async def do_delete_many(self, keyspace: Any, command: Json) -> Json:
        return {"count": await done(keyspace.delete_many(command["keys"]))}

    async def do_delete_prefix(self, keyspace: Any, command: Json) -> Json:
        return {"count": await done(keyspace.delete_prefix(command["prefix"]))}

    async def do_function(self, keyspace: Any, command: Json) -> Json:
        def calls(transaction: Any) -> Iterator[Any]:
            for each in command["operations"]:
                name = each["kind"].replace("get", "get_text")
                yield getattr(transaction, name)(keyspace, **arguments_of(each, "kind"))

        async def awaiting(transaction: Any) -> list[Any]:
            return [await done(each) for each in calls(transaction)]

        function = (lambda transaction: list(calls(transaction))) if self.blocks else awaiting
        return {"returned": await done(self.client.transaction(function))}

    async def do_watch(self, keyspace: Any, command: Json) -> Json:
        self.watch = keyspace.watch(**arguments_of(command["range"]))
        return await self.do_events(keyspace, command)

    async def do_events(self, keyspace: Any, command: Json) -> Json:
        events = [await done(self.watch.next()) for _ in range(command["count"])]
        return {"events": [f"{each.kind} {text(each.key)} {text(each.value)}".strip() for each in events],
                "resume_token": self.watch.resume_token.hex()}

    async def do_lock(self, keyspace: Any, command: Json) -> Json:
        lock = keyspace.lock(**arguments_of(command["lock"]))
        if not await done(lock.acquire()):
            return {"outcome": "not-done", "reason": "LOCK_TIMEOUT"}
        self.lock = lock
        return {"token": lock.token}

    async def do_held(self, keyspace: Any, command: Json) -> Json:
        return {"held": self.lock.held}

    async def do_commit(self, keyspace: Any, command: Json) -> Json:
        return json_of_results(await done(self.lock.commit(map(operation_of, command["operations"]))))

    async def do_retry(self, keyspace: Any, command: Json) -> Json:
        return json_of_results(await self.until_known(self.error.retry))

    async def do_unlock(self, keyspace: Any, command: Json) -> Json:
        return {"held": await done(self.lock.release())}


async def main(style: str, connection: str) -> None:
    driver = Driver(style == "blocking", json.loads(connection))
    while line := await asyncio.to_thread(sys.stdin.readline):
        print(json.dumps(await driver.run(json.loads(line))), flush=True)
    await done(driver.client.close())


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
