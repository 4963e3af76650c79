import importlib.util
import random
import re
import socket
from collections.abc import Iterable
from contextlib import suppress

from ._errors import InvalidError
from ._input import unquote
from ._threads import unpatched

_BRACKETED_LIST = re.compile(r"""^\[(\s*["'].*|[^\[\]]*,[^\[\]]*)\]$""", re.DOTALL)
_LIST_ITEM = re.compile(r"""[^,;\s"'“”‘’]+""")
_DECORATION = re.compile(r"^((grpc|http|tcp|redis|lockkeeper)://|dns:///)|/$", re.IGNORECASE)
_SRV = re.compile(r"srv:(_[\w-]+\._tcp\.([\w.-]+))")


def parse_addresses(given: str | Iterable[str]) -> list[str]:
    try:
        text = given if isinstance(given, str) else ",".join(given)
    except TypeError:
        raise InvalidError(f"the addresses are {given!r}; give text such as '10.0.0.4:7101'") from None
    addresses = [_DECORATION.sub("", item) for item in _LIST_ITEM.findall(_BRACKETED_LIST.sub(r"\1", unquote(text)))]
    if not addresses:
        raise InvalidError("no address given; name at least one node as host:port")
    for address in addresses:
        if _SRV.fullmatch(address):
            if importlib.util.find_spec("dns") is None:
                raise InvalidError(f"{address!r} needs the package dnspython; install it")
        elif problem := _problem_of(address):
            raise InvalidError(
                f"{address!r} is not a host:port address: it {problem}; write, for example, 10.0.0.4:7101"
            )
    return addresses


def _problem_of(address: str) -> str | None:
    host, colon, port = address.rpartition(":")
    if "://" in address:  # Ignoring "https" would send in plaintext what the user expects to be encrypted.
        return "has a scheme (leave it out: the argument tls turns TLS on)"
    if "/" in address or "@" in address:
        return "has a path or a user name"
    if ":" in host and not host.startswith("["):
        return "needs brackets around the IPv6 address"
    if not colon or not port or port.endswith("]"):
        return "has no port"
    if not host:
        return "has no host"
    return None if port.isdecimal() and 1 <= int(port) <= 65_535 else "has a port that is not from 1 to 65535"


def resolve(address: str) -> tuple[str, list[tuple[str, int]]]:
    """Returns the name that the node's certificate must have, and the endpoints to connect to. Blocks on DNS."""
    if srv := _SRV.fullmatch(address):
        import dns.resolver

        # SRV targets can be forged, so the certificate must have the domain that the user wrote.
        name, endpoints = srv[2], []
        for record in dns.resolver.resolve(srv[1], "SRV", search=True):
            with suppress(socket.gaierror):
                endpoints += _endpoints(str(record.target).rstrip("."), record.port)
    else:
        host, _, port = address.rpartition(":")
        name = host.strip("[]")
        endpoints = _endpoints(name, int(port))
    # Shuffle, so that one frozen node behind a DNS name does not get every attempt.
    random.SystemRandom().shuffle(endpoints)
    return name.rstrip("."), endpoints


def _endpoints(host: str, port: int) -> list[tuple[str, int]]:
    found = unpatched("socket", "getaddrinfo")(host, port, type=socket.SOCK_STREAM)
    return [(str(info[4][0]), port) for info in found]
