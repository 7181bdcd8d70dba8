"""What a client says of itself: its certificate and token, whose files may be replaced, and its region."""

import contextlib
import os
import pathlib
import re
import ssl

from ._runtime import now
from .op import wrong_type

Path = str | os.PathLike[str]
Metadata = tuple[tuple[str, str], ...]

_REREAD_SECONDS = 1


def _metadata_of(token: str) -> Metadata:
    token = token.strip()
    if not (token and token.isascii() and token.isprintable()):
        raise ValueError("a token must be one line of printable ASCII")
    return (("authorization", f"Bearer {token}"),)


class Credentials:
    def __init__(self, ca_file: Path | None, cert_file: Path | None, key_file: Path | None, token: str | None,
                 token_file: Path | None, region: str = "") -> None:
        for name, given in dict(ca_file=ca_file, cert_file=cert_file, key_file=key_file, token_file=token_file).items():
            if given is not None and not isinstance(given, (str, os.PathLike)):
                raise wrong_type(name, "a path", given)
        if not isinstance(token, str | None):
            raise wrong_type("token", "str", token)
        if ca_file is None and not (cert_file is key_file is token is token_file is None):
            raise ValueError("a certificate or a token needs TLS: give ca_file too")
        if (cert_file is None) != (key_file is None):
            raise ValueError("give both cert_file and key_file, or neither")
        if token is not None and token_file is not None:
            raise ValueError("give token or token_file, not both")
        self._pem_files = (ca_file, key_file, cert_file)
        self._token_file = token_file
        # No keyspace can name a region with other characters, and gRPC refuses some.
        self._region: Metadata = (("quorate-region", region),) if re.fullmatch(r"[A-Za-z0-9._-]{1,64}", region) else ()
        self._metadata = () if token is None else _metadata_of(token)
        self.cluster: Metadata = ()  # it names the cluster in admin calls, once that is known
        self._pems: tuple[bytes | None, ...] = ()
        self._read_pems()
        self._read_token()

    def pems(self) -> tuple[bytes | None, ...]:
        """Returns the arguments of grpc.ssl_channel_credentials, all None for plaintext."""
        with contextlib.suppress(OSError, ValueError):  # a file that is being replaced
            self._read_pems()
        return self._pems

    def hint(self) -> str:
        """Returns why a node may have broken off a new connection."""
        ca_file, _, cert_file = self._pem_files
        return ("if it requires TLS, give ca_file" if ca_file is None else
                "does it use TLS, with this CA?" if cert_file is None else "does it use TLS, and trust cert_file?")

    def metadata(self) -> Metadata:
        if self._token_file is not None and now() > self._read_at + _REREAD_SECONDS:
            with contextlib.suppress(OSError, ValueError):
                self._read_token()
        return self._metadata + self._region

    def _read_pems(self) -> None:
        pems = tuple(None if path is None else pathlib.Path(path).read_bytes() for path in self._pem_files)
        ca_file, key_file, cert_file = self._pem_files
        try:  # gRPC would only say that it cannot connect
            if ca_file is not None and pems != self._pems:
                context = ssl.create_default_context(cafile=ca_file)
                if cert_file is not None:
                    context.load_cert_chain(cert_file, key_file, password="")
        except ssl.SSLError as error:
            named = ", ".join(str(path) for path in self._pem_files if path is not None)
            raise ValueError(f"the TLS files ({named}) are not PEM, or do not match: {error}") from None
        self._pems = pems

    def _read_token(self) -> None:
        self._read_at = now()
        if self._token_file is not None:
            self._metadata = _metadata_of(pathlib.Path(self._token_file).read_text(encoding="utf-8-sig"))
