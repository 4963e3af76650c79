"""Keeps renewals going while the application makes one long C call after another, each holding the GIL.

The background thread gives up the GIL at every system call, and gets it back only after the application's next C call.
A renewal takes several system calls, and could miss the TTL. So once the thread is late, the application is paused for
the renewal.
"""

import os
import time
from contextlib import suppress

from ._lease import Lease, now
from ._threads import is_under_eventlet, thread_id, unpatched

_LATE = 0.05
_PAUSE_MAX = 0.5

_python = None
with suppress(ImportError, AttributeError):  # Only CPython has this API.
    import ctypes

    _python = ctypes.pythonapi if ctypes.pythonapi.Py_AddPendingCall else None


class RenewalPriority:
    """Pauses the application for renewals. Never free an instance: Py_AddPendingCall keeps no reference to it."""

    def __init__(self) -> None:
        self.leases: set[Lease] = set()
        self._pid = os.getpid()
        self._late_thread = 0
        self._pause = 0.0
        self._is_pending = False

    def report(self, lateness: float) -> None:
        if lateness < _LATE or not self.leases or is_under_eventlet():
            return
        self._late_thread, self._pause = thread_id(), min(lateness, _PAUSE_MAX)
        if _python and not self._is_pending:
            # Make the main thread call __bool__, which pauses it. A ctypes callback would swallow KeyboardInterrupt.
            self._is_pending = True
            if _python.Py_AddPendingCall(_python.PyObject_IsTrue, ctypes.py_object(self)) != 0:
                self._is_pending = False

    def give_way(self) -> None:
        """Pauses while a renewal is due, for no longer than the background thread was delayed."""
        if not self._pause or thread_id() == self._late_thread or os.getpid() != self._pid:
            return
        until = now() + self._pause
        while now() < until and any(now() >= each.renew_at and each.state() != "lost" for each in self.leases.copy()):
            unpatched(time.__name__, "sleep")(0.002)
        self._pause = 0

    def __bool__(self) -> bool:
        try:
            self.give_way()
        finally:  # Reset last, so that pending calls never nest.
            self._is_pending = False
        return False
