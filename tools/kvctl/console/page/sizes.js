// The number of keys and the size of keyspaces.
import { call, messageOf, repeat } from "./api.js";
import { bytes, counted, note, patch, prose } from "./dom.js";

// For each answer a node reads up to 64 MiB.
const SIZES_PAUSE_MS = 60_000;

/** @type {(size: Size, figure: string) => string} */
export const qualified = ({ exact, whole }, figure) => `${whole ? "" : "at least "}${exact ? "" : "about "}${figure}`;

/**
 * An empty name means all keyspaces.
 * @type {(keyspace: string, signal: AbortSignal, show: (sizes: Size[], failure?: string) => void) => void}
 */
export function watchSizes(keyspace, signal, show) {
  repeat(SIZES_PAUSE_MS, signal, () =>
    call("sizes", { keyspace }).then(
      ({ keyspaces }) => show(keyspaces),
      (error) => show([], messageOf(error)),
    ),
  );
}

/** @type {(cache: CacheCounts) => string} */
function cacheText({ budget_bytes, hits, misses, evictions }) {
  const reads = hits + misses;
  const rate = reads ? ` The hit rate of ${counted(reads, "read")} is ${((100 * hits) / reads).toFixed(1)} %.` : "";
  return ` Its budget is ${bytes(budget_bytes)}, and it has evicted ${counted(evictions, "key")}.${rate}`;
}

/** @type {(keyspace: string, signal: AbortSignal) => Element} */
export function sizeLine(keyspace, signal) {
  const line = Object.assign(note("Counting its keys …"), { id: "size" });
  watchSizes(keyspace, signal, ([size], failure) =>
    patch(
      line,
      size
        ? [
            `It holds ${qualified(size, counted(size.keys, "key"))} in ${qualified(size, bytes(size.bytes))}, counting one copy.`,
            !size.exact && " This is an estimate from a sample.",
            !size.whole && " Partitions whose nodes do not answer are left out.",
            size.cache && cacheText(size.cache),
          ]
        : failure && prose(`Its size is unknown: ${failure}`),
    ),
  );
  return line;
}
