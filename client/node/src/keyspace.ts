import { inspect } from "node:util";
import { abortedError, type CallOptions, checkSignal } from "./abort";
import { IndependentBatch, OPERATIONS_MAX, resultsOfAtomic } from "./batch";
import { Call, LARGE_BYTES } from "./call";
import type { Cluster } from "./cluster";
import { BatchError, LockLostError, NotDoneError, QuorateError, unknownAfter } from "./errors";
import { Failure } from "./failure";
import { type Lock, type LockOptions, Waiter } from "./lock";
import { type Bytes, type Fields, METHODS, numberOf, type ScanResponse, toBuffer } from "./messages";
import {
  checkCount,
  checkOperation,
  checkOptions,
  type Data,
  definedIn,
  fromJson,
  type Operation,
  op,
  type PutOptions,
  toBytes,
  toJson,
  toList,
  toMs,
  toPairs,
} from "./op";
import { intersected, pageTokenOf, RANGE_OPTIONS, type RangeOptions, rangeOf } from "./range";
import { type Entry, emptyResult, entryOf, type Result, resultOf } from "./results";
import type { Session } from "./session";
import { now } from "./waiting";
import { Watch, type WatchOptions } from "./watch";

const STALENESS_MS_MAX = 3_600_000;
const PAGE_LIMIT_DEFAULT = 100;
const SCAN_OPTIONS = [...RANGE_OPTIONS, "limit", "reverse", "signal"];

export type ReadMode = "linearizable" | "bounded" | "session" | "any";
export type QuorumSize = "one" | "quorum" | "all" | "local" | "each" | number;

export interface KeyspaceOptions extends CallOptions {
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
export interface ScanOptions extends RangeOptions, CallOptions {
  limit?: number;
  reverse?: boolean;
}

export interface PageOptions extends ScanOptions {
  /** That of the page before, which must have had the same range. Without one, the scan starts. */
  cursor?: string | null;
}

export interface Page {
  entries: Entry[];
  /** It is safe in a URL, and reveals the last key. Null at the end. */
  cursor: string | null;
}

type TtlOptions = Pick<PutOptions, "ttlMs"> & CallOptions;
type RepeatOptions = CallOptions & { requestId?: string | null };
type BatchOptions = RepeatOptions & { atomic?: boolean };

export function checkTimeout(ms: number): number {
  if (typeof ms !== "number" || !(ms > 0))
    throw new RangeError(`timeoutMs must be a number above 0, not ${inspect(ms)}`);
  return ms;
}

/** Returns the options that belong to the operation, which checks them. */
function withoutSignal<Options extends CallOptions | undefined>(options: Options): Options {
  checkSignal(options);
  if (!Object.hasOwn(options ?? {}, "signal")) return options;
  const { signal: _, ...rest } = options as CallOptions;
  return rest as Options;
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
    checkOptions(options, ["timeoutMs", "read", "stalenessMs", "quorum", "session", "signal"]);
    if (options.session && typeof options.session.token !== "function")
      throw new TypeError("session must be a Session; new Session(text) continues an exported one");
    const kept = { ...this.#options };
    if (options.read !== undefined && options.read !== "bounded") kept.stalenessMs = undefined;
    if (options.stalenessMs !== undefined) kept.read = undefined;
    const timeoutMs = checkTimeout(options.timeoutMs ?? this.timeoutMs);
    return new Keyspace(this.#cluster, this.name, { ...kept, ...definedIn(options), timeoutMs });
  }

  /** Returns the value as text, or null if the key is absent. A value that is not UTF-8 is a TypeError. */
  async get(key: Data, options?: CallOptions): Promise<string | null> {
    return this.#get(key, options, (result) => result.value);
  }

  async getBuffer(key: Data, options?: CallOptions): Promise<Buffer | null> {
    return this.#get(key, options, (result) => result.valueBuffer);
  }

  /** Returns null if the key is absent. A value that is not JSON is a SyntaxError. */
  async getJson<T = unknown>(key: Data, options?: CallOptions): Promise<T | null> {
    return fromJson(key, await this.getBuffer(key, options));
  }

  /** Like `get`, but returns the value with its version, ttl, siblings, context and receipt. */
  async read(key: Data, options?: CallOptions): Promise<Result> {
    return this.#get(key, options, (result) => result);
  }

  async put(key: Data, value: Data, options?: PutOptions & CallOptions): Promise<Result> {
    return this.#execute(op.put(key, value, withoutSignal(options)), (result) => result, this.#signal(options));
  }

  async putJson(key: Data, value: unknown, options?: PutOptions & CallOptions): Promise<Result> {
    return this.put(key, toJson(value), options);
  }

  /** Returns whether the key existed. */
  async delete(key: Data, options?: Omit<PutOptions, "ttlMs" | "ifAbsent"> & CallOptions): Promise<boolean> {
    return this.#execute(op.delete(key, withoutSignal(options)), (result) => result.existed, this.#signal(options));
  }

  /**
   * Returns the sum, in the type of `delta`; beyond 2^53, a number is a RangeError. An absent key counts as 0, and
   * only then does `ttlMs` apply.
   */
  increment(key: Data, delta?: number, options?: TtlOptions): Promise<number>;
  increment(key: Data, delta: bigint, options?: TtlOptions): Promise<bigint>;
  async increment(key: Data, delta: number | bigint = 1, options?: TtlOptions): Promise<number | bigint> {
    const convert = ({ number }: Result): number | bigint => {
      if (typeof delta === "bigint") return BigInt(number);
      if (typeof number === "number") return number;
      throw new RangeError(`the increment is applied, but its sum ${number} needs a bigint: pass delta as one`);
    };
    return this.#execute(op.increment(key, delta, withoutSignal(options)), convert, this.#signal(options));
  }

  /** Sets the key's ttl, and keeps its value and version. Returns whether the key exists. */
  async touch(key: Data, options?: Omit<PutOptions, "context" | "ifAbsent"> & CallOptions): Promise<boolean> {
    return this.#execute(op.touch(key, withoutSignal(options)), (result) => result.existed, this.#signal(options));
  }

  /** Runs one operation of `op`. `requestId` repeats the same operation after an unknown outcome. */
  async execute(operation: Operation, options: RepeatOptions = {}): Promise<Result> {
    checkOptions(options, ["requestId", "signal"]);
    return this.#execute(checkOperation(operation), (result) => result, this.#signal(options), options.requestId);
  }

  /**
   * Runs operations of `op` under one timeout, and returns a result for each. If only some fail, it throws
   * BatchError. With `atomic`, all or none of up to 1024 are applied, and all keys need one {tag}.
   */
  async batch(operations: Iterable<Operation>, options: BatchOptions = {}): Promise<Result[]> {
    checkOptions(options, ["atomic", "requestId", "signal"]);
    const listed = toList("operations", operations).map(checkOperation);
    return this.#batch(listed, (results) => results, this.#signal(options), options);
  }

  /** A batch of gets. Returns the values in the order of the keys, as `get` does. */
  async getMany(keys: Iterable<Data> & object, options: CallOptions = {}): Promise<(string | null)[]> {
    checkOptions(options, ["signal"]);
    const gets = toList("keys", keys).map((key) => op.get(key));
    return this.#batch(gets, (results) => results.map((result) => result.value), this.#signal(options));
  }

  /** A batch of puts, which is not atomic. It takes an object, a Map or other pairs of key and value. */
  async putMany(
    pairs: Iterable<readonly [Data, Data]> | Record<string, Data>,
    options: TtlOptions = {},
  ): Promise<void> {
    checkOptions(options, ["ttlMs", "signal"]);
    const isRecord = Object.prototype.toString.call(pairs) === "[object Object]" && !(Symbol.iterator in pairs);
    const listed = toPairs("pairs", isRecord ? Object.entries(pairs) : (pairs as Iterable<[Data, Data]>));
    const puts = listed.map(([key, value]) => op.put(key, value, { ttlMs: options.ttlMs }));
    return this.#batch(puts, () => undefined, this.#signal(options));
  }

  /** A batch of deletes, which is not atomic. Returns how many of the keys existed. */
  async deleteMany(keys: Iterable<Data> & object, options: CallOptions = {}): Promise<number> {
    checkOptions(options, ["signal"]);
    const deletes = toList("keys", keys).map((key) => op.delete(key));
    return this.#batch(deletes, (results) => results.filter((result) => result.existed).length, this.#signal(options));
  }

  /**
   * Deletes the keys page by page, and returns their number. Each request has its own timeout, and keys written
   * meanwhile may stay. After an UnknownOutcomeError, call it again.
   */
  async deletePrefix(prefix: Data, options: CallOptions = {}): Promise<number> {
    checkOptions(options, ["signal"]);
    this.refuseSession("deletePrefix");
    const range = { prefix: toBytes("prefix", prefix), keysOnly: true, limit: OPERATIONS_MAX };
    if (range.prefix.length === 0) throw new RangeError("prefix must not be empty");
    const fresh = await this.#withFreshReads(this.#signal(options));
    // With siblings, a delete at fewer owners would miss values that the scan has found.
    const own = this.#options.quorum === "quorum" ? 0 : Number(this.#writeHeader.quorum ?? 0);
    const deleter = own < Number(fresh.#writeHeader.quorum ?? 0) ? fresh : this;
    let [count, hasDeleted] = [0, false];
    try {
      for (let cursor: string | null = ""; cursor !== null;) {
        const page: Page = await fresh.page({ ...range, cursor });
        const keys = page.entries.map((entry) => entry.keyBuffer);
        count += await deleter.deleteMany(keys, options);
        [cursor, hasDeleted] = [page.cursor, true];
      }
      return count;
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      const errors = error instanceof BatchError ? error.results.map((result) => result.error) : [error];
      const first = errors.find(Boolean) ?? error;
      if (!hasDeleted && errors.every((each) => each instanceof NotDoneError)) throw first;
      throw unknownAfter(first, `some keys may be deleted, and calling deletePrefix again is safe: ${first.message}`);
    }
  }

  /** Yields the keys in order. Each page has its own timeout. */
  async *scan(options: ScanOptions = {}): AsyncGenerator<Entry, void> {
    checkOptions(options, SCAN_OPTIONS);
    const [limit, signal] = [Math.floor(options.limit ?? Infinity), this.#signal(options)];
    if (Number.isNaN(limit)) throw new RangeError(`limit must be a number, not ${inspect(options.limit)}`);
    for await (const response of this.#scan(options, limit, [])) {
      for (const entry of response.entries) {
        if (signal?.aborted) throw abortedError(signal);
        yield entryOf(entry);
      }
    }
  }

  /** Returns `limit` entries of a scan, by default 100, or fewer at its end. A bad cursor is a NotDoneError. */
  async page(options: PageOptions = {}): Promise<Page> {
    checkOptions(options, [...SCAN_OPTIONS, "cursor"]);
    const limit = checkCount("limit", options.limit ?? PAGE_LIMIT_DEFAULT);
    const page: Page = { entries: [], cursor: null };
    for await (const response of this.#scan(options, limit, pageTokenOf(options.cursor), now() + this.timeoutMs)) {
      for (const entry of response.entries) page.entries.push(entryOf(entry));
      page.cursor = toBuffer(response.next_page_token).toString("base64url") || null;
    }
    return page;
  }

  /** Follows a key, a prefix or a range: the current state unless `fromNow`, then every change. */
  watch(options: WatchOptions = {}): Watch {
    checkOptions(options, [...RANGE_OPTIONS, "key", "fromNow", "resumeToken", "failOnGap", "signal"]);
    const key = toBytes("key", options.key ?? "");
    if ("key" in options && key.length === 0) throw new RangeError("key must not be empty");
    const request = {
      ...rangeOf(options),
      key,
      from_now: Boolean(options.fromNow),
      resume_token: toBytes("resumeToken", options.resumeToken ?? ""),
      fail_on_gap: Boolean(options.failOnGap),
    };
    return new Watch(this.#cluster, this.name, request, this.timeoutMs, this.#signal(options));
  }

  /** Waits for a lock, which the caller must release. Waiters get it in arrival order, or throw LockTimeoutError. */
  async lock(name: Data, options: LockOptions = {}): Promise<Lock> {
    this.refuseSession("a lock");
    const plain = new Keyspace(this.#cluster, this.name, { timeoutMs: this.timeoutMs, read: "linearizable" });
    return new Waiter(plain, name, options, this.#signal(options)).run();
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

  #signal(options: CallOptions | undefined): AbortSignal | undefined {
    return options?.signal ?? this.#options.signal;
  }

  /** Returns a copy whose scans see every acknowledged write, whatever the options and the policy prefer. */
  async #withFreshReads(signal: AbortSignal | undefined): Promise<Keyspace> {
    const { name, timeoutMs } = this;
    const call = new Call(this.#cluster, timeoutMs, { keyspace: name, refreshes: true, signal });
    const info = await call.run(async () => call.keyspaceInfo);
    const reads: KeyspaceOptions = info?.isQuorum ? { quorum: info.freshQuorum } : { read: "linearizable" };
    return new Keyspace(this.#cluster, name, { ...reads, timeoutMs, signal });
  }

  async *#scan(options: ScanOptions, limit: number, token: Bytes, end = Infinity): AsyncGenerator<ScanResponse, void> {
    this.refuseSession("a scan");
    const [range, reverse, signal] = [intersected(rangeOf(options)), Boolean(options.reverse), this.#signal(options)];
    const request: Fields = { ...range, reverse, page_token: token, single_page: true };
    const spec = { keyspace: this.name, signal };
    for (let left = limit; left > 0;) {
      const call = new Call(this.#cluster, Math.min(this.timeoutMs, end - now()), spec);
      request.limit = left === Infinity ? 0 : left;
      const page = await call.run((header) =>
        call.send(METHODS.scan, { header: { ...header, ...this.#readHeader }, ...request }),
      );
      yield page;
      if (page.next_page_token.length === 0) return;
      request.page_token = page.next_page_token;
      left -= page.entries.length;
    }
  }

  async #batch<T>(
    listed: Operation[],
    convert: (results: Result[]) => T,
    signal: AbortSignal | undefined,
    { atomic, requestId }: BatchOptions = {},
  ): Promise<T> {
    this.refuseSession("a batch");
    if (listed.length === 0) return convert([]);
    const call = new Call(this.#cluster, this.timeoutMs, {
      keyspace: this.name,
      writes: listed.some((each) => each.writes),
      requestId,
      signal,
      ids: listed.length,
      size: listed.reduce((sum, each) => sum + each.size, 0),
    });
    const repeat = (again: string): Promise<T> => this.#batch(listed, convert, undefined, { atomic, requestId: again });
    if (!atomic) {
      const repeatOne = (operation: Operation) => (again: string) =>
        this.#execute(operation, (result) => result, undefined, again);
      return convert(await new IndependentBatch(call, listed, this.#writeHeader).run(repeat, repeatOne));
    }
    const fields = listed.map((operation) => ({ [operation.kind]: operation.fields }));
    return call.run(async (header) => {
      const request = { header: { ...header, ...this.#writeHeader }, operations: fields, atomic: true };
      return convert(resultsOfAtomic(listed, await call.send(METHODS.batch, request)));
    }, repeat);
  }

  #get<T>(key: Data, options: CallOptions | undefined, convert: (result: Result) => T): Promise<T> {
    return this.#execute(op.get(key, withoutSignal(options) as never), convert, this.#signal(options));
  }

  #execute<T>(
    operation: Operation,
    convert: (result: Result) => T,
    signal: AbortSignal | undefined,
    requestId?: string | null,
  ): Promise<T> {
    const { kind, writes, size } = operation;
    if (kind === "check") throw new TypeError("a check belongs in an atomic batch or a transaction");
    const call = new Call(this.#cluster, this.timeoutMs, {
      keyspace: this.name,
      writes,
      isUrgent: kind === "touch" || kind === "delete",
      requestId,
      signal,
      size,
    });
    const { session } = this.#options;
    const attempt = async (header: Fields): Promise<T> => {
      Object.assign(header, writes ? this.#writeHeader : this.#readHeader);
      if (session) header.session_token = session.token();
      const request = { header, ...operation.fields };
      const pipeline = size <= LARGE_BYTES ? call.node.sharedPipeline() : undefined;
      try {
        const response = await (pipeline?.send(operation, request, call) ?? call.send(METHODS[kind], request));
        session?.add(response.header.session_token);
        return convert(resultOf(operation, response, response.header));
      } catch (failure) {
        if (!(failure instanceof Failure)) throw failure;
        session?.add(failure.detail?.session_token);
        if (!failure.is("KEY_NOT_FOUND")) throw failure;
        return convert(emptyResult(operation, failure.detail?.receipt));
      }
    };
    return call.run(attempt, (again) => this.#execute(operation, convert, undefined, again));
  }
}
