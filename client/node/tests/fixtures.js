// What the tests share. tests/integration/languages_test.py runs them with a node at QUORATE_NODE, and KVCTL set.
const { once } = require("node:events");
const net = require("node:net");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { connect } = require("..");

const NODE = process.env.QUORATE_NODE;
const PATIENCE_MS = 60_000;

/** Each test has a client and a keyspace of its own. */
function testKeys(title, body) {
  test(title, { timeout: 5 * PATIENCE_MS }, async (context) => {
    const client = connect(NODE, { timeoutMs: PATIENCE_MS });
    const name = `node-${title.replaceAll(/\W/g, "-").slice(0, 50)}`;
    try {
      await client.createKeyspace(name, { replicas: 1, partitions: 2, ttlMs: 36_000_000 });
      await body(client.keyspace(name), client, context);
    } finally {
      client.close();
      await connect(NODE, { timeoutMs: PATIENCE_MS }).dropKeyspace(name);
    }
  });
}

async function until(isMet) {
  for (const end = Date.now() + PATIENCE_MS; !(await isMet()); await sleep(10)) {
    if (Date.now() > end) throw new Error(`never true: ${isMet}`);
  }
}

/** Another address of the node. Its answers are `delayMs` late, and are lost while it `isSilent`. */
async function startRelay(context) {
  const [relay, sockets, { hostname, port }] = [{ delayMs: 0, isSilent: false }, [], new URL(`http://${NODE}`)];
  const server = net.createServer({ noDelay: true }, (near) => {
    const far = net.connect({ host: hostname, port, noDelay: true });
    for (const socket of [near, far]) sockets.push(socket.on("error", () => {}));
    near.pipe(far).on("data", (data) => relay.isSilent || setTimeout(() => near.write(data), relay.delayMs));
    relay.first ??= far;
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  relay.address = `127.0.0.1:${server.address().port}`;
  relay.close = () => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  context.after(relay.close);
  return relay;
}

const errorOf = (call) =>
  call.then(
    () => Promise.reject(new Error("the call succeeded")),
    (error) => error,
  );

module.exports = { NODE, PATIENCE_MS, errorOf, startRelay, testKeys, until };
