"""A generator does its work when it is read, which would be after the release."""

import inspect

from ._errors import InvalidError

_REFUSAL = "the work is a generator, which would run after the lock is released; read it to its end inside the work"


def assert_eager_function(work: object) -> None:
    if not callable(work):
        raise InvalidError(f"the work is of type {type(work).__name__}; give a function, and do not call it")
    if inspect.isgeneratorfunction(work) or inspect.isasyncgenfunction(work):
        raise InvalidError(_REFUSAL)


def eager[T](result: T) -> T:
    if inspect.isgenerator(result) or inspect.isasyncgen(result):
        raise InvalidError(_REFUSAL)
    return result
