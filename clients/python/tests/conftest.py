"""These tests need LOCKKEEPER_ADDRESSES, DATABASE_URL and POOLER_URL, which test/clients/python.test.ts sets."""

import os
import subprocess
import sys
import textwrap
import time
import uuid
from types import SimpleNamespace

import psycopg
import pytest
import sqlalchemy

import lockkeeper
from lockkeeper import _wire_pb2 as wire
from lockkeeper import guard
from lockkeeper._reads import holders

pytest_plugins = ["lockkeeper.testing"]


@pytest.fixture
def keeper():
    with lockkeeper.connect(ttl=60, connect_timeout=30) as keeper:
        yield keeper
        keeper._core.close(frees_all=True).block()


@pytest.fixture
def name():
    return f"python/{uuid.uuid4()}"


@pytest.fixture
def until_waiters(keeper, name):
    def wait(count):
        end = time.monotonic() + 60
        while len(holders(keeper._core, name, wire.CLAIM_ROLE_WAITER).block()) != count:
            assert time.monotonic() < end
            time.sleep(0.02)

    return wait


@pytest.fixture
def force_release(name):
    return lambda: subprocess.run(["lockkeeper", "force-release", name], check=True, timeout=60)


@pytest.fixture
def program(name):
    """Starts a script that has a `keeper` and the `name`. By default its TTL outlasts the test."""
    started = []

    def start(script, ttl=600, gevent=False):
        head = "from gevent import monkey; monkey.patch_all()\n" if gevent else ""
        head += "import os, signal, sys, time, lockkeeper\nsignal.alarm(120)\n"
        head += f"name, keeper = {name!r}, lockkeeper.connect(ttl={ttl}, connect_timeout=30)\n"
        command = [sys.executable, "-u", "-Wignore::DeprecationWarning", "-c", head + textwrap.dedent(script)]
        pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
        started.append(subprocess.Popen(command, text=True, **pipes))
        return started[-1]

    yield start
    for process in started:
        with process:
            process.kill()


class Row:
    def __init__(self, db, lock):
        self.db, self.lock = db, lock
        self.sql = f"update counters set n = n + 1 where name = '{lock.names[0]}'"

    def increment(self, connection):
        return connection.execute(self.sql if hasattr(connection, "pgconn") else sqlalchemy.text(self.sql))

    def read(self):
        return self.db.execute("select n from counters where name = %s", self.lock.names).fetchone()[0]

    def overtake(self):
        later = SimpleNamespace(names=self.lock.names, token=self.lock.token + 1, permit_numbers=(), assert_held=int)
        with guard.transaction(self.db, later):
            pass


@pytest.fixture
def row(keeper, name):
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=True) as db:
        guard.install(db)
        db.execute("insert into counters values (%s, 0)", [name])
        yield Row(db, keeper.lock(name))
