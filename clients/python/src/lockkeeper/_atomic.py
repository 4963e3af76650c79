"""Keeps an exclusive lock that is taken inside Django's `atomic` until the transaction has ended.

Otherwise the next holder would read what was there before the commit, and overwrite it. The application's handle
ends as usual, and only the release waits.
"""

import asyncio
import itertools
import time
from collections.abc import Callable
from typing import Any, NamedTuple

from . import _django
from . import _wire_pb2 as wire
from ._background import Job, ignore
from ._claim import Claim
from ._core import Core
from ._errors import InvalidError, LockTimeoutError
from ._lease import now
from ._reports import quoted

_LOCKS = (wire.CLAIM_MODE_EXCLUSIVE, wire.CLAIM_MODE_SHARED)
# Neither the database nor the cluster sees a deadlock between a row and a lock.
_WAIT_MAX = 20
_WHY_LIMITED = "inside a transaction, that limit ends a deadlock with a row; give a timeout, or lock around `atomic`"

_numbers = itertools.count(1)
_by_connection: dict[object, Transaction] = {}


class _Use(NamedTuple):
    """The last grant of a name in a transaction."""

    claim: Claim
    kept: Claim
    """Has the same token, and is the one that the transaction keeps."""
    free_at: float
    """The end of the minimum hold."""


class Transaction:
    """Stands for the open transactions of one thread, and ends with the last of them."""

    def __init__(self) -> None:
        self.writers: list[Any] = []
        self._owner = f"transaction {next(_numbers)}"
        self._open: set[object] = set()
        self._kept: dict[tuple[object, int], Claim] = {}
        self._uses: dict[tuple[Core, str], _Use] = {}

    def watch(self, connection: Any) -> None:
        self._open.add(connection)
        _by_connection[connection] = self
        _django.watch(connection, self._assert_kept, lambda: self._end(connection))

    def lock(self, core: Core, request: wire.AcquireRequest, max_hold: float) -> Claim:
        """Asks only for the names that it does not keep. If it keeps all, it takes one of those claims again."""
        names, is_exclusive = list(request.names), request.mode == wire.CLAIM_MODE_EXCLUSIVE
        own = self._reusable(core, request)
        request.owner = request.owner or self._owner
        if missing := [name for name in names if name not in own]:
            request.names[:] = missing
            if is_exclusive and not (request.reentrant and core.holds(request.owner, missing)):
                self._assert_no_snapshot(missing)
        else:
            # A fence may have seen the greatest token, which is valid for all of these names.
            newest = max(own.values(), key=lambda claim: claim.token)
            request.names[:], request.owner = newest.names, newest.owner
            request.mode, request.reentrant = wire.CLAIM_MODE_EXCLUSIVE, True
        claim = self.wait(request, core.hold(request, max_hold).block)
        if is_exclusive:
            self._keep(core, claim, names, request.min_hold_ms / 1000)
        return claim

    def lock_any(self, core: Core, request: wire.AcquireAnyRequest, max_hold: float) -> list[Claim]:
        self._assert_no_snapshot(list(request.names[:1]))
        request.owner = request.owner or self._owner
        claims = core.hold_any(request, max_hold).block()
        for claim in claims:
            self._keep(core, claim, list(claim.names), 0)
        return claims

    def wait[T](self, request: wire.AcquireRequest, block: Callable[[], T]) -> T:
        """Limits a wait during which others may wait for this transaction."""
        may_block_others = self._kept or (request.mode in _LOCKS and any(map(_django.may_hold_rows, self.writers)))
        if _is_limited(request) or not may_block_others:
            return block()
        request.wait_ms = _WAIT_MAX * 1000
        try:
            return block()
        except LockTimeoutError as error:
            raise LockTimeoutError(f"{error}; {_WHY_LIMITED}", code=error.code) from None

    def _reusable(self, core: Core, request: wire.AcquireRequest) -> dict[str, Claim]:
        """Returns the kept claims of the names that the application has released."""
        uses = {name: use for name in request.names if (use := self._uses.get((core, name))) and use.claim.has_ended}
        for use in uses.values():
            use.kept.assert_name_kept("not done")
        if (pause := max((use.free_at for use in uses.values()), default=0) - now()) > 0:
            if _is_limited(request) and pause > request.wait_ms / 1000:
                raise LockTimeoutError(f"the minimum hold of {quoted(*uses)} has not passed", code="TIMEOUT")
            time.sleep(pause)
        return {name: use.kept for name, use in uses.items() if use.kept.state != "lost"}

    def _assert_no_snapshot(self, names: list[str]) -> None:
        if any(map(_django.has_snapshot, self.writers)):
            raise InvalidError(
                f"{quoted(*names)} was not taken, because this transaction reads from a snapshot that is older than "
                "the lock, and would miss the writes of the last holder; lock around the transaction"
            )

    def _keep(self, core: Core, claim: Claim, names: list[str], min_hold: float) -> None:
        kept = self._kept.setdefault((claim.session, claim.token), claim)
        kept.enter_transaction()
        for name in names:
            self._uses[core, name] = _Use(claim, kept, now() + min_hold)

    def _assert_kept(self) -> None:
        for claim in self._kept.values():
            claim.assert_name_kept("unknown")

    def _end(self, connection: object) -> None:
        del _by_connection[connection]
        self._open.remove(connection)
        if self._open:
            return
        for claim in self._kept.values():
            claim.is_kept = False
        if ended := [claim for claim in self._kept.values() if not claim.has_work and claim.has_ended]:
            Job(lambda: _release(ended), fallback=ignore).block()


def _is_limited(request: wire.AcquireRequest) -> bool:
    return request.if_available or request.wait_ms > 0


def _release(claims: list[Claim]) -> asyncio.Future[Any]:
    return asyncio.gather(*(claim.confirm(claim.release_soon()) for claim in claims), return_exceptions=True)


def current() -> Transaction | None:
    """Returns None unless the calling thread is inside a transaction that may write."""
    writers = _django.writing_connections(_by_connection)
    if not writers:
        return None
    transaction = next(filter(None, map(_by_connection.get, writers)), None) or Transaction()
    transaction.writers = writers
    for connection in writers:
        if connection not in _by_connection:
            transaction.watch(connection)
    return transaction


def limited[T](request: wire.AcquireRequest, block: Callable[[], T]) -> T:
    """Waits for something that no transaction keeps."""
    return transaction.wait(request, block) if _by_connection and (transaction := current()) else block()
