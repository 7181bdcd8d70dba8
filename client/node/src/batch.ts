import type { Call, Repeat } from "./call";
import type { RequestId } from "./cluster";
import { BatchError, NotDoneError, QuorateError } from "./errors";
import { Code, Failure } from "./failure";
import { type BatchResponse, type BatchResult, type Fields, METHODS } from "./messages";
import type { Operation } from "./op";
import { emptyResult, type Result, resultOf } from "./results";

export const OPERATIONS_MAX = 1024;
const BYTES_MAX = 4 << 20;
const SKIPPED = Failure.refusal(Code.ABORTED, "BATCH_NOT_APPLIED", "another operation of the batch failed");

/** Throws the Failure of the operation at fault, unless all were applied. */
export function resultsOfAtomic(operations: Operation[], response: BatchResponse): Result[] {
  let bystander: Failure | undefined;
  const results = operations.map((operation, index) => {
    const answer = response.results[index] as BatchResult;
    answer.receipt = response.header.receipt;
    if (!answer.code) return resultOf(operation, answer, answer);
    const failure = Failure.ofAnswer(answer);
    if (failure.is("BATCH_NOT_APPLIED")) {
      bystander = failure;
    } else if (!(failure.is("KEY_NOT_FOUND") && operation.kind === "get")) {
      if (answer.error) answer.error.operation = index;
      throw failure;
    }
    return emptyResult(operation, answer.receipt);
  });
  if (bystander) throw bystander;
  return results;
}

interface Item {
  index: number;
  operation: Operation;
  /** The key, in a form that a Set can compare. */
  name: string;
  mayBeApplied: boolean;
  result?: Result;
  failure?: Failure;
}

/** A node calls an old id unknown, since it cannot know that no earlier attempt was applied. */
function needsNewId(item: Item): boolean {
  return item.failure?.is("REQUEST_ID_EXPIRED") === true && !item.mayBeApplied;
}

/** Each part fits into a request, unless it is one operation that is too large. */
function partsOf(items: Item[]): { items: Item[]; size: number }[] {
  let part = { items: [] as Item[], size: 0 };
  const parts = [part];
  for (const item of items) {
    if (part.items.length === OPERATIONS_MAX || (part.size > 0 && part.size + item.operation.size > BYTES_MAX)) {
      part = { items: [], size: 0 };
      parts.push(part);
    }
    part.items.push(item);
    part.size += item.operation.size;
  }
  return parts;
}

/**
 * A batch that is not atomic. It retries the operations that have no outcome yet, each under its own id. A part begins
 * when the one before it has ended, which keeps each key's order.
 */
export class IndependentBatch {
  readonly #items: Item[];
  /** The keys with an operation of an earlier part that may still be applied, or be repeated by the program. */
  readonly #blocked = new Set<string>();
  #part: Item[] = [];
  #open = new Set<Item>();

  constructor(
    private readonly call: Call,
    operations: Operation[],
    private readonly options: Fields,
  ) {
    this.#items = operations.map((operation, index) => {
      const mayBeApplied = call.mayBeApplied && operation.writes;
      return { index, operation, name: operation.key.toString("latin1"), mayBeApplied };
    });
  }

  async run(repeatAll: Repeat, repeatOne: (operation: Operation) => Repeat): Promise<Result[]> {
    const parts = partsOf(this.#items);
    if (parts.length > 1 && this.call.requestId) {
      const text = "requestId cannot repeat a batch that was split; repeat each unknown operation under its own id";
      throw new NotDoneError(text, "INVALID_FIELD");
    }
    const results: Result[] = [];
    // Operations that were never sent share one error, since making each its own would stall the event loop.
    let unsent: QuorateError | undefined;
    for (const { items, size } of parts) {
      if (unsent) {
        for (const item of items) results.push(Object.assign(emptyResult(item.operation), { error: unsent }));
        continue;
      }
      const fatal = await this.#runPart(items, size, repeatAll);
      for (const item of items)
        results.push(item.result ?? this.#failed(item, item.failure as Failure, repeatOne(item.operation)));
      unsent = fatal && this.call.errorFor(fatal, false, undefined);
    }
    const errors = results.flatMap((result) => result.error ?? []);
    const cause = errors.find((each) => each.reason !== SKIPPED.reason) ?? errors[0];
    if (!cause) return results;
    const text = `${errors.length} of ${results.length} operations failed, the first with: ${cause.message}`;
    throw Object.assign(new BatchError(text, cause.reason), { results });
  }

  /** Returns the failure that ends the batch, if any. It throws an error that holds for all operations. */
  async #runPart(items: Item[], size: number, repeatAll: Repeat): Promise<Failure | undefined> {
    for (const item of items) {
      if (this.#blocked.has(item.name)) item.failure = SKIPPED;
    }
    this.#part = items;
    this.#open = new Set(items.filter((item) => !item.failure));
    this.call.beginPart(size);
    try {
      while (this.#open.size > 0) await this.call.run((header) => this.#attempt(header), repeatAll);
      return undefined;
    } catch (error) {
      const hadNoEffect =
        error instanceof NotDoneError && !this.#items.some((each) => each.result || each.mayBeApplied);
      if (!(error instanceof QuorateError) || this.#open.size === this.#items.length || hadNoEffect) throw error;
      // A node refuses a whole part for one invalid operation.
      const invalid = error instanceof NotDoneError && /^operations\[(\d+)/.exec(error.field)?.[1];
      const ofOthers = invalid ? SKIPPED : this.call.failure;
      for (const item of this.#open) item.failure = String(item.index) === invalid ? this.call.failure : ofOthers;
      return ofOthers?.is("REQUEST_ID_EXPIRED") ? undefined : ofOthers; // the next part has a new id
    }
  }

  #failed(item: Item, failure: Failure, repeat: Repeat): Result {
    const error = this.call.errorFor(failure, item.mayBeApplied, this.#idOf(item), repeat);
    if (!failure.is("CONDITION_FALSE", "NOT_A_NUMBER", "NUMBER_OVERFLOW")) this.#blocked.add(item.name);
    return Object.assign(emptyResult(item.operation), { error });
  }

  #idOf(item: Item): RequestId | undefined {
    const first = this.call.requestId;
    return first && { ...first, sequence: first.sequence + item.index };
  }

  async #attempt(header: Fields): Promise<void> {
    const sent = [...this.#open];
    const operations = sent.map((item) => ({
      [item.operation.kind]: item.operation.fields,
      sequence: item.operation.writes ? this.#idOf(item)?.sequence : undefined,
    }));
    const request = { header: { ...header, ...this.options }, operations };
    const response = await this.call.send(METHODS.batch, request).catch((failure: Failure) => {
      for (const item of sent) item.mayBeApplied ||= item.operation.writes && failure.mayBeApplied;
      if (this.call.isRepeatable && failure.isTransient) this.#endOvertakenGets();
      // The node counts from the start of the request.
      const renumber = (text: string): string =>
        text.replace(/(?<=operations\[)\d+/, (at) => String(sent[Number(at)]?.index));
      if (failure.detail)
        [failure.text, failure.detail.field] = [renumber(failure.text), renumber(failure.detail.field)];
      throw failure;
    });
    for (const [at, item] of sent.entries()) this.#take(item, response.results[at] as BatchResult);
    this.#throwWhatIsLeft(sent.length);
  }

  #take(item: Item, answer: BatchResult): void {
    if (!answer.code) {
      item.result = resultOf(item.operation, answer, answer);
      return;
    }
    item.failure = Failure.ofAnswer(answer);
    if (item.failure.is("KEY_NOT_FOUND")) item.result = emptyResult(item.operation, answer.error?.receipt);
    item.mayBeApplied ||= item.operation.writes && item.failure.mayBeApplied && !needsNewId(item);
    this.call.mayBeApplied ||= item.mayBeApplied && this.call.isRepeatable;
  }

  /** Returns only if nothing is left, or less than was sent and nothing that needs a pause. */
  #throwWhatIsLeft(sent: number): void {
    // A later operation must not overtake a write that cannot be repeated.
    const unsure = new Set<string>();
    for (const item of this.#open) {
      if (item.mayBeApplied && !this.call.isRepeatable) unsure.add(item.name);
      const mayPass = item.failure?.isTransient || needsNewId(item) || item.failure?.is("ANSWER_TOO_LARGE");
      if (item.result || unsure.has(item.name) || !mayPass) this.#open.delete(item);
    }
    const isStuck = this.#open.size === sent;
    this.#endOvertakenGets();
    const failures = [...this.#open].map((item) => item.failure);
    const expired = failures.find((each) => each?.is("REQUEST_ID_EXPIRED"));
    // An id that cannot be renewed would end all items, so the others go first.
    if (expired && !this.call.mayBeApplied) throw expired;
    const failure = failures.find((each) => each?.isTransient) ?? (isStuck ? (expired ?? failures[0]) : undefined);
    if (failure) throw failure;
  }

  #endOvertakenGets(): void {
    const written = new Set<string>();
    for (const item of [...this.#part].reverse()) {
      if (item.mayBeApplied || (item.result && item.operation.writes)) {
        written.add(item.name);
      } else if (item.operation.kind === "get" && written.has(item.name) && this.#open.delete(item)) {
        const text = "the get has no answer, and a retry might read what a later operation of the batch wrote";
        item.failure = new Failure(Code.UNAVAILABLE, text);
      }
    }
  }
}
