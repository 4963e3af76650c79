import os
import re
import socket
import ssl
import sys
import time
from base64 import b64decode
from collections.abc import Callable, Iterable
from contextlib import suppress
from datetime import datetime

from ._addresses import parse_addresses
from ._errors import InvalidError, UnavailableError
from ._input import DAY, Duration, checked_text, expand_path, read_text, to_ms, unquote

Token = str | Callable[[], str]

_DEV_ADDRESSES = "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103"
# Matches a DER certificate's validity period, and captures its end. Dates after 2049 do not match.
_VALIDITY = re.compile(rb"\x30\x1e\x17\x0d\d{12}Z\x17\x0d(\d{12}Z)")


class Settings:
    def __init__(
        self,
        addresses: str | Iterable[str] | None,
        ttl: Duration,
        connect_timeout: Duration,
        tls: str | os.PathLike[str] | None,
        token: Token | None,
        label: str | None,
        pause_for_renewals: bool = True,
    ) -> None:
        if addresses is None:
            addresses = os.environ.get("LOCKKEEPER_ADDRESSES") or _DEV_ADDRESSES
        if tls is None:
            tls = os.environ.get("LOCKKEEPER_TLS")
        if not isinstance(tls, str | os.PathLike | None):
            raise InvalidError(f"tls is {tls!r}; give the directory with ca.crt, tls.crt and tls.key")
        self.seeds = parse_addresses(addresses)
        self.ttl = to_ms("ttl", ttl, 0.1, DAY) / 1000
        self.connect_timeout = to_ms("connect_timeout", connect_timeout, 0.001, DAY) / 1000
        self.pause_for_renewals = pause_for_renewals
        self._tls = expand_path(tls) if tls else None
        self._token = _environment_token() if token is None else token
        self._label = label and checked_text("the label", label, 256)
        self.load_tls()

    @property
    def label(self) -> str:
        program = re.sub(r"[^\w.-]", "_", os.path.basename(sys.argv[0] if sys.argv else "") or "python")
        return self._label or f"{program:.40}@{socket.gethostname():.64}:{os.getpid()}"

    def authorization(self) -> str:
        """Returns the authorization header, or "" if the token setting is "". Raises for any other blank token. May
        block.
        """
        if self._token == "":
            return ""
        try:
            token = unquote(self._token if isinstance(self._token, str) else self._token())
        except Exception as error:
            raise UnavailableError(f"there is no token: {str(error) or repr(error)}") from error
        token = unquote(re.sub(r"(?i)^(authorization:\s*)?bearer\s+", "", token))
        if len(token) > 8192 or not re.fullmatch(r"[\w.~+/-]+=*", token, re.ASCII):
            raise UnavailableError("the token is empty, exceeds 8 KiB, or has invalid characters")
        return f"Bearer {token}"

    def load_tls(self) -> ssl.SSLContext | None:
        if self._tls is None:
            return None
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.set_alpn_protocols(["lockkeeper/1", "h2"])
        chain, key, reading = self._tls / "tls.crt", self._tls / "tls.key", "ca.crt"
        try:
            # The ssl module accepts only ASCII, and some bundles have other characters in their comments.
            context.load_verify_locations(cadata=read_text(self._tls / "ca.crt").encode("ascii", "ignore").decode())
            reading = "tls.crt and tls.key"
            if chain.exists() or key.exists():
                for path in (chain, key):
                    read_text(path)  # Check the encoding, because OpenSSL's error would not mention it.
                context.load_cert_chain(chain, key, password="")  # With no password, OpenSSL would prompt for one.
        except (OSError, ValueError) as error:
            raise InvalidError(f"can't read {reading} in {self._tls} as unencrypted PEM: {error}") from None
        return context

    def expiry_problem(self) -> str | None:
        """Describes an expired client certificate, because a node does not say why it refuses one. Blocks."""
        with suppress(OSError, ValueError, IndexError):
            if self._tls:
                own = read_text(self._tls / "tls.crt").split("-----BEGIN CERTIFICATE-----")[1].split("-")[0]
                end = datetime.strptime(_VALIDITY.findall(b64decode(own))[0].decode(), "%y%m%d%H%M%S%z")
                if end.timestamp() < time.time():
                    return f"the certificate of this client expired at {end.isoformat()}; renew it"
        return None


def _environment_token() -> Token:
    if unquote(file := os.environ.get("LOCKKEEPER_AUTH_TOKEN_FILE", "")):
        path = expand_path(file)
        return lambda: read_text(path)
    return os.environ.get("LOCKKEEPER_AUTH_TOKEN", "")
