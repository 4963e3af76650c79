import asyncio
import copy
from collections import OrderedDict
from collections.abc import Callable, Collection

from . import _wire_pb2 as wire
from ._errors import TRANSIENT, LockkeeperError, RefusedError
from ._lease import now
from ._loops import Timer, shared

# Leaves some of a session's 65,536 request slots for releases.
_ACQUIRES_MAX = 64_512
# While every node is busy, only this many postponed requests are retried per tick.
_PROBES_MAX = 32


Subject = int | tuple[str, str]
"""The key by which `about` finds a request: a release's token, or a reentrant acquire's owner and first name."""


class Request:
    outcome: wire.NumberedReply | LockkeeperError | None = None
    wanted: wire.AcquireRequest | None = None
    """The acquire that this request makes. It stays set after a withdrawal."""
    subject: Subject = 0
    is_candidate = False
    is_postponed = False
    refusal = ""
    refused_at = 0.0

    def __init__(self, message: wire.NumberedRequest) -> None:
        self.message = message
        self.since = now()
        self._callbacks: list[Callable[[], object]] = []

    @property
    def acquires(self) -> bool:
        return self.message.WhichOneof("operation") in ("acquire", "acquire_any")

    def resolve(self, outcome: wire.NumberedReply | LockkeeperError) -> None:
        if self.outcome is None:
            self.outcome = outcome
        for callback in self._callbacks:
            callback()
        self._callbacks.clear()  # Cleared last, so that failed callbacks are retried when the session ends.

    def then(self, callback: Callable[[], object]) -> None:
        """Calls back as soon as there is an outcome. The callback must not submit a request."""
        if self.outcome is None:
            self._callbacks.append(callback)
        else:
            callback()

    def answered(self, timeout: float | None = None) -> asyncio.Future[None]:
        """Returns a future that completes on the outcome or the timeout. Cancelling it does not cancel the request."""
        of_loop = shared()
        future: asyncio.Future[None] = of_loop.loop.create_future()

        def end() -> None:
            if timer:
                timer.cancel()
            if not future.done():
                future.set_result(None)

        timer = None if timeout is None else Timer(of_loop, timeout, end)
        self.then(end)
        return future

    def result(self) -> wire.NumberedReply:
        assert self.outcome is not None
        if isinstance(self.outcome, LockkeeperError):
            raise copy.copy(self.outcome)
        return self.outcome

    async def reply(self) -> wire.NumberedReply:
        await self.answered()
        return self.result()


class Requests:
    """Resends each request with the same slot and seq until it is answered. The cluster performs it once."""

    def __init__(self, send: Callable[[wire.NumberedRequest], None], release: Callable[[int], None]) -> None:
        self._send = send
        self._release = release
        self._free: list[tuple[int, int]] = []
        self._end: LockkeeperError | None = None
        self._need_room: OrderedDict[int, Request] = OrderedDict()
        self._by_subject: dict[Subject, set[Request]] = {}
        self.pending: dict[int, Request] = {}
        """The unanswered requests by slot, oldest first, so that resent acquires queue in the same order."""

    def submit(self, message: wire.NumberedRequest, subject: Subject = 0) -> Request:
        """Sends a request. Give a `subject` if it releases or reenters a claim, so that `about` can find it."""
        request = Request(message)
        if self._end:
            request.resolve(self._end)
        elif len(self.pending) >= _ACQUIRES_MAX and request.acquires:
            request.resolve(RefusedError(f"{_ACQUIRES_MAX} requests are in progress; try again later", code="LIMIT"))
        else:
            message.slot, message.seq = self._free.pop() if self._free else (len(self.pending) + 1, 1)
            self.pending[message.slot] = request
            if subject:
                request.subject = subject
                self._by_subject.setdefault(subject, set()).add(request)
            self._send(message)
        return request

    def about(self, subject: Subject) -> Collection[Request]:
        return self._by_subject.get(subject, ())

    def withdraw(self, request: Request, cause: LockkeeperError) -> None:
        """Undoes an acquire, whether it is waiting, granted, or still in transit."""
        if request.outcome is None:
            request.resolve(cause)
            request.message.cancel.SetInParent()
            self._send(request.message)
        elif (wanted := request.message.acquire).HasField("schedule") or (wanted.run and not wanted.repeatable):
            return  # The caller reports the work as not done, because a release would make its outcome unknown.
        elif isinstance(reply := request.outcome, wire.NumberedReply):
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
            if request.subject:
                self._by_subject[request.subject].remove(request)
                if not self._by_subject[request.subject]:
                    del self._by_subject[request.subject]
            self._free.append((reply.slot, reply.seq + 1))
            if request.refusal:  # A refused request got through, so retry two more.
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
        for _ in range(min(count, len(self._need_room))):
            self._repeat(self._need_room.popitem(last=False)[1])

    def _repeat(self, request: Request) -> None:
        request.is_postponed = False
        self._send(request.message)

    def finish(self, cause: LockkeeperError) -> None:
        self._end = cause
        for request in self.pending.values():
            request.resolve(cause)
        self.pending.clear()
        self._by_subject.clear()
