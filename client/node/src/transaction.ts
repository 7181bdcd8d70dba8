// Transactions: a list of steps, or a function that runs until its reads are valid.
import { abortedError, type CallOptions } from "./abort";
import { resultsOfAtomic } from "./batch";
import { Call, isWorthTrying } from "./call";
import type { Cluster } from "./cluster";
import { ConditionFalseError, NotDoneError, QuorateError } from "./errors";
import type { Keyspace } from "./keyspace";
import { METHODS } from "./messages";
import {
  type Condition,
  checkOperation,
  checkOptions,
  type Data,
  fromJson,
  type Operation,
  op,
  type PutOptions,
  toBytes,
  toJson,
} from "./op";
import type { Result } from "./results";
import { textOf } from "./text";
import { now, sleep } from "./waiting";

// The pause does not grow beyond this, or the clients that lost most would try least.
const RERUN_PAUSE_MS_MAX = 16;

/** A keyspace or its name. */
export type Named = string | Keyspace;
type Step = [keyspace: string, operation: Operation];
type Ttl = Pick<PutOptions, "ttlMs">;
/** `value` is what the key has afterwards, and `ttlMs` is that of the operation. */
type Write = Ttl & { keyspace: string; operation: Operation; value: Buffer | null };
type Read = (keyspace: string, key: Buffer, timeoutMs: number) => Promise<Result>;

export function nameOf(keyspace: Named): string {
  const name = typeof keyspace === "string" ? keyspace : keyspace?.name;
  if (typeof name !== "string" || name === "") throw new TypeError(`a keyspace needs a name, not ${keyspace}`);
  if (typeof keyspace !== "string") keyspace.refuseSession("a transaction");
  return name;
}

/** @internal */
export async function transact<T>(
  cluster: Cluster,
  steps: Step[],
  convert: (results: Result[]) => T,
  options: CallOptions & { timeoutMs: number; retryTimeoutMs?: number; requestId?: string | null },
): Promise<T> {
  if (!steps[0]) return convert([]);
  const operations = steps.map(([, operation]) => checkOperation(operation));
  const call = new Call(cluster, options.timeoutMs, {
    keyspace: steps[0][0],
    writes: operations.some((operation) => operation.writes),
    requestId: options.requestId,
    signal: options.signal,
    size: operations.reduce((sum, operation) => sum + operation.size, 0),
  });
  const fields = steps.map(([keyspace, operation]) => ({ [operation.kind]: operation.fields, keyspace }));
  const timeoutMs = options.retryTimeoutMs ?? options.timeoutMs;
  const results = await call.run(
    async (header) => resultsOfAtomic(operations, await call.send(METHODS.transact, { header, operations: fields })),
    (requestId) => transact(cluster, steps, convert, { timeoutMs, requestId }),
  );
  return convert(results);
}

/**
 * What a transaction's function reads and writes through. Writes are kept here until the function returns. Reads take
 * no locks, so one run may see values that never existed together. The function then runs again, whatever it returned
 * or threw.
 */
export class Transaction {
  readonly #read: Read;
  readonly #deadline: number;
  // These two are by keyspace and key.
  readonly #reads = new Map<string, [keyspace: string, key: Buffer, read: Result]>();
  readonly #writes = new Map<string, Write>();
  readonly #checks: Step[] = [];
  #failedRead: unknown;
  /** The keys of increments and touches that wait for their read. */
  readonly #pendingWrites: string[] = [];
  #hasEnded = false;

  private constructor(read: Read, deadline: number) {
    this.#read = read;
    this.#deadline = deadline;
  }

  /** Returns what this run has written to the key, or else its value, the same each time. */
  async get(keyspace: Named, key: Data): Promise<string | null> {
    return textOf(toBytes("key", key), await this.getBuffer(keyspace, key));
  }

  async getBuffer(keyspace: Named, key: Data): Promise<Buffer | null> {
    const [name, bytes] = [this.#nameOf(keyspace), toBytes("key", key)];
    const write = this.#writes.get(placeOf(name, bytes));
    return write ? write.value : (await this.#readOnce(name, bytes)).valueBuffer;
  }

  async getJson<T = unknown>(keyspace: Named, key: Data): Promise<T | null> {
    return fromJson(key, await this.getBuffer(keyspace, key));
  }

  put(keyspace: Named, key: Data, value: Data, options: Ttl = {}): void {
    checkOptions(options, ["ttlMs"]);
    const operation = op.put(key, value, options);
    this.#replace(this.#nameOf(keyspace), operation, operation.fields.value as Buffer, options);
  }

  putJson(keyspace: Named, key: Data, value: unknown, options?: Ttl): void {
    this.put(keyspace, key, toJson(value), options);
  }

  delete(keyspace: Named, key: Data): void {
    this.#replace(this.#nameOf(keyspace), op.delete(key), null, {});
  }

  /** Like Keyspace.increment. It reads the key as `get` does, so it must be awaited. */
  increment(keyspace: Named, key: Data, delta?: number, options?: Ttl): Promise<number>;
  increment(keyspace: Named, key: Data, delta: bigint, options?: Ttl): Promise<bigint>;
  async increment(keyspace: Named, key: Data, delta: number | bigint = 1, options: Ttl = {}): Promise<number | bigint> {
    const [name, bytes] = [this.#nameOf(keyspace), op.increment(key, delta, options).key];
    return this.#change(name, bytes, (value, write, read) => {
      const sum = numberIn(bytes, value) + BigInt(delta);
      if (!fits(sum)) throw new NotDoneError(`the sum for the key ${bytes} exceeds 64 bits`, "NUMBER_OVERFLOW");
      if (typeof delta === "number" && !Number.isSafeInteger(Number(sum))) {
        throw new RangeError(`the sum ${sum} needs a bigint: pass delta as one`);
      }
      const ttl = value === null ? options : { ttlMs: write ? write.ttlMs : (read?.ttlMs ?? Infinity) };
      const onlyAdds = read && (!write || write.operation.kind === "increment");
      const total = onlyAdds ? sum - numberIn(bytes, read.valueBuffer) : undefined;
      const operation = total !== undefined && fits(total) ? op.increment(bytes, total, ttl) : op.put(bytes, sum, ttl);
      this.#write(name, operation, toBytes("sum", sum), ttl);
      return typeof delta === "number" ? Number(sum) : sum;
    });
  }

  /** Like Keyspace.touch. It reads the key as `get` does, so it must be awaited. */
  async touch(keyspace: Named, key: Data, options: Ttl = {}): Promise<boolean> {
    checkOptions(options, ["ttlMs"]);
    const [name, touch] = [this.#nameOf(keyspace), op.touch(key, options)];
    return this.#change(name, touch.key, (value, write) => {
      const onlyTouches = !write || write.operation.kind === "touch";
      if (value) this.#write(name, onlyTouches ? touch : op.put(touch.key, value, options), value, options);
      return value !== null;
    });
  }

  /** Ends the transaction with ConditionFalseError unless the condition holds before its writes. */
  check(keyspace: Named, key: Data, condition: Condition): void {
    this.#checks.push([this.#nameOf(keyspace), op.check(key, condition)]);
  }

  /** @internal */
  static async runUntilValid<T>(
    cluster: Cluster,
    read: Read,
    work: (transaction: Transaction) => T | Promise<T>,
    timeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<T> {
    const deadline = now() + timeoutMs;
    for (let runs = 1; ; runs++) {
      if (signal?.aborted) throw abortedError(signal);
      const done = await new Transaction(read, deadline).#runOnce(cluster, work, timeoutMs, signal);
      if (done) return done.returned;
      const pause = Math.random() * Math.min(runs, RERUN_PAUSE_MS_MAX);
      if (!isWorthTrying(pause, deadline, timeoutMs)) {
        const text = `other writes changed what the transaction had read in each of its ${runs} runs`;
        throw new NotDoneError(text, "CONFLICT");
      }
      await sleep(pause);
    }
  }

  /** Every use begins with this. */
  #nameOf(keyspace: Named): string {
    if (this.#hasEnded) throw new TypeError("the transaction's function has returned; is an await missing in it?");
    return nameOf(keyspace);
  }

  async #readOnce(keyspace: string, key: Buffer): Promise<Result> {
    const where = placeOf(keyspace, key);
    if (!this.#reads.has(where)) {
      const read = await this.#read(keyspace, key, this.#deadline - now()).catch((error) => {
        this.#failedRead = error;
        throw error;
      });
      // Of two concurrent reads of one key, both return the one that is checked.
      if (!this.#reads.has(where)) this.#reads.set(where, [keyspace, key, read]);
    }
    return this.#reads.get(where)?.[2] as Result;
  }

  /** Nothing comes between the look at the key and `change`, so concurrent increments add up. */
  async #change<T>(
    keyspace: string,
    key: Buffer,
    change: (value: Buffer | null, write?: Write, read?: Result) => T,
  ): Promise<T> {
    const where = placeOf(keyspace, key);
    if (!this.#writes.has(where) && !this.#reads.has(where)) {
      this.#pendingWrites.push(where);
      await this.#readOnce(keyspace, key); // its failure ends the run
      this.#pendingWrites.splice(this.#pendingWrites.indexOf(where), 1);
    }
    const [write, read] = [this.#writes.get(where), this.#reads.get(where)?.[2]];
    return change(write ? write.value : (read?.valueBuffer ?? null), write, read);
  }

  #replace(keyspace: string, operation: Operation, value: Buffer | null, ttl: Ttl): void {
    if (this.#pendingWrites.includes(placeOf(keyspace, operation.key))) {
      throw new TypeError("await the increment or touch of a key before you write it");
    }
    this.#write(keyspace, operation, value, ttl);
  }

  #write(keyspace: string, operation: Operation, value: Buffer | null, { ttlMs }: Ttl): void {
    this.#writes.set(placeOf(keyspace, operation.key), { keyspace, operation, value, ttlMs });
  }

  /** Each read becomes a condition, on the key's write if that takes one. Writes go first, which is cheaper. */
  #steps(writes: Map<string, Write>): Step[] {
    const steps = new Map<string, Step>(
      [...writes].map(([where, write]) => [where, [write.keyspace, write.operation]]),
    );
    const checks: Step[] = [];
    for (const [where, [keyspace, key, read]] of this.#reads) {
      const [check, write] = [op.check(key, { ifVersion: read.version }), steps.get(where)?.[1]];
      const hasEffect = write && (write.kind === "put" || read.existed);
      if (write?.kind === "increment") checks.push([keyspace, check]);
      else steps.set(where, [keyspace, hasEffect ? { ...write, fields: { ...write.fields, ...check.fields } } : check]);
    }
    return [...steps.values(), ...checks];
  }

  /** Returns nothing if a key that the function read has changed. */
  async #runOnce<T>(
    cluster: Cluster,
    work: (transaction: Transaction) => T | Promise<T>,
    retryTimeoutMs: number,
    signal: AbortSignal | undefined,
  ): Promise<{ returned: T } | undefined> {
    const send = <R>(steps: Step[], returned: R): Promise<R> =>
      transact(cluster, steps, () => returned, { timeoutMs: this.#deadline - now(), retryTimeoutMs, signal });
    let steps: Step[] | undefined;
    try {
      const returned = await work(this);
      this.#hasEnded = true;
      if (this.#failedRead) throw this.#failedRead;
      if (this.#pendingWrites.length > 0)
        throw new TypeError("the transaction's function must await increment and touch");
      steps = this.#steps(this.#writes);
      return { returned: await send([...steps, ...this.#checks], returned) };
    } catch (error) {
      this.#hasEnded = true;
      if (steps && error instanceof QuorateError) {
        if (!(error instanceof NotDoneError)) throw error;
        if (error.operation !== null && error.operation < steps.length) return undefined;
        if (!["CONDITION_FALSE", "INVALID_FIELD", "KEYSPACE_NOT_FOUND"].includes(error.reason)) throw error;
      }
      // The function may have given up, or asked for the impossible, because of values that never existed together.
      try {
        await send(this.#steps(new Map()), undefined);
      } catch (invalid) {
        if (invalid instanceof ConditionFalseError) return undefined;
        throw invalid;
      }
      throw error;
    }
  }
}

function placeOf(keyspace: string, key: Buffer): string {
  return `${keyspace}/${key.toString("latin1")}`;
}

function fits(number: bigint): boolean {
  return BigInt.asIntN(64, number) === number;
}

/** As on a node, only the text that an increment would write is a number: "7", not "07", "+7" or "-0". */
function numberIn(key: Buffer, value: Buffer | null): bigint {
  const text = value?.toString("latin1") ?? "0";
  if (/^(0|-?[1-9]\d{0,18})$/.test(text) && fits(BigInt(text))) return BigInt(text);
  throw new NotDoneError(`the value of the key ${key} is not a 64-bit integer in decimal`, "NOT_A_NUMBER");
}
