"""Lets the many short calls of an event loop share its wake-ups and its timers, which cost more than the calls."""

import asyncio
import math
import threading
from collections import deque
from collections.abc import Callable
from contextvars import Context, copy_context

# A renewal takes several turns of the loop. They must stay short when a program makes thousands of calls at once.
_CALLS_PER_TURN = 32
_ARMING_DELAY = 0.1


class Inbox:
    """Runs callbacks of any thread in a loop, in order.

    It has no mutex, and stays intact if a signal handler or a finalizer interrupts `add` at any point.
    """

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.turns = 0
        self._loop = loop
        self._waiting: deque[Callable[[], object]] = deque()
        self._scheduled_turn = -1

    def add(self, callback: Callable[[], object]) -> None:
        self._waiting.append(callback)
        if (turn := self.turns) != self._scheduled_turn:
            self._loop.call_soon_threadsafe(self._run_turn, turn, context=Context())
            self._scheduled_turn = turn

    def resume(self) -> None:
        """The loop calls this if it may have dropped a turn."""
        self._scheduled_turn = turn = self.turns
        self._loop.call_soon(self._run_turn, turn, context=Context())

    def _run_turn(self, turn: int) -> None:
        if turn != self.turns:  # Several threads have scheduled it.
            return
        self.turns += 1
        try:
            for _ in range(min(len(self._waiting), _CALLS_PER_TURN)):
                self._waiting.popleft()()
        finally:
            if self._waiting:
                self.resume()


class Timer:
    """Is like `call_later`. Most timers are cancelled at once, so the loop gets only those that last."""

    __slots__ = ("_at", "_callback", "_context", "_handle", "_shared")

    def __init__(self, shared: Shared, seconds: float, callback: Callable[[], object]) -> None:
        time = shared.loop.time()
        self._shared, self._at, self._callback, self._context = shared, time + seconds, callback, copy_context()
        self._handle: asyncio.TimerHandle | None = None
        if seconds <= _ARMING_DELAY:
            self.arm()
            return
        shared.unarmed[self] = None
        if time >= shared.arms_at:
            shared.loop.call_later(_ARMING_DELAY, shared.arm_timers, context=Context())
            shared.arms_at = time + _ARMING_DELAY

    def arm(self) -> None:
        self._handle = self._shared.loop.call_at(self._at, self._callback, context=self._context)

    def cancel(self) -> None:
        self._shared.unarmed.pop(self, None)
        self._callback = int  # The callback may refer to this timer, and that cycle would wait for the collector.
        if self._handle:
            self._handle.cancel()


class Shared:
    """What the calls of one loop share."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.inbox = Inbox(loop)
        self.unarmed: dict[Timer, None] = {}
        self.arms_at = -math.inf

    def arm_timers(self) -> None:
        self.arms_at = -math.inf
        while self.unarmed:  # A finalizer may cancel one meanwhile.
            self.unarmed.popitem()[0].arm()
        self.inbox.resume()  # A KeyboardInterrupt can make a loop drop a callback.


_thread = threading.local()


def shared() -> Shared:
    """Returns what belongs to the running loop."""
    loop = asyncio.get_running_loop()
    last: Shared | None = getattr(_thread, "shared", None)
    if last is None or last.loop is not loop:
        last = _thread.shared = Shared(loop)
    return last
