// Aborts, short timeouts, and failures in the middle of a call that has several requests.
const assert = require("node:assert/strict");
const { getEventListeners, once } = require("node:events");
const { connect, op } = require("..");
const { PATIENCE_MS, errorOf, startRelay, testKeys, until } = require("./fixtures");

const NOT_DONE = { name: "NotDoneError", reason: "ABORTED", cause: "why" };
const UNKNOWN = { ...NOT_DONE, name: "UnknownOutcomeError" };
const [REQUEST_ID_EXPIRED, ANSWER_TOO_LARGE, OUTCOME_NOT_DONE] = [20, 25, 1]; // in errors.proto

/** Returns a client that has written through `used`, and knows `other`. */
async function behindRelays(context, name) {
  const [relays, lines] = [[await startRelay(context), await startRelay(context)], []];
  const note = (level) => (message) => {
    lines.push(`${level} ${message}`);
    throw new Error("a broken logger changes nothing");
  };
  const logger = { debug: note("debug"), info: note("info"), warn: note("warn") };
  const client = connect(
    relays.map((relay) => relay.address),
    { discover: false, timeoutMs: PATIENCE_MS, logger },
  );
  context.after(() => client.close());
  const keys = client.keyspace(name);
  await keys.put("k", "secret");
  const [used, other] = relays[0].address === keys.cluster.current.address ? relays : relays.reverse();
  return { client, keys, used, other, lines };
}

/** Shows `change` each answer to a batch before the library sees it. */
function onBatchAnswer(context, keys, change) {
  const node = Object.getPrototypeOf(keys.cluster.current);
  const { call } = node;
  context.after(() => delete node.call);
  node.call = async function (method, ...rest) {
    const response = await call.call(this, method, ...rest);
    if (method.path.endsWith("/Batch")) change(response);
    return response;
  };
}

testKeys("no call begins with an aborted signal", async (plain, client) => {
  const [signal, lock] = [AbortSignal.abort("why"), await plain.lock("l", { ttlMs: PATIENCE_MS })];
  for (const [keys, options] of [[plain, { signal }], [plain.withOptions({ signal })]]) {
    const calls = [
      ...["get", "getBuffer", "getJson", "read", "delete", "touch", "deletePrefix"].map((name) =>
        keys[name]("l", options),
      ),
      ...["put", "putJson", "increment"].map((name) => keys[name]("k", 1, options)),
      ...["getMany", "deleteMany"].map((name) => keys[name](["l"], options)),
      keys.putMany({ k: 1 }, options),
      keys.execute(op.put("k", 1), options),
      keys.batch([op.put("k", 1)], { ...options, atomic: true }),
      keys.page(options),
      keys.scan(options).next(),
      keys.watch(options).next(),
      client.ping({ signal }),
      client.createKeyspace("never", {}, { signal }),
      client.dropKeyspace(keys.name, { signal }),
      client.transact([[keys, op.put("k", 1)]], { signal }),
      client.transaction(assert.fail, { signal }),
      lock.commit([op.put("k", 1)], { signal }),
    ];
    await Promise.all(calls.map((call) => assert.rejects(call, NOT_DONE)));
    assert.equal(await errorOf(keys.lock("k", options)), "why");
  }
  assert.deepEqual(await plain.getMany(["k", "l"]), [null, ""]);
});

testKeys("an aborted write that was sent is unknown", async (direct, _, context) => {
  const [{ keys, used, other }, controller] = [await behindRelays(context, direct.name), new AbortController()];
  const aborting = keys.withOptions({ signal: controller.signal });
  await Promise.all([keys.get("k"), keys.get("k")]); // this opens the pipeline
  used.isSilent = other.isSilent = true;
  const writes = [aborting.increment("n"), aborting.deleteMany(["k"])].map(errorOf);
  const read = assert.rejects(aborting.get("k"), NOT_DONE);
  await until(async () => (await direct.getMany(["n", "k"])).join() === "1,");
  controller.abort("why");
  other.isSilent = false;
  for (const error of await Promise.all(writes)) {
    await assert.rejects(Promise.reject(error), UNKNOWN);
    assert.equal(await error.retry(), 1);
  }
  await read;
});

testKeys("an abort ends what is under way, and no listener stays", async (keys, client) => {
  const controller = new AbortController();
  const { signal } = controller;
  const puts = Array.from({ length: 50 }, (_, key) => keys.put(key, "v", { signal }));
  assert.equal(getEventListeners(signal, "abort").length, 1);
  await Promise.all([...puts, keys.withLock("l", () => {}, { signal })]);
  (await keys.watch({ signal }).start()).close();
  await until(() => keys.cluster.openWatches === 0);
  assert.equal(getEventListeners(signal, "abort").length, 0);
  const readers = [keys.scan({ signal }), keys.watch({ signal }), keys.watch({ key: "absent", signal })];
  for (const reader of readers) await reader.next();
  const waiting = readers.pop().next();
  const work = (transaction) => {
    transaction.put(keys, "late", "v");
    controller.abort("why");
  };
  const calls = [
    waiting,
    client.keyspace("absent").put("k", "v", { signal }),
    client.transaction(work, { signal }),
    ...readers.map((reader) => reader.next()),
  ];
  await Promise.all(calls.map((call) => assert.rejects(call, NOT_DONE)));
  assert.deepEqual(
    [await keys.get("late"), keys.cluster.openWatches, getEventListeners(signal, "abort")],
    [null, 0, []],
  );
});

testKeys("a client whose calls are all aborted leaves a silent node", async ({ name }, _, context) => {
  const { keys, used } = await behindRelays(context, name);
  used.isSilent = true;
  await until(() => keys.get("k", { signal: AbortSignal.timeout(200) }).catch(() => false));
});

for (const fault of ["silent", "refusing"]) {
  // A busy machine may use up the timeout, so one success is enough.
  testKeys(`a short timeout leaves a ${fault} node`, ({ name }, _, context) =>
    until(async () => {
      const { keys, used, other, lines } = await behindRelays(context, name);
      if (fault === "silent") used.isSilent = true;
      else used.close();
      if (
        !(await keys
          .withOptions({ timeoutMs: 200 })
          .put("k", "secret")
          .catch(() => false))
      )
        return false;
      assert.equal(keys.cluster.current.address, other.address);
      assert.match(lines.join(), new RegExp(`info quorate: leaving node ${used.address}.*debug .*retrying`));
      assert.doesNotMatch(lines.join(), /secret/);
      return true;
    }),
  );
}

testKeys("an answer may take most of a short timeout", ({ name }, _, context) =>
  until(async () => {
    const { client, used, other } = await behindRelays(context, name);
    used.delayMs = other.delayMs = 300;
    return (await client.ping({ timeoutMs: 450 }).catch(() => 0)) > 250;
  }),
);

testKeys("a node whose connection is busy is not left", ({ name }, _, context) =>
  until(async () => {
    const { keys, used } = await behindRelays(context, name);
    used.first.pause();
    setTimeout(() => used.first.resume(), 350);
    const hurried = keys.withOptions({ timeoutMs: 500 });
    return (await hurried.get("k").catch(() => null)) && keys.cluster.current.address === used.address;
  }),
);

testKeys("a delete does not overtake an increment in a transaction", (keys, client) =>
  assert.rejects(
    client.transaction((it) => [it.increment(keys, "n").catch(() => {}), it.delete(keys, "n")]),
    /before you write it/,
  ),
);

testKeys("only the invalid operation of a split batch is called invalid", async (keys) => {
  const pairs = Array.from({ length: 2500 }, (_, at) => [at === 1500 ? "k".repeat(5000) : at, ""]);
  const { reason, results } = await errorOf(keys.putMany(pairs));
  assert.deepEqual(
    [reason, ...[1023, 1024, 1500, 2499].map((at) => results[at].error?.reason)],
    ["INVALID_FIELD", undefined, "BATCH_NOT_APPLIED", "INVALID_FIELD", "BATCH_NOT_APPLIED"],
  );
  assert.equal(results[2498].error, results[2499].error);
});

testKeys("a lost lock is logged", async ({ name }, _, context) => {
  const { keys, lines } = await behindRelays(context, name);
  await keys.withLock("released", () => {});
  await Promise.all([once((await keys.lock("l", { ttlMs: 3000 })).signal, "abort"), keys.delete("l")]);
  assert.deepEqual(
    lines.filter((line) => line.startsWith("warn")),
    [`warn quorate: the lock "l" in keyspace ${name} is lost`],
  );
});

testKeys("the parts of a batch that were never sent are not done", async (keys, _, context) => {
  const [controller, operations] = [new AbortController(), Array(1500).fill(op.increment("n"))];
  onBatchAnswer(context, keys, (response) => {
    if (controller.signal.aborted || response.results.some((result) => result.code)) return;
    Object.assign(response.results[0], { code: 14, message: "lost" });
    controller.abort();
  });
  const { results } = await errorOf(keys.batch(operations, { signal: controller.signal }));
  assert.deepEqual(
    [0, 1, 1024].map((at) => results[at].error?.name),
    [UNKNOWN.name, undefined, NOT_DONE.name],
  );
  assert.deepEqual([(await results[0].error.retry()).number, await keys.get("n")], [1, "1024"]);
  await assert.rejects(keys.batch(operations, { requestId: results[0].error.requestId }), /batch that was split/);
});

testKeys("a batch may have more writes than its partition remembers", async (keys, _, context) => {
  const ids = context.mock.method(keys.cluster, "newRequestId").mock;
  await keys
    .withOptions({ timeoutMs: 4 * PATIENCE_MS })
    .putMany(Array.from({ length: 40_000 }, (_, number) => [`{t}${number}`, ""]));
  // An id that is too old at its first attempt is replaced.
  ids.mockImplementationOnce(() => ({ ...ids.calls[0].result, sequence: 1_000_000 }));
  const [added, read] = await keys.batch([op.increment("{t}n", 1), op.get("{t}n")]);
  assert.deepEqual([added.number, String(read.value)], [1, "1"]);
});

testKeys("an expired write repeats later gets, and ends no other retry", async (keys, _, context) => {
  const [expired, tooLarge] = [REQUEST_ID_EXPIRED, ANSWER_TOO_LARGE].map((reason) => ({ code: 9, error: { reason } }));
  const lost = { code: 14, message: "lost" };
  const changes = [];
  onBatchAnswer(context, keys, ({ results }) => {
    for (const [at, change] of (changes.shift() ?? []).entries()) Object.assign(results[at], change);
  });
  changes.push([tooLarge, expired, { ...expired, value: Buffer.from("old") }]);
  assert.equal(String((await keys.batch([op.get("x"), op.put("a", "new"), op.get("a")]))[2].value), "new");
  changes.push([expired, lost], [expired], [expired]);
  const { results } = await errorOf(keys.batch([op.put("a", "1"), ...Array(1024).fill(op.increment("b", 1))]));
  assert.deepEqual([results[0].error.name, results[1].number, results[1024].number], ["NotDoneError", 1, 1024]);
  // The node has applied the first attempt, so only a new id increments again.
  changes.push([expired, { ...lost, error: { outcome: OUTCOME_NOT_DONE } }]);
  assert.equal((await keys.batch([op.increment("c", 1), op.put("d", "1")]))[0].number, 2);
});

testKeys("a later part does not overtake an unknown write", async (keys, _, context) => {
  onBatchAnswer(context, keys, ({ results }) => {
    if (results.length === 1024 && !results[0].code) Object.assign(results[0], { code: 13, error: { reason: 0 } });
  });
  const pairs = [["k", "first"], ...Array(1023).fill(["other", "first"]), ["k", "last"], ["other", "last"]];
  assert.equal((await errorOf(keys.putMany(pairs))).results[1024].error.reason, "BATCH_NOT_APPLIED");
  assert.deepEqual(await keys.getMany(["k", "other"]), ["first", "last"]);
});

testKeys("deletePrefix is unknown once it has deleted", async (keys, _, context) => {
  await keys.putMany(Array.from({ length: 1100 }, (_, number) => [`p${number}`, ""]));
  const controller = new AbortController();
  onBatchAnswer(context, keys, () => controller.abort("why"));
  await assert.rejects(keys.deletePrefix("p", { signal: controller.signal }), { ...UNKNOWN, message: /again is safe/ });
  assert.equal(await keys.deletePrefix("p"), 76);
});
