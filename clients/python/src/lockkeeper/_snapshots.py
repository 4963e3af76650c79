"""Finds out whether a Django transaction reads from a snapshot, without making it take one.

The probe is a statement that the database refuses after the first query. The transaction stays usable.
"""

from contextlib import closing
from typing import Any

from ._django import FAILED, IDLE, database_error, refusal, run, state

_ACTIVE_TRANSACTION = "25001"

_meanings: dict[tuple[str, str], bool] = {}
"""Maps a database alias and PostgreSQL's error text to whether that error indicates a snapshot."""


def has_snapshot(connection: Any) -> bool:
    """True if later reads may miss what others commit from now on. Above read committed, True when in doubt."""
    if connection.vendor == "mysql":
        level = _level_in_mysql(connection)
        return level == "repeatable read" and has_begun_in_mysql(connection, level)
    if connection.vendor != "postgresql" or state(connection) == IDLE:
        return False
    if state(connection) == FAILED:  # A failed transaction can't be queried, but may resume from a savepoint.
        return getattr(connection.isolation_level, "name", "") in ("REPEATABLE_READ", "SERIALIZABLE")
    return _uses_snapshot(connection) and _meaning(connection) is not False


def would_get_snapshot(connection: Any) -> bool:
    """True if this PostgreSQL transaction has no snapshot yet, but would take one at the next query."""
    return _uses_snapshot(connection) and _meaning(connection) is False


def _uses_snapshot(connection: Any) -> bool:
    return run(connection, "show transaction_isolation") not in ("read committed", "read uncommitted")


def _meaning(connection: Any) -> bool | None:
    """True if the probe's error shows a snapshot, False if it only objects to the savepoint, and None if unknown."""
    if (text := _probe(connection)) is None:
        return None
    if (connection.alias, text) not in _meanings:
        _learn_meanings(connection)
    return _meanings.get((connection.alias, text))


def _probe(connection: Any) -> str | None:
    run(connection, "savepoint lockkeeper")
    error = refusal(connection, "set transaction isolation level read committed")
    run(connection, "rollback to savepoint lockkeeper")
    run(connection, "release savepoint lockkeeper")
    cause = error and error.__cause__
    code = getattr(cause, "sqlstate", None) or getattr(cause, "pgcode", None)
    return str(error) if code == _ACTIVE_TRANSACTION else None


def _learn_meanings(connection: Any) -> None:
    """Learns the probe's error texts with and without a snapshot, on a second connection with the same locale."""
    language = run(connection, "show lc_messages")
    control = connection.copy()
    control.settings_dict["OPTIONS"].pop("pool", None)  # Bypass the pool, which waiting transactions may have emptied.
    try:
        with closing(control):
            control.set_autocommit(False)
            run(control, "set transaction isolation level repeatable read")
            if run(control, "show lc_messages") != language:
                run(control, "set local lc_messages = '{}'".format(language.replace("'", "''")))
            without = _probe(control)
            run(control, "select 1")
            after_query = _probe(control)
    except database_error():
        return
    if without and after_query and without != after_query:
        _meanings.update({(connection.alias, without): False, (connection.alias, after_query): True})


def has_begun_in_mysql(connection: Any, level: str = "") -> bool:
    """True if the transaction has begun, in which case MySQL refuses SET TRANSACTION.

    A proxy may answer that statement itself, so it is also run as a prepared statement.
    """
    probe = f"set transaction isolation level {level or _level_in_mysql(connection)}"
    if refusal(connection, probe) or refusal(connection, f"prepare lockkeeper from '{probe}'"):
        return True
    error = refusal(connection, "execute lockkeeper")
    run(connection, "deallocate prepare lockkeeper")
    return error is not None


def _level_in_mysql(connection: Any) -> str:
    """Returns Django's isolation level, or else asks the server with a query that begins no transaction."""
    if connection.isolation_level:
        return str(connection.isolation_level)
    is_old = connection.mysql_is_mariadb and connection.mysql_version < (11, 1)
    level = run(connection, "select @@tx_isolation" if is_old else "select @@transaction_isolation")
    return level.lower().replace("-", " ")
