"""A gRPC channel to one node. Every error that leaves this module is a Failure."""

import re
import threading
from collections.abc import AsyncIterator, Callable
from typing import Any

import grpc

from ._channel import Channel
from ._credentials import Credentials
from ._failure import CANCELLED, UNAVAILABLE, Failure
from ._messages import method
from ._runtime import Runtime, iterate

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

    _options = _OPTIONS

    def __init__(self, runtime: Runtime, address: str, credentials: Credentials) -> None:
        self.runtime, self.address, self.credentials = runtime, address, credentials
        self.is_closed = False
        self._mutex = threading.Lock()
        self._channel: Channel | None = None
        self._pems: tuple[bytes | None, ...] = ()

    def reload_certificates(self) -> None:
        """Calls that are under way keep the old channel."""
        with self._mutex:
            if self._channel is not None and self.credentials.pems() != self._pems:
                self._channel = None

    async def call(self, name: str, fields: dict[str, Any], seconds: float) -> Any:
        """A streaming method can be called too, if it returns one message."""
        request = method(name)[1](**fields)
        channel = self._current_channel()
        token, future = channel.begin(), None
        try:
            start = channel.method(name, "unary_unary")
            metadata = self.credentials.metadata()
            if name.startswith("Admin.") and name != "Admin.GetClusterState":  # whose answer names the cluster
                metadata += self.credentials.cluster
            if self.runtime.may_block():
                return start(request, timeout=seconds, metadata=metadata)
            future = start.future(request, timeout=seconds, metadata=metadata)
            future.add_done_callback(lambda _: channel.end(token))  # the caller's event loop may be the one that forks
            return await self.runtime.result(future)
        except (grpc.RpcError, grpc.FutureCancelledError, ValueError) as error:
            raise self._failure_of(error, channel) from None
        finally:
            if future is None:
                channel.end(token)

    def watch(self, fields: dict[str, Any]) -> "Stream":
        return self._stream("KeyValue.Watch", "unary_stream", method("KeyValue.Watch")[1](**fields), lambda: True)

    def pipeline(self, messages: AsyncIterator[Any], stop: Callable[[], bool]) -> "Stream":
        """`stop` makes the messages end, and returns whether no answer is awaited."""
        return self._stream("KeyValue.Pipeline", "stream_stream", iterate(messages), stop)

    def close(self) -> None:
        with self._mutex:
            self.is_closed = True
            channel, self._channel = self._channel, None
        if channel is not None:
            channel.close()

    def _stream(self, name: str, kind: str, request: Any, stop: Callable[[], bool]) -> "Stream":
        channel = self._current_channel()
        token = channel.begin()
        try:
            call = channel.method(name, kind)(request, metadata=self.credentials.metadata())
        except (grpc.RpcError, ValueError, Failure) as error:
            channel.end(token)
            raise self._failure_of(error, channel) from None
        channel.calls[token] = lambda: stop() and call.cancel()
        call.add_done_callback(lambda _: channel.end(token))
        return Stream(self.address, call)

    def _failure_of(self, error: Exception, channel: Channel) -> Exception:
        if isinstance(error, grpc.RpcError):
            return Failure.of_rpc(self.address, error)
        is_closed = channel.is_closed and not isinstance(error, Failure)
        return Failure(CANCELLED, f"node {self.address}: the connection was closed") if is_closed else error

    def _current_channel(self) -> Channel:
        with self._mutex:
            if self.is_closed:
                raise Failure(UNAVAILABLE, f"node {self.address}: the connection is closed", sent=False)
            if self._channel is None or self._channel.is_closed:
                self._channel = Channel(self._open)
            return self._channel

    def _open(self) -> Any:
        options = [*self._options.items(), ("grpc.enable_http_proxy", int(not _LOOPBACK.match(self.address)))]
        self._pems = self.credentials.pems()
        if self._pems[0] is None:
            return grpc.insecure_channel(self.address, options)
        # Every node's certificate has this name, whatever its address.
        return grpc.secure_channel(self.address, grpc.ssl_channel_credentials(*self._pems),
                                   [*options, ("grpc.ssl_target_name_override", "node")])


class ProbeConnection(Connection):
    # This limits the handshake. gRPC does not shut down during one, even of a closed channel, and a fork waits only
    # 2 s for that.
    _options = {**_OPTIONS, "grpc.min_reconnect_backoff_ms": 1500}


class Stream:
    """One of the library's threads reads it, and any may cancel it."""

    def __init__(self, address: str, call: Any) -> None:
        self._address, self._call = address, call
        self.is_cancelled = False

    def read(self) -> Any:
        try:
            return next(self._call)
        except grpc.RpcError as error:
            failure = Failure.of_rpc(self._address, error)
        except (StopIteration, ValueError):  # the second is of a closed channel
            failure = Failure(UNAVAILABLE, f"node {self._address}: the stream has ended")
        self._call = None  # whoever keeps the failure must not keep the call
        raise failure

    def cancel(self) -> None:
        self.is_cancelled = True
        if (call := self._call) is not None:
            call.cancel()
