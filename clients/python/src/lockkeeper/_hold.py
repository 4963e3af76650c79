"""Tracks a session's claims by token, and enforces their maximum holds."""

import asyncio
import itertools
import math
from typing import Any

from . import _wire_pb2 as wire
from ._claim import Claim, Hold
from ._errors import LockkeeperError, MaxHoldError
from ._input import KEPT_MAX
from ._reports import quoted, report
from ._session_view import SessionView
from ._waiting import backoff, spawn


class Claims:
    """The claims that a session has not released. Only the background thread changes them."""

    def __init__(self, session: SessionView) -> None:
        self._session = session
        self.held: set[Claim] = set()
        self._plain: dict[int, Claim] = {}
        self._holds: dict[int, Hold] = {}
        self.freeing: dict[Hold, asyncio.Task[None]] = {}
        """The overdue holds whose release the cluster has not yet confirmed."""
        self._freeing_by_owner: dict[str, set[Hold]] = {}

    def all(self) -> list[Claim]:
        """Returns a copy, so any thread may call this."""
        return list(self.held.copy())

    def of(self, token: int) -> tuple[Claim, ...]:
        if hold := self._holds.get(token):
            return tuple(hold.claims)
        return (self._plain[token],) if token in self._plain else ()

    def add(self, claim: Claim) -> None:
        if not (claim.owner or claim.max_hold or claim.token in self._holds):
            self._plain[claim.token] = claim
            self.held.add(claim)
        elif (hold := self._hold_of(claim)) in self.freeing:
            claim.end_overdue()
        else:
            hold.add(claim)
            self.held.add(claim)

    def expect_share(self, kept: Claim) -> None:
        """Prepares for another local claim with this token, which the cluster will not know of."""
        hold = kept.hold or self._hold_of(kept)
        if self._plain.pop(kept.token, None):
            hold.add(kept)
        hold.shares += 1

    def _hold_of(self, claim: Claim) -> Hold:
        claim.hold = self._holds.get(claim.token) or self._holds.setdefault(claim.token, Hold(claim, self.enforce))
        return claim.hold

    def remove(self, claim: Claim) -> bool:
        """Returns True if the caller must release the claim, and False if it was released or lost before."""
        if hold := claim.hold:
            self.enforce(hold)
            hold.remove(claim)
        else:
            self._plain.pop(claim.token, None)
        was_held = claim in self.held
        self.held.discard(claim)
        return was_held

    def clear(self) -> None:
        self.held.clear()
        self._plain.clear()
        for hold in self._holds.values():
            hold.clear()

    def release_unclaimed(self, token: int) -> None:
        if self._holds.get(token) not in self.freeing:
            self._session.requests.submit(wire.NumberedRequest(release=wire.ReleaseRequest(token=token)), token)

    def ahead_of(self, message: wire.NumberedRequest) -> list[asyncio.Future[Any]]:
        """Returns the releases of the owner's overdue holds. An acquire that overtook one could reenter it or
        deadlock.
        """
        owner = self.freeing and message.acquire.owner
        return [self.freeing[hold] for hold in self._freeing_by_owner.get(owner, ())] if owner else []

    def check_limits(self) -> float:
        """Ends the overdue holds, and returns when the next maximum hold expires."""
        holds = list(self._holds.values())
        for hold in holds:
            self.enforce(hold)
        return min((hold.limit_at() for hold in holds), default=math.inf)

    def forget_idle(self) -> None:
        """Drops holds that have been idle since the last call. Until then, a reentrant grant may join them."""
        for token, hold in list(self._holds.items()):
            is_idle = not hold.claims and not self._session.requests.about(token) and hold not in self.freeing
            if is_idle and hold.was_idle:
                del self._holds[token]
            hold.was_idle = is_idle

    def enforce(self, hold: Hold) -> None:
        if hold.claims and hold.is_overdue():
            report(f"{quoted(*hold.names)} was lost: {hold.overdue}")
            self._end(hold)

    def _end(self, hold: Hold) -> None:
        for claim in hold.claims:
            claim.end_overdue()
            self.held.discard(claim)
        hold.clear()
        self.freeing[hold] = spawn(self._free(hold))
        self._freeing_by_owner.setdefault(hold.owner, set()).add(hold)

    async def _free(self, hold: Hold) -> None:
        """Releases an overdue hold once its other requests end, as only the last release starts a cooldown."""
        session, rounds = self._session, itertools.count()
        while hold.owner and (others := hold.changes()):
            for request in others:
                if request.acquires:
                    loss = MaxHoldError(f"{quoted(*hold.names)} is no longer held: {hold.overdue}")
                    session.requests.withdraw(request, loss)
            await asyncio.sleep(backoff(next(rounds)))
        cooldown_ms = min(math.ceil(session.lease.margin * 1000) + hold.lock_delay_ms, KEPT_MAX * 1000)
        if not await self._release(hold, cooldown_ms):
            await asyncio.sleep(cooldown_ms / 1000)  # The cooldown was refused, so hold the claim instead.
            await self._release(hold, 0)
        del self.freeing[hold]
        self._freeing_by_owner[hold.owner].remove(hold)
        if not self._freeing_by_owner[hold.owner]:
            del self._freeing_by_owner[hold.owner]
        session.close_if_drained()

    async def _release(self, hold: Hold, cooldown_ms: int) -> bool:
        """Returns False if the cluster refused the release, so that the claim is still held."""
        release = wire.ReleaseRequest(token=hold.token, cooldown_ms=cooldown_ms)
        try:
            while True:
                await self._session.requests.submit(wire.NumberedRequest(release=release)).reply()
                if not hold.owner:  # Only a claim with an owner can be held more than once.
                    return True
        except LockkeeperError as error:
            return error.code == "NOT_HELD" or self._session.is_over()
