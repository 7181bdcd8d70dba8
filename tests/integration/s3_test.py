"""Backups in a real S3 server that checks signatures (`rclone serve s3`), behind a proxy that adds faults.

It needs micromamba to install rclone into build/s3/ once, and namespaces: in them no request can leave the
machine, and the server's disk is a small tmpfs. Exit codes: 0 passed, 1 failed, 77 cannot run here.
"""

import contextlib
import http.client
import http.server
import itertools
import json
import pathlib
import random
import socket
import subprocess
import sys
import threading

import cluster
import conda_forge
import wired
from cluster import CANNOT_SERVE, DONE, NOT_FOUND, PATIENCE_S, REFUSED

PROGRAMS = pathlib.Path(cluster.TREE, "build", "s3")
NOT_AUTHORISED = 7
KEY_ID, SECRET, WRONG_SECRET = "test-key-id", "right/secret+0123456789", "wrong/secret+0123456789"
PREFIX = "shop 1+1=2/größe%41&"
URL = f"s3://bucket/{PREFIX}"
DISK_BYTES, KEYS_OF_A_PAGE = 4 << 20, 1000
RECORDS = {f"key-{i}": random.Random(i).randbytes(500).hex() for i in range(400)}


class Relay(http.server.BaseHTTPRequestHandler):
    """Passes a request on as it was signed, unless the server's `faults` have one for its method: a status to
    answer with, "cut request" or "cut answer"."""

    protocol_version = "HTTP/1.1"

    def relay(self):
        fault = next(self.server.faults.get(self.command, iter(())), None)
        self.server.seen.append((self.command, self.path, fault))
        # libcurl itself repeats a request whose reused connection is cut, which would hide kvctl's retry.
        self.close_connection = bool(self.server.faults)
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size // 2 if fault == "cut request" else size)
        if isinstance(fault, int):
            self.answer(fault, b"", 0)
        elif fault != "cut request":
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.s3_port, PATIENCE_S)) as s3:
                s3.request(self.command, self.path, body, dict(self.headers))
                answer = s3.getresponse()
                body = answer.read()
            self.answer(answer.status, body[:len(body) // 2] if fault else body, len(body))

    def answer(self, status, body, promised_bytes):
        self.send_response_only(status)
        self.send_header("Content-Length", str(promised_bytes))
        self.send_header("Connection", "close" if self.close_connection else "keep-alive")
        if status // 100 == 3:
            self.send_header("Location", f"http://127.0.0.1:{self.server.server_port}/elsewhere")
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = relay


class S3Test(cluster.ClusterTest):

    def setUp(self):
        self.use_new_cluster()
        self.nodes.create_keyspace("orders", "--partitions", "2")
        lines = "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in RECORDS.items())
        self.assert_code(DONE, self.nodes.kvctl_again("import", "orders", "-", stdin=lines.encode()))
        self.disk = pathlib.Path(self.nodes.folder, "disk")
        self.disk.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "none", self.disk], check=True)
        self.addCleanup(subprocess.run, ["umount", self.disk], check=True)
        (self.disk / "bucket").mkdir()
        self.objects = self.disk / "bucket" / PREFIX
        self.proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Relay))
        self.proxy.faults, self.proxy.seen, self.proxy.s3_port = {}, [], self.start_s3()
        threading.Thread(target=self.proxy.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(self.proxy.shutdown)

    def use_new_cluster(self):
        self.nodes = self.new_cluster(1)
        self.nodes.start_and_init()

    def start_s3(self):
        port, = cluster.free_ports(1)
        self.s3 = self.enterContext(subprocess.Popen(
            [PROGRAMS / "bin" / "rclone", "serve", "s3", self.disk, "--addr", f"127.0.0.1:{port}",
             "--auth-key", f"{KEY_ID},{SECRET}", "--config", "", "--log-level", "CRITICAL"],
            env={"HOME": self.nodes.folder}))
        self.addCleanup(self.s3.kill)

        def listens():
            self.assertIsNone(self.s3.poll(), "rclone ended")
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port)) == 0

        cluster.wait_until(listens, PATIENCE_S, "rclone listens")
        return port

    def kvctl(self, *words, code=DONE, says="", output="json", **variables):
        """None of the caller's variables gets in, least of all real keys, another endpoint or a proxy."""
        variables = {"HOME": self.nodes.folder, "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.proxy.server_port}",
                     "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, **variables}
        result = cluster.run(["env", "-i", *(f"{name}={value}" for name, value in variables.items()),
                              *self.nodes.kvctl_command(*words, timeout=cluster.REQUEST_S, output=output)])
        self.assert_code(code, result)
        self.assertIn(says, result.errors)
        for secret in (SECRET, WRONG_SECRET):
            self.assertNotIn(secret, result.output + result.errors)
        return result

    def create(self):
        return self.kvctl("backup", "create", URL).json()["backup"]

    def listed(self):
        return [each["backup"] for each in self.kvctl("backup", "list", URL).json()["backups"] if each["snapshots"]]

    def assert_restores(self, records):
        self.use_new_cluster()
        self.kvctl("restore", URL)
        self.assertEqual(self.nodes.export("orders"), records)

    def test_backups_are_created_listed_verified_pruned_and_restored(self):
        first = self.create()
        self.assert_code(DONE, self.nodes.kvctl_again("put", "orders", "later", "value"))
        second = self.create()
        self.assertEqual(self.listed(), [first, second])
        self.assertEqual([each["ok"] for each in self.kvctl("backup", "verify", URL).json()["backups"]], [True, True])
        self.kvctl("backup", "prune", URL, "--keep", "1")
        self.assertEqual({file.parent for file in self.disk.rglob("*") if file.is_file()}, {self.objects / second})
        self.assert_restores({**RECORDS, "later": "value"})

    def test_a_listing_has_the_backups_of_all_pages(self):
        backups = [self.create()]
        # These stand between the two backups, by name and by age, and are no part of either.
        for i in range(2 * KEYS_OF_A_PAGE):
            (self.objects / f"{backups[0]}_{i}").touch()
        # rclone caches directories, and with --dir-cache-time 0 it spins.
        self.s3.kill()
        self.proxy.s3_port = self.start_s3()
        backups.append(self.create())
        self.proxy.seen.clear()
        self.assertEqual(self.listed(), backups)
        self.assertEqual(len({path for _, path, _ in self.proxy.seen if "continuation-token=" in path}), 2)

    def test_server_errors_and_cut_connections_are_retried(self):
        self.proxy.faults = {"PUT": itertools.cycle([503, "cut request", None])}
        self.kvctl("backup", "create", URL, says="trying again", output="table")
        self.proxy.faults = {"GET": itertools.cycle([503, "cut answer", None])}
        self.assert_restores(RECORDS)
        self.assertLessEqual({("PUT", 503), ("PUT", "cut request"), ("GET", 503), ("GET", "cut answer")},
                             {(method, fault) for method, path, fault in self.proxy.seen if "/records-" in path})

    def test_wrong_keys_are_refused_at_once(self):
        for words in (("backup", "create"), ("backup", "list"), ("restore",)):
            for output in ("json", "table"):
                self.proxy.seen.clear()
                self.kvctl(*words, URL, code=NOT_AUTHORISED, says="SignatureDoesNotMatch", output=output,
                           AWS_SECRET_ACCESS_KEY=WRONG_SECRET)
                self.assertEqual(len(self.proxy.seen), 1)
        self.kvctl("backup", "list", URL, code=NOT_AUTHORISED, says="InvalidAccessKeyId", AWS_ACCESS_KEY_ID="unknown")

    def test_keys_come_from_a_credentials_file(self):
        file = pathlib.Path(self.nodes.folder, ".aws", "credentials")
        file.parent.mkdir()
        file.write_text("".join(f"[{profile}]\naws_access_key_id = {KEY_ID}\naws_secret_access_key = {secret}\n"
                                for profile, secret in (("default", SECRET), ("old", WRONG_SECRET))))
        unset = {"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}
        self.kvctl("backup", "create", URL, **unset)
        self.kvctl("backup", "list", URL, code=NOT_AUTHORISED, AWS_PROFILE="old", **unset)
        named = file.rename(file.with_name("named"))
        self.kvctl("backup", "list", URL, "--s3-credentials", str(named), AWS_SECRET_ACCESS_KEY=WRONG_SECRET)

    def test_a_missing_bucket_is_not_taken_for_an_empty_one(self):
        for command in ("create", "list"):
            self.kvctl("backup", command, "s3://missing/shop", code=REFUSED, says="NoSuchBucket")
        self.kvctl("backup", "list", URL, code=NOT_FOUND, says="has no backup")

    def test_a_redirect_is_not_followed(self):
        for method, status in (("GET", 301), ("PUT", 307)):
            self.proxy.faults = {method: iter([status])}
            self.kvctl("backup", "create", URL, code=REFUSED, says="redirects are not followed")
        self.assertNotIn("/elsewhere", [path for _, path, _ in self.proxy.seen])

    def test_a_full_target_leaves_no_backup_and_takes_one_once_there_is_room(self):
        filler = self.disk / "filler"
        filler.write_bytes(bytes(DISK_BYTES - (64 << 10)))  # room for a manifest, but not for the records
        # rclone does not say that it is full, so this takes all the retries that a server error has.
        self.kvctl("backup", "create", URL, code=CANNOT_SERVE, says="Is the storage full?")
        self.kvctl("restore", URL, code=NOT_FOUND, says="has no finished backup")
        filler.unlink()
        # Other servers say it. Here the records fit, and the manifest does not.
        self.proxy.faults = {"PUT": iter([None, 507])}
        self.kvctl("backup", "create", URL, code=REFUSED, says="the storage is full")
        self.assertEqual(self.listed(), [])
        backup = self.create()
        self.assertEqual(self.listed(), [backup])
        self.assert_restores(RECORDS)

    def test_an_altered_object_is_refused_by_name(self):
        file, = (self.objects / self.create()).glob("records-*")
        content = bytearray(file.read_bytes())
        content[len(content) // 2] ^= 1
        file.write_bytes(content)
        name = f"{URL}/{file.relative_to(self.objects)}"
        self.kvctl("backup", "verify", URL, code=REFUSED, says=name)
        self.use_new_cluster()
        self.kvctl("restore", URL, code=REFUSED, says=name)
        self.assert_code(NOT_FOUND, self.nodes.kvctl_again("keyspace", "describe", "orders"))


def missing_capability():
    if not conda_forge.install(PROGRAMS, "rclone=1.73"):
        return "micromamba, to install rclone"
    wired.isolate()
    return "" if wired.is_inside() else "network-namespaces"


if __name__ == "__main__":
    if missing := missing_capability():
        print(f"missing capability: {missing}")
        sys.exit(77)
    cluster.main()
