import asyncio
from typing import Any

from . import _wire_pb2 as wire
from ._background import call_soon
from ._claim import Claim

# With this many releases queued, callers wait for theirs, so that a loop can't use up the request slots.
_QUEUED_MAX = 1024


class QueuedReleases:
    """The unanswered releases whose callers did not wait.

    If a release is retried, after BUSY or a failover, later requests overtake it. That is harmless for an acquire that
    just queues for the name. A request that could be refused instead is held back until the release is answered.
    """

    def __init__(self) -> None:
        # Maps each claim to the names of the requests held back for it. Later requests for those names wait too.
        self._claims: dict[Claim, set[str]] = {}

    def add(self, claim: Claim) -> bool:
        """Queues the claim's release, or returns False if too many are queued. Any thread may call this."""
        if len(self._claims) >= _QUEUED_MAX:
            return False
        self._claims.setdefault(claim, set())
        call_soon(lambda: self._send(claim))
        return True

    def ahead_of(self, message: wire.NumberedRequest) -> list[asyncio.Future[Any]]:
        """Returns futures for the releases that `message` must not overtake."""
        if not self._claims:
            return []
        wanted = message.acquire
        names = set(wanted.names or message.acquire_any.names or [message.resize.name])
        ahead = []
        for claim, held_back in self._claims.copy().items():
            would_wait = not (wanted.if_available or wanted.owner) and (wanted.mode, wanted.capacity) == claim.kind
            is_in_the_way = not would_wait and not names.isdisjoint(claim.names)
            could_deadlock = wanted.owner and wanted.owner == claim.owner
            if claim.release and (is_in_the_way or could_deadlock or names & held_back):
                held_back.update(names)
                ahead.append(claim.release.answered())
        return ahead

    def _send(self, claim: Claim) -> None:
        if release := claim.release_soon():
            release.answered().add_done_callback(lambda _: self._claims.pop(claim, None))
        else:
            self._claims.pop(claim, None)
