"""Keeps the locks and `once` keys used in a Django transaction until the transaction ends.

Otherwise the next holder would read the data from before the commit, and overwrite it. The application's handle ends as
usual; only the release is delayed.
"""

import copy
import itertools
import time
from collections.abc import Callable
from typing import Any

from . import _django
from . import _wire_pb2 as wire
from ._background import Job, call_soon, ignore
from ._caller import is_in_signal_handler
from ._claim import Claim
from ._core import Core
from ._errors import InvalidError, LockkeeperError, LockTimeoutError
from ._kept import KeptLocks, KeptName, Use, names_of
from ._lease import now
from ._once import Result, Turn
from ._pending import PendingResults
from ._reports import quoted
from ._snapshots import has_snapshot
from ._writes import Writes, has_locked_rows, has_written

# The limit in seconds for a wait that may be a deadlock the cluster can't see, as with a locked database row.
_WAIT_MAX = 20
_WHY_LIMITED = "inside a transaction, that limit ends a deadlock with a row or with a key of `once`"
_REMEDY_FOR_LOCK = "give a timeout, or lock around `atomic`"
_REMEDY_FOR_KEY = "use one key for each transaction, or call `once` outside of it"

_numbers = itertools.count(1)
_by_connection: dict[object, Transaction] = {}


class Transaction:
    """Represents one thread's open transactions, and ends with the last of them."""

    def __init__(self) -> None:
        self.writers: list[Any] = []
        self.results = PendingResults()
        self._owner = f"transaction {next(_numbers)}"
        self._open: set[object] = set()
        self._locks = KeptLocks()

    def lock(self, core: Core, request: wire.AcquireRequest, max_hold: float) -> Claim:
        """Takes a lock. Reuses the names that this transaction keeps, upgrading shared ones if necessary."""
        names, began = list(request.names), now()
        use = Use(request.owner, request.mode == wire.CLAIM_MODE_SHARED, request.min_hold_ms / 1000)
        own = {name: kept for name in names if (kept := self._locks.get(core, name)) and _is_reusable(kept, request)}
        _await_min_hold(own, request)
        request.owner = use.owner or self._owner
        if not use.is_shared:
            wanted = [name for name in names if name not in own or own[name].is_shared]
            if wanted and not (request.reentrant and core.holds(request.owner, wanted)):
                self._assert_no_snapshot(wanted)
            for shared in dict.fromkeys(kept.claim for kept in own.values() if kept.is_shared):
                self._upgrade(core, shared, _for(request, names_of(shared), began))
            own = {name: kept for name in own if (kept := self._locks.get(core, name))}
        if missing := [name for name in names if name not in own]:
            request = _for(request, missing, began)
            claim = self.wait(request, core.hold(request, max_hold).block)
            self.keep(core, claim)
        else:
            claim = core.share(own[names[0]].claim, names, max_hold).block()
        claim.fencing_token = max([claim.token, *(kept.fencing_token for kept in own.values())])
        self._locks.note_use(core, names, claim, use)
        for kept in own.values() if use.min_hold else ():
            kept.claim.free_at = max(kept.claim.free_at, kept.free_at)
        return claim

    def lock_any(self, core: Core, request: wire.AcquireAnyRequest, max_hold: float) -> list[Claim]:
        """Locks the first free names. A kept name counts as free once the program has released it."""
        claims: list[Claim] = []
        try:
            for is_kept, group in itertools.groupby(request.names, lambda name: bool(self._locks.get(core, name))):
                for names in [[name] for name in group] if is_kept else [list(group)]:
                    if len(claims) < request.count:
                        part = copy.copy(request)
                        part.names[:], part.count = names, request.count - len(claims)
                        claims += (self._try_again if is_kept else self._try_new)(core, part, max_hold)
        except BaseException:
            for claim in claims:
                _end_handle(claim)
            raise
        return claims

    def keep(self, core: Core, claim: Claim) -> None:
        """Keeps the claim until the transaction ends. Outside `atomic`, does so only if the transaction has written."""
        new = (each for each in self.writers if each not in self._open)
        self._watch([each for each in new if each.in_atomic_block or is_in_signal_handler() or has_written(each)])
        if self._open:
            self._locks.keep(core, claim)

    def keep_result(self, turn: Turn, claim: Claim, result: Result, writes: Writes) -> bool:
        """Holds back the result until the commit. Returns False if the work has no uncommitted writes."""
        if connections := [each for each in self.writers if writes.are_pending_in(each)]:
            self._watch(connections)
            self.results.add(turn, claim, result, connections)
        return bool(connections)

    def wait[T](self, request: wire.AcquireRequest, block: Callable[[], T]) -> T:
        """Calls `block` to wait for the request, with a time limit if others may be waiting for this transaction."""
        if _is_limited(request) or not self._may_block_others(request):
            return block()
        request.wait_ms = _WAIT_MAX * 1000
        try:
            return block()
        except LockTimeoutError as error:
            remedy = _REMEDY_FOR_KEY if request.mode == wire.CLAIM_MODE_WORK else _REMEDY_FOR_LOCK
            raise LockTimeoutError(f"{error}; {_WHY_LIMITED}; {remedy}", code=error.code) from None

    def _may_block_others(self, request: wire.AcquireRequest) -> bool:
        if self._locks or self.results:
            return True
        if request.mode == wire.CLAIM_MODE_WORK:
            return any(map(has_locked_rows, self.writers))
        has_begun = (_django.state(each) != _django.IDLE for each in self.writers)
        return request.mode != wire.CLAIM_MODE_PERMITS and any(has_begun)

    def _try_again(self, core: Core, wanted: wire.AcquireAnyRequest, max_hold: float) -> list[Claim]:
        if (kept := self._locks.get(core, wanted.names[0])) and kept.users():
            return []
        request = wire.AcquireRequest(names=wanted.names, mode=wire.CLAIM_MODE_EXCLUSIVE, if_available=True)
        request.label, request.owner, request.lock_delay_ms = wanted.label, wanted.owner, wanted.lock_delay_ms
        try:
            return [self.lock(core, request, max_hold)]
        except LockTimeoutError:
            return []

    def _try_new(self, core: Core, request: wire.AcquireAnyRequest, max_hold: float) -> list[Claim]:
        self._assert_no_snapshot(list(request.names[:1]))
        owner, request.owner = request.owner, request.owner or self._owner
        claims = core.hold_any(request, max_hold).block()
        for claim in claims:
            self.keep(core, claim)
            self._locks.note_use(core, claim.names, claim, Use(owner))
        return claims

    def _upgrade(self, core: Core, shared: Claim, request: wire.AcquireRequest) -> None:
        """Upgrades a shared claim. If another holder is upgrading too, releases the claim, and the caller queues."""
        request.upgrade_token, request.reentrant, was_closed = shared.token, False, core.is_closed
        try:
            exclusive = self.wait(request, core.hold(request).block)
        except BaseException as error:
            code = error.code if isinstance(error, LockkeeperError) else ""
            if code == "DEADLOCK":
                self._locks.drop(core, shared)
                Job(lambda: shared.confirm(shared.release_soon()), fallback=ignore).block()
                return
            if not (code or was_closed):  # An interrupted upgrade may have freed the names.
                self._locks.give_up(shared, "its upgrade was interrupted")
            raise
        self._locks.drop(core, shared)
        call_soon(lambda: shared.session.forget(shared))
        self.keep(core, exclusive)
        _end_handle(exclusive)

    def _assert_no_snapshot(self, names: list[str]) -> None:
        if any(map(has_snapshot, self.writers)):
            raise InvalidError(
                f"{quoted(*names)} was not taken, because this transaction may read from a snapshot that is older "
                "than the lock, and would miss the writes of the last holder; lock around the transaction"
            )

    def _watch(self, connections: list[Any]) -> None:
        for connection in connections:
            if connection not in self._open:
                self._open.add(connection)
                _by_connection[connection] = self
                _django.Watch(connection, self)

    def before_commit(self) -> None:
        self._locks.assert_kept()
        self.results.assert_kept()

    def after_savepoint(self, connection: Any, savepoint: str) -> None:
        self.results.note_savepoint(connection, savepoint)

    def after_rollback_to(self, connection: Any, savepoint: str) -> None:
        self.results.roll_back(connection, savepoint)

    def after_end(self, connection: Any, is_committed: bool) -> None:
        del _by_connection[connection]
        self._open.remove(connection)
        try:
            (self.results.commit if is_committed else self.results.roll_back)(connection)
        finally:
            if not self._open:
                self._locks.release()


def _is_reusable(kept: KeptName, request: wire.AcquireRequest) -> bool:
    """True if the request may reuse the kept name, which requires that no open handle conflicts with it."""
    if request.mode == wire.CLAIM_MODE_SHARED and all(use.is_shared for use in kept.users().values()):
        return True
    if kept.is_shared:
        return all(each.has_ended for each in kept.claim.hold.claims.copy()) if kept.claim.hold else not kept.users()
    return all(request.reentrant and use.owner == request.owner for use in kept.users().values())


def _await_min_hold(own: dict[str, KeptName], request: wire.AcquireRequest) -> None:
    if (pause := max((kept.free_at for kept in own.values() if not kept.users()), default=0) - now()) > 0:
        if _is_limited(request) and pause > request.wait_ms / 1000:
            raise LockTimeoutError(f"the minimum hold of {quoted(*own)} has not passed", code="TIMEOUT")
        time.sleep(pause)


def _for(request: wire.AcquireRequest, names: list[str] | tuple[str, ...], began: float) -> wire.AcquireRequest:
    step = copy.copy(request)
    step.names[:] = names
    if step.wait_ms:
        step.wait_ms = max(1, step.wait_ms - int((now() - began) * 1000))
    return step


def _is_limited(request: wire.AcquireRequest) -> bool:
    return request.if_available or request.wait_ms > 0


def _end_handle(claim: Claim) -> None:
    claim.end("released", "it was released", keeps_name=claim.is_kept)
    claim.is_released = True
    call_soon(claim.release_soon)


def current() -> Transaction | None:
    """Returns the calling thread's transaction if it may write, or else None."""
    writers = [each for each in _django.open_connections() if each in _by_connection or _may_write(each)]
    if not writers:
        return None
    transaction = next(filter(None, map(_by_connection.get, writers)), None) or Transaction()
    transaction.writers = writers
    return transaction


def _may_write(connection: Any) -> bool:
    """False if the transaction is known to be read-only. A signal handler never asks, as the driver may be in use."""
    if _django.state(connection) != _django.IN_TRANSACTION or is_in_signal_handler():
        return True
    try:
        return _django.run(connection, "show transaction_read_only") != "on"
    except _django.database_error():
        return True


def limited[T](request: wire.AcquireRequest, block: Callable[[], T]) -> T:
    """Calls `block` to wait for permits, with a time limit if the thread's transaction could deadlock."""
    return transaction.wait(request, block) if _by_connection and (transaction := current()) else block()
