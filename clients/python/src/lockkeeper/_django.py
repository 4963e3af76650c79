"""Reads the transactions of Django, which has no public way to list them, and no hook for a rollback."""

import sys
from collections.abc import Callable, Container
from contextlib import closing, suppress
from functools import partial
from typing import Any, cast

_OLDEST = (4, 2)
_ENDINGS = ("commit", "rollback", "close")
# These are libpq's transaction states.
_IDLE, _IN_TRANSACTION = 0, 2
_MYSQL_TRANSACTION_IN_PROGRESS = 1568


def writing_connections(watched: Container[object]) -> list[Any]:
    """Returns the connections of this thread that are inside `atomic`. Imports nothing.

    Without autocommit, the transaction of a watched connection outlasts that block.
    """
    handler = getattr(sys.modules.get("django.db"), "connections", None)
    version = getattr(sys.modules.get("django"), "VERSION", None)  # A test may have replaced the module with a mock.
    if handler is None or not isinstance(version, tuple) or version < _OLDEST:
        return []
    connections = handler.all(initialized_only=True) if sys.modules["django.conf"].settings.configured else []
    return [each for each in connections if (_is_atomic(each) or each in watched) and not _is_read_only(each)]


def _is_atomic(connection: Any) -> bool:
    """Nothing commits inside the transaction that wraps a TestCase."""
    blocks = connection.atomic_blocks
    return bool(blocks) and not blocks[0]._from_testcase and not connection.closed_in_transaction


def _is_read_only(connection: Any) -> bool:
    return _state(connection) == _IN_TRANSACTION and _run(connection, "show transaction_read_only") == "on"


def may_hold_rows(connection: Any) -> bool:
    return _state(connection) != _IDLE


def has_snapshot(connection: Any) -> bool:
    """True only if it is certain that later reads miss what others commit from now on.

    Each database tells that by refusing a statement that must come first. The transaction stays usable.
    """
    if connection.vendor == "mysql" and _level_in_mysql(connection) == "repeatable read":
        error = _refusal(connection, "set transaction isolation level repeatable read")
        return error is not None and error.args[:1] == (_MYSQL_TRANSACTION_IN_PROGRESS,)
    if _state(connection) != _IN_TRANSACTION or _run(connection, "show transaction_isolation").startswith("read "):
        return False
    _run(connection, "savepoint lockkeeper")
    error = _refusal(connection, "set transaction isolation level read committed")
    _run(connection, "rollback to savepoint lockkeeper")
    _run(connection, "release savepoint lockkeeper")
    return "before any query" in str(error)  # Otherwise it is refused for the savepoint, with the same SQLSTATE.


def _level_in_mysql(connection: Any) -> str:
    """Django may leave it to the server. A query without a table begins no transaction."""
    if connection.isolation_level:
        return str(connection.isolation_level)
    is_old = connection.mysql_is_mariadb and connection.mysql_version < (11, 1)
    level = _run(connection, "select @@tx_isolation" if is_old else "select @@transaction_isolation")
    return level.lower().replace("-", " ")


def _state(connection: Any) -> int | None:
    """Only the drivers of PostgreSQL tell. They begin a transaction with its first statement."""
    info = getattr(connection.connection, "info", None) if connection.vendor == "postgresql" else None
    return getattr(info, "transaction_status", None)


def _run(connection: Any, statement: str) -> str:
    """Uses the driver, so that the application's counts and logs of queries stay as they are."""
    with connection.wrap_database_errors, closing(connection.connection.cursor()) as cursor:
        cursor.execute(statement)
        return str(cursor.fetchone()[0]) if cursor.description else ""


def _refusal(connection: Any, statement: str) -> Exception | None:
    try:
        _run(connection, statement)
    except sys.modules["django.db"].DatabaseError as error:
        return cast(Exception, error)
    return None


def watch(connection: Any, before_commit: Callable[[], None], after_end: Callable[[], None]) -> None:
    """If `before_commit` raises, the transaction is rolled back. `after_end` runs before the hooks of `on_commit`."""
    own = vars(connection)
    earlier = {name: own[name] for name in _ENDINGS if name in own}
    originals = {name: getattr(connection, name) for name in _ENDINGS}
    is_watching = True

    def commit() -> None:
        try:
            if not connection.in_atomic_block:
                before_commit()
        except BaseException:
            with suppress(sys.modules["django.db"].Error):
                originals["rollback"]()
            raise
        originals["commit"]()

    def end(ending: Callable[[], None]) -> None:
        nonlocal is_watching
        try:
            ending()
        finally:
            if is_watching and (not connection.in_atomic_block or connection.closed_in_transaction):
                is_watching = False
                for name in _ENDINGS:
                    own.pop(name, None)
                own.update(earlier)
                after_end()

    own.update({name: partial(end, ending) for name, ending in {**originals, "commit": commit}.items()})
