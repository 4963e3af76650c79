import asyncio
import os
from collections.abc import Coroutine
from typing import Any

from . import _wire_pb2 as wire
from ._background import Job, change, ignore
from ._caller import caller, is_in_signal_handler
from ._claim import Claim
from ._errors import ClosedError
from ._exit import unclosed
from ._route import Route
from ._scopes import scopes
from ._session import Session
from ._settings import Settings
from ._threads import note_main_hub
from ._waiting import spawn


class Core:
    """The core that the blocking and asyncio keepers share. Any thread may call a method that returns a `Job`."""

    def __init__(self, settings: Settings) -> None:
        note_main_hub()
        self.settings = settings
        self.route = Route(settings)
        self.is_closed = False
        # Sessions by process id, so that a forked child leaves its parent's session alone.
        self._sessions: dict[int, Session] = {}

    def session(self) -> Session:
        if self.is_closed:
            raise ClosedError("the keeper is closed")
        session = self._sessions.get(os.getpid())
        if session is None or session.is_over():
            session = self._sessions[os.getpid()] = Session(self.settings, self.route)
            unclosed().add(self)
        return session

    def connect(self) -> Job[None]:
        async def attached() -> None:
            await self.session().connection()

        return Job(attached)

    def hold(self, request: wire.AcquireRequest, max_hold: float = 0, *, is_candidate: bool = False) -> Job[Claim]:
        return Job(lambda: self.acquire(request, max_hold, is_candidate=is_candidate), Claim.release_soon)

    async def acquire(self, request: wire.AcquireRequest, max_hold: float = 0, *, is_candidate: bool = False) -> Claim:
        claim = await self.session().acquire(request, max_hold, is_candidate=is_candidate)
        assert isinstance(claim, Claim), "only `once` and `schedule` get a reply without a token"
        return claim

    def hold_any(self, request: wire.AcquireAnyRequest, max_hold: float) -> Job[list[Claim]]:
        async def acquire() -> list[Claim]:
            return await self.session().acquire_any(request, max_hold)

        return Job(acquire, lambda claims: [claim.release_soon() for claim in claims])

    def share(self, kept: Claim, names: list[str], max_hold: float) -> Job[Claim]:
        async def share() -> Claim:
            return self.session().share(kept, names, max_hold)

        return Job(share, Claim.release_soon)

    def resize(self, request: wire.ResizeRequest) -> Job[None]:
        return change(lambda: self.session().change(wire.NumberedRequest(resize=request)))

    def holds(self, owner: str, names: list[str]) -> bool:
        return any(claim.owner == owner and set(names) <= set(claim.names) for claim in self._claims())

    def close(self, *, is_exiting: bool = False, frees_all: bool = False) -> Job[object]:
        """Returns the job that closes the session. The handles end at once, before the cluster is asked."""
        own, closer = {each for each in scopes() if isinstance(each, Claim)}, caller()
        claims = [] if self.is_closed else self._claims()
        is_interrupting = bool(claims) and not is_exiting and is_in_signal_handler()
        for claim in claims:
            is_holder = claim in own if claim.is_in_block else claim.listening == closer
            claim.end_by_close(is_unexpected=not is_exiting and (is_interrupting or not is_holder))

        def start() -> Coroutine[Any, Any, object]:
            self.is_closed = True
            return asyncio.wait([spawn(self._close(own, frees_all))])  # The close survives an interrupt of the caller.

        return Job(start, fallback=ignore)

    async def _close(self, own: set[Claim], frees_all: bool) -> None:
        if session := self._sessions.get(os.getpid()):
            session.on_end(lambda: unclosed().discard(self))  # Until the session ends, an exit must wait for it.
            await session.close(own, frees_all)

    def _claims(self) -> list[Claim]:
        session = self._sessions.get(os.getpid())
        return session.claims.all() if session else []
