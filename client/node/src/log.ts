import { debuglog } from "node:util";

const LEVELS = ["debug", "info", "warn"] as const;
const debug = debuglog("quorate");

type Level = (typeof LEVELS)[number];
/** Such as `console` or pino's. It hears of retries (debug), moves (info), lost locks and unknown regions (warn). */
export type Logger = Record<Level, (message: string) => unknown>;
/** A message must hold no value and no token. */
export type Log = (level: Level, message: string) => void;

export function logTo(logger: Logger | undefined): Log {
  if (logger !== undefined && LEVELS.some((level) => typeof logger?.[level] !== "function")) {
    throw new TypeError(`logger must have the methods ${LEVELS.join(", ")}, as console has`);
  }
  return (level, message) => {
    debug("%s", message);
    try {
      logger?.[level](`quorate: ${message}`);
    } catch {
      // Its error would hide the outcome of a write.
    }
  };
}
