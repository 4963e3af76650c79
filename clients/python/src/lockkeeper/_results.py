"""The text that the cluster stores for work that is done once: its result as JSON, or a marker."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ._errors import InvalidError, NoResultError

# All clients store these markers in place of a result. They are not JSON, so they can't be mistaken for one.
DONE = "(done)"
UNKNOWN = "(unknown)"
_BYTES_MAX = 16_384


@dataclass(frozen=True)
class Codec:
    """Converts a result of `once` to JSON-compatible values and back, as in `Codec(str, Decimal)`."""

    encode: Callable[[Any], object]
    decode: Callable[[Any], object]

    def __post_init__(self) -> None:
        if not (callable(self.encode) and callable(self.decode)):
            raise InvalidError(f"{self!r} is invalid; give two functions")


def encode(result: object, codec: Codec | None) -> str:
    plain = codec.encode(result) if codec else result
    text = json.dumps(plain, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    # Escape U+FFFD and lone surrogates, which the cluster rejects as broken text.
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
