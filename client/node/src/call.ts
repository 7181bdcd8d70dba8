import { ABORTED_TEXT, type CallOptions, onAbort } from "./abort";
import type { Cluster, KeyspaceInfo, Node, RequestId } from "./cluster";
import { type QuorateError, UnknownOutcomeError } from "./errors";
import { Code, Failure } from "./failure";
import type { Fields, Method } from "./messages";
import { backoff, now, sleep, startTimer } from "./waiting";

// A node has this long for an attempt. Each timeout doubles it, since the node may only be slow.
const ATTEMPT_MS = 2000;
const ATTEMPT_MS_MIN = 500;
// Below this, a silent node would take more than half of the timeout.
const SHORT_TIMEOUT_MS = 2 * ATTEMPT_MS_MIN;
const DOUBLINGS_MAX = 5;
/** A larger request may take long to send, and would hold up the others in a pipeline. */
export const LARGE_BYTES = 256 << 10;
// The node's time ends this much sooner than ours, so that its answer says whether a write was applied.
const ANSWER_MARGIN_MS = 100;
const NODE_MS_MAX = 3_600_000;
// A node may lag behind the creation of a keyspace.
const MISSING_KEYSPACE_RETRIES = 3;
const ID_RENEWALS_MAX = 3;
const REQUEST_BYTES_MAX = 19 << 20;

export type Repeat = (requestId: string) => Promise<unknown>;

export interface CallSpec extends CallOptions {
  keyspace?: string;
  writes?: boolean;
  requestId?: string | null;
  /** How many sequence numbers it needs. */
  ids?: number;
  size?: number;
  /** It may renew or release a lock, so the retry budget does not delay it. */
  isUrgent?: boolean;
  /** It fetches `keyspaceInfo` anew. */
  refreshes?: boolean;
}

function marginOf(timeoutMs: number): number {
  return ANSWER_MARGIN_MS * Math.min(timeoutMs / SHORT_TIMEOUT_MS, 1);
}

/** An attempt without time could only turn "not done" into "unknown". */
export function isWorthTrying(pause: number, deadline: number, timeoutMs: number): boolean {
  return now() + pause + 2 * marginOf(timeoutMs) < deadline;
}

export function requestIdText(id: RequestId): string {
  return `${id.client_id.toString("hex")}-${id.sequence}-${id.cluster_time_us}`;
}

function parseRequestId(text: string): RequestId {
  const [, client, sequence, time] = /^([0-9a-f]{32})-(\d{1,15})-(\d{1,16})$/i.exec(text) ?? [];
  if (!client) throw new TypeError(`requestId must be that of an UnknownOutcomeError, not ${text}`);
  return { client_id: Buffer.from(client, "hex"), sequence: Number(sequence), cluster_time_us: Number(time) };
}

function aborted(): Failure {
  return new Failure(Code.CANCELLED, ABORTED_TEXT, { reason: "ABORTED" });
}

/** What a member of the cluster says explains more than that another node is down or foreign. */
function weight(failure: Failure): number {
  if (failure.is("DEADLINE") && !failure.sent) return 0;
  return failure.isFromNetwork ? 1 : failure.is("WRONG_CLUSTER", "NOT_INITIALISED") ? 2 : 3;
}

/** One call of the program: attempts at one node after another, until it ends as done, not done or unknown. */
export class Call {
  readonly keyspace: string;
  readonly writes: boolean;
  deadline: number;
  node: Node;
  requestId: RequestId | undefined;
  mayBeApplied: boolean;
  /** After an attempt that may be applied. */
  isRepeatable = true;
  isCancelled = false;
  needsKeyspace: boolean;
  keyspaceInfo: KeyspaceInfo | undefined;
  /** The time for the current attempt. */
  ms = 0;
  /** The one that explains most. */
  failure: Failure | undefined;
  interrupt: ((why: Failure) => void) | undefined;
  #silenceTimer: NodeJS.Timeout | undefined;
  /** It answered while `node` was silent. */
  #replacement: Node | undefined;
  #tried: Set<Node> | undefined;
  #failures = 0;
  #misses = 0;
  #timeouts = 0;
  #renewals = 0;

  constructor(
    readonly cluster: Cluster,
    private readonly timeoutMs: number,
    private readonly spec: CallSpec,
  ) {
    cluster.enter();
    this.keyspace = spec.keyspace ?? "";
    this.writes = spec.writes ?? false;
    this.deadline = now() + timeoutMs;
    this.node = cluster.current;
    this.requestId = spec.requestId == null ? undefined : parseRequestId(spec.requestId);
    this.mayBeApplied = this.writes && this.requestId !== undefined;
    this.needsKeyspace = spec.refreshes ?? (this.writes && this.keyspace !== "");
  }

  /** Calls `attempt` with a request header until it throws no Failure. `repeat` is for the error's `retry`. */
  async run<T>(attempt: (header: Fields) => Promise<T>, repeat?: Repeat): Promise<T> {
    const stopListening = onAbort(this.spec.signal, () => this.#abort());
    try {
      for (let pause: number | undefined = 0; ;) {
        try {
          if (pause > 0 && !this.spec.signal?.aborted) await sleep(pause, this);
          const patience = this.#patience();
          const isKnown = !this.spec.refreshes && this.cluster.keyspaces.has(this.keyspace);
          const missing = this.needsKeyspace && !isKnown ? this.keyspace : "";
          const isLarge = (this.spec.size ?? 0) > LARGE_BYTES;
          this.#checkSendable();
          this.#watchForSilence();
          const looksUp = missing !== "" || !this.node.isVerified || isLarge;
          if (looksUp) {
            await this.cluster.lookUp(this.node, missing, patience, this);
            this.#checkSendable();
          }
          const header = this.#header(patience, looksUp);
          if (looksUp || !this.isRepeatable) this.#ignoreSilence();
          const result = await attempt(header);
          if (this.#failures > 0 && this.keyspace && !this.isCancelled)
            this.cluster.moveTo(this.node, "a retry succeeded there");
          if (this.cluster.left.size > 0) this.cluster.left.clear();
          this.cluster.retryBudget.noteSuccess(this.keyspace, this.spec.size ?? 0);
          return result;
        } catch (failure) {
          if (!(failure instanceof Failure)) throw failure;
          this.#ignoreSilence();
          const failed = `${failure.reason} at node ${this.node.address}`;
          pause = this.#pauseAfter(failure);
          if (pause === undefined)
            throw this.errorFor(this.failure ?? failure, this.mayBeApplied, this.requestId, repeat);
          if (!this.cluster.isClosed)
            this.cluster.log("debug", `${failed}; retrying at ${this.node.address} in ${Math.round(pause)} ms`);
        }
      }
    } finally {
      this.#ignoreSilence();
      stopListening?.();
    }
  }

  /** Sends the request of an attempt. */
  send<Response>(method: Method<Response>, request: Fields): Promise<Response> {
    return this.node.call(method, request, this.ms, this);
  }

  /** The next `run` is for other operations. They get a new id, since a partition forgets older ones as it fills. */
  beginPart(size: number): void {
    this.spec.size = size;
    if (this.spec.requestId == null) [this.requestId, this.mayBeApplied] = [undefined, false];
    [this.#failures, this.#misses, this.#renewals, this.failure] = [0, 0, 0, undefined];
    this.#tried = undefined;
  }

  /** The node has served a part of the call, so the next failure gets the shortest pause. */
  noteProgress(): void {
    this.#ignoreSilence();
    [this.#failures, this.#misses, this.failure] = [this.cluster.size, 0, undefined];
    // Those that were down may be back by then.
    this.#tried &&= new Set([...this.#tried].filter((each) => each.isVerified));
    this.cluster.left.clear();
  }

  errorFor(failure: Failure, mayBeApplied: boolean, requestId: RequestId | undefined, repeat?: Repeat): QuorateError {
    const text =
      failure.text + (failure.isTransient && this.#failures > 1 ? ` (${this.#failures} attempts failed)` : "");
    const cause = failure.is("ABORTED") ? { cause: this.spec.signal?.reason } : {};
    if (!mayBeApplied || failure.settles) return Object.assign(failure.toNotDone(text), cause);
    const id = requestId && this.isRepeatable ? requestIdText(requestId) : null;
    const retry = id && repeat && !failure.is("REQUEST_ID_EXPIRED") ? () => repeat(id) : undefined;
    const error = new UnknownOutcomeError(`the write may or may not be applied: ${text}`, failure.reason, id, retry);
    return Object.assign(error, cause);
  }

  #abort(): void {
    this.interrupt?.(aborted());
    // A program that always aborts before an attempt's time has passed would never leave a silent node.
    if (this.cluster.size > 1) void this.cluster.replaceIfSilent(this.node, ATTEMPT_MS_MIN);
  }

  /** Half of a short timeout may be too little for a healthy node, so an attempt is abandoned only for a better one. */
  #watchForSilence(): void {
    if (this.timeoutMs >= SHORT_TIMEOUT_MS || this.cluster.size === 1 || this.#timeouts > 0) return;
    const left = this.deadline - now();
    const timer = startTimer(left / 5, async () => {
      const replacement = await this.cluster.replaceIfSilent(this.node, left / 10);
      if (!replacement || timer !== this.#silenceTimer || !isWorthTrying(0, this.deadline, this.timeoutMs)) return;
      this.#replacement = replacement;
      this.interrupt?.(Failure.ofSilence(this.node.address));
    });
    this.#silenceTimer = timer;
  }

  #ignoreSilence(): void {
    clearTimeout(this.#silenceTimer);
    this.#silenceTimer = undefined;
  }

  #patience(): number {
    const usual = ATTEMPT_MS * 2 ** Math.min(this.#timeouts, DOUBLINGS_MAX);
    if (this.#timeouts > 0 || this.cluster.size === 1) return usual;
    return Math.min(usual, Math.max((this.deadline - now()) / 2, ATTEMPT_MS_MIN)); // a second node must have a chance
  }

  #checkSendable(): void {
    const { size = 0, signal } = this.spec;
    if (signal?.aborted) throw aborted().unsent();
    if (this.cluster.isClosed || this.isCancelled) {
      throw Failure.refusal(Code.CANCELLED, "CLOSED", "the client is closed");
    }
    if (size > REQUEST_BYTES_MAX) {
      const text = `the request has ${size} bytes, more than any node accepts`;
      throw Failure.refusal(Code.INVALID_ARGUMENT, "INVALID_FIELD", text);
    }
    if (now() >= this.deadline) {
      throw Failure.refusal(Code.DEADLINE_EXCEEDED, "DEADLINE", "the timeout passed before the request was sent");
    }
  }

  #header(patience: number, hasAnswered: boolean): Fields {
    const header: Fields = { keyspace: this.keyspace, cluster: this.cluster.id };
    if (this.needsKeyspace) this.#prepareWrite(header);
    // An attempt that cannot be repeated is never abandoned. Nor is one at a node that has just answered: that node
    // keeps to timeout_ms, so a longer wait is for a slow link, and another attempt would begin from nothing.
    const left = Math.min(Math.max(this.deadline - now(), 1), NODE_MS_MAX);
    const forNode = this.isRepeatable ? Math.min(left, patience) : left;
    this.ms = hasAnswered ? left : forNode;
    header.timeout_ms = Math.ceil(Math.max(forNode - ANSWER_MARGIN_MS, 0.75 * forNode));
    return header;
  }

  #prepareWrite(header: Fields): void {
    this.keyspaceInfo = this.cluster.keyspaces.get(this.keyspace);
    if (!this.keyspaceInfo) {
      throw Failure.refusal(Code.NOT_FOUND, "KEYSPACE_NOT_FOUND", `no keyspace is named ${this.keyspace}`);
    }
    // With this, a node refuses the id if the keyspace has since become one that does not deduplicate.
    header.policy_epoch = this.keyspaceInfo.policyEpoch;
    this.isRepeatable = !(this.keyspaceInfo.isQuorum && this.writes);
    if (!this.isRepeatable && this.mayBeApplied) {
      const text = `keyspace ${this.keyspace} has quorum replication, so a write cannot be repeated under its id`;
      throw Failure.refusal(Code.INVALID_ARGUMENT, "NEEDS_RAFT", text);
    }
    if (this.writes && this.isRepeatable) {
      this.requestId ??= this.cluster.newRequestId(this.spec.ids);
      header.request_id = this.requestId;
    }
  }

  /** Chooses the next node, and returns the time to wait for it. Undefined ends the call. */
  #pauseAfter(failure: Failure): number | undefined {
    this.#failures++;
    // A node calls an old id unknown, since it cannot know that this was the first attempt.
    const renews = failure.is("REQUEST_ID_EXPIRED") && !this.mayBeApplied;
    this.mayBeApplied ||= this.writes && failure.mayBeApplied && !renews;
    const staysUnknown = this.mayBeApplied && !this.isRepeatable;
    const isFinal = !(failure.isTransient || renews) || staysUnknown;
    if (isFinal || !this.failure || weight(failure) >= weight(this.failure)) this.failure = failure;
    if (renews) {
      this.requestId = undefined;
      this.node.isVerified = false; // the lookup fetches the cluster's time
      this.#renewals++;
    }
    if (failure.is("KEYSPACE_NOT_FOUND", "STALE_EPOCH") || staysUnknown) this.cluster.keyspaces.delete(this.keyspace);
    if (failure.is("KEYSPACE_NOT_FOUND")) this.#misses++;
    if (failure.code === Code.DEADLINE_EXCEEDED) this.#timeouts++;
    if (failure.anotherNodeMayServe) this.#leaveNode(failure, staysUnknown);
    // The first round over the nodes has no pauses.
    const isEarly = failure.anotherNodeMayServe && this.#misses === 0 && this.#failures < this.cluster.size;
    const round = Math.max(this.#failures - this.cluster.size, this.#misses);
    let pause = Math.max(failure.delayMs, isEarly ? 0 : backoff(round));
    if (isFinal || this.#misses > MISSING_KEYSPACE_RETRIES || this.#renewals > ID_RENEWALS_MAX) return undefined;
    if (failure.is("QUEUE_FULL", "MEMORY_PRESSURE")) pause = this.#pauseForOverload(pause);
    return isWorthTrying(pause, this.deadline, this.timeoutMs) ? pause : undefined;
  }

  /** Neither the node's advice nor the budget ends a call that still has time for an attempt. */
  #pauseForOverload(advised: number): number {
    const owed = this.spec.isUrgent ? 0 : this.cluster.retryBudget.take(this.keyspace, this.spec.size ?? 0);
    const longest = this.deadline - now() - 3 * marginOf(this.timeoutMs);
    return longest > backoff(0) ? Math.min(Math.max(advised, owed), longest) : advised;
  }

  /** A call that stays unknown ends here, so it will not find a better node for the next. */
  #leaveNode(failure: Failure, staysUnknown: boolean): void {
    const failed = this.node;
    const isDown = failure.isFromNetwork || failure.is("SHUTTING_DOWN", "WRONG_CLUSTER", "NOT_INITIALISED");
    this.#tried = (this.#tried ?? new Set<Node>()).add(failed);
    // A region that is cut off must not use up the whole timeout, nor stall a watch at each of its nodes in turn.
    const hasStalled = failure.code === Code.DEADLINE_EXCEEDED || failure.is("TOO_STALE");
    const isLate = this.deadline === Infinity ? hasStalled : this.deadline - now() < (this.timeoutMs * 2) / 3;
    const goesFar = this.#tried.size > 1 && isLate;
    const hint = failure.is("NOT_LEADER") ? failure.detail?.leader?.address : "";
    this.node = this.#replacement ?? this.cluster.after(failed, hint, this.#tried, goesFar);
    this.#replacement = undefined;
    if (isDown) failed.isVerified = false;
    const { current } = this.cluster;
    // Otherwise each call with a short timeout would end before it has left the region.
    const hasStalledTwice = goesFar && hasStalled && this.deadline < Infinity && this.#tried.has(current);
    const leaves = (isDown || staysUnknown) && current === failed;
    if (leaves && (isDown || !this.cluster.leavesRegion(this.node))) {
      this.cluster.left.add(current);
      this.cluster.moveTo(this.node, failure.reason);
    } else if (leaves || hasStalledTwice) {
      void this.cluster.seekRefuge(this.#tried, failure.reason);
    }
  }
}
