from __future__ import annotations

import asyncio
import concurrent.futures
import os
from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING

from . import _wire_pb2 as wire
from ._errors import LockkeeperError, LockLostError, Outcome, raised_by_work
from ._lease import State
from ._requests import Request
from ._waiting import start_thread

if TYPE_CHECKING:
    from ._session import Session


class Claim:
    """Something that a session holds. Only the background thread changes it, and any thread may read it."""

    def __init__(self, session: Session, names: Iterable[str], grant: wire.AcquireResponse) -> None:
        self.session = session
        self.names = tuple(names)
        self.token = grant.token
        self.permit_numbers = tuple(grant.permit_numbers)
        self.cooldown_on_close_ms = 0
        self.ended: concurrent.futures.Future[State] = concurrent.futures.Future()
        self.ended.set_running_or_notify_cancel()  # A waiter that is cancelled must not cancel it for all.
        self._final: State | None = None
        self._reason = "no renewal was acknowledged in time"
        self._pid = os.getpid()

    @property
    def is_inherited(self) -> bool:
        return self._pid != os.getpid()

    @property
    def state(self) -> State:
        return "lost" if self.is_inherited else self._final or self.session.lease.state()

    def loss(self, outcome: Outcome = "not done") -> LockLostError:
        reason = "it belongs to the parent of this forked process" if self.is_inherited else self._reason
        names = ", ".join(map(repr, self.names))
        return LockLostError(f"{names} with token {self.token} is no longer held: {reason}", outcome=outcome)

    def assert_held(self) -> None:
        if self.state in ("lost", "released"):
            raise self.loss()

    def end(self, state: State, reason: str) -> None:
        if self._final is None:
            self._reason, self._final = reason, state
            self.session.claims.pop(self.token, None)
            self.ended.set_result(state)

    def release_with(self, effects: wire.ReleaseRequest) -> Request:
        self.end("released", "it was released")
        effects.token = self.token
        return self.session.requests.submit(wire.NumberedRequest(release=effects))

    def release_soon(self) -> Request | None:
        return None if self.session.is_over() or self._final else self.release_with(wire.ReleaseRequest())

    async def confirm(self, release: Request | None) -> None:
        if release is None:
            return
        done, _ = await asyncio.wait([release.outcome], timeout=self.session.settings.connect_timeout)
        if done and isinstance(error := release.outcome.result(), LockkeeperError) and error.code == "NOT_HELD":
            self._reason, self._final = str(error), "lost"


class BaseLock:
    """What blocking locks and those of asyncio have in common."""

    def __init__(self, claim: Claim) -> None:
        self._claim = claim

    @property
    def names(self) -> tuple[str, ...]:
        return self._claim.names

    @property
    def token(self) -> int:
        """The fencing token, which is greater than every token granted before it. Send it with every write."""
        return self._claim.token

    @property
    def permit_numbers(self) -> tuple[int, ...]:
        """Which permits of a semaphore these are, from 0. No other holder has the same."""
        return self._claim.permit_numbers

    @property
    def state(self) -> State:
        """Asks the clock, so it is right after a freeze. "unsure" means held, with late renewals."""
        return self._claim.state

    def assert_held(self) -> None:
        """Raises `LockLostError` if the lock is lost or released."""
        self._claim.assert_held()

    def __repr__(self) -> str:
        return f"<Lock {', '.join(self.names)} token={self.token} {self.state}>"

    def _on_lost(
        self, callback: Callable[[LockLostError], object], run: Callable[[Callable[[], object]], object] = start_thread
    ) -> None:
        def notify(_: object) -> None:
            if self.state == "lost":
                run(partial(callback, self._claim.loss()))

        if self._claim.is_inherited:
            notify(None)
        else:
            self._claim.ended.add_done_callback(notify)

    def _check_block(self, error: BaseException | None) -> None:
        """Runs at the end of a `with` block, after the release."""
        raised_by_work(error)
        if error is None and self.state == "lost" and not self._claim.is_inherited:
            raise self._claim.loss("done")
