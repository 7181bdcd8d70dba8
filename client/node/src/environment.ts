import { Client, CONNECT_OPTIONS, type ConnectOptions } from "./client";
import type { CredentialOptions } from "./credentials";
import { checkOptions, definedIn } from "./op";

const UNITS: [names: string, ms: number][] = [
  ["w|wks?|weeks?", 604_800_000],
  ["d|days?", 86_400_000],
  ["h|hrs?|hours?", 3_600_000],
  ["m|mins?|minutes?", 60_000],
  ["s|secs?|seconds?", 1000],
  ["ms|msecs?|milliseconds?", 1],
  ["us|usecs?|microseconds?", 1e-3],
  ["ns|nsecs?|nanoseconds?", 1e-6],
];
const DURATION = new RegExp(`^${UNITS.map(([names]) => `(?:([\\d.]+) *(?:${names}) *)?`).join("")}$`);

type Variables = Record<string, string | undefined>;

export interface EnvOptions extends ConnectOptions {
  endpoints?: string | readonly string[];
  /** The default is process.env. */
  env?: Variables;
}

function timeoutIn({ KVCTL_TIMEOUT: text }: Variables): number | undefined {
  if (!text) return undefined;
  const counts = DURATION.exec(/^[\d.]+$/.test(text) ? `${text}s` : text);
  const ms = UNITS.reduce((sum, [, unit], at) => sum + unit * Number(counts?.[at + 1] ?? 0), 0);
  if (!(ms > 0)) throw new RangeError(`KVCTL_TIMEOUT must be a time such as 5s, 250ms or 1m, not '${text}'`);
  return ms;
}

function credentialsIn(env: Variables, given: CredentialOptions): CredentialOptions {
  if (env.KVCTL_CACERT === "none" && !given.caFile) return {};
  // Nodes prefer a token to a certificate, so the variable would win over either option.
  const hasToken = env.KVCTL_TOKEN_FILE !== "none" && !given.token && !given.certFile;
  return {
    caFile: env.KVCTL_CACERT || undefined,
    certFile: env.KVCTL_CERT || undefined,
    keyFile: env.KVCTL_KEY || undefined,
    tokenFile: (hasToken && env.KVCTL_TOKEN_FILE) || undefined,
  };
}

/**
 * Connects with kvctl's variables: KVCTL_ENDPOINTS, which is required, KVCTL_TIMEOUT, KVCTL_CACERT, KVCTL_CERT,
 * KVCTL_KEY, KVCTL_TOKEN_FILE and KVCTL_REGION. Options win over them.
 */
export function connectFromEnv(options: EnvOptions = {}): Client {
  checkOptions(options, [...CONNECT_OPTIONS, "endpoints", "env"]);
  const { env = process.env, endpoints = env.KVCTL_ENDPOINTS, ...given } = definedIn(options);
  if (!endpoints) throw new TypeError("KVCTL_ENDPOINTS is not set; it takes HOST:PORT of one or more nodes");
  return new Client(endpoints, {
    ...credentialsIn(env, given),
    region: env.KVCTL_REGION,
    ...given,
    timeoutMs: given.timeoutMs ?? timeoutIn(env),
  });
}
