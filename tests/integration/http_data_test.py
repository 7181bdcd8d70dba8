"""kvd --http-data with curl, and with plain sockets for clients that are slow, silent or wrong."""

import contextlib
import http.client
import json
import os
import random
import socket
import subprocess
import time
import urllib.parse
from typing import Any

import cluster
from cluster import PATIENCE_S, wait_until

ORDERS = "/v1/keyspaces/orders/keys"
LARGE = "/v1/keyspaces/large/keys"
MIB = 1 << 20
VERSION = "HTTP/1.1\r\nHost: localhost\r\n"


def quoted(key: bytes) -> str:
    return urllib.parse.quote(key, safe="")


class Answer:
    """What `curl --include` printed."""

    def __init__(self, result: cluster.Result) -> None:
        self.code = result.code
        printed = result.bytes.removeprefix(b"HTTP/1.1 100 Continue\r\n\r\n")
        head, _, self.body = printed.partition(b"\r\n\r\n")
        first, *lines = head.decode().split("\r\n")
        assert first, result
        self.status = int(first.split()[1])
        self.headers = dict(line.split(": ", 1) for line in lines)
        self.outcome = self.headers["Quorate-Outcome"]

    def json(self) -> Any:
        return json.loads(self.body)

    def lines(self) -> list[Any]:
        return [json.loads(line) for line in self.body.splitlines()]


class Port:
    """The port for data of one node."""

    def __init__(self) -> None:
        self.number = cluster.free_ports(1)[0]
        self.address = f"127.0.0.1:{self.number}"

    def curl_once(self, path: str, *words: str, stdin: bytes = b"") -> Answer:
        return Answer(cluster.run(["curl", "-q", "--noproxy", "*", "--silent", "--include", "--globoff", *words,
                                   f"http://{self.address}{path}"], stdin=stdin))

    def curl(self, path: str, *words: str, stdin: bytes = b"") -> Answer:
        """Patient with a busy machine: asked again while the node says that it could not serve it."""
        path += f"{'&' if '?' in path else '?'}timeout={cluster.REQUEST_S}s"
        answers = []

        def served() -> bool:
            answers.append(self.curl_once(path, *words, stdin=stdin))
            return answers[-1].status != 503
        wait_until(served, PATIENCE_S, f"{path[:80]} is served")
        return answers[-1]

    def put(self, path: str, value: bytes, *words: str) -> Answer:
        return self.curl(path, "-X", "PUT", "--data-binary", "@-", *words, stdin=value)


class HttpTest(cluster.ClusterTest):
    def expect(self, answer: Answer, status: int, outcome: str = "done", reason: str | None = None) -> Answer:
        self.assertEqual((answer.status, answer.outcome), (status, outcome), answer.body[:500])
        if reason is not None:
            self.assertEqual(answer.json()["reason"], reason)
        return answer

    def connect(self, port: Port, sent: str = "") -> socket.socket:
        connection = socket.socket()
        self.addCleanup(connection.close)
        # So that the kernel does not read an answer of megabytes in the place of a client that does not.
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 16)
        connection.settimeout(PATIENCE_S)
        connection.connect(("127.0.0.1", port.number))
        connection.sendall(sent.encode())
        return connection

    def until_closed(self, connection: socket.socket) -> bytes:
        received = b""
        with contextlib.suppress(ConnectionResetError):
            while piece := connection.recv(MIB):
                received += piece
        return received

    def figure(self, node: cluster.Node, name: str) -> float:
        lines = node.get("/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(name))


class DataTest(HttpTest):
    """One node for all of these; each has keys of its own."""

    nodes: cluster.Cluster
    port: Port

    @classmethod
    def setUpClass(cls) -> None:
        cls.nodes, cls.port = cluster.Cluster(1), Port()
        cls.addClassCleanup(cls.nodes.close)
        cls.nodes.start_and_init("--http-data", cls.port.address)
        for name in ("orders", "copy", "sales", "scanned"):
            cls.nodes.create_keyspace(name, "--partitions", "4")
        cls.nodes.create_keyspace("carts", "--partitions", "1", "--replication", "quorum", "--conflict", "siblings")

    def test_a_transaction_applies_all_or_nothing_and_once(self) -> None:
        def transact(lines: list[Any], query: str = "", kind: str = "application/x-ndjson") -> Answer:
            return self.port.curl(f"/v1/transact{query}", "-H", f"Content-Type: {kind}", "--data-binary", "@-",
                                  stdin="\n".join(map(json.dumps, lines)).encode())
        lines = [{"op": "increment", "keyspace": "orders", "key": "sold", "delta": 3},
                 {"op": "put", "keyspace": "sales", "key": "sale", "value": "<b>", "if_absent": True},
                 {"op": "get", "keyspace": "sales", "key": "sale"}]
        query = f"?request_id={'ab' * 16}-1-{time.time_ns() // 1000}"
        for _ in range(2):
            results = self.expect(transact(lines, query), 200).lines()
            self.assertEqual([each.get("value", "none") for each in results], [3, "none", None])
        early = transact(lines, f"?request_id={'ab' * 16}-2-{time.time_ns() // 1000 + 300_000_000}")
        self.assertIn("ahead of this node's clock", self.expect(early, 400, "not-done").json()["message"])
        refused = self.expect(transact(lines), 412, "not-done", "CONDITION_FALSE").json()
        self.assertEqual((refused["operation"], refused["current_value"]), (1, "<b>"))
        self.expect(transact(lines[:1], kind="text/plain"), 400, "not-done")  # as a web page may send it
        self.expect(transact([lines[0], {**lines[0], "keyspace": "carts"}]), 501, "not-done", "NEEDS_RAFT")
        for wrong, why in (([lines[0], {"op": "get", "key": "k"}], 'line 2: "keyspace" is missing'),
                           ([lines[0], [[0]] * 100_000], "line 2: not one JSON object"),
                           ([{**lines[0], "keyspace": ""}], "not empty"),
                           ([lines[2]] * 257, "at most 256"), ([], "must be 1..256")):
            self.assertIn(why, self.expect(transact(wrong), 400, "not-done").json()["message"])
        self.assertEqual(self.port.curl(f"{ORDERS}/sold").body, b"3")
        self.assertEqual(self.port.curl("/v1/transact").headers["Allow"], "POST")

    def test_puts_gets_and_deletes_under_conditions(self) -> None:
        port, key = self.port, f"{ORDERS}/cart"
        self.expect(port.curl(key), 404, "not-done", "KEY_NOT_FOUND")
        first = self.expect(port.put(key, b"one", "-H", "If-None-Match: *"), 201).headers["ETag"]
        self.assertEqual(first, f'"{self.nodes.kvctl_again("get", "orders", "cart").json()["version"]}"')
        second = self.expect(port.put(key, b"two", "-H", f"If-Match: {first}"), 204).headers["ETag"]
        for header in ("If-None-Match: *", f"If-Match: {first}", f"If-Match: W/{second}", 'If-Match: "other"'):
            refused = self.expect(port.put(key, b"lost", "-H", header), 412, "not-done", "CONDITION_FALSE")
            self.assertEqual((refused.headers["ETag"], refused.json()["current_value"]), (second, "two"))
        self.expect(port.put(key, b"lost", "-H", "If-Match;"), 400, "not-done")  # curl's way to an empty one
        self.expect(port.put(key, b"lost", "-H", f"If-Match: {first}, {second}"), 501, "not-done")
        self.expect(port.curl(key, "-X", "DELETE", "-H", f"If-Match: {first}"), 412, "not-done")
        self.assertEqual(self.expect(port.curl(key, "-H", f"If-None-Match: {first}"), 200).body, b"two")
        self.assertEqual(self.expect(port.curl(key, "-H", f"If-None-Match: {second}"), 304).body, b"")
        head = self.expect(port.curl(key, "--head"), 200)
        self.assertEqual((head.headers["Content-Length"], head.headers["ETag"], head.body), ("3", second, b""))
        deleted = self.expect(port.curl(key, "-X", "DELETE", "-H", f"If-Match: {second}"), 204)
        self.assertEqual(deleted.headers["Quorate-Existed"], "true")
        self.assertEqual(self.expect(port.curl(key, "-X", "DELETE"), 204).headers["Quorate-Existed"], "false")

    def test_if_match_with_a_star_needs_the_key(self) -> None:
        port, key, star = self.port, f"{ORDERS}/present", ("-H", "If-Match: *")
        for method in ("PUT", "PATCH", "DELETE"):
            path = key if method == "DELETE" else f"{key}?ttl=1h"
            refused = self.expect(port.curl(path, "-X", method, *star), 412, "not-done", "CONDITION_FALSE")
            self.assertNotIn("current_value", refused.json())
        self.expect(port.put(key, b"one"), 204)
        self.expect(port.put(key, b"two", *star), 204)
        self.assertEqual(port.curl(key).body, b"two")
        self.expect(port.curl(f"{key}?ttl=1h", "-X", "PATCH", *star), 204)
        self.expect(port.curl(key, "-X", "DELETE", *star), 204)

    def test_a_key_expires_when_its_last_put_or_patch_says(self) -> None:
        port, key = self.port, f"{ORDERS}/lock"

        def hours_left() -> int | None:
            left = self.expect(port.curl(key, "--head"), 200).headers.get("Quorate-Ttl-Ms")
            return None if left is None else round(int(left) / 3_600_000)

        def patch(ttl: str, *words: str) -> Answer:
            return port.curl(f"{key}?ttl={ttl}", "-X", "PATCH", *words)
        self.expect(patch("1h"), 404, "not-done", "KEY_NOT_FOUND")
        version = self.expect(port.put(f"{key}?ttl=2d", b"anna"), 204).headers["ETag"]
        self.assertEqual(hours_left(), 48)
        line = port.curl(f"{ORDERS}?prefix=lock").body
        self.assert_code(cluster.DONE,
                         self.nodes.kvctl_again("import", "orders", "-", stdin=line.replace(b"lock", b"imported")))
        self.assertEqual(round(port.curl(f"{ORDERS}?prefix=imported").json()["ttl_ms"] / 3_600_000), 48)
        self.assertEqual(self.expect(patch("1ms", "-H", 'If-Match: "other"'), 412, "not-done").json()["current_value"],
                         "anna")
        self.assertEqual(self.expect(patch("5h", "-H", f"If-Match: {version}"), 204).headers["ETag"], version)
        self.assertEqual(hours_left(), 5)
        self.assertIn("?ttl=", self.expect(port.curl(key, "-X", "PATCH"), 400, "not-done").json()["message"])
        self.expect(patch("never"), 204)
        self.assertIsNone(hours_left())
        got = port.curl(key)
        self.assertEqual((got.body, got.headers["ETag"]), (b"anna", version))
        self.expect(patch("1ms"), 204)
        wait_until(lambda: port.curl(key).status == 404, PATIENCE_S, "the key is gone")

    def test_on_loopback_a_host_by_another_name_is_not_served(self) -> None:
        port, key = self.port, f"{ORDERS}/hosted"
        self.assertEqual(self.expect(port.put(key, b"v", "-H", "Host: page.example"), 421, "not-done").json()["field"],
                         "Host")
        self.expect(port.curl(ORDERS, "-H", "Host: page.example"), 421, "not-done")
        self.expect(port.curl(key, "-H", f"Host: localhost:{port.number}"), 404, "not-done", "KEY_NOT_FOUND")

    def test_keys_and_values_are_bytes_whatever_the_headers_say(self) -> None:
        key = f"{ORDERS}/{quoted(bytes(range(256)) * 16)}"
        ways = ((), ("-H", "Content-Type: multipart/form-data; boundary=x"), ("-H", "Content-Type: text/html"),
                ("-H", "Transfer-Encoding: chunked"), ("-H", "Expect: 100-continue"), ("--http1.0",))
        for seed, words in enumerate(ways):
            value = b"<html>a=1&b=%zz" + random.Random(seed).randbytes(MIB - 15)
            self.expect(self.port.put(key, value, *words), 204)
            got = self.expect(self.port.curl(key, "-H", "Accept-Encoding: gzip, br", "--range", "0-9"), 200)
            self.assertTrue(got.body == value, words)
            self.assertEqual(got.headers["Content-Type"], "application/octet-stream")
        self.expect(self.port.curl(f"{ORDERS}/a/b+c", "-X", "PUT"), 204)  # without any body
        self.assertEqual(self.nodes.kvctl_again("get", "orders", "a/b+c").json()["value"], "")
        self.expect(self.port.curl(f"{ORDERS}/a%2Fb%2Bc"), 200)

    def test_mistakes_are_refused_by_name(self) -> None:
        port, key = self.port, f"{ORDERS}/never"
        self.assertIn("ttl", self.expect(port.put(f"{key}?expires=5s", b"v"), 400, "not-done").json()["message"])
        self.assertIn("never", self.expect(port.put(f"{key}?ttl=0", b"v"), 400, "not-done").json()["message"])
        self.assertEqual(self.expect(port.curl(key, "-d", "v"), 405, "not-done").headers["Allow"],
                         "GET, HEAD, PUT, PATCH, DELETE")
        self.expect(port.curl("/metrics"), 404, "not-done", "INVALID_FIELD")
        self.expect(port.curl("/v1/keyspaces/none/keys"), 404, "not-done", "KEYSPACE_NOT_FOUND")
        self.expect(port.curl(f"{ORDERS}/"), 400, "not-done")
        self.expect(port.curl(ORDERS, "--http1.0"), 505, "not-done")
        self.expect(port.curl(key, "-H", "Padding: " + "x" * 70_000), 431, "not-done")
        self.expect(port.put(key, bytes(MIB + 1)), 413, "not-done")
        self.expect(port.put(key, bytes(17 * MIB), "-H", "Transfer-Encoding: chunked"), 413, "not-done")
        # It reads only when it has sent everything, and is told all the same.
        client = http.client.HTTPConnection(port.address, timeout=PATIENCE_S)
        self.addCleanup(client.close)
        client.request("PUT", key, bytes(17 * MIB))
        self.assertEqual(client.getresponse().status, 413)
        self.expect(port.curl(key), 404, "not-done")

    def test_a_body_that_is_not_whole_is_not_stored(self) -> None:
        chunked = "Transfer-Encoding: chunked\r\n\r\n"
        for rest in ("Content-Length: 9\r\n\r\nhalf", chunked + "4\r\nhalf\r\n", chunked + "2\r\nhalf\r\n0\r\n\r\n",
                     chunked + "4" * 100_000, chunked + "0x4\r\nhalf\r\n0\r\n\r\n",
                     chunked + "4;x\nhalf\r\n0\r\n\r\n", chunked + '4;x="\n"\r\nhalf\r\n0\r\n\r\n',
                     "Host: other\r\nContent-Length: 4\r\n\r\nhalf"):
            connection = self.connect(self.port, f"PUT {ORDERS}/half {VERSION}{rest}")
            connection.shutdown(socket.SHUT_WR)
            self.assertRegex(self.until_closed(connection), rb"(?s)^HTTP/1.1 400 .*Outcome: not-done", rest[:60])
        self.expect(self.port.curl(f"{ORDERS}/half"), 404, "not-done")

    def test_heads_and_trailers_are_read_as_rfc_9112_says(self) -> None:
        trailed = "Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\nX-Sum: 1\r\n\r\n"
        for rest, status in ((VERSION + trailed, b"204"), ("HTTP/1.1\r\n" + trailed, b"400"),
                             ("HTTP/1.0\r\n\r\nno length", b"400")):
            received = self.until_closed(self.connect(self.port, f"PUT {ORDERS}/rfc?timeout=2m {rest}"))
            self.assertRegex(received, rb"(?s)^HTTP/1.1 " + status + rb".*\r\nDate: \w{3}, .* GMT\r\n", rest)
        self.assertEqual(self.port.curl(f"{ORDERS}/rfc").body, b"ab")

    def test_a_session_that_outgrows_its_header_goes_on_linearizably(self) -> None:
        # A SessionToken with an entry for each of 300 other keyspaces, whose ids are varints of two bytes.
        token = "".join(f"0a2008{128 + i % 128:02x}{8 + i // 128:02x}18{'ff' * 9}012210{'01' * 16}" for i in range(300))
        key = f"{ORDERS}/outgrown"
        put = self.expect(self.port.put(key, b"v", "-H", f"Quorate-Session: {token}"), 204)
        self.assertEqual(put.headers["Quorate-Session"], "linearizable")
        got = self.expect(self.port.curl(f"{key}?read=session", "-H", "Quorate-Session: linearizable"), 200)
        self.assertEqual((got.headers["Quorate-Linearizable"], got.headers["Quorate-Session"]),
                         ("true", "linearizable"))

    def test_the_framing_of_a_body_is_bounded(self) -> None:
        head = f"PUT {ORDERS}/framed?timeout=2m {VERSION}Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n"
        chunk = f"1;{'x' * 1024}\r\nv\r\n"
        for chunks, status in ((2, b"204"), (1100, b"400")):
            connection = self.connect(self.port, head + chunk * chunks + "0\r\n\r\n")
            self.assertEqual(self.until_closed(connection)[:12], b"HTTP/1.1 " + status)
        self.assertEqual(self.port.curl(f"{ORDERS}/framed").body, b"vv")

    def test_a_connection_carries_many_requests_but_none_out_of_a_refused_body(self) -> None:
        self.expect(self.port.put(f"{ORDERS}/kept", b"first"), 204)
        line = f"{ORDERS}/kept?timeout=2m {VERSION}"
        delete = f"DELETE {line}\r\n"
        received = self.until_closed(self.connect(
            self.port, f"PUT {line}Content-Length: 6\r\n\r\nsecondGET {line}\r\n"
                       f"POST {line}Content-Length: {len(delete)}\r\n\r\n{delete}"))
        self.assertRegex(received, rb"(?s)^HTTP/1.1 204 .*HTTP/1.1 200 .*secondHTTP/1.1 405 .*Connection: close")
        self.assertEqual(received.count(b"HTTP/1.1 "), 3)
        self.assertEqual(self.port.curl(f"{ORDERS}/kept").body, b"second")

    def test_scans_print_what_export_prints_and_go_on_behind_a_key(self) -> None:
        keys = "/v1/keyspaces/scanned/keys"
        records = {b"a 1": b"\xff\x00", b"a 2": "\"ä\"\n\x01".encode(), b"a\xff": b"", b"b": b"x" * MIB,
                   b"c": b"y" * MIB}
        for key, value in records.items():
            self.expect(self.port.put(f"{keys}/{quoted(key)}", value), 204)
        whole = self.expect(self.port.curl(keys), 200)
        self.assertEqual(whole.code, 0)
        chunks = self.port.curl(keys, "--raw").body.split(b"\r\n")[1::2]
        self.assertEqual(max(len(chunk) for chunk in chunks), 1 << 16)
        exported = self.nodes.kvctl_again("export", "scanned", output="jsonl").bytes
        self.assertTrue([line.rsplit(b',"version"', 1)[0] + b"}" for line in whole.body.splitlines()]
                        == exported.splitlines())
        self.assert_code(cluster.DONE, self.nodes.kvctl_again("import", "copy", "-", stdin=whole.body))
        self.assertTrue(self.nodes.kvctl_again("export", "copy", output="jsonl").bytes == exported)

        def found(query: str) -> list[str]:
            lines = self.expect(self.port.curl(f"{keys}?{query}"), 200).lines()
            return [line.get("key") or line["key_b64"] for line in lines]
        self.assertEqual(found("prefix=a+"), ["a 1", "a 2"])
        self.assertEqual(found("prefix=a&after=a%201"), ["a 2", "Yf8="])
        self.assertEqual(found("begin=a%FF&end=c"), ["Yf8=", "b"])
        self.assertEqual(found("after=a+2&limit=2&read=any"), ["Yf8=", "b"])
        self.assertEqual(found("prefix=a&after=z"), [])
        self.assertEqual(list(self.port.curl(f"{keys}?keys_only").lines()[0]), ["key", "version"])

    def test_siblings_are_shown_and_replaced_with_their_context(self) -> None:
        port, key = self.port, "/v1/keyspaces/carts/keys/anna"
        self.expect(port.put(key, b"apples"), 204)
        self.expect(port.put(f"{key}?quorum=all", b"pears"), 204)
        both = self.expect(port.curl(key), 409, "done", "SIBLINGS")
        for shown in (both.json(), port.curl("/v1/keyspaces/carts/keys").json()):
            self.assertEqual({shown["value"], shown["siblings"][0]["value"]}, {"apples", "pears"})
        self.expect(port.put(key, b"fruit", "-H", f"Quorate-Context: {both.headers['Quorate-Context']}"), 204)
        one = self.expect(port.curl(key), 200)
        self.assertEqual(one.body, b"fruit")
        self.expect(port.put(key, b"lost", "-H", f"If-Match: {one.headers['ETag']}"), 501, "not-done", "NEEDS_RAFT")
        self.expect(port.curl(f"{key}?ttl=1h", "-X", "PATCH"), 501, "not-done", "NEEDS_RAFT")
        self.expect(port.put(f"{key}?ttl=1h", b"lost"), 400, "not-done", "INVALID_FIELD")

    def test_read_modes_and_sessions(self) -> None:
        port, key = self.port, f"{ORDERS}/seen"
        token = self.expect(port.put(key, b"v", "-H", "Quorate-Session: new"), 204).headers["Quorate-Session"]
        self.assertNotEqual(token, "new")
        got = self.expect(port.curl(f"{key}?read=session", "-H", f"Quorate-Session: {token}"), 200)
        self.assertIn("Quorate-Session", got.headers)
        for path, status in ((f"{key}?ttl=5s", 400), ("/v1/keyspaces/none/keys/k", 404)):
            failed = self.expect(port.curl(path, "-H", f"Quorate-Session: {token}"), status, "not-done")
            self.assertEqual(failed.headers.get("Quorate-Session"), token)
        lost = self.expect(port.curl(f"{key}?read=session", "-H", "Quorate-Session: "), 400, "not-done")
        self.assertEqual(lost.json()["field"], "Quorate-Session")
        self.expect(port.curl(f"{key}?read=bounded&staleness_bound=1m"), 200)
        self.assertEqual(port.curl(key).headers["Quorate-Linearizable"], "true")

    def test_requests_are_counted_with_those_by_grpc(self) -> None:
        node, name = self.nodes.nodes[0], 'quorate_requests_total{method="Get",keyspace="orders"}'
        before = self.figure(node, name)
        self.port.curl_once(f"{ORDERS}/counted")
        self.assertEqual(self.figure(node, name), before + 1)

    def test_a_taken_port_is_told_before_the_folder_is_made(self) -> None:
        other = self.nodes.add_node("other")
        result = other.run_to_end("--http-data", self.port.address)
        self.assert_code(cluster.REFUSED, result)
        self.assertIn("--http-data", result.errors)
        self.assertFalse(os.path.exists(other.data_dir))


class ThreeNodesTest(HttpTest):
    def test_any_node_serves_and_one_that_is_left_alone_says_so(self) -> None:
        nodes, ports = self.new_cluster(3), [Port() for _ in range(3)]
        for node, port in zip(nodes.nodes, ports):
            node.start("--http-data", port.address)
        for node in nodes.nodes:
            node.wait_up()
        self.assert_code(cluster.DONE, nodes.kvctl_again("init", endpoints=nodes.nodes[:1]))
        for node in nodes.nodes:
            node.wait_ready()
        nodes.create_keyspace("orders", "--partitions", "1")
        for number, port in enumerate(ports):
            value = b"%d" % number
            wait_until(lambda: port.put(f"{ORDERS}/k", value).outcome == "done", PATIENCE_S, "a put is done")
            wait_until(lambda: port.curl(f"{ORDERS}/k?ttl=1d", "-X", "PATCH").status == 204, PATIENCE_S,
                       "a touch is done")
            for other in ports:
                self.assertIn("Quorate-Ttl-Ms", other.curl(f"{ORDERS}/k", "--head").headers)
                self.assertEqual(self.expect(other.curl(f"{ORDERS}/k"), 200).body, value)
            self.assertEqual(self.expect(port.curl(ORDERS), 200).json()["value"], value.decode())
        for node in nodes.nodes[1:]:
            node.kill()
        answer = ports[0].curl_once(f"{ORDERS}/k?timeout=300ms", "-X", "DELETE")
        self.assertIn((answer.status, answer.outcome, "Retry-After" in answer.headers),
                      ((503, "not-done", True), (504, "unknown", False)))


class BoundsTest(HttpTest):
    def start(self, *options: str, megabytes: int = 0) -> tuple[cluster.Node, Port]:
        nodes, port = self.new_cluster(1), Port()
        nodes.start_and_init("--http-data", port.address, *options)
        nodes.create_keyspace("large", "--partitions", "1")
        if megabytes:  # not by HTTP, where a short --slow-reader-timeout ends a curl that a busy machine holds up
            lines = "".join(json.dumps({"key": f"{number:02}", "value": "v" * MIB}) + "\n"
                            for number in range(megabytes))
            self.assert_code(cluster.DONE, nodes.kvctl_again("import", "large", "-", stdin=lines.encode()))
        return nodes.nodes[0], port

    def inflight(self, node: cluster.Node, kind: str) -> float:
        return self.figure(node, f'quorate_requests_inflight{{kind="{kind}"}}')

    def test_idle_threads_keep_little_memory(self) -> None:
        node, port = self.start()
        connection = self.enterContext(contextlib.closing(http.client.HTTPConnection(port.address, timeout=PATIENCE_S)))
        before = self.figure(node, "process_resident_memory_bytes")
        for number in range(2000):  # the threads take turns, and each would cache blocks of many sizes
            connection.request("GET", f"{LARGE}/absent", headers={"Unused": "x" * (number * 37 % 4000)})
            self.assertEqual(json.load(connection.getresponse())["reason"], "KEY_NOT_FOUND")
        self.assertLess(self.figure(node, "process_resident_memory_bytes") - before, 15 * MIB)

    def test_silent_and_slow_clients_do_not_shut_others_out(self) -> None:
        node, port = self.start("--slow-reader-timeout", "60m", "--connections-max", "800")
        silent = [self.connect(port, "GET /v1" * (number % 2)) for number in range(250)]  # of 200 that it keeps
        self.expect(port.curl(f"{LARGE}/k"), 404, "not-done")
        self.assertEqual(self.until_closed(silent[0]), b"")
        for _ in range(130):  # of 128 threads
            self.connect(port, f"PUT {LARGE}/k {VERSION}Content-Length: {16 * MIB}\r\n\r\nv")
        self.expect(port.put(f"{LARGE}/k", b"v"), 204)
        self.assertEqual(node.stop()[0], 0)

    def test_who_stalls_is_cut_off_and_holds_nothing(self) -> None:
        node, port = self.start("--slow-reader-timeout", "3s", megabytes=12)
        silent = self.connect(port, "GET /v1")
        unread = self.connect(port, f"GET {LARGE}?timeout=10m {VERSION}\r\n")
        self.assertEqual(unread.recv(12), b"HTTP/1.1 200")
        dripping = self.connect(port, f"PUT {LARGE}/k {VERSION}Content-Length: {MIB}\r\n\r\n")
        dripping.settimeout(0.2)

        def answered_after_a_byte() -> bool:
            dripping.sendall(b"v")
            with contextlib.suppress(TimeoutError):
                return dripping.recv(12) == b"HTTP/1.1 400"
            return False
        wait_until(answered_after_a_byte, PATIENCE_S, "a body that drips is refused")
        self.assertEqual(self.until_closed(silent), b"")
        wait_until(lambda: self.inflight(node, "scan") + self.inflight(node, "write") == 0, PATIENCE_S,
                   "nothing is held")
        self.assertFalse(self.until_closed(unread).endswith(b"\r\n0\r\n\r\n"))

    def test_a_node_that_stops_breaks_its_scans_off_and_waits_for_nobody(self) -> None:
        node, port = self.start("--slow-reader-timeout", "60m", megabytes=20)
        self.connect(port)
        self.connect(port, f"PUT {LARGE}/k {VERSION}Content-Length: 2\r\n\r\nv")
        self.assertEqual(self.connect(port, f"GET {LARGE}?timeout=10m {VERSION}\r\n").recv(12), b"HTTP/1.1 200")
        with subprocess.Popen(["curl", "-q", "--noproxy", "*", "--silent", f"http://{port.address}{LARGE}?timeout=10m"],
                              stdout=subprocess.PIPE) as curl:
            assert curl.stdout is not None
            self.assertEqual(curl.stdout.read(11), b'{"key":"00"')
            wait_until(lambda: self.inflight(node, "write") == 1, PATIENCE_S, "the put has its thread")
            self.assertEqual(node.stop()[0], 0)
            curl.stdout.read()
            self.assertIn(curl.wait(), (18, 56))  # closed, or reset, before the end


if __name__ == "__main__":
    cluster.main()
