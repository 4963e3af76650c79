from __future__ import annotations

import logging
from typing import Any, Literal

from . import _wire_pb2 as wire

log = logging.getLogger("lockkeeper")

Outcome = Literal["not done", "done", "unknown"]

TRANSIENT = frozenset({"NO_LEADER", "STOPPING", "BUSY", "INTERNAL"})
SESSION_OVER = frozenset({"SESSION_EXPIRED", "SESSION_UNKNOWN", "SESSION_FOREIGN"})


class LockkeeperError(Exception):
    """The base of all errors of this package.

    `outcome` says what became of the work: "not done" (it is safe to try again), "done" (do not repeat it), or
    "unknown" (check first). If `once` has done the work, `result` is what the work returned. `code` is the
    cluster's reason for a refusal, or empty.
    """

    def __init__(self, message: str, *, outcome: Outcome = "not done", code: str = "", result: Any = None) -> None:
        super().__init__(message)
        self.outcome = outcome
        self.code = code
        self.result = result
        self._step_outcome = outcome


class RefusedError(LockkeeperError):
    """The cluster has refused the call, with a `code` such as "CONFLICT", "LIMIT" or "PERMISSION_DENIED"."""


class InvalidError(RefusedError, ValueError):
    """An argument or a setting is invalid."""

    def __init__(self, message: str) -> None:
        super().__init__(message, code="INVALID")


class LockTimeoutError(LockkeeperError, TimeoutError):
    """The lock was not granted in time. Nothing is left in the queue."""


class UnavailableError(LockkeeperError):
    """No node served the call in time, or the session ended first."""


class ClosedError(LockkeeperError):
    """The keeper is closed."""


class LockLostError(LockkeeperError):
    """Somebody else may hold the lock now, or soon. Stop the work."""


class StaleTokenError(LockLostError):
    """Nothing was written, because a later holder of the lock has used the database."""


class NoResultError(LockkeeperError):
    """The work of `once` has run, and its result can't be returned."""


def outcome_of(error: BaseException) -> Outcome:
    """Returns the outcome of the call that raised `error`. It is "unknown" unless the error says otherwise."""
    return error.outcome if isinstance(error, LockkeeperError) else "unknown"


def raised_by_work(error: BaseException | None) -> None:
    """An error's outcome describes one step of the caller's work, and says nothing about the steps before it."""
    if isinstance(error, LockkeeperError):
        error.outcome = "unknown"


def may_have_taken_effect(error: BaseException) -> bool:
    """True if `error` or one that it wraps reports a step that is done, or whose outcome is unknown."""
    found = [error]
    for each in found:
        if isinstance(each, LockkeeperError) and each._step_outcome != "not done":
            return True
        grouped = getattr(each, "exceptions", ())
        for inner in (each.__cause__, each.__context__, *(grouped if isinstance(grouped, tuple) else ())):
            if isinstance(inner, BaseException) and all(inner is not seen for seen in found):
                found.append(inner)
    return False


def refused(refusal: wire.Refusal) -> RefusedError:
    is_known = refusal.code in wire.RefusalCode.values()
    code = wire.RefusalCode.Name(refusal.code).removeprefix("REFUSAL_CODE_") if is_known else str(refusal.code)
    return InvalidError(refusal.message) if code == "INVALID" else RefusedError(f"{code}: {refusal.message}", code=code)
