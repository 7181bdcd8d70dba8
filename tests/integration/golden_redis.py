"""The Redis keys of a golden data directory (golden_directory.py), and the commands whose replies it records.

The commands are text, with one space between words and each character standing for one byte.
"""

import hashlib
from collections.abc import Iterable, Iterator

from resp_client import Client, Error, Word

TYPES = ("list", "set", "hash", "zset", "stream")
# The bytes of each element, for each way in which a collection is stored (docs/internals/formats.md).
SIZES = {
    "inline": [8] * 3,  # in the key's own record
    "leaf": [10_000],  # one page, since the element is too large for a root
    "pages": [8] * 520,  # leaves with many entries; a hash of this size no longer lists in insertion order
    "tall": [8] * 3 + [600] * 200,  # more leaves than one inner page can link
    "large": [8, 100_000, 8, 100_000],
}
CHUNKED_BYTES = 2 << 20
SCRIPT = "return(redis.call('TYPE',KEYS[1]))"
DAY_S = 86_400
TEXT_LENGTH_MAX = 200


def filler(name: str, size: int) -> str:
    """It compresses well, and yet no two pieces of 4 KiB are alike."""
    return "".join(f"{name}/{offset}".ljust(4096, ".") for offset in range(0, size, 4096))[:size]


def abridged(text: str) -> str:
    if len(text) <= TEXT_LENGTH_MAX:
        return text
    return f"{len(text)} characters, SHA-256 {hashlib.sha256(text.encode()).hexdigest()[:16]}"


def additions(kind: str, key: str, elements: list[str], first: int) -> Iterator[str]:
    numbered = list(enumerate(elements, first))
    if kind == "stream":
        yield from (f"XADD {key} {number}-1 field {element}" for number, element in numbered)
    elif kind == "hash":
        yield f"HSET {key} " + " ".join(f"field{number} {element}" for number, element in numbered)
    elif kind == "zset":
        yield f"ZADD {key} " + " ".join(f"{(number % 50 - 20) / 4} {element}" for number, element in numbered)
    else:
        yield f"{'RPUSH' if kind == 'list' else 'SADD'} {key} " + " ".join(elements)


def collections(part: str, sizes: Iterable[str]) -> Iterator[str]:
    for size in sizes:
        elements = [filler(str(number), length) for number, length in enumerate(SIZES[size])]
        for kind in TYPES:
            yield from additions(kind, f"{kind}:{size}:{part}", elements, 1)
        key = f"stream:{size}:{part}"
        yield from (f"XGROUP CREATE {key} workers 0", f"XGROUP CREATE {key} idle $",
                    f"XREADGROUP GROUP workers anna COUNT 2 STREAMS {key} >",
                    f"XREADGROUP GROUP workers ben COUNT 100 STREAMS {key} >",
                    f"XACK {key} workers 2-1", f"XCLAIM {key} workers carl 0 1-1", f"XDEL {key} 4-1")


def fill(client: Client, part: str, is_whole: bool) -> None:
    """`is_whole` adds the large sizes, and what a redis-cluster keyspace cannot have."""
    commands = [*collections(part, SIZES if is_whole else ("inline", "pages")),
                f"SET string:number:{part} 41", f"SET string:empty:{part} ", f"SET string:\0\xff:{part} \xfe\0\r\n",
                f"SADD set:numbers:{part} 10 -3 2", f"ZADD zset:infinite:{part} -inf low inf high 1e-300 tiny",
                f"XGROUP CREATE stream:empty:{part} workers $ MKSTREAM"]
    if is_whole:
        commands += [f"SET string:large:{part} {filler(part, 100_000)}",
                     f"SET string:chunked:{part} {filler(part, CHUNKED_BYTES)}",
                     f"RENAME list:pages:{part} list:renamed:{part}", f"SCRIPT LOAD {SCRIPT}",
                     "SELECT 3", f"RPUSH {part} {filler(part, 10_000)} last", "SELECT 0"]
    ask(client, commands)
    # Two of three keys get a ttl.
    keys = [key for key in keys_of(client) if key.endswith(part)]
    ask(client, [f"EXPIRE {key} {number * DAY_S}" for number, key in enumerate(keys) if number % 3])


def keys_of(client: Client) -> list[str]:
    return sorted(key.decode("latin-1") for key in client.call("KEYS", "*"))


def reads(key: str) -> Iterator[str]:
    """Their replies do not depend on the time."""
    yield f"TTL {key}"
    yield from (command.format(key) for command in {
        "string": ("GET {}",),
        "list": ("LRANGE {} 0 -1", "LINDEX {} 150"),
        "set": ("SMEMBERS {}", "SISMEMBER {} 2/0....."),
        "hash": ("HGETALL {}", "HSTRLEN {} field3"),
        "zset": ("ZRANGE {} 0 -1 WITHSCORES", "ZRANK {} 2/0.....", "ZCOUNT {} -1 3"),
        "stream": ("XRANGE {} - +", "XINFO GROUPS {}", "XPENDING {} workers"),
    }[key.partition(":")[0]])


def writes(key: str) -> Iterator[str]:
    """They add to the key and remove from it. Most large trees lose whole pages."""
    kind = key.partition(":")[0]
    if kind != "string":
        yield from additions(kind, key, ["new", "newer"], 1001)
    yield from (command.format(key) for command in {
        "string": ("APPEND {} 0",),
        "list": ("LINSERT {} BEFORE new middle", "LTRIM {} -120 -1", "LSET {} 0 first"),
        "set": ("SREM {} 2/0..... new",),
        "hash": ("HDEL {} field1 field150", "HSET {} field2 changed"),
        "zset": ("ZREMRANGEBYSCORE {} -4 2", "ZINCRBY {} 2.5 newer"),
        "stream": ("XREADGROUP GROUP workers ben STREAMS {} 0", "XACK {} workers 1-1 3-1",
                   "XREADGROUP GROUP workers dora COUNT 5 STREAMS {} >", "XTRIM {} MAXLEN 150"),
    }[kind])


def questions(client: Client, is_whole: bool) -> dict[str, list[str]]:
    """In the order in which they must be asked."""
    keys = keys_of(client)
    everything = ["KEYS *", *(command for key in keys for command in reads(key))]
    # These show when entries were delivered, which a later write changes to the present time.
    deliveries = [f"XINFO STREAM {key} FULL COUNT 0" for key in keys if key.startswith("stream:")]
    more = [f"EVALSHA {hashlib.sha1(SCRIPT.encode()).hexdigest()} 1 {keys[0]}",
            "SELECT 3", "LRANGE flushed 0 -1", "LRANGE logged 0 -1", "SELECT 0"] if is_whole else []
    return {"before": [*everything, *deliveries, *more],
            "writes": [command for key in keys for command in writes(key)],
            "after": everything}


def ask(client: Client, commands: Iterable[str]) -> dict[str, str]:
    """Returns the reply to each command, in a form that does not change from run to run. None may be an error."""
    commands = list(commands)
    encoded: list[list[Word]] = [[word.encode("latin-1") for word in command.split(" ")] for command in commands]
    replies = {}
    for command, reply in zip(commands, client.pipeline(encoded)):
        assert not isinstance(reply, Error), f"{command[:TEXT_LENGTH_MAX]}: {reply}"
        if command.startswith(("KEYS ", "SMEMBERS ")):
            reply = sorted(reply)
        elif command.startswith("TTL ") and reply > 0:
            reply = f"{round(reply / DAY_S)} days"
        replies[command] = abridged(str(reply))
    return replies
