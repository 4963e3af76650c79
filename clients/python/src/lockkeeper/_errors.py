import logging
from datetime import datetime
from typing import Any, Literal

from . import _wire_pb2 as wire

log = logging.getLogger("lockkeeper")

Outcome = Literal["not done", "done", "unknown"]

TRANSIENT = frozenset({"NO_LEADER", "STOPPING", "BUSY", "INTERNAL"})
DENIED = frozenset({"UNAUTHENTICATED", "PERMISSION_DENIED"})
SESSION_OVER = frozenset({"SESSION_EXPIRED", "SESSION_UNKNOWN", "SESSION_FOREIGN"})


class LockkeeperError(Exception):
    """The base of all errors of this package.

    `outcome` says what became of the work: "not done" (it is safe to try again), "done" (do not repeat it), or
    "unknown" (check first). If `once` has done the work, `result` is its return value. `code` is the cluster's reason
    for a refusal, or empty.
    """

    def __init__(
        self, message: str, *rebuilt: Any, outcome: Outcome = "not done", code: str = "", result: Any = None
    ) -> None:
        # Task queues such as Celery rebuild an exception from its args, so the args include the outcome and the code.
        if rebuilt:
            outcome, code = rebuilt
        super().__init__(message)
        self.outcome = outcome
        self.code = code
        self.result = result
        self._step_outcome = outcome
        # True once the error has left its `once` or a task queue, so that an outer `once` does not treat it as "not
        # done".
        self._has_left_once = bool(rebuilt)

    def __setattr__(self, name: str, value: object) -> None:
        super().__setattr__(name, value)
        if name in ("outcome", "code"):
            self.args = (str(self), getattr(self, "outcome", "unknown"), getattr(self, "code", ""))

    def __str__(self) -> str:
        return str(self.args[0]) if self.args else ""

    def __reduce__(self) -> tuple[Any, ...]:
        return _blank, (type(self),), {"args": self.args, **vars(self)}


def _blank(kind: type[LockkeeperError]) -> LockkeeperError:
    """Bypasses the constructor, whose arguments may differ in a subclass."""
    return kind.__new__(kind)


class NotDoneError(LockkeeperError):
    """Raised by the work of `once` to declare that it did nothing, so that the next caller may run it."""


class RefusedError(LockkeeperError):
    """The cluster has refused the call, with a `code` such as "CONFLICT", "LIMIT" or "PERMISSION_DENIED"."""


class InvalidError(RefusedError, ValueError):
    """An argument or a setting is invalid."""

    def __init__(self, message: str, *rebuilt: Any) -> None:
        super().__init__(message, *rebuilt, code="INVALID")


class LockTimeoutError(LockkeeperError, TimeoutError):
    """The lock was not granted in time. Nothing is left in the queue."""


class UnavailableError(LockkeeperError):
    """No node served the call in time, or the session ended first."""


class ClosedError(LockkeeperError):
    """The keeper is closed."""


class LockLostError(LockkeeperError):
    """Somebody else may hold the lock now, or soon. Stop the work."""


class MaxHoldError(LockLostError):
    """The lock is lost because it was held for longer than its `max_hold`."""


class StaleTokenError(LockLostError):
    """Nothing was written, because a later holder of the lock has used the database."""


class NoResultError(LockkeeperError):
    """The work of `once` has run but its result can't be returned, or a scheduled run was interrupted."""


class ScheduleMissedError(LockkeeperError):
    """A scheduled run was skipped or cannot start."""

    due: datetime | None = None
    """The `cron` time that was skipped."""


def outcome_of(error: BaseException) -> Outcome:
    """Returns the outcome of the call that raised `error`. It is "unknown" unless the error says otherwise."""
    return error.outcome if isinstance(error, LockkeeperError) else "unknown"


def refused(refusal: wire.Refusal) -> RefusedError:
    is_known = refusal.code in wire.RefusalCode.values()
    code = wire.RefusalCode.Name(refusal.code).removeprefix("REFUSAL_CODE_") if is_known else str(refusal.code)
    return InvalidError(refusal.message) if code == "INVALID" else RefusedError(f"{code}: {refusal.message}", code=code)
