"""A small Redis client for tests. It speaks RESP2 and RESP3, and never reconnects or repeats a command."""

import dataclasses
import socket
import ssl
from collections.abc import Iterable, Sequence
from typing import Any

Word = bytes | str | int | float


@dataclasses.dataclass(frozen=True)
class Error:
    """An error reply. It is returned like any other, not raised."""

    text: str

    @property
    def code(self) -> str:
        return self.text.partition(" ")[0]


def encode(*words: Word) -> bytes:
    parts = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(parts) + b"".join(b"$%d\r\n%b\r\n" % (len(part), part) for part in parts)


class Client:
    """One connection. Simple strings come back as str, bulk strings as bytes, and nulls as None."""

    def __init__(self, port: int, host: str = "127.0.0.1", tls: ssl.SSLContext | None = None,
                 timeout: float = 300) -> None:
        plain = socket.create_connection((host, port), timeout)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = tls.wrap_socket(plain, server_hostname=host) if tls else plain
        self._file = self.socket.makefile("rb")

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        self._file.close()
        self.socket.close()

    def send(self, *words: Word) -> None:
        self.socket.sendall(encode(*words))

    def call(self, *words: Word) -> Any:
        self.send(*words)
        return self.read()

    def pipeline(self, commands: Iterable[Sequence[Word]]) -> list[Any]:
        """Writes all commands before it reads a reply."""
        encoded = [encode(*words) for words in commands]
        self.socket.sendall(b"".join(encoded))
        return [self.read() for _ in encoded]

    def read(self) -> Any:
        """Returns the next reply. Raises ConnectionError if the server has closed the connection."""
        line = self._file.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError("the server closed the connection")
        kind, text = chr(line[0]), line[1:-2].decode(errors="replace")
        if kind == "_" or (kind in "$*" and text == "-1"):
            return None
        if kind in "$=":
            data = self._file.read(int(text) + 2)
            if len(data) < int(text) + 2:
                raise ConnectionError("the server closed the connection within a reply")
            return data[4 if kind == "=" else 0:-2]
        if kind in "*~>":
            return [self.read() for _ in range(int(text))]
        if kind == "%":
            return {self.read(): self.read() for _ in range(int(text))}
        if kind == "#":
            return text == "t"
        return {"+": str, "-": Error, ":": int, "(": int, ",": float}[kind](text)
