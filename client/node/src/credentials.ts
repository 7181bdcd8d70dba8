import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createSecureContext } from "node:tls";
import { Metadata } from "@grpc/grpc-js";
import { now } from "./waiting";

/** The files may be replaced while the program runs. */
export interface CredentialOptions {
  /** The trusted certificate authorities. It turns on TLS. */
  caFile?: string;
  certFile?: string;
  keyFile?: string;
  token?: string;
  tokenFile?: string;
}

const REREAD_MS = 1000;

export class Credentials {
  /** The id that admin calls name, once it is known. */
  cluster: string | undefined;
  readonly #options: CredentialOptions;
  #pems: (Buffer | null)[] = [];
  #token: string | undefined;
  readonly #region = new Metadata();
  #metadata = this.#region;
  #readAt = 0;

  constructor(options: CredentialOptions, region = "") {
    const { caFile, certFile, keyFile, token, tokenFile } = options;
    if (caFile === undefined && (certFile ?? keyFile ?? token ?? tokenFile) !== undefined) {
      throw new TypeError("a certificate or a token needs TLS: give caFile too");
    }
    if ((certFile === undefined) !== (keyFile === undefined)) {
      throw new TypeError("give both certFile and keyFile, or neither");
    }
    if (token !== undefined && tokenFile !== undefined) throw new TypeError("give token or tokenFile, not both");
    this.#options = { caFile, certFile, keyFile, token, tokenFile };
    // No keyspace can name a region with other characters, and gRPC refuses some.
    if (/^[A-Za-z0-9._-]{1,64}$/.test(region)) this.#region.set("quorate-region", region);
    this.#readPems();
    this.#readToken();
  }

  /** Returns the arguments of credentials.createSsl, all null for plaintext. The array is new only if they are. */
  pems(): (Buffer | null)[] {
    try {
      this.#readPems();
    } catch {
      // A file is being replaced.
    }
    return this.#pems;
  }

  /** Returns why a node may have broken off a new connection. */
  hint(): string {
    if (this.#options.caFile === undefined) return "if it requires TLS, give caFile";
    return this.#options.certFile === undefined
      ? "does it use TLS, with this CA?"
      : "does it use TLS, and trust certFile?";
  }

  /** The object is new only if the token is. */
  metadata(): Metadata {
    try {
      if (this.#options.tokenFile !== undefined && now() > this.#readAt + REREAD_MS) this.#readToken();
    } catch {
      // The file is being replaced.
    }
    return this.#metadata;
  }

  #readPems(): void {
    const { caFile, keyFile, certFile } = this.#options;
    const [ca, key, cert] = [caFile, keyFile, certFile].map((path) => (path === undefined ? path : readFileSync(path)));
    if ([ca, key, cert].join() === this.#pems.join()) return;
    try {
      if (ca) createSecureContext({ ca: new X509Certificate(ca).toString(), key, cert });
    } catch (error) {
      const named = [caFile, keyFile, certFile].filter(Boolean).join(", ");
      throw new TypeError(`the TLS files (${named}) are not PEM, or do not match: ${(error as Error).message}`);
    }
    this.#pems = [ca ?? null, key ?? null, cert ?? null];
  }

  #readToken(): void {
    this.#readAt = now();
    const { token, tokenFile } = this.#options;
    const text = (tokenFile === undefined ? token : readFileSync(tokenFile, "utf8"))?.trim();
    if (text === this.#token) return;
    if (!/^[ -~]+$/.test(text ?? "")) throw new TypeError("a token must be one line of printable ASCII");
    this.#token = text;
    this.#metadata = this.#region.clone();
    this.#metadata.set("authorization", `Bearer ${text}`);
  }
}
