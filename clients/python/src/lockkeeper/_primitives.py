import time
from collections.abc import Callable, Generator
from contextlib import closing
from datetime import datetime
from typing import NoReturn

from . import _atomic
from . import _wire_pb2 as wire
from ._background import Job, StalledError
from ._campaign import Campaign
from ._claim import Claim
from ._core import Core
from ._errors import ClosedError
from ._input import Duration, checked_max_hold, claim_request, permits_request
from ._lazy import assert_blocking_function, eager, finished
from ._listeners import Listener, listen_in_thread
from ._lock import BaseLock
from ._reads import Holder, LeaderWatch, MemberWatch, holders
from ._schedule import due_of
from ._threads import Wakeup


class Lock(BaseLock):
    """A granted lock, set of permits, leadership or membership.

    Its state becomes "lost" before anybody else is granted it, unless this process was stopped or an operator took it
    by force. The end of a `with` block releases it, and raises `LockLostError` if something outside the block ended it.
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

    def update(self, value: str) -> None:
        """Replaces the value that others can read. Raises like `assert_held`."""
        self._update(value).block()

    def release(self) -> None:
        """Releases the lock, and never fails. Waits at most `connect_timeout`; the keeper keeps trying after that."""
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
        """The `cron` time that this run is for, in UTC, even if the run is late or repeated. None with `every`."""
        return due_of(self._claim.due_ms)


class Semaphore:
    """Grants up to `capacity` permits at a time, by priority and then by arrival."""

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

        After a loss, `lead` campaigns again, through outages of any length. If the work returns or raises while this
        program leads, `lead` resigns and passes on the result or exception.
        """
        assert_blocking_function(work)
        request = claim_request(self.name, wire.CLAIM_MODE_EXCLUSIVE, None, lock_delay, value=value, priority=priority)
        return _serve_terms(Campaign(self._core, request, checked_max_hold(max_hold)), work)

    def leader(self) -> Holder | None:
        return next(iter(holders(self._core, self.name, wire.CLAIM_ROLE_HOLDER).block()), None)

    def observe(self) -> Generator[Holder | None]:
        """Yields the current leader and each later one, or None while there is none. A long outage may skip leaders."""
        with closing(LeaderWatch(self._core, self.name)) as watch:
            while True:
                yield from watch.next().block()


class Group:
    """A named set of members. A member stays until it is released or lost."""

    def __init__(self, core: Core, name: str) -> None:
        self._core, self.name = core, name

    def join(self, value: str = "") -> Lock:
        """Joins at once, with a value that others can read. Release the membership to leave."""
        return Lock(self._core.hold(claim_request(self.name, wire.CLAIM_MODE_MEMBER, value=value)).block())

    def stay(self, value: str = "") -> NoReturn:
        """Joins, and rejoins after each loss, through outages of any length. Raises `ClosedError` when the keeper
        closes.
        """
        request = claim_request(self.name, wire.CLAIM_MODE_MEMBER, value=value)
        _serve_terms(Campaign(self._core, request, 0), Lock.wait_ended)
        raise ClosedError("the keeper is closed")

    def members(self) -> list[Holder]:
        """Returns the members in the order in which they joined."""
        return holders(self._core, self.name, wire.CLAIM_ROLE_MEMBER).block()

    def observe(self) -> Generator[list[Holder]]:
        """Yields the members now, and after each change. Changes in quick succession may be merged."""
        with closing(MemberWatch(self._core, self.name)) as watch:
            while True:
                yield from watch.next().block()


def _serve_terms[T](campaign: Campaign, work: Callable[[Lock], T]) -> T:
    while True:
        try:
            held = Lock(campaign.win().block())
        except StalledError as stall:
            campaign.stalled(stall)
            continue
        results: list[T] = []
        try:
            with held:
                results.append(run_work(work, held))
        except Exception as error:
            if held.state == "lost":
                time.sleep(campaign.lost(held._claim, error))
                continue
            if not results:  # Keep the result of work that returned because the keeper was closed.
                raise
        return results[0]


def run_work[T, L: Lock](work: Callable[[L], T], lock: L) -> T:
    return finished(eager(work(lock)), "use lockkeeper.aio")
