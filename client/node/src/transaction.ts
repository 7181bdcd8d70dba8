// Transactions: a list of steps, or a function that runs until its reads are valid.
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
  type Operation,
  op,
  type PutOptions,
  toBytes,
} from "./op";
import type { Result } from "./results";
import { now, sleep } from "./waiting";

// The pause does not grow beyond this, or the clients that lost most would try least.
const RERUN_PAUSE_MS_MAX = 16;

/** A keyspace or its name. */
export type Named = string | Keyspace;
type Step = [keyspace: string, operation: Operation];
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
  options: { timeoutMs: number; retryTimeoutMs?: number; requestId?: string | null },
): Promise<T> {
  if (!steps[0]) return convert([]);
  const operations = steps.map(([, operation]) => checkOperation(operation));
  const call = new Call(cluster, options.timeoutMs, {
    keyspace: steps[0][0],
    writes: operations.some((operation) => operation.writes),
    requestId: options.requestId,
    size: operations.reduce((sum, operation) => sum + operation.size, 0),
  });
  const fields = steps.map(([keyspace, operation]) => ({ [operation.kind]: operation.fields, keyspace }));
  const timeoutMs = options.retryTimeoutMs ?? options.timeoutMs;
  const results = await call.run(
    async (header) =>
      resultsOfAtomic(operations, await call.node.call(METHODS.transact, { header, operations: fields }, call.ms)),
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
  readonly #writes = new Map<string, Step>();
  readonly #checks: Step[] = [];
  #failedRead: unknown;

  private constructor(read: Read, deadline: number) {
    this.#read = read;
    this.#deadline = deadline;
  }

  /** Returns what this run has written to the key, or else its value, the same each time. */
  async get(keyspace: Named, key: Data): Promise<string | null> {
    return (await this.getBuffer(keyspace, key))?.toString() ?? null;
  }

  async getBuffer(keyspace: Named, key: Data): Promise<Buffer | null> {
    const [name, bytes] = [nameOf(keyspace), toBytes("key", key)];
    const where = placeOf(name, bytes);
    const write = this.#writes.get(where);
    if (write) return (write[1].fields.value as Buffer | undefined) ?? null;
    if (!this.#reads.has(where)) {
      const read = await this.#read(name, bytes, this.#deadline - now()).catch((error) => {
        this.#failedRead = error;
        throw error;
      });
      // Of two concurrent reads of one key, both return the one that is checked.
      if (!this.#reads.has(where)) this.#reads.set(where, [name, bytes, read]);
    }
    return this.#reads.get(where)?.[2].valueBuffer ?? null;
  }

  put(keyspace: Named, key: Data, value: Data, options: Pick<PutOptions, "ttlMs"> = {}): void {
    checkOptions(options, ["ttlMs"]);
    this.#write(nameOf(keyspace), op.put(key, value, options));
  }

  delete(keyspace: Named, key: Data): void {
    this.#write(nameOf(keyspace), op.delete(key));
  }

  /** Ends the transaction with ConditionFalseError unless the condition holds before its writes. */
  check(keyspace: Named, key: Data, condition: Condition): void {
    this.#checks.push([nameOf(keyspace), op.check(key, condition)]);
  }

  /** @internal */
  static async runUntilValid<T>(
    cluster: Cluster,
    read: Read,
    work: (transaction: Transaction) => T | Promise<T>,
    timeoutMs: number,
  ): Promise<T> {
    const deadline = now() + timeoutMs;
    for (let runs = 1; ; runs++) {
      const done = await new Transaction(read, deadline).#runOnce(cluster, work, timeoutMs);
      if (done) return done.returned;
      const pause = Math.random() * Math.min(runs, RERUN_PAUSE_MS_MAX);
      if (!isWorthTrying(pause, deadline)) {
        const text = `other writes changed what the transaction had read in each of its ${runs} runs`;
        throw new NotDoneError(text, "CONFLICT");
      }
      await sleep(pause);
    }
  }

  #write(keyspace: string, operation: Operation): void {
    this.#writes.set(placeOf(keyspace, operation.key), [keyspace, operation]);
  }

  /** Each read becomes a condition, on the key's write if there is one. Writes go first, which is cheaper. */
  #steps(writes: Map<string, Step>): Step[] {
    const steps = new Map(writes);
    for (const [where, [keyspace, key, read]] of this.#reads) {
      const [check, write] = [op.check(key, { ifVersion: read.version }), steps.get(where)?.[1]];
      const hasEffect = write && (write.kind === "put" || read.existed);
      steps.set(where, [keyspace, hasEffect ? { ...write, fields: { ...write.fields, ...check.fields } } : check]);
    }
    return [...steps.values()];
  }

  /** Returns nothing if a key that the function read has changed. */
  async #runOnce<T>(
    cluster: Cluster,
    work: (transaction: Transaction) => T | Promise<T>,
    retryTimeoutMs: number,
  ): Promise<{ returned: T } | undefined> {
    const send = <R>(steps: Step[], returned: R): Promise<R> =>
      transact(cluster, steps, () => returned, { timeoutMs: this.#deadline - now(), retryTimeoutMs });
    let steps: Step[] | undefined;
    try {
      const returned = await work(this);
      if (this.#failedRead) throw this.#failedRead;
      steps = this.#steps(this.#writes);
      return { returned: await send([...steps, ...this.#checks], returned) };
    } catch (error) {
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
