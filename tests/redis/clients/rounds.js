// Does what rounds.py does, through ioredis.
const assert = require("node:assert/strict");
const { setTimeout: sleep } = require("node:timers/promises");
const Redis = require("ioredis");

const ROUNDS_MAX = 5000;

async function main(mode, ...ports) {
  const nodes = ports.map((port) => ({ host: "127.0.0.1", port: Number(port) }));
  const client = mode === "cluster" ? new Redis.Cluster(nodes) : new Redis({ sentinels: nodes, name: "redis" });
  client.on("error", () => {}); // it reconnects by itself
  let written = Array(12).fill(0);
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const calls = written.map((_, key) => client.incr(`node:${key}`));
    const counts = await Promise.all(calls).catch((error) => console.log(String(error)));
    if (counts) {
      assert.ok(counts.every((count, key) => count > written[key]));
      written = counts;
      console.log("ok");
    }
    await sleep(100);
  }
  client.disconnect();
}

main(...process.argv.slice(2));
