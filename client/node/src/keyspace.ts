import { inspect } from "node:util";
import { IndependentBatch, resultsOfAtomic } from "./batch";
import { Call, LARGE_BYTES } from "./call";
import type { Cluster } from "./cluster";
import { LockLostError } from "./errors";
import { Failure } from "./failure";
import { type Lock, type LockOptions, Waiter } from "./lock";
import { type Fields, METHODS, numberOf } from "./messages";
import { checkOperation, checkOptions, type Data, type Operation, op, type PutOptions, toBytes, toMs } from "./op";
import { type Entry, emptyResult, entryOf, type Result, resultOf } from "./results";
import type { Session } from "./session";
import { Watch, type WatchOptions } from "./watch";

const FEATURE_LEVEL_OF_REVERSE = 15;
const STALENESS_MS_MAX = 3_600_000;
const RANGE_OPTIONS = ["prefix", "begin", "end", "routingKey", "keysOnly"];

export type ReadMode = "linearizable" | "bounded" | "session" | "any";
export type QuorumSize = "one" | "quorum" | "all" | number;

export interface KeyspaceOptions {
  /** Bounds a call with all its retries. */
  timeoutMs?: number;
  /** Which replicas may answer a read. */
  read?: ReadMode;
  /** Bounds a "bounded" read. */
  stalenessMs?: number;
  /** Raises the read and the write quorum of a quorum keyspace. */
  quorum?: QuorumSize;
  /** Reads see all that the session has written or read. It covers single operations only. */
  session?: Session;
}

/** Without a prefix or a range, the whole keyspace is scanned. */
export interface ScanOptions {
  prefix?: Data;
  begin?: Data;
  /** The first key that is left out. */
  end?: Data;
  routingKey?: Data;
  limit?: number;
  reverse?: boolean;
  keysOnly?: boolean;
}

export function checkTimeout(ms: number): number {
  if (typeof ms !== "number" || !(ms > 0))
    throw new RangeError(`timeoutMs must be a number above 0, not ${inspect(ms)}`);
  return ms;
}

function rangeOf({ prefix = "", begin = "", end = "", routingKey = "", keysOnly }: ScanOptions): Fields {
  return {
    prefix: toBytes("prefix", prefix),
    begin: toBytes("begin", begin),
    end: toBytes("end", end),
    routing_key: toBytes("routingKey", routingKey),
    keys_only: Boolean(keysOnly),
  };
}

/**
 * The calls on one keyspace. A failed call throws NotDoneError or UnknownOutcomeError. A write whose condition does not
 * hold throws ConditionFalseError.
 */
export class Keyspace {
  readonly name: string;
  readonly timeoutMs: number;
  readonly #cluster: Cluster;
  readonly #options: KeyspaceOptions;
  readonly #readHeader: Fields = {};
  readonly #writeHeader: Fields = {};

  /** @internal */
  constructor(cluster: Cluster, name: string, options: KeyspaceOptions & { timeoutMs: number }) {
    [this.name, this.timeoutMs, this.#cluster, this.#options] = [name, options.timeoutMs, cluster, options];
    const { stalenessMs, quorum, session } = options;
    const read = options.read ?? (stalenessMs !== undefined ? "bounded" : session && "session");
    if (quorum !== undefined) this.#writeHeader.quorum = numberOf("QuorumSize", "quorum", quorum);
    if (read !== undefined) this.#readHeader.read_mode = numberOf("ReadMode", "read", read);
    if (stalenessMs !== undefined) {
      if (!(stalenessMs <= STALENESS_MS_MAX)) throw new RangeError("stalenessMs must be at most an hour");
      this.#readHeader.staleness_bound_ms = toMs("stalenessMs", stalenessMs);
    }
    Object.assign(this.#readHeader, this.#writeHeader);
  }

  /** @internal */
  get cluster(): Cluster {
    return this.#cluster;
  }

  /** Returns a copy whose calls use these options. One that is undefined keeps its value. */
  withOptions(options: KeyspaceOptions): Keyspace {
    checkOptions(options, ["timeoutMs", "read", "stalenessMs", "quorum", "session"]);
    const kept = { ...this.#options };
    if (options.read !== undefined && options.read !== "bounded") kept.stalenessMs = undefined;
    if (options.stalenessMs !== undefined) kept.read = undefined;
    const timeoutMs = checkTimeout(options.timeoutMs ?? this.timeoutMs);
    const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
    return new Keyspace(this.#cluster, this.name, { ...kept, ...given, timeoutMs });
  }

  /** Returns the value as UTF-8, or null if the key is absent. */
  async get(key: Data, options?: never): Promise<string | null> {
    return this.#execute(op.get(key, options), (result) => result.value);
  }

  async getBuffer(key: Data, options?: never): Promise<Buffer | null> {
    return this.#execute(op.get(key, options), (result) => result.valueBuffer);
  }

  /** Like `get`, but returns the value with its version, ttl, siblings, context and receipt. */
  async read(key: Data, options?: never): Promise<Result> {
    return this.#execute(op.get(key, options), (result) => result);
  }

  async put(key: Data, value: Data, options?: PutOptions): Promise<Result> {
    return this.#execute(op.put(key, value, options), (result) => result);
  }

  /** Returns whether the key existed. */
  async delete(key: Data, options?: Omit<PutOptions, "ttlMs" | "ifAbsent">): Promise<boolean> {
    return this.#execute(op.delete(key, options), (result) => result.existed);
  }

  /**
   * Returns the sum, in the type of `delta`; beyond 2^53, a number is a RangeError. An absent key counts as 0, and
   * only then does `ttlMs` apply.
   */
  increment(key: Data, delta?: number, options?: Pick<PutOptions, "ttlMs">): Promise<number>;
  increment(key: Data, delta: bigint, options?: Pick<PutOptions, "ttlMs">): Promise<bigint>;
  async increment(key: Data, delta: number | bigint = 1, options?: PutOptions): Promise<number | bigint> {
    const convert = ({ number }: Result): number | bigint => {
      if (typeof delta === "bigint") return BigInt(number);
      if (typeof number === "number") return number;
      throw new RangeError(`the increment is applied, but its sum ${number} needs a bigint: pass delta as one`);
    };
    return this.#execute(op.increment(key, delta, options), convert);
  }

  /** Sets the key's ttl, and keeps its value and version. Returns whether the key exists. */
  async touch(key: Data, options?: Omit<PutOptions, "context" | "ifAbsent">): Promise<boolean> {
    return this.#execute(op.touch(key, options), (result) => result.existed);
  }

  /** Runs one operation of `op`. `requestId` repeats the same operation after an unknown outcome. */
  async execute(operation: Operation, options: { requestId?: string | null } = {}): Promise<Result> {
    checkOptions(options, ["requestId"]);
    return this.#execute(checkOperation(operation), (result) => result, options.requestId);
  }

  /**
   * Runs up to 1024 operations of `op` in one request, and returns a result for each. If only some fail, it throws
   * BatchError. With `atomic`, all or none are applied, and all keys need one {tag}.
   */
  async batch(
    operations: Iterable<Operation>,
    options: { atomic?: boolean; requestId?: string | null } = {},
  ): Promise<Result[]> {
    checkOptions(options, ["atomic", "requestId"]);
    this.refuseSession("a batch");
    const [listed, { atomic }] = [[...operations].map(checkOperation), options];
    if (listed.length === 0) return [];
    const call = new Call(this.#cluster, this.timeoutMs, {
      keyspace: this.name,
      writes: listed.some((each) => each.writes),
      requestId: options.requestId,
      ids: listed.length,
      size: listed.reduce((sum, each) => sum + each.size, 0),
      featureLevel: listed.reduce((level, each) => Math.max(level, each.featureLevel), 0),
    });
    const repeat = (requestId: string): Promise<Result[]> => this.batch(listed, { atomic, requestId });
    if (!atomic) {
      const batch = new IndependentBatch(call, listed, this.#writeHeader);
      return batch.run(repeat, (operation) => (requestId) => this.execute(operation, { requestId }));
    }
    const fields = listed.map((operation) => ({ [operation.kind]: operation.fields }));
    return call.run(async (header) => {
      const request = { header: { ...header, ...this.#writeHeader }, operations: fields, atomic: true };
      return resultsOfAtomic(listed, await call.node.call(METHODS.batch, request, call.ms));
    }, repeat);
  }

  /** Yields the keys in order. Each page has its own timeout. */
  async *scan(options: ScanOptions = {}): AsyncGenerator<Entry, void> {
    checkOptions(options, [...RANGE_OPTIONS, "limit", "reverse"]);
    this.refuseSession("a scan");
    const request: Fields = { ...rangeOf(options), reverse: Boolean(options.reverse), single_page: true };
    const spec = { keyspace: this.name, featureLevel: options.reverse ? FEATURE_LEVEL_OF_REVERSE : 0 };
    for (let left = Math.floor(options.limit ?? Infinity); left > 0; ) {
      const call = new Call(this.#cluster, this.timeoutMs, spec);
      request.limit = left === Infinity ? 0 : left;
      const page = await call.run((header) =>
        call.node.call(METHODS.scan, { header: { ...header, ...this.#readHeader }, ...request }, call.ms),
      );
      for (const entry of page.entries) yield entryOf(entry);
      if (page.next_page_token.length === 0) return;
      request.page_token = page.next_page_token;
      left -= page.entries.length;
    }
  }

  /** Follows a key, a prefix or a range: the current state unless `fromNow`, then every change. */
  watch(options: WatchOptions = {}): Watch {
    checkOptions(options, [...RANGE_OPTIONS, "key", "fromNow", "resumeToken", "failOnGap"]);
    const key = toBytes("key", options.key ?? "");
    if ("key" in options && key.length === 0) throw new RangeError("key must not be empty");
    const request = {
      ...rangeOf(options),
      key,
      from_now: Boolean(options.fromNow),
      resume_token: toBytes("resumeToken", options.resumeToken ?? ""),
      fail_on_gap: Boolean(options.failOnGap),
    };
    return new Watch(this.#cluster, this.name, request, this.timeoutMs);
  }

  /** Waits for a lock, which the caller must release. Waiters get it in arrival order, or throw LockTimeoutError. */
  async lock(name: Data, options: LockOptions = {}): Promise<Lock> {
    this.refuseSession("a lock");
    const plain = new Keyspace(this.#cluster, this.name, { timeoutMs: this.timeoutMs, read: "linearizable" });
    return new Waiter(plain, name, options).run();
  }

  /** Runs `work` under a lock and releases it. If the lock was lost meanwhile, it then throws LockLostError. */
  async withLock<T>(name: Data, work: (lock: Lock) => T | Promise<T>, options?: LockOptions): Promise<T> {
    if (typeof work !== "function") throw new TypeError("withLock takes a name, a function and options");
    const lock = await this.lock(name, options);
    try {
      const returned = await work(lock);
      if (await lock.release()) return returned;
      throw new LockLostError(`the lock ${lock.key} was lost before the work ended`, "LOCK_LOST");
    } finally {
      await lock.release();
    }
  }

  /** @internal */
  refuseSession(what: string): void {
    if (this.#options.session) throw new TypeError(`a session does not cover ${what}; use the keyspace without it`);
  }

  #execute<T>(operation: Operation, convert: (result: Result) => T, requestId?: string | null): Promise<T> {
    const { kind, writes, size, featureLevel } = operation;
    if (kind === "check") throw new TypeError("a check belongs in an atomic batch or a transaction");
    const call = new Call(this.#cluster, this.timeoutMs, {
      keyspace: this.name,
      writes,
      isUrgent: kind === "touch" || kind === "delete",
      requestId,
      size,
      featureLevel,
    });
    const { session } = this.#options;
    const attempt = async (header: Fields): Promise<T> => {
      Object.assign(header, writes ? this.#writeHeader : this.#readHeader);
      if (session) header.session_token = session.token();
      const request = { header, ...operation.fields };
      const pipeline = size <= LARGE_BYTES ? call.node.sharedPipeline() : undefined;
      try {
        const response = await (pipeline?.send(operation, request, call.ms, call.deadline) ??
          call.node.call(METHODS[kind], request, call.ms));
        session?.add(response.header.session_token);
        return convert(resultOf(operation, response, response.header));
      } catch (failure) {
        if (!(failure instanceof Failure)) throw failure;
        session?.add(failure.detail?.session_token);
        if (!failure.is("KEY_NOT_FOUND")) throw failure;
        return convert(emptyResult(operation, failure.detail?.receipt));
      }
    };
    return call.run(attempt, (again) => this.#execute(operation, convert, again));
  }
}
