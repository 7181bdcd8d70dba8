"""Read-your-writes and monotonic reads from any replica."""

import base64
import threading
from typing import Any

from google.protobuf.message import DecodeError

from ._messages import message

_FORMAT = "s1."


class Session:
    """Remembers what its calls have seen, so that later reads see nothing older. It is thread-safe.

    `exported` continues a session from `export`, also one of the C++ or the Node.js library.
    """

    def __init__(self, exported: str | None = None) -> None:
        self._mutex = threading.Lock()
        self._versions: dict[tuple[int, int, int], bytes] = {}  # by keyspace and range of hashes
        if exported is None:
            return
        try:
            encoded = exported.removeprefix(_FORMAT)
            token = message("SessionToken").FromString(base64.urlsafe_b64decode(encoded + "=="))
        except (ValueError, DecodeError):
            token = None
        if not exported.startswith(_FORMAT) or token is None or any(len(each.version) != 16 for each in token.entries):
            raise ValueError("the text is not from Session.export")
        self._add(token)

    def export(self) -> str:
        encoded = message("SessionToken")(**self._token()).SerializeToString()
        return _FORMAT + base64.urlsafe_b64encode(encoded).decode().rstrip("=")

    def _add(self, token: Any) -> None:
        with self._mutex:
            for entry in token.entries:
                where = (entry.keyspace_id, entry.hash_begin, entry.hash_end)
                self._versions[where] = max(self._versions.get(where, b""), entry.version)

    def _token(self) -> dict[str, Any]:
        with self._mutex:
            return {"entries": [{"keyspace_id": keyspace, "hash_begin": begin, "hash_end": end, "version": version}
                                for (keyspace, begin, end), version in self._versions.items()]}
