import { inspect } from "node:util";
import type { CallOptions } from "./abort";
import { Call } from "./call";
import { Cluster } from "./cluster";
import { type CredentialOptions, Credentials } from "./credentials";
import { UnknownOutcomeError, unknownAfter } from "./errors";
import { Failure } from "./failure";
import { checkTimeout, Keyspace, type QuorumSize, type ReadMode } from "./keyspace";
import { type Logger, logTo } from "./log";
import { type Fields, METHODS, messageType, numberOf } from "./messages";
import { checkOptions, type Operation, signalIn, toMs, toPairs } from "./op";
import type { Result } from "./results";
import { type Named, nameOf, Transaction, transact } from "./transaction";
import { now } from "./waiting";

const PORT_DEFAULT = 7400;
const ENDPOINT_DEFAULT = `127.0.0.1:${PORT_DEFAULT}`;
export const CONNECT_OPTIONS = [
  "timeoutMs",
  "discover",
  "region",
  "logger",
  "caFile",
  "certFile",
  "keyFile",
  "token",
  "tokenFile",
];

export interface ConnectOptions extends CredentialOptions {
  /** Bounds each call with all its retries. The default is 10 s. */
  timeoutMs?: number;
  /** Unless it is false, the client also fails over to the other nodes, at their advertised addresses. */
  discover?: boolean;
  /** The client prefers the nodes whose zone has this first level, or else those that answer fastest. */
  region?: string;
  /** With or without it, NODE_DEBUG=quorate prints the same messages. */
  logger?: Logger;
}

/** docs/using/consistency.md explains the settings. */
export interface Policy {
  replication?: "raft" | "quorum";
  replicas?: number;
  partitions?: number;
  routing?: "tag" | "whole" | "redis" | "redis_cluster";
  read?: ReadMode;
  stalenessBoundMs?: number;
  lease?: "on" | "off";
  durability?: "fsync" | "buffered";
  valueBytesMax?: number;
  readQuorum?: QuorumSize;
  writeQuorum?: QuorumSize;
  atomic?: boolean;
  onPartition?: "strict" | "sloppy";
  conflict?: "lww" | "siblings";
  ttlMs?: number;
  changesMs?: number;
  /** The first is the home. */
  regions?: RegionCounts;
  readReplicas?: RegionCounts;
}

/** The replicas in each region, like `{ eu: 2, us: 1 }`. Names such as "1" keep their order only in a Map. */
type RegionCounts = Readonly<Record<string, number>> | ReadonlyMap<string, number>;

function regionCounts(name: string, counts: unknown): Fields[] {
  const isObject = typeof counts === "object" && counts !== null && !(Symbol.iterator in counts);
  const entries: unknown[][] | null = isObject ? Object.entries(counts) : counts instanceof Map ? [...counts] : null;
  if (!entries?.every(([region, replicas]) => typeof region === "string" && replicas === Number(replicas) >>> 0)) {
    throw new TypeError(`${name} must be like { eu: 2, us: 1 }, not ${inspect(counts)}`);
  }
  if (isObject && entries.length > 1 && /^\d+$/.test(String(entries[0]?.[0]))) {
    throw new TypeError(`${name} must be a Map here, since an object sorts names that are numbers: ${inspect(counts)}`);
  }
  return entries.map(([region, replicas]) => ({ name: region, replicas }));
}

function policyFields(policy: Policy): Fields {
  const camelCase = (name: string): string => name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  const known = new Map(messageType("KeyspacePolicy").fieldsArray.map((field) => [camelCase(field.name), field]));
  checkOptions(policy, [...known.keys()]);
  const fields: Fields = {};
  for (const [name, field] of known) {
    const value = policy[name as keyof Policy];
    if (value === undefined) continue;
    if (field.type === "uint32" && value !== Number(value) >>> 0) {
      throw new RangeError(`${name} must be a whole number below 2^32, not ${inspect(value)}`);
    }
    const plain = name.endsWith("Ms") ? toMs(name, value as number) : value;
    if (field.repeated) fields[field.name] = regionCounts(name, value);
    else fields[field.name] = field.resolvedType ? numberOf(field.resolvedType.name, name, value) : plain;
  }
  return fields;
}

/** It connects at its first call. While it is idle, it does not keep the process alive. */
export class Client {
  readonly #cluster: Cluster;
  readonly #timeoutMs: number;

  /**
   * `endpoints` are nodes of one cluster: "HOST:PORT", several with commas between, or an array. A call without
   * arguments means 127.0.0.1:7400. Undefined is a TypeError, since it is what a variable that is not set gives.
   */
  constructor(endpoints?: string | readonly string[], options?: ConnectOptions);
  constructor(...given: [endpoints?: string | readonly string[], options?: ConnectOptions]) {
    const [endpoints = ENDPOINT_DEFAULT, options = {}] = given;
    if (given.length > 0 && given[0] === undefined)
      throw new TypeError(`endpoints is undefined; is a variable not set? For this machine, give ${ENDPOINT_DEFAULT}`);
    checkOptions(options, CONNECT_OPTIONS);
    if (typeof endpoints !== "string" && !Array.isArray(endpoints)) throw new TypeError("endpoints must be HOST:PORT");
    if (String(endpoints).includes("https://") && options.caFile === undefined)
      throw new TypeError("endpoints with https:// need TLS: give caFile too");
    const addresses = String(endpoints)
      .split(",")
      .map((each) => each.trim().replace(/^https?:\/\/|\/+$/g, ""))
      .filter((each) => each !== "")
      .map((each) => (/:\d+$/.test(each) ? each : `${each}:${PORT_DEFAULT}`));
    if (addresses.length === 0) throw new RangeError("endpoints must name at least one node, as HOST:PORT");
    const wrong = addresses.find((each) => Number(each.split(":").at(-1)) > 65535);
    if (wrong) throw new RangeError(`a port is at most 65535: ${wrong}`);
    this.#timeoutMs = checkTimeout(options.timeoutMs ?? 10_000);
    const [region, discover] = [options.region ?? "", options.discover ?? true];
    if (typeof region !== "string") throw new TypeError(`region must be a string, not ${inspect(region)}`);
    if (region.includes("/"))
      throw new RangeError(`region must be the first level of a zone, without "/", not '${region}'`);
    this.#cluster = new Cluster(addresses, new Credentials(options, region), discover, region, logTo(options.logger));
  }

  /** Returns the calls on a keyspace, without checking that it exists. */
  keyspace(name: string): Keyspace {
    return new Keyspace(this.#cluster, nameOf(name), { timeoutMs: this.#timeoutMs });
  }

  /** Returns the milliseconds of a round trip to any member. That does not show that a keyspace has a quorum. */
  async ping(options: CallOptions & { timeoutMs?: number } = {}): Promise<number> {
    checkOptions(options, ["timeoutMs", "signal"]);
    const call = new Call(this.#cluster, checkTimeout(options.timeoutMs ?? this.#timeoutMs), {
      signal: options.signal,
    });
    return call.run(async () => {
      const began = now();
      await call.send(METHODS.getClusterState, { named_only: true });
      return now() - began;
    });
  }

  /** Applies up to 256 pairs of a raft keyspace and an operation of `op`, all or none. */
  async transact(
    steps: Iterable<readonly [Named, Operation]>,
    options: CallOptions & { requestId?: string | null } = {},
  ): Promise<Result[]> {
    checkOptions(options, ["requestId", "signal"]);
    const listed = toPairs("steps", steps).map(([keyspace, operation]): [string, Operation] => [
      nameOf(keyspace),
      operation,
    ]);
    return transact(this.#cluster, listed, (results) => results, { timeoutMs: this.#timeoutMs, ...options });
  }

  /**
   * Runs `work` until nothing that it read has changed, applies its writes, and returns its result. It may run many
   * times, so it must have no other effect that cannot be repeated.
   */
  async transaction<T>(work: (transaction: Transaction) => T | Promise<T>, options?: CallOptions): Promise<T> {
    if (typeof work !== "function") throw new TypeError(`work must be a function, not ${inspect(work, { depth: 0 })}`);
    const signal = signalIn(options);
    const read = (keyspace: string, key: Buffer, timeoutMs: number): Promise<Result> =>
      new Keyspace(this.#cluster, keyspace, { timeoutMs, signal, read: "linearizable" }).read(key);
    return Transaction.runUntilValid(this.#cluster, read, work, this.#timeoutMs, signal);
  }

  /** Returns false if it exists with the same policy. */
  async createKeyspace(name: string, policy: Policy = {}, options?: CallOptions): Promise<boolean> {
    const request = { name: nameOf(name), policy: policyFields(policy) };
    const call = new Call(this.#cluster, this.#timeoutMs, { writes: true, signal: signalIn(options) });
    try {
      const response = await call.run(() => call.send(METHODS.createKeyspace, request));
      this.#cluster.remember(response.keyspace);
      return response.created;
    } catch (error) {
      if (!(error instanceof UnknownOutcomeError)) throw error;
      throw unknownAfter(error, `${error.message}; it is safe to create the keyspace again`);
    }
  }

  /** Returns whether it existed. Like kvctl, this leaves the data for `kvctl keyspace undrop` for a while. */
  async dropKeyspace(name: string, options?: CallOptions): Promise<boolean> {
    const request = { name: nameOf(name), keep: true };
    const call = new Call(this.#cluster, this.#timeoutMs, { writes: true, signal: signalIn(options) });
    call.isRepeatable = false; // a repeat could drop a later keyspace of this name
    const attempt = (): Promise<boolean> =>
      call.send(METHODS.dropKeyspace, request).then(
        () => true,
        (failure) => (failure instanceof Failure && failure.is("KEYSPACE_NOT_FOUND") ? false : Promise.reject(failure)),
      );
    return call.run(attempt).finally(() => this.#cluster.keyspaces.delete(name));
  }

  /** Ends all calls and watches. Locks that are still held are lost, and expire. */
  close(): void {
    this.#cluster.close();
  }
}

export function connect(endpoints?: string | readonly string[], options?: ConnectOptions): Client;
export function connect(...given: ConstructorParameters<typeof Client>): Client {
  return new Client(...given);
}
