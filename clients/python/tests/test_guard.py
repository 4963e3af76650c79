import asyncio
import os
from contextlib import suppress

import psycopg
import psycopg.rows
import pytest
import sqlalchemy
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column

import lockkeeper
from lockkeeper import guard

URL = os.environ["DATABASE_URL"]
ENGINE = sqlalchemy.create_engine(URL.replace("postgres:", "postgresql+psycopg:"), poolclass=sqlalchemy.NullPool)
CONNECTIONS = {
    "psycopg": lambda: psycopg.connect(URL, row_factory=psycopg.rows.dict_row),
    "psycopg with autocommit": lambda: psycopg.connect(URL, autocommit=True),
    "SQLAlchemy Connection": ENGINE.connect,
    "SQLAlchemy Session": lambda: Session(ENGINE),
}


class Base(DeclarativeBase):
    pass


class Counter(Base):
    __tablename__ = "counters"
    name: Mapped[str] = mapped_column(primary_key=True)
    n: Mapped[int]


@pytest.fixture(params=CONNECTIONS)
def connection(request):
    with CONNECTIONS[request.param]() as connection:
        yield connection


def test_commits_only_while_no_later_holder_has_used_the_database(connection, row):
    with guard.transaction(connection, row.lock):
        row.increment(connection)
    with pytest.raises(lockkeeper.StaleTokenError), guard.transaction(connection, row.lock):
        row.increment(connection)
        row.overtake()
    with pytest.raises(lockkeeper.StaleTokenError), guard.transaction(connection, row.lock):
        pytest.fail("the block must not begin")
    assert row.read() == 1


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_the_block_cannot_commit_by_itself(connection, row, end):
    with pytest.raises((psycopg.Error, sqlalchemy.exc.SQLAlchemyError)), guard.transaction(connection, row.lock):
        row.increment(connection)
        getattr(connection, end)()
        row.increment(connection)
        connection.commit()
    assert row.read() == 0


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_psycopg_cannot_write_after_sql_text_has_ended_the_transaction(row, end):
    earlier_cursor = row.db.cursor()
    with pytest.raises(psycopg.errors.ReadOnlySqlTransaction), guard.transaction(row.db, row.lock):
        with suppress(psycopg.Error):
            earlier_cursor.execute(end)
        row.increment(row.db)
    assert (row.read(), row.db.autocommit, row.db.read_only) == (0, True, None)


@pytest.mark.parametrize("end", ["ROLLBACK", "select '--', $$'$$; /* /* ' */ */ abort"])
def test_refuses_text_that_ends_the_transaction_even_if_the_block_goes_on(connection, row, end):
    text = str if hasattr(connection, "pgconn") else sqlalchemy.text
    with pytest.raises(lockkeeper.InvalidError), guard.transaction(connection, row.lock):
        row.increment(connection)
        with suppress(lockkeeper.InvalidError):
            connection.execute(text(f"{end}; update counters set n = 7 where name = '{row.lock.names[0]}'"))
    with guard.transaction(connection, row.lock):
        connection.execute(text("savepoint a; select '; end'; rollback to a"))
        row.increment(connection)
    assert row.read() == 1


def test_psycopg_with_asyncio_cannot_write_after_a_rollback(row):
    async def test():
        async with await psycopg.AsyncConnection.connect(URL, autocommit=True) as db:
            async with guard.async_transaction(db, row.lock):
                await row.increment(db)
            with pytest.raises(psycopg.errors.ReadOnlySqlTransaction):
                async with guard.async_transaction(db, row.lock):
                    await psycopg.AsyncCursor(db).execute("rollback")
                    await row.increment(db)
            assert (row.read(), db.autocommit, db.read_only) == (1, True, None)

    asyncio.run(test())


def test_refuses_a_connection_that_it_cannot_fence(row):
    with psycopg.connect(URL) as busy, ENGINE.connect().execution_options(isolation_level="AUTOCOMMIT") as loose:
        busy.execute("select 1")
        for connection, cause in [(busy, "in a transaction"), (ENGINE, "Engine"), (loose, "only_the_guard_may_commit")]:
            with pytest.raises(Exception, match=cause), guard.transaction(connection, row.lock):
                pytest.fail("the block must not begin")


def test_a_session_reads_its_objects_again(row, name):
    with Session(ENGINE, expire_on_commit=False) as session:
        counter = session.get(Counter, name)
        session.commit()
        row.increment(row.db)
        with guard.transaction(session, row.lock):
            counter.n += 1
    assert row.read() == 2


@pytest.mark.parametrize("open_connection", [AsyncSession, lambda engine: engine.connect()])
def test_fences_sqlalchemy_with_asyncio(row, open_connection):
    async def test():
        async with open_connection(create_async_engine(ENGINE.url, poolclass=sqlalchemy.NullPool)) as connection:
            async with guard.async_transaction(connection, row.lock):
                await row.increment(connection)
            with pytest.raises(lockkeeper.StaleTokenError):
                async with guard.async_transaction(connection, row.lock):
                    await row.increment(connection)
                    row.overtake()

    asyncio.run(test())
    assert row.read() == 1


def test_an_async_session_reads_its_objects_again(row, name):
    async def test():
        engine = create_async_engine(ENGINE.url, poolclass=sqlalchemy.NullPool)
        async with AsyncSession(engine, expire_on_commit=False) as session:
            counter = await session.get(Counter, name)
            await session.commit()
            row.increment(row.db)
            async with guard.async_transaction(session, row.lock):
                counter.n += 1

    asyncio.run(test())
    assert row.read() == 2


def test_stores_the_token_once_for_each_lock(row):
    row.db.execute("set lock_timeout = 100")
    with psycopg.connect(URL) as other:
        for _ in range(2):
            with guard.transaction(row.db, row.lock):
                row.increment(row.db)
            other.execute("lock lockkeeper_fences in share mode")  # This keeps all writers out.
    assert row.read() == 2


def test_installs_a_second_table_only_for_a_tenant(row):
    options = "-csearch_path=python_tenant"
    engine = sqlalchemy.create_engine(ENGINE.url, connect_args={"options": options}, poolclass=sqlalchemy.NullPool)

    def with_session(**choice):
        with Session(engine) as session:
            guard.install(session, **choice)

    async def with_asyncio(**choice):
        async with await psycopg.AsyncConnection.connect(URL, options=options) as connection:
            await guard.async_install(connection, **choice)

    for install in with_session, lambda **choice: asyncio.run(with_asyncio(**choice)):
        row.db.execute("create schema python_tenant")
        with pytest.raises(Exception, match=r"^.*schema public, and a second table would fence nothing"):
            install()
        with pytest.raises(lockkeeper.InvalidError):
            install(table_per_schema="no")
        install(table_per_schema=True)
        row.db.execute("drop table python_tenant.lockkeeper_fences; drop schema python_tenant")
