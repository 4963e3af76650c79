import math
import weakref
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator

from . import _wire_pb2 as wire
from ._background import Job, change, ignore
from ._caller import caller
from ._claim import Claim
from ._errors import InvalidError, LockLostError
from ._failures import raised_by_work
from ._input import Duration, checked_text, to_seconds
from ._lease import State, now
from ._listeners import Listener


class BaseLock(ABC):
    def __init__(self, claim: Claim, wait_for_release: bool = True, names: tuple[str, ...] = ()) -> None:
        """Give `names` if the lock also covers names that a transaction keeps in other claims."""
        self._claim = claim
        self._names = names or claim.names
        claim.lock = weakref.ref(self)
        self._wait_for_release = wait_for_release

    @property
    def names(self) -> tuple[str, ...]:
        return self._names

    @property
    def token(self) -> int:
        """The fencing token, which is greater than that of any earlier holder. Send it with every write."""
        return self._claim.fencing_token

    @property
    def permit_numbers(self) -> tuple[int, ...]:
        """The numbers of the semaphore permits held, from 0. No other holder has the same numbers."""
        return self._claim.permit_numbers

    @property
    def state(self) -> State:
        """The lock's state, which is correct even right after a freeze. "unsure" means held, with late renewals."""
        return self._claim.state

    def assert_held(self) -> None:
        """Raises `LockLostError` if the lock is lost or released."""
        self._claim.assert_held()

    def report_progress(self) -> None:
        """Restarts the `max_hold` timer, if there is one. Raises like `assert_held`."""
        self._claim.report_progress()

    def on_lost(self, callback: Callable[[LockLostError], object]) -> None:
        """Calls `callback` when the lock is lost or ended by another part of the program, even if that already
        happened.

        The callbacks of all `on_` methods may be async. With `lockkeeper.aio` they run in the current loop, and
        otherwise in a new thread.
        """
        claim = self._claim
        claim.listening = caller()
        self._on(lambda: claim.is_taken_away, callback, claim.loss)

    def on_unsure(self, callback: Callable[[float], object]) -> None:
        """Calls `callback` each time the lock becomes "unsure", with the seconds left until it is lost."""
        lease = self._claim.session.lease
        self._on(lambda: self.state == "unsure" and lease.deadline, callback, lambda: max(lease.deadline - now(), 0))

    def on_release_requested(self, callback: Callable[[str], object]) -> None:
        """Calls `callback` with the note of the first request to release the lock. The lock stays held."""
        claim = self._claim
        self._on(lambda: claim.release_note is not None, callback, lambda: claim.release_note)

    def __repr__(self) -> str:
        return f"<Lock {', '.join(self.names)} token={self.token} {self.state}>"

    @abstractmethod
    def _listen(self, listener: Listener) -> None: ...

    def _on(self, event: Callable[[], object], callback: Callable[..., object], argument: Callable[[], object]) -> None:
        if not callable(callback):
            raise InvalidError(f"the callback is {callback!r}; give a function")
        self._listen(Listener(self._claim, event, lambda: callback(argument())))

    def _waits(self, timeout: Duration | None, notify: Callable[[], None]) -> Iterator[float]:
        """Yields how long to wait for `notify` each time, until the lock has ended or `timeout` has passed."""
        seconds = to_seconds(timeout)
        until = math.inf if seconds is None else now() + seconds
        self._claim.wakeups.add(notify)
        try:
            while (at := self._claim.changes_at()) < math.inf:
                yield min(at, until) - now()
                if now() >= until:
                    return
        finally:
            self._claim.wakeups.discard(notify)

    def _update(self, value: str) -> Job[None]:
        update = wire.UpdateRequest(token=self._claim.token, data=checked_text("the value", value, 16_384))
        self.assert_held()
        return change(lambda: self._claim.session.change(wire.NumberedRequest(update=update)))

    def _release(self) -> Job[None]:
        claim, is_kept = self._claim, self._claim.is_kept
        if claim.is_in_block and not claim.is_called_by_block():
            claim.end("released", "it was released from outside its block", is_unexpected=True, keeps_name=is_kept)
        else:
            if claim.is_in_block:
                claim.warn_of_release_by_other_task()
            claim.end("released", "it was released", keeps_name=is_kept)
            claim.is_released = True
        return Job(lambda: claim.confirm(claim.release_soon()), fallback=ignore)

    def _begin_block(self) -> None:
        if self._claim.is_in_block:
            self.assert_held()
        self._claim.enter_block()
        if self._claim.has_ended:  # The block will not run, so release a name that a close may have kept for it.
            self._claim.is_in_block = False
            self._release().detach()
            raise self._claim.loss()

    def _end_block(self) -> Job[None] | None:
        """Returns the release to wait for, or None if it was queued."""
        claim = self._claim
        claim.is_in_block = False
        release = self._release()
        is_queued = not self._wait_for_release and claim.session.queue_release(claim)
        return None if is_queued else release

    def _check_block(self, error: BaseException | None) -> None:
        """Raises at the end of a `with` block if the lock was taken away and the block itself has not failed."""
        raised_by_work(error)
        if error is None and self._claim.is_taken_away and not self._claim.is_inherited:
            raise self._claim.loss("done")
