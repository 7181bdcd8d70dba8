const assert = require("node:assert/strict");
const { execFileSync, spawnSync } = require("node:child_process");
const fs = require("node:fs");
const { createRequire } = require("node:module");
const { tmpdir } = require("node:os");
const { test } = require("node:test");
const { connectFromEnv } = require("quorate");
const { startCluster } = require("quorate/testing");
const { PATIENCE_MS, until } = require("./fixtures");

const RUN = { cwd: __dirname, timeout: PATIENCE_MS, encoding: "utf8" };

test("a test cluster has fresh keyspaces and an environment", async () => {
  const cluster = await startCluster();
  const [first, second] = await Promise.all([cluster.freshKeyspace(), cluster.freshKeyspace()]);
  const client = connectFromEnv({ env: { KVCTL_CACERT: "absent", ...cluster.env } });
  await client.keyspace(first.name).put("k", "v");
  assert.deepEqual([await first.get("k"), await second.get("k")], ["v", null]);
  for (const _ of [1, 2]) await cluster.stop();
  await assert.rejects(client.ping({ timeoutMs: 200 }), { name: "NotDoneError" });
});

test("a test cluster says why it does not start", async () => {
  await assert.rejects(startCluster({ kvctl: `${__dirname}/absent` }), /absent.*set KVCTL/);
  await assert.rejects(startCluster({ nodes: 10 }), /demo ended with.*--nodes/s);
});

for (const [signal, end] of [
  [null, ""],
  ["SIGKILL", "process.kill(process.pid, 9)"],
]) {
  test(`a test cluster ignores the user's settings, and is gone after ${signal ?? "the last test"}`, async (context) => {
    const home = fs.mkdtempSync(`${tmpdir()}/quorate-test-`);
    context.after(() => fs.rmSync(home, { recursive: true }));
    fs.mkdirSync(`${home}/kvctl`);
    fs.writeFileSync(`${home}/kvctl/config.toml`, "broken");
    const env = { ...process.env, TMPDIR: home, XDG_CONFIG_HOME: home, KVCTL_KEEP: "1", KVCTL_TIMEOUT: "x" };
    const program = `require("quorate/testing").startCluster().then(() => {
      fs.writeSync(1, String(fs.readdirSync(os.tmpdir()).length)); ${end} })`;
    const ran = spawnSync(process.execPath, ["-e", program], { ...RUN, env });
    assert.deepEqual([ran.stderr, ran.stdout, ran.signal], ["", "2", signal]);
    await until(() => fs.readdirSync(home).length === 1);
  });
}

test("connectFromEnv reaches a secure demo", () => {
  const program = `require("quorate").connectFromEnv().keyspace("demo").increment("new").then(String).then(console.log)`;
  const words = ["demo", "--nodes", "1", "--secure", "--", process.execPath, "-e", program];
  assert.equal(execFileSync(process.env.KVCTL, words, { ...RUN, stdio: "pipe" }), "1\n");
});

test("the package of a git URL resolves the paths of its files too", () => {
  const { resolve } = createRequire(require.resolve("../../../package.json"));
  for (const path of ["", "/testing", "/package.json"]) resolve(`quorate${path}`);
  for (const path of ["", "/errors", "/errors.js"]) resolve(`quorate/client/node/dist${path}`);
});
