// Measures a round trip over plain HTTP/2. A call of grpc-js would keep the process alive, and at a silent address its
// socket would do so for minutes, even after close().
import * as http2 from "node:http2";
import * as net from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import * as tls from "node:tls";
import type { Credentials } from "./credentials";
import { METHODS, toLong } from "./messages";
import { LAN_MS } from "./nearest";
import { now } from "./waiting";

const REQUESTS_MAX = 4;
const ANSWER_MS = 3000;
// Node.js does not exit while a socket connects, whether or not that is referenced.
const CONNECT_MS = 1000;
// With this epoch the answer leaves out the nodes.
const REQUEST = METHODS.getClusterState.encode({ named_only: true, known_epoch: toLong(1n << 62n) });
const FRAME = Buffer.concat([Buffer.from([0, 0, 0, 0, REQUEST.length]), REQUEST]);
const HEADERS = {
  ":method": "POST",
  ":path": METHODS.getClusterState.path,
  "content-type": "application/grpc",
  te: "trailers",
};

function openSocket(address: string, credentials: Credentials): net.Socket {
  const [, host = address, port] = /([^/[\]]+)\]?:(\d+)$/.exec(address) ?? [];
  const [ca, key, cert] = credentials.pems().map((each) => each ?? undefined);
  const to = { host, port: Number(port) };
  const socket = ca
    ? tls.connect({ ...to, ca, key, cert, servername: "node", ALPNProtocols: ["h2"] })
    : net.connect(to);
  setTimeout(() => socket.connecting && socket.destroy(), CONNECT_MS).unref();
  return socket.on("error", () => {}).unref();
}

function ask(session: http2.ClientHttp2Session, credentials: Credentials): Promise<unknown> {
  return new Promise((resolve, reject) => {
    setTimeout(reject, ANSWER_MS).unref();
    const stream = session.request({ ...credentials.metadata().toHttp2Headers(), ...HEADERS });
    stream.on("data", resolve).on("error", reject).on("close", reject).end(FRAME);
  });
}

/** Returns the least of a few round trips on a connection of its own, or Infinity. */
export async function probe(
  address: string,
  credentials: Credentials,
  owner: { isClosed: boolean; onClose: Set<() => void> },
): Promise<number> {
  await sleep(1, undefined, { ref: false }); // a process that has nothing else to do ends here
  if (owner.isClosed) return Infinity;
  let [least, close] = [Infinity, (): void => {}];
  try {
    const socket = openSocket(address, credentials);
    const origin = socket instanceof tls.TLSSocket ? "https://node" : `http://${address.split("/").at(-1)}`;
    close = () => socket.destroy();
    owner.onClose.add(close);
    const session = http2.connect(origin, { createConnection: () => socket }).on("error", () => {});
    for (let count = 0; count < REQUESTS_MAX && least >= LAN_MS; count++) {
      const began = now();
      await ask(session, credentials);
      least = Math.min(least, now() - began);
    }
    return least;
  } catch {
    return Infinity;
  } finally {
    owner.onClose.delete(close);
    close();
  }
}
