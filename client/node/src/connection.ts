import * as grpc from "@grpc/grpc-js";
import type { Credentials } from "./credentials";
import { Code, Failure, type Interruptible } from "./failure";
import { type Fields, METHODS, type Method, type PipelineResponse, type WatchResponse } from "./messages";

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\]):/;
const OPTIONS = {
  "grpc.max_receive_message_length": 24 << 20,
  "grpc.enable_retries": 0, // gRPC does not know which requests are safe to repeat
  "grpc.initial_reconnect_backoff_ms": 100,
  "grpc.max_reconnect_backoff_ms": 1000,
  "grpc.dns_min_time_between_resolutions_ms": 1000,
  "grpc.keepalive_time_ms": 5000,
  "grpc.keepalive_timeout_ms": 20_000, // on a slow link, a ping waits behind large values
  "grpc-node.flow_control_window": 4 << 20, // the default of 64 KiB crawls on a long link
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_channelz": 0,
  "grpc.service_config_disable_resolution": 1,
};

/** A gRPC channel to one node. It connects at its first call, and again after a failure. Its errors are Failures. */
export class Connection {
  #client: grpc.Client | undefined;
  #pems: (Buffer | null)[] = [];
  #isClosed = false;
  readonly #calls = new Set<{ cancel(): void }>();

  constructor(
    readonly address: string,
    readonly credentials: Credentials,
  ) {}

  /** Calls that are under way keep the old channel. */
  reloadCertificates(): void {
    if (this.credentials.pems() !== this.#pems) this.disconnect();
  }

  /** A streaming method can be called too, if it returns one message. */
  call<Response>(
    { path, encode, decode }: Method<Response>,
    request: Fields,
    ms: number,
    caller: Interruptible = {},
  ): Promise<Response> {
    return new Promise((resolve, reject) => {
      const options = { deadline: Date.now() + Math.ceil(ms) };
      let metadata = this.credentials.metadata();
      // The answer of GetClusterState names its cluster.
      if (this.credentials.cluster && path.startsWith("/kv.v1.Admin/") && path !== METHODS.getClusterState.path) {
        metadata = metadata.clone();
        metadata.set("quorate-cluster", this.credentials.cluster);
      }
      const call = this.#open().makeUnaryRequest(path, encode, decode, request, metadata, options, (error, answer) => {
        this.#calls.delete(call);
        if (error) reject(Failure.ofRpc(this.address, error));
        else resolve(answer as Response);
      });
      this.#calls.add(call);
      caller.interrupt = (why) => {
        reject(why);
        if (this.#calls.has(call)) call.cancel();
      };
    });
  }

  /** `onEnd` is called once, also after a cancellation. */
  watch(request: Fields, onEnd: (why: Failure) => void): grpc.ClientReadableStream<WatchResponse> {
    const { path, encode, decode } = METHODS.watch;
    const stream = this.#open().makeServerStreamRequest(path, encode, decode, request, this.credentials.metadata());
    return this.#track(stream, onEnd);
  }

  pipeline(onEnd: (why: Failure) => void): grpc.ClientDuplexStream<Fields, PipelineResponse> {
    const { path, encode, decode } = METHODS.pipeline;
    return this.#track(this.#open().makeBidiStreamRequest(path, encode, decode, this.credentials.metadata()), onEnd);
  }

  disconnect(): void {
    this.#client?.close();
    this.#client = undefined;
  }

  close(): void {
    this.#isClosed = true;
    for (const call of this.#calls) call.cancel();
    this.disconnect();
  }

  #track<Stream extends grpc.ClientReadableStream<unknown>>(stream: Stream, onEnd: (why: Failure) => void): Stream {
    this.#calls.add(stream);
    stream.on("error", () => {}); // the status follows
    stream.on("status", (status: grpc.StatusObject) => {
      this.#calls.delete(stream);
      const ended = { ...status, code: Code.UNAVAILABLE, details: "it ended the stream" };
      // The last messages may still be on their way to the reader.
      setImmediate(onEnd, Failure.ofRpc(this.address, status.code === Code.OK ? ended : status));
    });
    return stream;
  }

  #open(): grpc.Client {
    if (this.#isClosed) throw Failure.refusal(Code.CANCELLED, "CLOSED", "the client is closed");
    if (!this.#client) {
      this.#pems = this.credentials.pems();
      const [ca, key, certificate] = this.#pems;
      const options = { ...OPTIONS, "grpc.enable_http_proxy": Number(!LOOPBACK.test(this.address)) };
      // Every node's certificate has this name, whatever its address.
      const tls = { ...options, "grpc.ssl_target_name_override": "node" };
      this.#client = ca
        ? new grpc.Client(this.address, grpc.credentials.createSsl(ca, key, certificate), tls)
        : new grpc.Client(this.address, grpc.credentials.createInsecure(), options);
    }
    return this.#client;
  }
}
