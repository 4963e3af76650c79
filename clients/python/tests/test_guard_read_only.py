"""A read-only server costs a session its connection. A read-only driver and failed work do not."""

import asyncio
import os
import time

import psycopg
import psycopg2
import pytest
import sqlalchemy
from pools import ASYNC, BLOCKING, entered, fetch, result
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

from lockkeeper import guard

URL = os.environ["DATABASE_URL"]
SESSIONS = {name: pool for name, pool in (BLOCKING | ASYNC).items() if "Session" in name}
READ_ONLY_DEFAULT = "-c default_transaction_read_only=on"


def guarded(db, lock):
    is_async = isinstance(db, (AsyncSession, psycopg.AsyncConnection))
    return entered((guard.async_transaction if is_async else guard.transaction)(db, lock))


def read_only_session(driver, is_async=False):
    async def connect(options):
        arguments = {"options": options}
        if driver == "asyncpg":
            arguments = {"server_settings": {"default_transaction_read_only": "on"} if options else {}}
        engine = (create_async_engine if is_async else sqlalchemy.create_engine)(
            URL.replace("postgres:", f"postgresql+{driver}:").partition("?")[0],
            poolclass=sqlalchemy.NullPool,
            connect_args=arguments,
        )
        return (AsyncSession if is_async else Session)(engine.execution_options(postgresql_readonly=True))

    return connect


def read_only_psycopg(kind):
    async def connect(options):
        db = await result(kind.connect(URL, options=options))
        await result(db.set_read_only(True))
        return db

    return connect


async def read_only_psycopg2(options):
    db = psycopg2.connect(URL, options=options)
    db.set_session(readonly=True, autocommit=not options)
    return db


READ_ONLY = {
    "psycopg": read_only_psycopg(psycopg.Connection),
    "async psycopg": read_only_psycopg(psycopg.AsyncConnection),
    "psycopg2": read_only_psycopg2,
    "Session on psycopg": read_only_session("psycopg"),
    "Session on psycopg2": read_only_session("psycopg2"),
    "AsyncSession on asyncpg": read_only_session("asyncpg", is_async=True),
}


@pytest.mark.parametrize("library", READ_ONLY)
def test_accepts_a_read_only_driver_but_does_not_override_a_read_only_default(row, library):
    with guard.transaction(row.db, row.lock):
        row.increment(row.db)

    async def read(options):
        db = await READ_ONLY[library](options)
        try:
            async with guarded(db, row.lock):
                found = await fetch(db, f"select n from counters where name = '{row.lock.names[0]}'")
            assert await fetch(db, "show transaction_read_only") == ("on",)
            return found
        finally:
            await result(db.close())

    assert asyncio.run(read("")) == (1,)
    with pytest.raises(Exception, match="read-only transaction"):
        asyncio.run(read(READ_ONLY_DEFAULT))


@pytest.mark.parametrize("library", SESSIONS)
def test_only_a_read_only_error_of_the_block_closes_the_connection_of_a_session(row, library):
    async def plainly(lend, sql):
        async with entered(lend()) as db, entered(db.begin()):
            return (await fetch(db, sql))[0]

    async def test():
        async with SESSIONS[library](row.db.info.port) as (lend, _):
            for state in ("0A000", "25006", "23505", "25006"):
                before = await plainly(lend, "select pg_backend_pid()")
                with pytest.raises(sqlalchemy.exc.DBAPIError, match=state):
                    async with entered(lend()) as db, guarded(db, row.lock):
                        await fetch(db, f"do $$ begin raise sqlstate '{state}'; end $$")
                assert (await plainly(lend, "select pg_backend_pid()") != before) == (state == "25006")
                end = time.monotonic() + 30
                while state == "25006" and row.db.execute("select from pg_stat_get_activity(%s)", [before]).rowcount:
                    assert time.monotonic() < end
                    await asyncio.sleep(0.01)
            await plainly(lend, f"{row.sql} returning n")

    asyncio.run(test())
    assert row.read() == 1
