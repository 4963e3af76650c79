import asyncio
import itertools
import math
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass

from . import _wire_pb2 as wire
from ._background import Job, call_soon
from ._connection import RESUME, Call, Connection
from ._core import Core
from ._errors import TRANSIENT, LockkeeperError, RefusedError, UnavailableError
from ._lease import now
from ._reports import Cadence, quoted, report_always
from ._waiting import backoff, within


@dataclass(frozen=True)
class Holder:
    """A leader, or a member of a group, as others see it."""

    value: str
    token: int
    label: str


@dataclass(frozen=True)
class ClaimInfo(Holder):
    """A claim that holds a name, waits for it, or is a member of it. Its token is 0 while it waits."""

    id: int
    """The claim's id, which increases in order of arrival."""
    mode: str
    """One of "exclusive", "shared", "permits", "member" or "once"."""
    owner: str


@dataclass(frozen=True)
class NameInfo:
    """The state of a name. Each list has at most the first 100 claims, with waiters in queue order."""

    name: str
    holders: list[ClaimInfo]
    waiters: list[ClaimInfo]
    members: list[ClaimInfo]
    holder_count: int
    waiter_count: int
    member_count: int


@dataclass(frozen=True)
class WatchEvent:
    """Either the `state` of a name, or one `claim` after a change."""

    kind: str
    """One of "state", "queued", "granted", "updated" or "left"."""
    state: NameInfo | None = None
    claim: ClaimInfo | None = None


# The keys are the enum values in the .proto.
_MODES = {1: "exclusive", 2: "shared", 3: "permits", 4: "member", 5: "once", 6: "once", 7: "exclusive"}
_CHANGES = {1: "queued", 2: "granted", 3: "updated", 4: "left"}


def _holder_of(claim: wire.ClaimState) -> Holder:
    return Holder(claim.data, claim.token, claim.label or claim.session_label)


def _claim_of(claim: wire.ClaimState) -> ClaimInfo:
    return ClaimInfo(**vars(_holder_of(claim)), id=claim.id, mode=_MODES.get(claim.mode, "unknown"), owner=claim.owner)


def _name_of(state: wire.NameState) -> NameInfo:
    holders, waiters, members = (list(map(_claim_of, each)) for each in (state.holders, state.waiters, state.members))
    return NameInfo(state.name, holders, waiters, members, state.holder_count, state.waiter_count, state.member_count)


async def _read[T](
    core: Core,
    attempt: Callable[[Connection], Awaitable[T]],
    on_failure: Callable[[LockkeeperError], None] = lambda _: None,
) -> T:
    """Retries `attempt` through outages, until it succeeds or is permanently refused."""
    failures = itertools.count()
    while True:
        connection = None
        try:
            connection = await core.session().connection()
            return await attempt(connection)
        except UnavailableError as error:
            on_failure(error)
        except RefusedError as error:
            # Also retry an expired token, which the next connection replaces, and NOT_HELD, which means that the
            # previous page's last claim has left.
            if connection is None or error.code not in {*TRANSIENT, "UNAUTHENTICATED", "NOT_HELD"}:
                raise
            on_failure(error)
        await asyncio.sleep(backoff(next(failures)))


async def _list(connection: Connection, name: str, role: wire.ClaimRole) -> list[Holder]:
    claims: list[wire.ClaimState] = []
    while True:
        request = wire.ListClaimsRequest(name=name, role=role, after=claims[-1].id if claims else 0, page_size=1000)
        page = await connection.unary("ListClaims", request, wire.ListClaimsResponse)
        claims += page.claims
        if not page.has_more:
            return [_holder_of(claim) for claim in claims]


def _limited[T](core: Core, attempt: Callable[[Connection], Awaitable[T]]) -> Job[T]:
    async def read() -> T:
        try:
            return await within(core.settings.connect_timeout, _read(core, attempt))
        except UnavailableError:
            raise core.route.outage() from None

    return Job(read)


def holders(core: Core, name: str, role: wire.ClaimRole) -> Job[list[Holder]]:
    return _limited(core, lambda connection: _list(connection, name, role))


def name_info(core: Core, name: str) -> Job[NameInfo]:
    async def get(connection: Connection) -> NameInfo:
        return _name_of((await connection.unary("GetName", wire.GetNameRequest(name=name), wire.GetNameResponse)).name)

    return _limited(core, get)


def pages(core: Core, prefix: str) -> Iterator[Job[list[NameInfo]]]:
    """Yields a job for each page of names. Run each job before taking the next."""
    page = wire.ListNamesResponse()

    async def read(connection: Connection) -> list[NameInfo]:
        nonlocal page
        request = wire.ListNamesRequest(prefix=prefix, after=page.names[-1].name if page.names else "")
        page = await connection.unary("ListNames", request, wire.ListNamesResponse)
        return list(map(_name_of, page.names))

    yield _limited(core, read)
    while page.has_more and page.names:
        yield _limited(core, read)


class _Watch[T](ABC):
    """Watches a name, and resumes at another node when the connection changes."""

    def __init__(self, core: Core, name: str) -> None:
        self._core = core
        self._request = wire.WatchRequest(name=name)
        self._call: Call | None = None
        self._history = 0
        self._failing_since = now()
        self._cadence = Cadence(core.settings.ttl)

    def next(self) -> Job[list[T]]:
        return Job(lambda: _read(self._core, self._receive, self._report))

    def close(self) -> None:
        call_soon(self._end_call)

    def _report(self, error: LockkeeperError) -> None:
        """Warns once an outage has lasted for `connect_timeout`, so that a failover stays quiet."""
        self._failing_since = min(self._failing_since, now())
        if now() - self._failing_since >= self._core.settings.connect_timeout and self._cadence.is_due():
            report_always(f"the watch of {quoted(self._request.name)} keeps failing: {error}")

    def _end_call(self) -> None:
        if self._call:
            self._call.close()
        self._call = None

    async def _receive(self, connection: Connection) -> list[T]:
        if self._call is None or self._call.connection is not connection:
            if connection.history != self._history:
                # Start over if the cluster was replaced, because it would misread the old revision.
                self._history = connection.history
                self._request.ClearField("after_revision")
            self._call = connection.open("Watch", self._request)
        call = self._call
        try:
            response = await call.receive(wire.WatchResponse)
            news = await self._news_in(response, connection)
        except BaseException:
            self._end_call()
            raise
        call.send(RESUME)
        self._failing_since, self._cadence = math.inf, Cadence(self._core.settings.ttl)
        self._request.after_revision = response.revision
        return news

    @abstractmethod
    async def _news_in(self, response: wire.WatchResponse, connection: Connection) -> list[T]: ...


class NameWatch(_Watch[WatchEvent]):
    async def _news_in(self, response: wire.WatchResponse, connection: Connection) -> list[WatchEvent]:
        first = [WatchEvent("state", _name_of(response.state))] if response.HasField("state") else []
        known = (change for change in response.changes if change.kind in _CHANGES)
        return first + [WatchEvent(_CHANGES[change.kind], claim=_claim_of(change.claim)) for change in known]


class MemberWatch(_Watch[list[Holder]]):
    _members: list[Holder] | None = None

    async def _news_in(self, response: wire.WatchResponse, connection: Connection) -> list[list[Holder]]:
        # Lists the members again, because a watch response may omit some.
        before, self._members = self._members, await _list(connection, self._request.name, wire.CLAIM_ROLE_MEMBER)
        return [] if self._members == before else [list(self._members)]


class LeaderWatch(_Watch[Holder | None]):
    _leader: Holder | None = None

    async def _news_in(self, response: wire.WatchResponse, connection: Connection) -> list[Holder | None]:
        return list(self._leaders_in(response))

    def _leaders_in(self, response: wire.WatchResponse) -> Iterator[Holder | None]:
        if response.HasField("state"):
            self._leader = next(map(_holder_of, response.state.holders), None)
            yield self._leader
        for change in response.changes:
            claim, has_left = change.claim, change.kind == wire.CHANGE_KIND_LEFT
            if not claim.token or claim.mode == wire.CLAIM_MODE_MEMBER:
                continue
            if not has_left or (self._leader and self._leader.token == claim.token):
                self._leader = None if has_left else _holder_of(claim)
                yield self._leader
