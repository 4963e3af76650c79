import os
import sys
import time
from collections.abc import Callable, Generator, Iterable
from contextlib import closing
from datetime import datetime
from typing import Any, Literal, NoReturn

from . import _atomic
from . import _wire_pb2 as wire
from ._background import Job, StalledError, ignore
from ._campaign import Campaign
from ._claim import Claim
from ._core import Core
from ._errors import ClosedError, InvalidError, LockkeeperError, LockTimeoutError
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
from ._lazy import assert_blocking_function, eager, finished
from ._listeners import Listener, listen_in_thread
from ._lock import BaseLock
from ._once import Turn
from ._reads import Holder, LeaderWatch, MemberWatch, holders
from ._results import Codec
from ._schedule import Host, Offer, due_of
from ._settings import Settings, Token
from ._threads import Wakeup
from ._writes import Writes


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
) -> Keeper:
    """Opens a session with a cluster. All durations are seconds or a `timedelta`.

    Args:
        addresses: host:port of some nodes. The default is LOCKKEEPER_ADDRESSES, or the nodes of `lockkeeper dev`.
        ttl: How long the session and its locks survive without a renewal.
        connect_timeout: Limits the opening of a session, and calls that wait in no queue.
        tls: A directory with ca.crt, tls.crt and tls.key, which are read for each connection. With a token,
            ca.crt is enough. The default is LOCKKEEPER_TLS, or no TLS.
        token: A bearer token, or a function that another thread calls for each connection. The default reads the
            file LOCKKEEPER_AUTH_TOKEN_FILE, or takes LOCKKEEPER_AUTH_TOKEN.
        label: Shows operators which client this is. The default has the program, the host and the process id.
        pause_for_renewals: After a long C call has delayed a renewal, the client pauses the main thread, and a
            thread that checks a lock, for up to half a second. With False, a series of such calls can lose the locks.
        lazy: Returns at once, so that a program can start while the cluster is down. The first call connects.
    """
    core = Core(Settings(addresses, ttl, connect_timeout, tls, token, label, pause_for_renewals))
    if lazy or _is_uwsgi_master():
        return Keeper(core)
    try:
        core.connect().block()
    except BaseException:
        core.close().block()
        raise
    return Keeper(core)


def _is_uwsgi_master() -> bool:
    """It forks without taking the GIL, so a worker would hang if our thread held the GIL at that moment."""
    worker_id = getattr(sys.modules.get("uwsgi"), "worker_id", None)
    return worker_id is not None and worker_id() == 0


class Lock(BaseLock):
    """Something that was granted: a lock, permits, a leadership or a membership.

    It becomes lost before anybody else is granted it, unless this process was stopped or an operator took it by
    force. The end of a `with` block releases it, and raises `LockLostError` if anything but the block has ended it.
    """

    def __init__(
        self, claim: Claim, wait_for_release: bool = True, names: tuple[str, ...] = (), core: Core | None = None
    ) -> None:
        """Give `core` if a transaction may keep the claim."""
        super().__init__(claim, wait_for_release, names)
        self._core = core

    def wait_ended(self, timeout: Duration | None = None) -> bool:
        """Returns True as soon as the lock is lost or released, or False after `timeout`."""
        wakeup = Wakeup()
        for seconds in self._waits(timeout, wakeup.notify):
            wakeup.wait(seconds)
        return self._claim.has_ended

    def release(self) -> None:
        """Never fails. It waits for at most `connect_timeout`, and the keeper goes on trying after that."""
        self._release().block()

    def __enter__(self) -> Lock:
        self._begin_block()
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if release := self._end_block():
            release.block()
        self._check_block(error)

    def _release(self) -> Job[None]:
        claim = self._claim
        if self._core and not claim.is_released and (transaction := _atomic.current()) and claim.has_name:
            transaction.keep(self._core, claim)
        return super()._release()

    def _listen(self, listener: Listener) -> None:
        listen_in_thread(listener)


class Run(Lock):
    """The lock under which a scheduled job runs."""

    @property
    def due(self) -> datetime | None:
        """The time of `cron` that this run is for, in UTC, also if it is late or repeated. None with `every`."""
        return due_of(self._claim.due_ms)


class Keeper:
    """Has a session, renews it, and moves it to another node if one fails. All threads can share one keeper.

    If the session is lost, so are its locks, and the next call opens a new one. So does a call in a forked child.
    """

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
    ) -> Lock:
        """Waits for one name, or for several at once. After an exception, nothing is held and nothing waits.

        A lock that is taken or released inside a transaction of Django keeps its names until that has ended.

        Args:
            timeout: When to raise `LockTimeoutError`. Without `reentrant`, a holder would wait for itself.
            shared: Lets other shared holders have the lock at the same time, as readers do.
            lock_delay: Keeps everybody out for this long if this holder is lost.
            label: Shows operators what the lock is needed for.
            min_hold: Keeps everybody out until this long after the grant, even if the lock is released earlier.
            wait_for_release: With False, a `with` block ends when the release is queued, and reports only a loss that
                is known by then. The keeper repeats the release until it is answered. `release()` is not affected.
            max_hold: The lock is lost, with `MaxHoldError`, this long after the grant or the last `report_progress()`.
                The name is freed for others after the lock delay.
            owner: Names the task that the lock is for. If that task would wait for itself, directly or through other
                owners, the call is refused with the code "DEADLOCK".
            reentrant: Grants the lock at once, with the same token, if `owner` holds it already. Release each `Lock`.
            priority: Passes waiters with a lower one. It is from 0 to 255.
        """
        mode = wire.CLAIM_MODE_SHARED if shared else wire.CLAIM_MODE_EXCLUSIVE
        request = claim_request(names, mode, timeout, lock_delay, label, "", min_hold, owner, reentrant, priority)
        limit = checked_max_hold(max_hold)
        if transaction := _atomic.current():
            claim = transaction.lock(self._core, request, limit)
        else:
            claim = self._core.hold(request, limit).block()
        return Lock(claim, wait_for_release, tuple(request.names), self._core)

    def try_lock(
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
        """Returns None instead of waiting."""
        try:
            return self.lock(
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

    def try_lock_any(
        self,
        names: Names,
        count: int = 1,
        *,
        lock_delay: Duration = 0,
        label: str = "",
        wait_for_release: bool = True,
        max_hold: Duration | None = None,
        owner: str = "",
    ) -> list[Lock]:
        """Locks the first `count` of up to 128 names that are free now, each with a `Lock` of its own.

        It returns fewer, or none, if fewer are free. It never waits in a queue, and passes no waiter.
        """
        request, limit = any_request(names, count, lock_delay, label, owner), checked_max_hold(max_hold)
        if transaction := _atomic.current():
            claims = transaction.lock_any(self._core, request, limit)
        else:
            claims = self._core.hold_any(request, limit).block()
        return [Lock(claim, wait_for_release, core=self._core) for claim in claims]

    def semaphore(self, name: str, capacity: int) -> Semaphore:
        """All users of a semaphore must give the same capacity, unless it was resized."""
        return Semaphore(self._core, checked_name(name), capacity)

    def resize(self, name: str, capacity: int) -> None:
        """Sets the capacity of a semaphore, which may be in use. It needs the permission `force`.

        From now on it replaces the capacity that programs give. Holders keep their permits.
        """
        self._core.resize(resize_request(name, capacity)).block()

    def unset_capacity(self, name: str) -> None:
        """Undoes `resize`. It is refused while the resized semaphore has holders or waiters."""
        self._core.resize(wire.ResizeRequest(name=checked_name(name), unset=True)).block()

    def election(self, name: str) -> Election:
        return Election(self._core, checked_name(name))

    def group(self, name: str) -> Group:
        return Group(self._core, checked_name(name))

    def once(
        self,
        key: str,
        work: Callable[[Lock], object],
        *,
        ttl: Duration,
        fingerprint: str = "",
        timeout: Duration | None = None,
        lock_delay: Duration | None = None,
        strict: bool = True,
        codec: Codec | None = None,
        max_hold: Duration | None = None,
    ) -> Any:
        """Runs `work` unless it has been done for this key. All callers get its result, through JSON of at most 16 KiB.

        Work that has begun runs again only if it has raised `NotDoneError`. If it fails otherwise, or this caller is
        lost or closed, others get `NoResultError`. If the work writes in a transaction of Django, its result is stored
        after the commit, and a rollback counts as a failure of the work.

        Args:
            ttl: How long the result is stored, up to 31 days.
            fingerprint: Identifies the work. While the key is in use with another one, the call is refused.
            timeout: How long to wait for another caller that runs the work.
            lock_delay: How long nobody takes over if this caller is lost. The default is the TTL of the session.
            strict: With False, the next caller repeats work whose caller was lost or that has failed, unless its
                exception is or wraps a `LockkeeperError` whose outcome is "done" or "unknown".
            codec: Converts a result that JSON does not have, such as a `Decimal`.
            max_hold: Limits the work as it limits a lock. At the limit, a strict key becomes unknown, and any other
                may be run by the next caller. Work that returns later still stores its result, as after any loss.
        """
        assert_blocking_function(work)
        turn = Turn(self._core, key, ttl, fingerprint, timeout, lock_delay, strict, codec, max_hold)
        transaction = _atomic.current()
        if transaction and (data := transaction.results.data_for(turn)) is not None:
            return turn.decode(data)
        writes, take = Writes(transaction.writers if transaction else []), turn.take().block
        claim = transaction.wait(turn.request, take) if transaction else take()
        if not isinstance(claim, Claim):
            return turn.decode(claim.stored_result.data)
        turn.begin(claim)
        try:
            with writes.noticing():
                result = turn.result_of(claim, _run(work, Lock(claim)))
            transaction = _atomic.current()  # Without autocommit, the work may have begun or ended one.
            is_pending = transaction is not None and transaction.keep_result(turn, claim, result, writes)
        except BaseException as error:
            turn.fail(claim, error).block()
            raise
        if writes.are_lost() and not is_pending:
            Job(lambda: turn.settle(claim, None), fallback=ignore).block()
            return turn.report(claim, result, True)
        return turn.report(claim, result, is_pending or turn.succeed(claim, result).block())

    def schedule(
        self,
        name: str,
        work: Callable[[Run], object],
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
    ) -> NoReturn:
        """Calls `work` on one of all hosts with this schedule, at each time of `cron` or once per period.

        This goes on through outages and failed runs. It raises `InvalidError` for invalid options, and `ClosedError`
        once the keeper is closed and the run in progress has ended.

        Args:
            cron: Five fields, or six that begin with the second. `time_zone` is a place, and UTC by default.
            every: Instead of `cron`, the time from the start of one run to that of the next.
            at_most: After this time a run has failed and its lock is lost, so that another host may run.
            at_least: No run begins within this time of the start of another.
            when_late: With "queue", a run that cannot begin at its time waits. Otherwise it is skipped.
            strict: With False, another host repeats a run that a crash, a lost session or a shutdown has interrupted.
            on_error: Gets the errors of runs and outages, and the reason for each run that is skipped, held up or
                interrupted. By default they are logged. An exception that it raises ends the schedule.
        """
        request = offer_request(name, cron, time_zone, every, at_least, when_late, strict, label)
        host = Host(self._core, request, at_most)
        on_error = host.log if on_error is None else on_error
        assert_blocking_function(work)
        assert_blocking_function(on_error, "on_error")
        while True:
            offer = Offer(host)
            try:
                claim = offer.claim_of(offer.take().block())
            except InvalidError, ClosedError:
                raise
            except LockkeeperError as error:
                on_error(error.with_traceback(None))
                continue
            failure = None
            try:
                _run(work, Run(claim))
            except Exception as error:
                failure = error
            except BaseException as stop:
                offer.end(claim, stop, is_stopped=True).block()
                raise
            for each in (failure, offer.end(claim, failure).block()):
                if each is not None:
                    on_error(each)

    def close(self) -> None:
        """Tells all holders, and ends all waits and memberships. It frees nothing else that is not released.

        This waits for the releases for up to two seconds, and as long for the cluster. After that, the keeper renews
        its session while a block, a transaction or the work of `once`, `lead` or `schedule` runs, and for up to five
        minutes for any other `Lock`. A normal exit frees everything, unless another thread of the program still lives.
        """
        self._core.close().block()

    def __enter__(self) -> Keeper:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Semaphore:
    """Has as many holders as it has permits, in order of arrival."""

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
    ) -> Lock:
        """Waits for permits, as `Keeper.lock` waits for a lock."""
        request = permits_request(self.name, self.capacity, permits, timeout, lock_delay, owner, priority)
        claim = _atomic.limited(request, self._core.hold(request, checked_max_hold(max_hold)).block)
        return Lock(claim, wait_for_release)


class Election:
    """A lock whose holder, the leader, has a value that everybody can read."""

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
    ) -> Lock:
        """Waits until this program leads. Release the leadership to resign."""
        request = claim_request(
            self.name, wire.CLAIM_MODE_EXCLUSIVE, timeout, lock_delay, value=value, owner=owner, priority=priority
        )
        return Lock(self._core.hold(request, checked_max_hold(max_hold), is_candidate=True).block())

    def lead[T](
        self,
        work: Callable[[Lock], T],
        value: str = "",
        *,
        lock_delay: Duration = 0,
        max_hold: Duration | None = None,
        priority: int = 0,
    ) -> T:
        """Calls `work` each time this program becomes the leader. The work must end when its leadership does.

        After a loss, this campaigns again, through outages of any length. If the work returns or raises while this
        program leads, this resigns and does the same.
        """
        assert_blocking_function(work)
        request = claim_request(self.name, wire.CLAIM_MODE_EXCLUSIVE, None, lock_delay, value=value, priority=priority)
        campaign = Campaign(self._core, request, checked_max_hold(max_hold))
        while True:
            try:
                leadership = Lock(campaign.win().block())
            except StalledError as stall:
                campaign.stalled(stall)
                continue
            results: list[T] = []
            try:
                with leadership:
                    results.append(_run(work, leadership))
            except Exception as error:
                if leadership.state == "lost":
                    time.sleep(campaign.lost(leadership._claim, error))
                    continue
                if not results:  # To close the keeper is an orderly way to make the work return.
                    raise
            return results[0]

    def leader(self) -> Holder | None:
        return next(iter(holders(self._core, self.name, wire.CLAIM_ROLE_HOLDER).block()), None)

    def observe(self) -> Generator[Holder | None]:
        """Yields the leader and each later one; None while there is none. A long outage may hide some."""
        with closing(LeaderWatch(self._core, self.name)) as watch:
            while True:
                yield from watch.next().block()


class Group:
    """Shows who has joined. A member whose session ends has left."""

    def __init__(self, core: Core, name: str) -> None:
        self._core, self.name = core, name

    def join(self, value: str = "") -> Lock:
        """Joins at once, with a value that others can read. Release the membership to leave."""
        return Lock(self._core.hold(claim_request(self.name, wire.CLAIM_MODE_MEMBER, value=value)).block())

    def members(self) -> list[Holder]:
        """Returns the members in the order in which they joined."""
        return holders(self._core, self.name, wire.CLAIM_ROLE_MEMBER).block()

    def observe(self) -> Generator[list[Holder]]:
        """Yields the members now, and whenever they have changed. Changes in quick succession may come as one."""
        with closing(MemberWatch(self._core, self.name)) as watch:
            while True:
                yield from watch.next().block()


def _run[T, L: Lock](work: Callable[[L], T], lock: L) -> T:
    return finished(eager(work(lock)), "use lockkeeper.aio")
