"""Inspects Django's transactions. Django has no public way to list them, and no hook for a rollback."""

import sys
from collections.abc import Callable
from contextlib import closing, suppress
from typing import Any, Protocol, cast

_OLDEST = (4, 2)
# libpq's transaction states.
IDLE, IN_TRANSACTION, FAILED = 0, 2, 3


def open_connections() -> list[Any]:
    """Returns the connections of this thread that are inside `atomic`, or have autocommit off. Imports nothing."""
    handler = getattr(sys.modules.get("django.db"), "connections", None)
    version = getattr(sys.modules.get("django"), "VERSION", None)  # A test may have replaced the module with a mock.
    if handler is None or not isinstance(version, tuple) or version < _OLDEST:
        return []
    connections = handler.all(initialized_only=True) if sys.modules["django.conf"].settings.configured else []
    return [each for each in connections if _is_open(each)]


def _is_open(connection: Any) -> bool:
    """True if a transaction is open. The one that wraps a TestCase never commits, so it does not count."""
    if blocks := connection.atomic_blocks:
        return not blocks[0]._from_testcase and not connection.closed_in_transaction
    return connection.connection is not None and not connection.autocommit


def state(connection: Any) -> int | None:
    """Returns libpq's transaction state, which is IDLE until the first statement, or None for other databases."""
    info = getattr(connection.connection, "info", None) if connection.vendor == "postgresql" else None
    return getattr(info, "transaction_status", None)


def database_error() -> type[Exception]:
    return cast(type[Exception], sys.modules["django.db"].Error)


def rows(connection: Any, statement: str) -> list[Any]:
    """Runs a statement directly on the driver, so that Django does not count or log it."""
    with connection.wrap_database_errors, closing(connection.connection.cursor()) as cursor:
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else []


def run(connection: Any, statement: str) -> str:
    """Like `rows`, but returns only the first value, or "" if there is none."""
    return str(found[0][0]) if (found := rows(connection, statement)) else ""


def refusal(connection: Any, statement: str) -> Exception | None:
    try:
        run(connection, statement)
    except database_error() as error:
        return error
    return None


class Observer(Protocol):
    def before_commit(self) -> None:
        """If this raises, the transaction is rolled back."""

    def after_savepoint(self, connection: Any, savepoint: str) -> None: ...

    def after_rollback_to(self, connection: Any, savepoint: str) -> None: ...

    def after_end(self, connection: Any, is_committed: bool) -> None:
        """Runs before the `on_commit` hooks. A commit that raised gives False, but may have taken effect."""


class Watch:
    """Wraps the transaction methods of one connection until its transaction ends."""

    def __init__(self, connection: Any, observer: Observer) -> None:
        self._connection, self._observer = connection, observer
        own = vars(connection)
        names = ("commit", "rollback", "close", "set_autocommit", "savepoint", "savepoint_rollback")
        self._earlier = {name: own[name] for name in names if name in own}
        self._originals = {name: getattr(connection, name) for name in names}
        self._is_watching = True
        own.update({name: getattr(self, name) for name in names})

    def commit(self) -> None:
        self._commit(self._originals["commit"])

    def rollback(self) -> None:
        self._end_with(self._originals["rollback"])

    def close(self) -> None:
        self._end_with(self._originals["close"])

    def set_autocommit(self, autocommit: bool, *more: Any, **options: Any) -> None:
        """Treats turning autocommit on as a commit, as MySQL and SQLite do. PostgreSQL refuses it in a transaction."""

        def change() -> None:
            self._originals["set_autocommit"](autocommit, *more, **options)

        if autocommit and state(self._connection) in (None, IDLE):
            self._commit(change)
        else:
            change()

    def savepoint(self) -> str | None:
        savepoint: str | None = self._originals["savepoint"]()
        if savepoint and self._is_watching:
            self._observer.after_savepoint(self._connection, savepoint)
        return savepoint

    def savepoint_rollback(self, sid: str) -> None:
        self._originals["savepoint_rollback"](sid)
        if self._is_watching:
            self._observer.after_rollback_to(self._connection, sid)

    def _commit(self, commit: Callable[[], None]) -> None:
        try:
            if self._is_watching and not self._connection.in_atomic_block:
                self._observer.before_commit()
        except BaseException:
            with suppress(database_error()):
                self.rollback()
            raise
        # PostgreSQL silently turns the commit of a failed transaction into a rollback.
        self._end_with(commit, commits=state(self._connection) != FAILED)

    def _end_with(self, ending: Callable[[], None], *, commits: bool = False) -> None:
        connection, is_committed = self._connection, False
        try:
            ending()
            is_committed = commits
        finally:
            if self._is_watching and (not connection.in_atomic_block or connection.closed_in_transaction):
                self._is_watching = False
                for name in self._originals:
                    vars(connection).pop(name, None)
                vars(connection).update(self._earlier)
                self._observer.after_end(connection, is_committed)
