"""A ttl, a watch, a lock and a transfer: python3 shop.py HOST:PORT"""
import itertools
import sys

import quorate
from quorate import op

shop = quorate.connect(sys.argv[1]).keyspace("shop")
shop.put("session/anna", "logged in", ttl=60)
changes = shop.watch("account/", from_now=True)
with shop.lock("payday") as lock:
    lock.commit([op.increment("account/shop", -10), op.increment("account/anna", 10)])
for event in itertools.islice(changes, 3):
    print(event.kind, event.key.decode(), event.value.decode())
