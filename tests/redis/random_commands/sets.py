"""Sets. A command with the word "absent" is never garbled, so SSCAN keeps the options that make its reply certain."""

COMMANDS = """
sadd KEY MEMBER MEMBER*; sadd KEY MEMBER MEMBER*; sadd KEY MEMBERS*; sadd KEY MEMBERS; srem KEY MEMBER MEMBER*;
srem KEY MEMBERS; sismember KEY MEMBER; smismember KEY MEMBER MEMBER*; scard KEY; smembers KEY; smove KEY KEY MEMBER;
sinter KEY KEY*; sunion KEY KEY*; sdiff KEY KEY*; sinterstore KEY KEY KEY?; sunionstore KEY KEY KEY*;
sdiffstore KEY KEY KEY?; sintercard 2 KEY KEY LIMIT*; sintercard NUMBER KEY* LIMIT?;
sscan KEY 0 match absent match INDEX count 9999; sscan absent VALUE LIMIT?; spop absent NUMBER*;
srandmember absent NUMBER*; exec
"""
CHOICES = {
    "MEMBER": ["NUMBER", "NUMBER", "KEY", "TEXT", "LONG"],
    "MEMBERS": [" ".join(["MEMBER"] * 20)],
    "LONG": [letter * 200 for letter in "abcdefghijkl"],
    "LIMIT": ["limit NUMBER", "Limit 2"],
}
UNORDERED = {"smembers", "sinter", "sunion", "sdiff"}
