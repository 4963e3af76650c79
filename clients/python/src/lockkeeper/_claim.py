from __future__ import annotations

import asyncio
import logging
import math
import os
from collections.abc import Callable, Iterable
from contextvars import ContextVar
from typing import TYPE_CHECKING, NamedTuple

from . import _wire_pb2 as wire
from ._caller import caller, is_in_signal_handler, is_task_of_release
from ._errors import LockkeeperError, LockLostError, Outcome
from ._lease import State
from ._requests import Request
from ._waiting import log_soon

if TYPE_CHECKING:
    from ._session import Session


class _End(NamedTuple):
    state: State
    reason: str
    is_unexpected: bool = False


_EXPIRED = _End("lost", "no renewal was acknowledged in time")
_INHERITED = _End("lost", "it belongs to the parent of this forked process")

# The running code is inside the `with` blocks of these claims.
_blocks: ContextVar[tuple[Claim, ...]] = ContextVar("lockkeeper.blocks", default=())


class Claim:
    """Something that a session holds. Any thread may read it and end it. Only the background thread releases it."""

    def __init__(self, session: Session, names: Iterable[str], grant: wire.AcquireResponse) -> None:
        self.session = session
        self.names = tuple(names)
        self.token = grant.token
        self.permit_numbers = tuple(grant.permit_numbers)
        self.kind = (wire.CLAIM_MODE_EXCLUSIVE, 0)
        """The mode and the capacity."""
        self.release: Request | None = None
        self.cooldown_on_close_ms = 0
        self.release_note: str | None = None
        self.is_in_block = False
        self.listening: object = None
        """The task or thread that has called `on_lost`."""
        self.wakeups: set[Callable[[], None]] = set()
        """These are called after each change, in any thread. They must not block."""
        self._ends: list[_End] = []  # The first one counts, which needs no mutex.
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
        by_clock = self.session.lease.state()
        return self._ends[0].state if self._ends else by_clock

    @property
    def has_ended(self) -> bool:
        return self.state in ("lost", "released")

    @property
    def is_taken_away(self) -> bool:
        """True if the claim has ended, and its holder has not caused that."""
        return self.state == "lost" or any(end.is_unexpected for end in self._ends[:1])

    def changes_at(self) -> float:
        """Returns when time alone changes the state next, which is never once the claim has ended."""
        lease = self.session.lease
        return {"held": lease.unsure_at, "unsure": lease.deadline}.get(self.state, math.inf)

    def loss(self, outcome: Outcome = "not done") -> LockLostError:
        end = _INHERITED if self.is_inherited else next(iter(self._ends), _EXPIRED)
        reason = f"{end.reason}; {self.session.route.describe()}" if end is _EXPIRED else end.reason
        names = ", ".join(map(repr, self.names))
        return LockLostError(f"{names} with token {self.token} is no longer held: {reason}", outcome=outcome)

    def assert_held(self) -> None:
        if self.has_ended:
            raise self.loss()

    def enter_block(self) -> None:
        _blocks.set((*(each for each in _blocks.get() if each.is_in_block), self))
        self.is_in_block = True
        self._block_owner = caller()

    def is_called_by_block(self) -> bool:
        return self in _blocks.get() and not is_in_signal_handler()

    def is_called_by_holder(self) -> bool:
        if self.is_in_block:
            return self.is_called_by_block()
        return self.listening == caller() and not is_in_signal_handler()

    def end(self, state: State, reason: str, *, is_unexpected: bool = False) -> None:
        if not self._ends and not self.is_inherited:
            is_too_late = state == "released" and self.session.lease.state() == "lost"
            self._ends.append(_EXPIRED if is_too_late else _End(state, reason, is_unexpected))
            self._notify()

    def warn_of_release_by_other_task(self) -> None:
        """A task inherits the context of a block, and asyncio does not show whether that block awaits it."""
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
        self.session.claims.pop(self.token, None)
        effects.token = self.token
        return self.session.requests.submit(wire.NumberedRequest(release=effects))

    def release_soon(self) -> Request | None:
        if self.is_inherited or self.session.is_over() or self.token not in self.session.claims:
            return None
        self.release = self.release_with(wire.ReleaseRequest())
        self.release.outcome.add_done_callback(lambda outcome: self._check_release(outcome.result()))
        return self.release

    async def confirm(self, release: Request | None) -> None:
        if release is None:
            return
        await asyncio.wait([release.outcome], timeout=self.session.settings.connect_timeout)

    def _check_release(self, outcome: wire.NumberedReply | LockkeeperError) -> None:
        if isinstance(outcome, LockkeeperError) and outcome.code == "NOT_HELD":
            self._correct_to_lost(str(outcome))

    def _correct_to_lost(self, reason: str) -> None:
        """The cluster has ended the claim before any release arrived."""
        self.session.claims.pop(self.token, None)
        self._ends.insert(0, _End("lost", reason))
        self._notify()

    def _notify(self) -> None:
        for wake in self.wakeups.copy():
            wake()
