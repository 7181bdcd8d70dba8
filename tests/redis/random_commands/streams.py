"""Streams and consumer groups.

Groups and XSETID use keys that are never watched: unlike in Redis, their changes make an EXEC fail.
No reply shows a time, and no stream grows to a hundred entries, where approximate trimming may differ.
"""

COMMANDS = """
ADD; ADD; ADD; ADD; ADD; ADD; xadd ANY nomkstream TRIM? NEW FIELD; xadd ANY TRIM TRIM? NEW FIELD; xadd KEY NEW FIELD;
xlen ANY; xdel ANY ID ID*; xtrim ANY TRIM TRIM?; xsetid STREAM ID COUNTER*;
xrange ANY FIRST LAST COUNT?; xrevrange ANY LAST FIRST COUNT*;
xread COUNT? streams ANY AFTER; xread READING? streams ANY ANY AFTER AFTER;
xgroup create STREAM GROUP AFTER PLACING*; xgroup create STREAM GROUP 0 mkstream; xgroup create STREAM GROUP 0;
xgroup setid STREAM GROUP AFTER PLACING?; xgroup createconsumer STREAM GROUP NAME; xgroup delconsumer STREAM GROUP NAME;
xreadgroup group GROUP NAME COUNT? streams STREAM >; xreadgroup group GROUP NAME READING* streams STREAM >;
xreadgroup READING* streams STREAM STREAM > AFTER; xreadgroup group GROUP NAME COUNT streams STREAM STREAM > AFTER;
xreadgroup group GROUP NAME block INDEX COUNT? streams STREAM 0; xack STREAM GROUP ID ID*;
xclaim STREAM GROUP NAME IDLE ID ID* CLAIMING*; xclaim STREAM GROUP NAME IDLE ID ID* force CLAIMING?;
xautoclaim STREAM GROUP NAME IDLE FIRST COUNT?; xautoclaim STREAM GROUP NAME IDLE FIRST justid COUNT?;
xpending ANY GROUP; xpending STREAM GROUP; xinfo groups ANY; xinfo groups STREAM; xinfo stream ANY; SELDOM
"""
HIGHEST = 2**64 - 1
CHOICES = {
    "ADD": ["xadd STREAM NEW FIELD FIELD*"],
    "SELDOM": ["del STREAM", "copy STREAM STREAM replace", "rename STREAM STREAM", "xgroup destroy STREAM GROUP",
               "xinfo consumers ANY absent", "xinfo stream KEY full COUNT?", "xgroup setid STREAM GROUP FIRST",
               "xpending ANY GROUP FIRST LAST NUMBER absent", "xpending ANY GROUP idle NUMBER FIRST LAST? 1 absent"],
    "KEY": ["a", "a", "b", "\0\r\n\u00e9"],
    "STREAM": ["s", "s", "t"],
    "ANY": ["STREAM", "STREAM", "KEY"],
    "GROUP": ["g", "g", "g", "g", "gg", ""],
    "NAME": ["c", "cc", "d", "", "long" * 60],
    "FIELD": ["TEXT TEXT"],
    "NEW": ["3-*"] * 12 + ["2-*", "1-*", "0-*", "ID"],
    "ID": [f"3-{sequence}" for sequence in range(14)] * 2 + ["0", "1", "2-1", "3", "ODD"],
    "ODD": [f"{HIGHEST}-{HIGHEST}", f"{HIGHEST + 1}", "03-+1", "3--1", "3-", "3-1-*", "-", "+", "("],
    "AFTER": ["ID", "ID", "0", "0", "$", ">"],
    "FIRST": ["-", "-", "-", "ID", "ID", "(3", "(3-2", f"(2-{HIGHEST}", f"({HIGHEST}-{HIGHEST}"],
    "LAST": ["+", "+", "+", "ID", "ID", "(3", "(3-0", "(3-7", "(0-0", "(+"],
    "COUNT": ["count 1", "count 2", "Count NUMBER"],
    "TRIM": ["maxlen NUMBER", "maxlen = INDEX", "maxlen ~ INDEX", "maxlen ~ 0 limit INDEX", "minid ID", "minid = ID",
             "minid ~ 9 limit INDEX", "limit BIT"],
    "COUNTER": ["entriesadded INDEX", "maxdeletedid ID"],
    "PLACING": ["mkstream", "entriesread INDEX"],
    "READING": ["COUNT", "noack", "group GROUP NAME"],
    "IDLE": ["0", "0", "-5", "10000000"],
    "CLAIMING": ["force", "justid", "idle MILLIS", "idle NUMBER", "time NUMBER", "retrycount NUMBER", "lastid ID"],
}
UNORDERED: set[str] = set()
