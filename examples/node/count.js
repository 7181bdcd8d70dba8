// Adds 1 to the counter that each line of the input names, exactly once, and prints the sum.
//
//   QUORATE_PROTO=FOLDER node count.js IP:PORT,IP:PORT,IP:PORT KEYSPACE
const { randomBytes } = require("node:crypto");
const { createInterface } = require("node:readline");
const { promisify } = require("node:util");
const grpc = require("@grpc/grpc-js");
const { loadSync } = require("@grpc/proto-loader");

const serviceConfig = {
  loadBalancingConfig: [{ round_robin: {} }],
  methodConfig: [{
    name: [{ service: "kv.v1.KeyValue" }, { service: "kv.v1.Admin", method: "GetClusterState" }],
    timeout: "60s",
    waitForReady: true,
    retryPolicy: { maxAttempts: 5, initialBackoff: "0.5s", maxBackoff: "15s", backoffMultiplier: 4,
                   retryableStatusCodes: ["UNAVAILABLE", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED"] },
  }],
};

async function main(addresses, keyspace) {
  const kv = grpc.loadPackageDefinition(loadSync(["kv/v1/key_value.proto", "kv/v1/admin.proto"], {
    includeDirs: [process.env.QUORATE_PROTO ?? "proto"], longs: String, defaults: true })).kv.v1;
  const connect = (Service) => new Service(`ipv4:${addresses}`, grpc.credentials.createInsecure(), {
    "grpc.service_config": JSON.stringify(serviceConfig),
    "grpc.keepalive_time_ms": 10_000, "grpc.keepalive_timeout_ms": 5_000 });
  const admin = connect(kv.Admin), data = connect(kv.KeyValue);
  const increment = promisify(data.increment).bind(data);

  const state = await promisify(admin.getClusterState).call(admin, { namedOnly: true });
  let toldUs = Number(state.clusterTimeUs), toldAt = performance.now();
  const clientId = randomBytes(16);
  let sequence = 0;

  for await (const key of createInterface({ input: process.stdin })) {
    // gRPC repeats the request as it is, and by this id the cluster knows a repeat.
    const requestId = { clientId, sequence: ++sequence,
                        clusterTimeUs: toldUs + Math.floor((performance.now() - toldAt) * 1000) };
    const answer = await increment({ header: { keyspace, requestId, timeoutMs: 5000 }, key: Buffer.from(key), delta: 1 })
      .catch((error) => { throw new Error(`${key} may or may not be counted: ${error.message}`); });
    [toldUs, toldAt] = [Number(answer.header.clusterTimeUs), performance.now()];
    console.log(key, answer.value);
  }
}

main(...process.argv.slice(2)).catch((error) => {
  console.error(error.message);
  process.exit(1);
});
