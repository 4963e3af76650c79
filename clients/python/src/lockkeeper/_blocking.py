import builtins
import os
import sys
from collections.abc import Callable, Generator, Iterable
from contextlib import closing
from typing import Any, Literal

from . import _atomic
from . import _wire_pb2 as wire
from ._background import Job, ignore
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
    resize_request,
)
from ._lazy import assert_blocking_function
from ._once import Turn
from ._primitives import Election, Group, Lock, Run, Semaphore, run_work
from ._reads import NameInfo, NameWatch, WatchEvent, name_info, pages
from ._results import Codec
from ._schedule import Event, Host, Offer
from ._settings import Settings, Token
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
        connect_timeout: The limit for opening a session, and for calls that do not queue.
        tls: A directory with ca.crt, tls.crt and tls.key, which are read for each connection. With a token, ca.crt is
            enough. The default is LOCKKEEPER_TLS, or no TLS.
        token: A bearer token, or a function that another thread calls for each connection. The default comes from the
            file LOCKKEEPER_AUTH_TOKEN_FILE, or from LOCKKEEPER_AUTH_TOKEN.
        label: Identifies this client to operators. The default has the program, host and process id.
        pause_for_renewals: After a long C call has delayed a renewal, the client pauses the main thread, and any thread
            that checks a lock, for up to half a second. With False, a series of such calls can lose the locks.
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
    """True in the uWSGI master. It forks without taking the GIL, so a thread started there could hang its workers."""
    worker_id = getattr(sys.modules.get("uwsgi"), "worker_id", None)
    return worker_id is not None and worker_id() == 0


class Keeper:
    """Keeps a session renewed, and moves it to another node if one fails. All threads can share one keeper.

    If the session is lost, so are its locks, and the next call opens a new session. A forked child also opens its own.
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
        """Waits for one name, or for several at once. After an exception, nothing is held or queued.

        A lock that is taken or released inside a Django transaction keeps its names until the transaction ends.

        Args:
            timeout: How long to wait before raising `LockTimeoutError`. Without `reentrant`, a holder waits for itself.
            shared: Lets other shared holders have the lock at the same time, as readers do.
            lock_delay: Keeps everybody out for this long if this holder is lost.
            label: Shows operators what the lock is for.
            min_hold: Keeps everybody out until this long after the grant, even if the lock is released earlier.
            wait_for_release: With False, a `with` block ends once the release is queued, and reports only a loss that
                is known by then. The keeper retries the release in the background. `release()` is not affected.
            max_hold: The lock is lost, with `MaxHoldError`, this long after the grant or the last `report_progress()`.
                The name is freed after the lock delay.
            owner: Names the task that the lock is for. If that task would wait for itself, directly or through other
                owners, the call is refused with the code "DEADLOCK".
            reentrant: Grants the lock at once, with the same token, if `owner` already holds it. Release each `Lock`.
            priority: From 0 to 255. Higher priorities are granted first.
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
        """Like `lock`, but returns None instead of waiting."""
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
    ) -> builtins.list[Lock]:
        """Locks the first `count` free names out of up to 128, and returns a `Lock` for each.

        The list is shorter if fewer are free. The call never queues, and never overtakes a waiter.
        """
        request, limit = any_request(names, count, lock_delay, label, owner), checked_max_hold(max_hold)
        if transaction := _atomic.current():
            claims = transaction.lock_any(self._core, request, limit)
        else:
            claims = self._core.hold_any(request, limit).block()
        return [Lock(claim, wait_for_release, core=self._core) for claim in claims]

    def semaphore(self, name: str, capacity: int) -> Semaphore:
        """Returns a semaphore. All its users must give the same capacity, unless it was resized."""
        return Semaphore(self._core, checked_name(name), capacity)

    def resize(self, name: str, capacity: int) -> None:
        """Sets the capacity of a semaphore, even one in use. Requires the permission `force`.

        The new capacity overrides the one that programs give. Holders keep their permits.
        """
        self._core.resize(resize_request(name, capacity)).block()

    def unset_capacity(self, name: str) -> None:
        """Undoes `resize`. It is refused while the resized semaphore has holders or waiters."""
        self._core.resize(wire.ResizeRequest(name=checked_name(name), unset=True)).block()

    def get(self, name: str) -> NameInfo:
        """Returns the holders, waiters and members of a name. The read is linearizable."""
        return name_info(self._core, checked_name(name)).block()

    def list(self, prefix: str = "") -> Generator[NameInfo]:
        """Yields the names in use that begin with `prefix`, in order. They are read in pages."""
        for page in pages(self._core, checked_name(prefix)):
            yield from page.block()

    def watch(self, name: str) -> Generator[WatchEvent]:
        """Yields the state of a name, then each change. If an outage may have hidden changes, yields the state
        again.
        """
        with closing(NameWatch(self._core, checked_name(name))) as watch:
            while True:
                yield from watch.next().block()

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
        """Runs `work` unless it has been done for this key. All callers get its result, stored as JSON of at most 16
        KiB.

        Work that has begun runs again only if it raised `NotDoneError`. After any other failure, or if this caller is
        lost or closed, other callers get `NoResultError`. If the work writes in a Django transaction or calls
        `on_commit`, the result is stored after the commit, and a rollback counts as a failure.

        Args:
            ttl: How long the result is stored, up to 31 days.
            fingerprint: Identifies the work. The call is refused while the key is in use with another fingerprint.
            timeout: How long to wait for another caller that runs the work.
            lock_delay: How long nobody takes over if this caller is lost. The default is the session's TTL.
            strict: With False, the next caller repeats work that failed or whose caller was lost, unless the exception
                is or wraps a `LockkeeperError` whose outcome is "done" or "unknown".
            codec: Converts a result that JSON cannot represent, such as a `Decimal`.
            max_hold: Limits the work, as for a lock. At the limit, a strict key becomes unknown, and any other key goes
                to the next caller. Work that returns later still stores its result, as after any loss.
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
                result = turn.result_of(claim, run_work(work, Lock(claim)))
            transaction = _atomic.current()  # Without autocommit, the work may have begun or ended a transaction.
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
        stop: Event | None = None,
    ) -> None:
        """Calls `work` on one of the hosts that share this schedule, at each `cron` time or once per period.

        The call continues through outages and failed runs. It raises `InvalidError` for invalid options, and
        `ClosedError` once the keeper is closed and the run in progress has ended.

        Args:
            cron: Five fields, or six with seconds first. `time_zone` names the zone, UTC by default.
            every: Instead of `cron`, the time between the starts of two runs.
            at_most: After this time a run fails and loses its lock, so that another host may run.
            at_least: The minimum time between the starts of two runs.
            when_late: With "queue", a run that cannot begin on time waits. Otherwise it is skipped.
            strict: With False, another host repeats a run interrupted by a crash, a lost session or a shutdown.
            on_error: Gets the errors of runs and outages, and the reason for each skipped, blocked or interrupted run.
                By default they are logged. If it raises, the schedule ends.
            stop: Once this event is set, no further run begins, and the call returns after the run in progress.
        """
        request = offer_request(name, cron, time_zone, every, at_least, when_late, strict, label)
        host = Host(self._core, request, at_most, stop)
        on_error = host.log if on_error is None else on_error
        assert_blocking_function(work)
        assert_blocking_function(on_error, "on_error")
        while not host.is_stopped:
            offer = Offer(host)
            try:
                claim = offer.claim_of(offer.take_unless_stopped().block())
            except InvalidError, ClosedError:
                raise
            except LockkeeperError as error:
                on_error(error.with_traceback(None))
                continue
            if claim is None:
                return
            failure = None
            try:
                run_work(work, Run(claim))
            except Exception as error:
                failure = error
            except BaseException as interrupt:
                offer.end(claim, interrupt, is_stopped=True).block()
                raise
            for each in (failure, offer.end(claim, failure).block()):
                if each is not None:
                    on_error(each)

    def close(self) -> None:
        """Notifies all holders, and ends all waits and memberships. Other unreleased names stay held.

        It waits up to two seconds for the releases, and two more for the cluster. After that, the keeper renews its
        session while a block, a transaction or the work of `once`, `lead` or `schedule` runs, and for up to five
        minutes for any other `Lock`. A normal exit frees everything, unless another thread of the program is still
        alive.
        """
        self._core.close().block()

    def __enter__(self) -> Keeper:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
