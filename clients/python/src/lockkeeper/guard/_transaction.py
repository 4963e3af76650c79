"""The steps of a guarded transaction, and what they need from a library."""

from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress

from .._caller import is_from_signal_handler
from .._errors import InvalidError, LockkeeperError
from .._failures import Failures
from .._input import Duration
from ._drivers import Driver, is_a
from ._fences import Fenced, Fences, Rows, Script, create_table
from ._gate import Gate

READ_WRITE = "set transaction read write"
# SQLSTATE prefixes that prove that a commit failed: a conflict, or a deferred constraint or trigger.
_REFUSED_COMMIT = ("40001", "40P01", "22", "23", "P0")
_NO_SUCH_CURSOR = "34000"
_READ_ONLY = "25006"
# A standby refuses serializable isolation with this SQLSTATE, which also covers any other unsupported feature.
_NOT_SUPPORTED = "0A000"


def check_usable(*, is_in_transaction: bool, database: str = "postgresql") -> None:
    if database != "postgresql":
        raise InvalidError(f"the guard works with PostgreSQL, not with {database}")
    if is_in_transaction:  # Earlier reads were not fenced.
        raise InvalidError("the connection is in a transaction; commit it or roll it back before the guard begins")


class Attempt:
    """Tracks a guarded transaction's progress, and adds the outcome to its exception."""

    def __init__(self, lock: Fenced, idle_timeout: Duration) -> None:
        self.fences = Fences(lock, idle_timeout)
        self.gate = Gate()
        self.has_work_started = self.is_committing = self.is_committed = False
        self._lock = lock
        self._failures = Failures()

    @property
    def restoring(self) -> str | None:
        """The statement still needed to restore the database session. A committed transaction has already run it."""
        return None if self.is_committed else self.fences.restoring

    def __enter__(self) -> Attempt:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        if error is None:
            return
        if report := self._report(error):
            if isinstance(error, Exception):
                raise report from error
            raise error from report  # Keep a cancellation's exception type.
        is_foreign = isinstance(error, Exception) and not isinstance(error, LockkeeperError)
        if is_foreign and not self._failures.may_have_taken_effect(error):
            # A frozen holder sees only a closed connection, so raise the loss instead, if there is one.
            self._lock.assert_held()

    def _report(self, error: BaseException) -> LockkeeperError | None:
        if self.is_committed:
            return LockkeeperError(f"the transaction is committed, and a later step failed: {error!r}", outcome="done")
        if self.is_committing and not _sql_state(error).startswith(_REFUSED_COMMIT):
            return LockkeeperError(f"the commit may have taken effect: {error!r}", outcome="unknown")
        if _sql_state(error) == _NO_SUCH_CURSOR:
            message = "the block has ended the transaction, so its later statements were not fenced"
            return LockkeeperError(message, outcome="unknown")
        return None


def _is_read_only(error: BaseException, attempt: Attempt | None) -> bool:
    """True if the error means that the server is read-only, such as an old primary after a failover."""
    state = _sql_state(error)
    return state == _READ_ONLY or (state == _NOT_SUPPORTED and not (attempt and attempt.has_work_started))


def _sql_state(error: BaseException) -> str:
    is_wrapper = is_a(error, "django.db.Error") or is_a(error, "sqlalchemy.exc.DBAPIError")
    original = error.__cause__ if is_wrapper else error
    return str(getattr(original, "sqlstate", None) or getattr(original, "pgcode", None) or "")


@contextmanager
def quietly() -> Iterator[None]:
    """Suppresses cleanup errors, which would hide the transaction's outcome, except those from a signal handler."""
    try:
        yield
    except Exception as error:
        if is_from_signal_handler(error):
            raise


class Adapter(ABC):
    """Runs the guard on a blocking library's connection.

    The connection is discarded unless `clean_up` succeeds, so no pool gets it back with an open transaction or a
    changed setting.
    """

    _driver: Driver
    _is_clean = False
    _is_from_pool = False
    """True if the guard itself took the connection from a pool, and so must discard it after a failover."""

    def install(self, table_per_schema: bool) -> None:
        with self._borrowed(None), self.begin():
            self._run(create_table(table_per_schema))

    @contextmanager
    def transaction(self, attempt: Attempt) -> Iterator[None]:
        fences = attempt.fences
        with self._borrowed(attempt):
            with self.begin():
                self._run(fences.prepare(self._driver.backend_pid()))
            with self.begin_work(attempt):
                self._run(fences.before_work())
                attempt.has_work_started = True
                with self.gated(attempt.gate):
                    yield
                attempt.gate.check()
                self._run(fences.after_work())
                attempt.is_committing = True
            attempt.is_committed = attempt.is_committing  # Stays False if the block raised psycopg's Rollback.

    def clean_up(self, attempt: Attempt | None) -> None:
        if not self._is_clean and self.has_connection():
            with quietly():
                self._is_clean = self._driver.restore(attempt.restoring if attempt else None)

    def connected(self) -> AbstractContextManager[object]:
        """Holds one connection across several transactions, and makes it available as `_driver`."""
        return nullcontext()

    def has_connection(self) -> bool:
        return True

    def discard(self) -> None:
        with quietly():
            self._driver.disconnect()

    @abstractmethod
    def begin(self) -> AbstractContextManager[object]:
        """Runs a transaction."""

    @abstractmethod
    def begin_work(self, attempt: Attempt) -> AbstractContextManager[object]:
        """Runs a transaction that may write. If the application ends it early, the next one is read-only."""

    @abstractmethod
    def gated(self, gate: Gate) -> AbstractContextManager[object]:
        """Passes the block's statements through the gate."""

    @abstractmethod
    def execute(self, statement: str) -> Rows: ...

    @contextmanager
    def _borrowed(self, attempt: Attempt | None) -> Iterator[None]:
        with self.connected():
            leaves_server = False
            try:
                try:
                    yield
                except Exception as error:
                    leaves_server = self._is_from_pool and _is_read_only(error, attempt)
                    raise
                finally:
                    self.clean_up(attempt)
            finally:
                if leaves_server or not self._is_clean:
                    self.discard()

    def _run(self, script: Script) -> None:
        with suppress(StopIteration):
            statement = next(script)
            while True:
                statement = script.send(self.execute(statement))
