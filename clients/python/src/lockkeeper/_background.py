"""One thread runs all sessions of a process, so that a blocked event loop or a busy thread can't stop renewals.

Finalizers and signal handlers may call the client at any point in any thread, including this one. To avoid deadlocks,
the thread shares no mutex with its callers, and a caller waits only while the thread makes progress.
"""

import asyncio
import os
import sys
import time
from collections.abc import Callable, Coroutine, Iterator
from contextlib import closing, suppress
from typing import Any, NoReturn, Protocol

from ._errors import UnavailableError
from ._gil import RenewalPriority
from ._lease import now
from ._loops import Inbox
from ._reports import report_always, write_soon
from ._selector import Selector
from ._threads import AsyncWakeup, Wakeup, note_main_hub, start_native_thread, thread_id, unpatched
from ._waiting import spawn

# The thread has stalled after this many unanswered probes. A time limit would also expire if the process froze.
_PROBES_MAX = 8
_PROBE_INTERVAL = 0.5
_PROBE_INTERVAL_MAX = 4
_PAUSE_AFTER_FAILURE = 0.05


class StalledError(UnavailableError):
    """The background thread is not running, but may resume later."""


class _Loop(asyncio.SelectorEventLoop):
    def time(self) -> float:
        """Does not use `time.monotonic`, which freezegun replaces for all threads."""
        return now()


class Losable(Protocol):
    def lose(self, reason: str) -> None: ...


class Worker:
    def __init__(self) -> None:
        self.priority = RenewalPriority()
        self.thread_id = 0
        self.sessions: set[Losable] = set()
        self.failures = 0
        self._failure: BaseException | None = None
        self._is_stopped = False
        self._pid = os.getpid()
        self._loop = _Loop(Selector(self.priority.report))
        self._loop.set_exception_handler(self._handle_exception)
        self.inbox = Inbox(self._loop)
        start_native_thread(self._run)

    def stop(self) -> None:
        def stop_loop() -> None:
            self._is_stopped = True
            self._loop.stop()

        self.inbox.add(stop_loop)

    def _run(self) -> None:
        self.thread_id = thread_id()
        with closing(self._loop):
            while not self._is_stopped:  # A failure also stops the loop, which must then restart.
                try:
                    if self._failure:
                        unpatched(time.__name__, "sleep")(_PAUSE_AFTER_FAILURE)
                        self._loop.call_soon(self._recover)
                    self._loop.run_forever()
                except Exception as error:
                    self._failure = error

    def _handle_exception(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        if self._pid != os.getpid():  # A forked child reports errors when it discards its parent's tasks.
            return
        error = context.get("exception")
        if isinstance(error, MemoryError) or (error and ("handle" in context or "task" in context)):
            self._failure = error
            loop.stop()
        else:
            write_soon(lambda: loop.default_exception_handler(context))

    def _recover(self) -> None:
        """Ends all sessions, because the failed step may have been a renewal, a grant or a release.

        This is retried if it fails, as it may while memory is short.
        """
        if not self._failure:
            return
        reason = f"the background thread of the client has failed with {self._failure!r}"
        for session in list(self.sessions):
            session.lose(reason)
        self.inbox.resume()
        report_always(reason)
        self._failure = None
        self.failures += 1


# Workers by process id, so that a forked child starts its own, and never garbage collects its parent's.
_workers: dict[int, Worker] = {}


def worker() -> Worker:
    if sys.is_finalizing():
        raise UnavailableError("the interpreter is exiting")
    pid = os.getpid()
    if pid not in _workers:
        try:
            started = Worker()
        except (RuntimeError, OSError) as error:
            raise UnavailableError(f"the background thread can't start: {error}") from None
        if _workers.setdefault(pid, started) is not started:
            started.stop()
    return _workers[pid]


def call_soon(callback: Callable[[], object]) -> None:
    """Queues a callback for the background thread, in order. Does nothing if that thread can't start."""
    with suppress(UnavailableError):
        worker().inbox.add(callback)


def _fail(error: UnavailableError) -> NoReturn:
    raise error


def ignore(_: UnavailableError) -> None:
    """A `fallback` for a `Job` whose caller needs no result."""


class Job[T]:
    """Work for the background thread, whose result either reaches the caller or is undone.

    `start` runs in that thread, even if the caller stops waiting at once. When the caller stops waiting, the coroutine
    or future from `start` is cancelled, or, if it has finished, `undo` gets its result. If the thread is unavailable,
    `fallback` provides the result or raises.
    """

    def __init__(
        self,
        start: Callable[[], Coroutine[Any, Any, T] | asyncio.Future[T]],
        undo: Callable[[T], object] | None = None,
        fallback: Callable[[UnavailableError], T] = _fail,
    ) -> None:
        self._start = start
        self._undo = undo
        self._fallback = fallback
        self._worker: Worker | None = None
        self._task: asyncio.Future[T] | None = None
        self._problem: UnavailableError | None = None

    def block(self) -> T:
        if sys.is_finalizing():  # A Wakeup can't be created during finalization.
            return self._fallback(UnavailableError("the interpreter is exiting"))
        wakeup = Wakeup()
        try:
            for seconds in self._waits(wakeup.notify):
                wakeup.wait(seconds)
            return self._result()
        except BaseException:
            self._leave()
            raise

    async def wait(self) -> T:
        wakeup = AsyncWakeup()
        try:
            for seconds in self._waits(wakeup.notify):
                await wakeup.wait(seconds)
            return self._result()
        except BaseException:
            self._leave()
            raise

    async def clean_up(self, error: BaseException | None) -> None:
        """Waits for the job. If `error` is GeneratorExit, only starts it, because the caller must not suspend."""
        if isinstance(error, GeneratorExit):
            self.detach()
        else:
            await self.wait()

    def detach(self) -> None:
        call_soon(lambda: self._begin(lambda: None))

    def _waits(self, notify: Callable[[], None]) -> Iterator[float]:
        """Starts the job, and yields the duration of each wait for `notify`, until the job ends or stalls."""
        try:
            self._worker = thread = worker()
            note_main_hub()
            failures = thread.failures
            thread.inbox.add(lambda: self._begin(notify))
            if thread.thread_id == thread_id():
                raise UnavailableError("a finalizer that runs in the background thread can only release and close")
            interval, probes = _PROBE_INTERVAL, 0
            while probes < _PROBES_MAX:
                turns = thread.inbox.turns
                if probes:
                    thread.inbox.add(lambda: None)
                yield _PROBE_INTERVAL if probes else interval
                if self._task and self._task.done():
                    return
                if thread.failures != failures and self._task is None:
                    raise StalledError("the background thread of the client has failed; try again")
                probes = probes + 1 if thread.inbox.turns == turns else 0
                interval = min(2 * interval, _PROBE_INTERVAL_MAX)
            raise StalledError("the background thread does not run; look for a finalizer that blocks it")
        except UnavailableError as problem:
            self._problem = problem

    def _result(self) -> T:
        if self._problem:
            self._leave()
            return self._fallback(self._problem)
        assert self._task
        return self._task.result()

    def _leave(self) -> None:
        if thread := self._worker:
            self._worker = None
            thread.inbox.add(self._abandon)

    def _begin(self, notify: Callable[[], None]) -> None:
        started = self._start()
        if isinstance(started, asyncio.Future):
            started.add_done_callback(lambda _: notify())
            self._task = started
        else:
            self._task = spawn(started, notify)

    def _abandon(self) -> None:
        task = self._task
        if task and not task.cancel() and not task.cancelled() and task.exception() is None and self._undo:
            self._undo(task.result())


def change(start: Callable[[], Coroutine[Any, Any, None]]) -> Job[None]:
    """Returns a job that cannot be undone, so its outcome is unknown if the background thread stalls."""

    def unknown(error: UnavailableError) -> NoReturn:
        raise UnavailableError(str(error), outcome="unknown")

    return Job(start, fallback=unknown)
