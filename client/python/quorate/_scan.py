"""The pages of a scan, and their cursors."""

import base64
from typing import Any

from . import op
from ._call import Call
from ._cluster import Cluster
from ._errors import NotDoneError
from ._results import Entry
from .op import Data


def range_of(**bounds: Data) -> dict[str, Any]:
    return {name: op.to_bytes(name, bound) for name, bound in bounds.items()}


class Scan:
    """`request` has the fields of a ScanRequest that all pages share."""

    def __init__(self, cluster: Cluster, keyspace: str, header: dict[str, int], request: dict[str, Any]) -> None:
        self._cluster, self._keyspace, self._header, self._request = cluster, keyspace, header, request
        self._token = b""
        self.has_ended = False
        if request["prefix"] and (request.get("begin") or request.get("end")):  # a node takes one or the other
            prefix = request.pop("prefix")
            stem = prefix.rstrip(b"\xff")
            after_prefix = stem and stem[:-1] + bytes([stem[-1] + 1])
            request["begin"] = max(request["begin"], prefix)
            request["end"] = min(filter(None, (request["end"], after_prefix)), default=b"")
            self.has_ended = b"" < request["end"] <= request["begin"]

    @property
    def cursor(self) -> str | None:
        return base64.urlsafe_b64encode(self._token).decode().rstrip("=") or None

    def continue_at(self, cursor: str) -> None:
        try:
            self._token = base64.b64decode(cursor + "=" * (-len(cursor) % 4), b"-_", validate=True)
        except ValueError:
            # It may come from anyone on the web, so it fails as it does when a node refuses it.
            error = NotDoneError("cursor is not that of an earlier page", "INVALID_FIELD")
            error.field = "page_token"
            raise error from None

    async def read(self, limit: int, timeout: float) -> list[Entry]:
        """Returns what one request gives. A limit of 0 is none."""
        call = Call(self._cluster, timeout, self._keyspace)
        request = self._request | {"single_page": True, "limit": limit, "page_token": self._token}
        page = await call.run(lambda header: call.node.call(
            "KeyValue.Scan", {"header": header | self._header, **request}, call.seconds))
        self._token, self.has_ended = page.next_page_token, not page.next_page_token
        return [Entry(each.key, each.value, each.version.hex(), each.ttl_ms / 1000 or None, tuple(each.siblings))
                for each in page.entries]
