"""Lets an event loop's many short calls share wake-ups and timers, which cost more than the calls themselves."""

import asyncio
import math
import threading
from collections import deque
from collections.abc import Callable
from contextvars import Context, copy_context

# Limits the callbacks per iteration of the event loop, because a renewal needs several iterations.
_CALLS_PER_TURN = 32
_ARMING_DELAY = 0.1


class Inbox:
    """Runs callbacks from any thread in an event loop, in order.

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
        """Schedules the next batch of callbacks, in case the loop has dropped one. Call it only from the loop."""
        self._scheduled_turn = turn = self.turns
        self._loop.call_soon(self._run_turn, turn, context=Context())

    def _run_turn(self, turn: int) -> None:
        if turn != self.turns:  # Several threads scheduled this batch, and it has already run.
            return
        self.turns += 1
        try:
            for _ in range(min(len(self._waiting), _CALLS_PER_TURN)):
                self._waiting.popleft()()
        finally:
            if self._waiting:
                self.resume()


class Timer:
    """Like `call_later`, but registers with the loop only after a delay, because most timers are cancelled at once."""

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
        self._callback = int  # Replace the callback with a no-op to break a reference cycle.
        if self._handle:
            self._handle.cancel()


class Shared:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self.inbox = Inbox(loop)
        self.unarmed: dict[Timer, None] = {}
        self.arms_at = -math.inf

    def arm_timers(self) -> None:
        self.arms_at = -math.inf
        while self.unarmed:  # A finalizer may cancel a timer during this loop.
            self.unarmed.popitem()[0].arm()
        self.inbox.resume()  # A KeyboardInterrupt may have dropped the inbox's scheduled batch.


_thread = threading.local()


def shared() -> Shared:
    loop = asyncio.get_running_loop()
    last: Shared | None = getattr(_thread, "shared", None)
    if last is None or last.loop is not loop:
        last = _thread.shared = Shared(loop)
    return last
