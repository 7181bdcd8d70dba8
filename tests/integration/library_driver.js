// Runs the commands of libraries.py with the Node.js library: library_driver.js CONNECTION.
const { createInterface } = require("node:readline");
const {
  BatchError,
  NotDoneError,
  QuorateError,
  Session,
  UnknownOutcomeError,
  connect,
  op,
} = require("../../client/node");

function optionsOf(fields = {}) {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name.replace(/_(.)/g, (_, letter) => letter.toUpperCase()),
      name === "context" || name === "resume_token" ? Buffer.from(value, "hex") : value,
    ]),
  );
}

function argumentsOf({ kind, keyspace: _, key, value, delta, ...rest }) {
  const second = { put: [value], increment: [delta] }[kind] ?? [];
  return [key, ...second, optionsOf(rest)];
}

function operationOf(fields) {
  return op[fields.kind](...argumentsOf(fields));
}

function jsonOfError(error) {
  if (error instanceof BatchError) return jsonOfResults(error.results);
  if (!(error instanceof QuorateError)) throw error;
  return {
    outcome: error instanceof UnknownOutcomeError ? "unknown" : "not-done",
    reason: error.reason,
    message: error.message,
    request_id: error.requestId,
    operation: error.operation,
    current_version: error.currentVersion,
    current_value: error.currentValue,
  };
}

function jsonOf({ error, version, value, existed, number, ttlMs, context, siblings, receipt }) {
  if (error) return jsonOfError(error);
  return {
    ...{ outcome: "done", version, value, existed, siblings, number: Number(number), ttl_ms: ttlMs ?? 0 },
    context: context.toString("hex"),
    served_by: receipt?.servedBy,
    linearizable: receipt?.linearizable,
    owners: receipt?.owners.length,
  };
}

function jsonOfResults(results) {
  return { results: results.map(jsonOf) };
}

function untilKnown(write) {
  return write.catch((error) => (error.canRetry ? untilKnown(error.retry()) : Promise.reject(error)));
}

const { endpoints, ...connection } = JSON.parse(process.argv[2]);
const client = connect(endpoints, optionsOf(connection));
let watch;
let lock;
let lastError;

const commands = {
  create: async (keyspace, { policy }) => ({ created: await client.createKeyspace(keyspace.name, optionsOf(policy)) }),
  drop: async (keyspace) => ({ existed: await client.dropKeyspace(keyspace.name) }),
  execute: (keyspace, { operation, request_id }) =>
    keyspace.execute(operationOf(operation), { requestId: request_id }).then(jsonOf),
  batch: (keyspace, { operations, atomic, request_id }) =>
    keyspace.batch(operations.map(operationOf), { atomic, requestId: request_id }).then(jsonOfResults),
  transact: (keyspace, { operations, request_id }) => {
    const steps = operations.map((each) => [each.keyspace ?? keyspace, operationOf(each)]);
    return client.transact(steps, { requestId: request_id }).then(jsonOfResults);
  },
  transfer: (keyspace, { from, to, amount }) =>
    untilKnown(
      client.transaction(async (transaction) => {
        const [source, target] = await Promise.all([from, to].map((key) => transaction.get(keyspace, key)));
        if (Number(source) < amount) throw new NotDoneError("the account has too little", "TOO_POOR");
        transaction.put(keyspace, from, Number(source) - amount);
        transaction.put(keyspace, to, Number(target) + amount);
      }),
    ),
  function: (keyspace, { operations }) =>
    client.transaction(async (transaction) => {
      const returned = [];
      for (const each of operations) returned.push(await transaction[each.kind](keyspace, ...argumentsOf(each)));
      return { returned };
    }),
  ping: async ({ timeoutMs }) => ({ ms: await client.ping({ timeoutMs }) }),
  get_many: async (keyspace, { keys }) => ({ values: await keyspace.getMany(keys) }),
  put_many: (keyspace, { pairs, ttl_ms }) => keyspace.putMany(pairs, { ttlMs: ttl_ms }),
  delete_many: async (keyspace, { keys }) => ({ count: await keyspace.deleteMany(keys) }),
  delete_prefix: async (keyspace, { prefix }) => ({ count: await keyspace.deletePrefix(prefix) }),
  page: async (keyspace, { range }) => {
    const { entries, cursor } = await keyspace.page(optionsOf(range));
    return { keys: entries.map((entry) => entry.key), cursor };
  },
  count: async (keyspace, { keys }) => {
    const unlessNotDone = (error) => (error instanceof NotDoneError ? null : Promise.reject(error));
    return { sums: await Promise.all(keys.map((key) => untilKnown(keyspace.increment(key)).catch(unlessNotDone))) };
  },
  scan: async (keyspace, { range }) => {
    const answer = { keys: [], bytes: 0 };
    for await (const { key, valueBuffer } of keyspace.scan(optionsOf(range))) {
      answer.keys.push(key);
      answer.bytes += valueBuffer.length;
    }
    return answer;
  },
  watch: (keyspace, command) => {
    watch?.close();
    watch = keyspace.watch(optionsOf(command.range));
    return commands.events(keyspace, command);
  },
  events: async (_, { count }) => {
    const events = [];
    while (events.length < count) {
      const { kind, key, value } = await watch.next();
      events.push(`${kind} ${key} ${value}`.trim());
    }
    return { events, resume_token: watch.resumeToken.toString("hex") };
  },
  lock: async (keyspace, { lock: { name, ...options } }) => {
    lock = await keyspace.lock(name, optionsOf(options));
    return { token: lock.token };
  },
  held: async () => ({ held: lock.held }),
  commit: (_, { operations }) => lock.commit(operations.map(operationOf)).then(jsonOfResults),
  retry: () => untilKnown(lastError.retry()).then(jsonOfResults),
  unlock: async () => ({ held: await lock.release() }),
};

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const command = JSON.parse(line);
    const options = optionsOf(command.options);
    if ("session" in options) options.session = new Session(options.session || undefined);
    const keyspace = client.keyspace(command.keyspace).withOptions(options);
    const answer = await commands[command.do](keyspace, command).catch((error) => {
      lastError = error;
      return jsonOfError(error);
    });
    console.log(JSON.stringify({ outcome: "done", ...answer, session: options.session?.export() }));
  }
  client.close();
}

main();
