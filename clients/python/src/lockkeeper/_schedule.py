"""Offers to run a scheduled job, and records each run. The cluster decides when a run is due, and on which host."""

import asyncio
import copy
import traceback
from datetime import UTC, datetime
from typing import Protocol

from . import _wire_pb2 as wire
from ._background import Job, call_soon
from ._claim import Claim
from ._core import Core
from ._errors import (
    InvalidError,
    LockkeeperError,
    LockLostError,
    MaxHoldError,
    NoResultError,
    ScheduleMissedError,
    UnavailableError,
    log,
)
from ._failures import Failures, declares_not_done, raised_by_work
from ._input import DAY, KEPT_MAX, Duration, to_ms
from ._reports import duration, quoted
from ._turn import BaseTurn
from ._waiting import backoff, spawn

_MESSAGE_LENGTH_MAX = 200
# The pause after a failed offer is split into steps, so that a close can cut it short.
_PAUSE_STEPS = 10
# The background thread polls the `stop` event at this interval, because it can't wait on every kind of event.
_STOP_POLL = 0.1


class Event(Protocol):
    """An event of `threading`, `asyncio` or a similar library."""

    def is_set(self) -> bool: ...


def due_of(due_ms: int) -> datetime | None:
    return datetime.fromtimestamp(due_ms / 1000, UTC) if due_ms else None


class Host:
    def __init__(self, core: Core, request: wire.AcquireRequest, at_most: Duration | None, stop: Event | None) -> None:
        if stop is not None and not callable(getattr(stop, "is_set", None)):
            raise InvalidError(f"stop is {stop!r}; give an event, such as threading.Event()")
        self.stop = stop
        self.core, self.request, self.name = core, request, quoted(*request.names)
        self.at_most = None if at_most is None else to_ms("at_most", at_most, 0.001, KEPT_MAX) / 1000
        self.failures = 0
        self.recording: asyncio.Task[bool] | None = None

    @property
    def is_stopped(self) -> bool:
        return self.stop is not None and self.stop.is_set()

    def log(self, error: Exception) -> None:
        log.error("the schedule %s: %s", self.name, error, exc_info=error if error.__traceback__ else None)


class Offer(BaseTurn):
    """One offer to run the job: `take` a run, `begin` its work, and `end` it."""

    def __init__(self, host: Host) -> None:
        super().__init__(host.core, copy.copy(host.request), DAY)
        self._host = host
        self._failures = Failures()
        self._limit: asyncio.TimerHandle | None = None
        self._overrun: asyncio.Task[bool] | None = None

    def take_unless_stopped(self) -> Job[Claim | wire.AcquireResponse | None]:
        return Job(self._take_unless_stopped, self._give_back)

    def claim_of(self, got: Claim | wire.AcquireResponse | None) -> Claim | None:
        """Begins the run, or raises the cluster's report as an error. Returns None if the host is stopped."""
        if got is None or (isinstance(got, Claim) and self._host.is_stopped):
            call_soon(lambda: self._give_back(got))
            return None
        if isinstance(got, Claim):
            self.begin(got)
            if at_most := self._host.at_most:
                call_soon(lambda: self._set_limit(got, at_most))
            return got
        report, due = got.report, due_of(got.report.due_ms)
        run = f"the run of {self._host.name}" + (f" at {due:%Y-%m-%dT%H:%M:%SZ}" if due else "")
        if report.kind == wire.SCHEDULE_REPORT_KIND_INTERRUPTED:
            raise NoResultError(f"{run} was interrupted: {report.message}", outcome="unknown")
        is_skipped = report.kind == wire.SCHEDULE_REPORT_KIND_SKIPPED
        missed = ScheduleMissedError(f"{run} {'was skipped' if is_skipped else 'cannot start'}: {report.message}")
        missed.due = due if is_skipped else None
        raise missed

    def end(
        self, claim: Claim, error: BaseException | None, *, is_stopped: bool = False
    ) -> Job[LockkeeperError | None]:
        """Returns a job that records the outcome. Its result is any further error to report, or None."""
        has_given_up, was_lost = is_stopped or claim.is_taken_away or self._core.is_closed, claim.state == "lost"
        raised_by_work(error)
        finish: wire.FinishRequest | None = self._finish("")
        if error is not None and not has_given_up:
            finish = self._failed("".join(traceback.format_exception_only(error)))
        elif error is not None:
            has_done_nothing = declares_not_done(error) and not self._failures.may_have_taken_effect(error)
            finish = self._finish(None) if self.request.repeatable or has_done_nothing else None

        def problem(is_recorded: bool) -> LockkeeperError | None:
            run, loss = f"the run of {self._host.name}", claim.loss() if was_lost or self._overrun else None
            if loss and error is None:
                return type(loss)(f"{run} is done, but {loss}", outcome="done")
            if loss:
                return None if isinstance(error, LockLostError) else claim.loss("unknown")
            if error is None and not is_recorded:
                return UnavailableError(f"{run} is done, but the cluster has not recorded that", outcome="done")
            return None

        async def wait(recording: asyncio.Future[bool]) -> LockkeeperError | None:
            await asyncio.wait([recording], timeout=self._core.settings.connect_timeout)
            return problem(recording.done() and bool(recording.result()))

        return Job(lambda: wait(self._end(claim, finish)), fallback=lambda _: problem(False))

    def _give_back(self, got: Claim | wire.AcquireResponse | None) -> None:
        if got is not None:
            self._give_up(got)

    async def _take_unless_stopped(self) -> Claim | wire.AcquireResponse | None:
        if self._host.stop is None:
            return await self._take()
        taking = spawn(self._take())
        try:
            while not taking.done() and not self._host.is_stopped:
                await asyncio.wait([taking], timeout=_STOP_POLL)
            taking.cancel()
            # Wait, so that the offer's withdrawal starts before the caller can close the keeper.
            await asyncio.wait([taking])
        except asyncio.CancelledError:
            if not taking.cancel() and not taking.cancelled() and taking.exception() is None:
                self._give_up(taking.result())
            raise
        return None if taking.cancelled() else taking.result()

    async def _take(self) -> Claim | wire.AcquireResponse:
        host = self._host
        for _ in range(_PAUSE_STEPS):
            if host.failures and not self._core.is_closed:
                await asyncio.sleep(backoff(host.failures - 1))
        host.failures += 1
        # Wait until the last run is recorded, or the cluster could grant that run again.
        while host.recording and not host.recording.done() and not self._core.is_closed:
            if not (await asyncio.wait([host.recording], timeout=self._core.settings.connect_timeout))[0]:
                raise UnavailableError(
                    f"{host.name} waits until its last run is recorded; {self._core.route.describe()}"
                )
        got = await super()._take()
        host.failures = 0
        return got

    def _set_limit(self, claim: Claim, at_most: float) -> None:
        def overrun() -> None:
            reason = f"the run has taken longer than its limit of {duration(at_most)}"
            claim.end("lost", reason, error=MaxHoldError)
            self._overrun = self._host.recording = spawn(self._free(claim, self._failed(reason)))

        self._limit = asyncio.get_running_loop().call_later(at_most, overrun)

    def _end(self, claim: Claim, finish: wire.FinishRequest | None) -> asyncio.Future[bool]:
        claim.is_working = False
        if self._limit:
            self._limit.cancel()
        self._host.recording = self._overrun or spawn(self._free(claim, finish) if finish else _interrupt(claim))
        return self._host.recording

    def _failed(self, message: str) -> wire.FinishRequest:
        """Truncates the message, and replaces U+FFFD, which the cluster rejects as broken text."""
        finish = self._finish(
            message.strip()[:_MESSAGE_LENGTH_MAX].encode(errors="replace").decode().replace("\ufffd", "?")
        )
        finish.failed = True
        return finish


async def _interrupt(claim: Claim) -> bool:
    """Releases the run without an outcome, so that it counts as interrupted."""
    await claim.confirm(claim.release_soon())
    return True
