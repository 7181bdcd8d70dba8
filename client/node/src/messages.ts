// The messages of proto/kv/v1, with types for the fields that the library reads.
import { Root, type Type } from "protobufjs";
import "protobufjs/ext/descriptor";
import { DESCRIPTORS } from "./descriptors";

/** A 64-bit number, as protobufjs reads and writes it. */
export interface Long {
  low: number;
  high: number;
}
/** A field that is not set is an empty array. */
export type Bytes = Uint8Array | never[];
export type Fields = Record<string, unknown>;

export interface SessionToken {
  entries: { keyspace_id: Long; hash_begin: Long; hash_end: Long; version: Bytes }[];
}
export interface ConsistencyReceipt {
  served_by: number;
  node_id: Long;
  linearizable: boolean;
  age_max_ms: Long;
  owners: Long[];
  stand_ins: Long[];
  restamped: boolean;
  group_id: Long;
  era: number;
  applied_index: Long;
  region: string;
}
export interface ErrorDetail {
  reason: number;
  outcome: number;
  field: string;
  retry_delay_ms: number;
  leader: { address: string } | null;
  current_version: Bytes;
  current_value: Bytes;
  session_token: SessionToken | null;
  receipt: ConsistencyReceipt | null;
  operation: number;
}
export interface ResponseHeader {
  version: Bytes;
  receipt: ConsistencyReceipt | null;
  session_token?: SessionToken | null;
}
/** The fields of all single responses. In that to an increment, `value` is a Long. */
export interface Answer {
  value: Bytes;
  siblings: Bytes[];
  context: Bytes;
  ttl_ms: Long;
  existed: boolean;
}
export interface SingleResponse extends Answer {
  header: ResponseHeader;
}
export interface Status {
  code: number;
  message: string;
  error: ErrorDetail | null;
}
export interface BatchResult extends Answer, ResponseHeader, Status {
  number: Long;
}
export interface BatchResponse {
  header: ResponseHeader;
  results: BatchResult[];
}
export interface ScanResponse {
  entries: { key: Bytes; value: Bytes; version: Bytes; siblings: Bytes[]; ttl_ms: Long }[];
  next_page_token: Bytes;
}
export interface WatchResponse {
  events: { kind: number; key: Bytes; value: Bytes; version: Bytes; partition: number }[];
  resume_token: Bytes;
  stalled_partitions: number[];
}
export interface PipelineResponse {
  answers: (Status & { id: Long } & Record<string, SingleResponse>)[];
  closing: boolean;
}
export interface KeyspaceState {
  name: string;
  policy: Record<"replication" | "routing" | "replicas" | "write_quorum" | "on_partition" | "evict", number>;
  policy_epoch: Long;
  change?: { from?: KeyspaceState["policy"] | null } | null;
}
export interface ClusterState {
  cluster_id: string;
  epoch: Long;
  cluster_time_us: Long;
  nodes: { address: string; zone: string; removed: boolean }[];
  keyspaces: KeyspaceState[];
}

export interface Method<Response> {
  path: string;
  encode: (request: Fields) => Buffer;
  decode: (bytes: Buffer) => Response;
}

const root = Root.fromDescriptor(Buffer.from(DESCRIPTORS, "base64"), { keepCase: true }).resolveAll() as Root;

export function messageType(name: string): Type {
  return root.lookupType(`kv.v1.${name}`);
}

export function decode<Message>(name: string, bytes: Bytes): Message {
  return messageType(name).decode(toBuffer(bytes)) as Message;
}

function method<Response>(service: string, name: string, response = `${name}Response`): Method<Response> {
  const [from, to] = [messageType(`${name}Request`), messageType(response)];
  return {
    path: `/kv.v1.${service}/${name}`,
    encode: (request) => toBuffer(from.encode(request).finish()),
    decode: (bytes) => to.decode(bytes) as Response,
  };
}

export const METHODS = {
  get: method<SingleResponse>("KeyValue", "Get"),
  put: method<SingleResponse>("KeyValue", "Put"),
  delete: method<SingleResponse>("KeyValue", "Delete"),
  increment: method<SingleResponse>("KeyValue", "Increment"),
  touch: method<SingleResponse>("KeyValue", "Touch"),
  batch: method<BatchResponse>("KeyValue", "Batch"),
  transact: method<BatchResponse>("KeyValue", "Transact", "BatchResponse"),
  scan: method<ScanResponse>("KeyValue", "Scan"),
  watch: method<WatchResponse>("KeyValue", "Watch"),
  pipeline: method<PipelineResponse>("KeyValue", "Pipeline"),
  getClusterState: method<ClusterState>("Admin", "GetClusterState"),
  createKeyspace: method<{ keyspace: KeyspaceState; created: boolean }>("Admin", "CreateKeyspace"),
  dropKeyspace: method<unknown>("Admin", "DropKeyspace"),
  checkHealth: {
    path: "/grpc.health.v1.Health/Check",
    encode: () => Buffer.alloc(0),
    decode: (bytes: Buffer) => ({ isServing: bytes[0] === 8 && bytes[1] === 1 }), // field 1 is SERVING
  },
};

const wordsOfEnums = new Map<string, Map<number, string>>();

/** Returns an enum's values in lower case and without their prefix: READ_MODE_ANY is "any". */
export function words(name: string): Map<number, string> {
  const known = wordsOfEnums.get(name);
  if (known) return known;
  const [unspecified, ...values] = Object.entries(root.lookupEnum(`kv.v1.${name}`).values);
  const prefix = unspecified?.[0].indexOf("UNSPECIFIED");
  const found = new Map(values.map(([word, number]) => [number, word.slice(prefix).toLowerCase()]));
  wordsOfEnums.set(name, found);
  return found;
}

export function numberOf(name: string, what: string, word: unknown): number {
  for (const [number, known] of words(name)) {
    if (word === known || (name === "QuorumSize" && word === number && number <= 7)) return number;
  }
  throw new RangeError(`${what} must be one of ${[...words(name).values()].join(", ")}, not ${word}`);
}

const EMPTY = Buffer.alloc(0);

export function toBuffer(bytes: Bytes): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes;
  return Array.isArray(bytes) ? EMPTY : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** For unsigned numbers below 2^53. */
export function toNumber(long: Long): number {
  return (long.high >>> 0) * 2 ** 32 + (long.low >>> 0);
}

export function toBigInt(long: Long): bigint {
  return (BigInt(long.high | 0) << 32n) + BigInt(long.low >>> 0);
}

export function toLong(number: bigint): Long {
  return { low: Number(BigInt.asIntN(32, number)), high: Number(BigInt.asIntN(32, number >> 32n)) };
}
