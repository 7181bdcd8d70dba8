// Prints how many jobs a second BullMQ adds and completes, after a warm-up.
//
//   bullmq_load.js HOST PORT CONCURRENCY SECONDS
const { randomUUID } = require("node:crypto");
const { setTimeout: sleep } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

const JOBS_PER_SLOT = 4;
const WARM_UP_ROUNDS = 8;
const WARM_UP_MS_MAX = 60_000;

/** @param {Error} error */
function fail(error) {
  console.error(error.message);
  process.exit(1);
}

/** @param {string[]} words */
async function main([host, ...numbers]) {
  const [port, concurrency, seconds] = numbers.map(Number);
  const options = { connection: { host, port }, skipVersionCheck: true };
  const queue = new Queue(randomUUID(), options).on("error", fail);
  const worker = new Worker(queue.name, async () => {}, { ...options, concurrency }).on("error", fail);
  const add = () => queue.add("job", { text: "x".repeat(100) }, { removeOnComplete: true }).catch(fail);
  let completed = 0;
  worker.on("completed", () => {
    completed++;
    add();
  });
  // With a backlog, the worker gets its next job in the reply that completes the last.
  await Promise.all(Array.from({ length: JOBS_PER_SLOT * concurrency }, add));
  // A worker fetches its first jobs one by one, so it is slow to start.
  while (completed < WARM_UP_ROUNDS * concurrency) {
    if (performance.now() > WARM_UP_MS_MAX) throw new Error(`only ${completed} jobs have completed`);
    await sleep(10);
  }
  const [before, begin] = [completed, performance.now()];
  await sleep(seconds * 1000);
  console.log((1000 * (completed - before)) / (performance.now() - begin));
  process.exit(0);
}

main(process.argv.slice(2)).catch(fail);
