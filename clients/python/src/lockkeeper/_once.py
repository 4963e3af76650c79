from __future__ import annotations

import asyncio
import copy
import json
from collections.abc import Coroutine
from typing import Any

from . import _wire_pb2 as wire
from ._background import Job
from ._claim import Claim
from ._core import Core
from ._errors import (
    LockkeeperError,
    LockLostError,
    LockTimeoutError,
    NoResultError,
    RefusedError,
    may_have_taken_effect,
    raised_by_work,
)
from ._input import KEPT_MAX, Duration, checked_text, claim_request, to_ms
from ._lease import now
from ._waiting import backoff, spawn

# Markers stand for a result in all clients. They are not JSON, so that none mistakes them for one.
_DONE = "(done)"
_UNKNOWN = "(unknown)"
_RESULT_BYTES_MAX = 16_384
# A caller waits this long for its result to be stored. The keeper goes on trying after that.
_STORE_TIMEOUT = 60


class Turn:
    """One caller's claim on a key of `once`: `take` it, do the work, and then `succeed` or `fail`."""

    def __init__(
        self,
        core: Core,
        key: str,
        ttl: Duration,
        fingerprint: str,
        timeout: Duration | None,
        lock_delay: Duration | None,
        at_most_once: bool,
    ) -> None:
        self._core = core
        self._key = key
        self._ttl_ms = to_ms("ttl", ttl, 0.001, KEPT_MAX)  # The cluster would refuse it only after the work.
        self._at_most_once = at_most_once
        delay = core.settings.ttl if lock_delay is None else lock_delay
        self._request = claim_request([key], wire.CLAIM_MODE_ONCE, timeout, delay)
        self._request.fingerprint = checked_text("the fingerprint", fingerprint, 256)
        self._running: Claim | None = None

    def take(self) -> Job[Claim | wire.StoredResult]:
        return Job(self._take, self._give_up)

    def succeed(self, claim: Claim, result: object) -> Job[Any]:
        was_lost, problem = claim.state == "lost", None
        try:
            data = _encode(result)
        except Exception as error:
            data, problem = _DONE, error

        async def report(storing: asyncio.Task[bool]) -> Any:
            await asyncio.wait([storing], timeout=_STORE_TIMEOUT)
            done = f"the work for {self._key!r} is done"
            if problem:
                raise NoResultError(f"{done}, but its result can't be stored: {problem}", outcome="done", result=result)
            if was_lost or not (storing.done() and storing.result()):
                message = f"{done}, but the lock is lost, so another caller may run it too"
                raise LockLostError(message, outcome="done", result=result)
            return self.decode(data)

        return Job(lambda: report(spawn(self._store(claim, data))))

    def fail(self, claim: Claim, error: BaseException) -> Job[object]:
        """Lets the next caller run the work, unless it may have taken effect."""
        # Work that was cancelled or interrupted may have sent a request whose reply it has not seen.
        is_unknown = may_have_taken_effect(error) or (self._at_most_once and not isinstance(error, Exception))
        raised_by_work(error)

        def start() -> Coroutine[Any, Any, object]:
            if claim.is_inherited:
                return claim.confirm(None)
            if is_unknown:
                return asyncio.wait([spawn(self._store(claim, _UNKNOWN))], timeout=_STORE_TIMEOUT)
            self._unmark()
            return claim.confirm(claim.release_soon())

        return Job(start)

    def decode(self, data: str) -> Any:
        if data == _UNKNOWN:
            raise self._unknown()
        try:
            return json.loads(data or "null")  # TypeScript stores undefined as "".
        except ValueError:
            message = f"the work for {self._key!r} is done, but its result could not be stored; do not repeat it"
            raise NoResultError(message, outcome="done") from None

    def _unknown(self) -> NoResultError:
        message = f"the work for {self._key!r} was started; check whether it took effect before you use a new key"
        return NoResultError(message, outcome="unknown")

    async def _take(self) -> Claim | wire.StoredResult:
        try:
            got = await self._acquire(data="(running)")  # At feature level 1, this reserves the room for a marker.
        except RefusedError as error:
            if error.code != "LIMIT":
                raise
            got = await self._acquire(lock_delay_ms=0)  # A result that is already stored needs no room.
            if isinstance(got, Claim):
                got.release_soon()
                raise
        if isinstance(got, Claim) and self._at_most_once:
            try:
                await self._mark_running()
                got.assert_held()
            except (LockkeeperError, asyncio.CancelledError):
                self._give_up(got)
                raise
        return got

    async def _acquire(self, **changes: object) -> Claim | wire.StoredResult:
        request = copy.deepcopy(self._request)
        for field, value in changes.items():
            setattr(request, field, value)
        while True:
            try:
                return await self._core.session().acquire(request)
            except RefusedError as error:
                # The request is stale if its reply, a stored result, was lost and has expired since.
                if error.code != "STALE_REQUEST":
                    raise

    async def _mark_running(self) -> None:
        """Holds a second lock during the work.

        A lost holder leaves it in cooldown, which shows the next one that the work was started. The key itself
        stays free, so the lost holder can still store its result.
        """
        request = wire.AcquireRequest(names=[f"{self._key}#running"], if_available=True, lock_delay_ms=self._ttl_ms)
        try:
            self._running = await self._core.acquire(request)
        except LockTimeoutError:
            raise self._unknown() from None
        self._running.cooldown_on_close_ms = self._ttl_ms  # A session that is closed leaves no lock delay.

    def _unmark(self) -> None:
        if self._running:
            self._running.release_soon()

    def _give_up(self, got: Claim | wire.StoredResult) -> None:
        self._unmark()
        if isinstance(got, Claim):
            got.release_soon()

    async def _store(self, claim: Claim, data: str) -> bool:
        if claim.is_inherited:
            return False
        is_stored = await self._keep_storing(claim, data)
        if is_stored or not self._core.is_closed:  # Otherwise the closing leaves the mark in cooldown.
            self._unmark()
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
                await self._release_with(claim, data)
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

    async def _release_with(self, claim: Claim, data: str) -> None:
        """Stores `data`, or a marker if the cluster has no room for it."""
        try:
            await claim.release_with(wire.ReleaseRequest(result=data, result_ttl_ms=self._ttl_ms)).reply()
        except RefusedError as error:
            if error.code != "LIMIT":
                raise
            free_reservation = wire.UpdateRequest(token=claim.token)
            claim.session.requests.submit(wire.NumberedRequest(update=free_reservation))
            marker = data if data == _UNKNOWN else _DONE
            await claim.release_with(wire.ReleaseRequest(result=marker, result_ttl_ms=self._ttl_ms)).reply()


def _encode(result: object) -> str:
    text = json.dumps(result, ensure_ascii=False, allow_nan=False, separators=(",", ":"))
    # The cluster takes U+FFFD and lone surrogates for broken text, and JSON has another way to write them.
    data = text.replace("\ufffd", "\\ufffd").encode(errors="backslashreplace")
    if len(data) > _RESULT_BYTES_MAX:
        raise ValueError(f"it has {len(data)} bytes, and {_RESULT_BYTES_MAX} fit; return less, such as an id")
    return data.decode()
