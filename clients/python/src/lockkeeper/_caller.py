"""Tells which part of the program is calling."""

import asyncio
import inspect
import itertools
import threading
import traceback
from collections.abc import Iterable
from contextlib import suppress
from types import FrameType


def caller() -> object:
    """Identifies the task, greenlet or thread that is running."""
    with suppress(RuntimeError):
        return asyncio.current_task() or threading.get_ident()
    return threading.get_ident()


def is_task_of_release() -> bool:
    """True in a task that consists of `lock.release()` alone, as `wait_for` and `shield` make one."""
    task = caller()
    return isinstance(task, asyncio.Task) and getattr(task.get_coro(), "__qualname__", "") == "Lock.release"


def is_in_signal_handler() -> bool:
    return _has_signal_handler(reversed(list(traceback.walk_stack(inspect.currentframe()))))


def is_from_signal_handler(error: BaseException) -> bool:
    return _has_signal_handler(traceback.walk_tb(error.__traceback__))


def _has_signal_handler(stack: Iterable[tuple[FrameType, int]]) -> bool:
    """A signal handler has the frame that it interrupts among its arguments."""
    for (outer, _), (inner, _) in itertools.pairwise(stack):
        names, rest, _, values = inspect.getargvalues(inner)
        more = values.get(rest or "")
        if any(each is outer for each in (*map(values.get, names), *(more if type(more) is tuple else ()))):
            return True
    return False
