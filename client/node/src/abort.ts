import { inspect } from "node:util";
import { NotDoneError } from "./errors";

export interface CallOptions {
  /**
   * Ends the call with the reason "ABORTED": an UnknownOutcomeError if a write may have been sent, or else a
   * NotDoneError. The error's `cause` is the signal's reason, and its `retry` ignores the signal.
   */
  signal?: AbortSignal;
}

export const ABORTED_TEXT = "the call was aborted";

export function abortedError(signal: AbortSignal | undefined): NotDoneError {
  return Object.assign(new NotDoneError(ABORTED_TEXT, "ABORTED"), { cause: signal?.reason });
}

export function checkSignal(options: CallOptions | undefined): void {
  if ((options as AbortSignal)?.aborted !== undefined) throw new TypeError("options is a signal: pass { signal }");
  const signal = options?.signal;
  if (signal != null && (typeof signal.aborted !== "boolean" || typeof signal.addEventListener !== "function")) {
    throw new TypeError(`signal must be an AbortSignal, not ${inspect(signal, { depth: 0 })}`);
  }
}

const listeners = new WeakMap<AbortSignal, { actions: Set<() => void>; listener(): void }>();

/** Returns a function that stops listening. A signal's calls share one listener, since Node.js warns beyond 10. */
export function onAbort(signal: AbortSignal | undefined, action: () => void): (() => void) | undefined {
  if (!signal) return undefined;
  const shared = listeners.get(signal) ?? {
    actions: new Set<() => void>(),
    listener(): void {
      for (const each of shared.actions) each();
    },
  };
  listeners.set(signal, shared);
  if (shared.actions.add(action).size === 1) signal.addEventListener("abort", shared.listener);
  return () => {
    shared.actions.delete(action);
    if (shared.actions.size === 0) signal.removeEventListener("abort", shared.listener);
  };
}
