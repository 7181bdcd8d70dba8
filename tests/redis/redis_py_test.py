"""redis-py passes its own tests, in RESP2 and RESP3."""

import re

import outside
import served
import skipped

# The other files test Redis's modules, FUNCTION, MONITOR, ACL, tracking, Redis 7.4, cluster mode, TLS, or the client.
FILES = ("commands", "connection_pool", "encoding", "lock", "pipeline", "pubsub", "scripting")


class RedisPyTest(served.ServedTest):

    fixed_port = 6379  # some of the tests ignore --redis-url

    def pytest(self, *words):
        # The project's own filter needs a plugin for coverage.
        return self.run_program(served.PYTHON, "-m", "pytest", "-o", "filterwarnings=ignore", "--quiet", "--tb=short",
                                "-m", "not (onlycluster or redismod or ssl or replica)", *words,
                                folder=outside.REDIS_PY_SOURCE)

    def check(self, protocol, passes_min):
        code, output = self.pytest("--collect-only", *(f"tests/test_{name}.py" for name in FILES))
        self.assertEqual(code, 0, output)
        names = {test: test.rpartition("::")[2] for test in output.splitlines() if "::" in test}
        self.assertEqual(skipped.unused("redis-py", list(names.values())), [])
        skips = re.compile("|".join(skipped.patterns("redis-py")))
        wanted = [test for test, name in names.items() if not skips.match(name)]
        code, output = self.pytest(f"--protocol={protocol}", "-rfEs", *wanted)
        (outside.FOLDER / f"redis-py-{protocol}.log").write_text(output)
        print(f"{output.splitlines()[-1]}, {len(names) - len(wanted)} skipped by name", end=" ", flush=True)
        self.assertEqual(code, 0, output)
        self.assertGreaterEqual(int(re.findall(r"(\d+) passed", output)[-1]), passes_min)

    def test_resp2(self):
        self.check(protocol=2, passes_min=509)

    def test_resp3(self):
        self.check(protocol=3, passes_min=509)
