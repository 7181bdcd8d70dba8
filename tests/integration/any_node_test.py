"""With plain gRPC every data call succeeds at every node: at leaders, at followers, and where no replica is."""

import os
import queue
import time

import grpc

import cluster
from cluster import PATIENCE_S, REQUEST_S, Cluster, ClusterTest, wait_until
from plain_grpc import CHANNEL_OPTIONS, detail_of, messages

admin, errors, kv = messages("admin"), messages("errors"), messages("key_value")
RAFT, QUORUM = "raft", "quorum"
PARTITIONS = 4
# Field 1000, a number: 1.
UNKNOWN_FIELD = b"\xc0\x3e\x01"
# What an election on a busy machine causes. Repeats go to the same node: one that passes nothing on refuses them all.
PASSING = {errors.REASON_LEADER_LOST, errors.REASON_NO_LEADER, errors.REASON_NOT_LEADER, errors.REASON_TOO_FEW_OWNERS}
ATTEMPTS = 10
BETWEEN_ATTEMPTS_S = 0.5  # some refusals come at once


class Caller:
    """Calls of one node, which route nothing."""

    def __init__(self, node, channel):
        self.node, self.channel = node, channel
        self.time_at_zero_us = self.state().cluster_time_us - time.monotonic_ns() // 1000

    def state(self):
        return admin.GetClusterStateResponse.FromString(
            self.channel.unary_unary("/kv.v1.Admin/GetClusterState")(b"", timeout=REQUEST_S))

    def header(self, keyspace, **more):
        request_id = kv.RequestId(client_id=os.urandom(16), sequence=1,
                                  cluster_time_us=self.time_at_zero_us + time.monotonic_ns() // 1000)
        return kv.RequestHeader(keyspace=keyspace, request_id=request_id, timeout_ms=1000 * REQUEST_S, **more)

    def once(self, request, behind=b""):
        name = type(request).__name__.removesuffix("Request")
        parse = getattr(kv, name + "Response").FromString
        sent = request.SerializeToString() + behind
        if name == "Scan":
            pages = self.channel.unary_stream("/kv.v1.KeyValue/Scan")(sent, timeout=PATIENCE_S)
            return [parse(page) for page in pages]
        return parse(self.channel.unary_unary("/kv.v1.KeyValue/" + name)(sent, timeout=PATIENCE_S))

    def call(self, request):
        for _ in range(ATTEMPTS - 1):
            try:
                answer = self.once(request)
                if not any(each.error.reason in PASSING for each in getattr(answer, "results", ())):
                    return answer
            except grpc.RpcError as error:
                if detail_of(error).reason not in PASSING:
                    raise
            time.sleep(BETWEEN_ATTEMPTS_S)
        return self.once(request)

    def pipeline(self, **by_kind):
        """The answers in the order of the operations."""
        operations = [kv.PipelineOperation(**{kind: each}) for kind, some in by_kind.items() for each in some]
        for number, operation in enumerate(operations):
            operation.id = number
        outgoing, answers = queue.Queue(), {}
        stream = self.channel.stream_stream("/kv.v1.KeyValue/Pipeline", kv.PipelineRequest.SerializeToString,
                                            kv.PipelineResponse.FromString)(iter(outgoing.get, None), PATIENCE_S)
        try:
            next(stream)
            for _ in range(ATTEMPTS):
                waiting = [each for each in operations if each.id not in answers]
                outgoing.put(kv.PipelineRequest(operations=waiting))
                while len(answers) < len(operations):
                    answers.update({answer.id: answer for answer in next(stream).answers})
                answers = {number: each for number, each in answers.items() if each.error.reason not in PASSING}
                if len(answers) == len(operations):
                    break
                time.sleep(BETWEEN_ATTEMPTS_S)
        finally:
            outgoing.put(None)
        return [answers[operation.id] for operation in operations]


class AnyNodeTest(ClusterTest):

    @classmethod
    def setUpClass(cls):
        cls.cluster = Cluster(4)
        cls.addClassCleanup(cls.cluster.close)
        cls.cluster.start_and_init()
        wait_until(lambda: len(cls.cluster.status()["nodes"]) == 4, PATIENCE_S, "all four have joined")
        cls.cluster.create_keyspace(RAFT, "--partitions", str(PARTITIONS), replicas=3)
        cls.cluster.create_keyspace(QUORUM, "--partitions", str(PARTITIONS), "--replication", "quorum", replicas=3)
        cls.callers = [Caller(node, cls.enterClassContext(grpc.insecure_channel(node.address, CHANNEL_OPTIONS)))
                       for node in cls.cluster.nodes]
        # A tag for each partition: so each node is asked for what it leads, follows, and has no replica of.
        cls.tags = {}
        for number in range(200):
            cls.tags.setdefault(cls.cluster.kvctl_again("locate", RAFT, f"t{number}").json()["partition"], f"t{number}")
            if len(cls.tags) == PARTITIONS:
                break

    def tearDown(self):
        if not self._outcome.success:
            self.cluster.show_logs()

    def everywhere(self, check, keyspaces=(RAFT, QUORUM)):
        """check(caller, keyspace, keys), with a new key in each partition."""
        for caller in self.callers:
            for keyspace in keyspaces:
                with self.subTest(node=caller.node.name, keyspace=keyspace):
                    check(caller, keyspace, sorted(f"{self._testMethodName}/{caller.node.name}/{{{tag}}}".encode()
                                                   for tag in self.tags.values()))

    def refusal(self, code, call, *arguments):
        with self.assertRaises(grpc.RpcError) as raised:
            call(*arguments)
        self.assertEqual(raised.exception.code(), code, raised.exception)
        detail = detail_of(raised.exception)
        self.assertEqual(detail.outcome, errors.OUTCOME_NOT_DONE)
        return detail, raised.exception.details()

    def assert_absent(self, caller, keyspace, key):
        request = kv.GetRequest(header=caller.header(keyspace), key=key)
        self.assertEqual(self.refusal(grpc.StatusCode.NOT_FOUND, caller.call, request)[0].reason,
                         errors.REASON_KEY_NOT_FOUND)

    def test_put_get_and_delete(self):
        def check(caller, keyspace, keys):
            for key in keys:
                put = caller.call(kv.PutRequest(header=caller.header(keyspace), key=key, value=key))
                for reader in self.callers:
                    got = reader.call(kv.GetRequest(header=reader.header(keyspace), key=key))
                    self.assertEqual((got.value, got.header.version), (key, put.header.version))
                caller.call(kv.DeleteRequest(header=caller.header(keyspace), key=key))
                self.assert_absent(caller, keyspace, key)
        self.everywhere(check)

    def test_an_increment_is_done_once_through_whichever_node_it_is_repeated(self):
        def check(caller, keyspace, keys):
            for key in keys:
                request = kv.IncrementRequest(header=caller.header(keyspace), key=key, delta=7)
                self.assertEqual([each.call(request).value for each in (caller, *self.callers)], [7] * 5)
        self.everywhere(check, [RAFT])

    def test_a_false_condition_comes_back_as_the_leader_said_it(self):
        def check(caller, keyspace, keys):
            for key in keys:
                first, second = (kv.PutRequest(header=caller.header(keyspace), key=key,
                                               condition=kv.Condition(if_absent=True)) for _ in range(2))
                version = caller.call(first).header.version
                detail, _ = self.refusal(grpc.StatusCode.FAILED_PRECONDITION, caller.call, second)
                self.assertEqual((detail.reason, detail.current_version), (errors.REASON_CONDITION_FALSE, version))
        self.everywhere(check, [RAFT])

    def test_atomic_batch(self):
        def check(caller, keyspace, keys):
            for key in keys:
                answer = caller.call(kv.BatchRequest(header=caller.header(keyspace), atomic=True, operations=[
                    kv.BatchOperation(put=kv.BatchPut(key=key, value=b"value")),
                    kv.BatchOperation(increment=kv.BatchIncrement(key=key + b"count", delta=3))]))
                self.assertEqual([(each.code, each.number) for each in answer.results], [(0, 0), (0, 3)])
                self.assertEqual(caller.call(kv.GetRequest(header=caller.header(keyspace), key=key)).value, b"value")
        self.everywhere(check, [RAFT])

    def test_batch_across_partitions(self):
        def check(caller, keyspace, keys):
            operations = [kv.BatchOperation(put=kv.BatchPut(key=key, value=key)) for key in keys]
            operations += [kv.BatchOperation(get=kv.BatchGet(key=key)) for key in (*keys, keys[0] + b"none")]
            answer = caller.call(kv.BatchRequest(header=caller.header(keyspace), operations=operations))
            self.assertEqual([(each.error.reason, each.value) for each in answer.results],
                             [(0, b"")] * len(keys) + [(0, key) for key in keys] + [(errors.REASON_KEY_NOT_FOUND, b"")])
        self.everywhere(check)

    def test_scan(self):
        def check(caller, keyspace, keys):
            for key in keys:
                caller.call(kv.PutRequest(header=caller.header(keyspace), key=key, value=key))
            prefix = keys[0][:keys[0].index(b"{")]

            def scan(**more):
                pages = caller.call(kv.ScanRequest(header=caller.header(keyspace), prefix=prefix, **more))
                return [entry.value for page in pages for entry in page.entries]
            self.assertEqual(scan(), keys)
            self.assertEqual(scan(page_bytes=1), keys)
            for key in keys:
                self.assertEqual(scan(routing_key=key[len(prefix) + 1:-1]), [key])
        self.everywhere(check)

    def test_pipeline(self):
        def check(caller, keyspace, keys):
            counted = keys if keyspace == RAFT else []
            answers = caller.pipeline(
                put=[kv.PutRequest(header=caller.header(keyspace), key=key, value=key) for key in keys],
                increment=[kv.IncrementRequest(header=caller.header(keyspace), key=key + b"count", delta=2)
                           for key in counted])
            self.assertEqual([(each.message, each.increment.value) for each in answers],
                             [("", 0)] * len(keys) + [("", 2)] * len(counted))
            answers = caller.pipeline(get=[kv.GetRequest(header=caller.header(keyspace), key=key) for key in keys])
            self.assertEqual([each.get.value for each in answers], keys)
            answers = caller.pipeline(
                delete=[kv.DeleteRequest(header=caller.header(keyspace), key=key) for key in keys])
            self.assertEqual([each.WhichOneof("response") for each in answers], ["delete"] * len(keys))
            self.assert_absent(caller, keyspace, keys[0])
        self.everywhere(check)

    def test_a_request_that_was_routed_is_refused_with_a_hint(self):
        state = self.callers[0].state()
        placement = next(each for each in state.keyspaces if each.name == RAFT).partitions[0]
        ids = {each.node_id for each in placement.replicas}
        holders = [node.address for node in state.nodes if node.node_id in ids]
        seen = {}

        def only_the_leader_serves():
            for caller in self.callers:
                header = caller.header(RAFT, placement_epoch=placement.epoch)
                seen[caller.node.address] = None
                try:
                    caller.once(kv.PutRequest(header=header, key=f"{{{self.tags[0]}}}routed".encode()))
                except grpc.RpcError as error:
                    seen[caller.node.address] = detail_of(error)
            served = [address for address, detail in seen.items() if detail is None]
            return len(served) == 1 and all(
                (seen[address].reason, seen[address].leader.address) == (errors.REASON_NOT_LEADER, served[0])
                for address in holders if address != served[0])

        # Leadership may move between two of these calls.
        wait_until(only_the_leader_serves, REQUEST_S, "one replica serves, and the others name it")
        stranger, = (detail for address, detail in seen.items() if address not in holders)
        self.assertEqual((stranger.reason, stranger.placement), (errors.REASON_WRONG_NODE, placement))

    def test_a_request_with_an_unknown_field_is_not_done(self):
        def check(caller, keyspace, keys):
            header, key = caller.header(keyspace), keys[0]
            put = kv.PutRequest(header=header, key=key)
            step = kv.BatchOperation(put=kv.BatchPut(key=key))
            odd_header = kv.RequestHeader.FromString(header.SerializeToString() + UNKNOWN_FIELD)
            for request, behind in (
                    (put, UNKNOWN_FIELD), (kv.GetRequest(header=header, key=key), UNKNOWN_FIELD),
                    (kv.DeleteRequest(header=header, key=key), UNKNOWN_FIELD),
                    (kv.IncrementRequest(header=header, key=key, delta=1), UNKNOWN_FIELD),
                    (kv.ScanRequest(header=header), UNKNOWN_FIELD), (kv.PutRequest(header=odd_header, key=key), b""),
                    (kv.BatchRequest(header=header, operations=[step]), UNKNOWN_FIELD),
                    (kv.BatchRequest(header=header, operations=[step, kv.BatchOperation.FromString(UNKNOWN_FIELD)]),
                     b"")):
                detail, message = self.refusal(grpc.StatusCode.INVALID_ARGUMENT, caller.once, request, behind)
                self.assertEqual(detail.reason, errors.REASON_INVALID_FIELD)
                self.assertIn("1000", message)
            answer, = caller.pipeline(put=[kv.PutRequest.FromString(put.SerializeToString() + UNKNOWN_FIELD)])
            self.assertEqual(answer.error.reason, errors.REASON_INVALID_FIELD)
            self.assertIn("1000", answer.message)
            self.assert_absent(caller, keyspace, key)
        self.everywhere(check)


if __name__ == "__main__":
    cluster.main()
