import type { ClientDuplexStream, Metadata } from "@grpc/grpc-js";
import type { Connection } from "./connection";
import { Code, Failure, type Interruptible } from "./failure";
import { type Fields, type PipelineResponse, type SessionToken, type SingleResponse, toNumber } from "./messages";
import type { Operation } from "./op";
import { now, startTimer } from "./waiting";

const OPERATIONS_MAX = 1024;
// A message ends with the operation that passes this.
const MESSAGE_BYTES = 1 << 20;
const SESSION_ENTRY_BYTES = 48;
/** An open stream keeps the process alive, so an unused one ends. */
export const IDLE_MS = 100;

interface Pending {
  id: number;
  operation: Operation;
  request: Fields;
  timer?: NodeJS.Timeout;
  resolve(response: SingleResponse): void;
  reject(failure: Failure): void;
}

/** Lets single operations share one stream. One message carries whatever was queued while the last was written. */
export class Pipeline {
  readonly #connection: Connection;
  readonly #metadata: Metadata;
  readonly #stream: ClientDuplexStream<Fields, PipelineResponse>;
  readonly #unsent = new Map<number, Pending>();
  readonly #sent = new Map<number, Pending>();
  readonly #idleTimer = setInterval(() => this.#endIfIdle(), IDLE_MS).unref();
  #lastId = 0;
  #lastIdWhenChecked = 0;
  #heardAt = -Infinity;
  // The node speaks first.
  #isWriting = true;
  #isEnding = false;

  constructor(connection: Connection) {
    this.#connection = connection;
    this.#metadata = connection.credentials.metadata();
    this.#stream = connection.pipeline((why) => this.#onEnd(why));
    this.#stream.on("data", (response: PipelineResponse) => this.#onResponse(response));
  }

  isUsable(): boolean {
    if (this.#metadata !== this.#connection.credentials.metadata()) this.#stopSending();
    return !this.#isEnding;
  }

  /** While the node answers other operations, this one waits until `deadline`: it is queued, not lost. */
  send(
    operation: Operation,
    request: Fields,
    call: Interruptible & { ms: number; deadline: number },
  ): Promise<SingleResponse> {
    const { ms: silenceMsMax, deadline } = call;
    return new Promise((resolve, reject) => {
      const pending: Pending = { id: ++this.#lastId, operation, request, resolve, reject };
      const giveUp = (why: Failure): void => {
        clearTimeout(pending.timer);
        this.#unsent.delete(pending.id);
        reject(this.#sent.delete(pending.id) ? why : why.unsent());
      };
      call.interrupt = giveUp;
      const onTimer = (): void => {
        const left = Math.min(deadline, this.#heardAt + silenceMsMax) - now();
        if (left > 0) pending.timer = startTimer(left, onTimer);
        else giveUp(Failure.ofSilence(this.#connection.address));
      };
      pending.timer = startTimer(silenceMsMax, onTimer);
      this.#unsent.set(pending.id, pending);
      if (!this.#isWriting) {
        this.#isWriting = true;
        process.nextTick(() => this.#write()); // after all the callers that one response has woken
      }
    });
  }

  #write(): void {
    const operations: Fields[] = [];
    let size = 0;
    for (const pending of this.#unsent.values()) {
      this.#unsent.delete(pending.id);
      this.#sent.set(pending.id, pending);
      operations.push({ id: pending.id, [pending.operation.kind]: pending.request });
      const { session_token } = pending.request.header as { session_token?: SessionToken };
      size += pending.operation.size + (session_token?.entries.length ?? 0) * SESSION_ENTRY_BYTES;
      if (size > MESSAGE_BYTES || operations.length === OPERATIONS_MAX) break;
    }
    this.#isWriting = operations.length > 0;
    if (this.#isWriting) this.#stream.write({ operations }, () => this.#write());
  }

  #onResponse(response: PipelineResponse): void {
    const isFirst = this.#heardAt === -Infinity;
    this.#heardAt = now();
    if (response.closing) this.#stopSending();
    if (isFirst) this.#write();
    for (const answer of response.answers) {
      const pending = this.#sent.get(toNumber(answer.id));
      if (!pending) continue;
      this.#sent.delete(pending.id);
      clearTimeout(pending.timer);
      if (answer.code) pending.reject(Failure.ofAnswer(answer));
      else pending.resolve(answer[pending.operation.kind] as SingleResponse);
    }
  }

  #endIfIdle(): void {
    if (this.#lastId === this.#lastIdWhenChecked && this.#unsent.size + this.#sent.size === 0) {
      this.#stopSending();
      this.#stream.cancel(); // a silent node would not end it
    }
    this.#lastIdWhenChecked = this.#lastId;
  }

  /** Operations that were sent are still answered. */
  #stopSending(why = new Failure(Code.UNAVAILABLE, `node ${this.#connection.address}: its stream was closed`)): void {
    if (!this.#isEnding) this.#stream.end();
    this.#isEnding = true;
    failAll(this.#unsent, why.unsent());
  }

  #onEnd(why: Failure): void {
    clearInterval(this.#idleTimer);
    this.#stopSending(why);
    // Whatever the stream's own error says, the node may have applied them.
    failAll(this.#sent, new Failure(Code.UNAVAILABLE, why.text));
  }
}

function failAll(operations: Map<number, Pending>, failure: Failure): void {
  for (const pending of operations.values()) {
    clearTimeout(pending.timer);
    pending.reject(failure);
  }
  operations.clear();
}
