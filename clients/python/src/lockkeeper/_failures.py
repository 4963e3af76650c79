"""Reads from an exception of the caller's work what has become of that work."""

from __future__ import annotations

import re
import sys
from typing import Any

from ._caller import is_from_signal_handler
from ._errors import LockkeeperError, NotDoneError

# The deprecated `at_most_once` does not repeat work after these. The list is closed: `strict` needs none.
_INTERRUPTION = re.compile(r"Timeout|TimedOut|TimeLimit|DeadlineExceeded|^(Cancelled|Interrupted)Error$|^QueryCanceled")
_DISCONNECTION = re.compile(
    r"builtins\.(ConnectionReset|ConnectionAborted|BrokenPipe)Error|ssl\.SSLEOFError"
    r"|http\.(IncompleteRead|BadStatusLine)|urllib3\.ProtocolError|httpx\.(Read|Write|RemoteProtocol)Error"
    r"|aiohttp\.(ServerDisconnected|ClientPayload)Error|stripe\.APIConnectionError"
)
_LOST_CALL = re.compile(
    r"CANCELLED|DEADLINE_EXCEEDED|(INTERNAL|UNKNOWN) .*(RST_STREAM|Stream removed)"
    r"|UNAVAILABLE (?!failed to connect to all addresses|DNS resolution failed|errors resolving)"
)


def raised_by_work(error: BaseException | None) -> None:
    """An error's outcome describes one step of the caller's work, and says nothing about the steps before it."""
    if isinstance(error, LockkeeperError) and not declares_not_done(error):
        error.outcome = "unknown"


def declares_not_done(error: BaseException) -> bool:
    return isinstance(error, NotDoneError) and not error._has_left_once


class Failures:
    """Is created before the work begins, so that it can ignore an exception that the caller was handling then."""

    def __init__(self) -> None:
        self._earlier = sys.exc_info()[1]

    def may_have_taken_effect(self, error: BaseException) -> bool:
        """True if `error` or one that it wraps reports a step that is done, or whose outcome is unknown."""
        return any(isinstance(each, LockkeeperError) and each._step_outcome != "not done" for each in self._all(error))

    def is_interruption(self, error: BaseException) -> bool:
        """True if the work was cancelled, timed out or disconnected, so that it may have missed a reply."""
        return any(map(_interrupts, self._all(error)))

    def _all(self, error: BaseException) -> list[BaseException]:
        found = [error]
        for each in found:
            grouped = getattr(each, "exceptions", ())
            context = None if each.__context__ is self._earlier else each.__context__
            for inner in (each.__cause__, context, *(grouped if isinstance(grouped, tuple) else ())):
                if isinstance(inner, BaseException) and all(inner is not seen for seen in found):
                    found.append(inner)
        return found


def _interrupts(error: BaseException) -> bool:
    if isinstance(error, LockkeeperError):
        return False
    is_named_so = any(_INTERRUPTION.search(kind.__name__) for kind in type(error).__mro__)
    return is_named_so or not isinstance(error, Exception) or _is_lost_reply(error) or is_from_signal_handler(error)


def _is_lost_reply(error: Any) -> bool:
    kinds = [f"{kind.__module__.partition('.')[0]}.{kind.__name__}" for kind in type(error).__mro__]
    if "grpc.Call" in kinds or "grpc.AioRpcError" in kinds:
        return bool(_LOST_CALL.match(f"{error.code().name} {error.details()}"))
    return any(map(_DISCONNECTION.fullmatch, kinds))
