from __future__ import annotations

import asyncio
import concurrent.futures
import random
import threading
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from ._errors import UnavailableError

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


def start_thread(work: Callable[[], object]) -> None:
    try:
        threading.Thread(target=work, name="lockkeeper-call", daemon=True).start()
    except RuntimeError:  # The interpreter is shutting down.
        work()


async def in_thread(work: Callable[[], T]) -> T:
    """Unlike `asyncio.to_thread`, this still works when the main thread has ended, and does not delay the exit."""
    future: concurrent.futures.Future[T] = concurrent.futures.Future()

    def run() -> None:
        if future.set_running_or_notify_cancel():
            try:
                future.set_result(work())
            except Exception as error:
                future.set_exception(error)

    start_thread(run)
    return await asyncio.wrap_future(future)
