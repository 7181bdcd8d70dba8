"""kvctl redis copy between two keyspaces, with TLS and tokens. tests/redis/copy_test.py uses a real Redis."""

import json
import pathlib
import socket
import ssl
import subprocess
from typing import Any

import children
import cluster
from access_test import NOT_AUTHORISED, Secured
from cluster import DONE, PATIENCE_S, REFUSED, UNREACHABLE, USAGE, wait_until
from resp_client import Client

WRITES = ("set text a ex 90000; hset hash f v; sadd set m; zadd zset 0.1 m; xadd stream 1 f v; xadd stream 2 f w; "
          "xgroup create stream g 0; xreadgroup group g c streams stream >; xdel stream 2; select 3; set other b; "
          "select 0; rpush list " + " ".join(map(str, range(2500))))
READS = ("get text; hgetall hash; smembers set; zscore zset m; xinfo stream stream; xinfo groups stream; "
         "xpending stream g; lrange list 0 -1; ttl list; dbsize; select 3; get other; select 0")


def run(client: Client, lines: str) -> list[Any]:
    return client.pipeline(line.split() for line in lines.split(";"))


class CopyTest(Secured):
    def new_cluster(self, nodes: int = 3) -> Any:
        made = super().new_cluster(nodes)
        made.enable_resp()
        return made

    def create(self, keyspace: str, *flags: str) -> Client:
        self.admin("keyspace", "create", keyspace, "--routing", "redis", "--replicas", "1", *flags)
        client = self.enterContext(Client(self.node.resp_port, tls=ssl.create_default_context(cafile=self.certs.ca)))
        self.assertEqual(client.call("AUTH", keyspace, self.token("mover")), "OK")
        wait_until(lambda: client.call("DEL", "ready") == 0, PATIENCE_S, "it serves")
        return client

    def copy(self, code: int, *words: str) -> cluster.Result:
        result = cluster.run(self.cluster.kvctl_command(*self.flags_of(""), "redis", "copy", *words, timeout=240))
        self.assert_code(code, result)
        self.assertNotIn(self.token("mover")[-30:-1], result.output + result.errors)
        return result

    def test_the_process_list_shows_no_password(self) -> None:
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        silent.settimeout(PATIENCE_S)
        url = f"redis://:se@cret@127.0.0.1:{silent.getsockname()[1]}"
        copy = self.enterContext(children.start([f"{cluster.BIN}/kvctl", "redis", "copy", url, url],
                                                stderr=subprocess.DEVNULL))
        self.addCleanup(copy.kill)
        connection = self.enterContext(silent.accept()[0])
        self.assertIn(b"se@cret", connection.recv(1000))
        shown = pathlib.Path(f"/proc/{copy.pid}/cmdline").read_text(encoding="utf-8")
        self.assertEqual(shown.count("redis://********@127.0.0.1"), 2, shown)

    def test_copies_verifies_and_refuses(self) -> None:
        self.start(1)
        self.add_user("mover", ("write", "*"))
        self.admin("auth", "enable")
        source, target = self.create("old"), self.create("new", "--value-bytes-max", "64KiB")
        address = f"127.0.0.1:{self.node.resp_port}"
        old, new = (f"rediss://{name}:{self.token('mover')}@{address}" for name in ("old", "new"))
        run(source, WRITES)
        run(target, "set hash stale ex 90000; set list stale ex 90000")
        self.assertEqual(self.copy(DONE, old, new).json()["copied"], 7)
        self.assertEqual(run(target, READS), run(source, READS))
        self.assertIn(target.call("TTL", "text"), range(80000, 91000))
        self.copy(DONE, old, f"rediss://new:@{address}", "--to-password-file", self.certs.path("mover.token"),
                  "--verify")

        source.pipeline([("XADD", b"\xff", 1, "f", "v"), ("XADD", b"\xff", 2, "f", bytes(70_000))])
        result = self.copy(REFUSED, old, new)
        self.assertEqual([key["key_b64"] for key in result.json()["skipped_keys"]], ["/w=="])
        self.assertEqual(json.loads(result.errors.splitlines()[-1])["error"]["reason"], "skipped")
        self.assertEqual(self.copy(REFUSED, old, new, "--verify").json()["differences"],
                         [{"database": 0, "key_b64": "/w==", "difference": "missing"}])

        for code, text, *words in (
                (REFUSED, "same database", old, old.replace("127.0.0.1", "localhost")),
                (REFUSED, "notifications", old, new, "--follow"),
                (REFUSED, "--routing redis", old, new.replace("new:", "k:")),
                (NOT_AUTHORISED, "WRONGPASS", old, new.replace("@", "x@")),
                (NOT_AUTHORISED, "not trusted", old, new, "--to-cacert", self.certs.path("admin.crt")),
                (NOT_AUTHORISED, "mismatch", old, new.replace("127.0.0.1", "127.1")),
                (UNREACHABLE, "refused", old, f"redis://127.0.0.1:{cluster.free_ports(1)[0]}"),
                (USAGE, "FROM_URL must name", old, new + "/1"),
                (USAGE, "usage", old, new, new)):
            self.assertIn(text, self.copy(code, *words).errors)


if __name__ == "__main__":
    cluster.main()
