"""What only the Python library has. tests/integration/languages_test.py runs this with a node at QUORATE_NODE."""

import asyncio
import datetime
import gc
import os
import pickle
import queue
import subprocess
import sys
import threading
import time
import unittest
import unittest.mock

import grpc

import quorate
import quorate.asyncio
from quorate import op
from quorate._call import Call
from quorate._failure import Failure
from quorate._retry_budget import RetryBudget
from quorate._runtime import finish

NODE = os.environ["QUORATE_NODE"]
PATIENCE_S = 60
REQUEST_ID_EXPIRED, ANSWER_TOO_LARGE, NOT_DONE = 20, 25, 1  # in errors.proto


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE_S
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError("the condition did not come true")
        time.sleep(0.02)


class KeyspaceTest(unittest.TestCase):

    def setUp(self):
        self.client = quorate.connect(NODE, timeout=PATIENCE_S)
        self.addCleanup(self.client.close)
        self.name = self.id().rpartition(".test_")[2][:60]
        self.client.create_keyspace(self.name, replicas=1, partitions=2)
        self.addCleanup(self.client.drop_keyspace, self.name)
        self.keys = self.client.keyspace(self.name)


class LibraryTest(KeyspaceTest):

    def test_the_retry_budget_delays_a_flood_but_ends_no_call(self):
        def pause(keyspace, timeout, is_urgent=False):
            call = Call(cluster, timeout, keyspace, size=16 << 20)
            call.is_urgent = is_urgent
            return call._pause_after(Failure(8, "busy", reason="QUEUE_FULL"))
        cluster = unittest.mock.Mock(size=1, retry_budget=RetryBudget())
        with unittest.mock.patch("quorate._call.now", int), unittest.mock.patch("quorate._retry_budget.now", int):
            self.assertEqual([round(pause("flood", 60)) for _ in range(12)][1::2], [0, 1, 2, 3, 4, 4])
            self.assertAlmostEqual(pause("flood", 1), 0.7)
            self.assertLess(max(pause("other", 60), pause("flood", 60, is_urgent=True)), 0.1)

    def test_keys_and_values_are_bytes_text_or_numbers(self):
        binary = bytes(range(256))
        for given, stored in ((binary, binary), (bytearray(b"a"), b"a"), ("ü", b"\xc3\xbc"), (-7, b"-7")):
            self.keys.put(given, given)
            self.assertEqual(self.keys.get(stored), stored)
        self.assertEqual(self.keys.increment(-7, 2**63 - 1), 2**63 - 8)
        self.assertEqual([self.keys.delete("a"), self.keys.delete("a"), self.keys.touch("a", 5)], [True, False, False])

    def test_mistakes_are_refused_before_anything_is_sent(self):
        session = self.keys.with_options(session=quorate.Session())
        for number, mistake in enumerate((
                lambda: self.keys.put("k", None), lambda: self.keys.put("k", True), lambda: self.keys.put("k", 1.5),
                lambda: self.keys.put("k", "v", ttl=0), lambda: self.keys.put("k", "v", ttl=float("nan")),
                lambda: self.keys.put("k", "v", if_absent=True, if_value="x"), lambda: self.keys.increment("k", 2**63),
                lambda: self.keys.execute(op.put("k", "v"), "no id"), lambda: self.keys.with_options(read="fast"),
                lambda: self.keys.with_options(timeout=0), lambda: self.keys.watch(key=""), lambda: self.keys.lock("}"),
                lambda: self.keys.lock("k", 0.01), lambda: session.batch([op.put("k", "v")]),
                lambda: self.client.transact([(session, op.put("k", "v"))]),
                lambda: quorate.Session("s1.?!x"), lambda: quorate.connect(""),
                lambda: quorate.connect("127.0.0.1:99999"), lambda: quorate.connect(NODE, ca_file=__file__),
                lambda: self.client.transaction(asyncio.sleep), lambda: quorate.connect(NODE, token="in plaintext"))):
            with self.subTest(number), self.assertRaises((TypeError, ValueError)):
                mistake()
        with self.assertRaisesRegex(quorate.NotDoneError, "more than any node accepts"):
            self.keys.put("k", bytes(30 << 20))
        self.assertEqual(list(self.keys.scan()), [])

    def test_the_version_of_an_absent_key_is_a_condition_too(self):
        absent = self.keys.read("k")
        self.keys.put("k", "first", if_version=absent.version)
        for condition in ({"if_version": absent.version}, {"if_value": absent.value}):
            with self.assertRaises(quorate.ConditionFalseError) as raised:
                self.keys.put("k", "second", **condition)
        copied = pickle.loads(pickle.dumps(raised.exception))
        self.assertEqual((copied.reason, copied.current_value), ("CONDITION_FALSE", b"first"))

    def test_a_ttl_overrides_that_of_the_keyspace(self):
        self.client.create_keyspace("expiring", replicas=1, partitions=1, ttl=datetime.timedelta(hours=10))
        self.addCleanup(self.client.drop_keyspace, "expiring")
        keys = self.client.keyspace("expiring")
        for ttl, hours in ((None, 10), (datetime.timedelta(hours=2), 2), (quorate.NEVER, 0)):
            keys.put("k", "v", ttl=ttl)
            self.assertEqual(round((keys.read("k").ttl or 0) / 3600), hours)

    def test_an_error_that_is_not_from_a_node_is_retried(self):
        trailers = grpc.aio.Metadata(("grpc-status-details-bin", b"\xff"))
        failure = Failure.of_rpc(NODE, grpc.aio.AioRpcError(grpc.StatusCode.DATA_LOSS, None, trailers))
        self.assertTrue(failure.is_transient and failure.may_be_applied)

    def test_a_batch_that_partly_fails_raises(self):
        with self.assertRaises(quorate.BatchError) as raised:
            self.keys.batch([op.put("a", "1"), op.put("b", "2", if_present=True)])
        self.assertEqual([type(each.error) for each in raised.exception.results],
                         [type(None), quorate.ConditionFalseError])

    def test_a_batch_gets_a_new_id_if_its_first_is_too_old(self):
        cluster = self.keys._inner._cluster
        self.keys.put("{t}", "")
        new_id = cluster.new_request_id
        old = {"cluster_time_us": new_id()["cluster_time_us"]}
        with unittest.mock.patch.object(cluster, "new_request_id") as ids:
            ids.side_effect = lambda count: new_id(count) | (old if ids.call_count == 1 else {})
            self.keys.put_many({f"{{t}}{number}": "" for number in range(40_000)})
            ids.reset_mock()
            results = self.keys.batch([op.increment("{t}n"), op.get("{t}n")])
        self.assertEqual((results[0].number, results[1].value, ids.call_count), (1, b"1", 2))

    def batch_with_expired_write(self, operations, last_code, last_outcome=0, last_reason=0):
        """Changes the first answer: a get did not fit, a write has expired, and the last operation fails."""
        node = self.keys._inner._cluster.current
        call, answers = node.call, []

        async def changed(method, *rest):
            response = await call(method, *rest)
            if method == "KeyValue.Batch" and not answers:
                answers.extend(response.results)
                for answer, reason in zip(answers, (ANSWER_TOO_LARGE, REQUEST_ID_EXPIRED)):
                    answer.code, answer.error.reason = 9, reason
                answers[2].code, answers[2].value = last_code, b"old"
                answers[2].error.outcome, answers[2].error.reason = last_outcome, last_reason
            return response

        with unittest.mock.patch.object(node, "call", changed):
            return self.keys.batch([op.get("x"), *operations])[1:]

    def test_a_get_is_repeated_with_the_expired_write_before_it(self):
        results = self.batch_with_expired_write([op.put("a", "new"), op.get("a")], 9, NOT_DONE, REQUEST_ID_EXPIRED)
        self.assertEqual(results[1].value, b"new")

    def test_an_expired_write_does_not_end_the_retries_of_another(self):
        self.assertEqual(self.batch_with_expired_write([op.put("a", "1"), op.increment("b")], 14)[1].number, 1)

    def test_a_refusal_of_another_write_does_not_delay_a_new_id(self):
        """The node has applied the first attempt, so only a new id increments again."""
        results = self.batch_with_expired_write([op.increment("a"), op.put("b", "1")], 14, NOT_DONE)
        self.assertEqual(results[0].number, 2)

    def test_a_transaction_runs_again_whatever_it_raised_on_stale_values(self):
        seen = []

        def function(transaction):
            seen.append(transaction.get(self.keys, "n"))
            if len(seen) < 3:
                self.keys.increment("n")
            if len(seen) == 1:
                raise ZeroDivisionError
            transaction.put(self.name, "copy", seen[-1])
            return transaction.get(self.keys, "copy")

        self.assertEqual(self.client.transaction(function), b"2")
        self.assertEqual((seen, self.keys.get("copy")), ([None, b"1", b"2"], b"2"))
        with self.assertRaises(quorate.ConditionFalseError):
            self.client.transaction(lambda transaction: transaction.check(self.keys, "n", if_absent=True))

    def test_a_with_block_reports_a_lost_lock(self):
        lost = threading.Event()
        with self.assertRaises(quorate.LockLostError), self.keys.lock("l", 3, on_lost=lost.set) as lock:
            with self.assertRaises(quorate.LockTimeoutError), self.keys.lock("l", wait=0):
                pass
            self.assertRaises(RuntimeError, lock.acquire)
            self.keys.delete("l")
            self.assertTrue(lost.wait(PATIENCE_S))
        with self.assertRaises(KeyError), self.keys.lock("l"):
            self.keys.delete("l")
            raise KeyError

    def test_closing_ends_a_watch_in_another_thread(self):
        for close, ending in ((lambda: watch.close(), "ended"), (lambda: other.close(), "CLOSED")):
            other, events = quorate.connect(NODE), queue.Queue()
            watch = other.keyspace(self.name).watch()

            def follow():
                try:
                    for event in watch:
                        events.put(event.kind)
                    events.put("ended")
                except quorate.NotDoneError as error:
                    events.put(error.reason)

            threading.Thread(target=follow, daemon=True).start()
            self.assertEqual(events.get(timeout=PATIENCE_S), "ready")
            close()
            self.assertEqual(events.get(timeout=PATIENCE_S), ending)

    def watch_with_an_unread_event(self):
        other = self.enterContext(quorate.connect(NODE, timeout=PATIENCE_S))
        watch = other.keyspace(self.name).watch(key="k", from_now=True)
        self.assertEqual(next(watch).kind, "ready")
        self.keys.put("k", "first")
        feed = watch._inner._feed
        while feed._arrived.wait(PATIENCE_S) and not feed._message.events:
            finish(feed.take(0))
        return other, watch, feed

    def test_closing_the_client_skips_no_event(self):
        other, watch, feed = self.watch_with_an_unread_event()
        self.keys.put("k", "second")
        # The channels stay open, as they do for a moment.
        with unittest.mock.patch("quorate._cluster.Node.close"):
            other.close()
        wait_until(lambda: feed._has_ended or feed._message.events[0].value != b"first")
        self.assertRaises(quorate.NotDoneError, watch.next)
        self.assertEqual(next(self.keys.watch(key="k", resume_token=watch.resume_token)).value, b"first")

    def test_a_reader_notices_a_close_that_came_while_it_took_an_event(self):
        other, watch, feed = self.watch_with_an_unread_event()
        clear = feed._arrived.clear
        feed._arrived.clear = lambda: (other.close(), wait_until(lambda: feed._has_ended), clear())
        self.assertEqual(next(watch).value, b"first")
        self.assertRaises(quorate.NotDoneError, watch.next, PATIENCE_S)

    def test_a_watch_tells_that_no_node_serves_it(self):
        watch = self.enterContext(self.keys.watch())
        wait_until(lambda: watch.next(0.01) is None and watch.is_served)
        with unittest.mock.patch("quorate._cluster.Node.watch", side_effect=Failure(14, "down", sent=False)):
            watch._inner._feed._stream.cancel()
            wait_until(lambda: watch.next(0.01) is None and not watch.is_served)
        wait_until(lambda: watch.next(0.01) is None and watch.is_served)

    def test_a_closed_watch_does_not_move_the_client_back_to_its_node(self):
        watch, cluster = self.keys.watch(), self.client._inner._cluster
        moved_to = cluster.current = cluster.after(cluster.current)
        watch.close()
        wait_until(lambda: not cluster.open_watches)
        self.assertIs(cluster.current, moved_to)

    def test_an_abandoned_watch_leaves_no_thread(self):
        before = set(threading.enumerate())
        with quorate.connect(NODE) as other:
            self.assertEqual(next(other.keyspace(self.name).watch()).kind, "ready")
            gc.collect()
            wait_until(lambda: not any(each.name == "quorate" for each in set(threading.enumerate()) - before))

    def test_forked_workers_share_neither_request_ids_nor_locks(self):
        program = f"""if True:
            import os, quorate
            keys = quorate.connect({NODE!r}, timeout={PATIENCE_S}).keyspace({self.name!r})
            def fork(work):
                if not os.fork():
                    os._exit(work())
                assert os.wait()[1] == 0
            def client_id():
                keys._inner._cluster.enter()
                return keys._inner._cluster.new_request_id()["client_id"]
            parents = client_id()
            for _ in range(3):
                fork(lambda: client_id() == parents or not keys.increment("n"))
            with keys.lock("l", 3600) as lock:
                fork(lambda: lock.held or lock.release())"""
        subprocess.run([sys.executable, "-Bc", program], check=True, timeout=PATIENCE_S)
        self.assertEqual(self.keys.get("n"), b"3")

    def test_asyncio_serves_many_calls_in_one_loop_after_another(self):
        keys = quorate.asyncio.connect(NODE, timeout=PATIENCE_S).keyspace(self.name)

        async def count():
            return max(await asyncio.gather(*[keys.increment("n") for _ in range(5000)]))

        self.assertEqual([asyncio.run(count()), asyncio.run(count())], [5000, 10_000])

    def test_asyncio_cancels_cleanly(self):
        async def cancel():
            async with quorate.asyncio.connect(NODE, timeout=PATIENCE_S) as client:
                keys = client.keyspace(self.name)
                async with keys.watch(from_now=True, keys_only=True) as watch, keys.lock("l", 60):
                    self.assertEqual([(await anext(watch)).kind for _ in range(2)], ["ready", "put"])
                    with self.assertRaises(asyncio.TimeoutError):
                        await asyncio.wait_for(anext(watch), 0.05)
                    waiter = asyncio.create_task(keys.lock("l", 60).acquire())
                    place = await anext(watch)
                    waiter.cancel()
                    left = await anext(watch)
                    self.assertEqual((left.kind, left.key), ("delete", place.key))
                lock = keys.lock("l", 60)
                await lock.acquire()
                call = asyncio.create_task(keys.get("k"))
                await asyncio.sleep(0)
                call.cancel()
            await asyncio.wait([call])
            self.assertEqual((call.cancelled(), lock.held), (True, False))

        asyncio.run(cancel())

    def test_watches_cannot_take_all_of_a_connection(self):
        async def watch():
            async with quorate.asyncio.connect(NODE, timeout=PATIENCE_S) as client:
                watches = [client.keyspace(self.name).watch(key="k") for _ in range(901)]
                started = await asyncio.gather(*[each.start() for each in watches], return_exceptions=True)
                self.assertEqual([error.reason for error in started if error], ["QUEUE_FULL"])
                await client.keyspace(self.name).put("k", "v")

        asyncio.run(watch())


if __name__ == "__main__":
    unittest.main(verbosity=2)
