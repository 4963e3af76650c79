import asyncio
import logging
import math
import os
import weakref
from collections.abc import Callable, Iterable
from typing import NamedTuple, Protocol

from . import _wire_pb2 as wire
from ._background import call_soon
from ._caller import caller, is_in_signal_handler, is_task_of_release
from ._errors import LockkeeperError, LockLostError, MaxHoldError, Outcome
from ._lease import State, now
from ._reports import duration, log_soon, quoted, report_always, report_leak
from ._requests import Request
from ._scopes import enter_scope, scopes
from ._session_view import SessionView


class _End(NamedTuple):
    state: State
    reason: str
    is_unexpected: bool = False
    error: type[LockLostError] = LockLostError
    keeps_name: bool = False
    """True if only the handle has ended. The name stays held for its work, and can still be lost."""


_EXPIRED = _End("lost", "no renewal was acknowledged in time")
_INHERITED = _End("lost", "it belongs to the parent of this forked process")


class ClaimSession(SessionView, Protocol):
    def forget(self, claim: Claim) -> bool: ...
    def queue_release(self, claim: Claim) -> bool: ...
    async def change(self, message: wire.NumberedRequest) -> None: ...


class Claim:
    """A grant that a session holds. Any thread may read or end it, but only the background thread releases it."""

    def __init__(
        self,
        session: ClaimSession,
        names: Iterable[str],
        grant: wire.AcquireResponse,
        wanted: wire.AcquireRequest | wire.AcquireAnyRequest,
        max_hold: float,
    ) -> None:
        self.session = session
        self.names = tuple(names)
        self.token = self.fencing_token = grant.token
        self.permit_numbers = tuple(grant.permit_numbers)
        self.due_ms = grant.due_ms
        self.kind = (wire.CLAIM_MODE_EXCLUSIVE, 0)
        """The claim's mode and semaphore capacity."""
        self.owner, self.lock_delay_ms = wanted.owner, wanted.lock_delay_ms
        self.min_hold = wanted.min_hold_ms / 1000
        self.free_at = 0.0
        """When a minimum hold ends that the cluster does not know of. The release sends the rest as a cooldown."""
        self.hold: Hold | None = None
        self.max_hold = max_hold
        self.granted_at = self._progress_at = now()
        self.lock: weakref.ref[object] | None = None
        """The application's handle, polled to detect a leak. A finalizer would swallow KeyboardInterrupt."""
        self.is_working = False
        """True from the start of the work of `once` or `schedule` until its outcome is sent."""
        self.is_released = False
        """True once the program has released the handle, or its work has ended. The name may still be kept."""
        self.kept_for: set[object] = set()
        """What delays the release: transactions, and open handles that reused this claim's names in one."""
        self.relies_on: list[Claim] = []
        self.release: Request | None = None
        self.release_note: str | None = None
        self.is_in_block = False
        self.listening: object = None
        """The task or thread that last called `on_lost`."""
        self.wakeups: set[Callable[[], None]] = set()
        """Callbacks that run after each change, in any thread. They must not block."""
        # The reasons why the claim ended. The first decides its state, so no mutex is needed.
        self._ends: list[_End] = []
        self._block_owner: object = None
        self._pid = os.getpid()

    @property
    def is_inherited(self) -> bool:
        return self._pid != os.getpid()

    @property
    def state(self) -> State:
        if self.is_inherited:
            return "lost"
        self.session.priority.give_way()
        self._check_limit()
        by_clock = self.session.lease.state()
        return self._ends[0].state if self._ends else by_clock

    @property
    def has_ended(self) -> bool:
        return self.state in ("lost", "released")

    @property
    def is_kept(self) -> bool:
        return bool(self.kept_for)

    @property
    def has_work(self) -> bool:
        return self.is_in_block or self.is_working or self.is_kept

    @property
    def _has_name(self) -> bool:
        return not self._ends or all(end.keeps_name for end in self._ends)

    @property
    def has_name(self) -> bool:
        """True while the name is held, even if the handle has ended."""
        return self.state != "lost" and self._has_name

    @property
    def is_taken_away(self) -> bool:
        """True if the claim ended other than by its holder's own action."""
        return self.state == "lost" or any(end.is_unexpected for end in self._ends[:1])

    @property
    def limit_at(self) -> float:
        is_limited = self.max_hold and self._has_name and not self.is_released
        return self._progress_at + self.max_hold if is_limited else math.inf

    def report_progress(self) -> None:
        self.assert_held()
        for claim in self.hold.limited if self.hold else ():
            claim._progress_at = now()

    def changes_at(self) -> float:
        """Returns the next time at which the state changes by itself, or infinity if the claim has ended."""
        lease = self.session.lease
        at = {"held": lease.unsure_at, "unsure": lease.deadline}.get(self.state, math.inf)
        return min(at, self.hold.limit_at()) if self.hold and at < math.inf else at

    def loss(self, outcome: Outcome = "not done") -> LockLostError:
        end, names = self._end(), ", ".join(map(repr, self.names))
        return end.error(f"{names} with token {self.token} is no longer held: {end.reason}", outcome=outcome)

    def _end(self) -> _End:
        end = _INHERITED if self.is_inherited else next(iter(self._ends), _EXPIRED)
        if end is not _EXPIRED:
            return end
        return end._replace(reason=f"{end.reason}; {self.session.route.describe_loss(self.session.lease.pause)}")

    def assert_held(self) -> None:
        if self.has_ended:
            raise self.loss()

    def assert_has_name(self) -> None:
        if not self.has_name:
            raise self.loss()

    def assert_name_kept(self, outcome: Outcome) -> None:
        """Raises if the name was lost while it was kept after its handle ended."""
        if any(end.keeps_name for end in self._ends) and not self.is_inherited:
            self.end("released", "it was released", keeps_name=True)
            if self.state == "lost":
                raise self.loss(outcome)

    def enter_block(self) -> None:
        self.is_in_block = True
        self._block_owner = caller()
        enter_scope(self)

    def enter_work(self) -> None:
        self.is_working = True
        enter_scope(self)

    def keep_for(self, transaction: object) -> None:
        if transaction not in self.kept_for:
            self.kept_for.add(transaction)
            enter_scope(self)

    def is_called_by_block(self) -> bool:
        return (self._block_owner == caller() or self in scopes()) and not is_in_signal_handler()

    def end(
        self,
        state: State,
        reason: str,
        *,
        is_unexpected: bool = False,
        keeps_name: bool = False,
        error: type[LockLostError] = LockLostError,
    ) -> None:
        self._check_limit()
        if not self._has_name or self.is_inherited:
            return
        if state == "released" and self.session.lease.state() == "lost":
            self._add_end(_EXPIRED)
        elif not (keeps_name and self._ends):
            self._add_end(_End(state, reason, is_unexpected, error, keeps_name))

    def end_by_close(self, *, is_unexpected: bool = False) -> None:
        self.end("released", "the keeper is closed", is_unexpected=is_unexpected, keeps_name=True)

    def end_overdue(self) -> None:
        if self.hold and self._has_name:
            self._add_end(_End("lost", self.hold.overdue, error=MaxHoldError))

    def _check_limit(self) -> None:
        if self.hold and self._has_name and not self.is_inherited and self.hold.is_overdue():
            self.end_overdue()

    def _add_end(self, end: _End) -> None:
        if end.state == "lost" and self._ends and self._has_name:
            self._ends.insert(0, end)
        else:
            self._ends.append(end)
        self._notify()
        if self._ends[0] is end and end.state == "lost":
            self._watch_work()

    def _watch_work(self) -> None:
        if not self.has_work:
            return
        lost_at, reason = now(), self._end().reason

        def check() -> None:
            if self.has_work:
                work, late = f"the work for {quoted(*self.names)}", duration(now() - lost_at)
                report_always(f"{work} still runs {late} after its lock was lost: {reason}")

        call_soon(lambda: asyncio.get_running_loop().call_later(self.session.settings.ttl, check))

    def report_if_dropped(self) -> None:
        """Warns if the handle was garbage collected while held, except for members, `once` keys and locks with
        listeners.
        """
        if self.lock is None or self.lock() is not None:
            return
        self.lock = None
        if not (self._ends or self.wakeups or self.kind[0] in (wire.CLAIM_MODE_MEMBER, wire.CLAIM_MODE_WORK)):
            dropped = f"the handle of {quoted(*self.names)} was dropped while it was held"
            report_leak(f"{dropped}; the lock stays held until the session ends")

    def warn_of_release_by_other_task(self) -> None:
        """Warns if a subtask of the block releases its lock. It can't raise, as the block may be awaiting that task."""
        task = caller()
        if isinstance(task, asyncio.Task) and task is not self._block_owner and not is_task_of_release():
            message = "the block of %r goes on without its lock, which a task of that block has released"
            log_soon(logging.WARNING, message, self.names[0])

    def handle(self, notice: wire.ClaimNotice) -> None:
        if notice.kind == wire.NOTICE_KIND_LOST:
            self._correct_to_lost(f"it was taken by force: {notice.note}".removesuffix(": "))
        elif notice.kind == wire.NOTICE_KIND_RELEASE_REQUESTED and self.release_note is None:
            self.release_note = notice.note
            self._notify()

    def release_with(self, effects: wire.ReleaseRequest) -> Request:
        self.end("released", "it was released")
        self.session.forget(self)
        effects.token = self.token
        return self.session.requests.submit(wire.NumberedRequest(release=effects), self.token if self.hold else 0)

    def release_soon(self) -> Request | None:
        if self.is_kept or self.is_inherited:
            return None
        while self.relies_on:
            other = self.relies_on.pop()
            other.kept_for.discard(self)
            other.release_if_unused()
        if self.session.is_over() or not self.session.forget(self):
            return None
        if self.hold and self.hold.shares:
            self.hold.shares -= 1
            for other in self.hold.claims:
                other.free_at = max(other.free_at, self.free_at)
            self.end("released", "it was released")
            self.session.close_if_drained()
            return None
        cooldown_ms = max(0, math.ceil((self.free_at - now()) * 1000)) if self.free_at else 0
        self.release = release = self.release_with(wire.ReleaseRequest(cooldown_ms=cooldown_ms))
        release.then(lambda: self._check_release(release.outcome, cooldown_ms))
        return release

    def release_if_unused(self) -> Request | None:
        return self.release_soon() if self.is_released and not self.has_work else None

    def confirm(self, release: Request | None) -> asyncio.Future[None]:
        if release:
            return release.answered(self.session.settings.connect_timeout)
        nothing: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        nothing.set_result(None)
        return nothing

    def _check_release(self, outcome: wire.NumberedReply | LockkeeperError | None, cooldown_ms: int) -> None:
        if not isinstance(outcome, LockkeeperError):
            return
        if outcome.code == "NOT_HELD":
            self._correct_to_lost(str(outcome))
        elif cooldown_ms:  # The cooldown was refused, so hold the claim for that long instead.
            asyncio.get_running_loop().call_later(cooldown_ms / 1000, self._release_without_cooldown)

    def _release_without_cooldown(self) -> None:
        if not self.session.is_over():
            self.release_with(wire.ReleaseRequest())

    def _correct_to_lost(self, reason: str) -> None:
        """Marks the claim as lost, even if it was released here, because the cluster ended it first."""
        self.session.forget(self)
        was_held = self._has_name
        self._ends.insert(0, _End("lost", reason))
        self._notify()
        if was_held:
            self._watch_work()

    def _notify(self) -> None:
        for wake in self.wakeups.copy():
            wake()


class Hold:
    """The state shared by all claims with one token. It exists only with an owner, a maximum hold or a reuse."""

    def __init__(self, first: Claim, on_overdue: Callable[[Hold], None]) -> None:
        self._on_overdue = on_overdue
        self.session, self.token, self.names = first.session, first.token, first.names
        self.owner, self.lock_delay_ms = first.owner, first.lock_delay_ms
        self.claims: set[Claim] = set()
        """The unreleased claims. Only the background thread reads this set."""
        self.limited: tuple[Claim, ...] = ()
        self.shares = 0
        """The number of extra claims created locally. The cluster does not know them, so their releases are not
        sent.
        """
        self.overdue = ""
        """The reason for the loss once a maximum hold has passed, or ""."""
        self.was_idle = False

    def add(self, claim: Claim) -> None:
        self.claims.add(claim)
        if claim.max_hold:
            self.limited += (claim,)

    def remove(self, claim: Claim) -> None:
        self.claims.discard(claim)
        if claim.max_hold:
            self.limited = tuple(each for each in self.limited if each is not claim)

    def clear(self) -> None:
        self.claims, self.limited = set(), ()

    def limit_at(self) -> float:
        return min((claim.limit_at for claim in self.limited), default=math.inf)

    def is_overdue(self) -> bool:
        """True once a maximum hold has passed. Reads the clock, because timers may be late. Any thread may call it."""
        for claim in self.limited:
            if not self.overdue and now() >= claim.limit_at and self.session.lease.state() != "lost":
                self.overdue = f"it was held for longer than its maximum hold of {duration(claim.max_hold)}"
                call_soon(lambda: self._on_overdue(self))
        return bool(self.overdue)

    def changes(self) -> list[Request]:
        """Returns the unanswered releases and reentrant acquires of this claim."""
        requests, names = self.session.requests, set(self.names)
        entries = (each for name in names for each in requests.about((self.owner, name)))
        return [
            *requests.about(self.token),
            *(each for each in entries if each.wanted and set(each.wanted.names) <= names),
        ]
