"""Native threads and ways to wait for them, whether or not gevent has patched the process."""

import _thread
import asyncio
import gc
import inspect
import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from importlib import import_module
from typing import Any

from ._loops import Timer, shared

_main_hub: Any = None
# The client's own threads, with their process id, because a forked child may reuse its parent's thread ids.
_own_threads: set[tuple[int, int]] = set()


def _gevent() -> Any:
    """Returns the gevent module if it has patched threading, which can happen at any time after our import."""
    monkey = sys.modules.get("gevent.monkey")
    return sys.modules["gevent"] if monkey and monkey.is_module_patched("threading") else None


def is_under_eventlet() -> bool:
    """True if eventlet has patched `select`. The background thread is then a greenlet that must wait in its hub."""
    patcher = sys.modules.get("eventlet.patcher")
    return bool(patcher and patcher.is_monkey_patched("select"))


def unpatched(module: str, name: str) -> Any:
    monkey = sys.modules.get("gevent.monkey")
    return monkey.get_original(module, name) if monkey else getattr(sys.modules[module], name)


def thread_id() -> int:
    return int(unpatched(_thread.__name__, "get_ident")())


def run_as_own(work: Callable[[], object]) -> None:
    """Runs `work` with the calling thread or greenlet marked as the client's own, so that an exit ignores it."""
    keys = {(os.getpid(), thread_id()), (os.getpid(), threading.get_ident())}
    _own_threads.update(keys)
    try:
        work()
    finally:
        _own_threads.difference_update(keys)


def has_other_threads() -> bool:
    living = {each for each, frame in sys._current_frames().items() if frame is not inspect.currentframe()}
    if _gevent() or is_under_eventlet():
        hub = _gevent().get_hub() if _gevent() else sys.modules["eventlet.hubs"].get_hub().greenlet
        kind = sys.modules["greenlet"].greenlet
        greenlets = (each for each in gc.get_objects() if issubclass(type(each), kind))
        living |= {id(each) for each in greenlets if each is not hub and each.parent is hub and each}
    living -= {threading.get_ident(), threading.main_thread().ident}
    return any((os.getpid(), each) not in _own_threads for each in living)


def start_native_thread(work: Callable[[], object]) -> None:
    """Starts a real thread even under gevent, because a greenlet would stop during a blocking C call."""
    if not (gevent := _gevent()):
        return threading.Thread(target=run_as_own, args=[work], name="lockkeeper", daemon=True).start()

    def run() -> None:
        try:
            run_as_own(work)
        finally:
            gevent.get_hub().destroy()  # Close the file descriptors of this thread's hub.

    unpatched(_thread.__name__, "start_new_thread")(run, ())


def start_or_run(work: Callable[[], object]) -> None:
    try:
        start_native_thread(work)
    except RuntimeError:  # The interpreter is shutting down.
        work()


def start_in_application(work: Callable[[], object]) -> None:
    """Runs `work` in a thread, or under gevent in a main-thread greenlet, where the application's mutexes work."""
    if _main_hub is not None and (loop := _main_hub.loop):
        loop.run_callback_threadsafe(sys.modules["gevent"].spawn, run_as_own, work)
    else:
        start_or_run(work)


def has_main_hub() -> bool:
    return _main_hub is not None


def note_main_hub() -> None:
    """Remembers gevent's main hub if called from the main thread. Other threads can't look it up."""
    global _main_hub
    if (gevent := _gevent()) and (hub := gevent.get_hub()).main_hub:
        _main_hub = hub


class Wakeup:
    """Wakes the thread or greenlet that created it.

    Unlike `threading.Event`, it has no mutex that a signal handler or a finalizer could find locked.
    """

    def __init__(self) -> None:
        gevent = _gevent()
        # Code in gevent's hub, such as a signal handler, can't wait on a gevent Event, so it uses a native lock.
        self._hub = gevent.get_hub() if gevent and gevent.getcurrent() is not gevent.get_hub() else None
        if self._hub is None:
            self._lock = unpatched(_thread.__name__, "allocate_lock")()
            self._lock.acquire()
        else:
            self._event = import_module("gevent.event").Event()

    def notify(self) -> None:
        if self._hub is None:
            with suppress(RuntimeError):
                self._lock.release()
        elif loop := self._hub.loop:
            loop.run_callback_threadsafe(self._event.set)

    def wait(self, seconds: float | None) -> None:
        if self._hub is None:
            self._lock.acquire(timeout=-1 if seconds is None else max(seconds, 0))
        else:
            self._event.wait(seconds)
            self._event.clear()


class AsyncWakeup:
    def __init__(self) -> None:
        self._shared = shared()
        self._woken: asyncio.Future[None] = self._shared.loop.create_future()

    def notify(self) -> None:
        if not self._shared.loop.is_closed():
            with suppress(RuntimeError):
                self._shared.inbox.add(self._wake)

    async def wait(self, seconds: float) -> None:
        timer = Timer(self._shared, seconds, self._wake)
        try:
            await self._woken
        finally:
            timer.cancel()
        self._woken = self._shared.loop.create_future()

    def _wake(self) -> None:
        if not self._woken.done():
            self._woken.set_result(None)


def call_in(loop: asyncio.AbstractEventLoop, callback: Callable[[], object]) -> None:
    with suppress(RuntimeError):
        loop.call_soon_threadsafe(callback)
