import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from typing import Any

from ._django import IDLE, IN_TRANSACTION, database_error, rows, run, state
from ._snapshots import has_begun_in_mysql, would_get_snapshot

# A query whose result grows with each write: the transaction's write locks on tables, plus the rows changed.
_WRITES_IN_POSTGRES = """
    select count(*) + coalesce(sum(
        (select n_tup_ins + n_tup_upd + n_tup_del from pg_stat_xact_all_tables where relid = relation)), 0)
    from pg_locks where pid = pg_backend_pid() and locktype = 'relation'
        and mode not in ('AccessShareLock', 'RowShareLock', 'SIReadLock')"""
# The session's numbers of statements that write rows, including those inside stored routines.
_WRITES_IN_MYSQL = """
    show session status where variable_name in (
        'Com_insert', 'Com_insert_select', 'Com_replace', 'Com_replace_select', 'Com_load',
        'Com_update', 'Com_update_multi', 'Com_delete', 'Com_delete_multi')"""
_FIRST_WORD = re.compile(r"(?:\s|\(|--.*|/\*(?s:.*?)\*/)*+(\w+)")
_READS = frozenset({"select", "show", "values", "table", "set", "savepoint", "release", "rollback"})
# `with`, `explain` and cursors may write, so they are taken as reads only where `_count` would reveal a write.
_READS_IF_COUNTED = _READS | {"with", "explain", "declare", "fetch", "close"}


def has_written(connection: Any) -> bool:
    """True if the open transaction has written, or if that is unknown."""
    with suppress(database_error()):
        if connection.vendor == "postgresql":
            return _count(connection) != 0
        if connection.vendor == "mysql":
            return has_begun_in_mysql(connection)
    return bool(getattr(connection.connection, "in_transaction", True))


def has_locked_rows(connection: Any) -> bool:
    """True if a PostgreSQL transaction has an id, as after a row lock. False elsewhere, where row waits time out."""
    query = "select count(txid_current_if_assigned())"
    return connection.vendor == "postgresql" and _ask_postgres(connection, query) != 0


def _count(connection: Any) -> int | None:
    """Returns a number that changes with each write, even inside a function, or None if the database has none."""
    if connection.vendor == "sqlite":
        return int(connection.connection.total_changes)
    if connection.vendor == "mysql":
        return _count_in_mysql(connection)
    return _ask_postgres(connection, _WRITES_IN_POSTGRES) if connection.vendor == "postgresql" else None


def _count_in_mysql(connection: Any) -> int | None:
    """Returns None if the server has no such counters, as with some servers that only speak MySQL's protocol."""
    with suppress(database_error()):
        if counters := rows(connection, _WRITES_IN_MYSQL):
            return sum(int(value) for _, value in counters)
    return None


def _ask_postgres(connection: Any, query: str) -> int:
    """Runs a counting query without beginning a transaction or a snapshot. Returns -1 if the connection can't
    answer.
    """
    if state(connection) not in (IDLE, IN_TRANSACTION, None):
        return -1
    return 0 if state(connection) == IDLE or would_get_snapshot(connection) else int(run(connection, query))


class Writes:
    """Detects the writes that some work makes in the transactions around it."""

    def __init__(self, connections: list[Any]) -> None:
        self._counts = {each: _count(each) for each in connections}
        self._hooks = {each: len(each.run_on_commit) for each in connections}
        self._sent: set[Any] = set()

    @contextmanager
    def noticing(self) -> Iterator[None]:
        with ExitStack() as stack:
            for connection in self._counts:
                stack.enter_context(connection.execute_wrapper(self._notice))
            yield

    def are_pending_in(self, connection: Any) -> bool:
        if connection.in_atomic_block and len(connection.run_on_commit) > self._hooks.get(connection, 0):
            return True  # An `on_commit` hook counts as a write, because a rollback drops it too.
        if not connection.in_atomic_block and not has_written(connection):
            return False
        if connection in self._sent or connection not in self._counts:
            return True
        try:
            return _count(connection) != self._counts[connection]
        except database_error():
            return True

    def are_lost(self) -> bool:
        """True if the work wrote and then closed the connection, which rolled the writes back."""
        return any(each.closed_in_transaction for each in self._sent)

    def _notice(self, execute: Callable[..., object], sql: object, values: object, many: bool, context: Any) -> object:
        connection = context["connection"]
        is_counted = self._counts[connection] is not None
        if not (_is_read(sql, is_counted) if isinstance(sql, str) else is_counted):
            self._sent.add(connection)
        return execute(sql, values, many, context)


def _is_read(sql: str, is_counted: bool) -> bool:
    """True if the SQL text looks like a read. `is_counted` says that a write counter would reveal a wrong guess."""
    word = first[1].lower() if (first := _FIRST_WORD.match(sql)) else ""
    return word in (_READS_IF_COUNTED if is_counted else _READS)
