// Uses Redlock and rate-limiter-flexible through ioredis. The argument is a Redis port on loopback.
const assert = require("node:assert/strict");
const Redis = require("ioredis");
const { RateLimiterRedis } = require("rate-limiter-flexible");
const Redlock = require("redlock");

// Nothing expires during a run, even on a busy machine.
const TTL_SECONDS = 600;
const TTL_MS = 1000 * TTL_SECONDS;

async function useLock(client) {
  const locks = new Redlock([client], { retryCount: 0 });
  // Redlock would report a failed command as a lock that someone else holds.
  locks.on("clientError", assert.ifError);
  const first = await locks.lock("order", TTL_MS);
  await assert.rejects(locks.lock("order", TTL_MS), { name: "LockError" });
  const extended = await first.extend(TTL_MS);
  await extended.unlock();
  const second = await locks.lock("order", TTL_MS);
  await second.unlock();
}

async function useRateLimit(client) {
  const limiter = new RateLimiterRedis({ storeClient: client, points: 2, duration: TTL_SECONDS });
  await limiter.consume("anna");
  await limiter.consume("anna");
  await assert.rejects(limiter.consume("anna"), { remainingPoints: 0 });
  assert.equal((await limiter.get("anna")).consumedPoints, 3);
  await limiter.block("ben", TTL_SECONDS);
  await assert.rejects(limiter.consume("ben"), { remainingPoints: 0 });
}

async function main() {
  const client = new Redis(Number(process.argv[2]), "127.0.0.1");
  await useLock(client);
  await useRateLimit(client);
  await client.quit();
  console.log("ok");
}

main();
