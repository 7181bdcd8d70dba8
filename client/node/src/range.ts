// The keys of a scan or a watch, as fields of its request.
import { NotDoneError } from "./errors";
import { type Data, toBytes } from "./op";

// A page token holds one key of at most 4096 bytes.
const CURSOR_LENGTH_MAX = 8192;
export const RANGE_OPTIONS = ["prefix", "begin", "end", "routingKey", "keysOnly"];

export interface RangeOptions {
  prefix?: Data;
  begin?: Data;
  /** The first key that is left out. */
  end?: Data;
  routingKey?: Data;
  keysOnly?: boolean;
}

type Range = Record<"prefix" | "begin" | "end" | "routing_key", Buffer> & { keys_only: boolean };

export function rangeOf({ prefix = "", begin = "", end = "", routingKey = "", keysOnly }: RangeOptions): Range {
  return {
    prefix: toBytes("prefix", prefix),
    begin: toBytes("begin", begin),
    end: toBytes("end", end),
    routing_key: toBytes("routingKey", routingKey),
    keys_only: Boolean(keysOnly),
  };
}

/** Returns the first key behind all that have the prefix. It is empty if there is none. */
function endOf(prefix: Buffer): Buffer {
  let last = prefix.length - 1;
  while (prefix[last] === 0xff) last--;
  return Buffer.from(prefix.subarray(0, last + 1).map((byte, at) => (at === last ? byte + 1 : byte)));
}

/** Nodes take a prefix or bounds, not both. */
export function intersected(range: Range): Range {
  const { prefix } = range;
  if (prefix.length === 0 || range.begin.length + range.end.length === 0) return range;
  const begin = range.begin.compare(prefix) > 0 ? range.begin : prefix;
  const [end = range.end] = [range.end, endOf(prefix)].filter((each) => each.length > 0).sort(Buffer.compare);
  return { ...range, prefix: Buffer.alloc(0), begin, end: end.length > 0 && end.compare(begin) < 0 ? begin : end };
}

/** A cursor comes from the program's own users, so a bad one is no TypeError. */
export function pageTokenOf(cursor: unknown): Buffer {
  const token = Buffer.from(typeof cursor === "string" ? cursor.slice(0, CURSOR_LENGTH_MAX) : "", "base64url");
  if (token.toString("base64url") === (cursor ?? "")) return token;
  const text = "cursor is not that of a page; start the scan again";
  throw Object.assign(new NotDoneError(text, "INVALID_FIELD"), { field: "page_token" });
}
