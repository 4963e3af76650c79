import asyncio
from collections.abc import Coroutine
from typing import Any, NamedTuple

from . import _wire_pb2 as wire
from ._background import Job, ignore
from ._claim import Claim
from ._core import Core
from ._errors import (
    InvalidError,
    LockkeeperError,
    LockLostError,
    MaxHoldError,
    NoResultError,
    NotDoneError,
    RefusedError,
)
from ._failures import Failures, declares_not_done, raised_by_work
from ._input import KEPT_MAX, Duration, checked_max_hold, checked_text, claim_request, to_ms
from ._reports import quoted, report_always
from ._results import DONE, UNKNOWN, Codec, decode, encode
from ._turn import BaseTurn
from ._waiting import spawn

# How long a caller waits for its result to be stored. The keeper keeps trying after that.
_STORE_TIMEOUT = 60


class Result(NamedTuple):
    value: object
    data: str
    problem: BaseException | None
    """The error if the value could not be encoded, or None. `data` is then the marker DONE."""
    was_lost: bool


class Turn(BaseTurn):
    """One caller's claim on a key of `once`: `take` it, `begin` the work, and then `succeed` or `fail`."""

    def __init__(
        self,
        core: Core,
        key: str,
        ttl: Duration,
        fingerprint: str,
        timeout: Duration | None,
        lock_delay: Duration | None,
        strict: bool,
        codec: Codec | None,
        max_hold: Duration | None,
    ) -> None:
        if not isinstance(codec, Codec | None):
            raise InvalidError(f"the codec is {codec!r}; give a lockkeeper.Codec")
        if not isinstance(strict, bool):
            raise InvalidError(f"strict is {strict!r}; give True or False")
        self._key = key
        self.identity = (core, key)
        self._strict = strict
        self._codec = codec
        self._failures = Failures()
        delay = core.settings.ttl if lock_delay is None else lock_delay
        request = claim_request([key], wire.CLAIM_MODE_WORK, timeout, delay)
        request.fingerprint = checked_text("the fingerprint", fingerprint, 256)
        request.ttl_ms = to_ms("ttl", ttl, 0.001, KEPT_MAX)
        request.repeatable = not strict
        super().__init__(core, request, (request.ttl_ms + request.lock_delay_ms) / 1000, checked_max_hold(max_hold))

    def result_of(self, claim: Claim, value: object) -> Result:
        was_lost = claim.state == "lost"
        try:
            return Result(value, encode(value, self._codec), None, was_lost)
        except BaseException as error:
            return Result(value, DONE, error, was_lost)

    def succeed(self, claim: Claim, result: Result) -> Job[bool]:
        """Returns a job that stores the result, and says whether it was stored in time."""

        async def wait(storing: asyncio.Task[bool]) -> bool:
            await asyncio.wait([storing], timeout=_STORE_TIMEOUT)
            return storing.done() and storing.result()

        return Job(lambda: wait(spawn(self._store(claim, result.data))), fallback=lambda _: False)

    def report(self, claim: Claim, result: Result, is_stored: bool) -> Any:
        """Returns the result to the caller, or raises. Runs in the caller's thread, because it calls the codec."""
        done, value = f"the work for {self._key!r} is done", result.value
        if isinstance(result.problem, Exception):
            unstored = f"{done}, but its result can't be stored: {result.problem}"
            raise NoResultError(unstored, outcome="done", result=value)
        if result.problem:
            raise result.problem
        lost = f"{done}, but the lock is lost" + ("" if self._strict else ", so another caller may run it too")
        if result.was_lost and claim.hold and claim.hold.overdue:
            raise MaxHoldError(f"{lost}: {claim.hold.overdue}", outcome="done", result=value)
        if result.was_lost or not is_stored:
            raise LockLostError(lost, outcome="done", result=value)
        return self.decode(result.data)

    def settle(self, claim: Claim, data: str | None) -> asyncio.Future[Any]:
        """Ends the key's claim after the work's transaction. `data` is the result, or None after a rollback."""
        if data is None and not self._strict:
            claim.is_working = False
            return claim.confirm(claim.release_soon())

        async def wait(storing: asyncio.Task[bool]) -> None:
            await asyncio.wait([storing], timeout=_STORE_TIMEOUT)
            if data is not None and not (storing.done() and storing.result()):
                report_always(f"the work for {quoted(self._key)} is committed, but its result is not stored")

        return spawn(wait(spawn(self._store(claim, UNKNOWN if data is None else data))))

    def assert_same_work(self, other: Turn) -> None:
        """Compares fingerprints as the cluster would, for a result that is not stored yet."""
        own, others = self.request.fingerprint, other.request.fingerprint
        if own and others and own != others:
            raise RefusedError(f"CONFLICT: {quoted(self._key)} is in use with another fingerprint", code="CONFLICT")

    def fail(self, claim: Claim, error: BaseException) -> Job[object]:
        """Records a failure. The next caller may run the work only if this attempt counts as having had no effect."""
        is_unknown = self._failures.may_have_taken_effect(error) or (self._strict and not declares_not_done(error))
        raised_by_work(error)
        if isinstance(error, NotDoneError):
            error._has_left_once = True
        if is_unknown and isinstance(error, LockkeeperError):
            error.outcome = error._step_outcome = "unknown"

        def start() -> Coroutine[Any, Any, object] | asyncio.Future[Any]:
            if not (self._strict or is_unknown):
                claim.is_working = False
                return claim.confirm(claim.release_soon())
            timeout = self._core.settings.connect_timeout if self._strict else _STORE_TIMEOUT
            # Do not wait: the cluster marks a lost key as unknown.
            if self._strict and is_unknown and claim.state == "lost":
                timeout = 0
            return asyncio.wait([spawn(self._store(claim, UNKNOWN if is_unknown else None))], timeout=timeout)

        return Job(start, fallback=ignore)

    def decode(self, data: str) -> Any:
        return decode(self._key, data, self._codec)

    def _finish(self, data: str | None) -> wire.FinishRequest:
        request, finish = self.request, super()._finish(data)
        finish.ttl_ms, finish.repeatable, finish.fingerprint = request.ttl_ms, request.repeatable, request.fingerprint
        return finish
