"""The API as programs in other languages see it: Debian's gRPC for Python, and messages that protoc makes of proto/."""

import functools
import glob
import importlib
import os
import subprocess
import sys
import tempfile
from types import ModuleType
from typing import Any

import grpc

from cluster import TREE

# A proxy that the environment names is not for loopback.
CHANNEL_OPTIONS = [("grpc.enable_http_proxy", 0), ("grpc.enable_retries", 0)]


@functools.cache
def _generated() -> tempfile.TemporaryDirectory[str]:
    folder = tempfile.TemporaryDirectory(prefix="quorate-test-")
    proto = os.path.join(TREE, "proto")
    subprocess.run(["protoc", "-I", proto, f"--python_out={folder.name}", *glob.glob(f"{proto}/kv/v1/*.proto")],
                   check=True)
    sys.path.append(folder.name)
    return folder


def messages(name: str) -> ModuleType:
    """Those of proto/kv/v1/NAME.proto."""
    _generated()
    return importlib.import_module(f"kv.v1.{name}_pb2")


def detail_of(error: grpc.RpcError) -> Any:
    """The ErrorDetail that every refusal carries."""
    trailer = dict(error.trailing_metadata()).get("grpc-status-details-bin")
    if trailer is None:
        raise AssertionError(f"no ErrorDetail: {error}")
    detail = messages("errors").ErrorDetail()
    messages("rpc_status").RpcStatus.FromString(trailer).details[0].Unpack(detail)
    return detail
