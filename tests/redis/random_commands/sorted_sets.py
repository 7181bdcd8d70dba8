"""Sorted sets.

Ranges of names are defined only where all scores are equal. So they use the key "absent", whose commands the test never
garbles. No member exceeds 64 bytes, since Redis would then keep a score of -0, which Quorate stores as 0.
"""

COMMANDS = """
zadd KEY SCORED SCORED*; zadd KEY MANY MANY*; zadd KEY MANY MANY MANY MANY; zadd KEY FLAG* SCORED SCORED?;
zadd KEY FLAG? incr SCORED; zadd KEY FLOAT MEMBER; zincrby KEY SCORED; zrem KEY MEMBER MEMBER*; zcard KEY;
zscore KEY MEMBER; zmscore KEY MEMBER MEMBER*; zrank KEY MEMBER; zrevrank KEY MEMBER;
zpopmin KEY NUMBER?; zpopmax KEY NUMBER?; zmpop INPUTS END COUNT? COUNT?; sadd set MEMBER MEMBER*;
zrange KEY NUMBER NUMBER REV? SCORES?; zrange KEY INDEX INDEX ANY*; zrevrange KEY NUMBER NUMBER ANY?;
zrange KEY BOUND BOUND byscore REV? LIMIT? SCORES?; zrangebyscore KEY BOUND BOUND LIMIT? SCORES?;
zrevrangebyscore KEY BOUND BOUND SCORES? LIMIT?; zcount KEY BOUND BOUND;
zrangestore KEY KEY NUMBER NUMBER ANY?; zrangestore KEY KEY BOUND BOUND byscore REV? LIMIT?;
zremrangebyrank KEY NUMBER NUMBER; zremrangebyscore KEY BOUND BOUND;
zadd absent EQUAL EQUAL*; zrangebylex absent NAME NAME ANY?; zrevrangebylex absent NAME NAME LIMIT?;
zrange absent NAME NAME bylex REV? LIMIT?; zrangestore KEY absent NAME NAME bylex REV? LIMIT?;
zlexcount absent NAME NAME; zremrangebylex absent NAME NAME;
zunion WEIGHED AGGREGATE? SCORES?; zinter WEIGHED AGGREGATE? withscores; zdiff INPUTS SCORES?;
zunionstore KEY WEIGHED AGGREGATE?; zinterstore KEY WEIGHED AGGREGATE?; zdiffstore KEY INPUTS EXTRA?;
zintercard INPUTS EXTRA?; zintercard INPUTS limit NUMBER; zunion INPUTS EXTRA*
"""
MEMBERS = ["", "a", "a\0", "ab", "b", "10", "9", "\u00e9", *(letter * 60 for letter in "abcdefghijklmnopqrstuvwx")]
CHOICES = {
    "RARE": ["discard", "unwatch", "select 0"],
    "MEMBER": MEMBERS,
    "SCORE": ["INDEX"] * 16 + ["0", "-0", "0.1", "-2.5", "1e17", "1e-5", "5e-324", "1.7e308", "+inf", "-inf"],
    "SCORED": ["SCORE MEMBER"],
    "MANY": [" ".join(["SCORED"] * 6)],
    "EQUAL": [" ".join(["7 MEMBER"] * 4)],
    "FLAG": ["nx", "xX", "gt", "lt", "ch", "ch", "incr"],
    "BOUND": ["SCORE"] * 6 + ["FLOAT", "-inf", "inf", "(-inf", "(inf", "(", "(-0", "(1", "(5", "(0.1", "2\0x"],
    "NAME": ["-", "+"] * 10 + ["", "a", "+a", "-\0a"] + [mark + member for mark in "[(" for member in MEMBERS],
    "LIMIT": ["limit NUMBER NUMBER", "limit BIT INDEX", "limit 2 -1"],
    "SCORES": ["withscores"],
    "REV": ["rev"],
    "ANY": ["rev", "byscore", "bylex", "LIMIT", "withscores"],
    "END": ["min", "Max"],
    "COUNT": ["count NUMBER"],
    "INPUT": ["KEY"] * 5 + ["set"],
    "INPUTS": ["1 INPUT", "2 INPUT INPUT", "2 INPUT INPUT", "3 INPUT INPUT INPUT"],
    "WEIGHED": ["INPUTS", "2 INPUT INPUT weights SCORE SCORE", "3 INPUT INPUT INPUT weights SCORE BIT FLOAT"],
    "AGGREGATE": ["aggregate sum", "aggregate min", "aggregate Max"],
    "EXTRA": ["AGGREGATE", "weights SCORE*", "withscores", "limit INDEX"],
}
UNORDERED: set[str] = set()
