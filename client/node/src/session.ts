import { decode, messageType, type SessionToken, toBigInt, toBuffer } from "./messages";

const FORMAT = "s1.";

/** Remembers what its calls have seen, so that later reads see nothing older, at any replica. */
export class Session {
  // By keyspace and range of hashes.
  readonly #entries = new Map<string, SessionToken["entries"][number]>();

  /** `exported` continues a session from `export`, also one of the C++ or the Python library. */
  constructor(exported?: string) {
    if (exported === undefined) return;
    let token: SessionToken | undefined;
    try {
      token = decode("SessionToken", Buffer.from(exported.slice(FORMAT.length), "base64url"));
    } catch {
      // It is refused below.
    }
    if (!token || !exported.startsWith(FORMAT) || token.entries.some((entry) => entry.version.length !== 16)) {
      throw new TypeError("the text is not from Session.export");
    }
    this.add(token);
  }

  export(): string {
    return FORMAT + toBuffer(messageType("SessionToken").encode(this.token()).finish()).toString("base64url");
  }

  /** @internal */
  add(token: SessionToken | null | undefined): void {
    for (const { keyspace_id, hash_begin, hash_end, version } of token?.entries ?? []) {
      const where = [keyspace_id, hash_begin, hash_end].map(toBigInt).join();
      if (Buffer.compare(toBuffer(version), toBuffer(this.#entries.get(where)?.version ?? [])) > 0) {
        // The copy lets go of the response's buffer.
        this.#entries.set(where, { keyspace_id, hash_begin, hash_end, version: Buffer.from(version) });
      }
    }
  }

  /** @internal */
  token(): SessionToken {
    return { entries: [...this.#entries.values()] };
  }
}
