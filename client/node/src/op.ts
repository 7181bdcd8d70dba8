import { inspect } from "node:util";
import { type CallOptions, checkSignal } from "./abort";
import { type Fields, toLong } from "./messages";
import { textOf } from "./text";

/** Text is stored as UTF-8, and a number in decimal. */
export type Data = string | Uint8Array | number | bigint;

/** At most one may be set. Null, the version and the value of an absent key, means that the key must be absent. */
export interface Condition {
  ifAbsent?: boolean;
  ifPresent?: boolean;
  ifVersion?: string | null;
  ifValue?: Data | null;
}

export interface PutOptions extends Condition {
  /** Without it, the keyspace's ttl applies. With Infinity, the key never expires. */
  ttlMs?: number;
  /** Quorum keyspaces: that of the read whose values this write replaces. */
  context?: Uint8Array;
}

/** It can be used any number of times. */
export interface Operation {
  readonly kind: "get" | "put" | "delete" | "increment" | "touch" | "check";
  readonly key: Buffer;
  readonly writes: boolean;
  readonly size: number;
  /** Those of its request. */
  readonly fields: Record<string, unknown>;
}

const TTL_MS_MAX = 3_155_760_000_000;
const CONDITIONS = ["ifAbsent", "ifPresent", "ifVersion", "ifValue"];
const PUT_OPTIONS = [...CONDITIONS, "ttlMs", "context"];

/** A misspelt option must not silently drop a ttl or a condition. */
export function checkOptions(options: object, known: readonly string[]): void {
  if (typeof options !== "object" || options === null)
    throw new TypeError(`options must be an object, not ${inspect(options)}`);
  checkSignal(options);
  for (const name in options) {
    if (!known.includes(name)) throw new TypeError(`there is no option ${name}; there are ${known.join(", ")}`);
  }
}

/** For calls that have no other option. */
export function signalIn(options: CallOptions = {}): AbortSignal | undefined {
  checkOptions(options, ["signal"]);
  return options.signal;
}

export function definedIn<Options extends object>(options: Options): Options {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as Options;
}

export function checkCount(what: string, count: number): number {
  if (Number.isSafeInteger(count) && count > 0) return count;
  throw new RangeError(`${what} must be a whole number above 0, not ${inspect(count)}`);
}

/** Text and bytes are iterable too, but deleteMany("ab") must not delete "a" and "b". */
export function toList<T>(what: string, items: Iterable<T>): T[] {
  if (typeof items === "object" && items?.[Symbol.iterator] && !ArrayBuffer.isView(items)) return [...items];
  throw new TypeError(`${what} must be an array or another iterable, not ${inspect(items, { depth: 0 })}`);
}

export function toPairs<Pair>(what: string, pairs: Iterable<Pair>): Pair[] {
  const listed = toList(what, pairs);
  const wrong = listed.findIndex((pair) => !Array.isArray(pair) || pair.length < 2);
  if (wrong >= 0) throw new TypeError(`${what}[${wrong}] must be an array of two elements`);
  return listed;
}

export function toJson(value: unknown): string {
  try {
    const text = JSON.stringify(value);
    if (text !== undefined) return text;
  } catch (cause) {
    throw new TypeError(`value cannot be written as JSON: ${(cause as Error).message}`, { cause });
  }
  throw new TypeError(`value cannot be written as JSON: it is ${inspect(value)}`);
}

export function fromJson<T>(key: Data, value: Buffer | null): T | null {
  try {
    const text = textOf(toBytes("key", key), value);
    return text === null ? null : JSON.parse(text);
  } catch (cause) {
    throw new SyntaxError(`the value of the key ${inspect(key)} is not JSON`, { cause });
  }
}

export function checkOperation(operation: Operation): Operation {
  if (!operation?.fields)
    throw new TypeError(`an operation must come from op, such as op.put(), not ${inspect(operation)}`);
  return operation;
}

/** Returns a copy, since a retry must send the same bytes. */
export function toBytes(what: string, data: Data): Buffer {
  if (typeof data === "string" && !data.isWellFormed()) {
    throw new TypeError(`${what} has half of a surrogate pair, which UTF-8 cannot hold; toWellFormed() replaces it`);
  }
  if (typeof data === "string" || data instanceof Uint8Array) return Buffer.from(data);
  if (typeof data === "bigint" || Number.isFinite(data)) return Buffer.from(String(data));
  throw new TypeError(`${what} must be a string, a Buffer or a number, not ${inspect(data)}`);
}

/** Nodes take 0 for "never", so a time that has run out must not become that. */
export function toMs(what: string, ms: number): number {
  if (ms === Infinity) return 0;
  if (typeof ms !== "number" || !(ms > 0 && ms <= TTL_MS_MAX)) {
    throw new RangeError(`${what} must be a number above 0 and at most 100 years, not ${inspect(ms)}`);
  }
  return Math.ceil(ms);
}

function conditionOf(options: Condition): Fields | undefined {
  const tests: Fields[] = [];
  if (options.ifAbsent) tests.push({ if_absent: true });
  if (options.ifPresent) tests.push({ if_present: true });
  if ("ifVersion" in options) {
    const version = options.ifVersion;
    if (version !== null && !(typeof version === "string" && /^[0-9a-f]{32}$/i.test(version))) {
      throw new TypeError(`ifVersion must be 32 hexadecimal digits or null, not ${inspect(version)}`);
    }
    tests.push(version === null ? { if_absent: true } : { if_version: Buffer.from(version, "hex") });
  }
  if ("ifValue" in options) {
    const value = options.ifValue as Data | null;
    tests.push(value === null ? { if_absent: true } : { if_value: toBytes("ifValue", value) });
  }
  if (tests.length > 1) throw new TypeError("an operation takes at most one condition");
  return tests[0];
}

function operation(kind: Operation["kind"], name: Data, fields: Fields, options: PutOptions = {}): Operation {
  const key = toBytes("key", name);
  const condition = conditionOf(options);
  fields.key = key;
  if (condition) fields.condition = condition;
  if (options.ttlMs !== undefined) fields.ttl_ms = toMs("ttlMs", options.ttlMs);
  if (options.context !== undefined) fields.context = toBytes("context", options.context);
  const length = (bytes: unknown): number => (bytes as Buffer | undefined)?.length ?? 0;
  return {
    kind,
    key,
    writes: kind !== "get" && kind !== "check",
    size: key.length + length(fields.value) + length(condition?.if_value),
    fields,
  };
}

/** Operations for batches, transactions and Keyspace.execute. Keyspace documents their arguments. */
export const op = {
  get(key: Data, options?: never): Operation {
    const [name] = Object.keys(options ?? {});
    if (name !== undefined) throw new TypeError(`a get has no option ${name}; use Keyspace.withOptions`);
    return operation("get", key, {});
  },

  put(key: Data, value: Data, options: PutOptions = {}): Operation {
    checkOptions(options, PUT_OPTIONS);
    return operation("put", key, { value: toBytes("value", value) }, options);
  },

  delete(key: Data, options: Omit<PutOptions, "ttlMs" | "ifAbsent"> = {}): Operation {
    checkOptions(options, [...CONDITIONS, "context"]);
    return operation("delete", key, {}, options);
  },

  increment(key: Data, delta: number | bigint = 1, options: Pick<PutOptions, "ttlMs"> = {}): Operation {
    checkOptions(options, ["ttlMs"]);
    if (typeof delta === "bigint" ? BigInt.asIntN(64, delta) !== delta : !Number.isSafeInteger(delta)) {
      throw new RangeError(`delta must be a safe integer or a signed 64-bit bigint, not ${inspect(delta)}`);
    }
    return operation("increment", key, { delta: toLong(BigInt(delta)) }, options);
  },

  touch(key: Data, options: Omit<PutOptions, "context" | "ifAbsent"> = {}): Operation {
    checkOptions(options, [...CONDITIONS, "ttlMs"]);
    return operation("touch", key, {}, options);
  },

  /** Fails its atomic batch or transaction unless the condition holds, and writes nothing. */
  check(key: Data, condition: Condition): Operation {
    checkOptions(condition, CONDITIONS);
    return operation("check", key, {}, condition);
  },
};
