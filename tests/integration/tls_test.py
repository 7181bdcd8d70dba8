"""TLS as its users meet it: kvctl cert, the four ports, refusals that name their cause, files that are replaced, and
floods. The way from plaintext to TLS under load is run from docs/operating/security.md."""

import json
import os
import re
import resource
import shutil
import socket
import ssl
import stat
import subprocess
import tempfile
import urllib.error
import urllib.request

import grpc

import cluster
from cluster import DONE, PATIENCE_S, REFUSED, UNREACHABLE, USAGE, ClusterTest, free_ports, run, wait_until

KVCTL = os.path.join(cluster.BIN, "kvctl")
OF_AUTHORITY = ("basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign", "subjectKeyIdentifier=hash")
OF_NODE = ("subjectAltName=DNS:node,IP:127.0.0.1", "extendedKeyUsage=serverAuth,clientAuth")


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Authority:
    """A folder of `kvctl cert`, with a node and the user anna."""

    def __init__(self, test):
        self.folder = test.enterContext(tempfile.TemporaryDirectory(prefix="quorate-test-"))
        for words in (["ca"], ["node"], ["user", "anna"]):
            test.assert_code(DONE, self.cert(*words))
        self.ca = self.path("ca.crt")

    def path(self, name):
        return os.path.join(self.folder, name)

    def cert(self, *words):
        return run([KVCTL, "-o", "json", "cert", *words, "--dir", self.folder])

    def issue(self, name, subject, *extensions, by="ca", key="rsa:2048"):
        """As another program makes certificates; without `by` it signs itself."""
        signer = ["-CA", self.path(by + ".crt"), "-CAkey", self.path(by + ".key")] if by else []
        subprocess.run(["openssl", "req", "-x509", "-config", "/dev/null", "-newkey", key, "-nodes", "-subj", subject,
                        "-keyout", self.path(name + ".key"), "-out", self.path(name + ".crt"), *signer,
                        *(f"-addext={each}" for each in extensions)], check=True, capture_output=True)

    def show(self, name):
        return run([KVCTL, "-o", "json", "cert", "show", self.path(name)]).json()["certificates"]

    def node_flags(self, name="node"):
        return ["--tls-ca", self.ca, "--tls-cert", self.path(name + ".crt"), "--tls-key", self.path(name + ".key")]

    def user_flags(self, name="anna"):
        return ["--cert", self.path(name + ".crt"), "--key", self.path(name + ".key")]

    def fetch(self, port, path, method="GET", body=None, scheme="https"):
        """(status, body), as any client of HTTPS would ask: it checks the address too."""
        context = ssl.create_default_context(cafile=self.ca)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        request = urllib.request.Request(f"{scheme}://127.0.0.1:{port}{path}", body, method=method)
        try:
            with urllib.request.urlopen(request, timeout=PATIENCE_S, context=context) as answer:
                return answer.status, answer.read()
        except urllib.error.HTTPError as error:
            return error.code, error.read()

    def metric(self, node, name):
        page = self.fetch(node.http_port, "/metrics")[1].decode()
        return sum(float(value) for value in re.findall(rf"^{re.escape(name)} (\S+)$", page, re.MULTILINE))


def shown_certificate(port):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.set_alpn_protocols(["h2", "http/1.1"])
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port), PATIENCE_S)) as tls:
        return tls.getpeercert(binary_form=True)


class CertTest(ClusterTest):

    def test_keys_are_private_and_nothing_is_replaced_unasked(self):
        certs = Authority(self)
        modes = {name: stat.S_IMODE(os.stat(certs.path(name)).st_mode) for name in os.listdir(certs.folder)}
        self.assertEqual(modes, {f"{name}.{end}": mode for name in ("ca", "node", "anna")
                                 for end, mode in (("crt", 0o644), ("key", 0o600))})
        before = {name: read(certs.path(name)) for name in modes}
        for code, words in ((REFUSED, ["ca"]), (REFUSED, ["node"]), (REFUSED, ["user", "anna"]),
                            (USAGE, ["user", "node", "--replace"]), (USAGE, ["user", "ca", "--replace"]),
                            (USAGE, ["node", "ca", "--replace"]), (USAGE, ["node", "../up"]), (USAGE, ["user", "a/b"]),
                            (USAGE, ["node", "db", "--host", "db:7400"]), (USAGE, ["user", "ben", "--valid", "never"])):
            self.assert_code(code, certs.cert(*words))
        self.assertEqual({name: read(certs.path(name)) for name in os.listdir(certs.folder)}, before)
        os.chmod(certs.path("node.key"), 0o640)
        made = certs.cert("node", "--host", "db1.example,10.0.0.1", "--replace").json()["certificates"][0]
        self.assertEqual(stat.S_IMODE(os.stat(certs.path("node.key")).st_mode), 0o640)
        self.assertEqual((made["kind"], made["hosts"]), ("node", ["node", "db1.example", "10.0.0.1"]))
        self.assertTrue(made["valid"])
        self.assertEqual(certs.show("node.crt"), [made])

    def test_a_key_that_is_typed_for_its_file_is_shown_nowhere(self):
        certs = Authority(self)
        key = read(certs.path("anna.key"))
        node = self.new_cluster(1).nodes[0]
        for result in (run([KVCTL, "status", "--cacert", certs.ca, "--cert", certs.path("anna.crt"), "--key=" + key]),
                       run([KVCTL, "cert", "show", certs.path("anna.key")]),
                       node.run_to_end(*certs.node_flags()[:4], "--tls-key=" + key)):
            self.assertNotEqual(result.code, DONE)
            self.assertNotIn(key.splitlines()[1], result.output + result.errors)

    def test_an_authority_with_an_ed25519_key_signs(self):
        certs = Authority(self)
        certs.issue("ca", "/CN=edwards", *OF_AUTHORITY, by=None, key="ed25519")
        self.assert_code(DONE, certs.cert("user", "ben"))

    def test_a_context_holds_whole_paths(self):
        certs = Authority(self)
        kvctl = [KVCTL, "--config", certs.path("config.toml"), "-o", "json", "context"]
        subprocess.run([*kvctl, "set", "prod", "cacert=ca.crt"], cwd=certs.folder, check=True, capture_output=True)
        self.assertEqual(run([*kvctl, "list"]).json()["contexts"][0]["cacert"], os.path.realpath(certs.ca))

    def test_a_secure_demo_tells_its_program_all_that_it_needs(self):
        script = f"{KVCTL} get demo greeting && {KVCTL} context show"
        result = run([KVCTL, "demo", "--secure", "--", "env", "KVCTL_TIMEOUT=120s", "sh", "-c", script])
        self.assert_code(DONE, result)
        self.assertRegex(result.output, r"(?s)^hello\n.*cacert\t\S+/ca.crt\tenvironment")


class NodeTest(ClusterTest):

    def setUp(self):
        self.certs = Authority(self)
        self.trust = ["--cacert", self.certs.ca]

    def start_one(self, *more):
        self.cluster = self.new_cluster(1)
        self.node = self.cluster.nodes[0]
        self.data_port, = free_ports(1)
        self.node.start(*self.certs.node_flags(), "--http-data", f"127.0.0.1:{self.data_port}", *more)
        self.node.wait_up()
        self.assert_code(DONE, self.cluster.kvctl_again(*self.trust, "init"))
        self.node.wait_ready()
        self.assert_code(DONE, self.cluster.kvctl_again(*self.trust, "keyspace", "create", "k", "--replicas", "1"))
        self.assert_code(DONE, self.cluster.kvctl_again(*self.trust, "put", "k", "a", "1"))

    def by_https(self, key, method="GET", value=None):
        """The body of the first answer that is a success."""
        def is_served():
            path = f"/v1/keyspaces/k/keys/{key}?timeout=120s"
            status, bodies[0] = self.certs.fetch(self.data_port, path, method, value)
            self.assertIn(status, (200, 201, 204, 503, 504), bodies[0][:300])
            return status < 300
        bodies = [None]
        wait_until(is_served, PATIENCE_S, f"{method} {key} is served")
        return bodies[0]

    def assert_told(self, cause, *flags):
        """On a busy machine a call may end before the cause is known."""
        def is_told():
            result = self.cluster.kvctl(*flags, "put", "k", "a", "stranger", timeout=1)
            self.assert_code(UNREACHABLE, result)
            return re.search(cause, json.loads(result.errors)["error"]["message"])  # and nothing else is printed
        wait_until(is_told, PATIENCE_S, f"kvctl says: {cause}")

    def test_every_port_speaks_tls_and_plaintext_gets_health_alone(self):
        self.start_one()
        node, fetch = self.node, self.certs.fetch
        value = os.urandom(900_000)
        self.by_https("big", "PUT", value)
        self.assertTrue(self.by_https("big") == value)
        status, body = fetch(self.data_port, "/v1/keyspaces/k/keys/a", "PUT", b"2", scheme="http")
        self.assertEqual((status, json.loads(body)["outcome"]), (403, "not-done"))
        self.assertEqual([node.get(page)[0] for page in ("/healthz", "/readyz", "/metrics")], [200, 200, 403])
        self.assertAlmostEqual(self.certs.metric(node, "quorate_tls_valid_seconds") / 86400, 365, delta=1)
        with grpc.secure_channel(node.address, grpc.ssl_channel_credentials(read(self.certs.ca).encode())) as channel:
            health = channel.unary_unary("/grpc.health.v1.Health/Check")
            wait_until(lambda: health(b"", timeout=PATIENCE_S, wait_for_ready=True) == b"\x08\x01",
                       PATIENCE_S, "it says that it serves")
        self.certs.cert("user", "admin")
        got = self.cluster.kvctl_again(*self.trust, *self.certs.user_flags("admin"), "get", "k", "a")
        self.assertEqual(got.json()["value"], "1")
        self.assertEqual(node.stop()[0], 0)

    def test_who_is_refused_is_told_why_and_changes_nothing(self):
        self.start_one()
        other = Authority(self)
        self.certs.cert("user", "old", "--valid", "1s")
        self.assert_told("takes TLS only")
        self.assert_told('its certificate "node" is untrusted', "--cacert", other.ca)
        self.assert_told('rejects our certificate: certificate "anna" is untrusted', *self.trust, *other.user_flags())
        self.certs.issue("server", "/CN=anna", "extendedKeyUsage=serverAuth")
        self.assert_told("needs clientAuth", *self.trust, *self.certs.user_flags("server"))
        expired = self.cluster.kvctl(*self.trust, *self.certs.user_flags("old"), "get", "k", "a")
        self.assert_code(USAGE, expired)
        self.assertRegex(expired.errors, r"old.crt: certificate ..old.. expired at")
        self.assertEqual(self.cluster.kvctl_again(*self.trust, "get", "k", "a").json()["value"], "1")

    def test_an_intermediate_authority_is_enough_and_https_takes_no_cbc(self):
        self.certs.issue("own", "/CN=cluster", *OF_AUTHORITY)
        self.certs.issue("node", "/CN=node", *OF_NODE, by="own")
        self.certs.issue("anna", "/CN=admin", by="own")
        self.trust[1] = self.certs.ca = self.certs.path("own.crt")
        self.start_one()
        curl = ["curl", "-q", "--noproxy", "*", "--fail", *self.trust, *self.certs.user_flags(),
                f"https://127.0.0.1:{self.node.http_port}/metrics"]
        self.assert_code(0, run(curl))
        self.assert_code(35, run([*curl, "--tls-max", "1.2", "--ciphers", "ECDHE-RSA-AES128-SHA"]))

    def test_the_name_node_alone_does_not_open_the_peer_port(self):
        self.start_one()

        def delivery_with(*extensions):
            self.certs.issue("caller", "/CN=node", *extensions)
            files = (self.certs.ca, self.certs.path("caller.key"), self.certs.path("caller.crt"))
            credentials = grpc.ssl_channel_credentials(*(read(path).encode() for path in files))
            with grpc.secure_channel(f"127.0.0.1:{self.node.peer_port}", credentials,
                                     [("grpc.enable_http_proxy", 0)]) as channel:
                deliver = channel.stream_unary("/internal.v1.Peer/Deliver")
                return deliver.future(iter(()), timeout=PATIENCE_S, wait_for_ready=True).code()

        self.assertEqual(delivery_with(*OF_NODE), grpc.StatusCode.OK)
        self.assertEqual(delivery_with(OF_NODE[1]), grpc.StatusCode.PERMISSION_DENIED)
        self.assertEqual(delivery_with(OF_NODE[0], "extendedKeyUsage=clientAuth"), grpc.StatusCode.PERMISSION_DENIED)

    def test_a_chain_that_no_handshake_takes_is_refused(self):
        self.certs.issue("ca", "/CN=weak", *OF_AUTHORITY, by=None, key="rsa:1024")
        self.certs.issue("node", "/CN=node", *OF_NODE)
        self.assertIn("too weak", self.new_cluster(1).nodes[0].run_to_end(*self.certs.node_flags(), seconds=20).errors)

    def test_an_init_is_told_why_and_none_switches_tls_off(self):
        self.start_one()
        words = ["--cacert", "none", *self.certs.user_flags(), "init"]
        wait_until(lambda: "takes TLS only" in self.cluster.kvctl(*words, timeout=60).errors, PATIENCE_S, "init tells")

    def test_the_program_of_a_lock_talks_as_its_kvctl_does(self):
        self.start_one()
        inner = ["env", "KVCTL_TIMEOUT=120s", KVCTL, "get", "k", "a"]
        result = self.cluster.kvctl(*self.trust, "lock", "k", "job", "--ttl", "5m", "--", *inner, output="plain")
        self.assertEqual((result.code, result.output), (DONE, "1\n"), result)

    def test_a_nodes_certificate_expires_and_is_renewed_without_a_restart(self):
        self.start_one()
        ports = (self.node.port, self.node.peer_port, self.node.http_port, self.data_port)

        def is_shown():
            wanted = ssl.PEM_cert_to_DER_cert(read(self.certs.path("node.crt")))
            return all(shown_certificate(port) == wanted for port in ports)

        def taken_up_in_time():
            self.assert_code(DONE, self.certs.cert("node", "--valid", "4s", "--replace"))
            wait_until(lambda: not self.certs.show("node.crt")[0]["valid"], PATIENCE_S, "it has expired")
            return is_shown()
        wait_until(taken_up_in_time, PATIENCE_S, "the short one is used")
        self.assert_told('its certificate "node" expired at', *self.trust)
        self.assert_code(DONE, self.certs.cert("node", "--replace"))
        wait_until(is_shown, PATIENCE_S, "all ports show the new one")

        with open(self.certs.path("node.key"), "w", encoding="utf-8") as key:
            key.write("half written")
        wait_until(lambda: "node.key: holds no private key" in self.node.log(), PATIENCE_S, "the log tells")
        wait_until(lambda: self.certs.metric(self.node, "quorate_tls_files_refused"), PATIENCE_S, "the metric tells")
        wait_until(lambda: "node 1 WOULD NOT START AGAIN" in self.cluster.kvctl(*self.trust, "health").output,
                   PATIENCE_S, "health tells")
        self.assert_code(DONE, self.cluster.kvctl_again(*self.trust, "get", "k", "a"))
        self.node.stop()
        refused = self.node.run_to_end(*self.certs.node_flags())
        self.assert_code(REFUSED, refused)
        self.assertIn("node.key: holds no private key", refused.errors)

    def test_one_authority_follows_another_under_a_client_that_goes_on(self):
        self.start_one()
        new, old = Authority(self), self.certs
        for authority in (new, old):
            authority.cert("user", "admin")
        watched = old.path("watched")
        command = self.cluster.kvctl_command(*self.trust, *old.user_flags("admin"), "watch", "k", "a",
                                             timeout=PATIENCE_S)
        with open(watched, "wb") as output:
            watch = subprocess.Popen(command, stdout=output)
        self.addCleanup(watch.wait)
        self.addCleanup(watch.kill)
        wait_until(lambda: '"1"' in read(watched), PATIENCE_S, "the watch has begun")
        for name in ("ca.crt", "node.key", "node.crt", "admin.key", "admin.crt"):
            shutil.copy(new.path(name), old.path(name))
        self.node.kill()  # so that the watch has to connect anew
        self.node.start(*old.node_flags())
        self.assert_code(DONE, self.cluster.kvctl_again("--cacert", new.ca, "put", "k", "a", "2"))
        wait_until(lambda: '"2"' in read(watched), PATIENCE_S, "the watch goes on")

    def test_a_foreign_node_does_not_join_and_its_log_says_why(self):
        self.start_one()
        stranger = self.cluster.add_node("stranger")
        stranger.join = [self.node.peer_address]
        other = Authority(self)
        with open(other.ca, "a", encoding="utf-8") as trusted:
            trusted.write(read(self.certs.ca))
        stranger.start(*other.node_flags())
        wait_until(lambda: re.search("peer/cannot_connect.*rejects our certificate.*is untrusted", stranger.log()),
                   PATIENCE_S, "its log tells")
        self.assertEqual(len(self.cluster.kvctl_again(*self.trust, "status").json()["nodes"]), 1)
        stranger.stop()
        stranger.start(*self.certs.node_flags())
        stranger.wait_ready()

    def flood(self, port, count, first_bytes):
        resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
        for _ in range(count):
            try:
                self.enterContext(socket.create_connection(("127.0.0.1", port), PATIENCE_S)).sendall(first_bytes)
            except ConnectionError:
                pass  # refused, as it may be

    def test_connections_that_say_nothing_give_way(self):
        self.start_one("--connections-max", "40")
        for port in (self.node.port, self.node.http_port, self.data_port):
            self.flood(port, 200, b"")
        counter = 'quorate_tls_connections_total{port="listen",kind="tls"}'
        before = self.certs.metric(self.node, counter)
        self.assertTrue(shown_certificate(self.node.port), "the first attempt is served")
        self.assertEqual(self.certs.metric(self.node, counter), before + 1)
        self.assertEqual(self.by_https("a"), b"1")

    def test_handshakes_that_never_end_are_bounded_by_memory(self):
        limit = 256 << 20
        self.start_one("--memory-limit-bytes", str(limit), "--cache-bytes", "8MiB")
        # The beginning of a greeting that says it has 128 KiB, the most that is taken.
        endless = b"\x16\x03\x01\x40\x00\x01\x01\xff\xff" + bytes(16380)
        for port in (self.node.port, self.node.peer_port, self.node.http_port, self.data_port):
            self.flood(port, 900, endless)
        counter = 'quorate_tls_connections_total{port="peer-listen",kind="tls"}'
        wait_until(lambda: self.certs.metric(self.node, counter) >= 32, PATIENCE_S, "handshakes have begun")
        self.assert_code(DONE, self.cluster.kvctl_again(*self.trust, "put", "k", "a", "2"))
        peak = int(re.search(r"VmHWM:\s+(\d+)", read(f"/proc/{self.node.process.pid}/status")).group(1)) << 10
        self.assertLess(peak, limit)


if __name__ == "__main__":
    cluster.main()
