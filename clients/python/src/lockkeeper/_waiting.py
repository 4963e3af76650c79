from __future__ import annotations

import asyncio
import random
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from ._errors import UnavailableError, log
from ._threads import call_in, start_native_thread

T = TypeVar("T")

# The event loop has only weak references to its tasks.
_tasks: set[asyncio.Task[Any]] = set()


def spawn(work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    task = asyncio.create_task(work)
    _tasks.add(task)
    task.add_done_callback(_tasks.discard)
    return task


def backoff(failures: int) -> float:
    """Has jitter, so that clients that failed together do not retry together."""
    return min(0.02 * 2.0 ** min(failures, 5), 0.5) * random.SystemRandom().uniform(0.5, 1)


async def within(seconds: float, work: Coroutine[Any, Any, T]) -> T:
    """Unlike `asyncio.wait_for` before Python 3.12, this never swallows a cancellation."""
    task = spawn(work)
    try:
        await asyncio.wait([task], timeout=seconds)
        if not task.done():
            raise UnavailableError(f"no reply within {seconds:g} s")
        return task.result()
    finally:
        task.cancel()


def _start_thread(work: Callable[[], object]) -> None:
    try:
        start_native_thread(work)
    except RuntimeError:  # The interpreter is shutting down.
        work()


def log_soon(level: int, message: str, *args: object) -> None:
    """Keeps the application's log handlers, which take mutexes and may block, out of the background thread."""
    if level >= log.getEffectiveLevel():
        _start_thread(lambda: log.log(level, message, *args))


async def in_thread(work: Callable[[], T]) -> T:
    """Unlike `asyncio.to_thread`, this still works when the main thread has ended, and does not delay the exit."""
    loop, done = asyncio.get_running_loop(), asyncio.Event()
    outcome: list[T | Exception] = []

    def run() -> None:
        try:
            outcome.append(work())
        except Exception as error:
            outcome.append(error)
        call_in(loop, done.set)

    _start_thread(run)
    await done.wait()
    if isinstance(result := outcome.pop(), Exception):
        raise result
    return result
