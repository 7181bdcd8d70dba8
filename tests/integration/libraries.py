"""Drives the three client libraries alike, and loses their answers.

A driver is a program that connects as its last argument says, and then answers each line of JSON with one. The
commands are those of library_scenarios.py. QUORATE_PYTHON names another Python that has the package installed.
"""

import concurrent.futures
import json
import os
import random
import select
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

import grpc

import children
from cluster import BIN, PATIENCE_S, TREE, Cluster, ClusterTest, free_ports, wait_until
from plain_grpc import CHANNEL_OPTIONS

Json = dict[str, Any]

HERE = os.path.dirname(os.path.abspath(__file__))
PYTHON = [os.environ.get("QUORATE_PYTHON", sys.executable), "-B"]
ENVIRONMENT = {**os.environ, **({} if "QUORATE_PYTHON" in os.environ else {"PYTHONPATH": f"{TREE}/client/python"})}
LARGE_MESSAGES = [("grpc.max_receive_message_length", -1)]


def drivers_in(tree: object) -> dict[str, list[str]]:
    """Those that need no compiler."""
    driver = f"{tree}/tests/integration/library_driver"
    return {"python": [*PYTHON, f"{driver}.py", "blocking"], "asyncio": [*PYTHON, f"{driver}.py", "asyncio"],
            "node": ["node", f"{driver}.js"]}


DRIVERS = {"c++": [f"{BIN}/library_driver"], **drivers_in(TREE)}


class Driver:
    def __init__(self, library: str, tree: str | None = None, **connection: object) -> None:
        """`tree` has the drivers and packages of a release."""
        self.library = library
        command = (drivers_in(tree) if tree else DRIVERS)[library]
        environment = {**ENVIRONMENT, "PYTHONPATH": f"{tree}/client/python"} if tree else ENVIRONMENT
        self.process = children.start([*command, json.dumps({"timeout_ms": 60_000, **connection})],
                                      stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment, text=True)

    def send(self, keyspace: str, command: Json) -> None:
        print(json.dumps({"keyspace": keyspace, **command}), file=self.process.stdin, flush=True)

    def has_answered(self, seconds: float = 0) -> bool:
        return bool(select.select([self.process.stdout], [], [], seconds)[0])

    def answer(self) -> Json:
        assert self.process.stdout
        if not (self.has_answered(PATIENCE_S) and (line := self.process.stdout.readline())):
            raise AssertionError(f"{self.library} does not answer; exit code {self.process.poll()}")
        return json.loads(line)

    def ask(self, keyspace: str, command: Json) -> Json:
        self.send(keyspace, command)
        return self.answer()

    def close(self) -> None:
        with self.process:
            self.process.kill()


class Relay(grpc.GenericRpcHandler):
    """Stands before a node. It can be slow, and lose a share of the answers, each by breaking its call."""

    def __init__(self, node_address: str) -> None:
        self.share_lost = 0.0
        self.methods = ""  # the start of the paths whose answers are lost
        self.lost = 0
        self.refused = 0  # by the node, while the client still waited
        self.seconds_per_megabyte = 0.0
        self.requests: list[tuple[str, bytes]] = []
        self.timeouts: dict[str, float] = {}  # of each method's last call, in seconds
        self.metadata: dict[str, dict[str, str]] = {}  # of each method's last call
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self._random = random.Random(1)
        self._channel = grpc.insecure_channel(
            node_address, [*CHANNEL_OPTIONS, *LARGE_MESSAGES, ("grpc.max_reconnect_backoff_ms", 200)])
        self._server = grpc.server(concurrent.futures.ThreadPoolExecutor(200), [self],
                                   options=[*LARGE_MESSAGES, ("grpc.http2.max_ping_strikes", 0)])
        self._server.add_insecure_port(self.address)
        self._server.start()

    def service(self, handler_call_details: Any) -> Any:
        path = handler_call_details.method
        name = path.rpartition("/")[2]
        self.metadata[name] = dict(handler_call_details.invocation_metadata)

        def noted(requests: Iterator[bytes]) -> Iterator[bytes]:
            try:
                for request in requests:
                    self.requests.append((name, request))
                    time.sleep(len(request) / 1e6 * self.seconds_per_megabyte)
                    yield request
            except grpc.RpcError:
                pass  # the client has gone

        def lose_some(context: Any) -> None:
            if path.startswith(self.methods) and self._random.random() < self.share_lost:
                self.lost += 1
                context.abort(grpc.StatusCode.UNAVAILABLE, "the answer is lost")

        def pass_on(requests: Iterator[bytes], context: Any) -> Iterator[bytes]:
            timeout = self.timeouts[name] = min(context.time_remaining(), 3600)
            call = self._channel.stream_stream(path)(noted(requests), timeout=timeout)
            context.add_callback(call.cancel)
            try:
                for answer in call:
                    if answer:  # not the greeting of a pipeline
                        lose_some(context)
                    time.sleep(len(answer) / 1e6 * self.seconds_per_megabyte)
                    yield answer
            except grpc.RpcError:
                lose_some(context)
                self.refused += bool(call.trailing_metadata()) and context.is_active()
                context.set_trailing_metadata(call.trailing_metadata() or ())
                context.abort(call.code(), call.details())

        return grpc.stream_stream_rpc_method_handler(pass_on)

    def close(self) -> None:
        self._server.stop(None).wait()
        self._channel.close()


class LibraryTest(ClusterTest):
    nodes: Cluster
    relays: list[Relay]

    def start_cluster(self, count: int = 3, relayed: bool = True) -> None:
        """With relays, the nodes advertise them, so that no library can go around them."""
        self.nodes = self.new_cluster(count)
        self.relays = [Relay(node.address) for node in self.nodes.nodes if relayed]
        for relay in self.relays:
            self.addCleanup(relay.close)
        for number in range(count):
            self.start_node(number)
        self.assert_code(0, self.nodes.kvctl_again("init", endpoints=self.nodes.nodes[:1]))
        for node in self.nodes.nodes:
            node.wait_ready()
        wait_until(lambda: len(self.nodes.status()["meta_nodes"]) == count, PATIENCE_S, "all nodes vote")

    def start_node(self, number: int) -> None:
        self.nodes.nodes[number].start(*(["--advertise", self.relays[number].address] if self.relays else []))
        self.nodes.nodes[number].wait_up()

    def lose(self, share: float, methods: str = "") -> None:
        for relay in self.relays:
            relay.share_lost, relay.methods = share, methods

    def start_drivers(self, **connection: Any) -> list[Driver]:
        """Unless `connection` has endpoints, each knows of the first node only."""
        if "endpoints" not in connection:
            connection["endpoints"] = self.relays[0].address if self.relays else self.nodes.nodes[0].address
        drivers = [Driver(library, **connection) for library in DRIVERS]
        for driver in drivers:
            self.addCleanup(driver.close)
        return drivers
