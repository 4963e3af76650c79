from __future__ import annotations

import asyncio
import atexit
import itertools
import os
from collections.abc import Coroutine
from typing import Any

from . import _wire_pb2 as wire
from ._background import Job
from ._claim import Claim
from ._errors import ClosedError, LockLostError, UnavailableError, log
from ._route import Route
from ._session import Session
from ._settings import Settings
from ._waiting import backoff, spawn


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
            _unclosed.add(self)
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

        return Job(resize)

    def campaign(self, request: wire.AcquireRequest) -> Job[Claim]:
        """Is like `hold`, but continues through outages of any length."""

        async def win() -> Claim:
            failures = itertools.count()
            while True:
                try:
                    return await self.acquire(request)
                except (UnavailableError, LockLostError) as error:
                    log.warning("campaigning again for %r: %s", request.names[0], error)
                await asyncio.sleep(backoff(next(failures)))

        return Job(win, Claim.release_soon)

    def close(self) -> Job[object]:
        def start() -> Coroutine[Any, Any, object]:
            self.is_closed = True
            return asyncio.wait([spawn(self._close())])  # It goes on if the caller is interrupted.

        return Job(start)

    async def _close(self) -> None:
        if session := self._sessions.get(os.getpid()):
            await session.close()
        _unclosed.discard(self)


def release(claim: Claim) -> Job[None]:
    return Job(lambda: claim.confirm(None if claim.is_inherited else claim.release_soon()))


# These keepers have opened a session in this process.
_unclosed: set[Core] = set()
if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_unclosed.clear)


@atexit.register
def _close_all() -> None:
    for core in list(_unclosed):
        core.close().block()
