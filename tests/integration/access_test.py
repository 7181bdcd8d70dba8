"""Users, grants, the audit log and quotas as their users meet them, those that are refused above all. The way there
under load is run from docs/operating/security.md."""

import csv
import glob
import http.client
import io
import json
import os
import re
import shutil
import ssl
import stat
import subprocess
import threading

import grpc

import cluster
from cluster import DONE, NOT_FOUND, PATIENCE_S, REFUSED, TREE, UNKNOWN, USAGE, ClusterTest, free_ports, run, wait_until
from everyday_test import Terminal
from libraries import DRIVERS, Driver
from library_scenarios import one
from plain_grpc import CHANNEL_OPTIONS, detail_of, messages
from tls_test import Authority, read

NOT_AUTHORISED = 7
NO_NAME, NO_GRANT = "no name", "no grant"
# Who has it, and who has all but that.
HOLDERS = {"any user": "nobody", "read": "reader", "write": "writer", "admin": "owner", "admin on *": "ops"}
LACKING = {"any user": [], "read": ["nobody", "other"], "write": ["reader", "other"], "admin": ["writer", "other"],
           "admin on *": ["owner", "other"]}
GRANTS = {"nobody": [], "reader": [("read", "k")], "writer": [("write", "k")], "owner": [("admin", "k*")],
          "ops": [("admin", "*")], "other": [("admin", "kk*"), ("admin", "K")]}


def table_of_calls():
    """call → what it needs, from the manual."""
    page = read(f"{TREE}/docs/operating/security.md")
    table = re.search(r"<!-- calls -->(.*)<!-- /calls -->", page, re.DOTALL).group(1)
    return {call: need for need, calls in re.findall(r"^\| (.+?) \| (.+) \|$", table, re.MULTILINE)
            for call in re.findall("`(.+?)`", calls)}


def calls_of_protos():
    """call → its path."""
    found = {}
    for path in glob.glob(f"{TREE}/proto/**/*.proto", recursive=True):
        text = read(path)
        package = re.search(r"^package (\S+);", text, re.MULTILINE).group(1)
        services = re.findall(r"^service (\w+) \{(.*?)^\}", text, re.MULTILINE | re.DOTALL)
        for service, body in [] if "/proto/bench/" in path else services:
            for name in re.findall(r"^ *rpc (\w+)\(", body, re.MULTILINE):
                found[f"{service}.{name}"] = f"/{package}.{service}/{name}"
    return found


def request_for(call):
    """One about the keyspace k that harms nothing."""
    service, name = call.split(".")
    request = getattr(messages("key_value" if service == "KeyValue" else
                               "admin"), name + "Request")()
    inner = request.operations.add().put if name == "Pipeline" else request
    fields = inner.DESCRIPTOR.fields_by_name
    if "header" in fields:
        inner.header.keyspace = "k"
    for field, value in (("keyspace", "k"), ("name", "k"), ("key", b"tried"), ("dry_run", True)):
        if field in fields:
            setattr(inner, field, value)
    if "names" in fields:
        inner.names.append("k")
    if name in ("Batch", "Transact"):
        request.operations.add().put.key = b"tried"
    if name == "ChangeAccess":
        request.change.set_rule.keyspaces = "k"
    return request


class Secured(ClusterTest):
    """Nodes that require TLS, with the keyspace k."""

    def start(self, nodes):
        self.certs = Authority(self)
        self.certs.cert("user", "admin")
        self.cluster = self.new_cluster(nodes)
        self.node = self.cluster.nodes[0]
        self.data_port, = free_ports(1)
        for node in self.cluster.nodes:
            http_data = ["--http-data", f"127.0.0.1:{self.data_port}"] if node is self.node else []
            node.start(*self.certs.node_flags(), *http_data)
        for node in self.cluster.nodes:
            node.wait_up()
        self.admin("init")
        for node in self.cluster.nodes:
            node.wait_ready()
        self.admin("keyspace", "create", "k", "--replicas", str(nodes), "--partitions", "2")
        self.admin("put", "k", "a", "1")

    def flags_of(self, user):
        name = (self.certs.user_flags(user) if user in ("admin", "anna") else
                ["--token-file", self.certs.path(user + ".token")] if user else [])
        return ["--cacert", self.certs.ca, *name]

    def kvctl(self, user, *words, **options):
        return self.cluster.kvctl_again(*self.flags_of(user), *words, **options)

    def admin(self, *words, **options):
        result = self.kvctl("admin", *words, **options)
        self.assert_code(DONE, result)
        return result

    def add_user(self, name, *grants):
        self.admin("user", "create", name, "--save", self.certs.path(name + ".token"))
        for right, keyspaces in grants:
            self.admin("grant", name, right, keyspaces)

    def token(self, user):
        return read(self.certs.path(user + ".token")).strip()

    def assert_refused(self, words, result):
        self.assert_code(NOT_AUTHORISED, result)
        error = json.loads(result.errors)["error"]
        self.assertEqual(error["outcome"], "not-done")
        self.assertIn(words, error["message"])

    def by_http(self, user, method, path, port=None, headers=None, body=None):
        """The answer, of which only the head has been read."""
        context = ssl.create_default_context(cafile=self.certs.ca)
        headers = dict(headers or {})
        if user == "anna":
            context.load_cert_chain(self.certs.path("anna.crt"), self.certs.path("anna.key"))
        elif user:
            headers["Authorization"] = "Bearer " + self.token(user)
        connection = http.client.HTTPSConnection("127.0.0.1", port or self.data_port, timeout=PATIENCE_S,
                                                 context=context)
        self.addCleanup(connection.close)
        connection.request(method, path, body, headers)
        return self.enterContext(connection.getresponse())

    def audit(self, name, has):
        """All lines of that file of all nodes, once one of them is as wanted."""
        def lines():
            paths = glob.glob(f"{self.cluster.folder}/*/audit/{name}.jsonl")
            return [json.loads(line) for path in paths for line in read(path).split("\n")[:-1]]
        wait_until(lambda: any(has.items() <= line.items() for line in lines()), PATIENCE_S, f"{name} has {has}")
        return lines()


class OneNodeTest(Secured):

    def setUp(self):
        self.start(1)

    def channel(self, address, *own):
        files = [read(path).encode() for path in (self.certs.ca, *own)]
        return self.enterContext(grpc.secure_channel(address, grpc.ssl_channel_credentials(*files), CHANNEL_OPTIONS))

    def verdict_by_grpc(self, channel, user, call, request=None):
        """None: it was let in, whatever came of it."""
        path = calls_of_protos()[call]
        encoded = (request or request_for(call)).SerializeToString()
        metadata = [("authorization", "Bearer " + self.token(user))] if user else []
        answers = channel.stream_stream(path)(iter([encoded]), PATIENCE_S, metadata, wait_for_ready=True)
        try:
            answer = next(answers)
            if call != "KeyValue.Pipeline":
                return None
            answer = messages("key_value").PipelineResponse.FromString(answer or next(answers))
            detail = answer.answers[0].error
        except grpc.RpcError as error:
            detail = detail_of(error)
        finally:
            answers.cancel()
        errors = messages("errors")
        return {errors.REASON_NO_NAME: NO_NAME, errors.REASON_NO_GRANT: NO_GRANT}.get(detail.reason)

    def verdict_by_http(self, user, call):
        method, _, path = call.rpartition(" ")
        answer = (self.by_http(user, method, "/v1/keyspaces/k/" + path + ("?ttl=1h" if method == "PATCH" else ""))
                  if method else self.by_http(user, "GET", path, self.node.http_port))
        self.assertNotIn(answer.status, (400, 405, 500))
        return {401: NO_NAME, 403: NO_GRANT}.get(answer.status)

    def test_a_backup_needs_admin_on_each_keyspace_and_brings_the_users_back(self):
        store = self.certs.path("backups")
        self.add_user("owner", ("admin", "k"), ("read", "other"))
        self.admin("keyspace", "create", "other", "--replicas", "1")
        without_users = self.kvctl(None, "backup", "create", store)
        self.assert_code(12, without_users)
        self.assertIn("lacks the users", without_users.errors)
        store += "2"
        self.admin("auth", "enable")
        self.assert_refused("admin on other", self.kvctl("owner", "backup", "create", store, "k", "other"))
        self.assert_refused("admin on '*'", self.kvctl("owner", "backup", "create", store))
        self.assert_code(DONE, self.kvctl("owner", "backup", "create", store, "k"))
        self.assert_refused("admin on other", self.kvctl("owner", "restore", store, "--as", "other"))
        for words in (("keyspace", "drop", "k", "--yes"), ("keyspace", "clone", "k~1", "k"),
                      ("keyspace", "purge", "k")):
            self.assert_code(DONE, self.kvctl("owner", *words))

        self.admin("backup", "create", store)
        self.admin("user", "drop", "owner")
        added = self.admin("restore", store, "--users", "--revive", "owner").json()["added"]
        self.assertEqual([each["kind"] for each in added], ["user", "grant", "grant"])
        self.assert_code(DONE, self.kvctl("owner", "put", "k", "a", "1"))

        self.admin("user", "drop", "owner")
        self.add_user("owner", *[("read", f"filler{number}") for number in range(63)])
        partial = self.kvctl("admin", "restore", store, "--users", "--revive", "*")
        self.assertIn("what is listed was added", partial.errors, "the second grant is one too many")

    def test_restoring_the_users_revives_only_those_that_are_named(self):
        store = self.certs.path("backups")
        for name in ("shop", "report", "gone"):
            self.add_user(name, ("read", "k"))
        self.admin("backup", "create", store)
        shop, = (each for each in self.admin("user", "list").json()["users"] if each["user"] == "shop")
        self.admin("token", "drop", "shop", *shop["token_ids"])
        self.admin("revoke", "shop", "k")
        for name in ("report", "gone"):
            self.admin("user", "drop", name)
        refused = self.kvctl("admin", "restore", store, "--users")
        self.assert_code(cluster.USAGE, refused)
        self.assertRegex(refused.errors, "gone.*report.*shop.*--revive")
        self.assert_code(cluster.NOT_FOUND, self.kvctl("admin", "restore", store, "--users", "--revive", "typo"))
        added = self.admin("restore", store, "--users", "--revive", "report").json()["added"]
        self.assertEqual([(each["kind"], each["of"]) for each in added], [("user", "report"), ("grant", "report")])

    def test_each_call_is_refused_without_its_grant_and_with_one_on_something_else(self):
        table = table_of_calls()
        self.assertEqual({call for call in table if "." in call}, set(calls_of_protos()), "each call has its line")
        by_http = re.findall(r"^\| ((?:`\w+`, )?`\w+) /v1/keyspaces/NAME/([\w/]+)",
                             read(f"{TREE}/docs/using/http.md"), re.M)
        self.assertEqual({call for call in table if " " in call},
                         {f"{method} {path}" for methods, path in by_http for method in re.findall(r"\w+", methods)})
        for user, grants in GRANTS.items():
            self.add_user(user, *grants)
        self.admin("names", "require")
        channel = self.channel(self.node.address)
        for call, need in table.items():
            wanted = {None: NO_NAME, HOLDERS[need]: None} if need in HOLDERS else {}
            for user, verdict in {**wanted, **dict.fromkeys(LACKING.get(need, []), NO_GRANT)}.items():
                with self.subTest(call=call, user=user):
                    self.assertEqual(self.verdict_by_grpc(channel, user, call) if "." in call
                                     else self.verdict_by_http(user, call), verdict)
        checksums = messages("admin").ListReplicasRequest(checksum=True)
        self.assertEqual(self.verdict_by_grpc(channel, "reader", "Admin.ListReplicas", checksums), NO_GRANT)
        checksums.keyspace = "k"
        self.assertIsNone(self.verdict_by_grpc(channel, "reader", "Admin.ListReplicas", checksums))
        self.assertEqual([self.node.get(page)[0] for page in ("/healthz", "/readyz")], [200, 200])
        self.assertIsInstance(channel.unary_unary("/grpc.health.v1.Health/Check")(b"", PATIENCE_S), bytes)
        as_admin = self.channel(self.node.peer_address, self.certs.path("admin.key"), self.certs.path("admin.crt"))
        with self.assertRaises(grpc.RpcError) as refused:
            as_admin.stream_unary(calls_of_protos()["Peer.Deliver"])(iter([b""]), PATIENCE_S, wait_for_ready=True)
        self.assertIn("node", refused.exception.details())

    def test_a_transaction_is_judged_charged_and_audited_in_each_of_its_keyspaces(self):
        self.admin("keyspace", "create", "prices", "--replicas", "1", "--partitions", "1")
        self.admin("audit", "prices", "all")
        self.add_user("shop", ("write", "k"), ("read", "prices"))
        self.add_user("blind", ("write", "k"))
        self.admin("names", "require")

        def transact(user, **second):
            lines = [{"op": "increment", "keyspace": "k", "key": "a"}, {"keyspace": "prices", "key": "tea", **second}]
            return self.kvctl(user, "transact", "-", stdin="\n".join(map(json.dumps, lines)).encode())
        self.assertIn("shop lacks write on prices", transact("shop", op="del").errors)
        self.assert_code(NOT_AUTHORISED, transact("blind", op="get"))
        self.assertEqual(transact("shop", op="check", if_absent=True).json()["results"][0]["value"], 2)
        self.audit("data", {"call": "Transact", "keyspace": "prices", "operations": [{"op": "check", "key": "tea"}]})
        self.assertEqual(self.by_http(None, "POST", "/v1/transact", None, {"Content-Type": "application/json"},
                                      "{}").status, 401)

    def test_who_is_refused_is_told_what_to_ask_for(self):
        self.assert_refused("authentication required", self.kvctl(None, "user", "create", "planted"))
        self.add_user("shop", ("read", "k"))
        self.admin("names", "require")
        batch = b'{"op":"put","key":"a","value":"2"}\n'
        for words in (["get", "k", "a"], ["scan", "k"], ["watch", "k", "a"], ["status"], ["batch", "k", "-"],
                      ["lock", "k", "job", "--", "true"], ["export", "k"], ["whoami"]):
            with self.subTest(words):
                result = self.kvctl(None, *words, stdin=batch)
                self.assert_code(NOT_AUTHORISED, result)
                self.assertIn("present a client certificate or a token", result.errors + result.output)
        self.assert_refused("`kvctl grant shop write k`", self.kvctl("shop", "put", "k", "a", "2"))
        self.assert_refused("--no-snapshot", self.kvctl("shop", "export", "k"))
        self.assert_code(DONE, self.kvctl("shop", "export", "k", "--no-snapshot"))
        self.assert_refused("shop lacks write", self.kvctl("shop", "lock", "k", "job", "--", "true"))
        self.assert_code(NOT_AUTHORISED, self.kvctl("shop", "import", "k", "-", stdin=b'{"key":"a","value":"2"}\n'))
        self.add_user("none")
        self.assert_refused("none lacks read", self.kvctl("none", "partition", "list", "k", "--checksum"))
        self.assert_refused("shop lacks admin on '*'", self.kvctl("shop", "grant", "shop", "admin", "*"))
        self.assert_refused("`kvctl user create anna --no-token`", self.kvctl("anna", "get", "k", "a"))
        self.admin("user", "create", "anna", "--no-token")
        self.admin("grant", "anna", "read", "*")
        self.assertEqual(self.kvctl("anna", "get", "k", "a").json()["value"], "1")
        self.assertEqual(self.by_http("anna", "GET", "/v1/keyspaces/k/keys/a").read(), b"1")
        self.assertEqual([each["user"] for each in self.kvctl("shop", "user", "list").json()["users"]], ["shop"])
        self.assert_code(NOT_FOUND, self.kvctl("admin", "revoke", "anna", "k"))
        self.admin("user", "drop", "anna")
        self.assertEqual(self.by_http("anna", "GET", "/v1/keyspaces/k/keys/a").status, 401)
        self.node.stop()
        refused = self.node.run_to_end(*self.certs.node_flags(), "--tls", "prefer")
        self.assert_code(REFUSED, refused)
        self.assertIn("--tls require", refused.errors)

    def test_a_credential_binds_before_authentication_is_enabled(self):
        self.add_user("shop", ("read", "k"))
        self.assert_code(DONE, self.kvctl("shop", "get", "k", "a"))
        self.assert_refused("shop lacks write", self.kvctl("shop", "put", "k", "a", "2"))
        self.assert_refused("shop lacks admin", self.kvctl("shop", "keyspace", "drop", "k", "--yes"))
        self.assert_refused("there is no such user", self.kvctl("anna", "get", "k", "a"))
        self.admin("token", "drop", "shop", *self.admin("user", "list").json()["users"][0]["token_ids"])
        self.assert_refused("it was dropped", self.kvctl("shop", "get", "k", "a"))
        self.assertEqual(self.by_http("shop", "GET", "/v1/keyspaces/k/keys/a").status, 401)
        of_proxy = {"Authorization": "Basic YTpi"}
        self.assertEqual(self.by_http(None, "GET", "/v1/keyspaces/k/keys/a", headers=of_proxy).read(), b"1")

    def test_a_certificate_names_one_user_or_nobody(self):
        self.admin("names", "require")
        for subject, cause in (("/CN=admin/CN=bob", "several common names"), ("/O=shop", "no common name")):
            self.certs.issue("anna", subject)
            self.assert_refused(cause, self.kvctl("anna", "get", "k", "a"))
            self.assertEqual(self.by_http("anna", "GET", "/v1/keyspaces/k/keys/a").status, 401)

    def test_a_put_without_a_name_is_refused_before_its_body(self):
        self.admin("names", "require")
        answer = self.by_http(None, "PUT", "/v1/keyspaces/k/keys/a", headers={"Content-Length": "1000"})
        self.assertEqual(answer.status, 401)
        ended = threading.Event()
        self.addCleanup(ended.set)
        put = self.channel(self.cluster.nodes[0].address).stream_unary("/kv.v1.KeyValue/Put")
        with self.assertRaises(grpc.RpcError) as refused:
            put(iter(ended.wait, True), PATIENCE_S, wait_for_ready=True)  # sends no request
        self.assertEqual(refused.exception.code(), grpc.StatusCode.UNAUTHENTICATED)

    def test_a_token_is_shown_once_and_nowhere_else(self):
        printed = self.admin("user", "create", "shop", output="plain")
        token = printed.output.strip()
        self.assertRegex(printed.output, r"\Aquorate\.shop\.[0-9a-f]{64}\n\Z")
        self.add_user("saved")
        self.assertEqual(stat.S_IMODE(os.stat(self.certs.path("saved.token")).st_mode), 0o600)
        for path in ("saved.token", "admin.key", "no-folder/token"):
            self.assert_code(USAGE, self.kvctl("admin", "token", "create", "shop", "--save", self.certs.path(path)))
        self.admin("names", "require")
        typed = self.cluster.kvctl("--cacert", self.certs.ca, "--token-file", token, "whoami")
        in_plaintext = self.cluster.kvctl("--token-file", self.certs.path("saved.token"), "whoami")
        self.assertEqual((typed.code, in_plaintext.code), (USAGE, USAGE))
        for header in (token[:-1] + "x", token + "0", "x" * 60_000, token.replace("shop", "saved")):
            answer = self.by_http(None, "GET", "/metrics", self.node.http_port, {"Authorization": "Bearer " + header})
            self.assertEqual((answer.status, answer.headers["WWW-Authenticate"]), (401, "Bearer"))
        with self.assertRaises(grpc.RpcError):
            self.channel(self.node.address).unary_unary("/kv.v1.Admin/GetAccess")(
                b"", PATIENCE_S, [("authorization", "x" * 100_000)])
        self.audit("refused", {"claims": "saved", "reason": "NO_NAME"})
        seen = [printed.errors, typed.errors, self.admin("user", "list").output, self.node.log()]
        self.node.stop()
        for path in glob.glob(f"{self.node.data_dir}/*/*"):
            if os.path.isfile(path):
                with open(path, encoding="latin-1") as file:
                    seen.append(file.read())
        self.assertFalse([text[:200] for text in seen if token[-40:-1] in text])

    def test_auth_and_names_do_the_same(self):
        def effect(words):
            return (self.admin(*words.split()).json(), self.admin("auth", "status").json()["enabled"],
                    self.kvctl(None, "get", "k", "a").code == DONE)
        new = [effect("auth enable"), effect("auth disable")]
        self.assertEqual([each[1:] for each in new], [(True, False), (False, True)])
        self.assertEqual([effect("names require"), effect("names waive")], new)

    def test_an_empty_save_prints_the_token(self):
        self.assertIn("token", self.admin("user", "create", "shop", "--save", "").json())

    def test_each_command_in_each_format(self):
        for form in ("table", "plain", "json", "jsonl", "csv", "raw"):
            for words in (["user", "create", "anna", "--no-token"], ["grant", "anna", "write", "a*"], ["user", "list"],
                          ["whoami"], ["names", "require"], ["names", "waive"], ["revoke", "anna", "a*"],
                          ["user", "drop", "anna"]):
                output = self.admin(*words, output=form).output
                if form.startswith("json"):
                    self.assertIsInstance(json.loads(output), dict)
                elif form == "csv":
                    head, row = csv.reader(io.StringIO(output, newline=""))
                    self.assertEqual(len(row), len(head))
        for name in ("=1+1", "a,b", "a\nb", "admin", "node"):
            self.assert_code(REFUSED, self.kvctl("admin", "user", "create", name))

    def test_the_audit_log_keeps_text_as_text_and_no_values(self):
        self.add_user("shop", ("write", "k"))
        self.admin("audit", "k", "writes")
        self.admin("names", "require")
        key = '=1+1,"}\n{"user":"admin"}\t\x1b[2J\u2028é'
        self.assert_code(DONE, self.kvctl("shop", "put", "k", key, "a secret"))
        self.assert_code(DONE, self.kvctl("shop", "get", "k", key))
        self.assertEqual(self.by_http("shop", "DELETE", "/v1/keyspaces/k/keys/%FF").status, 204)
        lines = self.audit("data", {"call": "Delete", "key_b64": "/w==", "user": "shop", "outcome": "done"})
        self.assertEqual([(line["call"], line.get("key")) for line in lines], [("Put", key), ("Delete", None)])
        self.assertIn("127.0.0.1", lines[0]["from"])
        self.assertNotIn("secret", json.dumps(lines))
        request = messages("key_value").GetRequest(key=b"a", header={"keyspace": key * 100})
        channel = self.channel(self.node.address)
        self.assertEqual(self.verdict_by_grpc(channel, "shop", "KeyValue.Get", request), NO_GRANT)
        self.audit("refused", {"user": "shop", "call": "Get", "reason": "NO_GRANT"})
        grant = {"change": {"set_grant": {"user": "shop", "grant": {"keyspaces": "k", "right": "RIGHT_WRITE"}}}}
        self.audit("admin", {"user": "admin", "request": grant, "outcome": "done"})
        self.assertNotIn("=1+1", self.by_http("shop", "GET", "/metrics", self.node.http_port).read().decode())

    def test_quotas_name_themselves_and_deletes_make_room(self):
        self.admin("quota", "set", "k", "--stored", "100KB")
        self.admin("put", "k", "large", "-", stdin=bytes(100_000))
        wait_until(lambda: self.admin("quota", "list").json()["keyspaces"][0]["full"], PATIENCE_S, "it is full")
        for words in (["put", "k", "b", "1"], ["lock", "k", "job", "--", "true"]):
            refused = self.kvctl(None, *words)
            self.assert_code(REFUSED, refused)
            self.assertIn("k has reached its quota of 100000 bytes", refused.errors)
        self.assertEqual(self.by_http(None, "PUT", "/v1/keyspaces/k/keys/b", body=b"1").status, 507)
        self.admin("del", "k", "large")
        wait_until(lambda: self.kvctl(None, "put", "k", "b", "1").code == DONE, PATIENCE_S, "there is room")
        self.admin("quota", "set", "*", "--bytes", "100")
        self.admin("put", "k", "b", "-", stdin=bytes(50_000))
        answer = self.by_http(None, "GET", "/v1/keyspaces/k/keys/a")
        self.assertEqual((answer.status, json.load(answer)["field"]), (429, "bytes_per_second"))


class ThreeNodesTest(Secured):

    def setUp(self):
        self.start(3)

    def test_a_watch_outlives_its_token_and_not_its_grant(self):
        self.add_user("shop", ("read", "k"))
        self.admin("names", "require")
        watched = self.certs.path("watched")
        with open(watched, "wb") as output:
            command = self.cluster.kvctl_command(*self.flags_of("shop"), "watch", "k", "a", timeout=PATIENCE_S)
            watch = self.enterContext(subprocess.Popen(command, stdout=output, stderr=subprocess.DEVNULL))
        self.addCleanup(watch.kill)
        wait_until(lambda: '"1"' in read(watched), PATIENCE_S, "the watch has begun")
        old, = self.admin("user", "list").json()["users"][0]["token_ids"]
        self.admin("token", "create", "shop", "--save", self.certs.path("shop.token"))
        self.admin("token", "drop", "shop", old)
        self.admin("put", "k", "a", "2")
        wait_until(lambda: '"2"' in read(watched), PATIENCE_S, "the watch goes on")
        self.admin("revoke", "shop", "k")
        self.admin("put", "k", "a", "secret")
        self.assertEqual(watch.wait(PATIENCE_S), NOT_AUTHORISED)
        self.assertNotIn("secret", read(watched))

    def test_a_revocation_that_a_node_has_not_heard_of_is_no_success(self):
        self.add_user("shop", ("read", "k"), ("read", "other"))
        token, = self.admin("user", "list").json()["users"][0]["token_ids"]
        self.cluster.nodes[2].stop()
        self.admin("grant", "shop", "write", "k")
        self.admin("revoke", "shop", "other", "--accept-unreached")
        self.admin("grant", "shop", "read", "k", "--accept-unreached")
        self.admin("grant", "shop", "write", "k")
        lowering = ["grant", "shop", "read", "k"]
        for words in (lowering, lowering, ["auth", "enable"], ["revoke", "shop", "k"], ["token", "drop", "shop", token],
                      ["user", "drop", "shop"]):
            result = self.cluster.kvctl(*self.flags_of("admin"), *words)
            self.assert_code(UNKNOWN, result)
            self.assertIn("--accept-unreached", result.errors)
        self.assertEqual(self.admin("user", "list").json()["users"], [])

    def test_a_revocation_that_succeeded_outlives_a_recovery_from_any_node(self):
        self.add_user("shop", ("read", "k"))
        self.admin("revoke", "shop", "k")
        for node in self.cluster.nodes:
            node.kill()
        survivor = self.cluster.nodes[2]
        survivor.start(*self.certs.node_flags())
        survivor.wait_up()
        recovered = self.admin("cluster", "recover", "--all", "--accept-loss", endpoints=[survivor], output="table")
        self.assertIn("--accept-unreached", recovered.output + recovered.errors)
        self.assert_refused("shop", self.kvctl("shop", "get", "k", "a", endpoints=[survivor]))

    def test_a_node_that_was_down_is_named_and_stops_if_it_came_back_with_less(self):
        away = self.cluster.nodes[2]
        away.stop()
        self.assertEqual(len(self.admin("names", "require", "--accept-unreached").json()["unreached_nodes"]), 1)
        back = run(away.command(*self.certs.node_flags(), "--tls", "prefer"))
        self.assert_code(REFUSED, back)
        self.assertIn("the cluster requires authentication", back.errors)
        away.start(*self.certs.node_flags())
        wait_until(lambda: not self.admin("whoami").json()["unreached_nodes"], PATIENCE_S, "it holds there too")
        self.assert_refused("authentication required", self.kvctl(None, "get", "k", "a", endpoints=[away]))


class ReusedAddressTest(ClusterTest):

    def found_anew(self, nodes, node):
        """Makes the node the only one of a new cluster that has the keyspace k."""
        node.stop()
        shutil.rmtree(node.data_dir)
        node.join = []
        node.start()
        node.wait_up()
        self.assert_code(DONE, nodes.kvctl_again("init", endpoints=[node]))
        node.wait_ready()
        self.assert_code(DONE, nodes.kvctl_again("keyspace", "create", "k", "--replicas", "1", endpoints=[node]))

    def test_a_drop_does_not_reach_the_cluster_that_took_the_address(self):
        nodes = self.new_cluster(1)
        nodes.start_and_init()
        nodes.create_keyspace("k")
        asking = Terminal(self, nodes.kvctl_command("keyspace", "drop", "k", timeout=PATIENCE_S))
        asking.expect("Type its name")
        self.found_anew(nodes, nodes.nodes[0])
        asking.type("k\n")
        self.assertNotEqual(asking.process.wait(PATIENCE_S), DONE)
        self.assert_code(DONE, nodes.kvctl_again("keyspace", "describe", "k"))

    def test_nor_does_that_of_a_library(self):
        nodes = self.new_cluster(1)
        nodes.start_and_init()
        nodes.create_keyspace("k")
        drivers = [Driver(library, endpoints=nodes.nodes[0].address) for library in DRIVERS]
        for driver in drivers:
            self.addCleanup(driver.close)
            self.assertEqual(driver.ask("k", one("put", "k", "v"))["outcome"], "done")
        self.found_anew(nodes, nodes.nodes[0])
        for driver in drivers:
            self.assertEqual(driver.ask("k", {"do": "drop"}).get("reason"), "WRONG_CLUSTER", driver.library)
        self.assert_code(DONE, nodes.kvctl_again("keyspace", "describe", "k"))

    def test_status_does_not_count_a_node_of_another_cluster(self):
        nodes = self.new_cluster(3)
        nodes.start_and_init()
        self.found_anew(nodes, nodes.nodes[0])  # it is node 1 of both
        status = nodes.kvctl_again("status", endpoints=[nodes.nodes[1]], output="table")
        self.assertIn("node 1 of another cluster answers at this address", status.output)


if __name__ == "__main__":
    cluster.main()
