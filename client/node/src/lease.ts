import { ConditionFalseError, LockLostError, NotDoneError, QuorateError, UnknownOutcomeError } from "./errors";
import type { Keyspace } from "./keyspace";
import { op } from "./op";
import { backoff, now, Signal, sleep } from "./waiting";

// Twice the 1% by which the rates of two steady clocks may differ.
const DRIFT = 0.02;
// How often an abandoned put is repeated, to learn whether there is a key to remove. The process lives on meanwhile.
const ABANDONED_REPEATS_MAX = 3;
const CONFIRMATIONS_MAX = 3;
// Well within the time for which nodes remember a request.
const RENEWAL_MS_MAX = 60_000;
const CLOCK_NOISE_MS = 5;
const TRANSIENT = [
  ...["UNREACHABLE", "DEADLINE", "NOT_LEADER", "NO_LEADER", "LEADER_LOST", "WRONG_NODE", "STALE_EPOCH", "CONFLICT"],
  ...["SHUTTING_DOWN", "STORE_POISONED", "QUEUE_FULL", "MEMORY_PRESSURE", "LOG_FULL", "QUOTA_EXCEEDED"],
  "REQUEST_ID_EXPIRED",
];

export function isTransient(error: unknown): boolean {
  return error instanceof QuorateError && TRANSIENT.includes(error.reason);
}

let wallAhead = Date.now() - now();
let suspendedMs = 0;

/** The steady clock stands still while the machine is suspended, so every leap of the wall clock counts as time. */
function leaseNow(): number {
  const leap = Date.now() - now() - wallAhead;
  if (Math.abs(leap) > CLOCK_NOISE_MS) {
    wallAhead += leap;
    suspendedMs += Math.max(leap, 0);
  }
  return now() + suspendedMs;
}

/**
 * A key with a ttl that one client takes, renews and removes: a lock, or a place in its queue. It is held for its ttl,
 * less the drift, from the *start* of the last successful call, because the node may count from any attempt of that
 * call. The work goes on in the background, so that a caller who gives up leaves no key.
 */
export class Lease {
  token = "";
  readonly #lost = new AbortController();
  readonly #decided = new Signal();
  readonly #ended = new Signal();
  // It is never extended once it has passed.
  #heldUntil = -Infinity;
  #wasTaken = false;
  #isReleased = false;
  #error: unknown;

  constructor(
    private readonly keyspace: Keyspace,
    readonly key: Buffer,
    value: Buffer,
    private readonly ttlMs: number,
  ) {
    void this.#run(value);
  }

  get lost(): AbortSignal {
    return this.#lost.signal;
  }

  heldFor(): number {
    return Math.max(this.#heldUntil - leaseNow(), 0);
  }

  /** Throws ConditionFalseError if another client has the key. After any error, the lease is released. */
  async taken(deadline: number): Promise<void> {
    if ((await this.#decided.waitFor(deadline - now())) && this.#wasTaken) return;
    await this.release();
    throw this.#error ?? new NotDoneError("the cluster did not answer in time", "DEADLINE");
  }

  /** Returns whether it was held until now. If the key cannot be removed, it expires. */
  async release(timeoutMs?: number): Promise<boolean> {
    const [heldUntil, removes] = [this.#heldUntil, this.#wasTaken && !this.#isReleased];
    const wasHeld = leaseNow() < heldUntil;
    this.#isReleased = true;
    this.lose();
    this.#decided.set();
    // A key that is gone after its time may have expired since the release.
    return !(removes && (await this.#remove(timeoutMs)) && leaseNow() < heldUntil) && wasHeld;
  }

  /** The key stays, since its holder may still be winding up. */
  readonly lose = (): void => {
    this.#heldUntil = -Infinity;
    this.#ended.set();
  };

  async #run(value: Buffer): Promise<void> {
    this.keyspace.cluster.onClose.add(this.lose);
    try {
      const sent = await this.#take(value);
      if (!this.#ended.isSet) {
        this.#wasTaken = true;
        this.#heldUntil = sent + this.ttlMs * (1 - DRIFT);
        this.#decided.set();
        await this.#renew(sent);
      }
    } catch (error) {
      this.#error = error;
    }
    this.keyspace.cluster.onClose.delete(this.lose);
    this.lose();
    this.#decided.set();
    if (this.token && !this.#wasTaken) await this.#remove();
    if (this.#wasTaken && !this.#isReleased) {
      this.#lost.abort(new LockLostError(`the lock ${this.key} is lost`, "LOCK_LOST"));
    }
  }

  /** Returns a time after which this client is known to have had the key. */
  async #take(value: Buffer): Promise<number> {
    const put = op.put(this.key, value, { ttlMs: this.ttlMs, ifAbsent: true });
    let sent = leaseNow();
    let requestId: string | null = null;
    for (let failures = 1, abandoned = 0; !this.token; failures++) {
      try {
        this.token = (await this.keyspace.execute(put, { requestId })).version ?? "";
      } catch (error) {
        abandoned += Number(this.#isReleased);
        const repeats = error instanceof UnknownOutcomeError && error.canRetry && isTransient(error);
        if (!repeats || abandoned > ABANDONED_REPEATS_MAX) throw error;
        // A new put would mistake the key of the first for another client's.
        requestId = error.requestId;
        await sleep(backoff(failures));
      }
    }
    // A late answer, or the remembered one to a repeat, may be of a key that has expired since.
    for (let confirmations = 0; leaseNow() >= sent + this.ttlMs / 2 && !this.#isReleased; confirmations++) {
      if (confirmations === CONFIRMATIONS_MAX) {
        throw new NotDoneError("the lock was free, but answers took more than half of its ttl", "DEADLINE");
      }
      sent = leaseNow();
      await this.keyspace.touch(this.key, { ttlMs: this.ttlMs, ifVersion: this.token });
    }
    return sent;
  }

  async #renew(taken: number): Promise<void> {
    let pause = taken + this.ttlMs / 3 - leaseNow();
    let failures = 0;
    while (!(await this.#ended.waitFor(Math.min(pause, this.heldFor())))) {
      const [sent, left] = [leaseNow(), this.heldFor()];
      if (left === 0) return;
      try {
        const keyspace = this.keyspace.withOptions({ timeoutMs: Math.min(left, RENEWAL_MS_MAX) });
        await keyspace.touch(this.key, { ttlMs: this.ttlMs, ifVersion: this.token });
        if (this.heldFor() > 0) this.#heldUntil = sent + this.ttlMs * (1 - DRIFT);
        [pause, failures] = [sent + this.ttlMs / 3 - leaseNow(), 0];
      } catch (error) {
        if (["CONDITION_FALSE", "KEYSPACE_NOT_FOUND", "CLOSED"].includes((error as QuorateError).reason)) return;
        // A touch of unknown outcome needs no repeat: whenever it lands, the key only lives longer.
        pause = Math.min(backoff(failures++), this.ttlMs / 10);
      }
    }
  }

  /** Returns whether the key was found gone or overwritten. */
  #remove(timeoutMs?: number): Promise<boolean> {
    return this.keyspace
      .withOptions({ timeoutMs })
      .delete(this.key, { ifVersion: this.token })
      .then(
        () => false,
        (error) => error instanceof ConditionFalseError,
      );
  }
}
