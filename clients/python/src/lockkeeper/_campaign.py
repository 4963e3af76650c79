import asyncio
import itertools
import logging

from . import _wire_pb2 as wire
from ._background import Job, StalledError
from ._claim import Claim
from ._core import Core
from ._errors import LockLostError, UnavailableError, log
from ._reports import Cadence, log_soon, quoted, report, report_always
from ._waiting import backoff


class Campaign:
    """Wins each term for `lead` and `stay`, and reports losses between terms."""

    def __init__(self, core: Core, request: wire.AcquireRequest, max_hold: float) -> None:
        self._core, self._request, self._max_hold = core, request, max_hold
        self._name = request.names[0]
        is_member = request.mode == wire.CLAIM_MODE_MEMBER
        self._subject = "the membership of" if is_member else "the campaign for"
        self._again = "rejoining" if is_member else "campaigning again for"
        self._stalls = Cadence(core.settings.ttl)
        self._losses = itertools.count()

    def win(self) -> Job[Claim]:
        """Returns a job that acquires the claim, and retries through outages of any length."""
        return Job(self._win, Claim.release_soon)

    def stalled(self, error: StalledError) -> None:
        if self._stalls.is_due():
            report(self._keeps_failing(error))

    def lost(self, term: Claim, error: BaseException | None) -> float:
        """Logs a lost term and the work's error, and returns the seconds to pause."""
        if error is None or isinstance(error, LockLostError):
            log.warning("%s %r: %r", self._again, self._name, error or term.loss())
        else:
            log.warning("%s %r: %r, after %r", self._again, self._name, error, term.loss())
        return backoff(next(self._losses))

    async def _win(self) -> Claim:
        failures, cadence = 0, Cadence(self._core.settings.ttl)
        while True:
            try:
                return await self._core.acquire(self._request, self._max_hold, is_candidate=True)
            except (UnavailableError, LockLostError) as error:
                if failures == 0:
                    log_soon(logging.WARNING, "%s %r: %s", self._again, self._name, error)
                elif cadence.is_due():
                    report_always(self._keeps_failing(error))
            await asyncio.sleep(backoff(failures))
            failures += 1

    def _keeps_failing(self, error: Exception) -> str:
        return f"{self._subject} {quoted(self._name)} keeps failing: {error}"
