"""Libraries and tools that were written for Redis work unchanged."""

import contextlib
import csv
import http.client
import pathlib
import re

import cluster
import outside
import served
from served import PYTHON

APPS = pathlib.Path(__file__).with_name("apps")


class LibrariesTest(served.ServedTest):

    def test_django_redis_passes_its_own_tests(self):
        tests = outside.DJANGO_REDIS_SOURCE / "tests"
        settings = (tests / "settings" / "sqlite.py").read_text()
        (self.folder / "test_settings.py").write_text(settings.replace(":6379", f":{self.port}"))
        # This replaces the project's own, which needs a plugin for coverage.
        (self.folder / "pytest.ini").write_text(
            "[pytest]\naddopts = -p no:asyncio\nDJANGO_SETTINGS_MODULE = test_settings\n")
        output = self.output_of(PYTHON, "-m", "pytest", "-c", "pytest.ini", "--quiet", "--tb=short", "-rs", tests)
        print(output)
        self.assertGreaterEqual(int(re.findall(r"(\d+) passed", output)[-1]), 127)

    def test_django_keeps_its_cache_and_sessions(self):
        self.assertEqual(self.output_of(PYTHON, APPS / "django_app.py", self.port), "ok\n")

    def test_channels_delivers_messages(self):
        self.assertEqual(self.output_of(PYTHON, APPS / "channels_app.py", self.port), "ok\n")

    def test_limits_counts_hits(self):
        self.assertEqual(self.output_of(PYTHON, APPS / "limits_app.py", self.port), "ok\n")

    def test_redlock_and_a_rate_limiter_work(self):
        self.assertEqual(self.output_of("node", APPS / "redlock_app.js", self.port), "ok\n")


class ToolsTest(served.ServedTest):

    def cli(self, *words, stdin=""):
        return self.output_of("redis-cli", "-e", "-p", self.port, *words, stdin=stdin).strip()

    def test_redis_cli_loads_scans_and_measures_keys(self):
        keys = [f"key:{number}" for number in range(2000)]
        self.assertIn("errors: 0, replies: 2000", self.cli("--pipe", stdin="".join(f"SET {key} v\r\n" for key in keys)))
        self.assertEqual(self.cli("-x", "SET", "large", stdin="v" * 5000), "OK")
        self.assertCountEqual(self.cli("--scan", "--pattern", "key:*").split(), keys)
        for mode in ("--bigkeys", "--memkeys"):
            self.assertRegex(self.cli(mode), r"Biggest string found \W+large\W+ has 5\d\d\d bytes")
        self.assertEqual(self.cli("-3", "--json", "MGET", "key:1", "none"), '["v",null]')
        self.assertEqual(self.cli("-n", 1, stdin="MULTI\nINCR key:1\nEXEC\n").split(), ["OK", "QUEUED", "1"])

    def test_redis_benchmark_runs_without_a_warning(self):
        others = ["LPUSH", "RPOP", "SADD", "HSET", "SPOP", "ZADD", "ZPOPMIN"]
        tests = ",".join(["ping,set,get,incr,mset", *others])
        for depth in (1, 16):
            output = self.output_of("redis-benchmark", "-p", self.port, "-t", tests, "-n", 1600, "-P", depth, "--csv")
            self.assertEqual([row[0] for row in csv.reader(output.splitlines())],
                             ["test", "PING_INLINE", "PING_MBULK", "SET", "GET", "INCR", *others, "MSET (10 keys)"])

    def test_redis_exporter_scrapes_without_an_error(self):
        self.cli("SET", "visits", 7)
        port, = cluster.free_ports(1)
        self.start_server(port, "prometheus-redis-exporter", f"-redis.addr=redis://127.0.0.1:{self.port}",
                          f"-web.listen-address=127.0.0.1:{port}", "-check-keys=visit*", "-redis-only-metrics")
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, cluster.PATIENCE_S)) as exporter:
            exporter.request("GET", "/metrics")
            page = exporter.getresponse().read().decode()
        for line in ("redis_up 1", 'redis_exporter_last_scrape_error{err=""} 0', "redis_connected_clients ",
                     'redis_key_value{db="db0",key="visits"} 7'):
            self.assertIn(f"\n{line}", page)
