import asyncio
import itertools
import secrets

from . import _wire_pb2 as wire
from ._background import Job, call_soon
from ._claim import Claim
from ._core import Core
from ._errors import LockkeeperError, RefusedError
from ._lease import now
from ._session import Session
from ._waiting import backoff, spawn


class BaseTurn:
    """One caller's claim on work whose outcome the cluster records under a random run number."""

    _session: Session
    """The session of the latest acquire."""

    def __init__(self, core: Core, request: wire.AcquireRequest, patience: float, max_hold: float = 0) -> None:
        """`patience` is how many seconds to keep trying to record an outcome."""
        request.run = 1 + secrets.randbelow(2**53 - 1)
        self._core, self.request, self._patience, self._max_hold = core, request, patience, max_hold
        self._begins_at_grant = request.mode == wire.CLAIM_MODE_SCHEDULE or not request.repeatable

    def take(self) -> Job[Claim | wire.AcquireResponse]:
        return Job(self._take, self._give_up)

    def begin(self, claim: Claim) -> None:
        """Begins the work, or raises if the claim has ended since the grant."""
        claim.enter_work()
        if claim.has_ended:
            call_soon(lambda: self._give_up(claim))
            raise claim.loss()

    async def _take(self) -> Claim | wire.AcquireResponse:
        """Acquires the claim.

        An acquire that fails here may still have been granted. For work that counts as begun at its grant, the
        cluster is then told that the work was not done.
        """
        self._session, is_reserved, failures = self._core.session(), False, itertools.count()
        try:
            while True:
                try:
                    got = await self._session.acquire(self.request, self._max_hold)
                except RefusedError as error:
                    # Ask again if the lost first reply was a stored result that has since expired.
                    if error.code != "STALE_REQUEST":
                        raise
                    await asyncio.sleep(backoff(next(failures)))
                    continue
                if isinstance(got, Claim) or not got.ask_again:
                    return got
                is_reserved = True
        except (LockkeeperError, asyncio.CancelledError) as error:
            is_refused = isinstance(error, LockkeeperError) and error.code and not is_reserved
            if self._begins_at_grant and self._session.is_open and not is_refused:
                spawn(self._record(self._finish(None)))
            raise

    def _give_up(self, got: Claim | wire.AcquireResponse) -> None:
        if isinstance(got, Claim) and self._begins_at_grant:
            spawn(self._store(got, None))
        elif isinstance(got, Claim):
            got.is_working = False
            got.release_soon()

    async def _store(self, claim: Claim, data: str | None) -> bool:
        claim.is_working = False
        return await self._free(claim, self._finish(data))

    async def _free(self, claim: Claim, finish: wire.FinishRequest) -> bool:
        if claim.is_inherited:
            return False
        claim.end("released", "it was released")
        is_held = claim.session.forget(claim)
        is_recorded = await self._record(finish, is_answered=True)
        if is_held and not is_recorded:
            claim.release_with(wire.ReleaseRequest())
        return is_recorded

    async def _record(self, finish: wire.FinishRequest, *, is_answered: bool = False) -> bool:
        """Records the outcome, retrying until the keeper is closed or `patience` runs out."""
        until, failures = now() + self._patience, itertools.count()
        while now() < until:
            try:
                session = self._core.session() if self._session.is_over() else self._session
                if session is not self._session and not is_answered:  # The old session's acquire may still arrive.
                    finish.after_session = self._session.id
                return (await session.requests.submit(wire.NumberedRequest(finish=finish)).reply()).finish.recorded
            except LockkeeperError as error:
                if self._core.is_closed or error.code in ("UNSUPPORTED", "INVALID"):
                    break
            await asyncio.sleep(backoff(next(failures)))
        return False

    def _finish(self, data: str | None) -> wire.FinishRequest:
        return wire.FinishRequest(key=self.request.names[0], run=self.request.run, result=data, not_done=data is None)
