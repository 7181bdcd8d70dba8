"""Which node a client prefers: the rules in virtual time, and then clients of a real cluster."""

import asyncio
import math
import random
import socket
import unittest
import unittest.mock

import process_test
import quorate.asyncio
from library_test import NODE, PATIENCE_S, KeyspaceTest, wait_until
from quorate._call import Call
from quorate._connection import Connection
from quorate._failure import DEADLINE_EXCEEDED, UNAVAILABLE, Failure
from quorate._nearest import Nearest
from quorate._runtime import finish

ROUND_TRIPS = {"us": 0.001, "eu": 0.06, "ap": 0.15}
ZONES = [f"{region}/{number}" for region in ROUND_TRIPS for number in range(3)]


class Model:
    """A client in us that makes a call each second. A node's address is its zone."""

    def __init__(self, current, region="", zones=ZONES, round_trip=lambda zone: ROUND_TRIPS[zone[:2]]):
        self.current, self.round_trip, self.down = current, round_trip, ()
        self.time = self.moves = self.probes = 0
        self.nearest = Nearest(region)
        self.nearest.learn({zone: zone[:2] for zone in zones})

    async def probe(self, zone):
        self.probes += 1
        return math.inf if zone.startswith(self.down) else self.round_trip(zone)

    async def move(self, _, zone):
        self.current, self.moves = zone, self.moves + 1
        return True

    def run(self, seconds):
        with unittest.mock.patch("quorate._nearest.now", lambda: self.time):
            for _ in range(seconds):
                self.time += 1
                if self.nearest.begin_search(self.current):
                    finish(self.nearest.search(self.probe, self.move))
        return self.current


class RulesTest(unittest.TestCase):

    def test_clients_spread_over_their_region_or_else_the_fastest_nodes(self):
        for region, zones in (("eu", ZONES[3:6]), ("", ZONES[:3]), ("mars", ZONES[:3])):
            self.assertEqual({Model("ap/0", region).run(2) for _ in range(100)}, set(zones))

    def test_a_client_waits_in_the_next_region_and_returns(self):
        # Without a region, each of three searches may have room for only one node of us.
        for region, seconds in (("us", 31), ("", 181)):
            client = Model("ap/0", region)
            client.down = "us"
            self.assertRegex(client.run(3600), "eu")
            client.down = ("us/0", "us/1")
            self.assertEqual((client.run(seconds), client.moves), ("us/2", 2))

    def test_on_a_lan_a_client_probes_only_its_own_node_once(self):
        client = Model("ap/0", round_trip=lambda _: random.uniform(0, 0.005))
        self.assertEqual((client.run(3600), client.probes), ("ap/0", 1))

    def test_a_busy_moment_moves_no_client(self):
        client = Model("ap/0", round_trip=lambda _: 0.1 if client.probes == 1 else 0.001)
        self.assertEqual(client.run(3600), "ap/0")

    def test_a_client_far_from_many_nodes_stays_and_probes_few(self):
        client = Model("ap/0", "", [f"ap/{number}" for number in range(500)], lambda _: random.uniform(0.08, 0.1))
        self.assertEqual(client.run(600), "ap/0")
        self.assertLess(client.probes, 3 * (600 / 15 + 6))

    def test_a_region_that_answers_only_probes_is_tried_ever_less_often(self):
        client = Model("eu/0", "us")
        for _ in range(600):
            client.current = "eu/0"
            client.run(1)
        self.assertLess(client.moves, 600 / 15 + 6)


class ClientTest(KeyspaceTest):
    run_program = process_test.ProcessTest.run_program

    def pretend_regions(self):
        """The node plays nine, at the addresses ZONE:1. Those that begin with `down` refuse."""
        self.down, self.unready, self.reads, self.checked = (), (), [], set()
        call, connect = Connection.call, Connection._open

        async def pretend(connection, name, request, _):
            if connection.address.startswith(self.down):
                raise Failure(UNAVAILABLE, "it is down", sent=False)
            if name == "KeyValue.Get":
                self.reads.append(connection.address)
            answer = await call(connection, name, request, PATIENCE_S)  # on a busy machine, none may time out
            if name == "Admin.GetClusterState" and connection.address != NODE:
                del answer.nodes[:]
                for zone in ZONES:
                    answer.nodes.add(address=f"{zone}:1", zone=zone)
            if name == "Health.Check" and connection.address.startswith(self.unready):
                self.checked.add(connection.address)
                answer.ParseFromString(b"\x08\x02")  # NOT_SERVING
            return answer

        self.enterContext(unittest.mock.patch.multiple(
            Connection, call=pretend, reload_certificates=lambda _: None,
            _open=lambda it: connect(Connection(it.runtime, NODE, it.credentials))))
        self.enterContext(unittest.mock.patch.multiple("quorate._nearest", _PAUSE_SECONDS_MIN=0.01,
                                                       _PAUSE_SECONDS_MAX=0.1))
        self.enterContext(unittest.mock.patch("quorate._cluster._PROBE_TIMEOUT_SECONDS", PATIENCE_S))

    def test_a_client_fails_over_in_its_region_and_returns(self):
        self.pretend_regions()
        for library, run in ((quorate, lambda result: result), (quorate.asyncio, asyncio.run)):
            client = library.connect("ap/0:1", region="eu", timeout=PATIENCE_S)

            def first_asked(*down):
                self.down = down
                self.reads.clear()
                run(client.keyspace(self.name).get("k"))
                return self.reads[0]

            try:
                wait_until(lambda: first_asked().startswith("eu"))
                self.assertEqual(first_asked("eu/0", "eu/1"), "eu/2:1")
                self.assertNotRegex(first_asked("eu"), "eu")
                wait_until(lambda: first_asked("eu/0", "eu/2") == "eu/1:1")
            finally:
                run(client.close())

    def test_a_client_moves_only_to_a_ready_node(self):
        def used():
            client.keyspace(self.name).get("k")
            return self.reads[-1]

        self.pretend_regions()
        self.down, self.unready = ("us", "ap/1", "ap/2"), "eu"
        self.enterContext(unittest.mock.patch.object(Call, "_leave_node"))  # a slow answer must not move it
        with quorate.connect("ap/0:1", region="eu", timeout=PATIENCE_S) as client:
            wait_until(lambda: self.assertEqual(used(), "ap/0:1") or len(self.checked) == 3)
            self.unready = ("eu/0", "eu/2")
            wait_until(lambda: used() == "eu/1:1")

    def test_a_silent_region_holds_neither_a_long_call_nor_short_ones(self):
        def fail(call):
            call._leave_node(Failure(UNAVAILABLE, "silent"), False)
            return call.node.address.startswith("eu")

        self.pretend_regions()
        self.enterContext(unittest.mock.patch.object(Nearest, "is_due", return_value=False))
        for is_long in (True, False):
            with quorate.connect("eu/0:1", region="eu", timeout=PATIENCE_S) as client:
                client.ping()
                call = Call(client._inner._cluster, 3600)
                call.deadline -= 1800
                self.assertEqual([fail(call if is_long else Call(call.cluster, 3600)) for _ in range(3)],
                                 [True, not is_long, False])

    def test_two_nodes_that_stall_send_a_watch_or_the_next_call_to_another_region(self):
        self.pretend_regions()
        self.enterContext(unittest.mock.patch.object(Nearest, "is_due", return_value=False))
        for is_watch in (True, False):
            with quorate.connect("eu/0:1", region="eu", timeout=PATIENCE_S) as client:
                client.ping()
                call = Call(client._inner._cluster, 3600)
                call.deadline = math.inf if is_watch else call.deadline - 3600
                for _ in range(2):
                    self.assertRegex(call.node.address, "eu")
                    call._leave_node(Failure(UNAVAILABLE, "it stalls", reason="TOO_STALE"), False)
                self.assertNotRegex(call.node.address, "eu")
                wait_until(lambda: call.cluster.current.address.startswith("eu") == is_watch)

    def test_calls_that_fail_in_a_cut_off_region_take_the_client_only_to_a_node_that_is_ready(self):
        def used_after_failure(stays_unknown, *tried):
            call = Call(client._inner._cluster, 3600)
            call._tried.update(call.cluster._nodes[each] for each in tried)
            call.deadline -= 3600
            for _ in range(1 if stays_unknown else 2):
                call._leave_node(Failure(DEADLINE_EXCEEDED, "it has no majority", reason="DEADLINE"), stays_unknown)
            return call.cluster.current.address

        self.pretend_regions()
        self.enterContext(unittest.mock.patch.object(Nearest, "is_due", return_value=False))
        self.down, self.unready = ("us", "ap"), "eu"
        with quorate.connect("eu/0:1", region="eu", timeout=PATIENCE_S) as client:
            client.ping()
            for stays_unknown in (False, True, True, True, True):
                self.assertRegex(used_after_failure(stays_unknown), "eu")
            self.down = ("us", "ap/0", "ap/1")
            # Each call has run out of time at that node, which must not rule it out.
            wait_until(lambda: used_after_failure(False, "ap/2:1") == "ap/2:1")

    def test_an_unknown_region_is_only_logged(self):
        with self.assertLogs("quorate", "WARNING"), quorate.connect(NODE, region="mars", timeout=PATIENCE_S) as client:
            client.keyspace(self.name).put("k", "v")
        self.assertRaises(ValueError, quorate.connect, NODE, region="eu/a")
        self.assertRaises(TypeError, quorate.connect, NODE, region=1)
        with unittest.mock.patch.dict("os.environ", KVCTL_REGION="eu"):
            self.assertEqual(quorate.connect_from_env(endpoints=NODE)._inner._cluster._region, "eu")

    def test_a_probe_of_a_silent_node_breaks_no_call_fork_or_exit(self):
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        for first in ("", process_test.GEVENT):
            self.run_program(f"""
                from quorate import _channel, _nearest
                _channel._shutdown_seconds = 15  # for a busy machine; gRPC's own limit on a handshake is 20
                client.ping()
                cluster = client._inner._cluster
                def begin_probe():
                    nearest = _nearest.Nearest("eu")
                    nearest.learn({{cluster.current.address: "", "127.0.0.1:{silent.getsockname()[1]}": "eu"}})
                    cluster._nearest, cluster._epoch = nearest, 1 << 62
                    while all(each.__self__.address in cluster._nodes for each in cluster.on_close.copy()):
                        client.ping()
                    keys.increment("n")
                begin_probe()
                in_child(lambda: keys.increment("n"))
                begin_probe()""", first)
        self.assertEqual(self.keys.get("n"), b"6")


if __name__ == "__main__":
    unittest.main(verbosity=2)
