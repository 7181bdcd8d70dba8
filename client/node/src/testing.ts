/**
 * A real cluster for an application's tests, under any test runner.
 *
 *     const cluster = await startCluster();
 *     test("a cart", async () => checkOut(await cluster.freshKeyspace()));
 */
import { spawn } from "node:child_process";
import type { Socket } from "node:net";
import { createInterface } from "node:readline";
import { Client, type Policy } from "./client";
import type { Keyspace } from "./keyspace";
import { checkCount, checkOptions } from "./op";

// Test machines are busy.
const TIMEOUT_MS = 60_000;
const COMPLAINT_LENGTH_MAX = 4000;
// The demo lasts as long as this script, whose input ends when this process does, even by SIGKILL.
const SCRIPT = 'echo "$KVCTL_ENDPOINTS"; read -r line';

export interface TestClusterOptions {
  /** 1 to 9. The default is 1. */
  nodes?: number;
  /** The program. The default is $KVCTL, or else kvctl on the PATH. */
  kvctl?: string;
}

export interface TestCluster {
  readonly client: Client;
  readonly endpoints: string;
  /** The variables that lead connectFromEnv and kvctl to this cluster, whatever else is set. */
  readonly env: Record<string, string>;
  /** Creates an empty keyspace with a name of its own. */
  freshKeyspace(policy?: Policy): Promise<Keyspace>;
  /** Closes the client, and waits until the nodes and their data are gone. */
  stop(): Promise<void>;
}

async function startDemo(kvctl: string, nodes: number): Promise<Pick<TestCluster, "endpoints" | "stop">> {
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("KVCTL_")));
  const demo = spawn(kvctl, ["demo", "--nodes", String(nodes), "--", "/bin/sh", "-c", SCRIPT], { env });
  const exited = new Promise((resolve) => demo.on("exit", resolve));
  const endpoints = await new Promise<string>((resolve, reject) => {
    let complaint = "";
    demo.on("error", (cause) => {
      const advice = "put Quorate's kvctl and kvd on the PATH, or set KVCTL to the path of kvctl";
      reject(new Error(`cannot run kvctl (${cause.message}): ${advice}`, { cause }));
    });
    demo.on("close", (code, signal) => reject(new Error(`${kvctl} demo ended with ${code ?? signal}:\n${complaint}`)));
    demo.stderr.setEncoding("utf8").on("data", (text) => {
      complaint = (complaint + text).slice(-COMPLAINT_LENGTH_MAX);
    });
    createInterface({ input: demo.stdout }).once("line", resolve);
  });
  for (const handle of [demo, demo.stdin, demo.stdout, demo.stderr]) (handle as Socket).unref();
  const stop = async (): Promise<void> => {
    demo.ref();
    demo.stdin.destroy();
    await exited;
  };
  return { endpoints, stop };
}

/** Starts `kvctl demo`. The cluster does not keep the process alive, and ends with it at the latest. */
export async function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkOptions(options, ["nodes", "kvctl"]);
  const { nodes = 1, kvctl = process.env.KVCTL || "kvctl" } = options;
  const { endpoints, stop } = await startDemo(kvctl, checkCount("nodes", nodes));
  const client = new Client(endpoints, { timeoutMs: TIMEOUT_MS });
  let keyspaces = 0;
  return {
    client,
    endpoints,
    env: { KVCTL_ENDPOINTS: endpoints, KVCTL_CACERT: "none", KVCTL_TOKEN_FILE: "none" },
    async freshKeyspace(policy = {}) {
      if (typeof policy !== "object") throw new TypeError("policy must be an object; the name is chosen for you");
      const name = `test-${++keyspaces}`;
      await client.createKeyspace(name, { replicas: nodes < 3 ? 1 : 3, partitions: 1, ...policy });
      return client.keyspace(name);
    },
    stop() {
      client.close();
      return stop();
    },
  };
}
