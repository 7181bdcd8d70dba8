"""The blocking API. Each class wraps its namesake of quorate.asyncio, which has the documentation and the logic."""

import functools
import inspect
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from typing import Any, Concatenate, Generic, ParamSpec, TypeVar, cast

from . import _client, _keyspace, _lock, _transaction, _watch
from ._results import Event
from ._runtime import Runtime, finish, iterate
from .op import wrong_type

P = ParamSpec("P")
T = TypeVar("T")
R = TypeVar("R")
F = TypeVar("F", bound=Callable[..., Any])


def _documented(call: F, method: Callable[..., Any]) -> F:
    """It leaves no __wrapped__, by which unittest.mock would take the method for a coroutine."""
    attributes = vars(functools.update_wrapper(call, method))
    attributes["__signature__"] = inspect.signature(attributes.pop("__wrapped__"))
    return call


def _passed(method: Callable[Concatenate[Any, P], T], convert: Callable[[T], R]) -> Callable[Concatenate[Any, P], R]:
    def call(self: Any, /, *arguments: P.args, **keywords: P.kwargs) -> R:
        return convert(method(self._inner, *arguments, **keywords))

    return _documented(call, method)


def _plain(method: Callable[Concatenate[Any, P], T]) -> Callable[Concatenate[Any, P], T]:
    return _passed(method, lambda returned: returned)


def _blocking(method: Callable[Concatenate[Any, P], Coroutine[Any, Any, T]]) -> Callable[Concatenate[Any, P], T]:
    def call(self: Any, /, *arguments: P.args, **keywords: P.kwargs) -> T:
        return cast(T, finish(method(self._inner, *arguments, **keywords)))

    return _documented(call, method)


def _iterated(method: Callable[Concatenate[Any, P], AsyncIterator[T]]) -> Callable[Concatenate[Any, P], Iterator[T]]:
    def call(self: Any, /, *arguments: P.args, **keywords: P.kwargs) -> Iterator[T]:
        return iterate(method(self._inner, *arguments, **keywords))

    return _documented(call, method)


class _Wrapper(Generic[T]):
    def __init__(self, inner: T) -> None:
        self._inner = inner

    def __repr__(self) -> str:
        return repr(self._inner)


class Watch(_Wrapper[_watch.Watch]):
    __doc__ = _watch.Watch.__doc__

    next = _blocking(_watch.Watch.next)
    close = _plain(_watch.Watch.close)

    @property
    def resume_token(self) -> bytes:
        return self._inner.resume_token

    @property
    def stalled_partitions(self) -> list[int]:
        return self._inner.stalled_partitions

    @property
    def is_served(self) -> bool:
        return self._inner.is_served

    def __iter__(self) -> "Watch":
        return self

    def __next__(self) -> Event:
        if (event := self.next()) is None:
            raise StopIteration
        return event

    def __enter__(self) -> "Watch":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


def _started(watch: _watch.Watch) -> Watch:
    finish(watch.start())
    return Watch(watch)


class Lock(_Wrapper[_lock.Lock]):
    __doc__ = _lock.Lock.__doc__

    acquire = _blocking(_lock.Lock.acquire)
    release = _blocking(_lock.Lock.release)
    commit = _blocking(_lock.Lock.commit)

    @property
    def key(self) -> bytes:
        return self._inner.key

    @property
    def held(self) -> bool:
        return self._inner.held

    @property
    def token(self) -> str:
        return self._inner.token

    def __enter__(self) -> "Lock":
        finish(self._inner.__aenter__())
        return self

    def __exit__(self, *exception: object) -> None:
        finish(self._inner.__aexit__(*exception))


def _wrapped(keyspace: _keyspace.Keyspace) -> "Keyspace":
    return Keyspace(keyspace)


class Keyspace(_Wrapper[_keyspace.Keyspace]):
    __doc__ = _keyspace.Keyspace.__doc__

    with_options = _passed(_keyspace.Keyspace.with_options, _wrapped)
    get = _blocking(_keyspace.Keyspace.get)
    read = _blocking(_keyspace.Keyspace.read)
    put = _blocking(_keyspace.Keyspace.put)
    delete = _blocking(_keyspace.Keyspace.delete)
    increment = _blocking(_keyspace.Keyspace.increment)
    touch = _blocking(_keyspace.Keyspace.touch)
    execute = _blocking(_keyspace.Keyspace.execute)
    get_text = _blocking(_keyspace.Keyspace.get_text)
    get_json = _blocking(_keyspace.Keyspace.get_json)
    put_json = _blocking(_keyspace.Keyspace.put_json)
    get_many = _blocking(_keyspace.Keyspace.get_many)
    put_many = _blocking(_keyspace.Keyspace.put_many)
    delete_many = _blocking(_keyspace.Keyspace.delete_many)
    delete_prefix = _blocking(_keyspace.Keyspace.delete_prefix)
    page = _blocking(_keyspace.Keyspace.page)
    batch = _blocking(_keyspace.Keyspace.batch)
    scan = _iterated(_keyspace.Keyspace.scan)
    watch = _passed(_keyspace.Keyspace.watch, _started)
    lock = _passed(_keyspace.Keyspace.lock, Lock)
    _refuse_session = _plain(_keyspace.Keyspace._refuse_session)

    @property
    def name(self) -> str:
        return self._inner.name


class Transaction(_Wrapper[_transaction.Transaction]):
    __doc__ = _transaction.Transaction.__doc__

    get = _blocking(_transaction.Transaction.get)
    get_text = _blocking(_transaction.Transaction.get_text)
    get_json = _blocking(_transaction.Transaction.get_json)
    increment = _blocking(_transaction.Transaction.increment)
    touch = _blocking(_transaction.Transaction.touch)
    put_json = _plain(_transaction.Transaction.put_json)
    put = _plain(_transaction.Transaction.put)
    delete = _plain(_transaction.Transaction.delete)
    check = _plain(_transaction.Transaction.check)


class Client(_Wrapper[_client.Client]):
    __doc__ = _client.Client.__doc__

    keyspace = _passed(_client.Client.keyspace, _wrapped)
    ping = _blocking(_client.Client.ping)
    transact = _blocking(_client.Client.transact)
    create_keyspace = _blocking(_client.Client.create_keyspace)
    drop_keyspace = _blocking(_client.Client.drop_keyspace)
    close = _blocking(_client.Client.close)

    def transaction(self, function: Callable[[Transaction], T]) -> T:
        """Runs the function until nothing that it read has changed, applies its writes, and returns its result.

        The function may run many times, so it must have no other effect that cannot be repeated.
        """
        if not callable(function):
            raise wrong_type("function", "a function", function)
        if inspect.iscoroutinefunction(function):
            raise TypeError("an async function needs a client of quorate.asyncio")

        async def run(transaction: _transaction.Transaction) -> T:
            return function(Transaction(transaction))

        return cast(T, finish(self._inner.transaction(run)))

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()


_connector = _client.Connector(Runtime(), Client)
connect, connect_from_env = _connector.connect, _connector.connect_from_env
