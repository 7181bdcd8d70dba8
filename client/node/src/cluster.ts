import { randomBytes } from "node:crypto";
import { Connection } from "./connection";
import type { Credentials } from "./credentials";
import { Code, Failure, type Interruptible } from "./failure";
import type { Log } from "./log";
import { type ClusterState, type KeyspaceState, type Long, METHODS, toLong, toNumber, words } from "./messages";
import { Nearest, shuffled } from "./nearest";
import { IDLE_MS, Pipeline } from "./pipeline";
import { probe } from "./probe";
import { RetryBudget } from "./retry_budget";
import { now, Signal } from "./waiting";

const REFRESH_MS = 60_000;
const REFRESH_TIMEOUT_MS = 2000;
// A node puts several writes into one log entry only if the times of their ids are equal.
const ID_TIME_STEP_US = 4000;
const REPLICATION_QUORUM = 2;
const ROUTING_WHOLE = 2;
const BROKEN_OFF = /ECONNRESET|EPIPE|Failed to connect|Connection dropped|SSL|certificate/;

export interface RequestId {
  client_id: Buffer;
  sequence: number;
  cluster_time_us: number;
}

export interface KeyspaceInfo {
  isQuorum: boolean;
  isCache: boolean;
  /** The owners that a read needs to see every acknowledged write. With "all", a scan also waits for hints. */
  freshQuorum: number | "each" | "all";
  routesByTag: boolean;
  policyEpoch: Long;
}

export class Node extends Connection {
  /** A second connection for probes, which would otherwise wait behind a large answer. */
  spare: Node | undefined;
  /**
   * It has named its cluster, and has not failed since. Nothing else is sent to a node before that, so that a dead one
   * leaves no write unknown.
   */
  isVerified = false;
  /** The requests for its cluster state that are under way, by keyspace. */
  readonly lookups = new Map<string, { done: Signal; failure?: unknown }>();
  #pipeline: Pipeline | undefined;
  #usedAt = -Infinity;

  /** Returns nothing for an operation that comes alone: it is faster as a call of its own. */
  sharedPipeline(): Pipeline | undefined {
    const isAlone = now() > this.#usedAt + IDLE_MS;
    this.#usedAt = now();
    if (!this.#pipeline?.isUsable()) this.#pipeline = isAlone ? undefined : new Pipeline(this);
    return this.#pipeline;
  }
}

function ownersIn(quorum: number, replicas: number): number {
  const word = words("QuorumSize").get(quorum) ?? "quorum";
  return word === "all" ? replicas : word === "quorum" ? Math.floor(replicas / 2) + 1 : quorum;
}

/** What a client knows of its cluster. All calls go to `current`, until it fails or a nearer node answers. */
export class Cluster {
  current: Node;
  id: Long | undefined;
  isClosed = false;
  openWatches = 0;
  readonly retryBudget = new RetryBudget();
  /** Those that it writes. */
  readonly keyspaces = new Map<string, KeyspaceInfo>();
  readonly onClose = new Set<() => void>();
  /** Those that failed as `current` since a call last succeeded. */
  readonly left = new Set<Node>();
  readonly #nearest: Nearest;
  readonly #nodes = new Map<string, Node>();
  readonly #clientId = randomBytes(16);
  #name: string | undefined;
  #seeksRefuge = false;
  /** Searches skip these until all nodes have had their turn. */
  readonly #noRefuges = new Set<Node>();
  #epoch = 0;
  #refreshAt = now() + REFRESH_MS;
  #sequence = 0;
  // Of the local clock; it only grows.
  #timeAheadUs = -Infinity;

  constructor(
    private readonly endpoints: string[],
    private readonly credentials: Credentials,
    private readonly discover: boolean,
    private readonly region: string,
    readonly log: Log,
  ) {
    this.#nearest = new Nearest(region, {
      probe: (address) => probe(address, credentials, this),
      move: (from, to) => this.#moveIfReady(from, to, "it is nearer"),
    });
    this.#add(endpoints);
    this.current = this.after();
  }

  get size(): number {
    return this.#nodes.size;
  }

  /** Every call begins with this. */
  enter(): void {
    void this.#nearest.searchIfDue(this.current.address);
    if (now() < this.#refreshAt) return;
    this.#refreshAt = now() + REFRESH_MS;
    this.#startLookup(this.current, "", REFRESH_TIMEOUT_MS);
  }

  /**
   * Returns the node to try next: the one at `hint` if it is known, or else the nearest that has not failed. It empties
   * `tried` once that has all nodes.
   */
  after(node?: Node, hint = "", tried = new Set<Node>(), goesFar = false): Node {
    const [hinted, order] = [this.#nodes.get(hint), [...this.#nodes.values()]];
    if (hinted && hinted !== node) return hinted;
    for (const failed of [tried, this.left]) if (order.every((each) => failed.has(each))) failed.clear();
    const start = order.indexOf(node as Node) + 1;
    const wishes: ((each: Node) => boolean)[] = [
      (each) => each !== node,
      (each) => !tried.has(each),
      (each) => !this.left.has(each),
      ...this.#nearest.preferred().map((near) => (each: Node) => near.has(each.address) !== goesFar),
    ];
    const ring = [...order.slice(start), ...order.slice(0, start)];
    return wishes.reduce((nodes, wish) => (nodes.some(wish) ? nodes.filter(wish) : nodes), ring)[0] as Node;
  }

  /** Later calls begin at this node. */
  moveTo(node: Node, reason: string): void {
    const left = this.current;
    this.current = node;
    if (left !== node && !this.isClosed)
      this.log("info", `leaving node ${left.address} for ${node.address}: ${reason}`);
  }

  leavesRegion(to: Node): boolean {
    const [local] = this.#nearest.preferred();
    return local.has(this.current.address) && !local.has(to.address);
  }

  /**
   * Moves to a far node, but only once that is known to be ready. `current` still answers, and may serve other calls,
   * which must not wait at a node behind a cut.
   */
  async seekRefuge(tried: Set<Node>, reason: string): Promise<void> {
    if (this.#seeksRefuge || this.isClosed) return;
    this.#seeksRefuge = true;
    const [from, skipped] = [this.current, this.#noRefuges];
    // A far node may have failed only because the call's time ran out there.
    if (skipped.size === 0) for (const each of tried) if (!this.leavesRegion(each)) skipped.add(each);
    const to = this.after(from, "", skipped.add(from), true);
    if (to !== from && (await this.#moveIfReady(from.address, to.address, reason))) skipped.clear();
    else skipped.add(to);
    this.#seeksRefuge = false;
  }

  /**
   * Tells a silent node from a slow cluster or link. It asks `node` for its state, and after `graceMs` two others.
   * If one of those answers, and `node` does not soon after, it returns that one. Later calls begin there.
   */
  async replaceIfSilent(node: Node, graceMs: number): Promise<Node | undefined> {
    if (this.isClosed) return undefined;
    node.spare ??= new Node(node.address, this.credentials);
    const own = this.#startLookup(node.spare, "", REFRESH_TIMEOUT_MS);
    const answersIn = async (ms: number): Promise<boolean> => (await own.done.waitFor(ms)) && !own.failure;
    if (await answersIn(graceMs)) return undefined;
    const [began, next] = [now(), this.after(node)];
    // The second is a far one, since the whole region may be silent.
    const asked = [next, this.after(next, "", new Set([node]), true)].map((each) =>
      this.lookUp(each, "", REFRESH_TIMEOUT_MS, { deadline: Infinity }).then(() => each),
    );
    const first = await Promise.any(asked).catch(() => node);
    if (first === node || (await answersIn(Math.min(now() - began, graceMs)))) return undefined;
    node.isVerified = false;
    if (this.current === node) this.moveTo(first, "it is silent");
    return first;
  }

  /** Reserves `count` sequence numbers, and returns the first. */
  newRequestId(count = 1): RequestId {
    this.#sequence += count;
    const time = Math.floor((now() * 1000 + this.#timeAheadUs) / ID_TIME_STEP_US) * ID_TIME_STEP_US;
    return { client_id: this.#clientId, sequence: this.#sequence - count + 1, cluster_time_us: time };
  }

  /** Verifies the node, and learns the keyspace if it exists. Concurrent calls share one request. */
  async lookUp(node: Node, keyspace: string, ms: number, caller: Interruptible & { deadline: number }): Promise<void> {
    const lookup = this.#startLookup(node, keyspace, ms);
    if (!(await lookup.done.waitFor(Math.min(ms, caller.deadline - now()), caller))) {
      throw Failure.ofSilence(node.address).unsent();
    }
    if (lookup.failure) throw lookup.failure instanceof Failure ? lookup.failure.unsent() : lookup.failure;
  }

  remember({ name, policy, policy_epoch, change }: KeyspaceState): void {
    const [isQuorum, routesByTag] = [policy.replication === REPLICATION_QUORUM, policy.routing !== ROUTING_WHOLE];
    const { write_quorum, replicas } = policy;
    const policies = [policy, change?.from ?? policy];
    const written = Math.min(...policies.map((each) => ownersIn(each.write_quorum, replicas)));
    const mayHaveHints = policies.some((each) => words("OnPartition").get(each.on_partition) === "sloppy");
    const isRegional = ["local", "each"].includes(words("QuorumSize").get(write_quorum) ?? "");
    const freshQuorum = isRegional ? "each" : mayHaveHints ? "all" : replicas + 1 - written;
    const isCache = Boolean(policy.evict);
    this.keyspaces.set(name, { isQuorum, isCache, freshQuorum, routesByTag, policyEpoch: policy_epoch });
  }

  close(): void {
    this.isClosed = true;
    for (const end of this.onClose) end();
    for (const node of [...this.#nodes.values(), this.current]) {
      node.close();
      node.spare?.close();
    }
  }

  async #moveIfReady(from: string, to: string, reason: string): Promise<boolean> {
    const node = this.#nodes.get(to);
    if (!node) return false;
    const lookup = this.#startLookup(node, "", REFRESH_TIMEOUT_MS); // so no call waits for the connection
    await lookup.done.waitFor(Infinity);
    if (lookup.failure) return false;
    // A node that is cut off from its cluster still answers a lookup.
    const health = await node.call(METHODS.checkHealth, {}, REFRESH_TIMEOUT_MS).catch(() => undefined);
    if (!health?.isServing || this.current.address !== from) return false;
    this.moveTo(node, reason);
    return true;
  }

  #add(addresses: string[]): void {
    for (const address of shuffled(addresses)) {
      if (!this.#nodes.has(address)) this.#nodes.set(address, new Node(address, this.credentials));
    }
  }

  #startLookup(node: Node, keyspace: string, ms: number): { done: Signal; failure?: unknown } {
    const lookup = node.lookups.get(keyspace) ?? { done: new Signal() };
    if (node.lookups.has(keyspace)) return lookup;
    node.lookups.set(keyspace, lookup);
    node.reloadCertificates();
    void node
      .call(METHODS.getClusterState, { named_only: true, keyspaces: keyspace ? [keyspace] : [] }, ms)
      .then((state) => this.#learn(node, state))
      .catch((failure) => {
        lookup.failure = failure;
        if (failure.isFromNetwork && BROKEN_OFF.test(failure.text)) failure.text += `; ${this.credentials.hint()}`;
      })
      .finally(() => {
        node.lookups.delete(keyspace);
        lookup.done.set();
      });
    return lookup;
  }

  #learn(node: Node, state: ClusterState): void {
    this.#name ??= state.cluster_id;
    if (this.#name !== state.cluster_id) {
      const text = `node ${node.address}: it belongs to cluster ${state.cluster_id}, and this client to ${this.#name}`;
      throw Failure.refusal(Code.FAILED_PRECONDITION, "WRONG_CLUSTER", text);
    }
    this.credentials.cluster ??= state.cluster_id.slice(0, 16);
    this.id ??= toLong(BigInt(`0x${state.cluster_id.slice(0, 16)}`));
    this.#timeAheadUs = Math.max(this.#timeAheadUs, toNumber(state.cluster_time_us) - now() * 1000);
    for (const keyspace of state.keyspaces) this.remember(keyspace);
    if (toNumber(state.epoch) > this.#epoch && !this.isClosed) {
      const present = state.nodes.filter((each) => !each.removed);
      const regions = new Map(present.map((each) => [each.address, each.zone.split("/")[0]]));
      if (this.#epoch === 0 && this.region && ![...regions.values()].includes(this.region))
        this.log("warn", `no node is in region '${this.region}', so the client prefers the fastest`);
      this.#epoch = toNumber(state.epoch);
      const members = this.discover ? [...regions.keys()] : [];
      for (const [address, known] of this.#nodes) {
        if (this.endpoints.includes(address) || members.includes(address)) continue;
        known.disconnect();
        known.spare?.disconnect();
        this.#nodes.delete(address);
      }
      this.#add(members);
      this.#nearest.learn(new Map([...this.#nodes.keys()].map((address) => [address, regions.get(address) ?? ""])));
      void this.#nearest.searchIfDue(this.current.address);
    }
    node.isVerified = true;
  }
}
