"""Strings, keys, expiry and transactions. The other groups build on these."""

COMMANDS = """
set KEY VALUE; set KEY NUMBER; set KEY VALUE OPTION*; set KEY VALUE OPTION*; set KEY VALUE EXPIRY; setnx KEY VALUE;
setex KEY SECONDS VALUE; psetex KEY MILLIS VALUE; getset KEY VALUE; mset KEY VALUE PAIR*; msetnx KEY VALUE PAIR*;
get KEY; getdel KEY; getex KEY EXPIRY?; getex KEY OPTION*; mget KEY KEY*; strlen KEY; append KEY VALUE;
getrange KEY NUMBER NUMBER; substr KEY INDEX INDEX; setrange KEY INDEX VALUE; lcs KEY KEY MATCHES*; lcs KEY KEY idx;
incr KEY; decr KEY; incrby KEY NUMBER; decrby KEY NUMBER; incrbyfloat KEY FLOAT;
setbit KEY INDEX BIT; getbit KEY NUMBER; bitcount KEY; bitcount KEY NUMBER NUMBER UNIT?;
bitfield KEY BITS BITS*; bitfield KEY OVERFLOW BITS BITS*; bitfield_ro KEY BITS*;
del KEY KEY?; unlink KEY; exists KEY KEY*; touch KEY KEY*; type KEY; rename KEY KEY; renamenx KEY KEY;
copy KEY KEY TARGET*; move KEY DATABASE; keys PATTERN; keys PATTERN; dbsize;
expire KEY SECONDS CONDITION*; pexpire KEY MILLIS CONDITION?; expireat KEY DATE CONDITION?;
pexpireat KEY MILLIDATE CONDITION?; persist KEY; ttl KEY; pttl KEY; expiretime KEY; pexpiretime KEY;
multi; exec; exec; watch KEY KEY?; RARE; RARE
"""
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
    "BITS": ["get WIDTH OFFSET", "set WIDTH OFFSET INDEX", "incrby WIDTH OFFSET NUMBER"],
    "OVERFLOW": ["overflow wrap", "overflow sat", "overflow fail"],
    "WIDTH": ["u1", "i1", "u3", "i4", "u16", "u63", "i64", "u64"],
    "OFFSET": ["INDEX", "0", "5", "#1"],
    "UNIT": ["bit", "byte"],
    "DATABASE": ["0", "0", "15", "15", "16"],
    "OPTION": ["nx", "xX", "get", "keepttl", "persist", "EXPIRY", "EXPIRY"],
    "EXPIRY": ["ex SECONDS", "Px MILLIS", "exat DATE", "pxat MILLIDATE", f"px {2**63 - 1}", f"exat {2**62}"],
    "CONDITION": ["nx", "xx", "gt", "lt"],
    "MATCHES": ["len", "idx", "withmatchlen", "minmatchlen INDEX"],
    "TARGET": ["replace", "db DATABASE"],
}
UNORDERED = {"keys"}
