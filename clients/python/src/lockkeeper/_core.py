from __future__ import annotations

import asyncio
import itertools
import logging
import os
from collections.abc import Coroutine
from typing import Any, NoReturn

from . import _wire_pb2 as wire
from ._background import Job, ignore
from ._claim import Claim
from ._errors import ClosedError, LockLostError, UnavailableError
from ._exit import unclosed
from ._route import Route
from ._session import Session
from ._settings import Settings
from ._waiting import backoff, log_soon, spawn


class Core:
    """A keeper without its blocking or asyncio interface. Any thread may call a method that returns a `Job`."""

    def __init__(self, settings: Settings) -> None:
        self.settings = settings
        self.route = Route(settings)
        self.is_closed = False
        # A forked child finds no session here, and leaves its parent's alone.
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

    def hold(self, request: wire.AcquireRequest) -> Job[Claim]:
        return Job(lambda: self.acquire(request), Claim.release_soon)

    async def acquire(self, request: wire.AcquireRequest) -> Claim:
        claim = await self.session().acquire(request)
        assert isinstance(claim, Claim), "only work that is done once has a stored result"
        return claim

    def hold_any(self, request: wire.AcquireAnyRequest) -> Job[list[Claim]]:
        async def acquire() -> list[Claim]:
            return await self.session().acquire_any(request)

        return Job(acquire, lambda claims: [claim.release_soon() for claim in claims])

    def resize(self, request: wire.ResizeRequest) -> Job[None]:
        async def resize() -> None:
            await self.session().resize(request)

        def unknown(error: UnavailableError) -> NoReturn:
            raise UnavailableError(str(error), outcome="unknown")

        return Job(resize, fallback=unknown)

    def campaign(self, request: wire.AcquireRequest) -> Job[Claim]:
        """Is like `hold`, but continues through outages of any length."""

        async def win() -> Claim:
            failures = itertools.count()
            while True:
                try:
                    return await self.acquire(request)
                except (UnavailableError, LockLostError) as error:
                    log_soon(logging.WARNING, "campaigning again for %r: %s", request.names[0], error)
                await asyncio.sleep(backoff(next(failures)))

        return Job(win, Claim.release_soon)

    def close(self, *, is_exiting: bool = False) -> Job[object]:
        """Ends the locks in the calling thread, so that their holders know before the cluster does."""
        if not is_exiting and (session := self._sessions.get(os.getpid())):
            for claim in session.claims.copy().values():
                claim.end("released", "the keeper is closed", is_unexpected=not claim.is_called_by_holder())

        def start() -> Coroutine[Any, Any, object]:
            self.is_closed = True
            return asyncio.wait([spawn(self._close())])  # It goes on if the caller is interrupted.

        return Job(start, fallback=ignore)

    async def _close(self) -> None:
        if session := self._sessions.get(os.getpid()):
            await session.close()
        unclosed().discard(self)
