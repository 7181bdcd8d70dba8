"""A gRPC channel to one node. Every error that leaves this module is a Failure."""

import asyncio
import re
import threading
from collections.abc import AsyncIterator
from typing import Any

import grpc

from ._credentials import Credentials
from ._failure import CANCELLED, UNAVAILABLE, Failure
from ._messages import method
from ._runtime import Runtime

_LOOPBACK = re.compile(r"(localhost|127(\.\d+){3}|\[::1\]):")
_OPTIONS = {
    "grpc.max_receive_message_length": 24 << 20,
    "grpc.enable_retries": 0,  # gRPC does not know which requests are safe to repeat
    "grpc.initial_reconnect_backoff_ms": 100,
    "grpc.max_reconnect_backoff_ms": 1000,
    "grpc.dns_min_time_between_resolutions_ms": 1000,
    "grpc.keepalive_time_ms": 5000,
    "grpc.keepalive_timeout_ms": 20_000,  # on a slow link, a ping waits behind large values
    "grpc.http2.ping_timeout_ms": 20_000,
    "grpc.http2.max_pings_without_data": 0,
    "grpc.use_local_subchannel_pool": 1,
}


class Connection:
    """It connects at its first call, and again after a failure. It is thread-safe."""

    def __init__(self, runtime: Runtime, address: str, credentials: Credentials) -> None:
        self.runtime, self.address, self.credentials = runtime, address, credentials
        self.is_closed = False
        self._mutex = threading.Lock()
        self._channel: Any = None
        self._pems: tuple[bytes | None, ...] = ()
        self._methods: dict[str, Any] = {}

    def reload_certificates(self) -> None:
        """Calls that are under way keep the old channel."""
        with self._mutex:
            if self._channel is not None and self.credentials.pems() != self._pems:
                self._channel, self._methods = None, {}

    async def call(self, name: str, fields: dict[str, Any], seconds: float) -> Any:
        """A streaming method can be called too, if it returns one message."""
        request = method(name)[1](**fields)
        return await self.checked(self.runtime.result(self._start(name, "unary_unary", request, seconds)))

    def watch(self, fields: dict[str, Any]) -> "Stream":
        return Stream(self, self._start("KeyValue.Watch", "unary_stream", method("KeyValue.Watch")[1](**fields)))

    def pipeline(self, messages: AsyncIterator[Any]) -> "Stream":
        return Stream(self, self._start("KeyValue.Pipeline", "stream_stream", self.runtime.requests(messages)))

    async def checked(self, work: Any, stream: "Stream | None" = None) -> Any:
        try:
            return await work
        except grpc.RpcError as error:
            raise Failure.of_rpc(self.address, error) from None
        except asyncio.CancelledError:
            # This is also how grpc.aio reports a call that was cancelled here.
            task = asyncio.current_task()
            if (self.is_closed or (stream and stream.is_cancelled)) and not (task and task.cancelling()):
                raise Failure(CANCELLED, f"node {self.address}: the call was cancelled") from None
            raise

    async def close(self) -> None:
        with self._mutex:
            self.is_closed = True
            channel, self._channel, self._methods = self._channel, None, {}
        if channel is not None:
            await self.runtime.result(channel.close())

    def _start(self, name: str, kind: str, request: Any, seconds: float | None = None) -> Any:
        try:
            start = self._methods.get(name) or self._add_method(name, kind)
            return start(request, timeout=seconds, metadata=self.credentials.metadata())
        except grpc.RpcError as error:
            raise Failure.of_rpc(self.address, error) from None
        except ValueError:
            if self.is_closed:  # by another thread
                raise Failure(CANCELLED, "the client is closed") from None
            raise

    def _add_method(self, name: str, kind: str) -> Any:
        path, request, response = method(name)
        with self._mutex:
            if self.is_closed:
                raise Failure(UNAVAILABLE, f"node {self.address}: the connection is closed", sent=False)
            if self._channel is None:
                self._channel = self._open()
            start = self._methods[name] = getattr(self._channel, kind)(
                path, request_serializer=request.SerializeToString, response_deserializer=response.FromString)
            return start

    def _open(self) -> Any:
        options = [*_OPTIONS.items(), ("grpc.enable_http_proxy", int(not _LOOPBACK.match(self.address)))]
        self._pems = self.credentials.pems()
        if self._pems[0] is None:
            return self.runtime.channels.insecure_channel(self.address, options)
        # Every node's certificate has this name, whatever its address.
        return self.runtime.channels.secure_channel(self.address, grpc.ssl_channel_credentials(*self._pems),
                                                    [*options, ("grpc.ssl_target_name_override", "node")])


class Stream:
    """One task reads it, and any may cancel it."""

    def __init__(self, connection: Connection, call: Any) -> None:
        self._connection, self._call = connection, call
        self.is_cancelled = False

    async def read(self) -> Any:
        message = await self._connection.checked(self._connection.runtime.read(self._call), self)
        if message is None:
            raise Failure(UNAVAILABLE, f"node {self._connection.address}: it ended the stream")
        return message

    def cancel(self) -> None:
        self.is_cancelled = True
        self._call.cancel()
