"""Whatever a block does with the driver's connection, a stale write must not commit."""

import asyncio
import os
from contextlib import closing, contextmanager, suppress

import django
import psycopg
import psycopg2
import pytest
import sqlalchemy
from django.conf import settings
from django.db import connection as django_connection
from django.db import models, transaction
from sqlalchemy import orm
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine

import lockkeeper
from lockkeeper import guard
from lockkeeper.guard._drivers import Psycopg3Driver

URL = os.environ["DATABASE_URL"]
OPTIONS = psycopg.conninfo.conninfo_to_dict(URL)
settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": OPTIONS["dbname"], "OPTIONS": OPTIONS}}
)
django.setup()


class Counter(models.Model):
    name = models.TextField(primary_key=True)
    n = models.IntegerField()

    class Meta:
        app_label = "test"
        db_table = "counters"


def url_for(driver):
    return URL.replace("postgres:", f"postgresql+{driver}:").partition("?")[0]


@contextmanager
def plain(driver):
    with closing(driver.connect(URL)) as connection:
        connection.autocommit = True
        yield connection, connection


@contextmanager
def scoped(driver):
    engine = sqlalchemy.create_engine(url_for(driver), pool_size=1, max_overflow=0)
    with engine.connect() as connection:
        raw = connection.connection.dbapi_connection
    sessions = orm.sessionmaker(engine)
    sqlalchemy.event.listen(sessions, "after_begin", lambda _, __, connection: connection.exec_driver_sql("select 1"))
    yield orm.scoped_session(sessions), raw
    engine.dispose()


@contextmanager
def of_django(_):
    django_connection.ensure_connection()
    with closing(django_connection):
        yield django_connection, django_connection.connection


LIBRARIES = [(plain, psycopg), (plain, psycopg2), (scoped, "psycopg"), (scoped, "psycopg2"), (of_django, "")]
ERRORS = lockkeeper.LockkeeperError, psycopg.Error, psycopg2.Error, sqlalchemy.exc.DBAPIError, django.db.Error
ROUTES = {
    "commit": lambda raw, earlier, sql: (raw.cursor().execute(sql), raw.commit()),
    "rollback": lambda raw, earlier, sql: (raw.rollback(), raw.cursor().execute(sql), raw.commit()),
    "text": lambda raw, earlier, sql: raw.cursor().execute(f"rollback; {sql}"),
    "close all": lambda raw, earlier, sql: (raw.cursor().execute(f"close all; {sql}"), raw.commit()),
    "earlier cursor": lambda raw, earlier, sql: earlier.execute(f"rollback; {sql}"),
}


@pytest.mark.parametrize(("library", "driver"), LIBRARIES)
@pytest.mark.parametrize(
    ("route", "is_pooled"), [*((each, False) for each in ROUTES), ("commit", True), ("rollback", True), ("text", True)]
)
def test_a_stale_holder_commits_nothing_and_leaves_a_usable_connection(
    row, library, driver, route, is_pooled, monkeypatch
):
    if is_pooled:  # A pooler announces a process id of its own.
        monkeypatch.setattr(Psycopg3Driver, "backend_pid", lambda _: 0)
    with library(driver) as (connection, raw):
        earlier = raw.cursor()
        with guard.transaction(connection, row.lock):
            earlier.execute(row.sql)
        with pytest.raises(ERRORS), guard.transaction(connection, row.lock):
            row.overtake()
            for _ in range(2):
                with suppress(Exception):
                    ROUTES[route](raw, earlier, row.sql)
        assert row.read() == 1
        earlier.execute(row.sql)
        raw.commit()
    assert row.read() == 2


@pytest.mark.parametrize("driver", ["psycopg", "asyncpg"])
def test_the_driver_under_an_async_session_cannot_write_after_a_rollback(row, driver):
    async def test():
        engine = create_async_engine(url_for(driver), pool_size=1)
        async with AsyncSession(engine) as session:
            with pytest.raises(Exception, match=r"read-only|would end"):
                async with guard.async_transaction(session, row.lock):
                    raw = await (await session.connection()).get_raw_connection()
                    await raw.driver_connection.execute(f"rollback; {row.sql}")
            await row.increment(session)
            await session.commit()
        await engine.dispose()

    asyncio.run(test())
    assert row.read() == 1


def test_refuses_a_second_connection_of_a_session(row):
    with scoped("psycopg") as (session, _), scoped("psycopg") as (other, _):
        with pytest.raises(lockkeeper.InvalidError, match="second"), guard.transaction(session, row.lock):
            session.execute(sqlalchemy.text(row.sql), bind_arguments={"bind": other.get_bind()})
        assert row.read() == 0


def test_django_nests_atomic_blocks_and_runs_its_hooks_after_the_commit(row, name):
    @transaction.atomic
    def increment():
        counter = Counter.objects.select_for_update().get(name=name)
        counter.n += 1
        counter.save()

    with pytest.raises(lockkeeper.LockkeeperError) as caught, guard.transaction(django_connection, row.lock):
        increment()
        transaction.on_commit(increment)
        transaction.on_commit(lambda: 1 / 0)
    assert (caught.value.outcome, row.read()) == ("done", 2)
    with pytest.raises(lockkeeper.InvalidError), transaction.atomic(), guard.transaction(django_connection, row.lock):
        pytest.fail("the block must not begin")


def test_django_replaces_a_connection_that_fails_its_health_check(row, monkeypatch):
    django_connection.close()
    monkeypatch.setitem(django_connection.settings_dict, "CONN_HEALTH_CHECKS", True)
    monkeypatch.setitem(django_connection.settings_dict, "CONN_MAX_AGE", None)
    with of_django("") as (db, broken):
        row.db.execute("select pg_terminate_backend(%s, 60000)", [broken.info.backend_pid])
        db.close_if_unusable_or_obsolete()  # Each request begins with this.
        with guard.transaction(db, row.lock), db.cursor() as cursor:
            cursor.execute(row.sql)
    assert row.read() == 1
