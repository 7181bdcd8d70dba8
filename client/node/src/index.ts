/**
 * The client library of Quorate.
 *
 *     const orders = connect("host:7400").keyspace("orders");
 *     await orders.put("cart", "2 apples", { ttlMs: 60_000 });
 *     console.log(await orders.get("cart"));
 */
export type { CallOptions } from "./abort";
export { Client, type ConnectOptions, connect, type Policy } from "./client";
export { connectFromEnv, type EnvOptions } from "./environment";
export {
  BatchError,
  ConditionFalseError,
  LockLostError,
  LockTimeoutError,
  NotDoneError,
  QuorateError,
  UnknownOutcomeError,
} from "./errors";
export {
  Keyspace,
  type KeyspaceOptions,
  type Page,
  type PageOptions,
  type QuorumSize,
  type ReadMode,
  type ScanOptions,
} from "./keyspace";
export { Lock, type LockOptions } from "./lock";
export type { Logger } from "./log";
export { type Condition, type Data, type Operation, op, type PutOptions } from "./op";
export type { Entry, Receipt, Result, WatchEvent } from "./results";
export { Session } from "./session";
export { Transaction } from "./transaction";
export { Watch, type WatchOptions } from "./watch";
