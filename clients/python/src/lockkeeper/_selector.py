from __future__ import annotations

import math
import select
from collections.abc import Callable
from selectors import EVENT_READ, EVENT_WRITE, SelectorKey, SelectSelector
from typing import TYPE_CHECKING, Any

from ._lease import now
from ._threads import is_under_eventlet, unpatched

if TYPE_CHECKING:
    from _typeshed import FileDescriptorLike


# A busy loop polls its sockets at most this often, because each system call hands the GIL to the application.
_BUSY_INTERVAL = 0.002


class Selector(SelectSelector):
    """Waits for the background thread's sockets, and reports how many seconds late that thread is.

    It bypasses gevent, and uses poll because a forked child would share epoll with its parent.
    """

    def __init__(self, report: Callable[[float], None]) -> None:
        super().__init__()
        self._report = report
        self._due_at = math.inf
        has_poll = hasattr(select, "POLLIN") and not is_under_eventlet()
        self._polled: Any = unpatched("select", "poll")() if has_poll else None

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        if timeout == 0 and 0 <= now() - self._due_at < _BUSY_INTERVAL:
            return []
        self._expect_in(math.inf if timeout is None else timeout)
        ready = self._poll(timeout) if self._polled and not is_under_eventlet() else self._select_ready(timeout)
        self._expect_in(0)
        return ready

    def register(self, fileobj: FileDescriptorLike, events: int, data: Any = None) -> SelectorKey:
        key = super().register(fileobj, events, data)
        if self._polled:
            self._polled.register(
                key.fd, (events & EVENT_READ and select.POLLIN) | (events & EVENT_WRITE and select.POLLOUT)
            )
        return key

    def unregister(self, fileobj: FileDescriptorLike) -> SelectorKey:
        key = super().unregister(fileobj)
        if self._polled:
            self._polled.unregister(key.fd)
        return key

    def _expect_in(self, seconds: float) -> None:
        at = now()
        self._report(at - self._due_at)
        self._due_at = at + seconds

    def _select_ready(self, timeout: float | None) -> list[tuple[SelectorKey, int]]:
        """Calls the current `select.select`, which eventlet may have patched after the base class captured it."""
        keys = self.get_map()
        readers, writers = ([fd for fd in keys if keys[fd].events & event] for event in (EVENT_READ, EVENT_WRITE))
        # Windows reports a failed connection in the third list.
        readable, writable, failed = select.select(readers, writers, writers, timeout)
        return [(keys[fd], EVENT_READ) for fd in readable] + [(keys[fd], EVENT_WRITE) for fd in {*writable, *failed}]

    def _poll(self, timeout: float | None) -> list[tuple[SelectorKey, int]]:
        keys = self.get_map()
        return [
            (keys[fd], (flags & ~select.POLLOUT and EVENT_READ) | (flags & ~select.POLLIN and EVENT_WRITE))
            for fd, flags in self._polled.poll(None if timeout is None else math.ceil(timeout * 1000))
        ]
