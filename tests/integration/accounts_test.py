"""Without a credential, a node serves only its own account and root. Only root can try that."""

import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import unittest

import grpc

import cluster
from access_test import Secured, request_for
from cluster import PATIENCE_S, ClusterTest, free_ports, wait_until
from plain_grpc import CHANNEL_OPTIONS
from resp_client import Client
from tls_test import KVCTL, read

OTHER, THIRD = 65534, 65533
# With the empty settings that must follow it.
HTTP2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
GET = request_for("KeyValue.Get").SerializeToString()


@contextlib.contextmanager
def account(number):
    """Sockets that are opened within belong to that account."""
    try:
        os.seteuid(number)
    except OSError:
        raise unittest.SkipTest("only root can act as another account") from None
    try:
        yield
    finally:
        os.seteuid(0)


def by_grpc(address, call="KeyValue/Get", credentials=None, metadata=None, request=GET):
    """What a call over a new connection is refused with; None if it is let in."""
    options = [*CHANNEL_OPTIONS, ("grpc.use_local_subchannel_pool", 1)]
    with (grpc.secure_channel(address, credentials, options) if credentials else
          grpc.insecure_channel(address, options)) as channel:
        try:
            next(channel.stream_stream("/kv.v1." + call)(iter([request]), PATIENCE_S, metadata, wait_for_ready=True))
        except grpc.RpcError as error:
            return error.details() if error.code() == grpc.StatusCode.UNAUTHENTICATED else None
    return None


def speaks_http2(port):
    with socket.create_connection(("127.0.0.1", port), PATIENCE_S) as connection, contextlib.suppress(ConnectionError):
        connection.sendall(HTTP2_PREFACE)
        return connection.recv(1) != b""
    return False


class PlaintextTest(ClusterTest):

    def start(self, *flags):
        self.cluster = self.new_cluster(1)
        self.cluster.enable_resp()
        self.node = self.cluster.nodes[0]
        self.data_port, = free_ports(1)
        self.cluster.start_and_init("--http-data", f"127.0.0.1:{self.data_port}", *flags)
        self.cluster.create_keyspace("k", "--partitions", "1")

    def refusals(self):
        """Of each data port, what it says; None if it serves."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.data_port, PATIENCE_S)) as connection:
            connection.request("GET", "/v1/keyspaces/k/keys/a")
            answer = connection.getresponse()
            by_http = answer.read().decode() if answer.status == 401 else None
        with Client(self.node.resp_port) as client:
            replies = client.pipeline([("PING",), ("AUTH", "k", "any"), ("PING",)])
        return [by_grpc(self.node.address), by_http, *(None if each == "PONG" else each.text for each in replies[::2])]

    def test_other_accounts_are_told_why_unless_they_are_admitted(self):
        self.start("--allow-account", str(THIRD))
        with account(OTHER):
            for refusal in self.refusals():
                self.assertIn("--allow-account", refusal or "served")
            for call in ("KeyValue/Scan", "KeyValue/Watch", "KeyValue/Pipeline", "Admin/DropKeyspace"):
                self.assertIn("--allow-account", by_grpc(self.node.address, call) or "served")
            self.assertFalse(speaks_http2(self.node.peer_port))
            self.assertEqual([self.node.get(page)[0] for page in ("/readyz", "/metrics")], [200, 200])
        wait_until(lambda: "peer/account_refused" in self.node.log(), PATIENCE_S, "the log tells")
        for number in (0, THIRD):
            with account(number):
                self.assertEqual(self.refusals(), [None] * 4)
                self.assertTrue(speaks_http2(self.node.peer_port))
        self.assertIn("neither an account", self.node.run_to_end("--allow-account", "no such one").errors)

    def test_a_closed_socket_does_not_pass_for_roots(self):
        nodes = self.new_cluster(1)
        node = nodes.nodes[0]
        nodes.start()
        node.signal(signal.SIGSTOP)
        with account(OTHER):
            socket.create_connection((node.host, node.peer_port), PATIENCE_S).close()
        node.signal(signal.SIGCONT)
        wait_until(lambda: "peer/account_refused" in node.log(), PATIENCE_S, "it is refused")

    def test_insecure_admits_all(self):
        self.start("--insecure")
        with account(OTHER):
            self.assertEqual(self.refusals(), [None] * 4)
            self.assertTrue(speaks_http2(self.node.peer_port))

    def test_accounts_are_told_apart_over_ipv6(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("this machine has no IPv6")
        nodes = self.new_cluster(1)
        node = nodes.nodes[0]
        node.host = "[::1]"
        nodes.start()
        with account(OTHER):
            self.assertIn("--allow-account", by_grpc(node.address, "Admin/Init", request=b"") or "served")
        self.assertIsNone(by_grpc(node.address, "Admin/Init", request=b""))

    def test_the_relays_of_the_lab_refuse_other_accounts(self):
        command = [KVCTL, "demo", "--console", "--output", "jsonl"]
        demo = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(demo.terminate)
        pid = json.loads(demo.stdout.readline())["nodes"][0]["pid"]
        relay = int(re.search(rb"\x002=127.0.0.1:(\d+)", pathlib.Path(f"/proc/{pid}/cmdline").read_bytes())[1])
        self.assertTrue(speaks_http2(relay))
        with account(OTHER):
            self.assertFalse(speaks_http2(relay))

    def test_an_insecure_demo_serves_other_accounts(self):
        command = [KVCTL, "demo", "--insecure", "--nodes", "1", "--output", "jsonl"]
        demo = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE))
        self.addCleanup(demo.terminate)
        address = json.loads(demo.stdout.readline())["nodes"][0]["address"]
        with account(OTHER):
            self.assertIsNone(by_grpc(address, "Admin/GetClusterState", request=b""))


class TlsTest(Secured):

    def test_other_accounts_need_a_credential(self):
        self.start(1)
        self.add_user("shop", ("read", "k"))
        ca, key, cert = (read(self.certs.path(name)).encode() for name in ("ca.crt", "admin.key", "admin.crt"))
        anonymous, token = grpc.ssl_channel_credentials(ca), [("authorization", "Bearer " + self.token("shop"))]
        with account(OTHER):
            self.assertIn("--allow-account", by_grpc(self.node.address, credentials=anonymous) or "served")
            self.assertIn("malformed", by_grpc(self.node.address, credentials=anonymous,
                                               metadata=[("authorization", "Bearer any")]) or "served")
            self.assertIsNone(by_grpc(self.node.address, credentials=anonymous, metadata=token))
            self.assertIsNone(by_grpc(self.node.address, credentials=grpc.ssl_channel_credentials(ca, key, cert)))
        self.admin("auth", "enable")
        with account(OTHER):
            self.assertIn("present a client certificate", by_grpc(self.node.address, credentials=anonymous))


if __name__ == "__main__":
    cluster.main()
