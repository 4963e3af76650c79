"""The text that the cluster stores for work that is done once: its result as JSON, or a marker."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._errors import InvalidError, NoResultError

# Markers stand for a result in all clients. They are not JSON, so that none mistakes them for one.
DONE = "(done)"
UNKNOWN = "(unknown)"
_BYTES_MAX = 16_384


@dataclass(frozen=True)
class Codec:
    """Turns a result of `once` into values that JSON has, and back. An example is `Codec(str, Decimal)`."""

    encode: Callable[[Any], object]
    decode: Callable[[Any], object]

    def __post_init__(self) -> None:
        if not (callable(self.encode) and callable(self.decode)):
            raise InvalidError(f"{self!r} is invalid; give two functions")


def encode(result: object, codec: Codec | None) -> str:
    plain = codec.encode(result) if codec else result
    text = json.dumps(plain, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    # The cluster takes U+FFFD and lone surrogates for broken text, and JSON has another way to write them.
    data = text.replace("\ufffd", "\\ufffd").encode(errors="backslashreplace")
    if len(data) > _BYTES_MAX:
        raise ValueError(f"it has {len(data)} bytes, and {_BYTES_MAX} fit; return less, such as an id")
    return data.decode()


def decode(key: str, data: str, codec: Codec | None) -> Any:
    if data == UNKNOWN:
        raise unknown(key)
    done = f"the work for {key!r} is done"
    try:
        plain = json.loads(data or "null")  # TypeScript stores undefined as "".
    except ValueError:
        raise NoResultError(f"{done}, but its result could not be stored; do not repeat it", outcome="done") from None
    try:
        return codec.decode(plain) if codec else plain
    except Exception as error:
        raise NoResultError(f"{done}, but the codec can't read its result", outcome="done", result=plain) from error


def unknown(key: str) -> NoResultError:
    remedy = 'check whether it took effect, and then run "lockkeeper settle"'
    avoid = "raise NotDoneError from work that has failed without an effect, or give strict=False if it may repeat"
    return NoResultError(f"the work for {key!r} was started; {remedy}. To avoid this, {avoid}", outcome="unknown")
