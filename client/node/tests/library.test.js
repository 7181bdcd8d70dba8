// What only the Node.js library has. tests/integration/languages_test.py runs this with a node at QUORATE_NODE.
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { once } = require("node:events");
const { test } = require("node:test");
const { setImmediate } = require("node:timers/promises");
const { BatchError, ConditionFalseError, LockLostError, LockTimeoutError, Session, connect, op } = require("..");
const { Code, Failure } = require("../dist/failure");
const { RetryBudget } = require("../dist/retry_budget");
const { NODE, PATIENCE_MS, testKeys } = require("./fixtures");

test("the retry budget delays a flood of one keyspace until its calls succeed", () => {
  const [budget, size] = [new RetryBudget(), 16 << 20];
  const delays = Array.from({ length: 20 }, () => budget.take("flood", size));
  assert.ok(delays[0] <= 0 && Math.max(...delays) > 3000 && Math.max(...delays) <= 4001);
  assert.ok(budget.take("other", size) <= 0);
  for (let success = 0; success < 9; success++) budget.noteSuccess("flood", size);
  assert.ok(budget.take("flood", size) <= 0);
});

testKeys("keys and values are buffers, text or numbers", async (keys) => {
  const binary = Buffer.from([...Array(256).keys()]);
  await keys.put(binary, new Uint8Array(binary));
  assert.deepEqual(await keys.getBuffer(binary), binary);
  for await (const entry of keys.scan()) assert.deepEqual([entry.keyBuffer, entry.valueBuffer], [binary, binary]);
  await keys.put("n", -7);
  assert.deepEqual([await keys.increment("n"), await keys.increment("n", 2n ** 63n - 1n)], [-6, 2n ** 63n - 7n]);
  await assert.rejects(keys.increment("n"), /RangeError: the increment is applied/);
  assert.deepEqual([await keys.touch("n"), await keys.delete("n"), await keys.get("n")], [true, true, null]);
});

testKeys("mistakes are refused before anything is sent", async (keys, client) => {
  const mistakes = [
    () => keys.put("k", undefined),
    () => keys.put("k", { an: "object" }),
    () => keys.put("k", "v", { ttl: 60 }),
    () => keys.put("k", "v", 60),
    () => keys.put("k", "v", { ttlMs: 0 }),
    () => keys.put("k", "v", { ifVersion: undefined }),
    () => keys.put("k", "v", { ifAbsent: true, ifValue: "x" }),
    () => keys.increment("k", 1.5),
    () => keys.get("k", { timeoutMs: 1 }),
    () => connect("127.0.0.1:99999"),
    () => connect(NODE, { caFile: __filename }),
    () => keys.execute(op.put("k", "v"), { requestId: "no id" }),
    () => keys.withOptions({ read: "fast" }),
    () => keys.withOptions({ session: new Session() }).batch([op.put("k", "v")]),
    () => client.transact([[keys.withOptions({ session: new Session() }), op.put("k", "v")]]),
    () => keys.watch({ key: undefined }),
    () => keys.lock("}"),
    () => keys.lock("k", { ttlMs: 10 }),
    () => client.createKeyspace("k", { replicas: -1 }),
    () => new Session("s1.x_x"),
    () => connect(NODE, { token: "in plaintext" }),
  ];
  for (const mistake of mistakes) await assert.rejects(async () => mistake(), /^(Type|Range)Error/, String(mistake));
  await assert.rejects(keys.put("k", Buffer.alloc(30 << 20)), /NotDoneError.*more than any node accepts/);
  assert.equal((await keys.scan().next()).done, true);
});

testKeys("an undefined option keeps its value", async (keys) => {
  const session = new Session();
  await keys.withOptions({ session }).withOptions({ session: undefined }).put("k", "v");
  assert.notEqual(session.export(), new Session().export());
});

testKeys("the version of an absent key is a condition too", async (keys) => {
  const absent = await keys.read("k");
  await keys.put("k", "first", { ifVersion: absent.version });
  await assert.rejects(keys.put("k", "second", { ifVersion: absent.version }), ConditionFalseError);
  await assert.rejects(keys.put("k", "second", { ifValue: absent.value }), ConditionFalseError);
});

testKeys("a ttl overrides that of the keyspace", async (keys) => {
  for (const [hours, ttlMs] of [[10], [2, 7_200_000], [0, Infinity]]) {
    await keys.put("k", "v", { ttlMs });
    assert.equal(Math.round((await keys.read("k")).ttlMs / 3_600_000), hours);
  }
});

testKeys("a batch that partly fails throws", async (keys) => {
  const error = await keys.batch([op.put("a", "1"), op.put("b", "2", { ifPresent: true })]).catch((thrown) => thrown);
  assert.ok(error instanceof BatchError && !error.results[0].error);
  assert.ok(error.results[1].error instanceof ConditionFalseError);
});

testKeys("a transaction runs again whatever it threw on stale values", async (keys, client) => {
  const seen = [];
  const returned = await client.transaction(async (transaction) => {
    seen.push(await transaction.get(keys, "n"));
    if (seen.length < 3) await keys.increment("n");
    if (seen.length === 1) throw new Error("it is stale");
    transaction.put(keys.name, "copy", seen.at(-1));
    return transaction.get(keys, "copy");
  });
  assert.deepEqual([returned, seen, await keys.get("copy")], ["2", [null, "1", "2"], "2"]);
  const checks = client.transaction((transaction) => transaction.check(keys, "n", { ifAbsent: true }));
  await assert.rejects(checks, ConditionFalseError);
});

testKeys("withLock reports a lost lock", async (keys) => {
  const work = async (lock) => {
    await assert.rejects(keys.lock("l", { waitMs: 0 }), LockTimeoutError);
    await Promise.all([once(lock.signal, "abort"), keys.delete("l")]);
  };
  await assert.rejects(keys.withLock("l", work, { ttlMs: 3000 }), LockLostError);
  await assert.rejects(keys.withLock("l", JSON.parse), SyntaxError);
  assert.equal(await keys.get("l"), null);
});

testKeys("an aborted waiter leaves the queue", async (keys) => {
  await keys.lock("l", { ttlMs: 60_000 });
  const [watch, controller] = [await keys.watch({ prefix: "{l}", fromNow: true }).start(), new AbortController()];
  const waiter = assert.rejects(keys.lock("l", { signal: controller.signal }), { name: "AbortError" });
  assert.deepEqual([(await watch.next()).kind, (await watch.next()).kind], ["ready", "put"]);
  controller.abort();
  assert.deepEqual([(await watch.next()).kind, await watch.next(10)], ["delete", null]);
  await waiter;
});

testKeys("closing ends watches, of which there is a limit", async (keys, client) => {
  const watches = Array.from({ length: 901 }, () => keys.watch({ key: "k" }));
  const firsts = await Promise.allSettled(watches.map((watch) => watch.next()));
  assert.equal(firsts.flatMap((first) => first.reason?.reason ?? []).join(), "QUEUE_FULL");
  const [closed, orphaned] = [watches[0].next(), watches[1].next()];
  watches[0].close();
  client.close();
  assert.equal(await closed, null);
  await assert.rejects(orphaned, { reason: "CLOSED" });
});

testKeys("a watch tells that no node serves it", async (keys, _, context) => {
  const { mock } = context.mock.method(Object.getPrototypeOf(keys.cluster.current), "watch");
  const watch = keys.watch();
  const untilServed = async () => {
    const deadline = performance.now() + PATIENCE_MS;
    while ((await watch.next(10)) || !watch.isServed) assert.ok(performance.now() < deadline);
  };
  assert.equal(watch.isServed, false);
  await untilServed();
  const end = mock.calls.at(-1).arguments[1];
  end(new Failure(Code.UNAVAILABLE, "down"));
  assert.equal(watch.isServed, false);
  await untilServed();
  watch.close();
});

testKeys("a closed watch does not move the client back to its node", async (keys) => {
  const [watch, cluster] = [await keys.watch().start(), keys.cluster];
  const movedTo = cluster.after(cluster.current);
  cluster.current = movedTo;
  watch.close();
  await setImmediate(); // after all the promises that closing settles
  assert.deepEqual([cluster.openWatches, cluster.current.address], [0, movedTo.address]);
});

testKeys("a program with many calls ends without close", async (keys) => {
  const program = `const keys = require("..").connect("${NODE}", { timeoutMs: ${PATIENCE_MS} }).keyspace("${keys.name}");
    Promise.all(Array.from({ length: 5000 }, () => keys.increment("n"))).then(() => keys.withLock("l", () => {}))`;
  execFileSync(process.execPath, ["-e", program], { cwd: __dirname, timeout: PATIENCE_MS });
  assert.equal(await keys.get("n"), "5000");
});
