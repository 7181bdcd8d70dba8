// Locks. Their keys and their queue are those of the C++ library and of kvctl: docs/using/locks.md.
import { inspect } from "node:util";
import { type CallOptions, onAbort } from "./abort";
import { Call, requestIdText } from "./call";
import {
  ConditionFalseError,
  LockTimeoutError,
  NotDoneError,
  QuorateError,
  UnknownOutcomeError,
  unknownAfter,
} from "./errors";
import type { Keyspace } from "./keyspace";
import { isTransient, Lease } from "./lease";
import { checkOptions, type Data, type Operation, op, signalIn, toBytes, toList } from "./op";
import type { Entry, Result } from "./results";
import { transact } from "./transaction";
import { backoff, now, sleep } from "./waiting";

const NAME_BYTES_MAX = 1024;
const TTL_MS_MIN = 100;
const TTL_MS_MAX = 86_400_000;
// A dead waiter blocks others for this long, and a live one must keep its place across a leader change.
const PLACE_MS_MIN = 2000;
const PLACE_MS_MAX = 10_000;
// Nodes may be at their limit of watches. A waiter that retried for ever would block a free lock.
const UNWATCHED_MS_MAX = 2000;
const REQUEST_MS_MIN = 1000;
const TAG = /^[^{]*\{([^}]+)\}/;

export interface LockOptions {
  /** How long the lock outlasts a dead holder: 100 ms to a day. The default is 10 s. */
  ttlMs?: number;
  /** Bounds the wait for it. The default waits for ever, and 0 tries once. */
  waitMs?: number;
  /** Ends the wait with the signal's reason. */
  signal?: AbortSignal;
  /** Identifies the holder to others. */
  value?: Data;
}

/** One key with a ttl, which the library renews until it is released or lost. It is not reentrant. */
export class Lock {
  /** The fencing token: the key's version, which is higher than every earlier holder's. */
  readonly token: string;
  readonly key: Buffer;
  /** It is aborted with a LockLostError if the lock is lost before its release. */
  readonly signal: AbortSignal;
  readonly #keyspace: Keyspace;
  readonly #lease: Lease;
  #released: Promise<boolean> | undefined;

  /** @internal */
  constructor(keyspace: Keyspace, lease: Lease) {
    [this.token, this.key, this.signal] = [lease.token, lease.key, lease.lost];
    this.#keyspace = keyspace;
    this.#lease = lease;
    this.signal.addEventListener("abort", () =>
      keyspace.cluster.log("warn", `the lock ${JSON.stringify(String(this.key))} in keyspace ${keyspace.name} is lost`),
    );
  }

  /** It reads the clock, so it is right after a pause. Another pause may follow the check: see `commit`. */
  get held(): boolean {
    return this.#lease.heldFor() > 0;
  }

  /** Returns whether the lock was held until now. If the key cannot be removed, it expires. */
  release(): Promise<boolean> {
    this.#released ??= this.#lease.release();
    return this.#released;
  }

  /**
   * Applies operations on any keys of the keyspace, all or none, and only if the key still has this token. No clock is
   * involved. If the lock is lost, it throws ConditionFalseError with `operation` null.
   */
  async commit(operations: Iterable<Operation>, options?: CallOptions): Promise<Result[]> {
    const check = op.check(this.key, { ifVersion: this.token });
    return this.#commit([...toList("operations", operations), check], null, signalIn(options));
  }

  async #commit(operations: Operation[], requestId: string | null, signal?: AbortSignal): Promise<Result[]> {
    const { cluster, name, timeoutMs } = this.#keyspace;
    const steps = operations.map((operation): [string, Operation] => [name, operation]);
    try {
      return await transact(cluster, steps, (results) => results.slice(0, -1), { timeoutMs, requestId, signal });
    } catch (error) {
      if (error instanceof UnknownOutcomeError && error.canRetry) {
        const again = error.requestId;
        throw unknownAfter(error, error.message, again, () => this.#commit(operations, again));
      }
      if (!(error instanceof ConditionFalseError && error.operation === steps.length - 1)) throw error;
      this.#lease.lose();
      throw new ConditionFalseError(`the lock ${this.key} is lost, so nothing was applied`, error.reason);
    }
  }
}

/**
 * Reads the queue, and tries the lock if nobody is ahead. Otherwise it joins the queue and watches the key that blocks
 * it. The queue only decides who tries next, so its faults cost time or fairness, never mutual exclusion.
 *
 * @internal
 */
export class Waiter {
  readonly #key: Buffer;
  readonly #value: Buffer;
  readonly #ttlMs: number;
  readonly #routingKey: Buffer;
  readonly #prefix: Buffer;
  #deadline: number;
  #place: Lease | undefined;
  #interrupt: (() => void) | undefined;

  constructor(
    private readonly keyspace: Keyspace,
    name: Data,
    private readonly options: LockOptions,
    private readonly signal: AbortSignal | undefined,
  ) {
    checkOptions(options, ["ttlMs", "waitMs", "signal", "value"]);
    const { ttlMs = 10_000, waitMs = Infinity, value = "" } = options;
    [this.#key, this.#value, this.#ttlMs] = [toBytes("name", name), toBytes("value", value), ttlMs];
    const text = this.#key.toString("latin1");
    const tag = TAG.exec(text)?.[1];
    if (text.length < 1 || text.length > NAME_BYTES_MAX) {
      throw new RangeError(`a lock's name must have 1 to ${NAME_BYTES_MAX} bytes, not ${text.length}`);
    }
    if (text.includes("}") && !tag) throw new RangeError(`a lock's name may have a "}" only if it has a {tag}`);
    if (typeof ttlMs !== "number" || !(ttlMs >= TTL_MS_MIN && ttlMs <= TTL_MS_MAX)) {
      throw new RangeError(`a lock's ttlMs must be ${TTL_MS_MIN} to ${TTL_MS_MAX}, not ${inspect(ttlMs)}`);
    }
    if (typeof waitMs !== "number" || Number.isNaN(waitMs)) throw new RangeError(`waitMs must be a number`);
    this.#routingKey = Buffer.from(tag ?? text, "latin1");
    this.#prefix = Buffer.from(`{${tag ?? text}}~queue/${text.length}/${text}/`, "latin1");
    this.#deadline = now() + waitMs;
  }

  /** After an abort, the rest of the work goes on in the background. */
  run(): Promise<Lock> {
    const { signal } = this;
    signal?.throwIfAborted();
    return new Promise((resolve, reject) => {
      const stop = (): void => {
        this.#deadline = -Infinity;
        this.#interrupt?.();
        reject(signal?.reason);
      };
      const stopListening = onAbort(signal, stop);
      void this.#acquire()
        .finally(stopListening)
        .then((lock) => {
          if (!signal?.aborted) return resolve(lock);
          stop();
          void lock.release();
        }, reject);
    });
  }

  async #acquire(): Promise<Lock> {
    try {
      const lease = await this.#wait(await this.#hasQueue());
      if (lease) return new Lock(this.keyspace, lease);
      throw new LockTimeoutError(`others had the lock ${this.#key} for ${this.options.waitMs} ms`, "LOCK_TIMEOUT");
    } finally {
      await this.#leave(); // now, or a program that exits would leave a place that blocks others
    }
  }

  async #wait(hasQueue: boolean): Promise<Lease | undefined> {
    for (let failures = 0; ;) {
      try {
        const blocker = hasQueue ? await this.#ahead() : undefined;
        const lease = blocker ? undefined : await this.#take(this.#key, this.#value, this.#ttlMs);
        if (lease) return lease;
        if (now() < this.#deadline) await (hasQueue && !this.#place ? this.#join() : this.#outwait(blocker));
        if (now() >= this.#deadline) return undefined;
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        if (!isTransient(error) || now() >= this.#deadline) {
          throw new NotDoneError(`the lock was not acquired: ${error.message}`, error.reason);
        }
        await sleep(backoff(++failures));
      }
    }
  }

  #timeoutMs(): number {
    const usual = this.keyspace.timeoutMs;
    if ((this.options.waitMs ?? Infinity) <= 0) return usual;
    return Math.min(usual, Math.max(this.#deadline - now(), REQUEST_MS_MIN));
  }

  /** This is not retried beyond one timeout, since it is how a wrong address shows. */
  #hasQueue(): Promise<boolean> {
    const { cluster, name } = this.keyspace;
    const call = new Call(cluster, this.#timeoutMs(), { keyspace: name });
    call.needsKeyspace = true;
    const known = cluster.keyspaces.get(name);
    if (known?.isQuorum || known?.isCache) cluster.keyspaces.delete(name); // it may have changed
    return call.run(async () => {
      if (call.keyspaceInfo?.isCache) {
        const why = `${name} is a cache, which could evict the lock while it is held; use another keyspace`;
        throw new NotDoneError(why, "INVALID_FIELD");
      }
      if (call.keyspaceInfo && !call.keyspaceInfo.isQuorum) return call.keyspaceInfo.routesByTag;
      throw new NotDoneError(`locks need raft replication, and ${name} has quorum`, "NEEDS_RAFT");
    });
  }

  /** Returns the key of the waiter directly ahead. A newcomer reads the queue too, or it would jump it. */
  async #ahead(): Promise<Buffer | undefined> {
    const [keyspace, place] = [this.keyspace.withOptions({ timeoutMs: this.#timeoutMs() }), this.#place];
    let others: Entry[] = [];
    let isListed = false;
    for await (const entry of keyspace.scan({ prefix: this.#prefix, routingKey: this.#routingKey, keysOnly: true })) {
      if (place?.key.equals(entry.keyBuffer)) isListed = true;
      else others.push(entry);
    }
    if (place && isListed && place.heldFor() > 0) others = others.filter((entry) => entry.version < place.token);
    else await this.#leave();
    return others.sort((a, b) => (a.version < b.version ? -1 : 1)).at(-1)?.keyBuffer;
  }

  async #take(key: Buffer, value: Buffer, ttlMs: number): Promise<Lease | undefined> {
    this.signal?.throwIfAborted();
    const lease = new Lease(this.keyspace, key, value, ttlMs);
    this.#interrupt = () => void lease.release();
    try {
      await lease.taken(Math.max(this.#deadline, now() + this.#timeoutMs()));
      return lease;
    } catch (error) {
      if (error instanceof ConditionFalseError) return undefined;
      throw error;
    } finally {
      this.#interrupt = undefined;
    }
  }

  async #join(): Promise<void> {
    const key = Buffer.concat([this.#prefix, Buffer.from(requestIdText(this.keyspace.cluster.newRequestId()))]);
    this.#place = await this.#take(key, Buffer.alloc(0), Math.min(Math.max(this.#ttlMs, PLACE_MS_MIN), PLACE_MS_MAX));
  }

  async #leave(): Promise<void> {
    const place = this.#place;
    this.#place = undefined;
    await place?.release(REQUEST_MS_MIN);
  }

  /** Returns when the key may be gone, the place is lost, the client has left the node, or the wait is over. */
  async #outwait(blocker: Buffer | undefined): Promise<void> {
    const watch = this.keyspace.watch({ key: blocker ?? this.#key, keysOnly: true });
    const node = this.keyspace.cluster.current;
    this.#interrupt = () => watch.close();
    let [isPresent, unwatchedUntil] = [false, now() + UNWATCHED_MS_MAX];
    const left = (): number => Math.min(this.#deadline, unwatchedUntil) - now();
    try {
      while (left() > 0 && this.keyspace.cluster.current === node && this.#place?.heldFor() !== 0) {
        const kind = (await watch.next(Math.min(left(), PLACE_MS_MIN / 2)))?.kind;
        if (kind === "delete" || kind === "expire" || (kind === "ready" && !isPresent)) return;
        if (kind) [isPresent, unwatchedUntil] = [kind !== "reset", Infinity];
      }
    } catch {
      // This polls nodes that have no watches. The next read reports an error that lasts.
      await sleep(backoff(3));
    } finally {
      this.#interrupt = undefined;
      watch.close();
    }
  }
}
