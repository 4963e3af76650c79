"""Runs scripts on the connections of psycopg and SQLAlchemy, without importing either."""

from __future__ import annotations

import inspect
from contextlib import suppress
from typing import Any

from .._errors import InvalidError
from ._fences import Script


def begin(connection: Any, *, is_async: bool) -> Any:
    """Returns the library's context manager for a new transaction."""
    is_psycopg = hasattr(connection, "pgconn")
    if not is_psycopg and not (hasattr(connection, "begin") and hasattr(connection, "in_transaction")):
        wanted = "a connection of psycopg 3, or a Connection or Session of SQLAlchemy"
        raise InvalidError(f"the guard can't use a {type(connection).__name__}; give {wanted}")
    if inspect.iscoroutinefunction(connection.commit) != is_async:
        raise InvalidError("use async_install and async_transaction for connections of asyncio, and only for those")
    # An earlier holder could still change what such a transaction has read.
    if (
        connection.info.transaction_status.name not in ("IDLE", "UNKNOWN")
        if is_psycopg
        else connection.in_transaction()
    ):
        raise InvalidError("the connection is in a transaction; commit it or roll it back before the guard begins")
    return connection.transaction() if is_psycopg else connection.begin()


def forget_objects(connection: Any) -> None:
    """A Session may have loaded its objects while an earlier holder could still change their rows."""
    if hasattr(connection, "expire_all"):
        connection.expire_all()


def run(connection: Any, script: Script) -> None:
    if hasattr(connection, "flush"):
        connection.flush()
        connection = connection.connection()
    if hasattr(connection, "dialect") and connection.dialect.name != "postgresql":
        raise InvalidError(f"the guard works with PostgreSQL, not with {connection.dialect.name}")
    with suppress(StopIteration):
        statement = next(script)
        while True:
            if hasattr(connection, "pgconn"):
                with connection.cursor(row_factory=lambda _: tuple) as cursor:
                    cursor.execute(statement, prepare=False)
                    rows = cursor.fetchall() if statement.startswith("select") else []
            else:
                result = connection.exec_driver_sql(statement)
                rows = result.all() if result.returns_rows else []
            statement = script.send(rows)


async def run_async(connection: Any, script: Script) -> None:
    if hasattr(connection, "run_sync"):
        await connection.run_sync(run, script)
        return
    async with connection.cursor(row_factory=lambda _: tuple) as cursor:
        with suppress(StopIteration):
            statement = next(script)
            while True:
                await cursor.execute(statement, prepare=False)
                statement = script.send(await cursor.fetchall() if statement.startswith("select") else [])


def sql_state(error: BaseException) -> str:
    original = getattr(error, "orig", error)
    return str(getattr(original, "sqlstate", None) or getattr(original, "pgcode", None) or "")
