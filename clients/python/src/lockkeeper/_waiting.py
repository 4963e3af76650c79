import asyncio
import random
from collections.abc import Callable, Coroutine
from typing import Any

from ._errors import LockkeeperError, UnavailableError
from ._threads import call_in, start_or_run

# Keeps tasks alive, because the event loop has only weak references to them.
_tasks: dict[asyncio.Task[Any], Callable[[], None] | None] = {}


def spawn[T](work: Coroutine[Any, Any, T], on_end: Callable[[], None] | None = None) -> asyncio.Task[T]:
    """Starts a task in the background thread. An unexpected exception is reported to the worker at once."""
    task = asyncio.create_task(work)
    _tasks[task] = on_end
    task.add_done_callback(_finished)
    return task


def _finished(task: asyncio.Task[Any]) -> None:
    on_end = _tasks.pop(task)
    error = None if task.cancelled() else task.exception()
    if error is not None and not isinstance(error, LockkeeperError):
        task.get_loop().call_exception_handler({"message": "a task has failed", "exception": error, "task": task})
    if on_end:
        on_end()


def spawn_callback(work: Coroutine[Any, Any, object]) -> None:
    task = asyncio.create_task(work)
    _tasks[task] = None
    task.add_done_callback(_tasks.pop)


def backoff(failures: int) -> float:
    """Returns the seconds to pause, with jitter so that clients do not retry in lockstep."""
    return min(0.02 * 2.0 ** min(failures, 5), 0.5) * random.SystemRandom().uniform(0.5, 1)


async def within[T](seconds: float, work: Coroutine[Any, Any, T]) -> T:
    """Like `asyncio.wait_for`, but does not wait for the cancelled work to end."""
    task = spawn(work)
    try:
        await asyncio.wait([task], timeout=seconds)
        if not task.done():
            raise UnavailableError(f"no reply within {seconds:g} s")
        return task.result()
    finally:
        task.cancel()


async def in_thread[T](work: Callable[[], T]) -> T:
    """Like `asyncio.to_thread`, but works after the main thread has ended, and does not delay the exit."""
    loop, done = asyncio.get_running_loop(), asyncio.Event()
    outcome: list[T | Exception] = []

    def run() -> None:
        try:
            outcome.append(work())
        except Exception as error:
            outcome.append(error)
        call_in(loop, done.set)

    start_or_run(run)
    await done.wait()
    if isinstance(result := outcome.pop(), Exception):
        raise result
    return result
