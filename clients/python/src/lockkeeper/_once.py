from __future__ import annotations

import asyncio
import copy
import itertools
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any

from . import _wire_pb2 as wire
from ._background import Job, call_soon, ignore
from ._claim import Claim
from ._core import Core
from ._errors import (
    InvalidError,
    LockkeeperError,
    LockLostError,
    LockTimeoutError,
    MaxHoldError,
    NoResultError,
    NotDoneError,
    RefusedError,
)
from ._failures import Failures, declares_not_done, raised_by_work
from ._input import KEPT_MAX, Duration, checked_max_hold, checked_text, claim_request, to_ms
from ._lease import now
from ._results import DONE, UNKNOWN, Codec, decode, encode
from ._waiting import backoff, spawn

# A caller waits this long for its result to be stored. The keeper goes on trying after that.
_STORE_TIMEOUT = 60
# This is the fingerprint of the names under which "lockkeeper settle" stores what an operator has found out.
_SETTLEMENT = "(settlement)"


class Turn:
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
        self._core = core
        self._key = key
        self._ttl_ms = to_ms("ttl", ttl, 0.001, KEPT_MAX)  # The cluster would refuse it only after the work.
        self._strict = strict
        self._codec = codec
        self._max_hold = checked_max_hold(max_hold)
        self._failures = Failures()
        delay = core.settings.ttl if lock_delay is None else lock_delay
        self._request = claim_request([key], wire.CLAIM_MODE_ONCE, timeout, delay)
        self._request.fingerprint = self._fingerprint = checked_text("the fingerprint", fingerprint, 256)
        self._running: Claim | None = None
        self._rerun_of = 0
        """The token of the key's marker, if an operator has let the work run again."""

    def take(self) -> Job[Claim | wire.StoredResult]:
        return Job(self._take, self._give_up)

    def begin(self, claim: Claim) -> None:
        """The caller may have been held up since the grant."""
        claim.is_working = True
        if claim.has_ended:
            claim.is_working = False
            call_soon(lambda: self._give_up(claim))
            raise claim.loss()
        if claim.hold:
            claim.hold.mark = self._running

    def succeed(self, claim: Claim, result: object) -> Job[Callable[[], Any]]:
        """The job returns a function that reports the result, so that the codec runs in the caller's thread."""
        claim.is_working = False
        was_lost, problem = claim.state == "lost", None
        try:
            data = encode(result, self._codec)
        except BaseException as error:
            data, problem = DONE, error

        def report(is_stored: bool) -> Any:
            done = f"the work for {self._key!r} is done"
            if isinstance(problem, Exception):
                raise NoResultError(f"{done}, but its result can't be stored: {problem}", outcome="done", result=result)
            if problem:
                raise problem
            if was_lost and claim.hold and claim.hold.overdue:
                message = f"{done}, but the lock is lost, so another caller may run it too: {claim.hold.overdue}"
                raise MaxHoldError(message, outcome="done", result=result)
            if was_lost or not is_stored:
                message = f"{done}, but the lock is lost, so another caller may run it too"
                raise LockLostError(message, outcome="done", result=result)
            return self.decode(data)

        async def wait(storing: asyncio.Task[bool]) -> Callable[[], Any]:
            await asyncio.wait([storing], timeout=_STORE_TIMEOUT)
            return partial(report, storing.done() and storing.result())

        return Job(lambda: wait(spawn(self._store(claim, data))), fallback=lambda _: partial(report, False))

    def fail(self, claim: Claim, error: BaseException) -> Job[object]:
        """Lets the next caller run the work, unless it may have taken effect."""
        claim.is_working = False
        is_unknown = self._failures.may_have_taken_effect(error) or (self._strict and not declares_not_done(error))
        raised_by_work(error)
        if isinstance(error, NotDoneError):
            error._has_left_once = True
        if is_unknown and isinstance(error, LockkeeperError):
            error.outcome = error._step_outcome = "unknown"

        def start() -> Coroutine[Any, Any, object]:
            if is_unknown:
                # After a loss, this can take as long as the outage. The running mark keeps others out meanwhile.
                timeout = 0 if self._running and claim.state == "lost" else _STORE_TIMEOUT
                return asyncio.wait([spawn(self._store(claim, UNKNOWN))], timeout=timeout)
            self._give_up(claim)
            return self._released(claim)

        return Job(start, fallback=ignore)

    def decode(self, data: str) -> Any:
        return decode(self._key, data, self._codec)

    async def _take(self) -> Claim | wire.StoredResult:
        got = await self._reserve()
        if not isinstance(got, Claim) and got.data == UNKNOWN:
            if not await self._look_up(f"{self._key}#not-done-{got.token}"):
                return await self._settled()
            self._rerun_of = got.token
            self._request.names[0], self._request.fingerprint = f"{self._key}#settled", _SETTLEMENT
            got = await self._reserve()
        if not isinstance(got, Claim) or not (self._strict or self._rerun_of):
            return got
        try:
            if await self._mark_running() and not await self._has_marker_expired():
                got.assert_held()
                return got
        except (LockkeeperError, asyncio.CancelledError):
            self._give_up(got)
            raise
        self._give_up(got)
        return await self._settled()

    async def _has_marker_expired(self) -> bool:
        """If it has, another caller may have run the work."""
        if not self._rerun_of:
            return False
        marker = await self._look_up(self._key, self._fingerprint)
        return marker is None or marker.token != self._rerun_of

    async def _settled(self) -> wire.StoredResult:
        return await self._look_up(f"{self._key}#settled") or wire.StoredResult(data=UNKNOWN)

    async def _look_up(self, name: str, fingerprint: str = _SETTLEMENT) -> wire.StoredResult | None:
        """Needs no permission to read. After a failure it finds nothing, so the outcome stays unknown."""
        request = wire.AcquireRequest(
            names=[name], mode=wire.CLAIM_MODE_ONCE, fingerprint=fingerprint, if_available=True
        )
        with suppress(LockkeeperError):
            got = await self._core.session().acquire(request)
            if not isinstance(got, Claim):
                return got
            await got.confirm(got.release_soon())
        return None

    async def _reserve(self) -> Claim | wire.StoredResult:
        try:
            # The data shows the node that this is work, and not a look-up.
            got = await self._acquire(self._max_hold, data="(running)")
        except RefusedError as error:
            if error.code != "LIMIT":
                raise
            got = await self._acquire(lock_delay_ms=0)  # A result that is already stored needs no room.
            if isinstance(got, Claim):
                got.release_soon()
                raise
        return got

    async def _acquire(self, max_hold: float = 0, /, **changes: object) -> Claim | wire.StoredResult:
        request = copy.deepcopy(self._request)
        for field, value in changes.items():
            setattr(request, field, value)
        failures = itertools.count()
        while True:
            try:
                return await self._core.session().acquire(request, max_hold)
            except RefusedError as error:
                # The request is stale if its reply, a stored result, was lost and has expired since.
                if error.code != "STALE_REQUEST":
                    raise
            await asyncio.sleep(backoff(next(failures)))

    async def _mark_running(self) -> bool:
        """Holds a second lock during the work.

        A lost holder leaves it in cooldown, which shows the next one that the work was started. The key itself
        stays free, so the lost holder can still store its result.
        """
        request = wire.AcquireRequest(names=[f"{self._key}#running"], if_available=True, lock_delay_ms=self._ttl_ms)
        try:
            self._running = await self._core.acquire(request)
        except LockTimeoutError:
            return False
        self._running.cooldown_on_close_ms = self._ttl_ms  # A session that is closed leaves no lock delay.
        return True

    def _unmark(self) -> None:
        if self._running:
            self._running.release_soon()

    def _give_up(self, got: Claim | wire.StoredResult) -> None:
        self._unmark()
        if isinstance(got, Claim):
            got.release_soon()

    async def _released(self, claim: Claim) -> None:
        """Waits for the release of the mark too, because the process may exit or be frozen next."""
        for each in filter(None, (self._running, claim)):
            await each.confirm(each.release)

    async def _store(self, claim: Claim, data: str) -> bool:
        if claim.is_inherited:
            return False
        if self._rerun_of and self._running:
            # The cooldown outlasts the key's marker, and unlike a second marker it can be settled again.
            self._running.release_with(wire.ReleaseRequest(cooldown_ms=self._ttl_ms))
            if data == UNKNOWN:
                await claim.confirm(claim.release_soon())
                return True
        is_stored = await self._keep_storing(claim, data)
        if is_stored or not self._core.is_closed:  # Otherwise the closing leaves the mark in cooldown.
            self._unmark()
            await self._released(claim)
        return is_stored

    async def _keep_storing(self, claim: Claim | None, data: str) -> bool:
        """Keeps trying until the keeper is closed or the result would have expired.

        If the claim is lost, this queues again ahead of all callers, whom the lock delay keeps out meanwhile.
        """
        until = now() + (self._ttl_ms + self._request.lock_delay_ms) / 1000
        tokens: set[int] = set()
        failures = 0
        while failures == 0 or (now() < until and not self._core.is_closed):
            try:
                got = claim or await self._acquire(priority=255, wait_ms=0, if_available=False)
                if not isinstance(got, Claim):
                    return got.token in tokens  # It is one of ours if only the reply to the release was lost.
                claim = got
                tokens.add(claim.token)
                await claim.release_with(wire.ReleaseRequest(result=data, result_ttl_ms=self._ttl_ms)).reply()
                return True
            except LockkeeperError as error:
                if error.code == "CONFLICT":
                    break
                if error.code in ("", "NOT_HELD"):
                    claim = None
            await asyncio.sleep(backoff(failures))
            failures += 1
        if claim:
            claim.release_with(wire.ReleaseRequest())
        return False
