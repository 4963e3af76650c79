from __future__ import annotations

import asyncio
import copy
import itertools
from collections.abc import Callable
from dataclasses import dataclass, field

from . import _wire_pb2 as wire
from ._errors import TRANSIENT, LockkeeperError, RefusedError
from ._lease import now

# This leaves some of a session's 65,536 slots for releases.
_ACQUIRES_MAX = 64_512
# While the cluster has no room, only this many of the requests that wait for it are repeated at a time.
_PROBES_MAX = 32


@dataclass(eq=False)
class Request:
    message: wire.NumberedRequest
    outcome: asyncio.Future[wire.NumberedReply | LockkeeperError]
    wanted: wire.AcquireRequest | None = None
    """It stays when the acquire is withdrawn."""
    is_candidate: bool = False
    since: float = field(default_factory=now)
    is_postponed: bool = False
    refusal: str = ""
    """Why the request was last postponed."""
    refused_at: float = 0

    @property
    def acquires(self) -> bool:
        return self.message.WhichOneof("operation") in ("acquire", "acquire_any")

    def resolve(self, outcome: wire.NumberedReply | LockkeeperError) -> None:
        if not self.outcome.done():
            self.outcome.set_result(outcome)

    async def reply(self) -> wire.NumberedReply:
        """The request goes on if the caller is cancelled."""
        outcome = await asyncio.shield(self.outcome)
        if isinstance(outcome, LockkeeperError):
            raise copy.copy(outcome)
        return outcome


class Requests:
    """Sends each request again with the same slot and seq until it is answered. The cluster performs it once."""

    def __init__(self, send: Callable[[wire.NumberedRequest], None], release: Callable[[int], None]) -> None:
        self._send = send
        self._release = release
        self._free: list[tuple[int, int]] = []
        self._end: LockkeeperError | None = None
        self._need_room: dict[int, Request] = {}
        self.pending: dict[int, Request] = {}
        """By slot, in the order of sending, which is the order in the queues."""

    def submit(self, message: wire.NumberedRequest) -> Request:
        request = Request(message, asyncio.get_running_loop().create_future())
        if self._end:
            request.resolve(self._end)
        elif len(self.pending) >= _ACQUIRES_MAX and request.acquires:
            request.resolve(RefusedError(f"{_ACQUIRES_MAX} requests are in progress; try again later", code="LIMIT"))
        else:
            message.slot, message.seq = self._free.pop() if self._free else (len(self.pending) + 1, 1)
            self.pending[message.slot] = request
            self._send(message)
        return request

    def withdraw(self, request: Request, cause: LockkeeperError) -> None:
        """Undoes an acquire, whether it waits, was granted, or has yet to arrive."""
        if not request.outcome.done():
            request.resolve(cause)
            request.message.cancel.SetInParent()
            self._send(request.message)
        elif request.message.acquire.run and not request.message.acquire.repeatable:
            return  # A release would make the key of strict work unknown, so its caller withdraws it.
        elif isinstance(reply := request.outcome.result(), wire.NumberedReply):
            for token in filter(None, [reply.acquire.token, *(grant.token for grant in reply.acquire_any.grants)]):
                self._release(token)

    def settle(self, reply: wire.NumberedReply, refusal: RefusedError | None) -> None:
        request = self.pending.get(reply.slot)
        if request is None or request.message.seq != reply.seq:
            return
        self._need_room.pop(reply.slot, None)
        if refusal and refusal.code in TRANSIENT:
            request.is_postponed, request.refusal, request.refused_at = True, str(refusal), now()
            if reply.refusal.on_every_node:
                self._need_room[reply.slot] = request
        elif request.message.HasField("cancel") == reply.HasField("cancel"):  # Ignore replies to a withdrawn acquire.
            request.resolve(refusal or reply)
            del self.pending[reply.slot]
            self._free.append((reply.slot, reply.seq + 1))
            if request.refusal:  # There may be room for more, so the number of probes doubles.
                self._probe(2)

    def resend(self) -> None:
        self._need_room.clear()
        for request in self.pending.values():
            self._repeat(request)

    def resend_postponed(self) -> None:
        for slot, request in self.pending.items():
            if request.is_postponed and slot not in self._need_room:
                self._repeat(request)
        self._probe(_PROBES_MAX)

    def _probe(self, count: int) -> None:
        for slot in list(itertools.islice(self._need_room, count)):
            self._repeat(self._need_room.pop(slot))

    def _repeat(self, request: Request) -> None:
        request.is_postponed = False
        self._send(request.message)

    def finish(self, cause: LockkeeperError) -> None:
        self._end = cause
        for request in self.pending.values():
            request.resolve(cause)
        self.pending.clear()
