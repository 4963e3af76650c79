"""Closes a process's keepers when it exits normally."""

import atexit
import os
import sys
import threading
from importlib import import_module
from typing import Protocol

from ._background import Job
from ._threads import has_other_threads


class Closable(Protocol):
    def close(self, *, is_exiting: bool, frees_all: bool) -> Job[object]: ...


_unclosed: dict[int, set[Closable]] = {}


def unclosed() -> set[Closable]:
    if os.getpid() not in _unclosed:
        _unclosed[os.getpid()] = set()
        process = sys.modules.get("multiprocessing.process")
        if process and process.parent_process():  # A multiprocessing child skips inherited exit handlers.
            import_module("multiprocessing.util").Finalize(None, _close_after_threads, exitpriority=-100)
    return _unclosed[os.getpid()]


@atexit.register
def _close_all() -> None:
    """Closes all keepers. Frees every name only if no other thread is left that may be working under a lock."""
    if _unclosed.get(os.getpid()) and has_other_threads():
        _close_each(frees_all=False)
    if _unclosed.get(os.getpid()) and not has_other_threads():
        _close_each(frees_all=True)


def _close_each(*, frees_all: bool) -> None:
    closes = [core.close(is_exiting=True, frees_all=frees_all) for core in list(_unclosed[os.getpid()])]
    for close in closes[1:]:  # Start all closes together, so that their two-second waits overlap.
        close.detach()
    for close in closes:
        close.block()


def _close_after_threads() -> None:
    """Closes once the other threads have ended, because multiprocessing's finalizers may run while they still work."""

    def working() -> list[threading.Thread]:
        ours = threading.main_thread(), threading.current_thread()
        return [each for each in threading.enumerate() if each not in ours and not each.daemon and each.is_alive()]

    def close() -> None:
        while threads := working():
            threads[0].join()
        _close_all()

    if working():
        threading.Thread(target=close, name="lockkeeper-exit", daemon=False).start()
    else:
        _close_all()
