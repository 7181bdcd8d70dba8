"""Sends to a channel and a group through both layers of Django Channels. The argument is a Redis port on loopback."""

import asyncio
import sys

import redis
from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer

ADDRESS = ("127.0.0.1", int(sys.argv[1]))


async def use(layer: RedisChannelLayer | RedisPubSubChannelLayer) -> None:
    channel = await layer.new_channel()
    await layer.group_add("room", channel)
    # This layer does not wait for SUBSCRIBE's confirmation, and messages are promised only from then on.
    while isinstance(layer, RedisPubSubChannelLayer) and not redis.Redis(*ADDRESS).pubsub_channels("*room"):
        await asyncio.sleep(0.02)
    await layer.send(channel, {"type": "direct"})
    await layer.group_send("room", {"type": "to.all"})
    assert [(await layer.receive(channel))["type"] for _ in range(2)] == ["direct", "to.all"]
    await layer.group_discard("room", channel)
    await layer.flush()


if __name__ == "__main__":
    for kind in (RedisChannelLayer, RedisPubSubChannelLayer):
        asyncio.run(asyncio.wait_for(use(kind(hosts=[ADDRESS])), 300))
    print("ok")
