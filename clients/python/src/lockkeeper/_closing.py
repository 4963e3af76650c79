"""Closes a session, and frees no name while work runs under it."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from . import _wire_pb2 as wire
from ._claim import Claim
from ._errors import ClosedError, UnavailableError
from ._hold import Claims
from ._lease import now
from ._reports import quoted, report
from ._scopes import Scope, running
from ._session_view import SessionView
from ._waiting import within

_WORK_TIMEOUT = 2
_REPLY_TIMEOUT = 2
# A session may have more claims than slots.
_RELEASES_MAX = 1024
_NAMES_REPORTED = 5


class Closing:
    """Lasts from the first close until the session has ended, which may be long after that call has returned."""

    def __init__(self, session: SessionView, claims: Claims) -> None:
        self._session, self._claims = session, claims
        self._work_ends_by = now() + _WORK_TIMEOUT
        self._idle: list[Claim] = []
        self._inner: dict[Claim, Scope] = {}
        """Has the bare handles that running work has taken, each with that work."""
        self._outer: list[Scope] = []
        self._progress = asyncio.Event()
        self._is_reported = False

    def begin(self, cause: ClosedError) -> None:
        requests, claims = self._session.requests, self._claims
        for claim in claims.all():
            claim.end_by_close()
        claims.check_limits()
        for request in list(requests.pending.values()):
            if request.acquires:
                requests.withdraw(request, cause)
        # Work announces itself before it checks its claim, so none can begin under these any more.
        self._sort([claim for claim in claims.all() if not claim.has_work])
        if len(self._idle) == len(claims.held):  # The end of the session frees them all at once.
            for claim in self._idle:
                if not claim.withdrawal:
                    claim.end("released", str(cause))
                    claims.remove(claim)

    def advance(self) -> bool:
        """Returns True if nothing is left but to end the session."""
        self._progress.set()
        while self._outer and not self._outer[-1].has_work:
            self._outer.pop()
        if self._inner and not self._outer:
            self._sort([claim for claim in self._inner if claim in self._claims.held])
        while self._idle and len(self._session.requests.pending) < _RELEASES_MAX:
            self._free(self._idle.pop())
        return self._is_drained() and not self._claims.held

    async def wait(self, own: set[Claim]) -> bool:
        """Returns True if work still runs. The caller is itself the work of the claims in `own`."""
        held = self._claims.held
        own = own | {claim for claim, work in self._inner.items() if work in own}
        await self._until(lambda: held <= own, self._work_ends_by)
        await self._until(lambda: bool(held) and self._is_drained(), now() + _REPLY_TIMEOUT)
        if not self._is_reported and (names := sorted({name for claim in held - own for name in claim.names})):
            self._is_reported = True
            more = f" and {len(names) - _NAMES_REPORTED} more" if len(names) > _NAMES_REPORTED else ""
            report(f"the keeper is closed, but keeps {quoted(*names[:_NAMES_REPORTED])}{more} until the work has ended")
        return not held <= set(self._idle)

    def _sort(self, bare: list[Claim]) -> None:
        chains = ((claim, running(claim.taken_in)) for claim in bare)
        self._inner = {claim: chain.scope for claim, chain in chains if chain and not chain.scope.is_inherited}
        self._outer = list(self._inner.values())
        self._idle += [claim for claim in bare if claim not in self._inner]

    def _free(self, claim: Claim) -> None:
        if not claim.withdrawal:
            claim.release_soon()
        elif self._claims.remove(claim):
            claim.end("released", "it was released")
            self._session.requests.submit(wire.NumberedRequest(finish=claim.withdrawal))

    def _is_drained(self) -> bool:
        """Releases must finish first, because they may carry a result or a cooldown."""
        return not (self._idle or self._session.requests.pending or self._claims.freeing)

    async def _until(self, is_reached: Callable[[], bool], deadline: float) -> None:
        while not self._session.is_over() and not is_reached() and now() < deadline:
            self._progress.clear()
            with suppress(UnavailableError):
                await within(deadline - now(), self._progress.wait())
