// What a call returns. A version is 32 hexadecimal digits; of one key, a later version compares higher.
// Reading `key`, `value` or `siblings` throws a TypeError if their bytes are not UTF-8. The buffers always have those.
import type { QuorateError } from "./errors";
import {
  type Answer,
  type BatchResult,
  type Bytes,
  type ConsistencyReceipt,
  type Long,
  type ResponseHeader,
  type ScanResponse,
  toBigInt,
  toBuffer,
  toNumber,
  type WatchResponse,
  words,
} from "./messages";
import type { Operation } from "./op";
import { setText } from "./text";

/** How a request was served. proto/kv/v1/receipt.proto explains the fields. */
export interface Receipt {
  /** Such as "leader_lease". */
  servedBy: string;
  nodeId: number;
  linearizable: boolean;
  ageMaxMs: number | null;
  owners: number[];
  standIns: number[];
  restamped: boolean;
  groupId: number;
  era: number;
  appliedIndex: number;
  /** Set with a "local" quorum: the only region whose owners were counted. */
  region?: string;
}

/** The result of one operation. */
export interface Result {
  key: string;
  keyBuffer: Buffer;
  /** Null if the key is absent. */
  version: string | null;
  /** That of a get, as UTF-8; null if the key is absent. */
  value: string | null;
  valueBuffer: Buffer | null;
  /** A get, a delete or a touch found the key. */
  existed: boolean;
  /** The sum of an increment. It is a bigint only beyond 2^53. */
  number: number | bigint;
  /** The time that a get's key has left; null if it never expires. */
  ttlMs: number | null;
  /** Values that were written concurrently with `value`. */
  siblings: string[];
  siblingBuffers: Buffer[];
  /** Quorum keyspaces: pass it to the write that replaces these values. */
  context: Buffer;
  receipt: Receipt | null;
  /** Only in BatchError.results. */
  error?: QuorateError;
}

/** One key of a scan. With keysOnly its value is empty. */
export interface Entry {
  key: string;
  keyBuffer: Buffer;
  value: string;
  valueBuffer: Buffer;
  version: string;
  ttlMs: number | null;
  siblings: string[];
  siblingBuffers: Buffer[];
}

/**
 * To mirror the watched keys, clear the copy on "reset", store the key on "present" and "put", and remove it on "delete"
 * and "expire". The copy is complete from "ready" on. "reset" and "ready" have no key.
 */
export interface WatchEvent extends Pick<Entry, "key" | "keyBuffer" | "value" | "valueBuffer"> {
  kind: "put" | "delete" | "expire" | "present" | "ready" | "reset";
  version: string | null;
  partition: number;
}

const SERVED_BY = words("ServedBy");
const EVENT_KINDS = words("WatchEventKind");

export function versionOf(bytes: Bytes): string | null {
  return toBuffer(bytes).toString("hex") || null;
}

export function receiptOf(receipt: ConsistencyReceipt | null | undefined): Receipt | null {
  if (!receipt) return null;
  return {
    servedBy: SERVED_BY.get(receipt.served_by) ?? "unknown",
    nodeId: toNumber(receipt.node_id),
    linearizable: receipt.linearizable,
    ageMaxMs: Object.hasOwn(receipt, "age_max_ms") ? toNumber(receipt.age_max_ms) : null,
    owners: receipt.owners.map(toNumber),
    standIns: receipt.stand_ins.map(toNumber),
    restamped: receipt.restamped,
    groupId: toNumber(receipt.group_id),
    era: receipt.era,
    appliedIndex: toNumber(receipt.applied_index),
    ...(receipt.region && { region: receipt.region }),
  };
}

/** The result of an operation that found no key, or failed. */
export function emptyResult(operation: Operation, receipt?: ConsistencyReceipt | null): Result {
  const result: Result = {
    key: "",
    keyBuffer: operation.key,
    version: null,
    value: null,
    valueBuffer: null,
    existed: false,
    number: 0,
    ttlMs: null,
    siblings: [],
    siblingBuffers: [],
    context: toBuffer([]),
    receipt: receiptOf(receipt),
  };
  setText(result, "key", operation.key, operation.key);
  return result;
}

/** A BatchResult is its own header. */
export function resultOf(operation: Operation, answer: Answer, header: ResponseHeader): Result {
  const result = emptyResult(operation, header.receipt);
  result.version = versionOf(header.version);
  if (operation.kind === "get") {
    result.valueBuffer = toBuffer(answer.value);
    setText(result, "value", result.valueBuffer, operation.key);
    result.existed = true;
    result.ttlMs = toNumber(answer.ttl_ms) || null;
    result.siblingBuffers = answer.siblings.map(toBuffer);
    setText(result, "siblings", result.siblingBuffers, operation.key);
    result.context = toBuffer(answer.context);
  } else if (operation.kind === "increment") {
    const sum = toBigInt((answer as BatchResult).number ?? (answer.value as unknown as Long));
    result.number = Number.isSafeInteger(Number(sum)) ? Number(sum) : sum;
  } else if (operation.kind !== "put") {
    result.existed = operation.kind === "delete" ? answer.existed : result.version !== null;
  }
  return result;
}

function keyAndValue(from: { key: Bytes; value: Bytes }): Pick<Entry, "key" | "keyBuffer" | "value" | "valueBuffer"> {
  const [keyBuffer, valueBuffer] = [toBuffer(from.key), toBuffer(from.value)];
  const pair = { key: "", keyBuffer, value: "", valueBuffer };
  setText(pair, "key", keyBuffer, keyBuffer);
  setText(pair, "value", valueBuffer, keyBuffer);
  return pair;
}

export function entryOf(entry: ScanResponse["entries"][number]): Entry {
  const siblingBuffers = entry.siblings.map(toBuffer);
  const [version, ttlMs] = [versionOf(entry.version) ?? "", toNumber(entry.ttl_ms) || null];
  const result = Object.assign(keyAndValue(entry), { version, ttlMs, siblings: [], siblingBuffers });
  setText(result, "siblings", siblingBuffers, result.keyBuffer);
  return result;
}

/** Leaves out kinds that only a later version knows. */
export function eventsOf(response: WatchResponse): WatchEvent[] {
  return response.events.flatMap((event) => {
    const kind = EVENT_KINDS.get(event.kind) as WatchEvent["kind"] | undefined;
    if (!kind) return [];
    return Object.assign(keyAndValue(event), { kind, version: versionOf(event.version), partition: event.partition });
  });
}
