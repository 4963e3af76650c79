from __future__ import annotations

import math
import select
from collections.abc import Callable
from selectors import EVENT_READ, EVENT_WRITE, SelectorKey, SelectSelector

from ._lease import now
from ._threads import is_under_eventlet, unpatched


class Selector(SelectSelector):
    """Waits for the sockets of the background thread, and reports by how many seconds that thread is late.

    It uses poll, because a forked child would share epoll with its parent, and it bypasses gevent.
    """

    def __init__(self, report: Callable[[float], None]) -> None:
        super().__init__()
        self._report = report
        self._due_at = math.inf

    def select(self, timeout: float | None = None) -> list[tuple[SelectorKey, int]]:
        self._expect_in(math.inf if timeout is None else timeout)
        has_poll = hasattr(select, "POLLIN") and not is_under_eventlet()
        ready = self._poll(timeout) if has_poll else self._select_ready(timeout)
        self._expect_in(0)
        return ready

    def _expect_in(self, seconds: float) -> None:
        at = now()
        self._report(at - self._due_at)
        self._due_at = at + seconds

    def _select_ready(self, timeout: float | None) -> list[tuple[SelectorKey, int]]:
        """The base class keeps the `select` of the time of its import, which eventlet may have replaced since."""
        keys = self.get_map()
        readers, writers = ([fd for fd in keys if keys[fd].events & event] for event in (EVENT_READ, EVENT_WRITE))
        # Windows reports a connection that has failed in the third list.
        readable, writable, failed = select.select(readers, writers, writers, timeout)
        return [(keys[fd], EVENT_READ) for fd in readable] + [(keys[fd], EVENT_WRITE) for fd in {*writable, *failed}]

    def _poll(self, timeout: float | None) -> list[tuple[SelectorKey, int]]:
        poll, keys = unpatched("select", "poll")(), self.get_map()
        for _, fd, events, _ in keys.values():
            poll.register(fd, (events & EVENT_READ and select.POLLIN) | (events & EVENT_WRITE and select.POLLOUT))
        # An error or a hang-up wakes both the reader and the writer.
        return [
            (keys[fd], (flags & ~select.POLLOUT and EVENT_READ) | (flags & ~select.POLLIN and EVENT_WRITE))
            for fd, flags in poll.poll(None if timeout is None else math.ceil(timeout * 1000))
        ]
