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
    """True in a task that only runs `lock.release()`, such as one created by `wait_for` or `shield`."""
    task = caller()
    return isinstance(task, asyncio.Task) and getattr(task.get_coro(), "__qualname__", "") == "Lock.release"


def is_in_signal_handler() -> bool:
    return _has_signal_handler(reversed(list(traceback.walk_stack(inspect.currentframe()))))


def is_from_signal_handler(error: BaseException) -> bool:
    return _has_signal_handler(traceback.walk_tb(error.__traceback__))


def _has_signal_handler(stack: Iterable[tuple[FrameType, int]]) -> bool:
    """Recognizes a signal handler by its arguments, which include the frame that it interrupted."""
    for (outer, _), (inner, _) in itertools.pairwise(stack):
        names, rest, _, values = inspect.getargvalues(inner)
        more = values.get(rest or "")
        if any(each is outer for each in (*map(values.get, names), *(more if type(more) is tuple else ()))):
            return True
    return False
