"""Writes and reads through redis-py, and prints a line for each round. Arguments: cluster|sentinel PORT…"""

import sys
import time

import redis

ROUNDS_MAX = 5000
KEYS = [f"python:{number}" for number in range(12)]


def use_cluster_features(client: redis.RedisCluster) -> None:
    assert client.evalsha(client.script_load("return redis.call('rpush', KEYS[1], 'a')"), 1, "list") == 1
    assert client.blmpop(0, 1, "list", direction="LEFT") == ["list", ["a"]]
    assert client.pipeline().incr("a").incr("b").incr("a").execute() == [1, 1, 2]
    assert client.mget_nonatomic("a", "b") == ["2", "1"]
    assert set(client.scan_iter("?")) == {"a", "b"}
    assert client.delete("a", "b") == 2
    assert len(client.cluster_shards()) == len(client.cluster_nodes())


def connect(mode: str, *ports: str) -> redis.Redis | redis.RedisCluster:
    addresses = [("127.0.0.1", int(port)) for port in ports]
    if mode == "sentinel":
        return redis.Sentinel(addresses, min_other_sentinels=2).master_for("redis", decode_responses=True)
    client = redis.RedisCluster(*addresses[0], decode_responses=True)
    use_cluster_features(client)
    return client


def main() -> None:
    client = connect(*sys.argv[1:])
    written = dict.fromkeys(KEYS, 0)
    for _ in range(ROUNDS_MAX):
        try:
            for key in KEYS:
                count = client.incr(key)
                assert count > written[key], key
                written[key] = count
            print("ok", flush=True)
        except (redis.RedisError, redis.exceptions.RedisClusterException) as error:
            print(repr(error), flush=True)
        time.sleep(0.1)


if __name__ == "__main__":
    main()
