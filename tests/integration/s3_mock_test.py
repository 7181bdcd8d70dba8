"""S3's rules, credentials and errors, and long histories, against mock_s3.py."""

import json
import os
import pathlib
import socket
import subprocess
import threading

import cluster
import mock_s3
from cluster import CANNOT_SERVE, DONE, PATIENCE_S, wait_until

URL = "s3://b"
USAGE, NOT_AUTHORISED = 2, 7
KEYS = "aws_access_key_id = id\naws_secret_access_key = secret\n"


class S3MockTest(cluster.ClusterTest):

    def setUp(self):
        self.nodes = self.new_cluster(1)
        self.nodes.start_and_init()
        self.nodes.create_keyspace("orders", "--partitions", "1")
        self.assert_code(DONE, self.nodes.kvctl_again("put", "orders", "cart", "2 apples"))
        self.bucket = self.enterContext(mock_s3.Bucket())
        threading.Thread(target=self.bucket.serve_forever, args=(0.02,), daemon=True).start()
        self.addCleanup(self.bucket.shutdown)
        self.aws = pathlib.Path(self.nodes.folder, ".aws")
        self.aws.mkdir()
        self.write(credentials="[default]\n" + KEYS)

    def write(self, **files):
        for name, text in files.items():
            (self.aws / "new").write_text(text)
            (self.aws / "new").rename(self.aws / name)

    def command(self, *words, output="json", **variables):
        """None of the caller's variables gets in, and STS is the mock too."""
        variables = {"HOME": self.nodes.folder, "AWS_ENDPOINT_URL": f"http://localhost:{self.bucket.server_port}",
                     **variables}
        return ["env", "-i", *map("=".join, variables.items()),
                *self.nodes.kvctl_command(*words, timeout=10, output=output)]

    def kvctl(self, *words, code=DONE, **options):
        result = cluster.run(self.command(*words, **options))
        self.assert_code(code, result)
        return result

    def test_keys_and_region_come_from_the_files_of_the_aws_tools(self):
        self.bucket.token, self.bucket.region = "t", "eu-central-1"
        self.kvctl("backup", "create", URL, AWS_ACCESS_KEY_ID="id", AWS_SECRET_ACCESS_KEY="s", AWS_SESSION_TOKEN="t")
        self.write(config="[profile p]\ns3 =\n  addressing_style = virtual\nregion = eu-central-1\n")
        self.bucket.refusal = lambda request: not request.headers["Host"].startswith("b.") and (400, "PathStyle")
        for text in (KEYS.upper() + "AWS_SESSION_TOKEN=t", KEYS.replace(" =", ":") + "aws_security_token: t"):
            self.write(credentials="\ufeff[p]\r\n# old = keys\n" + text)
            self.bucket.requests = 0
            self.kvctl("backup", "list", URL, AWS_PROFILE="p")
            self.assertEqual(self.bucket.requests, 3, "none went to a wrong region")

    def test_settings_for_amazons_endpoints_are_not_ignored(self):
        for config in ("use_fips_endpoint = true", "use_dualstack_endpoint = true",
                       "s3 =\n  use_dualstack_endpoint = true"):
            self.write(config="[default]\n" + config)
            self.assertIn("another endpoint", self.kvctl("backup", "create", URL, code=USAGE).errors)
        self.assertEqual(self.bucket.requests, 0)
        self.kvctl("backup", "create", URL, AWS_USE_DUALSTACK_ENDPOINT="false")
        self.write(config="[default]\nignore_configured_endpoint_urls = true")
        self.kvctl("backup", "list", URL, "--s3-endpoint", f"http://localhost:{self.bucket.server_port}",
                   AWS_ENDPOINT_URL="malformed")

    def test_roles_are_assumed(self):
        self.write(jwt="pod", config=f"""
[profile web]\nrole_arn = a\nweb_identity_token_file = {self.aws}/jwt
[profile chained]\nrole_arn = b\nsource_profile = default
[profile circle]\nrole_arn = c\nsource_profile = circle
[profile instance]\nrole_arn = d\ncredential_source = Ec2InstanceMetadata
[profile broken]\ncredential_process = echo locked >&2; false""")
        for profile, self.bucket.token in (("web", "a-pod"), ("chained", "b-id")):
            self.kvctl("backup", "create", URL, "--s3-profile", profile)
        for profile, code, says in (("circle", USAGE, "circle"), ("instance", USAGE, "metadata service"),
                                    ("typo", USAGE, "[typo]"), ("broken", NOT_AUTHORISED, "locked")):
            self.assertIn(says, self.kvctl("backup", "list", URL, code=code, AWS_PROFILE=profile).errors)

    def test_follow_takes_renewed_keys_and_exits_without_them(self):
        def renew(number):
            token = f"role-{number}"
            self.write(jwt=str(number), credentials=f"[default]\n{KEYS}aws_session_token = {token}", printed=json.dumps(
                {"Version": 1, "AccessKeyId": "id", "SecretAccessKey": "s", "SessionToken": token}))
            self.bucket.token = token

        self.write(config=f"[profile process]\ncredential_process = /bin/cat '{self.aws}/printed'")
        for variables in ({}, {"AWS_PROFILE": "process"},
                          {"AWS_ROLE_ARN": "role", "AWS_WEB_IDENTITY_TOKEN_FILE": f"{self.aws}/jwt"}):
            self.bucket.folders = {}
            renew(1)
            follow = self.enterContext(subprocess.Popen(
                self.command("backup", "follow", URL, "--interval", "100ms", **variables),
                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
            self.addCleanup(follow.kill)
            self.assertTrue(json.loads(follow.stdout.readline())["full"])
            renew(2)
            self.nodes.kvctl_again("put", "orders", "later", "1")
            self.assertEqual(json.loads(follow.stdout.readline())["records"], 1)
            self.bucket.token = "never given"
            self.assertEqual(follow.communicate(timeout=PATIENCE_S)[1].count("has expired"), 5)
            self.assertEqual(follow.returncode, NOT_AUTHORISED)

    def test_follow_prunes_its_own_backups_even_without_bulk_deletes(self):
        self.kvctl("backup", "create", URL, "orders")
        oldest = self.kvctl("backup", "create", URL).json()["backup"]
        others = {*self.bucket.folders, self.kvctl("backup", "create", URL, "orders").json()["backup"]} - {oldest}
        first = self.kvctl("backup", "create", URL).json()["backup"]
        self.bucket.folders[first]["records-stray"] = b""
        self.bucket.refusal = lambda request: request.command == "PUT" and (507, "StorageFull")
        self.kvctl("backup", "follow", URL, "--keep", "1", code=cluster.REFUSED)
        self.assertNotIn(oldest, self.bucket.folders)
        self.bucket.refusal = lambda request: request.command == "POST" and (501, "NotImplemented")
        follow = self.enterContext(subprocess.Popen(self.command(
            "backup", "follow", URL, "--interval", "100ms", "--full-every", "200ms", "--keep", "1"),
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(follow.kill)
        wait_until(lambda: first not in self.bucket.folders, PATIENCE_S, "the first backup is pruned")
        self.assertLess(others, set(self.bucket.folders))

    def test_errors_name_their_cause(self):
        once = [(200, "InternalError")]
        self.bucket.refusal = lambda request: request.command == "PUT" and once and once.pop()
        self.kvctl("backup", "create", URL)
        self.kvctl("backup", "verify", URL)
        self.bucket.refusal = lambda request: "/records-" in request.path and (400, "ExpiredToken")
        verdict, = json.loads(self.kvctl("backup", "verify", URL, code=NOT_AUTHORISED).output)["backups"]
        self.assertEqual((verdict["ok"], verdict["faults"]), (None, []))
        for refusal, code, says in (((403, "RequestTimeTooSkewed"), NOT_AUTHORISED, "clock"),
                                    ((503, "SlowDown"), CANNOT_SERVE, "busy")):
            self.bucket.refusal = lambda request, refusal=refusal: request.command == "PUT" and refusal
            errors = self.kvctl("backup", "create", URL, code=code, output="plain").errors
            self.assertIn(says, errors)
            self.assertNotRegex(errors, "check the keys|full|kvctl status")
        with socket.create_server(("127.0.0.1", 0)) as silent:
            endpoint = f"http://127.0.0.1:{silent.getsockname()[1]}"
            self.assertRegex(self.kvctl("backup", "list", URL, "--s3-endpoint", endpoint, code=CANNOT_SERVE).errors,
                             "does not answer; [12] attempts")

    def test_a_long_history_costs_little_more_than_a_tenth_of_it(self):
        """Prints the requests and memory of each command. QUORATE_FOLLOWED_DAYS sets the length of the history."""
        def cost(*words):
            self.bucket.requests = self.bucket.listed = 0
            result = cluster.run(["time", "-f", "%M", *self.command(*words, output="plain")], timeout=10 * PATIENCE_S)
            self.assert_code(DONE, result)
            return self.bucket.requests, self.bucket.listed, int(result.errors.split()[-1]) >> 10

        files = self.bucket.folders[self.kvctl("backup", "create", URL).json()["backup"]]
        long, costs = int(os.environ.get("QUORATE_FOLLOWED_DAYS", 40)), []
        for days in (long // 10, long):
            self.bucket.make_up_days(days, *(files[name] for name in sorted(files)))
            costs.append({"list": cost("backup", "list", URL), "last": cost("backup", "list", URL, "--last", "3"),
                          "restore": cost("restore", URL, "--as", f"after{days}"),
                          "prune": cost("backup", "prune", URL, "--keep-for", f"{days - 1}d")})
            self.assertEqual(self.nodes.export(f"after{days}"), {"cart": "2 apples"})
            self.assertEqual(len(self.bucket.folders), days - 1)
            print(days, "days; requests, listed names and MiB:", costs[-1])
        for command, (requests, listed, memory) in costs[1].items():
            self.assertLess(memory, costs[0][command][2] + 10, command)
            if command != "list":
                self.assertLess(requests, costs[0][command][0] + 2 * long, command)
                self.assertLess(listed, costs[0][command][1] + 40 * long, command)


if __name__ == "__main__":
    cluster.main()
