import asyncio
import copy
import logging
import secrets
from collections.abc import Callable, Iterable
from typing import Any

from . import _wire_pb2 as wire
from ._attach import stay_attached
from ._background import worker
from ._claim import Claim
from ._closing import Closing
from ._connection import Connection
from ._errors import (
    SESSION_OVER,
    TRANSIENT,
    ClosedError,
    LockkeeperError,
    LockTimeoutError,
    UnavailableError,
    refused,
)
from ._hold import Claims
from ._lease import Lease, now
from ._long_waits import LongWaits
from ._queued import QueuedReleases
from ._reports import log_soon
from ._requests import Request, Requests
from ._route import Link, Route
from ._settings import Settings
from ._waiting import spawn

# If a node leaves a request unanswered for this long, a renewal is sent to probe it.
_SILENCE_MAX = 0.5
# The cluster enforces an acquire's timeout. The client gives up this much later if no reply arrives.
_TIMEOUT_GRACE = 1
_NOTICES_MAX = 1024
# Maximum holds that expire within this interval are ended in one tick.
_LIMIT_PRECISION = 0.005


class Session:
    """Holds the claims, and renews itself until it is lost or closed. It accepts requests before it is open."""

    def __init__(self, settings: Settings, route: Route) -> None:
        self.settings = settings
        self.route = route
        self.lease = Lease(0, 0)
        self._worker = worker()
        self.priority = self._worker.priority
        self.link: Link | None = None
        self.check_link = asyncio.Event()
        self.claims = Claims(self)
        self.requests = Requests(self._send, self.claims.release_unclaimed)
        self.queued = QueuedReleases()
        self._long_waits = LongWaits(self, self.claims)
        self._tick_interval = min(settings.ttl / 20, 0.25)
        self._credentials = wire.SessionCredentials(key=1 + secrets.randbelow(2**53 - 1))
        self._cluster_id = ""
        self._own_seq = 0  # The seq of slot 0, which carries renewals and the close.
        # Recent notices, as one may arrive before the reply that grants its claim.
        self._notices: dict[int, wire.ClaimNotice] = {}
        self._link_changed = asyncio.Event()
        self._closing: Closing | None = None
        self._end: asyncio.Future[LockkeeperError] = asyncio.get_running_loop().create_future()
        self._tasks = [spawn(stay_attached(self)), spawn(self._keep_time()), spawn(self._report_troubles())]
        self._worker.sessions.add(self)

    async def acquire(
        self, wanted: wire.AcquireRequest, max_hold: float = 0, *, is_candidate: bool = False
    ) -> Claim | wire.AcquireResponse:
        """Returns the claim, or the response if nothing was granted. After an error or a cancellation, nothing is held
        or queued.
        """
        limit = wanted.wait_ms / 1000 + _TIMEOUT_GRACE if wanted.wait_ms else None
        if wanted.if_available:
            limit = self.settings.connect_timeout
        try:
            grant = (await self._perform(wire.NumberedRequest(acquire=wanted), limit, wanted, is_candidate)).acquire
        except LockkeeperError as error:
            if error.code != "TIMEOUT":
                raise
            late = f"{', '.join(map(repr, wanted.names))} was not granted within {wanted.wait_ms / 1000:g} s"
            raise LockTimeoutError(late, code=error.code) from None
        if not grant.token:
            return grant
        claim = self._granted(Claim(self, wanted.names, grant, wanted, max_hold))
        claim.kind = (wanted.mode, wanted.capacity)
        claim.assert_held()
        return claim

    async def acquire_any(self, wanted: wire.AcquireAnyRequest, max_hold: float) -> list[Claim]:
        """Leaves out the locks that were lost before the reply arrived."""
        reply = await self._perform(wire.NumberedRequest(acquire_any=wanted), self.settings.connect_timeout)
        claims = [
            self._granted(
                Claim(self, [wanted.names[each.index]], wire.AcquireResponse(token=each.token), wanted, max_hold)
            )
            for each in reply.acquire_any.grants
        ]
        return [claim for claim in claims if not claim.has_ended]

    async def change(self, message: wire.NumberedRequest) -> None:
        try:
            await self._perform(message, self.settings.connect_timeout)
        except (UnavailableError, ClosedError) as error:
            raise type(error)(str(error), outcome="unknown") from None

    async def _perform(
        self,
        message: wire.NumberedRequest,
        timeout: float | None,
        wanted: wire.AcquireRequest | None = None,
        is_candidate: bool = False,
    ) -> wire.NumberedReply:
        """Sends a request and waits for its reply. Withdraws the request on a timeout or a cancellation."""
        ahead = self.queued.ahead_of(message)
        while ahead := ahead + self.claims.ahead_of(message):  # Another hold may become overdue during the wait.
            began = now()
            await self._hold_back(ahead, timeout, wanted)
            ahead, timeout = [], None if timeout is None else timeout - (now() - began)
        self._assert_usable()
        request = self.requests.submit(message, (wanted.owner, wanted.names[0]) if wanted and wanted.reentrant else 0)
        request.wanted, request.is_candidate = wanted, is_candidate
        try:
            await request.answered(timeout)
            if request.outcome is None:
                raise self.route.outage()
            if self._closing and request.acquires:
                raise _closed()
        except asyncio.CancelledError, UnavailableError, ClosedError:
            self.requests.withdraw(request, self.route.outage())
            raise
        return request.result()

    async def _hold_back(
        self, releases: list[asyncio.Future[Any]], timeout: float | None, wanted: wire.AcquireRequest | None
    ) -> None:
        stand_in = Request(wire.NumberedRequest())
        stand_in.wanted = wanted
        stand_in.is_postponed, stand_in.refusal = True, "it has not accepted an earlier release of this program"
        self._long_waits.held_back.add(stand_in)
        try:
            _, unanswered = await asyncio.wait(releases, timeout=timeout)
        finally:
            stand_in.resolve(wire.NumberedReply())
            self._long_waits.held_back.remove(stand_in)
        self._assert_usable()
        if unanswered:
            raise self.route.outage()

    def _granted(self, claim: Claim) -> Claim:
        self._assert_usable()
        self.claims.add(claim)
        if 0 < claim.max_hold < self._tick_interval:
            asyncio.get_running_loop().call_later(claim.max_hold, lambda: claim.state)
        if notice := self._notices.get(claim.token):
            claim.handle(notice)
        return claim

    def share(self, kept: Claim, names: Iterable[str], max_hold: float) -> Claim:
        """Returns another handle for a held claim, without asking the cluster."""
        self._assert_usable()
        kept.assert_has_name()
        wanted = wire.AcquireRequest(owner=kept.owner, lock_delay_ms=kept.lock_delay_ms)
        claim = Claim(self, names, wire.AcquireResponse(token=kept.token), wanted, max_hold)
        claim.kind = kept.kind
        self.claims.expect_share(kept)
        return self._granted(claim)

    def forget(self, claim: Claim) -> bool:
        return self.claims.remove(claim)

    def queue_release(self, claim: Claim) -> bool:
        return self.queued.add(claim)

    async def connection(self) -> Connection:
        """Waits for the session's connection, which reads share so that they follow it to a working node."""
        while self.link is None or self._closing:
            self._assert_usable()
            self._link_changed.clear()
            await self._link_changed.wait()
        return self.link.call.connection

    def _assert_usable(self) -> None:
        if self._closing or self.is_over():
            raise _closed() if self._closing else copy.copy(self._end.result())

    @property
    def id(self) -> int:
        return self._credentials.id

    @property
    def is_open(self) -> bool:
        return self._credentials.id != 0

    def hello(self) -> wire.ClientHello:
        hello = wire.ClientHello(
            session=self._credentials,
            ttl_ms=round(self.settings.ttl * 1000),
            label=self.settings.label,
            cluster_id=self._cluster_id,
        )
        topology = self.route.topology
        if self.is_open and len(topology.members) > 1 and topology.HasField("founding_id"):
            hello.founding_id = topology.founding_id
        return hello

    def open(self, welcome: wire.Welcome, sent_at: float) -> None:
        self.lease = Lease(welcome.ttl_ms / 1000, sent_at)
        if self.lease.state() != "held":
            raise UnavailableError(f"the node took too long to open a session with a TTL of {self.settings.ttl:g} s")
        self._credentials.id, self._cluster_id = welcome.session.id, welcome.cluster_id
        if self.settings.pause_for_renewals:
            self.priority.leases.add(self.lease)

    def needs_node(self) -> bool:
        """True if the session should move to another node. A new link tolerates refusals, to spare a busy cluster."""
        link, timeout = self.link, min(max(self.settings.ttl / 10, 0.05), _SILENCE_MAX)
        if link is None or (link.is_refusing and now() - link.since > 4 * timeout):
            return True
        return link.renewal_at is not None and now() - link.renewal_at > timeout

    def use(self, link: Link, first: wire.AttachResponse) -> None:
        link.call.connection.history = first.welcome.topology.founding_id or self._credentials.key
        self._set_link(link)
        self.route.problems.clear()
        self.route.learn(self._cluster_id, first.welcome.topology, link)
        self.requests.resend()
        spawn(self._listen(link, first))

    def _set_link(self, link: Link | None) -> None:
        if self.link:
            self.link.call.connection.close()
        self.link = link
        self._link_changed.set()
        self.check_link.set()

    def _send(self, message: wire.NumberedRequest) -> None:
        if link := self.link:
            link.silent_since = link.silent_since or now()
            link.call.connection.merge(link.call.number, wire.AttachRequest(requests=[message]).SerializeToString())

    def _send_own(self, link: Link, message: wire.NumberedRequest) -> None:
        message.seq = self._own_seq = self._own_seq + 1
        link.renewal_at = now()
        self._send(message)

    async def _listen(self, link: Link, response: wire.AttachResponse) -> None:
        try:
            while not self.is_over() and self.link is link:
                self._handle(link, response)
                response = await link.call.receive(wire.AttachResponse)
        except LockkeeperError as error:
            if self.link is link:
                self.route.problems[link.address] = str(error)
                self._set_link(None)

    def _handle(self, link: Link, response: wire.AttachResponse) -> None:
        link.silent_since = None
        if response.HasField("topology"):
            self.route.learn(self._cluster_id, response.topology, link)
            self.check_link.set()
        for notice in response.notices:
            self._handle_notice(notice)
        for reply in response.replies:
            self._handle_reply(link, reply)
        if response.HasField("session_ended"):
            self.lose("the cluster has ended the session")
        self.close_if_drained()

    def _handle_notice(self, notice: wire.ClaimNotice) -> None:
        for claim in self.claims.of(notice.token):
            claim.handle(notice)
        if notice.kind == wire.NOTICE_KIND_LOST or notice.token not in self._notices:
            self._notices[notice.token] = notice
            if len(self._notices) > _NOTICES_MAX:
                del self._notices[next(iter(self._notices))]

    def _handle_reply(self, link: Link, reply: wire.NumberedReply) -> None:
        refusal = refused(reply.refusal) if reply.HasField("refusal") else None
        is_transient = refusal is not None and refusal.code in TRANSIENT and not reply.refusal.on_every_node
        link.is_refusing = is_transient or (refusal is not None and reply.slot == 0)
        if link.is_refusing:
            self.route.problems[link.address] = str(refusal)
        if (refusal and refusal.code in SESSION_OVER) or reply.HasField("close_session"):
            self.lose("the cluster has ended the session")
        elif reply.slot != 0:
            self.requests.settle(reply, refusal)
        elif reply.seq == self._own_seq and link.renewal_at is not None:
            if reply.HasField("keep_alive"):
                self.lease.renewed(link.renewal_at)
                self.route.problems.clear()
            link.renewal_at = None

    async def _keep_time(self) -> None:
        """Checks the deadlines in short ticks, because a long timer stops while the machine is suspended."""
        open_by = now() + self.settings.connect_timeout
        while not self.is_over():
            self.lease.awake()
            if self._closing and (reason := self._closing.give_up()):
                self.lose(reason)
            elif self.link:
                self._tick(self.link)
            elif not self.is_open and now() >= open_by:
                self.finish(self.route.outage())
            deadline = self.lease.deadline if self.is_open else open_by
            self.claims.forget_idle()
            until_limit = max(self.claims.check_limits() - now(), _LIMIT_PRECISION)
            await asyncio.sleep(min(self._tick_interval, deadline - now(), until_limit))

    async def _report_troubles(self) -> None:
        while True:
            await asyncio.sleep(min(self.settings.ttl / 10, 1))
            self._long_waits.check()
            for claim in self.claims.all():
                claim.report_if_dropped()

    def _tick(self, link: Link) -> None:
        is_silent = link.silent_since is not None and now() - link.silent_since > _SILENCE_MAX
        if link.renewal_at is None and (is_silent or now() >= self.lease.renew_at):
            self._send_own(link, wire.NumberedRequest(keep_alive=wire.KeepAliveRequest()))
        self.requests.resend_postponed()
        if self.needs_node():
            self.check_link.set()

    def is_over(self) -> bool:
        if not self._end.done() and self.is_open and self.lease.state() == "lost":
            self.lose(f"no renewal was acknowledged in time; {self.route.describe_loss(self.lease.pause)}")
        return self._end.done()

    def lose(self, reason: str) -> None:
        claims = self.claims.all()
        for claim in claims:
            claim.end("lost", reason)
        self.finish(_closed() if self._closing else UnavailableError(f"the session is lost: {reason}"))
        if claims:
            log_soon(logging.WARNING, "the session and its locks are lost: %s", reason)

    def finish(self, cause: LockkeeperError) -> None:
        """Ends the session. Safe to repeat, so that a failure halfway leaves no call waiting."""
        if not self._end.done():
            self._end.set_result(cause)
        self.priority.leases.discard(self.lease)
        for claim in self.claims.all():
            claim.end("released", str(cause))
        self.claims.clear()
        self._set_link(None)
        self.requests.finish(self._end.result())
        for task in (*self._tasks, *self.claims.freeing.values()):
            task.cancel()
        self._worker.sessions.discard(self)
        self.close_if_drained()

    def on_end(self, callback: Callable[[], object]) -> None:
        self._end.add_done_callback(lambda _: callback())

    async def close(self, own: set[Claim], frees_all: bool) -> None:
        """Closes the session once no name is held. If the cluster does not confirm in time, the session expires."""
        if self.is_open and not self.is_over():
            closing = self._closing or self._begin_closing()
            if frees_all:
                closing.free_all()
            self.close_if_drained()
            if await closing.wait(own):
                return
        self.finish(_closed())

    def _begin_closing(self) -> Closing:
        self._closing = Closing(self, self.claims)
        self._closing.begin(_closed())
        self._link_changed.set()
        if self.link:
            self.link.call.connection.end_calls(_closed(), but=self.link.call)
        return self._closing

    def close_if_drained(self) -> None:
        link = self.link
        if self._closing and self._closing.advance() and link and link.renewal_at is None and not link.is_refusing:
            self._send_own(link, wire.NumberedRequest(close_session=wire.CloseSessionRequest()))


def _closed() -> ClosedError:
    return ClosedError("the keeper is closed")
