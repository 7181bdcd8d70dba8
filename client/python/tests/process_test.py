"""The library in the processes of servers: forks, gevent, several event loops, and cancellation."""

import asyncio
import concurrent.futures
import contextlib
import subprocess
import sys
import textwrap
import unittest

import quorate.asyncio
from library_test import NODE, PATIENCE_S, KeyspaceTest, wait_until

GEVENT = "import gevent.monkey; gevent.monkey.patch_all()\n"
START = f"""
import asyncio, os, signal, sys, threading, quorate, quorate.asyncio
client = quorate.connect({NODE!r}, timeout={PATIENCE_S})
keys = client.keyspace(sys.argv[1])
def in_child(work):
    if not (child := os.fork()):
        signal.alarm({PATIENCE_S})
        work()
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0
"""
BUSY_FORKS = """
    client.create_keyspace("no-ids", replication="quorum", replicas=1, partitions=1)
    stop, sums = threading.Event(), []
    def write():
        while not stop.is_set():
            try:
                sums.append(keys.increment("parent"))
                client.keyspace("no-ids").put("k", "v")
            except quorate.QuorateError:
                assert os.getpid() != parent
                return
            if os.getpid() != parent:  # a greenlet goes on in the child
                return
    parent = os.getpid()
    writers = [gevent.Greenlet(write) if "gevent" in globals() else threading.Thread(target=write) for _ in range(3)]
    with keys.lock("l", 60), keys.watch(key="n", from_now=True) as watch:
        next(watch)
        [each.start() for each in writers]
        for number in range(1, 11):
            in_child(lambda: keys.increment("n"))
            assert next(watch).value == b"%d" % number
        stop.set()
        [each.join() for each in writers]
    assert sorted(sums) == list(range(1, len(sums) + 1))
    client.drop_keyspace("no-ids")"""


class ProcessTest(KeyspaceTest):

    def run_program(self, program, first=""):
        ran = subprocess.run([sys.executable, "-BWignore::DeprecationWarning", "-c",
                              first + START + textwrap.dedent(program), self.name],
                             capture_output=True, text=True, timeout=2 * PATIENCE_S)
        self.assertEqual((ran.returncode, "Traceback" in ran.stderr), (0, False), ran.stderr)
        return ran.stdout

    def test_forks_disturb_neither_a_busy_parent_nor_its_children(self):
        self.run_program(BUSY_FORKS)

    def test_nor_do_they_under_gevent(self):
        self.run_program(BUSY_FORKS, GEVENT)

    def test_a_child_shares_no_socket_or_poller_with_its_parent(self):
        printed = self.run_program("""
            client.ping()
            in_child(lambda: os.system("ls -l /proc/$PPID/fd/*[3-9]; echo ${GRPC_POLL_STRATEGY-unset}"))""")
        self.assertNotRegex(printed, "socket|poll")
        self.assertIn("unset", printed)

    def test_an_event_loop_forks_a_pool(self):
        self.run_program(f"""
            import concurrent.futures, multiprocessing
            keys = quorate.asyncio.connect({NODE!r}, timeout={PATIENCE_S}).keyspace(keys.name)
            def work(_):
                return asyncio.run(keys.increment("n"))
            async def main():
                await keys.increment("n")
                calls = asyncio.gather(*[keys.increment("n") for _ in range(50)])
                await asyncio.sleep(0)
                with concurrent.futures.ProcessPoolExecutor(3, multiprocessing.get_context("fork")) as pool:
                    list(pool.map(work, range(9)))
                await calls
            asyncio.run(main())""")
        self.assertEqual(self.keys.get("n"), b"60")

    def test_what_cannot_work_fails_at_once(self):
        printed = self.run_program("""
            import grpc, unittest.mock
            def ping(client):
                try:
                    client.ping()
                except quorate.NotDoneError as error:
                    print(error.reason, error, flush=True)
            client.ping()
            with grpc.insecure_channel(os.environ["QUORATE_NODE"]):
                in_child(lambda: ping(client))
            sys.modules["eventlet.patcher"] = unittest.mock.Mock()
            ping(quorate.connect(os.environ["QUORATE_NODE"]))""")
        self.assertRegex(printed, "UNSUPPORTED_PROCESS .*before the fork.*\nUNSUPPORTED_PROCESS .*use gevent")

    def test_gevent_may_patch_before_the_import_or_after_a_call(self):
        program = textwrap.dedent("""
            def count():
                with keys.lock("l", 60):
                    keys.put("n", int(keys.get("n") or 0) + 1)
            for seconds in (0, 0.0005, 0.001):
                with gevent.Timeout(seconds, False), keys.lock("l", 3600):
                    keys.get("n")
            gevent.joinall([gevent.spawn(count) for _ in range(25)], raise_error=True)""")
        self.run_program(program, GEVENT)
        self.run_program("client.ping()\n" + GEVENT + program)
        self.assertEqual(self.keys.get("n"), b"50")

    def test_a_real_thread_may_call_under_gevent(self):
        self.run_program("""
            for number in (1, 3):
                assert gevent.get_hub().threadpool.apply(keys.increment, ["n"]) == number
                keys.increment("n")""", GEVENT)

    def test_a_finalizer_may_take_a_lock_while_gevent_starts_a_thread(self):
        self.run_program("""
            import _queue, gc
            class Call:
                def __init__(self):
                    self.cycle, self.lock = self, threading.Lock()
                def __del__(self):
                    self.lock.acquire()
            def start(allocations):
                gc.set_threshold(gc.get_count()[0] + allocations)
                gevent.get_hub()
                started.put(None)
            client.ping()
            started = _queue.SimpleQueue()
            for allocations in range(20):
                gc.set_threshold(0)
                Call()
                gevent.monkey.get_original("_thread", "start_new_thread")(start, (allocations,))
                started.get()""", GEVENT)

    def test_greenlets_that_go_on_in_a_child_repeat_no_write(self):
        self.run_program("""
            import contextlib, gevent.event
            forked, holder = gevent.event.Event(), keys.lock("l", 60)
            def count_with_lock():
                with keys.lock("l", 60):
                    keys.increment("n")
            def quietly(work, *arguments):
                with contextlib.suppress(quorate.QuorateError):
                    work(*arguments)
            holder.acquire()
            works = [gevent.spawn(quietly, *each) for each in (
                [count_with_lock], [keys.batch, [quorate.op.increment("n")] * 5000],
                [client.transaction, lambda it: forked.wait() and it.increment(keys, "n")])]
            gevent.idle()
            in_child(lambda: (forked.set(), gevent.joinall(works)))
            forked.set()
            holder.release()
            gevent.joinall(works)""", GEVENT)
        self.assertEqual(self.keys.get("n"), b"5002")

    def test_short_lived_event_loops_share_one_client(self):
        keys = quorate.asyncio.connect(NODE, timeout=PATIENCE_S).keyspace(self.name)

        async def request():
            return await asyncio.gather(keys.increment("n"), keys.increment("n"))

        with self.assertNoLogs("asyncio"), concurrent.futures.ThreadPoolExecutor(8) as pool:
            sums = sum(pool.map(lambda _: asyncio.run(request()), range(100)), [])
        self.assertEqual(sorted(sums), list(range(1, 201)))

    def test_a_cancellation_at_any_step_leaves_no_lock(self):
        keys = quorate.asyncio.connect(NODE, timeout=PATIENCE_S).keyspace(self.name)

        async def hold():
            async with keys.lock("l", 3600):
                pass

        class CancelledFrom:
            """Cancels this wait and all later ones, as anyio does."""

            def __await__(self):
                for number, wait in enumerate(work := hold().__await__()):
                    if number == step:
                        while True:
                            work.throw(asyncio.CancelledError)
                    yield wait

        async def cancel():
            with contextlib.suppress(asyncio.CancelledError):
                await CancelledFrom()

        asyncio.run(hold())
        keys._cluster.open_calls.add("another")  # in a pipeline, a cancelled operation is not sent
        for step in [0, 1, 2] * 3:
            asyncio.run(cancel())
            with self.keys.lock("l", wait=PATIENCE_S):
                pass
        wait_until(lambda: not list(self.keys.scan()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
