"""Closes a session without freeing any lock, permit or leadership that the program still holds."""

import asyncio
from collections.abc import Callable, Iterable
from contextlib import suppress

from . import _wire_pb2 as wire
from ._background import call_soon
from ._claim import Claim
from ._errors import ClosedError, UnavailableError
from ._hold import Claims
from ._lease import now
from ._reports import quoted, report, report_always, write_soon
from ._session_view import SessionView
from ._waiting import within

_WAIT_TIMEOUT = 2
_REPLY_TIMEOUT = 2
_REPORT_TIMEOUT = 1
# How many seconds a closed keeper keeps renewing an unreleased handle that has no running work.
_KEPT_MAX = 300
# Limits the releases in flight, because a session may have more claims than request slots.
_RELEASES_MAX = 1024
_NAMES_REPORTED = 5


class Closing:
    """The state from the first `close` until the session ends, which may be long after that call returns."""

    def __init__(self, session: SessionView, claims: Claims) -> None:
        self._session, self._claims = session, claims
        self._wait_ends_by = now() + _WAIT_TIMEOUT
        self._keeps_until = now() + _KEPT_MAX
        self._members = [claim for claim in claims.held if claim.kind[0] == wire.CLAIM_MODE_MEMBER]
        self._progress = asyncio.Event()
        self._is_reported = False

    def begin(self, cause: ClosedError) -> None:
        for claim in self._claims.all():
            claim.end_by_close()
        self._claims.check_limits()
        for request in list(self._session.requests.pending.values()):
            if request.acquires:
                self._session.requests.withdraw(request, cause)

    def free_all(self) -> None:
        """Forgets all claims without releasing each, because the end of the session frees them all at once."""
        self._members.clear()
        for claim in self._claims.all():
            claim.end("released", "the keeper is closed")
            self._claims.remove(claim)

    def advance(self) -> bool:
        """Releases another batch of memberships. Returns True if nothing is held or pending, so the session can end."""
        self._progress.set()
        while self._members and len(self._session.requests.pending) < _RELEASES_MAX:
            self._members.pop().release_soon()
        return self._is_drained() and not self._claims.held

    async def wait(self, own: set[Claim]) -> bool:
        """Waits for holders to release, except the caller, whose claims are `own`. Returns True if a name is still
        held.
        """
        held = self._claims.held
        await self._until(lambda: held <= own, self._wait_ends_by)
        await self._until(lambda: bool(held) and self._is_drained(), now() + _REPLY_TIMEOUT)
        if not self._is_reported and (kept := held - own - set(self._members)):
            self._is_reported = True
            if names := _listed(claim for claim in kept if claim.has_work):
                report(f"the keeper is closed, but keeps {names} until the work has ended")
            if names := _listed(claim for claim in kept if not claim.has_work):
                remedy = "release each lock before the close"
                report_always(f"the keeper is closed, but keeps {names} for up to five minutes; {remedy}")
                await _until_written()
        return not held <= set(self._members)

    def give_up(self) -> str | None:
        """Returns a reason if the renewals must stop. The session then expires as after a crash."""
        held = self._claims.held
        if now() < self._keeps_until or not held or not self._is_drained() or any(each.has_work for each in held):
            return None
        return f"{_listed(held)} was not released within five minutes of the close"

    def _is_drained(self) -> bool:
        """True if no release is pending. Releases may carry a result or a cooldown, so the close waits for them."""
        return not (self._members or self._session.requests.pending or self._claims.freeing)

    async def _until(self, is_reached: Callable[[], bool], deadline: float) -> None:
        while not self._session.is_over() and not is_reached() and now() < deadline:
            self._progress.clear()
            with suppress(UnavailableError):
                await within(deadline - now(), self._progress.wait())


async def _until_written() -> None:
    """Waits until the queued log lines are written, because the process may exit right after the close."""
    written = asyncio.Event()
    write_soon(lambda: call_soon(written.set))
    with suppress(UnavailableError):
        await within(_REPORT_TIMEOUT, written.wait())


def _listed(claims: Iterable[Claim]) -> str:
    names = sorted({name for claim in claims for name in claim.names})
    more = f" and {len(names) - _NAMES_REPORTED} more" if len(names) > _NAMES_REPORTED else ""
    return quoted(*names[:_NAMES_REPORTED]) + more
