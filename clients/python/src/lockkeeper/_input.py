"""Validates arguments and parses settings: see docs/reference/configuration.md."""

import math
import os
import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import timedelta
from pathlib import Path

from . import _wire_pb2 as wire
from ._errors import InvalidError

Duration = float | timedelta
"""A number of seconds, or a timedelta."""

Names = str | Iterable[str]

DAY = 86_400
KEPT_MAX = 31 * DAY
# A node accepts requests of up to 64 KiB, including the slot and seq.
_REQUEST_BYTES_MAX = 65_500


def to_seconds(duration: Duration | None) -> float | None:
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def to_ms(what: str, duration: Duration, least: float, most: float) -> int:
    seconds = to_seconds(duration)
    if isinstance(seconds, bool) or not isinstance(seconds, (int, float)) or not least <= seconds <= most:
        raise InvalidError(f"{what} is {duration!r}; give from {least} to {most} seconds, as a number or a timedelta")
    return math.ceil(seconds * 1000)


def checked_text(what: str, text: str, bytes_max: int) -> str:
    """Checks the text here, because a node ends the whole stream for a request that is far too large."""
    if not isinstance(text, str) or (not text.isascii() and re.search("[\ud800-\udfff]", text)):
        raise InvalidError(f"{what} is {text!r:.80}; give a str of valid Unicode")
    if len(text.encode()) > bytes_max:
        raise InvalidError(f"{what} has {len(text.encode())} bytes; give at most {bytes_max}")
    return text


def checked_name(name: str) -> str:
    return checked_text("the name", name, 512)


def _checked_names(names: Names, most: int) -> list[str]:
    listed = [names] if isinstance(names, (str, bytes)) or not isinstance(names, Iterable) else names
    unique = list(dict.fromkeys(map(checked_name, listed)))
    if not 1 <= len(unique) <= most:
        raise InvalidError(f"the lock has {len(unique)} names; give from 1 to {most}")
    return unique


def _checked_count(what: str, count: int, most: int, least: int = 1) -> int:
    if type(count) is not int or not least <= count <= most:
        raise InvalidError(f"{what} is {count!r}; give a whole number from {least} to {most}")
    return count


def checked_max_hold(max_hold: Duration | None) -> float:
    """Returns seconds, or 0 for no limit."""
    return 0 if max_hold is None else to_ms("max_hold", max_hold, 0.001, KEPT_MAX) / 1000


def claim_request(
    names: Names,
    mode: wire.ClaimMode,
    timeout: Duration | None = None,
    lock_delay: Duration = 0,
    label: str = "",
    value: str = "",
    min_hold: Duration = 0,
    owner: str = "",
    reentrant: bool = False,
    priority: int = 0,
) -> wire.AcquireRequest:
    wait_ms = None if timeout is None else to_ms("timeout", timeout, 0, DAY)
    request = wire.AcquireRequest(
        names=_checked_names(names, 64),
        mode=mode,
        wait_ms=wait_ms,
        if_available=wait_ms == 0,
        lock_delay_ms=to_ms("lock_delay", lock_delay, 0, KEPT_MAX),
        label=checked_text("the label", label, 256),
        min_hold_ms=to_ms("min_hold", min_hold, 0, KEPT_MAX),
        data=checked_text("the value", value, 16_384),
    )
    if (owner, reentrant, priority) != ("", False, 0):
        request.owner, request.reentrant = checked_text("the owner", owner, 256), bool(reentrant)
        request.priority = _checked_count("priority", priority, 255, least=0)
    return request


def permits_request(
    name: str, capacity: int, permits: int, timeout: Duration | None, lock_delay: Duration, owner: str, priority: int
) -> wire.AcquireRequest:
    if not (type(permits) is type(capacity) is int and 1 <= permits <= capacity <= 65_536):
        raise InvalidError(f"can't take {permits!r} of {capacity!r} permits; give 1 <= permits <= capacity <= 65536")
    request = claim_request([name], wire.CLAIM_MODE_PERMITS, timeout, lock_delay, owner=owner, priority=priority)
    request.permits, request.capacity = permits, capacity
    return request


def offer_request(
    name: str,
    cron: str,
    time_zone: str,
    every: Duration | None,
    at_least: Duration,
    when_late: str,
    strict: bool,
    label: str,
) -> wire.AcquireRequest:
    """Builds a schedule's offer. The cluster validates the cron expression and the time zone."""
    if bool(cron) == (every is not None) or (time_zone and not cron):
        raise InvalidError("a schedule takes either every, or cron with an optional time_zone")
    if when_late not in ("skip", "queue"):
        raise InvalidError(f'when_late is {when_late!r}; give "skip" or "queue"')
    if not isinstance(strict, bool):
        raise InvalidError(f"strict is {strict!r}; give True or False")
    request = claim_request([name], wire.CLAIM_MODE_SCHEDULE, label=label)
    request.repeatable, offer = not strict, request.schedule
    offer.cron, offer.time_zone = checked_text("cron", cron, 1024), checked_text("time_zone", time_zone, 256)
    offer.every_ms = 0 if every is None else to_ms("every", every, 0.001, KEPT_MAX)
    offer.at_least_ms, offer.queue_when_late = to_ms("at_least", at_least, 0, KEPT_MAX), when_late == "queue"
    return request


def any_request(names: Names, count: int, lock_delay: Duration, label: str, owner: str) -> wire.AcquireAnyRequest:
    request = wire.AcquireAnyRequest(
        names=_checked_names(names, 128),
        count=_checked_count("count", count, 128),
        lock_delay_ms=to_ms("lock_delay", lock_delay, 0, KEPT_MAX),
        label=checked_text("the label", label, 256),
        owner=checked_text("the owner", owner, 256),
    )
    if request.ByteSize() > _REQUEST_BYTES_MAX:
        raise InvalidError(f"the request has {request.ByteSize()} bytes; use fewer names, or shorter ones")
    return request


def resize_request(name: str, capacity: int) -> wire.ResizeRequest:
    return wire.ResizeRequest(name=checked_name(name), capacity=_checked_count("capacity", capacity, 65_536))


def unquote(text: str) -> str:
    """Removes the white space and the quotes that `docker --env-file` passes on."""
    return text.strip(" \t\r\n\"'“”‘’")


def expand_path(written: str | os.PathLike[str]) -> Path:
    """Expands `~` and variables as a shell would, and makes the path absolute in case the program changes directory."""
    if not os.path.exists(written):
        written = os.path.expanduser(os.path.expandvars(unquote(os.fspath(written))))
    return Path(written).absolute()


def read_text(path: Path) -> str:
    with suppress(UnicodeDecodeError):
        text = path.read_text("utf-8-sig")
        if "\0" not in text:  # UTF-16 without a byte order mark decodes as UTF-8 with NULs.
            return text
    raise ValueError(f"{path} is not text in UTF-8; save it as UTF-8")
