import { now } from "./waiting";

const BURST_MS = 500;
const DELAY_MS_MAX = 4000;

function cost(size: number): number {
  return 5 + size / (32 << 10);
}

/**
 * Spaces out the retries that follow a refusal for overload, which would otherwise keep the nodes overloaded. Each
 * keyspace may have 200 such retries or 32 MiB a second, and one more for each call that succeeds.
 */
export class RetryBudget {
  readonly #spentUntil = new Map<string, number>();

  /** Returns the time that the retry should wait. */
  take(keyspace: string, size: number): number {
    const owed = Math.max((this.#spentUntil.get(keyspace) ?? 0) - now(), 0);
    this.#spentUntil.set(keyspace, now() + Math.min(owed + cost(size), BURST_MS + DELAY_MS_MAX));
    return owed - BURST_MS;
  }

  noteSuccess(keyspace: string, size: number): void {
    const until = this.#spentUntil.get(keyspace);
    if (until === undefined) return;
    if (until > now()) this.#spentUntil.set(keyspace, until - cost(size));
    else this.#spentUntil.delete(keyspace);
  }
}
