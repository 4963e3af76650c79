"""Runs scripts on the connections of psycopg and SQLAlchemy, without importing either."""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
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


@contextmanager
def read_only(connection: Any) -> Iterator[None]:
    """Makes psycopg begin a read-only transaction if a block goes on after it has ended that of the guard.

    These settings are in the client. One in the database's session would reach other clients through a pooler.
    """
    if not hasattr(connection, "pgconn"):
        yield
        return
    before = connection.autocommit, connection.read_only
    try:
        connection.autocommit, connection.read_only = False, True
        yield
    finally:
        if connection.info.transaction_status.name == "IDLE":
            connection.autocommit, connection.read_only = before
        else:
            connection.close()  # The settings can't be restored.


@asynccontextmanager
async def read_only_async(connection: Any) -> AsyncIterator[None]:
    if not hasattr(connection, "pgconn"):
        yield
        return
    was_autocommit, was_read_only = connection.autocommit, connection.read_only
    try:
        await connection.set_autocommit(False)
        await connection.set_read_only(True)
        yield
    finally:
        if connection.info.transaction_status.name == "IDLE":
            await connection.set_autocommit(was_autocommit)
            await connection.set_read_only(was_read_only)
        else:
            await connection.close()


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
