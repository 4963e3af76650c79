"""Infers the outcome of the caller's work from its exception."""

import sys
from contextlib import suppress

from ._errors import LockkeeperError, NotDoneError


def raised_by_work(error: BaseException | None) -> None:
    """Marks the outcome as unknown, because an error from one step of the work says nothing about earlier steps."""
    if isinstance(error, LockkeeperError) and not declares_not_done(error):
        error.outcome = "unknown"


def declares_not_done(error: BaseException) -> bool:
    return isinstance(error, NotDoneError) and not error._has_left_once


class Failures:
    """Inspects the work's exceptions. Create it before the work, so that it ignores any exception that the caller is
    handling.
    """

    def __init__(self) -> None:
        self._earlier = sys.exc_info()[1]

    def may_have_taken_effect(self, error: BaseException) -> bool:
        """True if `error` or an error that it wraps reports a step that is done or unknown."""
        return any(isinstance(each, LockkeeperError) and each._step_outcome != "not done" for each in self._all(error))

    def _all(self, error: BaseException) -> list[BaseException]:
        found, seen = [error], {id(error)}
        for each in found:
            grouped = ()
            with suppress(Exception):  # The `__getattr__` of an exception may raise anything.
                grouped = getattr(each, "exceptions", ())
            context = None if each.__context__ is self._earlier else each.__context__
            for inner in (each.__cause__, context, *(grouped if isinstance(grouped, tuple) else ())):
                if isinstance(inner, BaseException) and id(inner) not in seen:
                    seen.add(id(inner))
                    found.append(inner)
        return found
