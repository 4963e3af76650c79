"""Refuses work that is a generator or an awaitable, because it would run after the release."""

import inspect
from collections.abc import Callable
from concurrent.futures import Future
from functools import partial

from ._errors import InvalidError

_REFUSAL = "the work is a generator, which would run after the lock is released; read it to its end inside the work"


def assert_eager_function(work: object, what: str = "the work") -> None:
    if not callable(work):
        raise InvalidError(f"{what} is of type {type(work).__name__}; give a function, and do not call it")
    if _calls(work, inspect.isgeneratorfunction) or _calls(work, inspect.isasyncgenfunction):
        raise InvalidError(_REFUSAL)


def assert_blocking_function(work: object, what: str = "the work") -> None:
    assert_eager_function(work, what)
    if _calls(work, inspect.iscoroutinefunction):
        raise InvalidError(f"{what} is a coroutine function; use lockkeeper.aio")


def _calls(work: object, is_of_kind: Callable[[object], bool]) -> bool:
    while isinstance(work, partial):
        work = work.func
    return is_of_kind(work) or is_of_kind(type(work).__call__)


def eager[T](result: T) -> T:
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise InvalidError(_REFUSAL)
    return result


def finished[T](result: T, remedy: str) -> T:
    late = "which would end after the lock is released"
    if isinstance(result, Future) and not result.done():
        raise InvalidError(f"the work has returned a future, {late}; wait for its result inside the work")
    if inspect.isawaitable(result):
        if inspect.iscoroutine(result):
            result.close()
        raise InvalidError(f"the work has returned an awaitable, {late}; {remedy}")
    return result
