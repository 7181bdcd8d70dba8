// What the page uses of kvctl's answers (console_calls.cc, redis_browser.cc, demo/lab.cc) and of Chart.js.
type Health = "healthy" | "degraded" | "unavailable";
type Basis = "no data" | "predicted" | "measured" | "guaranteed";
type Percentiles = { p50: number | null; p99: number | null; max: number | null } | null;

interface Rates {
  keyspace: string;
  reads_per_second: number;
  writes_per_second: number;
  share: number;
}
interface KeyspaceLoad extends Rates {
  failures_per_second: number;
  read_ms: Percentiles;
  write_ms: Percentiles;
  keys_withheld: boolean;
}
interface ClusterNode {
  id: number;
  address: string;
  peer_address: string;
  http_address: string;
  zone: string;
  state: string;
  alive: boolean;
  ready: boolean;
  removed: boolean;
  not_ready_reason: string;
  replicas: number;
  leaders: number;
  requests_per_second: number | null;
  errors_per_second: number | null;
  clock_offset_ms: number | null;
  leads_meta: boolean;
  hints: number;
  disk_total_bytes: number;
  memory_bytes: number;
  disk_bytes: number;
  disk_free_bytes: number;
  uptime: string;
  version: string;
  unheard: number[];
}
interface Keyspace {
  name: string;
  replication: string;
  routing: string;
  replicas: number;
  partitions: number;
  backups: number;
  changing: boolean;
  pacelc: string;
  during_partition: string;
  read_cost: string;
  write_cost: string;
  survives: string;
  expiry?: string;
  eviction?: string;
  changes?: string;
}
interface Partition {
  replicas: number[];
  coming: number[];
  leader: number;
}
interface Setting {
  name: string;
  flag: string;
  help: string;
  value: string;
  choices: string[];
}
interface Cluster {
  cluster_id: string;
  health: Health;
  headline: string;
  findings: { health: Health; message: string }[];
  nodes: ClusterNode[];
  keyspaces: Keyspace[];
  partitions: Partition[];
  meta_nodes: number[];
  node: {
    peers: { id: number; alive: boolean; relay: number }[];
    replicas: { keyspace: string; partition: number; leads: boolean; fault: string }[];
  };
  totals: KeyspaceLoad[];
  tasks: { text: string; waits: boolean; waits_for: string; stuck: boolean }[];
  load: {
    silent: number[];
    keyspaces: KeyspaceLoad[];
    partitions: (Rates & { partition: number })[];
    keys: (Rates & { key: string; key_b64: string; truncated: boolean })[];
  };
  settings_form: Setting[];
  has_lab?: boolean;
  lab?: Answers["lab"];
}
interface Latency {
  basis: Basis;
  p50_ms: number | null;
  p99_ms: number | null;
}
interface Candidate {
  flags: string;
  values: Record<string, string>;
  present: boolean;
  chosen: boolean;
  pacelc: string;
  read: Latency;
  write: Latency;
  stale: { basis: Basis; probability: number | null; below: boolean };
}
interface Size {
  name: string;
  keys: number;
  bytes: number;
  exact: boolean;
  whole: boolean;
  cache?: CacheCounts;
}
interface CacheCounts {
  budget_bytes: number;
  hits: number;
  misses: number;
  evictions: number;
}
interface Value {
  text: string;
  size: string;
  binary: boolean;
  cut: boolean;
  cut_json: boolean;
}
interface Entry {
  key_b64: string;
  version: string;
  ttl: string;
  values: Value[];
}
interface RedisEntry {
  key_b64: string;
  type: "string" | "hash" | "list" | "set" | "zset" | "stream";
  /** The bytes of a string, or the elements of a collection. */
  size: number;
  ttl: string;
}
interface LabStream {
  done: number;
  failed: number;
  latency_ms: number;
  /** Of those done, the share that took as long as a round trip over a slow link. */
  slow_share: number;
  stale_ms: number;
}
interface LabClient {
  reads: LabStream;
  writes: LabStream;
}
interface LabNode {
  id: number;
  zone: string;
  killed: boolean;
  cut_off: boolean;
  slow: boolean;
  clients: LabClient[];
}
interface Answers {
  cluster: Cluster;
  tuning: {
    staleness: {
      summary: string;
      basis: Basis;
      curve: { after_ms: number; lower: number; estimate: number; upper: number }[];
      replicas: { node: number | null; delay_ms: Percentiles }[];
    };
    tuning: { advice: string; writes: number; settings: Candidate[] };
  };
  sizes: { keyspaces: Size[] };
  scan: { entries: Entry[]; next_page_token: string; receipt: string };
  get: Entry & { receipt: string };
  redis_scan: { entries: RedisEntry[]; next_page_token: string };
  redis_get: RedisEntry & { value?: Value };
  redis_rows: { rows: Value[][]; next_page_token: string };
  alter: { changed: boolean; gained: string[]; lost: string[]; pacelc: string; from: string };
  lab: {
    keyspaces: string[];
    /** The PACELC classes with which the keyspaces were created. */
    classes: string[];
    nodes: LabNode[];
    delay_ms: number;
    trouble: string;
    experiment: string;
    begun: boolean;
    settled: boolean;
  };
}

type Content = Node | string | number | null | undefined | false | Content[];
/** One page of the console. `request` says what it needs of the call `cluster`, whose answers `update` gets. */
interface View {
  title: string;
  content: Content;
  request?(): { keyspace?: string; details?: boolean; node?: number };
  update?(cluster: Cluster): void;
  /** Gets what follows the name in the address, which can change while the view stays. */
  open?(path: string): void;
}
/** `next` is the token of the following page, or empty. */
type Page = { content: Content; next: string; remark?: string };
type Pager = { element: Element; form: Element; restart(): void };
/** What a key browser shows of one key. */
type Shown = { facts: [string, Content][]; content: Content };
/** A prediction for one keyspace. `holds` gets its clients at the nodes that the fault hits, and at the rest. */
interface Claim {
  expect: string;
  why: string;
  holds(hit: LabClient[], rest: LabClient[], allOfOrders: LabClient[]): boolean;
}
interface Experiment {
  name: string;
  question: string;
  setup: string;
  fault: "cut" | "slow" | "fast" | "kill";
  hits(node: LabNode): boolean;
  claims: Record<string, Claim>;
}

declare class Chart {
  constructor(canvas: Element, configuration: object);
  data: object;
  options: object;
  update(): void;
  destroy(): void;
  static defaults: { color: string; borderColor: string; font: { family: string } };
}
