// Times are milliseconds of a steady clock.
import type { Failure, Interruptible } from "./failure";

// A longer timer would fire at once.
const TIMER_MS_MAX = 2 ** 31 - 1;
const BACKOFF_MS = 20;
const BACKOFF_DOUBLINGS_MAX = 3;

export function now(): number {
  return performance.now();
}

export function startTimer(ms: number, action: () => void): NodeJS.Timeout | undefined {
  return ms < TIMER_MS_MAX ? setTimeout(action, Math.max(Math.ceil(ms), 0)) : undefined;
}

export function backoff(failures: number): number {
  return ((1 + Math.random()) / 2) * BACKOFF_MS * 2 ** Math.min(failures, BACKOFF_DOUBLINGS_MAX);
}

export function sleep(ms: number, caller?: Interruptible): Promise<unknown> {
  return new Signal().waitFor(ms, caller);
}

/** A flag that can be waited for. */
export class Signal {
  isSet = false;
  readonly #waiters = new Set<() => void>();

  set(): void {
    this.isSet = true;
    for (const wake of this.#waiters) wake();
  }

  /** Returns false if the time passes first. */
  waitFor(ms: number, caller: Interruptible = {}): Promise<boolean> {
    if (this.isSet) return Promise.resolve(true);
    return new Promise((resolve, reject) => {
      const wake = (why?: Failure): void => {
        clearTimeout(timer);
        this.#waiters.delete(wake);
        if (why) reject(why.unsent());
        else resolve(this.isSet);
      };
      const timer = startTimer(ms, wake);
      this.#waiters.add(wake);
      caller.interrupt = wake;
    });
  }
}
