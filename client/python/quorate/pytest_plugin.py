"""Fixtures on a temporary cluster. In conftest.py, write: pytest_plugins = ["quorate.pytest_plugin"]"""

import uuid
from collections.abc import Iterator

import pytest

from . import Client, Keyspace, connect
from .testing import DemoCluster


@pytest.fixture(scope="session")
def quorate_cluster() -> Iterator[DemoCluster]:
    """One node for all tests. `connect_from_env` and kvctl find it."""
    with DemoCluster() as cluster, pytest.MonkeyPatch.context() as patch:
        for name, value in cluster.environment.items():
            patch.setenv(name, value)
        yield cluster


@pytest.fixture
def quorate_client(quorate_cluster: DemoCluster) -> Iterator[Client]:
    """A client of that cluster."""
    with connect(quorate_cluster.endpoints) as client:
        yield client


@pytest.fixture
def quorate_keyspace(quorate_cluster: DemoCluster, quorate_client: Client) -> Iterator[Keyspace]:
    """An empty raft keyspace for this test alone."""
    name = f"test-{uuid.uuid4().hex}"
    quorate_client.create_keyspace(name, partitions=1)
    yield quorate_client.keyspace(name)
    with connect(quorate_cluster.endpoints) as client:  # the test may have closed its own
        client.drop_keyspace(name)
