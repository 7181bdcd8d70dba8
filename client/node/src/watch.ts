import { abortedError, type CallOptions } from "./abort";
import { Call } from "./call";
import type { Cluster } from "./cluster";
import { NotDoneError } from "./errors";
import { Code, Failure } from "./failure";
import { type Fields, toBuffer, type WatchResponse } from "./messages";
import type { Data } from "./op";
import type { RangeOptions } from "./range";
import { eventsOf, type WatchEvent } from "./results";
import { now, Signal, startTimer } from "./waiting";

// A node sends a message every 5 s, so two are missing.
const SILENCE_MS_MAX = 12_000;
// Then it may be the node that is cut off, not the partition that is down.
const STALL_MS_MAX = 10_000;
// A connection carries 1024 calls, and others would wait behind the watches for ever.
const WATCHES_MAX = 900;

/** Without a key, a prefix, a range or a routing key, the whole keyspace is watched. */
export interface WatchOptions extends RangeOptions, CallOptions {
  key?: Data;
  /** Skips the current state. */
  fromNow?: boolean;
  resumeToken?: Uint8Array;
  /** If changes are missing, the watch fails with CHANGES_GONE instead of sending "reset". */
  failOnGap?: boolean;
}

/**
 * An iterator of events, for one reader at a time. It ends when it is closed, and throws NotDoneError on a failure that
 * no retry can cure. Once it has started, it waits out any outage, and resumes at any node.
 */
export class Watch implements AsyncIterable<WatchEvent> {
  /** Starts a later watch of the same keys behind the events returned so far. A few may come again. */
  resumeToken: Buffer;
  /** The partitions whose changes are delayed, as of the last message. */
  stalledPartitions: number[] = [];
  /**
   * False while changes may be held up: no node serves the watch, or a partition is stalled. Only a watch that is being
   * read notices that.
   */
  isServed = false;
  readonly #newCall: () => Call;
  readonly #request: Fields;
  readonly #signal: AbortSignal | undefined;
  // The next one is last.
  #events: WatchEvent[] = [];
  #awaitsReady: boolean;
  #hasStarted = false;
  #isClosed = false;
  #error: unknown;
  #call: Call | undefined;
  #changed = new Signal();
  #stream: { cancel(): void; readOn(): void } | undefined;

  /** @internal */
  constructor(cluster: Cluster, keyspace: string, request: Fields, timeoutMs: number, signal?: AbortSignal) {
    this.#signal = signal;
    this.#newCall = () => new Call(cluster, timeoutMs, { keyspace, signal });
    this.#request = request;
    this.resumeToken = request.resume_token as Buffer;
    this.#awaitsReady = Boolean(request.from_now) && this.resumeToken.length === 0;
  }

  /** Waits until a node serves the watch. With fromNow, every write that starts later is delivered. */
  async start(): Promise<this> {
    await this.#until(() => this.#hasStarted && !this.#awaitsReady, Infinity);
    return this;
  }

  /** Returns the next event, or null if the time passes or the watch is closed. */
  async next(timeoutMs = Infinity): Promise<WatchEvent | null> {
    if (typeof (timeoutMs ?? 0) !== "number")
      throw new TypeError("timeoutMs must be a number; a signal is an option of the watch");
    if (!(await this.#until(() => this.#events.length > 0, now() + timeoutMs))) return null;
    const event = this.#events.pop() ?? null;
    if (this.#events.length === 0) {
      this.resumeToken = this.#request.resume_token as Buffer;
      this.#stream?.readOn();
      this.#notify();
    }
    return event;
  }

  close(): void {
    this.#isClosed = true;
    if (this.#call) this.#call.isCancelled = true;
    this.#stream?.cancel();
    this.#notify();
  }

  /** Leaving the loop closes the watch. */
  async *[Symbol.asyncIterator](): AsyncIterator<WatchEvent> {
    try {
      for (let event = await this.next(); event; event = await this.next()) yield event;
    } finally {
      this.close();
    }
  }

  async #until(isMet: () => boolean, deadline: number): Promise<boolean> {
    if (!this.#call && !this.#isClosed) void this.#run();
    while (!this.#isClosed && (this.#signal?.aborted || !isMet())) {
      if (this.#signal?.aborted) throw abortedError(this.#signal);
      if (this.#error) throw this.#error;
      if (!(await this.#changed.waitFor(deadline - now()))) return false;
    }
    return !this.#isClosed;
  }

  #notify(): void {
    this.#changed.set();
    this.#changed = new Signal();
  }

  async #run(): Promise<void> {
    const call = this.#newCall();
    this.#call = call;
    try {
      if (++call.cluster.openWatches > WATCHES_MAX) {
        throw new NotDoneError(`a client may have ${WATCHES_MAX} open watches; use another`, "QUEUE_FULL");
      }
      await call.run(async ({ timeout_ms: _, ...header }) => {
        call.interrupt = () => this.#notify();
        // It reads at most one message ahead of the program.
        await this.#until(() => this.#events.length === 0, Infinity);
        if (this.#signal?.aborted) throw abortedError(this.#signal);
        if (!this.#isClosed) await this.#read(call, header);
      });
    } catch (error) {
      this.#error = error;
    }
    call.cluster.openWatches--;
    this.#notify();
  }

  /** Throws the Failure that ended the stream, unless the watch was closed. */
  #read(call: Call, header: Fields): Promise<void> {
    return new Promise((resolve, reject) => {
      let stalledAt = Infinity;
      let timer: NodeJS.Timeout | undefined;
      let hasEnded = false;
      const end = (why?: Failure): void => {
        if (hasEnded) return;
        hasEnded = true;
        this.isServed = false;
        clearTimeout(timer);
        this.#stream = undefined;
        stream.cancel();
        if (why) reject(why);
        else resolve();
      };
      const readOn = (silenceMsMax = SILENCE_MS_MAX): void => {
        const silence = new Failure(Code.DEADLINE_EXCEEDED, `node ${call.node.address}: it has fallen silent`);
        clearTimeout(timer);
        timer = startTimer(silenceMsMax, () => end(silence));
        stream.resume();
      };
      const stream = call.node.watch({ header, ...this.#request }, end);
      stream.on("data", (response: WatchResponse) => {
        if (hasEnded) return;
        clearTimeout(timer);
        call.deadline = Infinity; // a watch that has begun never gives up
        call.noteProgress();
        this.#take(response);
        stalledAt = response.stalled_partitions.length > 0 ? Math.min(stalledAt, now()) : Infinity;
        if (now() > stalledAt + STALL_MS_MAX) end(Failure.refusal(Code.UNAVAILABLE, "TOO_STALE", "partitions stall"));
        else if (this.#events.length > 0) stream.pause();
        else readOn();
      });
      call.interrupt = end;
      this.#stream = { cancel: end, readOn };
      readOn(Math.min(call.ms, SILENCE_MS_MAX));
    });
  }

  #take(response: WatchResponse): void {
    this.#events = eventsOf(response).reverse();
    this.#hasStarted = true;
    this.#awaitsReady &&= this.#events.length === 0;
    this.stalledPartitions = response.stalled_partitions;
    this.isServed = response.stalled_partitions.length === 0;
    if (response.resume_token.length > 0) this.#request.resume_token = Buffer.from(toBuffer(response.resume_token));
    if (this.#events.length === 0) this.resumeToken = this.#request.resume_token as Buffer;
    this.#notify();
  }
}
