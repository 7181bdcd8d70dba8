"""Seeded random commands get the same replies from kvd as from a real Redis.

Each file in random_commands/ is a group with a test of its own. In its COMMANDS, a word in capitals stands for one of
its CHOICES. With "?" it may be missing, and with "*" repeated. UNORDERED names the commands with unordered replies.

QUORATE_REDIS_SEEDS sets the number of seeds.
"""

import importlib
import os
import pathlib
import random
from typing import Any

import resp_client
import served
from random_commands import strings

SEEDS = int(os.environ.get("QUORATE_REDIS_SEEDS", "20"))
PIPELINES = 150

# No key expires during the test, and no two times are so close that the servers could order them differently.
TIMES = {"SECONDS": (10**5, 10**9), "MILLIS": (10**8, 10**12), "DATE": (3 * 10**9, 4 * 10**9),
         "MILLIDATE": (3 * 10**12, 4 * 10**12)}
TEXTS = {"TEXT": ("abc", 20), "PATTERN": ("aab***??[[]]^-\\", 6)}
BAD_WORDS = ["", "x", "0", "-1", "-0", "01", "+1", "1 ", "1.5", str(2**63), str(-2**63)]
READERS = {"string": "get", "hash": "hgetall", "list": "lrange 0 -1", "set": "smembers",
           "zset": "zrange 0 -1 withscores", "stream": "xrange - +"}
# The servers run a command at different moments.
TOLERANCES = {"ttl": 600, "expiretime": 600, "pttl": 600_000, "pexpiretime": 600_000}


class Dice(random.Random):
    """Random numbers, and the group that they choose from."""

    def __init__(self, seed: int, name: str) -> None:
        super().__init__(seed)
        group = importlib.import_module(f"random_commands.{name}")
        self.commands: str = group.COMMANDS
        self.words: dict[str, list[str]] = strings.CHOICES | group.CHOICES
        self.unordered: set[str] = strings.UNORDERED | group.UNORDERED


def expand(template: str, dice: Dice) -> list[str]:
    words: list[str] = []
    for word in template.split(" "):
        name = word.rstrip("?*")
        for _ in range(dice.randint(*{"?": (0, 1), "*": (0, 3)}.get(word[-1:], (1, 1)))):
            if name in dice.words:
                words += expand(dice.choice(dice.words[name]), dice)
            elif name in TIMES:
                words.append(str(dice.randrange(*TIMES[name])))
            elif name in TEXTS:
                letters, longest = TEXTS[name]
                words.append("".join(dice.choices(letters, k=dice.randint(0, longest))))
            else:
                words.append(word)
    return words


def random_command(dice: Dice) -> list[str]:
    commands = strings.COMMANDS if dice.random() < 0.1 else dice.commands
    words = expand(dice.choice(commands.split(";")).strip(), dice)
    if dice.random() < 0.12 and "absent" not in words:
        place = dice.randint(1, len(words))
        words[place:] = [dice.choice(BAD_WORDS), *words[place + 1:]] if dice.random() < 0.8 else []
    return [dice.choice([str.lower, str.upper])(words[0]), *words[1:]]


def random_pipeline(dice: Dice) -> list[list[str]]:
    commands = [random_command(dice) for _ in range(dice.randint(1, 16))]
    if dice.random() < 0.3:
        commands = [expand("watch KEY", dice), *commands[4:], ["multi"], *commands[:4], ["exec"]]
    return commands


class TypedClient(resp_client.Client):
    """Pairs each reply and each element with its type byte, which tells the kinds of null apart."""

    def read(self) -> Any:
        return self._file.peek(1)[:1], super().read()


def agree(name: str, ours: Any, real: Any, queued: list[str], unordered: set[str]) -> bool:
    if ours == real or ours[0] != real[0]:
        return bool(ours == real)
    if name in TOLERANCES and real[0] == b":":
        return bool(real[1] > 0 and abs(ours[1] - real[1]) < TOLERANCES[name])
    if not isinstance(ours[1], list) or not isinstance(real[1], list) or len(ours[1]) != len(real[1]):
        return False
    if name == "exec":
        return all(agree(*row, [], unordered) for row in zip(queued, ours[1], real[1], strict=True))
    return name in unordered and sorted(ours[1]) == sorted(real[1])


def contents_of(port: int) -> dict[tuple[int, bytes], Any]:
    contents = {}
    with resp_client.Client(port) as client:
        for database in (0, 15):
            client.call("select", database)
            cursor = b""
            while cursor != b"0":
                cursor, keys = client.call("scan", cursor, "count", 2)
                for key in keys:
                    name, *rest = READERS[client.call("type", key)].split()
                    value = client.call(name, key, *rest)
                    if name == "hgetall":
                        value = dict(zip(value[::2], value[1::2]))
                    contents[database, key] = set(value) if name == "smembers" else value
    return contents


class RandomTest(served.ServedTest):
    def play(self, dice: Dice, real_port: int) -> None:
        """Two connections take turns, one in RESP2 and one in RESP3."""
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
                if not agree(name, ours, real, queued[version], dice.unordered):
                    self.fail("\n".join([*history[-30:], f"but kvd answered {ours}"]))
                if real[1] == "QUEUED":
                    queued[version].append(name)
                elif name == "multi" and real[1] == "OK":
                    queued[version].clear()
        for client in [*pairs[2], *pairs[3]]:
            client.close()
        self.assertEqual(contents_of(self.port), contents_of(real_port))

    def play_group(self, group: str) -> None:
        real_port = self.start_real_redis()
        for seed in range(SEEDS):
            with self.subTest(seed=seed):
                self.play(Dice(seed, group), real_port)


for path in pathlib.Path(__file__).with_name("random_commands").glob("*.py"):
    setattr(RandomTest, f"test_random_{path.stem}", lambda self, group=path.stem: self.play_group(group))
