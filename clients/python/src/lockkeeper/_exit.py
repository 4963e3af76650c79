"""Closes the keepers of a process when it exits normally."""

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
    """Returns the keepers that have opened a session in this process."""
    if os.getpid() not in _unclosed:
        _unclosed[os.getpid()] = set()
        process = sys.modules.get("multiprocessing.process")
        if process and process.parent_process():  # Such a child does not run the exit handlers that it inherits.
            import_module("multiprocessing.util").Finalize(None, _close_after_threads, exitpriority=-100)
    return _unclosed[os.getpid()]


@atexit.register
def _close_all() -> None:
    """Frees everything unless another thread may still work under it. Such a thread may end during the close."""
    if _unclosed.get(os.getpid()) and has_other_threads():
        _close_each(frees_all=False)
    if _unclosed.get(os.getpid()) and not has_other_threads():
        _close_each(frees_all=True)


def _close_each(*, frees_all: bool) -> None:
    closes = [core.close(is_exiting=True, frees_all=frees_all) for core in list(_unclosed[os.getpid()])]
    for close in closes[1:]:  # All keepers give their holders the same two seconds.
        close.detach()
    for close in closes:
        close.block()


def _close_after_threads() -> None:
    """The finalizers of multiprocessing may run while other threads still work under their locks."""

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
