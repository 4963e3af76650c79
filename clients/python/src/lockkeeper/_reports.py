"""Logs from a separate thread or greenlet, because the application's handlers may block."""

import json
import logging
import os
import warnings
from collections import deque
from collections.abc import Callable
from contextlib import suppress

from ._errors import log
from ._lease import now
from ._threads import has_main_hub, start_in_application, start_native_thread, unpatched

_LINES_MAX = 4096
_INTERVAL_MAX = 3600
_HUB_WAIT = 3

_Start = Callable[[Callable[[], object]], None]


class _Writer:
    """Writes queued lines in a short-lived thread. It has no mutex, because finalizers and signal handlers log too."""

    def __init__(self, start: _Start) -> None:
        self._start = start
        self._lines: deque[Callable[[], object]] = deque(maxlen=_LINES_MAX)
        self._turn = [True]
        self._pid = os.getpid()

    def add(self, write: Callable[[], object]) -> None:
        self._lines.append(write)
        if self._take_turn():
            try:
                self._start(self._drain)
            except BaseException:
                self._turn[:] = [True]
                raise

    def _take_turn(self) -> bool:
        with suppress(IndexError):
            return self._turn.pop()
        return False

    def _drain(self) -> None:
        try:
            while self._lines and self._pid == os.getpid():  # Stop in a forked child, which inherits greenlets.
                with suppress(Exception):  # There is nowhere to report a broken handler.
                    self._lines.popleft()()
        finally:
            self._turn[:] = [True]
        if self._lines and self._pid == os.getpid():  # A line arrived just as the loop ended.
            self.add(lambda: None)


# The key includes the process id, so that a forked child gets its own writers.
_writers: dict[tuple[int, _Start], _Writer] = {}


def write_soon(write: Callable[[], object], start: _Start = start_in_application) -> None:
    with suppress(MemoryError):
        key = (os.getpid(), start)
        (_writers.get(key) or _writers.setdefault(key, _Writer(start))).add(write)


def log_soon(level: int, message: str, *args: object) -> None:
    """Logs without blocking. Python prints warnings even if logging is not configured."""
    if level < log.getEffectiveLevel():
        return
    is_taken = False
    due_at = now() + _HUB_WAIT

    def write() -> None:
        nonlocal is_taken
        is_taken = True
        log.log(level, message, *args)

    def write_to_stderr() -> None:
        """Writes the line to stderr if gevent's hub, where the handlers run, has not logged it in time."""
        if not is_taken:
            unpatched("time", "sleep")(max(0, due_at - now()))
        if not is_taken:
            os.write(2, f"lockkeeper: {message % args if args else message}\n".encode(errors="replace"))

    write_soon(write)
    if has_main_hub():
        with suppress(RuntimeError):  # The interpreter is shutting down.
            write_soon(write_to_stderr, start_native_thread)


def is_heard() -> bool:
    return log.hasHandlers() and log.getEffectiveLevel() <= logging.WARNING


def report(text: str, level: int = logging.WARNING) -> None:
    """Logs only if the program has configured logging."""
    if log.hasHandlers():
        log_soon(level, text)


def report_always(text: str) -> None:
    log_soon(logging.WARNING, text)


def report_leak(text: str) -> None:
    """Logs the leak, or issues a `ResourceWarning` if logging is not configured."""
    if log.hasHandlers():
        report(text)
    else:
        write_soon(lambda: warnings.warn(text, ResourceWarning, stacklevel=1))


class Cadence:
    """Rate-limits the reports of one problem. The first is due at once, and the intervals double from twice the TTL."""

    def __init__(self, ttl: float) -> None:
        self._interval = ttl
        self._next_at = 0.0

    def is_due(self) -> bool:
        if now() < self._next_at:
            return False
        self._interval = min(2 * self._interval, _INTERVAL_MAX)
        self._next_at = now() + self._interval
        return True


def quoted(*names: str) -> str:
    return ", ".join(json.dumps(name, ensure_ascii=False) for name in names)


def duration(seconds: float) -> str:
    for unit, size in (("d", 86_400), ("h", 3600), ("min", 60)):
        if seconds >= 2 * size:
            return f"{round(seconds / size, 1):g} {unit}"
    return f"{round(seconds, 3 if seconds < 1 else 1):g} s"
