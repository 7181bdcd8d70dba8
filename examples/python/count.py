"""Adds 1 to the counter that each line of the input names, exactly once, and prints the sum.

    python3 count.py IP:PORT,IP:PORT,IP:PORT KEYSPACE
"""
import json
import os
import sys
import time

import grpc
from kv.v1 import admin_pb2, admin_pb2_grpc, key_value_pb2 as kv, key_value_pb2_grpc

TIMEOUT_S = 60  # of each call: a timeout in the service config would not be told to the node
SERVICE_CONFIG = {
    "loadBalancingConfig": [{"round_robin": {}}],
    "methodConfig": [{
        "name": [{"service": "kv.v1.KeyValue"}, {"service": "kv.v1.Admin", "method": "GetClusterState"}],
        "waitForReady": True,
        "retryPolicy": {"maxAttempts": 5, "initialBackoff": "0.5s", "maxBackoff": "15s", "backoffMultiplier": 4,
                        "retryableStatusCodes": ["UNAVAILABLE", "RESOURCE_EXHAUSTED", "DEADLINE_EXCEEDED"]},
    }],
}

addresses, keyspace = sys.argv[1:]
channel = grpc.insecure_channel("ipv4:" + addresses, [
    ("grpc.service_config", json.dumps(SERVICE_CONFIG)),
    ("grpc.keepalive_time_ms", 10_000), ("grpc.keepalive_timeout_ms", 5_000)])
data = key_value_pb2_grpc.KeyValueStub(channel)

state = admin_pb2_grpc.AdminStub(channel).GetClusterState(
    admin_pb2.GetClusterStateRequest(named_only=True), timeout=TIMEOUT_S)
told_us, told_at = state.cluster_time_us, time.monotonic()
client_id = os.urandom(16)

for sequence, line in enumerate(sys.stdin, 1):
    key = line.rstrip("\n")
    # gRPC repeats the request as it is, and by this id the cluster knows a repeat.
    request_id = kv.RequestId(client_id=client_id, sequence=sequence,
                              cluster_time_us=told_us + int((time.monotonic() - told_at) * 1e6))
    header = kv.RequestHeader(keyspace=keyspace, request_id=request_id, timeout_ms=5000)
    try:
        answer = data.Increment(kv.IncrementRequest(header=header, key=key.encode(), delta=1), timeout=TIMEOUT_S)
    except grpc.RpcError as error:
        sys.exit(f"{key} may or may not be counted: {error.code().name}: {error.details()}")
    told_us, told_at = answer.header.cluster_time_us, time.monotonic()
    print(key, answer.value, flush=True)
