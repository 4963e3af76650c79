import sys
import time
from typing import Literal

State = Literal["held", "unsure", "lost", "released"]

# Hidden in a tuple, because freezegun replaces `time.monotonic` wherever it is a module attribute.
_MONOTONIC = (time.monotonic,)
if sys.platform != "win32":
    _CLOCK: int = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)


def now() -> float:
    """Reads a monotonic clock that continues while the machine is suspended, as the TTL does."""
    if sys.platform == "win32":
        return _MONOTONIC[0]()
    return time.clock_gettime(_CLOCK)


class Lease:
    """The client's view of its session's TTL. Any thread may read it.

    The deadline counts from when a renewal was sent. The cluster counts from its commit, which is later, so the client
    always gives up first.
    """

    def __init__(self, ttl: float, sent_at: float) -> None:
        self._ttl = ttl
        self._sent_at = sent_at
        self._is_lost = False
        self._awake_at = now()
        self._longest_gap = 0.0
        self.margin = min(max(0.05, ttl / 20), ttl / 3)
        """The safety margin for late timers and clock drift."""

    @property
    def deadline(self) -> float:
        return self._sent_at + self._ttl - self.margin

    @property
    def renew_at(self) -> float:
        """When the next renewal is due. The interval is at most 5 s, because renewals also detect a dead node."""
        return self._sent_at + min(self._ttl / 3, 5)

    @property
    def unsure_at(self) -> float:
        return self._sent_at + self._ttl * 2 / 3

    def state(self) -> State:
        at = now()
        if at >= self.deadline:
            self.awake()
            self._is_lost = True  # Sticky, so that a concurrent renewal can't undo the loss.
        return "lost" if self._is_lost else "held" if at < self.unsure_at else "unsure"

    def renewed(self, sent_at: float) -> None:
        """Has no effect after the deadline: a lost lock never becomes held again."""
        if self.state() != "lost":
            self._sent_at = max(self._sent_at, sent_at)
            self._longest_gap = 0.0

    def awake(self) -> None:
        if not self._is_lost:
            at = now()
            self._longest_gap = max(self._longest_gap, at - self._awake_at)
            self._awake_at = at

    @property
    def pause(self) -> float:
        """The renewing thread's longest pause, if it was long enough to explain a loss, or else 0."""
        return self._longest_gap if self._longest_gap >= self._ttl / 3 else 0
