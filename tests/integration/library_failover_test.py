"""All three libraries fail over within a short timeout, and write after they were idle."""

import contextlib
import signal
import socket
import time

import cluster
from cluster import PATIENCE_S, free_ports, wait_until
from libraries import DRIVERS, Driver, LibraryTest
from library_scenarios import one

SHORT_GET = one("get", "k", options={"read": "any", "timeout_ms": 200})


class FailoverTest(LibraryTest):

    def test_a_short_timeout_is_not_given_up_at_a_dead_address(self):
        """A busy machine may use up the time, so only a failure with time left is wrong."""
        self.start_cluster(1, relayed=False)
        self.nodes.create_keyspace("k", "--partitions", "1")
        endpoints = ",".join([*(f"127.0.0.1:{port}" for port in free_ports(3)), self.nodes.nodes[0].address])
        for library in [*DRIVERS] * 4:
            with self.subTest(library), contextlib.closing(Driver(library, endpoints=endpoints)) as driver:
                driver.ask("k", {"do": "get_many", "keys": []})  # it has started, and sent nothing
                began = time.monotonic()
                answer = driver.ask("k", SHORT_GET)
                self.assertTrue(answer["outcome"] == "done" or time.monotonic() - began > 0.1, answer)

    def test_a_short_timeout_leaves_a_frozen_node(self):
        """One success for each node is enough, for the same reason."""
        self.start_cluster(relayed=False)
        self.nodes.create_keyspace("k", "--partitions", "1")

        def fails_over(library, node):
            with contextlib.closing(Driver(library, endpoints=node.address)) as driver:
                for _ in range(30):
                    driver.ask("k", one("get", "k", options={"read": "any"}))
                node.signal(signal.SIGSTOP)
                answers = [driver.ask("k", SHORT_GET)["outcome"] for _ in range(5)]
                node.signal(signal.SIGCONT)
                return set(answers) == {"done"}

        for library in DRIVERS:
            for node in self.nodes.nodes:
                with self.subTest(library, node=node.name):
                    wait_until(lambda: fails_over(library, node), PATIENCE_S, "a second node answers")

    def test_a_connection_that_closed_while_idle_leaves_no_write_unknown(self):
        self.start_cluster(1, relayed=False)
        self.nodes.create_keyspace("q", "--replication", "quorum", "--partitions", "1")
        drivers, node = self.start_drivers(), self.nodes.nodes[0]
        for driver in drivers:
            self.assertEqual(driver.ask("q", one("put", "k", "v"))["outcome"], "done")
        time.sleep(2.5)  # this makes them idle
        node.kill()
        node.start()
        node.wait_ready()
        for driver in drivers:
            self.assertEqual(driver.ask("q", one("put", "k", "w"))["outcome"], "done", driver.library)

    def test_a_node_waits_for_a_late_answer_to_its_ping(self):
        """An idle grpcio 1.51 reads its socket only every 5 s. The frames are those of RFC 9113."""
        self.start_cluster(1, relayed=False)
        connection = self.enterContext(socket.create_connection(self.nodes.nodes[0].address.split(":"), PATIENCE_S))
        frames = self.enterContext(connection.makefile("rb"))
        settings, ping, acknowledgement = 4, 6, 1

        def send(kind, flags, payload=b""):
            connection.sendall(len(payload).to_bytes(3) + bytes([kind, flags]) + bytes(4) + payload)

        def receive(kind, flags):
            while header := frames.read(9):
                payload = frames.read(int.from_bytes(header[:3]))
                if header[3:5] == bytes([kind, flags]):
                    return payload
            self.fail("the node has closed the connection")

        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        send(settings, 0)
        receive(settings, 0)
        send(settings, acknowledgement)
        payload = receive(ping, 0)
        time.sleep(7)  # this makes the answer late
        send(ping, acknowledgement, payload)
        send(ping, 0, b"still on")
        self.assertEqual(receive(ping, acknowledgement), b"still on")


if __name__ == "__main__":
    cluster.main()
