"""Notifies holders in their own loop or thread, so that they learn of a loss even if the background thread stalls."""

import _thread
import asyncio
import inspect
import math
import os
import threading
import time
from collections import deque
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from ._claim import Claim
from ._lease import now
from ._loops import Timer, shared
from ._reports import report_always
from ._threads import Wakeup, call_in, run_as_own
from ._waiting import spawn_callback

_PAUSE_AFTER_FAILURE = 0.05


class Listener:
    """A callback that is due whenever `event` returns a new truthy value."""

    def __init__(self, claim: Claim, event: Callable[[], object], callback: Callable[[], object]) -> None:
        self.claim = claim
        self.callback = callback
        self._event = event
        self._last: object = None

    def is_due(self) -> bool:
        event = self._event()
        if not event or event == self._last:
            return False
        self._last = event
        return True


class InLoop:
    """Watches a listener in the running loop, and calls it there when it is due."""

    def __init__(self, listener: Listener, *, may_be_due: bool = True) -> None:
        self._listener, self._shared = listener, shared()
        self._timer: Timer | None = None
        listener.claim.wakeups.add(self._check_soon)
        if may_be_due or not self._wait():
            self._shared.loop.call_soon(self._check)

    def stop(self) -> None:
        self._listener.claim.wakeups.discard(self._check_soon)
        if self._timer:
            self._timer.cancel()

    def _check_soon(self) -> None:
        call_in(self._shared.loop, self._check)

    def _wait(self) -> bool:
        """Sets a timer for the claim's next change. Returns False if the claim has ended."""
        if self._timer:
            self._timer.cancel()
        at = self._listener.claim.changes_at()
        self._timer = Timer(self._shared, at - now(), self._check) if at < math.inf else None
        return self._timer is not None

    def _check(self) -> None:
        self._wait()
        if self._listener.is_due() and inspect.isawaitable(started := self._listener.callback()):
            spawn_callback(_finish(started))


def listen_in_thread(listener: Listener) -> None:
    new = _Dispatcher()
    dispatcher = _dispatchers.setdefault(os.getpid(), new)
    if dispatcher is new:
        try:
            # Use _thread, because under gevent a threading.Thread fails when it ends in a forked child.
            _thread.start_new_thread(run_as_own, (new.run,))
        except RuntimeError, MemoryError:
            del _dispatchers[os.getpid()]
            raise
    listener.claim.wakeups.add(partial(dispatcher.check_soon, listener))
    dispatcher.check_soon(listener)


class _Dispatcher:
    """Starts a thread for each callback that is due. Under gevent, these threads are greenlets."""

    def __init__(self) -> None:
        self._pid = os.getpid()
        self._unchecked: deque[Listener] = deque()
        self._held: set[Listener] = set()
        self._next_at = math.inf
        self._wakeup: Wakeup | None = None

    def check_soon(self, listener: Listener) -> None:
        self._unchecked.append(listener)
        if self._wakeup:
            self._wakeup.notify()

    def run(self) -> None:
        while self._pid == os.getpid():  # Stop in a forked child, which inherits greenlets.
            try:
                self._turn()
            except Exception as error:
                with suppress(MemoryError):
                    report_always(f"the thread that calls the listeners of locks goes on after {error!r}")
                time.sleep(_PAUSE_AFTER_FAILURE)

    def _turn(self) -> None:
        self._wakeup = self._wakeup or Wakeup()
        if now() >= self._next_at:
            self._unchecked.extend(self._held)
            self._next_at = math.inf
        while self._unchecked:
            self._check(self._unchecked[0])  # Removed only afterwards, so that a failed check is retried.
            self._unchecked.popleft()
        self._wakeup.wait(self._next_at - now() if self._held else None)

    def _check(self, listener: Listener) -> None:
        at = listener.claim.changes_at()
        self._next_at = min(self._next_at, at)
        (self._held.add if at < math.inf else self._held.discard)(listener)
        if listener.is_due():
            try:
                threading.Thread(target=_call, args=[listener], name="lockkeeper-callback", daemon=True).start()
            except RuntimeError, MemoryError:  # The interpreter is exiting, or has no room for a thread.
                _call(listener)


_dispatchers: dict[int, _Dispatcher] = {}


def _call(listener: Listener) -> None:
    if inspect.isawaitable(started := listener.callback()):
        asyncio.run(_finish(started))


async def _finish(started: Awaitable[object]) -> None:
    await started
