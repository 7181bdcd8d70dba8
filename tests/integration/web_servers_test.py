"""An application under gunicorn and uvicorn answers every request while the nodes restart in turn."""

import concurrent.futures
import contextlib
import http.client
import socket
import subprocess
import tempfile
import threading

import children
import cluster
from cluster import PATIENCE_S, wait_until
from libraries import ENVIRONMENT, HERE, PYTHON, LibraryTest

GUNICORN = "gunicorn web_app:wsgi --bind fd://{} --workers 2 --timeout 120"
SERVERS = {"sync": f"{GUNICORN} --preload",
           "threads": f"{GUNICORN} --preload --threads 4",
           "gevent": f"{GUNICORN} --worker-class gevent",
           "preloaded-gevent": f"{GUNICORN} --worker-class gevent --preload",
           "uvicorn": "uvicorn web_app:asgi --fd {} --lifespan off --no-access-log"}
VISITORS = 4


class WebServersTest(LibraryTest):

    def start_server(self, command, log):
        environment = ENVIRONMENT | {"KVCTL_ENDPOINTS": ",".join(node.address for node in self.nodes.nodes),
                                     "KVCTL_TIMEOUT": f"{PATIENCE_S}s", "HOME": self.home}
        with socket.create_server(("127.0.0.1", 0)) as listener:
            server = children.start([*PYTHON, "-m", *command.format(listener.fileno()).split()], cwd=HERE,
                                    env=environment, pass_fds=[listener.fileno()], stdout=log, stderr=subprocess.STDOUT)
            self.addCleanup(server.wait, PATIENCE_S)
            self.addCleanup(server.terminate)
            return server, listener.getsockname()[1]

    def visit(self, name, port, stop):
        while not stop.is_set():
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=PATIENCE_S)) as connection:
                connection.request("GET", f"/{name}")
                response = connection.getresponse()
                self.assertEqual(response.status, 200, name)
                self.sums[name].append(int(response.read()))

    def all_go_on(self, visitors):
        goals = {name: len(sums) + 10 * VISITORS for name, sums in self.sums.items()}
        wait_until(lambda: [each.result() for each in visitors if each.done()] or all(
            len(self.sums[name]) > goal for name, goal in goals.items()), 2 * PATIENCE_S, "all servers answer")

    def test_a_rolling_restart_fails_no_request(self):
        self.start_cluster(relayed=False)
        self.home = self.enterContext(tempfile.TemporaryDirectory())
        log = self.enterContext(tempfile.TemporaryFile("a+"))
        servers = {name: self.start_server(command, log) for name, command in SERVERS.items()}
        self.sums, stop = {name: [] for name in SERVERS}, threading.Event()
        pool = self.enterContext(concurrent.futures.ThreadPoolExecutor(VISITORS * len(SERVERS)))
        visitors = [pool.submit(self.visit, name, port, stop) for name, (_, port) in [*servers.items()] * VISITORS]
        try:
            self.all_go_on(visitors)
            for node in self.nodes.nodes:
                node.stop()
                self.all_go_on(visitors)
                node.start()
                node.wait_ready()
                self.all_go_on(visitors)
            stop.set()
            for visitor in visitors:
                visitor.result()
            for server, _ in servers.values():
                server.terminate()
                server.wait(PATIENCE_S)
        finally:
            stop.set()
            log.seek(0)
            print(logged := log.read())
        self.assertNotRegex(logged, "Traceback|SIGKILL|SIGSEGV|SIGABRT|due to signal")
        for name, sums in self.sums.items():
            self.assertEqual(sorted(sums), list(range(1, len(sums) + 1)), name)


if __name__ == "__main__":
    cluster.main()
