"""Lists. Elements repeat, so that searches find some, and the long ones fill several pages."""

COMMANDS = """
lpush KEY ITEM ITEMS*; rpush KEY ITEM ITEMS*; lpush KEY ITEMS; rpush KEY ITEMS; lpushx KEY ITEMS; rpushx KEY ITEMS;
lpop KEY NUMBER?; rpop KEY NUMBER?; lmpop COUNTED END AMOUNT?; lmpop COUNTED END AMOUNT*; lmpop NUMBER KEY* END;
lmove KEY KEY END END; rpoplpush KEY KEY; llen KEY; lindex KEY NUMBER; lrange KEY NUMBER NUMBER; lrange KEY 0 -1;
lset KEY NUMBER ITEM; linsert KEY SIDE ITEM ITEM; lrem KEY NUMBER ITEM; lrem KEY FEW ITEM; ltrim KEY KEPT;
lpos KEY ITEM SEARCH*; lpos KEY ITEM rank FEW count FEW SEARCH?
"""
CHOICES = {
    "ITEM": ["x", "x", "y", "1", "01", "", "TEXT", "m" * 200, "n" * 400, "o" * 1500],
    "ITEMS": ["ITEM", "ITEM ITEM* ITEM* ITEM*"],
    "END": ["left", "rIght"],
    "SIDE": ["before", "aFter"],
    "COUNTED": ["1 KEY", "2 KEY KEY", "3 KEY KEY KEY"],
    "AMOUNT": ["count NUMBER"],
    "FEW": ["-2", "-1", "0", "1", "2", "3"],
    "KEPT": ["NUMBER NUMBER", "1 -2", "0 -1"],
    "SEARCH": ["rank FEW", "rank NUMBER", "count NUMBER", "maxlen NUMBER"],
}
UNORDERED: set[str] = set()
