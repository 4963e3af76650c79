"""A pool of one connection for each library that the guard supports. All have the same async interface."""

import inspect
import uuid
from contextlib import asynccontextmanager, closing, contextmanager, nullcontext
from functools import partial

import django.db
import psycopg2.pool
import psycopg_pool
import sqlalchemy
from django.conf import settings
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

# The libraries' manuals give these for PgBouncer.
UNPREPARED = {
    "psycopg": {"prepare_threshold": None},
    "psycopg2": {},
    "asyncpg": {
        "statement_cache_size": 0,
        "prepared_statement_cache_size": 0,
        "prepared_statement_name_func": lambda: uuid.uuid4().hex,
    },
}


async def result(value):
    return await value if inspect.isawaitable(value) else value


@asynccontextmanager
async def entered(manager):
    if hasattr(manager, "__aenter__"):
        async with manager as value:
            yield value
    else:
        with manager as value:
            yield value


async def fetch(db, sql):
    if not hasattr(db, "cursor"):
        return tuple((await result(db.execute(sqlalchemy.text(sql)))).one())
    async with entered(db.cursor()) as cursor:
        await result(cursor.execute(sql))
        return await result(cursor.fetchone())


# Each of these yields a function that lends the connection, and one that runs an ordinary transaction on it.


@asynccontextmanager
async def of_psycopg(kind, port):
    options = {"autocommit": True, **UNPREPARED["psycopg"]}
    url = f"postgres://postgres@127.0.0.1:{port}"
    async with entered(kind(url, min_size=1, open=False, close_returns=True, kwargs=options)) as pool:

        def begin(db):
            assert (db.autocommit, db.read_only, db.cursor_factory.__module__) == (True, None, "psycopg")
            return nullcontext()

        yield pool.connection, begin


@asynccontextmanager
async def of_psycopg2(port):
    pool = psycopg2.pool.SimpleConnectionPool(1, 1, host="127.0.0.1", port=port, user="postgres")

    @contextmanager
    def lend():
        db = pool.getconn()
        try:
            yield db
        finally:
            pool.putconn(db)

    yield lend, lambda db: db
    pool.closeall()


@asynccontextmanager
async def of_sqlalchemy(create, driver, session, port, **options):
    url = f"postgresql+{driver}://postgres@127.0.0.1:{port}/postgres"
    engine = create(url, pool_size=1, max_overflow=0, connect_args=UNPREPARED[driver], **options)
    yield partial(session, engine) if session else engine.connect, lambda db: db.begin()
    await result(engine.dispose())


@asynccontextmanager
async def of_sqlalchemy_over(kind, create, creator, session, port):
    """This is how psycopg's manual puts its own pool below SQLAlchemy."""
    url = f"postgres://postgres@127.0.0.1:{port}"
    async with entered(kind(url, min_size=1, open=False, close_returns=True, kwargs=UNPREPARED["psycopg"])) as pool:
        engine = create("postgresql+psycopg://", poolclass=sqlalchemy.NullPool, **{creator: pool.getconn})
        yield partial(session, engine), lambda db: db.begin()


@asynccontextmanager
async def of_django(port):
    if not settings.configured:
        settings.configure()
    alias, address = uuid.uuid4().hex, {"HOST": "127.0.0.1", "PORT": port, "USER": "postgres", "NAME": "postgres"}
    database = {"ENGINE": "django.db.backends.postgresql", "OPTIONS": {"pool": {"min_size": 1}}, **address}
    db = django.db.connections[alias] = django.db.ConnectionHandler({"default": {}, alias: database})[alias]
    yield lambda: closing(db), nullcontext
    db.close_pool()


BLOCKING = {
    "psycopg": partial(of_psycopg, psycopg_pool.ConnectionPool),
    "psycopg2": of_psycopg2,
    "Django": of_django,
    "Connection on psycopg2": partial(of_sqlalchemy, sqlalchemy.create_engine, "psycopg2", None),
    "Session on psycopg": partial(of_sqlalchemy, sqlalchemy.create_engine, "psycopg", Session),
    "Session over psycopg_pool": partial(
        of_sqlalchemy_over, psycopg_pool.ConnectionPool, sqlalchemy.create_engine, "creator", Session
    ),
}
ASYNC = {
    "async psycopg": partial(of_psycopg, psycopg_pool.AsyncConnectionPool),
    "AsyncConnection on psycopg": partial(of_sqlalchemy, create_async_engine, "psycopg", None),
    "AsyncSession on asyncpg": partial(of_sqlalchemy, create_async_engine, "asyncpg", AsyncSession),
    "AsyncSession over psycopg_pool": partial(
        of_sqlalchemy_over, psycopg_pool.AsyncConnectionPool, create_async_engine, "async_creator", AsyncSession
    ),
}
