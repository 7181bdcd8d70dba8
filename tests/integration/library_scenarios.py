"""What all client libraries must do alike. A scenario is a list of commands, each with what its answer must have.

An expected "$name" stands for the value that the answer has there, and later for that value. A function must return
true for the value. The outcome is "done" unless a step says otherwise. Each run has a keyspace of its own.
"""

from typing import Any

Json = dict[str, Any]
Step = tuple[Json, Json]


def op(kind: str, key: str, value: str | int | None = None, **fields: object) -> Json:
    second = {} if value is None else {"delta" if kind == "increment" else "value": value}
    return {"kind": kind, "key": key, **second, **fields}


def one(kind: str, key: str, value: str | int | None = None, options: Json | None = None,
        request_id: str | None = None, **fields: object) -> Json:
    return {"do": "execute", "operation": op(kind, key, value, **fields), "options": options or {},
            **({"request_id": request_id} if request_id else {})}


def batch(*operations: Json, atomic: bool = False, **fields: object) -> Json:
    return {"do": "batch", "operations": operations, "atomic": atomic, **fields}


def transact(*operations: Json, **fields: object) -> Json:
    return {"do": "transact", "operations": operations, **fields}


def transfer(source: str, target: str, amount: int) -> Json:
    return {"do": "transfer", "from": source, "to": target, "amount": amount}


def scan(**fields: object) -> Json:
    return {"do": "scan", "range": fields}


def page(**fields: object) -> Json:
    return {"do": "page", "range": fields}


def function(*operations: Json) -> Json:
    """A transaction's function makes these calls, and `returned` has what each gave."""
    return {"do": "function", "operations": operations}


def watch(count: int, **fields: object) -> Json:
    return {"do": "watch", "range": fields, "count": count}


def lock(name: str, ttl_ms: int = 60_000, **fields: object) -> Json:
    return {"do": "lock", "lock": {"name": name, "ttl_ms": ttl_ms, **fields}}


def create(**policy: object) -> Json:
    return {"do": "create", "policy": {"partitions": 4, **policy}}


def refused(reason: str, **fields: object) -> Json:
    return {"outcome": "not-done", "reason": reason, **fields}


RAFT: Step = (create(), {"created": True})
# The test takes these itself.
LOSE_ANSWERS: Step = ({"lose": 1}, {})
PASS_ANSWERS: Step = ({"lose": 0}, {})
BRIEFLY = {"timeout_ms": 2000}
LARGE = "x" * 900_000
MANY = [f"many/{number}" for number in range(2500)]
HOUR_MS = 3_600_000
ABOUT_AN_HOUR = {"ttl_ms": lambda ms: 3_000_000 < ms < 3_700_000}

SCENARIOS: dict[str, list[Step]] = {
    "keyspaces": [
        (one("get", "k"), refused("KEYSPACE_NOT_FOUND")),
        (one("put", "k", "v"), refused("KEYSPACE_NOT_FOUND")),
        RAFT,
        (create(), {"created": False}),
        (create(partitions=8), refused("KEYSPACE_EXISTS")),
        (one("put", "k", "v"), {}),
        ({"do": "drop"}, {"existed": True}),
        ({"do": "drop"}, {"existed": False}),
        (create(partitions=3), refused("INVALID_FIELD")),
    ],
    "values and receipts": [
        RAFT,
        (one("get", "größe"), {"value": None, "version": None, "linearizable": True}),
        (one("put", "größe", "€ 5"), {"version": "$first", "served_by": "commit"}),
        (one("get", "größe"), {"value": "€ 5", "version": "$first", "ttl_ms": 0, "linearizable": True}),
        (one("put", "empty", ""), {}),
        (one("get", "empty"), {"value": ""}),
        (one("delete", "größe"), {"existed": True}),
        (one("delete", "größe"), {"existed": False}),
        (one("put", "large", LARGE * 2), refused("INVALID_FIELD")),
    ],
    "conditions": [
        RAFT,
        (one("put", "k", "a", if_present=True), refused("CONDITION_FALSE", current_version=None)),
        (one("put", "k", "a", if_absent=True), {"version": "$a"}),
        (one("put", "k", "b", if_absent=True), refused("CONDITION_FALSE", current_version="$a", current_value="a")),
        (one("put", "k", "", if_version="$a"), {"version": "$b"}),
        (one("put", "k", "c", if_version="$a"), refused("CONDITION_FALSE", current_version="$b", current_value="")),
        (one("delete", "k", if_value="a"), refused("CONDITION_FALSE")),
        (one("delete", "k", if_value=""), {"existed": True}),
    ],
    "counters": [
        RAFT,
        (one("increment", "n", 2**40), {"number": 2**40}),
        (one("increment", "n", -2**41), {"number": -2**40}),
        (one("put", "n", "many"), {}),
        (one("increment", "n", 1), refused("NOT_A_NUMBER")),
        ({"do": "count", "keys": ["c"] * 40}, {"sums": lambda sums: sorted(sums) == list(range(1, 41))}),
    ],
    "expiry": [
        RAFT,
        (one("put", "k", "v", ttl_ms=3_600_000), {"version": "$v"}),
        (one("get", "k"), {"ttl_ms": lambda ms: 3_000_000 < ms < 3_700_000}),
        (one("touch", "k", ttl_ms=1_000_000), {"existed": True, "version": "$v"}),
        (one("get", "k"), {"ttl_ms": lambda ms: 400_000 < ms < 1_100_000}),
        (one("touch", "absent", ttl_ms=1000), {"existed": False}),
    ],
    "batches": [
        RAFT,
        (batch(op("put", "a", "1"), op("increment", "a", 2), op("get", "a"), op("get", "b"), op("delete", "c")),
         {"results": [{}, {"number": 3}, {"value": "3"}, {"value": None}, {"existed": False}]}),
        (batch(op("put", "a", "4", if_absent=True), op("put", "b", "5")),
         {"results": [refused("CONDITION_FALSE"), {}]}),
        (batch(op("put", "{t}a", "1"), op("check", "{t}b", if_present=True), atomic=True),
         refused("CONDITION_FALSE", operation=1)),
        (batch(op("get", "{t}a"), op("increment", "{t}b", 7), atomic=True),
         {"results": [{"value": None}, {"number": 7}]}),
    ],
    "more than fits one answer": [
        RAFT,
        (batch(*[op("put", f"{{t}}{number}", LARGE) for number in range(3)]), {}),
        (batch(*[op("put", f"{{t}}{number}", LARGE) for number in range(3, 6)]), {}),
        (batch(*[op("get", f"{{t}}{number}") for number in range(6)]), {"results": [{"value": LARGE}] * 6}),
        (scan(), {"keys": [f"{{t}}{number}" for number in range(6)], "bytes": 6 * len(LARGE)}),
        (scan(limit=3, reverse=True), {"keys": ["{t}5", "{t}4", "{t}3"]}),
        (page(limit=5), {"keys": [f"{{t}}{number}" for number in range(5)], "cursor": "$cursor"}),
    ],
    "many keys at once": [
        RAFT,
        ({"do": "ping"}, {}),
        ({"do": "put_many", "pairs": [[key, key] for key in ["many", *MANY]], "ttl_ms": HOUR_MS}, {}),
        (one("get", MANY[-1]), ABOUT_AN_HOUR),
        ({"do": "get_many", "keys": ["absent", *MANY]}, {"values": [None, *MANY]}),
        ({"do": "get_many", "keys": []}, {"values": []}),
        ({"do": "delete_many", "keys": ["absent", *MANY[:100]]}, {"count": 100}),
        ({"do": "delete_prefix", "prefix": "many/"}, {"count": 2400}),
        (scan(), {"keys": ["many"]}),
    ],
    "many keys of a quorum keyspace": [
        (create(replication="quorum", conflict="siblings"), {}),
        ({"do": "put_many", "pairs": [["a1", "x"], ["a2", "x"], ["b", "x"]]}, {}),
        (one("put", "a1", "sibling"), {}),
        ({"do": "delete_prefix", "prefix": "a"}, {"count": 2}),
        ({"do": "get_many", "keys": ["a1", "a2", "b"]}, {"values": [None, None, "x"]}),
    ],
    "a batch splits itself": [
        RAFT,
        (batch(*[op("increment", "n", 1)] * 2100), {"results": [{"number": 1 + each} for each in range(2100)]}),
        (batch(*[op("put", "large", LARGE)] * 6, op("put", "large", "last")), {"results": [{}] * 7}),
        (one("get", "large"), {"value": "last"}),
    ],
    "pages": [
        RAFT,
        (batch(*[op("put", key, "v") for key in ("a", "b1", "b2", "b3", "c")]), {}),
        (page(prefix="b", limit=2), {"keys": ["b1", "b2"], "cursor": "$cursor"}),
        (page(prefix="b", limit=2, cursor="$cursor"), {"keys": ["b3"], "cursor": None}),
        (page(prefix="c", limit=2, cursor="$cursor"), refused("INVALID_FIELD")),
        (page(prefix="b", limit=2, cursor="?!"), refused("INVALID_FIELD")),
        (page(limit=3, reverse=True), {"keys": ["c", "b3", "b2"], "cursor": "$back"}),
        (page(limit=3, reverse=True, cursor="$back"), {"keys": ["b1", "a"], "cursor": None}),
    ],
    "scans": [
        RAFT,
        (batch(*[op("put", key, "v") for key in ("a", "b1", "b2", "b3", "c")]), {}),
        (scan(prefix="b"), {"keys": ["b1", "b2", "b3"], "bytes": 3}),
        (scan(begin="b2", end="c", keys_only=True), {"keys": ["b2", "b3"], "bytes": 0}),
        (scan(prefix="d"), {"keys": []}),
        (scan(prefix="b", begin="b2"), {"keys": ["b2", "b3"]}),
        (scan(prefix="b", begin="a", end="b2"), {"keys": ["b1"]}),
        (scan(prefix="b", begin="d"), {"keys": []}),
    ],
    "transactions": [
        RAFT,
        (transact(op("put", "anna", "10"), op("increment", "$keyspace", 1, keyspace="shared"), op("get", "ben")),
         {"results": [{}, {"number": 1}, {"value": None}]}),
        (transact(op("delete", "anna"), op("check", "ben", if_present=True)), refused("CONDITION_FALSE", operation=1)),
        (transfer("anna", "ben", 7), {}),
        (transfer("anna", "ben", 7), refused("TOO_POOR")),
        (batch(op("get", "anna"), op("get", "ben")), {"results": [{"value": "3"}, {"value": "7"}]}),
    ],
    "increment and touch in a function": [
        RAFT,
        (function(op("increment", "n", 2, ttl_ms=HOUR_MS), op("increment", "n", 3), op("get", "n")),
         {"returned": [2, 5, "5"]}),
        (function(op("increment", "n", 1, ttl_ms=5), op("touch", "absent", ttl_ms=5)), {"returned": [6, False]}),
        (one("get", "n"), {"value": "6", **ABOUT_AN_HOUR}),
        (one("put", "k", "1"), {"version": "$k"}),
        (function(op("touch", "k", ttl_ms=HOUR_MS), op("get", "k")), {"returned": [True, "1"]}),
        (one("get", "k"), {"version": "$k", **ABOUT_AN_HOUR}),
        (function(op("increment", "m", 1), op("touch", "m", ttl_ms=HOUR_MS), op("increment", "m", 1),
                  op("delete", "n"), op("touch", "n", ttl_ms=5), op("increment", "n", 7)),
         {"returned": [1, True, 2, None, False, 7]}),
        (batch(op("get", "m"), op("get", "n")),
         {"results": [{"value": "2", **ABOUT_AN_HOUR}, {"value": "7", "ttl_ms": 0}]}),
        (function(op("put", "k", "many"), op("increment", "k", 1)), refused("NOT_A_NUMBER")),
        (function(op("put", "k", str(2**63 - 1)), op("increment", "k", 1)), refused("NUMBER_OVERFLOW")),
        (one("get", "k"), {"value": "1"}),
    ],
    "read modes and sessions": [
        RAFT,
        (one("put", "k", "v", options={"session": ""}), {"session": "$session"}),
        (one("get", "k", options={"session": "$session"}), {"value": "v"}),
        (one("get", "k", options={"read": "any"}), {}),
        (one("get", "k", options={"read": "bounded", "staleness_ms": 60_000}), {}),
        (one("get", "k", options={"session": "", "read": "linearizable"}), {"session": "$read", "linearizable": True}),
        (one("delete", "k"), {}),
        (one("get", "k", options={"session": "", "read": "linearizable"}), {"value": None, "session": "$absence"}),
    ],
    "quorums and siblings": [
        (create(replication="quorum", conflict="siblings", read_quorum="one"), {"created": True}),
        (one("put", "k", "a", options={"quorum": "all"}), {"served_by": "quorum_write", "owners": 3}),
        (one("put", "k", "b"), {}),
        (one("get", "k", options={"quorum": "all"}), {"value": "b", "siblings": ["a"], "owners": 3, "context": "$c"}),
        (one("put", "k", "ab", context="$c"), {}),
        (one("get", "k", options={"quorum": "all"}), {"value": "ab", "siblings": []}),
        (one("increment", "n", 1), refused("NEEDS_RAFT")),
        (lock("l"), refused("NEEDS_RAFT")),
    ],
    "watches": [
        RAFT,
        (one("put", "k1", "a"), {}),
        (watch(2, prefix="k"), {"events": ["present k1 a", "ready"]}),
        (one("delete", "k1"), {}),
        ({"do": "events", "count": 1}, {"events": ["delete k1"], "resume_token": "$token"}),
        (one("put", "other", "b"), {}),
        (one("put", "k2", "c", ttl_ms=1), {}),
        (watch(2, prefix="k", resume_token="$token"), {"events": ["put k2 c", "expire k2"]}),
        (watch(1, key="other", from_now=True), {"events": ["ready"]}),
        ({"do": "drop"}, {}),
        ({"do": "events", "count": 1}, refused("KEYSPACE_NOT_FOUND")),
    ],
    "locks": [
        RAFT,
        (lock("job", value="me"), {"token": "$token"}),
        (one("get", "job"), {"value": "me", "version": "$token"}),
        (lock("job", wait_ms=0), refused("LOCK_TIMEOUT")),
        ({"do": "commit", "operations": [op("increment", "{job}/n", 1)]}, {"results": [{"number": 1}]}),
        ({"do": "unlock"}, {"held": True}),
        (scan(), {"keys": ["{job}/n"]}),
        (lock("job"), {}),
        (one("delete", "job"), {"existed": True}),
        ({"do": "commit", "operations": [op("increment", "{job}/n", 1)]}, refused("CONDITION_FALSE")),
        ({"do": "held"}, {"held": False}),
        ({"do": "unlock"}, {"held": False}),
        (lock("job"), {}),
        (one("put", "job", "stolen"), {}),
        ({"do": "unlock"}, {"held": False}),
        (batch(op("get", "job"), op("get", "{job}/n")), {"results": [{"value": "stolen"}, {"value": "1"}]}),
        (lock("job", wait_ms=1500), {"outcome": "not-done"}),
    ],
    "locks without tags": [
        (create(routing="whole"), {}),
        (lock("job"), {}),
        (lock("job", wait_ms=0), refused("LOCK_TIMEOUT")),
        (lock("job", wait_ms=1500), {"outcome": "not-done"}),
        ({"do": "unlock"}, {"held": True}),
    ],
    "an unknown write is repeated under its id": [
        RAFT,
        (one("increment", "n", 1), {"number": 1}),
        LOSE_ANSWERS,
        (one("get", "n", options=BRIEFLY), {"outcome": "not-done"}),
        (one("increment", "n", 10, options=BRIEFLY), {"outcome": "unknown", "request_id": "$single"}),
        (batch(op("increment", "{n}m", 1), atomic=True, options=BRIEFLY), {"outcome": "unknown", "request_id": "$all"}),
        PASS_ANSWERS,
        (one("increment", "n", 100), {}),
        (one("increment", "n", 10, request_id="$single"), {}),
        (batch(op("increment", "{n}m", 1), atomic=True, request_id="$all"), {"results": [{"number": 1}]}),
        (one("get", "n"), {"value": "111"}),
    ],
    "an unknown write to a quorum keyspace has no id": [
        (create(replication="quorum", conflict="siblings"), {}),
        (one("put", "k", "a", options={"quorum": "all"}), {}),
        LOSE_ANSWERS,
        (one("put", "k", "b"), {"outcome": "unknown", "request_id": None}),
        PASS_ANSWERS,
        (one("get", "k"), {"value": "b", "siblings": ["a"]}),
    ],
}
