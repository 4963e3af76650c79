"""The client for asyncio. Its calls mean the same as the blocking ones in `lockkeeper`, which document them.

async with aio.connect() as keeper, keeper.lock("orders/42", timeout=5) as lock:
    await ship(42, fencing_token=lock.token)
"""

import asyncio
import builtins
import inspect
import os
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable
from contextlib import closing, suppress
from datetime import datetime
from typing import Any, Literal, NoReturn

from . import _wire_pb2 as wire
from ._background import Job, StalledError, call_soon
from ._block import AsyncBlock
from ._campaign import Campaign
from ._claim import Claim
from ._core import Core
from ._entering import Entering
from ._errors import ClosedError, InvalidError, LockkeeperError, LockLostError, LockTimeoutError, NotDoneError
from ._input import (
    Duration,
    Names,
    any_request,
    checked_max_hold,
    checked_name,
    claim_request,
    offer_request,
    permits_request,
    resize_request,
)
from ._lazy import assert_eager_function, eager, finished
from ._listeners import InLoop, Listener
from ._lock import BaseLock
from ._once import Turn
from ._reads import Holder, LeaderWatch, MemberWatch, NameInfo, NameWatch, WatchEvent, holders, name_info, pages
from ._results import Codec
from ._schedule import Event, Host, Offer, due_of
from ._settings import Settings, Token
from ._threads import AsyncWakeup

__all__ = ["Election", "Group", "Keeper", "Lock", "Run", "Semaphore", "connect"]


def connect(
    addresses: str | Iterable[str] | None = None,
    *,
    ttl: Duration = 10,
    connect_timeout: Duration = 5,
    tls: str | os.PathLike[str] | None = None,
    token: Token | None = None,
    label: str | None = None,
    pause_for_renewals: bool = True,
    lazy: bool = False,
) -> Entering[Keeper]:
    """Connects to a cluster, with `await` or `async with`. See `lockkeeper.connect`."""

    async def connected() -> Keeper:
        core = Core(Settings(addresses, ttl, connect_timeout, tls, token, label, pause_for_renewals))
        try:
            if not lazy:
                await core.connect().wait()
        except BaseException as error:
            await core.close().clean_up(error)
            raise
        return Keeper(core)

    return Entering(connected())


class Lock(BaseLock):
    """A granted lock, set of permits, leadership or membership.

    If something outside its `async with` block ends it, the block is cancelled and raises `LockLostError`, much as
    `asyncio.timeout` raises `TimeoutError`.
    """

    _block: AsyncBlock | None = None
    _watch: InLoop | None = None

    async def wait_ended(self, timeout: Duration | None = None) -> bool:
        """Returns True as soon as the lock is lost or released, or False after `timeout`."""
        wakeup = AsyncWakeup()
        for seconds in self._waits(timeout, wakeup.notify):
            await wakeup.wait(seconds)
        return self._claim.has_ended

    async def update(self, value: str) -> None:
        await self._update(value).wait()

    async def release(self) -> None:
        """Releases the lock. It never fails, and the release continues if the task is cancelled."""
        if self._block and self._claim.is_called_by_block():
            self._block.disarm()
        await self._release().wait()

    async def __aenter__(self) -> Lock:
        self._begin_block()
        self._block = AsyncBlock()
        claim = self._claim
        self._watch = InLoop(Listener(claim, lambda: claim.has_ended, self._block.cancel), may_be_due=False)
        return self

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if self._watch:
            self._watch.stop()
        is_cancelled_by_us = self._block and self._block.end(error)
        if release := self._end_block():
            await release.clean_up(error)
        if is_cancelled_by_us:
            raise self._claim.loss("unknown") from error
        self._check_block(error)

    def _listen(self, listener: Listener) -> None:
        InLoop(listener)


class Run(Lock):
    """The lock under which a scheduled job runs."""

    @property
    def due(self) -> datetime | None:
        """The `cron` time that this run is for, in UTC, even if the run is late or repeated. None with `every`."""
        return due_of(self._claim.due_ms)


def _hold(acquiring: Job[Claim], wait_for_release: bool = True) -> Entering[Lock]:
    async def granted() -> Lock:
        lock = Lock(await acquiring.wait(), wait_for_release)
        if lock._claim.has_ended:  # The loop may have been blocked since the grant.
            lock._release().detach()
            raise lock._claim.loss()
        return lock

    return Entering(granted())


class Keeper:
    """Keeps a session, which another thread renews even while the event loop is blocked. See `lockkeeper.Keeper`."""

    def __init__(self, core: Core) -> None:
        self._core = core

    def lock(
        self,
        names: Names,
        *,
        timeout: Duration | None = None,
        shared: bool = False,
        lock_delay: Duration = 0,
        label: str = "",
        min_hold: Duration = 0,
        wait_for_release: bool = True,
        max_hold: Duration | None = None,
        owner: str = "",
        reentrant: bool = False,
        priority: int = 0,
    ) -> Entering[Lock]:
        """Waits for the lock. After an exception or a cancellation, nothing is held or queued."""
        mode = wire.CLAIM_MODE_SHARED if shared else wire.CLAIM_MODE_EXCLUSIVE
        request = claim_request(names, mode, timeout, lock_delay, label, "", min_hold, owner, reentrant, priority)
        return _hold(self._core.hold(request, checked_max_hold(max_hold)), wait_for_release)

    async def try_lock(
        self,
        names: Names,
        *,
        shared: bool = False,
        lock_delay: Duration = 0,
        label: str = "",
        min_hold: Duration = 0,
        wait_for_release: bool = True,
        max_hold: Duration | None = None,
        owner: str = "",
        reentrant: bool = False,
        priority: int = 0,
    ) -> Lock | None:
        """Like `lock`, but returns None instead of waiting."""
        try:
            return await self.lock(
                names,
                timeout=0,
                shared=shared,
                lock_delay=lock_delay,
                label=label,
                min_hold=min_hold,
                wait_for_release=wait_for_release,
                max_hold=max_hold,
                owner=owner,
                reentrant=reentrant,
                priority=priority,
            )
        except LockTimeoutError:
            return None

    async def try_lock_any(
        self,
        names: Names,
        count: int = 1,
        *,
        lock_delay: Duration = 0,
        label: str = "",
        wait_for_release: bool = True,
        max_hold: Duration | None = None,
        owner: str = "",
    ) -> builtins.list[Lock]:
        """Locks the first `count` names that are free now. After an exception or a cancellation, none is held."""
        claims = await self._core.hold_any(
            any_request(names, count, lock_delay, label, owner), checked_max_hold(max_hold)
        ).wait()
        locks = []
        for claim in claims:
            if claim.has_ended:  # The loop may have been blocked since the grant.
                call_soon(claim.release_soon)
            else:
                locks.append(Lock(claim, wait_for_release))
        return locks

    def semaphore(self, name: str, capacity: int) -> Semaphore:
        return Semaphore(self._core, checked_name(name), capacity)

    async def resize(self, name: str, capacity: int) -> None:
        await self._core.resize(resize_request(name, capacity)).wait()

    async def unset_capacity(self, name: str) -> None:
        await self._core.resize(wire.ResizeRequest(name=checked_name(name), unset=True)).wait()

    async def get(self, name: str) -> NameInfo:
        return await name_info(self._core, checked_name(name)).wait()

    async def list(self, prefix: str = "") -> AsyncGenerator[NameInfo]:
        for page in pages(self._core, checked_name(prefix)):
            for state in await page.wait():
                yield state

    async def watch(self, name: str) -> AsyncGenerator[WatchEvent]:
        with closing(NameWatch(self._core, checked_name(name))) as watch:
            while True:
                for event in await watch.next().wait():
                    yield event

    def election(self, name: str) -> Election:
        return Election(self._core, checked_name(name))

    def group(self, name: str) -> Group:
        return Group(self._core, checked_name(name))

    async def once(
        self,
        key: str,
        work: Callable[[Lock], Awaitable[object]],
        *,
        ttl: Duration,
        fingerprint: str = "",
        timeout: Duration | None = None,
        lock_delay: Duration | None = None,
        strict: bool = True,
        codec: Codec | None = None,
        max_hold: Duration | None = None,
    ) -> Any:
        """See `lockkeeper.Keeper.once`. A loss does not cancel the work, so that its result can still be stored."""
        assert_eager_function(work)
        turn = Turn(self._core, key, ttl, fingerprint, timeout, lock_delay, strict, codec, max_hold)
        claim = await turn.take().wait()
        if not isinstance(claim, Claim):
            return turn.decode(claim.stored_result.data)
        turn.begin(claim)
        try:
            started = work(Lock(claim))
            # Accept a result that is not awaitable: the work has run, and a TypeError could let the next caller repeat
            # it.
            result = eager(await started if inspect.isawaitable(started) else started)
            # With a codec, allow awaitable values other than coroutines, such as the models of some ORMs.
            if codec is None or inspect.iscoroutine(result):
                finished(result, "await it inside the work")
        except BaseException as error:
            await turn.fail(claim, error).clean_up(error)
            raise
        ended = turn.result_of(claim, result)
        return turn.report(claim, ended, await turn.succeed(claim, ended).wait())

    async def schedule(
        self,
        name: str,
        work: Callable[[Run], Awaitable[object]],
        *,
        cron: str = "",
        time_zone: str = "",
        every: Duration | None = None,
        at_most: Duration | None = None,
        at_least: Duration = 0,
        when_late: Literal["skip", "queue"] = "skip",
        strict: bool = True,
        label: str = "",
        on_error: Callable[[Exception], object] | None = None,
        stop: Event | None = None,
    ) -> None:
        """See `lockkeeper.Keeper.schedule`. A run is cancelled if this call is cancelled or the run's lock ends."""
        request = offer_request(name, cron, time_zone, every, at_least, when_late, strict, label)
        host = Host(self._core, request, at_most, stop)
        on_error = host.log if on_error is None else on_error
        assert_eager_function(work)
        assert_eager_function(on_error, "on_error")
        while not host.is_stopped:
            offer = Offer(host)
            try:
                claim = offer.claim_of(await offer.take_unless_stopped().wait())
            except InvalidError, ClosedError:
                raise
            except LockkeeperError as error:
                errors: Iterable[Exception | None] = [error.with_traceback(None)]
            else:
                errors = [] if claim is None else await _perform(offer, Run(claim), work)
            for each in errors:
                if each is not None and inspect.isawaitable(handling := on_error(each)):
                    await handling

    async def close(self) -> None:
        await self._core.close().wait()

    async def __aenter__(self) -> Keeper:
        return self

    async def __aexit__(self, *exception: Any) -> None:
        await self._core.close().clean_up(exception[1] if exception else None)


async def _perform(offer: Offer, run: Run, work: Callable[[Run], Awaitable[object]]) -> list[Exception | None]:
    """Runs the work in its own task, which can be cancelled separately. Returns the errors to report."""
    claim, caller, has_begun = run._claim, asyncio.current_task(), False

    async def perform() -> None:
        nonlocal has_begun
        has_begun, started = True, work(run)
        result = eager(await started if inspect.isawaitable(started) else started)
        finished(result, "await it inside the work")

    assert caller
    task, cancellations, failure = asyncio.create_task(perform()), caller.cancelling(), None
    watch = InLoop(Listener(claim, lambda: claim.is_taken_away, task.cancel))
    try:
        await task
    except BaseException as error:
        failure = error
    watch.stop()
    is_stopped = caller.cancelling() > cancellations or not isinstance(
        failure, Exception | asyncio.CancelledError | None
    )
    ending = offer.end(claim, failure if has_begun else NotDoneError("it has not begun"), is_stopped=is_stopped)
    if is_stopped:
        await ending.clean_up(failure)
        raise failure or asyncio.CancelledError
    if isinstance(failure, Exception | None):
        return [failure, await ending.wait()]
    cancelled = LockkeeperError(f"the run of {run.names[0]!r} was cancelled", outcome="unknown")
    return [await ending.wait() or cancelled]


class Semaphore:
    """See `lockkeeper.Semaphore`."""

    def __init__(self, core: Core, name: str, capacity: int) -> None:
        self._core, self.name, self.capacity = core, name, capacity

    def acquire(
        self,
        permits: int = 1,
        *,
        timeout: Duration | None = None,
        wait_for_release: bool = True,
        lock_delay: Duration = 0,
        max_hold: Duration | None = None,
        owner: str = "",
        priority: int = 0,
    ) -> Entering[Lock]:
        request = permits_request(self.name, self.capacity, permits, timeout, lock_delay, owner, priority)
        return _hold(self._core.hold(request, checked_max_hold(max_hold)), wait_for_release)


class Election:
    """See `lockkeeper.Election`."""

    def __init__(self, core: Core, name: str) -> None:
        self._core, self.name = core, name

    def campaign(
        self,
        value: str = "",
        *,
        timeout: Duration | None = None,
        lock_delay: Duration = 0,
        max_hold: Duration | None = None,
        owner: str = "",
        priority: int = 0,
    ) -> Entering[Lock]:
        request = claim_request(
            self.name, wire.CLAIM_MODE_EXCLUSIVE, timeout, lock_delay, value=value, owner=owner, priority=priority
        )
        return _hold(self._core.hold(request, checked_max_hold(max_hold), is_candidate=True))

    async def lead[T](
        self,
        work: Callable[[Lock], Awaitable[T]],
        value: str = "",
        *,
        lock_delay: Duration = 0,
        max_hold: Duration | None = None,
        priority: int = 0,
    ) -> T:
        """Calls `work` each time this program becomes the leader, and cancels it when the leadership is lost."""
        request = claim_request(self.name, wire.CLAIM_MODE_EXCLUSIVE, None, lock_delay, value=value, priority=priority)
        return await _serve_terms(Campaign(self._core, request, checked_max_hold(max_hold)), work)

    async def leader(self) -> Holder | None:
        return next(iter(await holders(self._core, self.name, wire.CLAIM_ROLE_HOLDER).wait()), None)

    async def observe(self) -> AsyncGenerator[Holder | None]:
        with closing(LeaderWatch(self._core, self.name)) as watch:
            while True:
                for leader in await watch.next().wait():
                    yield leader


async def _serve_terms[T](campaign: Campaign, work: Callable[[Lock], Awaitable[T]]) -> T:
    while True:
        try:
            held = Lock(await campaign.win().wait())
        except StalledError as stall:
            campaign.stalled(stall)
            continue
        term = await _serve(held, work)
        if held.state != "lost":
            return term.result()
        await asyncio.sleep(campaign.lost(held._claim, None if term.cancelled() else term.exception()))


async def _serve[T](leadership: Lock, work: Callable[[Lock], Awaitable[T]]) -> asyncio.Task[T]:
    """Runs a term in its own task, so that its cancellation is never mistaken for the caller's."""

    async def run() -> T:
        async with leadership:
            return eager(await work(leadership))

    term = asyncio.create_task(run())
    term.add_done_callback(lambda _: leadership._release().detach())  # Release even if the task never starts.
    try:
        await asyncio.wait([term])
    except asyncio.CancelledError:
        term.cancel()
        with suppress(LockLostError):
            await term
        if term.exception():
            raise
    return term


class Group:
    """See `lockkeeper.Group`."""

    def __init__(self, core: Core, name: str) -> None:
        self._core, self.name = core, name

    def join(self, value: str = "") -> Entering[Lock]:
        return _hold(self._core.hold(claim_request(self.name, wire.CLAIM_MODE_MEMBER, value=value)))

    async def stay(self, value: str = "") -> NoReturn:
        """Joins, rejoins after each loss, and leaves when it is cancelled."""
        request = claim_request(self.name, wire.CLAIM_MODE_MEMBER, value=value)
        with suppress(LockLostError):  # Closing the keeper ends the membership with this error.
            await _serve_terms(Campaign(self._core, request, 0), Lock.wait_ended)
        raise ClosedError("the keeper is closed")

    async def members(self) -> list[Holder]:
        return await holders(self._core, self.name, wire.CLAIM_ROLE_MEMBER).wait()

    async def observe(self) -> AsyncGenerator[list[Holder]]:
        with closing(MemberWatch(self._core, self.name)) as watch:
            while True:
                for members in await watch.next().wait():
                    yield members
