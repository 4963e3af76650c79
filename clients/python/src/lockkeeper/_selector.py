from __future__ import annotations

import math
import select
from collections.abc import Callable
from selectors import EVENT_READ, EVENT_WRITE, SelectorKey, SelectSelector

from ._lease import now
from ._threads import unpatched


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
        ready = self._poll(timeout) if hasattr(select, "POLLIN") else super().select(timeout)
        self._expect_in(0)
        return ready

    def _expect_in(self, seconds: float) -> None:
        at = now()
        self._report(at - self._due_at)
        self._due_at = at + seconds

    def _poll(self, timeout: float | None) -> list[tuple[SelectorKey, int]]:
        poll, keys = unpatched("select", "poll")(), self.get_map()
        for _, fd, events, _ in keys.values():
            poll.register(fd, (events & EVENT_READ and select.POLLIN) | (events & EVENT_WRITE and select.POLLOUT))
        # An error or a hang-up wakes both the reader and the writer.
        return [
            (keys[fd], (flags & ~select.POLLOUT and EVENT_READ) | (flags & ~select.POLLIN and EVENT_WRITE))
            for fd, flags in poll.poll(None if timeout is None else math.ceil(timeout * 1000))
        ]
