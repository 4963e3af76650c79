import asyncio
from typing import Any


class AsyncBlock:
    """Cancels the task of an `async with` block, and recognizes that cancellation afterwards."""

    def __init__(self) -> None:
        self._task = asyncio.current_task()
        self._message = f"the lock of block {id(self):x} has ended"
        self._at_entry = _cancellations(self._task)
        self._before_ours: int | None = None
        self._is_armed = True

    def disarm(self) -> None:
        self._is_armed = False

    def cancel(self) -> None:
        before = _cancellations(self._task)
        if self._is_armed and self._task and self._task.cancel(self._message):
            self._before_ours = before

    def end(self, error: BaseException | None) -> bool:
        """Returns True if `error` comes from `cancel`, and nobody else has cancelled the task."""
        task, self._task = self._task, None
        if task is None or self._before_ours is None:
            return False
        task.uncancel()
        others = _cancellations(task)
        if not isinstance(error, asyncio.CancelledError) or others > self._before_ours:
            return False
        # A swallowed earlier cancellation still counts in `others`, so also recognize ours by its message.
        is_first = error.args == (self._message,) and not isinstance(error.__context__, asyncio.CancelledError)
        return others <= self._at_entry or is_first


def _cancellations(task: asyncio.Task[Any] | None) -> int:
    return task.cancelling() if task else 0
