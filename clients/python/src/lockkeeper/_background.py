"""One thread runs the sessions of a process, so that a blocked event loop or a busy thread can't stop renewals."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextvars
import os
import selectors
import threading
from collections import deque
from collections.abc import Callable, Coroutine
from typing import Any, Generic, TypeVar

from ._waiting import spawn

T = TypeVar("T")

# A renewal takes several turns of the loop. They must stay short when a program makes thousands of calls at once.
_CALLS_PER_TURN = 32


class _Worker:
    def __init__(self) -> None:
        # A forked child would share epoll with its parent. With poll, the kernel has no state to share.
        self.loop = asyncio.SelectorEventLoop(getattr(selectors, "PollSelector", selectors.SelectSelector)())
        self._waiting: deque[Callable[[], object]] = deque()
        threading.Thread(target=self.loop.run_forever, name="lockkeeper", daemon=True).start()

    def enqueue(self, callback: Callable[[], object]) -> None:
        if not self._waiting:
            self.loop.call_soon(self._run_some)
        self._waiting.append(callback)

    def _run_some(self) -> None:
        for _ in range(min(len(self._waiting), _CALLS_PER_TURN)):
            self.loop.call_soon(self._waiting.popleft())
        if self._waiting:
            self.loop.call_soon(self._run_some)


_worker: _Worker | None = None
_starting = threading.RLock()
# A forked child never runs these, and must not finalize them.
_inherited: list[_Worker] = []


def _forget_parent() -> None:
    global _worker, _starting
    if _worker:
        _inherited.append(_worker)
        _worker.loop.set_exception_handler(lambda *_: None)
    _worker, _starting = None, threading.RLock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_forget_parent)


def call_soon(callback: Callable[[], object]) -> None:
    """Runs callbacks in the background thread, in order."""
    global _worker
    with _starting:
        _worker = _worker or _Worker()
    _worker.loop.call_soon_threadsafe(_worker.enqueue, callback, context=contextvars.Context())


class Job(Generic[T]):
    """Work for the background thread, whose result either reaches the caller or is undone.

    `start` is called in that thread, even if the caller is interrupted at once. After an interruption, the
    coroutine is cancelled; if it has already returned, `undo` gets its result.
    """

    def __init__(self, start: Callable[[], Coroutine[Any, Any, T]], undo: Callable[[T], object] | None = None) -> None:
        self._start = start
        self._undo = undo
        self._task: asyncio.Task[T] | None = None
        self._result: concurrent.futures.Future[T] = concurrent.futures.Future()

    def block(self) -> T:
        try:
            call_soon(self._begin)
            return self._result.result()
        except BaseException:
            call_soon(self._abandon)
            raise

    async def wait(self) -> T:
        try:
            call_soon(self._begin)
            return await asyncio.wrap_future(self._result)
        except BaseException:
            call_soon(self._abandon)
            raise

    def _begin(self) -> None:
        self._task = spawn(self._start())
        self._task.add_done_callback(self._deliver)

    def _deliver(self, task: asyncio.Task[T]) -> None:
        if task.cancelled():
            return
        error = task.exception()
        if not self._result.set_running_or_notify_cancel():
            return
        if error is None:
            self._result.set_result(task.result())
        else:
            self._result.set_exception(error)

    def _abandon(self) -> None:
        task = self._task
        if task and not task.cancel() and self._undo and not task.cancelled() and task.exception() is None:
            self._undo(task.result())
