// The calls' arguments and results, beyond the scenarios that all libraries share.
const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { test } = require("node:test");
const { connect, connectFromEnv, op } = require("..");
const { numberOf } = require("../dist/messages");
const { entryOf, resultOf } = require("../dist/results");
const { NODE, errorOf, testKeys } = require("./fixtures");

testKeys("a wrong argument is named", async (keys, client) => {
  const mistakes = {
    keys: () => keys.deleteMany("ab"),
    pairs: () => keys.putMany(["ab"]),
    prefix: () => keys.deletePrefix(""),
    operations: () => keys.batch(),
    steps: () => client.transact([keys]),
    work: () => client.transaction([]),
    limit: () => keys.page({ limit: 0 }),
    "limit must be a number": () => keys.scan({ limit: "ten" }).next(),
    value: () => keys.putJson("k", undefined),
    signal: () => keys.get("k", { signal: new AbortController() }),
    options: () => keys.get("k", AbortSignal.abort()),
    session: () => keys.withOptions({ session: "s1." }),
    timeoutMs: () => keys.watch().next({}),
    logger: () => connect(NODE, { logger: console.log }),
    endpoints: () => connect(`https://${NODE}`),
    KVCTL_ENDPOINTS: () => connectFromEnv({ env: {} }),
    KVCTL_TIMEOUT: () => connectFromEnv({ endpoints: NODE, env: { KVCTL_TIMEOUT: "1s1m" } }),
  };
  for (const [name, mistake] of Object.entries(mistakes))
    await assert.rejects(async () => mistake(), new RegExp(`^(Type|Range)Error: ${name}`));
  for (const cursor of [["a"], "AAAA", "A".repeat(30 << 20)])
    await assert.rejects(keys.page({ cursor }), { name: "NotDoneError", reason: "INVALID_FIELD" });
  await assert.rejects(keys.getMany([...Array(1030).keys(), ""]), /operations\[1030\]/);
});

testKeys("a call whose only option is the signal refuses others", async (_, client) => {
  for (const wrong of [0, "absent", null, { ifExists: true }])
    await assert.rejects(client.dropKeyspace("absent", wrong), TypeError);
  assert.equal(await client.dropKeyspace("absent"), false);
});

testKeys("values may be JSON or binary", async (keys, client) => {
  await keys.putJson("j", { ä: [1] });
  await client.transaction(async (each) => each.putJson(keys, "j", [await each.getJson(keys, "j")]));
  assert.deepEqual([await keys.getJson("j"), await keys.getJson("absent")], [[{ ä: [1] }], null]);
  await keys.putMany(new Map([["b", Buffer.of(255)]]));
  await assert.rejects(keys.getJson("b"), /SyntaxError.*'b'/);
  await assert.rejects(keys.put("b", "", { ifAbsent: true }), { currentValueBuffer: Buffer.of(255) });
});

testKeys("bytes that are not UTF-8 never come back as text", async (keys, client) => {
  const [binary, text] = [Buffer.of(0x22, 0xff, 0x22), "\ufeff\ufffd😀"];
  const written = await keys.put(binary, binary);
  const watch = keys.watch({ key: binary });
  let event = await watch.next();
  while (event.kind !== "present") event = await watch.next();
  const [[entry], [batched]] = [(await keys.page()).entries, await keys.batch([op.get(binary)])];
  for (const each of [await keys.read(binary), entry, batched, event]) {
    assert.throws(() => each.value, /TypeError.*valueBuffer/);
    assert.throws(() => each.key, /TypeError.*keyBuffer/);
    assert.throws(() => JSON.stringify(each), TypeError);
    assert.deepEqual([each.keyBuffer, each.valueBuffer], [binary, binary]);
  }
  assert.deepEqual(written.keyBuffer, binary);
  await assert.rejects(keys.get(binary), /TypeError.*getBuffer/);
  await assert.rejects(keys.getMany([binary]), /TypeError.*getBuffer/);
  await assert.rejects(keys.getJson(binary), SyntaxError);
  await client.transaction(async (each) => {
    await assert.rejects(each.get(keys, binary), /TypeError.*getBuffer/);
    await assert.rejects(each.getJson(keys, binary), SyntaxError);
  });
  const { results } = await errorOf(keys.batch([op.put("t", text), op.put(binary, "", { ifAbsent: true })]));
  assert.throws(() => results[1].error.currentValue, /TypeError.*currentValueBuffer/);
  assert.doesNotThrow(() => JSON.stringify(results[1].error));
  assert.equal(await keys.get("t"), text);
  await assert.rejects(keys.put("t", text.slice(0, -1)), /TypeError: value has half/);
  assert.equal(await keys.deletePrefix(binary), 1);
});

test("a sibling that is not UTF-8 never comes back as text", () => {
  const answer = { key: [], value: [], version: [], context: [], ttl_ms: 0, siblings: [Buffer.of(255)] };
  for (const each of [entryOf(answer), resultOf(op.get("k"), answer, answer)]) {
    assert.throws(() => each.siblings, /TypeError.*siblingBuffers/);
    assert.deepEqual(each.siblingBuffers, answer.siblings);
  }
});

testKeys("a prefix with a bound may end in the last byte", async (keys) => {
  await keys.putMany(["01ff01", "02", "ff01"].map((hex) => [Buffer.from(hex, "hex"), hex]));
  for (const hex of ["01ff", "ff"]) {
    const { entries } = await keys.page({ prefix: Buffer.from(hex, "hex"), begin: Buffer.of(0) });
    assert.equal(entries.map((entry) => entry.value).join(), `${hex}01`);
  }
});

testKeys("deletePrefix reads nothing stale", async (keys, client, context) => {
  const { mock } = context.mock.method(Object.getPrototypeOf(keys.cluster.current), "call");
  const header = () => mock.calls.findLast((call) => call.arguments[0].path.endsWith("/Scan")).arguments[1].header;
  await keys.withOptions({ read: "any" }).deletePrefix("p");
  assert.equal(header().read_mode, numberOf("ReadMode", "read", "linearizable"));
  const batchHeader = () =>
    mock.calls.findLast((call) => call.arguments[0].path.endsWith("/Batch")).arguments[1].header;
  for (const [policy, asked] of [
    [{ readQuorum: "one" }, 2],
    [{ onPartition: "sloppy" }, numberOf("QuorumSize", "quorum", "all")],
  ]) {
    const name = `node-reads-${asked}`;
    await client.createKeyspace(name, { replication: "quorum", partitions: 1, ...policy });
    await client.keyspace(name).put("p", "v");
    await client.keyspace(name).deletePrefix("p");
    assert.deepEqual([header().quorum, batchHeader().quorum], [asked, asked]);
    await client.dropKeyspace(name);
  }
});

testKeys("a transaction drops no write in silence", async (keys, client) => {
  const ended = await client.transaction((transaction) => transaction);
  for (const name of ["get", "put", "delete", "increment"])
    await assert.rejects(async () => ended[name](keys, "n", 1), /function has returned/);
  let forgotten;
  await assert.rejects(
    client.transaction((transaction) => {
      forgotten = transaction.increment(keys, "n");
    }),
    /must await/,
  );
  await forgotten; // or closing the client could reject it, with nobody to catch that
  assert.equal(await keys.get("n"), null);
});

testKeys("increments in a function agree with those of a node", async (keys, client) => {
  let runs = 0;
  const sums = await client.transaction(async (transaction) => {
    const both = await Promise.all([transaction.increment(keys, "n"), transaction.increment(keys, "n")]);
    if (++runs === 1) await keys.put("n", 10);
    return both.sort();
  });
  assert.deepEqual([sums, await keys.get("n")], [[11, 12], "12"]);
  for (const text of ["", "07", "+7", "-0", "7\n", "1e3", 2n ** 63n, 2n ** 63n - 1n]) {
    await keys.put("n", text);
    const { reason } = await errorOf(keys.increment("n"));
    assert.equal((await client.transaction((each) => errorOf(each.increment(keys, "n")))).reason, reason);
  }
  await keys.touch("n", { ttlMs: Infinity });
  await client.transaction((each) => Promise.all([1, 2].map(() => each.increment(keys, "n", 1n - 2n ** 63n))));
  const { value, ttlMs } = await keys.read("n");
  assert.deepEqual([BigInt(value), ttlMs], [1n - 2n ** 63n, null]);
});

test("connectFromEnv reads the variables as kvctl does", () => {
  const timeoutOf = (env, options) =>
    connectFromEnv({ ...options, env: { KVCTL_ENDPOINTS: NODE, ...env } }).keyspace("k").timeoutMs;
  for (const [KVCTL_TIMEOUT, ms] of Object.entries({ "": 10_000, 0.5: 500, "250ms": 250, "1 min 30s": 90_000 }))
    assert.equal(timeoutOf({ KVCTL_TIMEOUT, KVCTL_TOKEN_FILE: "none" }), ms);
  assert.equal(timeoutOf({ KVCTL_TIMEOUT: "x", KVCTL_CACERT: "none", KVCTL_CERT: "absent" }, { timeoutMs: 7 }), 7);
  assert.throws(() => timeoutOf({ KVCTL_CACERT: "absent" }, { caFile: undefined }), /ENOENT/);
  assert.throws(() => timeoutOf({ KVCTL_TOKEN_FILE: "absent" }), /needs TLS/);
});

test("a variable that is not set does not mean this machine", () => {
  for (const given of [[undefined], [undefined, { timeoutMs: 1 }], [null], [""], [" , "], [[]], [[undefined]]])
    assert.throws(() => connect(...given), /^(Type|Range)Error: endpoints/);
});

test("stderr has the log under NODE_DEBUG", () => {
  const stderrOf = (program, NODE_DEBUG) =>
    spawnSync(process.execPath, ["-e", `require("..").${program}`], {
      cwd: __dirname,
      env: { NODE_DEBUG },
    }).stderr.toString();
  const retries = `connect("${NODE}").keyspace("absent").get("k").catch(() => {})`;
  assert.match(stderrOf(retries, "quorate"), /QUORATE \d+: KEYSPACE_NOT_FOUND at node/);
  assert.equal(stderrOf("connect()") + stderrOf(retries), "");
});
