from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

from . import _wire_pb2 as wire
from ._background import call_soon

if TYPE_CHECKING:
    from ._claim import Claim

# Further releases are awaited, so that a loop over many locks can't use up the slots of the session.
_QUEUED_MAX = 1024


class QueuedReleases:
    """The unanswered releases whose callers have gone on.

    A later request passes one that has to be repeated, after BUSY or a failover. Most acquires then just wait in the
    queue of the name, so they are sent at once. The others are held back until the release is answered.
    """

    def __init__(self) -> None:
        self._claims: set[Claim] = set()

    def add(self, claim: Claim) -> bool:
        """Any thread may call this. Returns False if too many are queued."""
        if len(self._claims) >= _QUEUED_MAX:
            return False
        self._claims.add(claim)
        call_soon(lambda: self._send(claim))
        return True

    def ahead_of(self, message: wire.NumberedRequest) -> list[asyncio.Future[Any]]:
        """Returns the outcomes of the releases that `message` must not pass."""
        return [each.release.outcome for each in self._claims.copy() if each.release and _must_follow(message, each)]

    def _send(self, claim: Claim) -> None:
        if release := claim.release_soon():
            release.outcome.add_done_callback(lambda _: self._claims.discard(claim))
        else:
            self._claims.discard(claim)


def _must_follow(message: wire.NumberedRequest, released: Claim) -> bool:
    wanted = message.acquire
    if not wanted.if_available and (wanted.mode, wanted.capacity) == released.kind:
        return False
    names = wanted.names or message.acquire_any.names or [message.resize.name]
    return any(name in names for name in released.names)
