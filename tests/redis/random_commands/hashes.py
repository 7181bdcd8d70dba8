"""Hashes. They grow to several pages, but stay small enough for Redis to keep the order of insertion."""

COMMANDS = """
hset KEY ENTRY ENTRY*; hset KEY ENTRY ENTRY*; hset KEY ENTRIES*; hmset KEY ENTRY ENTRY*; hsetnx KEY ENTRY;
hget KEY FIELD; hmget KEY FIELD FIELD*; hexists KEY FIELD; hstrlen KEY FIELD; hlen KEY; hdel KEY FIELD FIELD*;
hkeys KEY; hvals KEY; hgetall KEY; hincrby KEY FIELD NUMBER; hincrbyfloat KEY FIELD FLOAT; hscan KEY NUMBER SCAN*;
hrandfield absent NUMBER? WITH*; RESET
"""
CHOICES = {
    "FIELD": ["KEY", "KEY", "KEY", "INDEX"],
    "ENTRY": ["FIELD VALUE"],
    "ENTRIES": [" ".join(["INDEX " + "v" * 60] * 8)],
    "SCAN": ["match PATTERN", "match PATTERN", "count NUMBER", "Count 1", "type hash"],
    "WITH": ["withValues", "withValues", "withscores"],
    "RESET": ["del KEY", "exec"],
}
UNORDERED: set[str] = set()
