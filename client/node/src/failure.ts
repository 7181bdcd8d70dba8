// The failure of one attempt, and what follows from it. docs/using/errors.md has the rules.
import { status as Code, type StatusObject } from "@grpc/grpc-js";
import { ConditionFalseError, NotDoneError } from "./errors";
import { type Bytes, decode, type ErrorDetail, type Status, toBuffer, words } from "./messages";
import { versionOf } from "./results";
import { setText } from "./text";

export { Code };

const OUTCOME_NOT_DONE = 1;
const REASONS = words("Reason");
const REASON_OF_CODE = new Map([
  [Code.DEADLINE_EXCEEDED, "DEADLINE"],
  [Code.UNIMPLEMENTED, "NOT_AVAILABLE_YET"],
]);
const NODE_CANNOT_SERVE = [Code.UNAVAILABLE, Code.DEADLINE_EXCEEDED, Code.DATA_LOSS];
const BROKEN_CONNECTION = [
  ...NODE_CANNOT_SERVE,
  Code.CANCELLED,
  Code.UNKNOWN,
  Code.RESOURCE_EXHAUSTED,
  Code.ABORTED,
  Code.INTERNAL,
];
// The partition gave these in answer to the request's id, so no earlier attempt was applied either.
const SETTLING = [
  "CONDITION_FALSE",
  "BATCH_NOT_APPLIED",
  "ANSWER_TOO_LARGE",
  "NOT_A_NUMBER",
  "NUMBER_OVERFLOW",
  "KEY_NOT_FOUND",
];

/** Whatever it waits for sets `interrupt`, which ends that wait with a failure, and does nothing afterwards. */
export interface Interruptible {
  interrupt?: (why: Failure) => void;
}

/** It never leaves the library, so it is no Error, whose stack trace would slow down every get of an absent key. */
export class Failure {
  readonly detail: ErrorDetail | null;
  readonly reason: string;
  /** False if the request certainly reached no node. */
  readonly sent: boolean;
  readonly isFromNetwork: boolean;

  constructor(
    readonly code: Code,
    public text: string,
    { detail = null, reason = "", sent = true }: { detail?: ErrorDetail | null; reason?: string; sent?: boolean } = {},
  ) {
    this.detail = detail;
    this.sent = sent;
    this.isFromNetwork = !detail && !reason;
    const named = detail ? (REASONS.get(detail.reason)?.toUpperCase() ?? String(detail.reason)) : reason;
    this.reason = named || (REASON_OF_CODE.get(code) ?? "UNREACHABLE");
  }

  /** The library's own refusal of a request that it has not sent. */
  static refusal(code: Code, reason: string, text: string): Failure {
    return new Failure(code, text, { reason, sent: false });
  }

  static ofSilence(address: string): Failure {
    return new Failure(Code.DEADLINE_EXCEEDED, `node ${address}: no answer in time`);
  }

  static ofRpc(address: string, { code, details, metadata }: StatusObject): Failure {
    const trailer = metadata?.get("grpc-status-details-bin")[0];
    // gRPC has no other way to say that it had no connection. Another wording only makes more writes unknown.
    const unsent =
      code === Code.UNIMPLEMENTED || (code === Code.UNAVAILABLE && details.startsWith("No connection established"));
    const detail = Buffer.isBuffer(trailer) ? detailIn(trailer) : null;
    const advice = code === Code.UNIMPLEMENTED && !detail ? "; is this a node's port for clients?" : "";
    const text = `node ${address}: ${details.replace(/\s*Resolution note: $/, "")}${advice}`;
    return new Failure(code, text, { detail, sent: !unsent });
  }

  static ofAnswer(answer: Status): Failure {
    return new Failure(answer.code, answer.message, { detail: answer.error });
  }

  /** Returns a copy for a request that only waited for the one that failed. */
  unsent(): Failure {
    const reason = this.isFromNetwork ? "" : this.reason;
    return new Failure(this.code, this.text, { detail: this.detail, reason, sent: false });
  }

  is(...reasons: string[]): boolean {
    return reasons.includes(this.reason);
  }

  get mayBeApplied(): boolean {
    return this.sent && this.detail?.outcome !== OUTCOME_NOT_DONE;
  }

  get settles(): boolean {
    return SETTLING.includes(this.reason);
  }

  get delayMs(): number {
    return this.detail?.retry_delay_ms ?? 0;
  }

  get anotherNodeMayServe(): boolean {
    if (this.isFromNetwork) return BROKEN_CONNECTION.includes(this.code) && !this.text.includes("larger than max");
    return NODE_CANNOT_SERVE.includes(this.code) || this.is("NOT_INITIALISED", "WRONG_CLUSTER", "KEYSPACE_NOT_FOUND");
  }

  get isTransient(): boolean {
    return this.anotherNodeMayServe || this.delayMs > 0 || this.is("QUEUE_FULL", "MEMORY_PRESSURE", "CONFLICT");
  }

  toNotDone(text: string): NotDoneError {
    const error = new (this.is("CONDITION_FALSE") ? ConditionFalseError : NotDoneError)(text, this.reason);
    const { detail } = this;
    if (!detail) return error;
    error.field = detail.field;
    error.operation = Object.hasOwn(detail, "operation") ? detail.operation : null;
    if (error instanceof ConditionFalseError) {
      error.currentVersion = versionOf(detail.current_version);
      error.currentValueBuffer = Object.hasOwn(detail, "current_value") ? toBuffer(detail.current_value) : null;
      if (error.currentValueBuffer) setText(error, "currentValue", error.currentValueBuffer);
    }
    return error;
  }
}

function detailIn(trailer: Buffer): ErrorDetail | null {
  try {
    const { details } = decode<{ details: { type_url: string; value: Bytes }[] }>("RpcStatus", trailer);
    const unpack = <Message>(name: string): Message | null => {
      const packed = details.find((each) => each.type_url.endsWith(`/kv.v1.${name}`));
      return packed ? decode<Message>(name, packed.value) : null;
    };
    const detail = unpack<ErrorDetail>("ErrorDetail");
    if (detail) detail.session_token ??= unpack("SessionToken");
    return detail;
  } catch {
    return null; // it is not from a node
  }
}
