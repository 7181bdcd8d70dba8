"""A client: its keyspaces, and transactions across them."""

from collections.abc import Awaitable, Callable, Iterable, Mapping
from typing import Any, Generic, Literal, TypeVar

from . import op
from ._call import Call
from ._cluster import Cluster
from ._credentials import Credentials, Path
from ._environment import with_environment
from ._errors import UnknownOutcomeError
from ._failure import Failure
from ._keyspace import Keyspace, QuorumSize, ReadMode, to_timeout
from ._messages import message, number_of
from ._results import Result
from ._runtime import Runtime, now
from ._transaction import Named, Transaction, name_of, run_until_valid, transact
from .op import Operation, Seconds

T = TypeVar("T")

_PORT_DEFAULT = 7400


class Client:
    """It connects at its first call. Any number of threads, tasks and event loops may share it."""

    def __init__(self, cluster: Cluster, timeout: float) -> None:
        self._cluster, self._timeout = cluster, timeout

    def __repr__(self) -> str:
        return f"<quorate.Client of {self._cluster}>"

    async def ping(self) -> float:
        """Returns the seconds of a round trip to a node. That one answers does not mean that every key is served."""
        call = Call(self._cluster, self._timeout)

        async def attempt(_: dict[str, Any]) -> float:
            began = now()
            await call.node.call("Admin.GetClusterState", {"named_only": True}, call.seconds)
            return now() - began

        return await call.run(attempt)

    def keyspace(self, name: str) -> Keyspace:
        """Returns the calls on a keyspace, without checking that it exists."""
        return Keyspace(self._cluster, name, self._timeout)

    async def transact(self, steps: Iterable[tuple[str | Named, Operation]],
                       request_id: str | None = None) -> list[Result]:
        """Applies up to 256 pairs of a raft keyspace and an operation of quorate.op, all or none."""
        listed = [(name_of(keyspace), operation) for keyspace, operation in op.to_pairs("steps", steps)]
        op.to_operations(operation for _, operation in listed)
        return await transact(self._cluster, listed, self._timeout, lambda results: results, request_id)

    async def transaction(self, function: Callable[[Transaction], Awaitable[T]]) -> T:
        """Runs the function until nothing that it read has changed, applies its writes, and returns its result.

        The function may run many times, so it must have no other effect that cannot be repeated.
        """
        async def read(keyspace: str, key: bytes, timeout: float) -> Result:
            return await Keyspace(self._cluster, keyspace, timeout).with_options(read="linearizable").read(key)

        if not callable(function):
            raise op.wrong_type("function", "a function", function)
        return await run_until_valid(self._cluster, read, function, self._timeout)

    async def create_keyspace(
            self, name: str, *, replication: Literal["raft", "quorum"] | None = None, replicas: int | None = None,
            partitions: int | None = None, routing: Literal["tag", "whole", "redis", "redis_cluster"] | None = None,
            read: ReadMode | None = None,
            staleness_bound: Seconds | None = None, lease: Literal["on", "off"] | None = None,
            durability: Literal["fsync", "buffered"] | None = None, value_bytes_max: int | None = None,
            read_quorum: QuorumSize | None = None, write_quorum: QuorumSize | None = None, atomic: bool | None = None,
            on_partition: Literal["strict", "sloppy"] | None = None, conflict: Literal["lww", "siblings"] | None = None,
            ttl: Seconds | None = None, changes: Seconds | None = None, regions: Mapping[str, int] | None = None,
            read_replicas: Mapping[str, int] | None = None) -> bool:
        """Returns False if it exists with the same policy. docs/using/consistency.md explains the settings.

        `regions` and `read_replicas` are like {"eu": 2, "us": 1}. The first of `regions` is the home.
        """
        policy = _policy({setting: value for setting, value in locals().items()
                          if value is not None and setting not in ("self", "name")})
        if not isinstance(name, str | bytes):
            raise op.wrong_type("name", "str", name)
        call = Call(self._cluster, self._timeout, writes=True)
        try:
            response = await call.run(lambda _: call.node.call(
                "Admin.CreateKeyspace", {"name": name, "policy": policy}, call.seconds))
        except UnknownOutcomeError as error:
            raise UnknownOutcomeError(f"{error}; it is safe to create the keyspace again", error.reason) from None
        self._cluster.remember(response.keyspace)
        return bool(response.created)

    async def drop_keyspace(self, name: str) -> bool:
        """Returns whether it existed. Like kvctl, this leaves the data for `kvctl keyspace undrop` for a while."""
        if not isinstance(name, str | bytes):
            raise op.wrong_type("name", "str", name)
        call = Call(self._cluster, self._timeout, writes=True)
        call.is_repeatable = False  # a repeat could drop a later keyspace of this name

        async def attempt(_: dict[str, Any]) -> bool:
            try:
                await call.node.call("Admin.DropKeyspace", {"name": name, "keep": True}, call.seconds)
            except Failure as failure:
                if failure.reason != "KEYSPACE_NOT_FOUND":
                    raise
                return False
            return True

        try:
            return await call.run(attempt)
        finally:
            self._cluster.keyspaces.pop(name, None)

    async def close(self) -> None:
        """Ends all calls and watches. Locks that are still held expire."""
        self._cluster.close()

    async def __aenter__(self) -> "Client":
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()


def _policy(settings: dict[str, Any]) -> Any:
    policy = message("KeyspacePolicy")()
    for name, value in settings.items():
        field = policy.DESCRIPTOR.fields_by_name.get(name)
        if field is None:
            setattr(policy, f"{name}_ms", op.to_ms(name, value))
        elif field.enum_type:
            setattr(policy, name, number_of(field.enum_type.name, name, value))
        elif field.message_type:
            try:
                for region, replicas in value.items():
                    getattr(policy, name).add(name=region, replicas=replicas)
            except (AttributeError, TypeError, ValueError):
                raise TypeError(f'{name} must be like {{"eu": 2, "us": 1}}, not {value!r:.80}') from None
        else:
            try:
                setattr(policy, name, value)
            except (TypeError, ValueError) as error:
                raise type(error)(f"{name} cannot be {value!r}: {error}") from None
    return policy


def _addresses(endpoints: str | Iterable[str]) -> list[str]:
    try:
        listed = endpoints if isinstance(endpoints, str) else ",".join(endpoints)
    except TypeError:
        raise TypeError(f'endpoints must be "HOST:PORT" or a list of those, not {endpoints!r:.80}') from None
    addresses = [each.strip().removeprefix("http://").rstrip("/") for each in listed.split(",") if each.strip()]
    if not addresses:
        raise ValueError("endpoints must name at least one node, as HOST:PORT")
    if wrong := [each for each in addresses if (port := each.rpartition(":")[2]).isdigit() and int(port) > 65535]:
        raise ValueError(f"a port is at most 65535: {wrong[0]}")
    return [each if each.rpartition(":")[2].isdigit() else f"{each}:{_PORT_DEFAULT}" for each in addresses]


class Connector(Generic[T]):
    """Makes the functions that connect, for one runtime."""

    def __init__(self, runtime: Runtime, wrap: Callable[[Client], T]) -> None:
        self._runtime, self._wrap = runtime, wrap

    def connect(self, endpoints: str | Iterable[str] = "127.0.0.1:7400", *, timeout: Seconds = 10,
                discover: bool = True, ca_file: Path | None = None, cert_file: Path | None = None,
                key_file: Path | None = None, token: str | None = None, token_file: Path | None = None,
                region: str | None = None) -> T:
        """Returns a client of the cluster with these nodes: "HOST:PORT", several with commas between, or a list.

        `timeout` bounds each call with all its retries. With `discover`, the client also fails over to the other
        nodes, at their advertised addresses. `ca_file` turns on TLS. A certificate or a token authenticates the client.
        It prefers the nodes of `region`, which is the first level of their zone, or else those that answer fastest.
        A "local" quorum counts the owners in `region`, or else in the keyspace's home.
        """
        if not isinstance(region, str | None):
            raise op.wrong_type("region", "str", region)
        if region and "/" in region:
            raise ValueError(f'region must be the first level of a zone, without "/", not {region!r}')
        credentials = Credentials(ca_file, cert_file, key_file, token, token_file, region or "")
        return self._wrap(Client(Cluster(self._runtime, _addresses(endpoints), credentials, discover, region or ""),
                                 to_timeout(timeout)))

    def connect_from_env(self, **options: Any) -> T:
        """Like `connect`, whose options it takes. For the others it reads KVCTL_ENDPOINTS, which must be set,
        KVCTL_TIMEOUT, KVCTL_REGION, KVCTL_CACERT, KVCTL_CERT, KVCTL_KEY and KVCTL_TOKEN_FILE."""
        return self.connect(**with_environment(options))
