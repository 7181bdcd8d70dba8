"""kvctl staleness and tune on real nodes, beside a prober that knows nothing of their samples."""

import asyncio
import collections
import contextlib
import functools
import itertools
import os
import random
import statistics
import threading
import time
from xml.etree import ElementTree

import cluster
from cluster import DONE, NOT_FOUND, REFUSED, USAGE, ClusterTest

DELAY_MEAN_S = 0.05
PROBES, PROBES_A_SECOND = 10_000, 350
TIMES_MS = (0, 1, 2, 5, 10, 20, 50, 100, 200, 500)


async def carry(reader, writer, is_slow):
    """Lets all that waits pass at random moments. So each message waits an exponential time, and none overtakes."""
    with contextlib.suppress(OSError), contextlib.closing(writer):
        while first := await reader.read(1):  # no message is that short, so the next read does not wait
            await asyncio.sleep(random.expovariate(1 / DELAY_MEAN_S) if is_slow() else 0)
            writer.write(first + await reader.read(1 << 20))


async def relay(port, is_slow, reader, writer):
    with contextlib.suppress(OSError), contextlib.closing(writer):
        back_reader, back_writer = await asyncio.open_connection("127.0.0.1", port)
        await asyncio.gather(carry(reader, back_writer, is_slow), carry(back_reader, writer, bool))


class Prober:
    """Writes new keys at random nodes, and reads each once at a random node, over HTTP."""

    def __init__(self, ports):
        self.idle = {port: [] for port in ports}
        # A slow machine gets fewer probes a second. In a growing queue, each read would come too late to miss a write.
        self.writers = asyncio.Semaphore(2)
        self.seen = collections.defaultdict(list)
        self.longest_ms = collections.defaultdict(list)  # the most that can lie between a write and its read

    async def ask(self, method, key):
        port = random.choice(list(self.idle))
        reader, writer = self.idle[port].pop() if self.idle[port] else await asyncio.open_connection("127.0.0.1", port)
        writer.write(f"{method} /v1/keyspaces/carts/keys/{key} HTTP/1.1\r\nHost: 127.0.0.1\r\n"
                     "Content-Length: 0\r\n\r\n".encode())
        head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
        await reader.readexactly(int((head.partition("content-length:")[2] or "0").split()[0]))
        self.idle[port].append((reader, writer))
        return int(head.split()[1])

    async def probe(self, number):
        after_ms = TIMES_MS[number % len(TIMES_MS)]
        await asyncio.sleep(random.uniform(0, PROBES / PROBES_A_SECOND))
        async with self.writers:
            begun = time.monotonic()
            status = await self.ask("PUT", number)
        if status < 300:
            await asyncio.sleep(after_ms / 1000)
            self.seen[after_ms].append({200: 1, 404: 0}[await self.ask("GET", number)])
            self.longest_ms[after_ms].append(1000 * (time.monotonic() - begun))

    async def run(self):
        await asyncio.gather(*map(self.probe, range(PROBES)))
        for _, writer in sum(self.idle.values(), []):
            writer.close()


def estimate_at(curve, after_ms):
    """Interpolates between the curve's points."""
    for early, late in itertools.pairwise(sorted(curve)):
        if after_ms < late:
            share = (after_ms - early) / (late - early)
            return (1 - share) * curve[early]["estimate"] + share * curve[late]["estimate"]
    return 1


class StalenessTest(ClusterTest):

    def start_behind_relays(self):
        """The cluster, its HTTP ports, and an event that slows its links."""
        nodes, slow, loop = self.new_cluster(), threading.Event(), asyncio.new_event_loop()
        threading.Thread(target=loop.run_forever, daemon=True).start()
        relays, ports = cluster.free_ports(3), cluster.free_ports(3)
        for node, relay_port, port in zip(nodes.nodes, relays, ports):
            serve = functools.partial(relay, node.peer_port, slow.is_set)
            server = asyncio.start_server(serve, "127.0.0.1", relay_port)
            asyncio.run_coroutine_threadsafe(server, loop).result()
            node.join = [f"127.0.0.1:{each}" for each in relays]
            node.start("--advertise-peer", f"127.0.0.1:{relay_port}", "--http-data", f"127.0.0.1:{port}")
        for node in nodes.nodes:
            node.wait_up()
        self.assert_code(DONE, nodes.kvctl_again("init", endpoints=nodes.nodes[:1]))
        for node in nodes.nodes:
            node.wait_ready()
        return nodes, ports, slow

    def test_the_curve_is_that_of_a_prober(self):
        nodes, ports, slow = self.start_behind_relays()
        nodes.create_keyspace("carts", "--replication", "quorum", "--read", "one", "--write", "one")
        self.assertEqual(nodes.kvctl("staleness", "carts").json()["basis"], "no data")
        self.assert_code(REFUSED, nodes.kvctl("tune", "carts"))
        slow.set()
        prober = Prober(ports)
        asyncio.run(prober.run())
        report = nodes.kvctl("staleness", "carts").json()
        self.assertEqual(report["basis"], "measured")
        curve = {point["after_ms"]: point for point in report["curve"]}
        probed = {after_ms: sum(seen) / len(seen) for after_ms, seen in sorted(prober.seen.items())}
        print({after_ms: (round(seen, 3), round(curve[after_ms]["estimate"], 3)) for after_ms, seen in probed.items()})
        self.assertGreater(sum(map(len, prober.seen.values())), 0.99 * PROBES)
        self.assertLess(probed[0], 0.6)
        for after_ms, seen in probed.items():
            # On a busy machine the prober reads later than it means to, and so finds more writes.
            most = statistics.mean(estimate_at(curve, longest) for longest in prober.longest_ms[after_ms])
            self.assertGreater(seen, curve[after_ms]["estimate"] - 0.1, after_ms)
            self.assertLess(seen, most + 0.1, after_ms)
        self.check_tune(nodes)

    def check_tune(self, nodes):
        before = nodes.kvctl("keyspace", "describe", "carts").json()
        plot = os.path.join(nodes.folder, "plot.svg")
        tuning = nodes.kvctl("tune", "carts", "--stale-probability", "0", "--plot", plot).json()
        self.assertIn("--read 3 --write 3", "".join(ElementTree.parse(plot).getroot().itertext()))
        self.assertEqual(nodes.kvctl("keyspace", "describe", "carts").json(), before)
        for setting in tuning["settings"]:
            self.assert_code(DONE, nodes.kvctl("keyspace", "alter", "carts", *setting["flags"].split(), "--dry-run"))
        chosen = next(setting for setting in tuning["settings"] if setting["chosen"])
        self.assertEqual(chosen["stale"]["basis"], "guaranteed")
        self.assertEqual(nodes.kvctl(*tuning["command"].split()[1:], "--dry-run").json()["lost"], chosen["lost"])
        self.assert_code(REFUSED, nodes.kvctl("tune", "carts", "--p99", "1us"))
        self.assert_code(USAGE, nodes.kvctl("tune", "carts", "--stale-probability", "2"))
        self.assert_code(NOT_FOUND, nodes.kvctl("staleness", "nothing"))
        nodes.nodes[2].kill()
        self.assertEqual(len(nodes.kvctl("staleness", "carts").json()["silent"]), 1)


if __name__ == "__main__":
    cluster.main()
