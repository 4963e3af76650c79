"""Reports why acquires have waited for more than a TTL."""

import asyncio
import logging
from collections import defaultdict

from . import _wire_pb2 as wire
from ._claim import Claim
from ._errors import LockkeeperError, UnavailableError
from ._hold import Claims
from ._lease import now
from ._reports import Cadence, duration, is_heard, quoted, report, report_always
from ._requests import Request
from ._session_view import SessionView
from ._waiting import spawn, within

# A refused request is resent at each tick, so a refusal that has not recurred for this many seconds is over.
_REFUSAL_AGE_MAX = 0.5


def _is_refused(request: Request) -> bool:
    return bool(request.refusal) and (request.is_postponed or now() - request.refused_at < _REFUSAL_AGE_MAX)


def _is_offer(request: Request) -> bool:
    """True for a schedule's acquire, which normally waits until its job is due."""
    return request.wanted is not None and request.wanted.mode == wire.CLAIM_MODE_SCHEDULE


class _Wait(Cadence):
    """Tracks the reports about one name, while any acquire has waited for it longer than the TTL."""

    is_denied = False


class LongWaits:
    def __init__(self, session: SessionView, claims: Claims) -> None:
        self._claims = claims
        self._session = session
        self._waits: dict[str, _Wait] = {}
        self._reading: asyncio.Task[None] | None = None
        self.held_back: set[Request] = set()
        """Placeholders for acquires that are not sent until an earlier release is answered."""

    def check(self) -> None:
        if self._reading and not self._reading.done():
            return
        oldest = self._oldest()
        self._waits = {name: self._waits.get(name) or _Wait(self._session.settings.ttl) for name in oldest}
        if due := {name: request for name, request in oldest.items() if self._waits[name].is_due()}:
            self._reading = spawn(self._report_all(due))

    def _oldest(self) -> dict[str, Request]:
        """Returns the oldest long-waiting request of each name, preferring those that are not election candidates."""
        long_before = now() - self._session.settings.ttl
        requests = (*self._session.requests.pending.values(), *self.held_back)
        long = [each for each in requests if each.since <= long_before and each.outcome is None]
        long = [each for each in long if not _is_offer(each) or _is_refused(each)]
        long.sort(key=lambda each: (each.is_candidate, each.since), reverse=True)
        return {name: request for request in long if request.wanted for name in request.wanted.names}

    async def _report_all(self, due: dict[str, Request]) -> None:
        """Reads and reports the names one at a time, and stops reading once the cluster fails to reply."""
        older: dict[str, dict[int, Claim]] = defaultdict(dict)
        for claim in self._claims.all():
            for name in due.keys() & claim.names:
                if claim.granted_at <= due[name].since and claim.kind[0] != wire.CLAIM_MODE_MEMBER:
                    older[name].setdefault(claim.token, claim)
        outage = ""
        for name, request in due.items():
            if not older[name] and not is_heard():
                continue  # If logging is not configured, only a wait for the program's own lock is reported.
            wait, state = self._waits[name], wire.NameState()
            try:
                if not wait.is_denied and not outage:
                    state = await self._read(name)
            except LockkeeperError as error:
                wait.is_denied = error.code == "PERMISSION_DENIED"
                outage = "" if wait.is_denied else str(error)
            if request.outcome is None:
                own = [claim for claim in older[name].values() if self._claims.of(claim.token)]
                self._report(name, request, own, state, outage)

    async def _read(self, name: str) -> wire.NameState:
        link, settings = self._session.link, self._session.settings
        if link is None:
            raise UnavailableError(self._session.route.describe())
        request = wire.GetNameRequest(name=name, session_id=self._session.id)
        reading = link.call.connection.unary("GetName", request, wire.GetNameResponse)
        return (await within(min(settings.ttl / 3, settings.connect_timeout), reading)).name

    def _report(self, name: str, request: Request, own: list[Claim], state: wire.NameState, outage: str) -> None:
        assert request.wanted
        session = self._session.id
        head = f"still waiting for {quoted(name)} after {duration(now() - request.since)}: "
        reason, has_reason = state.wait_reason, state.HasField("wait_reason")
        may_wait_for_own = own and request.wanted.mode != wire.CLAIM_MODE_PERMITS
        if _is_offer(request) and not _is_refused(request):
            pass
        elif may_wait_for_own and not has_reason:
            held = duration(now() - min(claim.granted_at for claim in own))
            report_always(f"{head}held by this same program for {held}")
        elif may_wait_for_own and reason.waits_for_own_hold:
            report_always(head + reason.text)
        elif request.is_candidate and state.holders and state.holders[0].session_id != session:
            pass  # It is normal for a candidate to wait while another session leads.
        elif request.is_candidate and not self._session.is_open:
            pass  # `lead` reports this outage on its own.
        elif _is_refused(request):
            report(f"{head}the cluster does not reply: {request.refusal}")
        elif self._waits[name].is_denied:
            level = logging.INFO if request.is_candidate else logging.WARNING
            report(f"{head}this client may not read the name", level)
        elif outage:
            report(f"{head}the cluster does not reply: {outage}")
        elif not has_reason:
            report(f"{head}the node gives no reason")
        elif reason.name == name:  # Report only the name that blocks the claim.
            report(head + reason.text)
