"""Seeded random commands get the same replies from kvd as from a real Redis.

QUORATE_REDIS_SEEDS sets the number of seeds.
"""

import os
import random
from typing import Any

import resp_client
import served

SEEDS = int(os.environ.get("QUORATE_REDIS_SEEDS", "20"))
PIPELINES = 150

# Each word in capitals stands for one of its CHOICES. With "?" it may be missing, and with "*" repeated.
COMMANDS = """
set KEY VALUE; set KEY NUMBER; set KEY VALUE OPTION*; set KEY VALUE OPTION*; set KEY VALUE EXPIRY; setnx KEY VALUE;
setex KEY SECONDS VALUE; psetex KEY MILLIS VALUE; getset KEY VALUE; mset KEY VALUE PAIR*; msetnx KEY VALUE PAIR*;
get KEY; getdel KEY; getex KEY EXPIRY?; getex KEY OPTION*; mget KEY KEY*; strlen KEY; append KEY VALUE;
getrange KEY NUMBER NUMBER; substr KEY INDEX INDEX; setrange KEY INDEX VALUE; lcs KEY KEY MATCHES*; lcs KEY KEY idx;
incr KEY; decr KEY; incrby KEY NUMBER; decrby KEY NUMBER; incrbyfloat KEY FLOAT;
setbit KEY INDEX BIT; getbit KEY NUMBER; bitcount KEY; bitcount KEY NUMBER NUMBER UNIT?;
del KEY KEY?; unlink KEY; exists KEY KEY*; touch KEY KEY*; type KEY; rename KEY KEY; renamenx KEY KEY;
copy KEY KEY TARGET*; move KEY DATABASE; keys PATTERN; keys PATTERN; dbsize;
expire KEY SECONDS CONDITION*; pexpire KEY MILLIS CONDITION?; expireat KEY DATE CONDITION?;
pexpireat KEY MILLIDATE CONDITION?; persist KEY; ttl KEY; pttl KEY; expiretime KEY; pexpiretime KEY;
multi; exec; exec; watch KEY KEY?; RARE; RARE
""".split(";")
CHOICES = {
    "RARE": ["flushdb", "flushall async", "select DATABASE", "select 0", "discard", "unwatch", "ping VALUE?",
             "echo VALUE", "nonsense VALUE*", "object encoding absent", "memory usage absent samples INDEX"],
    "KEY": ["a", "a", "b", "b", "ab", "a*]", "\0\r\n\u00e9", ""],
    "VALUE": ["TEXT", "TEXT", "NUMBER", "FLOAT", "KEY"],
    "PAIR": ["KEY VALUE"],
    "NUMBER": ["INDEX"] * 8 + [str(2**63 - 1), str(-2**63)],
    "INDEX": [str(number) for number in range(-12, 24)],
    "FLOAT": ["NUMBER", "0.1", "-2.50", ".5", "+3.", "1e3", "1e-20", "1e30", "0x10", "-inf", "nan", "1e9999", "\t1"],
    "BIT": ["0", "1"],
    "UNIT": ["bit", "byte"],
    "DATABASE": ["0", "0", "15", "15", "16"],
    "OPTION": ["nx", "xX", "get", "keepttl", "persist", "EXPIRY", "EXPIRY"],
    "EXPIRY": ["ex SECONDS", "Px MILLIS", "exat DATE", "pxat MILLIDATE", f"px {2**63 - 1}", f"exat {2**62}"],
    "CONDITION": ["nx", "xx", "gt", "lt"],
    "MATCHES": ["len", "idx", "withmatchlen", "minmatchlen INDEX"],
    "TARGET": ["replace", "db DATABASE"],
}
# No key expires during the test, and no two times are so close that the servers could order them differently.
TIMES = {"SECONDS": (10**5, 10**9), "MILLIS": (10**8, 10**12), "DATE": (3 * 10**9, 4 * 10**9),
         "MILLIDATE": (3 * 10**12, 4 * 10**12)}
TEXTS = {"TEXT": ("abc", 20), "PATTERN": ("aab***??[[]]^-\\", 6)}
BAD_WORDS = ["", "x", "0", "-1", "-0", "01", "+1", "1 ", "1.5", str(2**63), str(-2**63)]
# The servers run a command at different moments.
TOLERANCES = {"ttl": 600, "expiretime": 600, "pttl": 600_000, "pexpiretime": 600_000}


def expand(template: str, dice: random.Random) -> list[str]:
    words: list[str] = []
    for word in template.split(" "):
        name = word.rstrip("?*")
        for _ in range(dice.randint(*{"?": (0, 1), "*": (0, 3)}.get(word[-1:], (1, 1)))):
            if name in CHOICES:
                words += expand(dice.choice(CHOICES[name]), dice)
            elif name in TIMES:
                words.append(str(dice.randrange(*TIMES[name])))
            elif name in TEXTS:
                letters, longest = TEXTS[name]
                words.append("".join(dice.choices(letters, k=dice.randint(0, longest))))
            else:
                words.append(word)
    return words


def random_command(dice: random.Random) -> list[str]:
    words = expand(dice.choice(COMMANDS).strip(), dice)
    if dice.random() < 0.12 and "absent" not in words:
        place = dice.randint(1, len(words))
        words[place:] = [dice.choice(BAD_WORDS), *words[place + 1:]] if dice.random() < 0.8 else []
    return [dice.choice([str.lower, str.upper])(words[0]), *words[1:]]


def random_pipeline(dice: random.Random) -> list[list[str]]:
    commands = [random_command(dice) for _ in range(dice.randint(1, 16))]
    if dice.random() < 0.3:
        commands = [expand("watch KEY", dice), *commands[4:], ["multi"], *commands[:4], ["exec"]]
    return commands


class TypedClient(resp_client.Client):
    """Pairs each reply and each element with its type byte, which tells the kinds of null apart."""

    def read(self) -> Any:
        return self._file.peek(1)[:1], super().read()


def agree(name: str, ours: Any, real: Any, queued: list[str]) -> bool:
    if ours == real or ours[0] != real[0]:
        return bool(ours == real)
    if name in TOLERANCES and real[0] == b":":
        return bool(real[1] > 0 and abs(ours[1] - real[1]) < TOLERANCES[name])
    if not isinstance(ours[1], list) or not isinstance(real[1], list) or len(ours[1]) != len(real[1]):
        return False
    if name == "exec":
        return all(agree(*row, []) for row in zip(queued, ours[1], real[1], strict=True))
    return name == "keys" and sorted(ours[1]) == sorted(real[1])


def contents_of(port: int) -> dict[tuple[int, bytes], bytes]:
    contents = {}
    with resp_client.Client(port) as client:
        for database in (0, 15):
            client.call("select", database)
            cursor = b""
            while cursor != b"0":
                cursor, keys = client.call("scan", cursor, "count", 2)
                contents.update({(database, key): client.call("get", key) for key in keys})
    return contents


class RandomTest(served.ServedTest):
    def play(self, seed: int, real_port: int) -> None:
        """Two connections take turns, one in RESP2 and one in RESP3."""
        dice = random.Random(seed)
        pairs = {version: [TypedClient(port) for port in (self.port, real_port)] for version in (2, 3)}
        queued: dict[int, list[str]] = {2: [], 3: []}
        history: list[str] = []
        for version, pair in pairs.items():
            for client in pair:
                self.enterContext(client).pipeline([("hello", version), ("flushall",)])
        for version in dice.choices((2, 3), k=PIPELINES):
            commands = random_pipeline(dice)
            for words, ours, real in zip(commands, *(client.pipeline(commands) for client in pairs[version])):
                name = words[0].lower()
                history.append(f"RESP{version} {words} -> {real}")
                if not agree(name, ours, real, queued[version]):
                    self.fail("\n".join([*history[-30:], f"but kvd answered {ours}"]))
                if real[1] == "QUEUED":
                    queued[version].append(name)
                elif name == "multi" and real[1] == "OK":
                    queued[version].clear()
        for client in [*pairs[2], *pairs[3]]:
            client.close()
        self.assertEqual(contents_of(self.port), contents_of(real_port))

    def test_random_commands(self) -> None:
        real_port = self.start_real_redis()
        for seed in range(SEEDS):
            with self.subTest(seed=seed):
                self.play(seed, real_port)
