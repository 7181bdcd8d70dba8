// A ttl, a watch, a lock and a transfer: node shop.mjs HOST:PORT
import { connect, op } from "quorate";

const shop = connect(process.argv[2]).keyspace("shop");
await shop.put("session/anna", "logged in", { ttlMs: 60_000 });
const changes = await shop.watch({ prefix: "account/", fromNow: true }).start();
const transfer = [op.increment("account/shop", -10), op.increment("account/anna", 10)];
await shop.withLock("payday", (lock) => lock.commit(transfer));
let seen = 0;
for await (const event of changes) {
  console.log(event.kind, event.key, event.value);
  if (++seen === 3) break;
}
