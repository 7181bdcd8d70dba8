// Which node a client prefers: the rules in virtual time, and then clients of a real cluster.
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { test } = require("node:test");
const { connect, connectFromEnv } = require("..");
const { Call } = require("../dist/call");
const { Node } = require("../dist/cluster");
const { Code, Failure } = require("../dist/failure");
const { Nearest } = require("../dist/nearest");
const waiting = require("../dist/waiting");
const { NODE, PATIENCE_MS, startRelay, testKeys, until } = require("./fixtures");

const ROUND_TRIPS = { us: 1, eu: 60, ap: 150 };
const ZONES = Object.keys(ROUND_TRIPS).flatMap((region) => [0, 1, 2].map((number) => `${region}/${number}`));
const NONE = /^$/;

/** A client in us that makes a call each second. A node's address is its zone. */
class Model {
  constructor({ region = "", zones = ZONES, roundTrip = (zone) => ROUND_TRIPS[zone.slice(0, 2)] }) {
    Object.assign(this, { current: "ap/0", roundTrip, down: NONE, time: 0, moves: 0, probes: 0 });
    this.nearest = new Nearest(region, this);
    this.nearest.learn(new Map(zones.map((zone) => [zone, zone.slice(0, 2)])));
  }

  async probe(zone) {
    this.probes++;
    return this.down.test(zone) ? Infinity : this.roundTrip(zone);
  }

  async move(_, zone) {
    [this.current, this.moves] = [zone, this.moves + 1];
    return true;
  }

  async run(seconds) {
    const { now } = waiting;
    waiting.now = () => 1000 * this.time;
    for (const end = this.time + seconds; this.time < end; this.time++) await this.nearest.searchIfDue(this.current);
    waiting.now = now;
    return this.current;
  }
}

test("clients spread over their region, or else the fastest nodes", async () => {
  for (const region of ["eu", "", "mars"]) {
    const used = new Set();
    for (let count = 0; count < 100; count++) used.add(await new Model({ region }).run(2));
    assert.deepEqual(used, new Set(region === "eu" ? ZONES.slice(3, 6) : ZONES.slice(0, 3)));
  }
});

test("a client waits in the next region, and returns", async () => {
  for (const region of ["us", ""]) {
    const client = Object.assign(new Model({ region }), { down: /us/ });
    assert.match(await client.run(3600), /eu/);
    client.down = /us.[01]/;
    // Without a region, each of three searches may have room for only one node of us.
    assert.deepEqual([await client.run(region ? 31 : 181), client.moves], ["us/2", 2]);
  }
});

test("on a LAN a client probes only its own node, once", async () => {
  const client = new Model({ roundTrip: () => 5 * Math.random() });
  assert.deepEqual([await client.run(3600), client.probes], ["ap/0", 1]);
});

test("a busy moment moves no client", async () => {
  const client = new Model({ roundTrip: () => (client.probes === 1 ? 100 : 1) });
  assert.equal(await client.run(3600), "ap/0");
});

test("a client far from many nodes stays, and probes few", async () => {
  const zones = Array.from({ length: 500 }, (_, number) => `ap/${number}`);
  const client = new Model({ zones, roundTrip: () => 80 + 20 * Math.random() });
  assert.equal(await client.run(600), "ap/0");
  assert.ok(client.probes < 3 * (600 / 15 + 6));
});

test("a region that answers only probes is tried ever less often", async () => {
  const client = new Model({ region: "us" });
  for (let count = 0; count < 600; count++) await Object.assign(client, { current: "eu/0" }).run(1);
  assert.ok(client.moves < 600 / 15 + 6);
});

/** The node plays nine, and those whose zone matches `down` refuse. The client's region is eu. */
async function pretendRegions(context, first, unready = NONE) {
  const nodes = await Promise.all(ZONES.map(async (zone) => ({ zone, address: (await startRelay(context)).address })));
  const client = connect(nodes[ZONES.indexOf(first)].address, { region: "eu", timeoutMs: PATIENCE_MS });
  const zoneOf = (node) => nodes.find((each) => each.address === node.address)?.zone;
  const [world, { call }] = [{ client, zoneOf, down: NONE, unready, checked: new Set() }, Node.prototype];
  let state;
  // On a busy machine, no node may seem silent. So only the first lookup waits for the real one, and nothing times out.
  Node.prototype.call = async function (method, request, _, caller) {
    if (world.down.test(zoneOf(this))) throw new Failure(Code.UNAVAILABLE, "it is down");
    if (method.path.endsWith("Health/Check") && world.unready.test(zoneOf(this))) {
      world.checked.add(zoneOf(this));
      return method.decode(Buffer.from([8, 2])); // NOT_SERVING
    }
    const send = () => call.call(this, method, request, PATIENCE_MS, caller);
    if (!zoneOf(this) || !request.keyspaces) return send();
    state ??= Object.assign(await send(), { nodes });
    return state;
  };
  context.after(() => delete Node.prototype.call && client.close());
  await client.ping();
  return Object.assign(world, { cluster: client.keyspace("k").cluster });
}

test("a client fails over in its region, and returns", async (context) => {
  const world = await pretendRegions(context, "ap/0");
  const usedWithout = async (down) => {
    await Object.assign(world, { down }).client.ping();
    return world.zoneOf(world.cluster.current);
  };
  await until(async () => /eu/.test(await usedWithout(NONE)));
  assert.equal(await usedWithout(/eu.[01]/), "eu/2");
  assert.doesNotMatch(await usedWithout(/eu/), /eu/);
  await until(async () => (await usedWithout(/eu.[02]/)) === "eu/1");
});

test("a client moves only to a ready node", async (context) => {
  const world = await pretendRegions(context, "ap/0", /./);
  const used = () => {
    world.cluster.enter();
    return world.zoneOf(world.cluster.current);
  };
  await until(() => used() !== "ap/0" || ZONES.slice(3, 6).every((zone) => world.checked.has(zone)));
  assert.equal(used(), "ap/0");
  world.unready = /eu.[02]/;
  await until(() => used() === "eu/1");
});

test("a silent region does not use up a call's timeout", async (context) => {
  const { cluster, zoneOf } = await pretendRegions(context, "eu/0");
  const [call, zones] = [new Call(cluster, 3_600_000, {}), []];
  call.deadline -= 1_800_000;
  await call.run(async () => zones.push(zoneOf(call.node)) < 3 && Promise.reject(Failure.ofSilence("it")));
  assert.match(zones.join(), /^eu..,eu..,(us|ap)/);
});

test("calls of one attempt each leave a silent region", async (context) => {
  const { cluster, zoneOf } = await pretendRegions(context, "eu/0");
  for (const expected of [/eu/, /eu/, /us|ap/]) {
    const call = Object.assign(new Call(cluster, PATIENCE_MS, { writes: true }), { isRepeatable: false });
    await assert.rejects(call.run(() => Promise.reject(Failure.ofSilence("it"))));
    assert.match(zoneOf(cluster.current), expected);
  }
});

for (const isWatch of [true, false]) {
  test(`two nodes that stall send ${isWatch ? "a watch" : "the next call"} to another region`, async (context) => {
    const { cluster, zoneOf } = await pretendRegions(context, "eu/0");
    const searches = context.mock.method(cluster, "seekRefuge").mock;
    const [call, zones] = [new Call(cluster, 3_600_000, {}), []];
    call.deadline = isWatch ? Infinity : call.deadline - 1_800_000;
    const stall = Failure.refusal(Code.UNAVAILABLE, "TOO_STALE", "it stalls");
    await call.run(async () => zones.push(zoneOf(call.node)) < 3 && Promise.reject(stall));
    assert.match(zones.join(), /^eu..,eu..,(us|ap)/);
    await Promise.all(searches.calls.map((each) => each.result));
    assert.match(zoneOf(cluster.current), isWatch ? /eu/ : /us|ap/);
  });
}

test("calls that fail in a cut-off region take the client only to a node that is ready", async (context) => {
  const world = Object.assign(await pretendRegions(context, "eu/0", /eu/), { down: /us|ap/ });
  const { cluster, zoneOf } = world;
  const searches = context.mock.method(cluster, "seekRefuge").mock;
  const fail = async (writes) => {
    const call = Object.assign(new Call(cluster, 3_600_000, { writes }), { isRepeatable: !writes });
    call.deadline -= 1_800_000;
    const stall = new Failure(Code.DEADLINE_EXCEEDED, "it has no majority", { reason: "DEADLINE" });
    let attempts = 0;
    const attempt = async () => {
      if (++attempts === 2) call.deadline = 0;
      throw stall;
    };
    await assert.rejects(call.run(attempt), { reason: "DEADLINE" });
    await Promise.all(searches.calls.map((each) => each.result));
  };
  for (const writes of [false, true, true, true, true]) {
    await fail(writes);
    assert.match(zoneOf(cluster.current), /eu/);
  }
  world.down = /us|ap.[01]/;
  // Each call runs out of time at that node, which must not rule it out.
  for (let count = 0; count < 2 * ZONES.length && zoneOf(cluster.current) !== "ap/2"; count++) await fail(false);
  assert.equal(zoneOf(cluster.current), "ap/2");
});

testKeys("an unknown region is only logged", async ({ name }) => {
  const warnings = [];
  const logger = { debug() {}, info() {}, warn: (line) => warnings.push(line) };
  await connect(NODE, { region: "mars", logger, timeoutMs: PATIENCE_MS }).keyspace(name).put("k", "v");
  assert.match(warnings.join(), /no node is in region 'mars'/);
  assert.throws(() => connect(NODE, { region: "eu/a" }), RangeError);
  assert.throws(() => connect(NODE, { region: 1 }), TypeError);
  assert.equal(connectFromEnv({ endpoints: NODE, env: { KVCTL_REGION: "eu" } }).keyspace(name).cluster.region, "eu");
});

test("a probe uses TLS and the client's identity", () => {
  const program = `const { cluster } = require("..").connectFromEnv().keyspace("k");
    const probe = () => require("../dist/probe").probe(cluster.current.address, cluster.credentials, cluster);
    setTimeout(() => process.exit(1), ${PATIENCE_MS});
    require("./fixtures").until(async () => (await probe()) < Infinity).then(() => process.exit(0))`;
  const words = ["demo", "--secure", "--nodes", "1", "--", process.execPath, "-e", program];
  execFileSync(process.env.KVCTL, words, { cwd: __dirname, stdio: "pipe", timeout: 2 * PATIENCE_MS });
});

test("a probe of a silent node does not keep the process alive", () => {
  const program = `const { Credentials } = require("../dist/credentials");
    const { setTimeout } = globalThis;
    globalThis.setTimeout = (action) => setTimeout(action, 3_600_000);
    const server = require("node:net").createServer((socket) => [socket.unref(), server.unref()]);
    server.listen(0, "127.0.0.1", () => require("../dist/probe")
      .probe("127.0.0.1:" + server.address().port, new Credentials({}), { onClose: new Set() })
      .then(() => process.exit(1)))`;
  execFileSync(process.execPath, ["-e", `{${program}}`], { cwd: __dirname, timeout: PATIENCE_MS });
});
