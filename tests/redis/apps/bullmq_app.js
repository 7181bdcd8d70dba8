// Uses BullMQ's results, a delay, a priority, a retry, a flow and events. See ../queues_test.py.
const assert = require("node:assert/strict");
const readline = require("node:readline");
const { FlowProducer, Queue, QueueEvents, Worker } = require("bullmq");
const Redis = require("ioredis");

const options = { connection: { url: process.env.REDIS_URL } };

function work() {
  const store = new Redis(process.env.REDIS_URL);
  const record = async ({ name, attemptsMade, data: { number } }) => {
    if (name === "flaky" && attemptsMade === 0) throw new Error("the first try fails");
    await store.multi().rpush("done:bullmq", number).incr("count:bullmq").exec();
    return number;
  };
  new Worker("jobs", record, options);
}

// Checks that the jobs which `add` returns have the results 0, 1, 2 and so on.
async function run(add) {
  const queue = new Queue("jobs", options);
  const events = new QueueEvents("jobs", { ...options, lastEventId: "0" });
  for (const [number, job] of (await add(queue)).entries()) {
    assert.equal(await job.waitUntilFinished(events), number);
  }
  assert.equal(await queue.getJobCountByTypes("waiting", "active", "delayed", "failed"), 0);
  await queue.obliterate();
  await Promise.all([queue.close(), events.close()]);
}

async function features(queue) {
  const job = (number, opts) => ({ name: "record", queueName: "jobs", data: { number }, opts });
  const jobs = await queue.addBulk([job(0), job(1, { delay: 300 }), job(2, { priority: 5 })]);
  jobs.push(await queue.add("flaky", { number: 3 }, { attempts: 2, backoff: 100 }));
  const flows = new FlowProducer(options);
  const flow = await flows.add({ ...job(4), children: [job(5)] });
  await flows.close();
  return [...jobs, await queue.getJob(flow.job.id)];
}

async function feed(queue) {
  const jobs = [];
  for await (const line of readline.createInterface(process.stdin)) {
    jobs.push(await queue.add("record", { number: Number(line) }));
  }
  return jobs;
}

if (process.argv[2] === "work") work();
else run({ features, feed }[process.argv[2]]);
