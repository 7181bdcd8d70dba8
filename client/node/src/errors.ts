import type { Result } from "./results";

/** `reason` is a name from docs/using/errors.md, such as "KEYSPACE_NOT_FOUND", or one of the library's own. */
export class QuorateError extends Error {
  constructor(
    message: string,
    readonly reason: string,
  ) {
    super(message);
    this.name = new.target.name;
  }
}

/** The call had no effect and never will. */
export class NotDoneError extends QuorateError {
  /** The request's field that is at fault. */
  field = "";
  /** The index of the operation that failed an atomic batch or a transaction. */
  operation: number | null = null;
}

/** The condition of a write did not hold. */
export class ConditionFalseError extends NotDoneError {
  /** Null if the key is absent. */
  currentVersion: string | null = null;
  /** Also null above 2048 bytes, and after a retry. Reading it throws a TypeError if it is not UTF-8. */
  currentValue: string | null = null;
  /** The same as bytes, for a value that is not UTF-8. */
  currentValueBuffer: Buffer | null = null;
}

/** Others held the lock, or were queued for it, until the wait ended. */
export class LockTimeoutError extends NotDoneError {}

/** The write may have been applied, or may be applied later. */
export class UnknownOutcomeError extends QuorateError {
  readonly #repeat: (() => Promise<unknown>) | undefined;

  constructor(
    message: string,
    reason: string,
    /** Null in quorum keyspaces, where no write can be repeated safely. */
    readonly requestId: string | null = null,
    repeat?: () => Promise<unknown>,
  ) {
    super(message, reason);
    this.#repeat = repeat;
  }

  get canRetry(): boolean {
    return this.#repeat !== undefined;
  }

  /**
   * Repeats the write under its id, so that it is applied at most once. Returns or throws what the call would have.
   * Without `canRetry`, it throws this error again.
   */
  retry<T = unknown>(): Promise<T> {
    return this.#repeat ? (this.#repeat() as Promise<T>) : Promise.reject(this);
  }
}

/** @internal Keeps the reason and the cause of `error`. */
export function unknownAfter(
  error: QuorateError,
  message: string,
  requestId?: string | null,
  repeat?: () => Promise<unknown>,
): UnknownOutcomeError {
  const unknown = new UnknownOutcomeError(message, error.reason, requestId, repeat);
  return "cause" in error ? Object.assign(unknown, { cause: error.cause }) : unknown;
}

/** Some operations of a batch failed, and the others are done. Each of `results` has its own `error`. */
export class BatchError extends QuorateError {
  results: Result[] = [];
}

/** Another client may have held the lock before the work under it ended. */
export class LockLostError extends QuorateError {}
