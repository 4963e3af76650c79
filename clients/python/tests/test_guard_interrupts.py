"""Interrupts a guarded transaction at its first step, then at its second, and so on."""

import asyncio
import itertools
import os
import signal
import threading
import uuid
from contextlib import closing, suppress
from types import SimpleNamespace
from urllib.parse import urlsplit

import psycopg
import pytest
from interrupts import Countdown, Relay, cancelled
from pools import ASYNC, BLOCKING, entered, fetch

import lockkeeper
from lockkeeper import guard

LEFTOVERS = """current_setting('default_transaction_read_only'), current_setting('idle_in_transaction_session_timeout'),
    (select count(*) from pg_cursors where is_holdable)"""
SIGNALS = {"Ctrl-C": KeyboardInterrupt, "time limit": TimeoutError}
CASES = [
    *itertools.product(BLOCKING, ["broken", *SIGNALS]),
    *itertools.product(ASYNC, ["broken", "cancelled", "cancelled again"]),
]
# The full run, which sets FULL, tries every combination. These have each library, fault and route.
IN_GATE = [
    ("psycopg", "broken", "POOLER_URL"),
    ("psycopg", "Ctrl-C", "DATABASE_URL"),
    ("psycopg2", "time limit", "DATABASE_URL"),
    ("Django", "Ctrl-C", "DATABASE_URL"),
    ("Connection on psycopg2", "broken", "DATABASE_URL"),
    ("Session on psycopg", "time limit", "POOLER_URL"),
    ("Session over psycopg_pool", "Ctrl-C", "DATABASE_URL"),
    ("async psycopg", "cancelled again", "DATABASE_URL"),
    ("AsyncConnection on psycopg", "broken", "DATABASE_URL"),
    ("AsyncSession on asyncpg", "cancelled", "POOLER_URL"),
]
IN_FULL_RUN = [(*case, route) for case in CASES for route in ["DATABASE_URL", "POOLER_URL"]]


def reported(error):
    """After an exception, nothing is committed unless it is or wraps an error of ours that says otherwise."""
    if error is None:
        return "done"
    while error and not isinstance(error, lockkeeper.LockkeeperError):
        error = error.__cause__ or error.__context__
    return error.outcome if error else "not done"


class Sweep:
    def __init__(self, library, fault, observer):
        self.fault, self.observer, self.countdown = fault, observer, Countdown()
        self.guarded = guard.async_transaction if library in ASYNC else guard.transaction
        self.is_signalled = threading.Event()

    def breaks(self, is_request):
        if self.fault in SIGNALS and is_request and self.countdown.is_due():
            self.is_signalled.clear()
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
            self.is_signalled.wait(0.01)  # psycopg2 runs no handler before it has its reply.
        return self.fault == "broken" and self.countdown.is_due()

    def on_signal(self, *_):
        self.is_signalled.set()
        if self.countdown.is_counting:
            raise SIGNALS[self.fault]

    def is_visible(self, name):
        return self.observer.execute("select from counters where name = %s", [name]).rowcount == 1

    async def write(self, lend, name, fails):
        lock = SimpleNamespace(names=[name], token=1, permit_numbers=(), assert_held=int)
        async with entered(lend()) as db:
            try:
                self.countdown.is_counting = not fails
                async with entered(self.guarded(db, lock, idle_timeout=600)):
                    await fetch(db, f"insert into counters values ('{name}') returning 1")
                    if fails:
                        self.countdown.is_counting = True
                        raise ValueError("declined")
            finally:
                self.countdown.is_counting = False

    async def interrupt(self, lend, fails):
        name, error = uuid.uuid4().hex, None
        writing = self.write(lend, name, fails)
        if "cancelled" in self.fault:
            writing = cancelled(writing, self.countdown, again="again" in self.fault)
        try:
            await writing
        except BaseException as caught:
            error = caught
        assert reported(error) in ("unknown", "done" if self.is_visible(name) else "not done"), repr(error)
        if not self.countdown.has_fired:
            assert reported(error) == ("not done" if fails else "done"), repr(error)
        elif "cancelled" in self.fault:
            assert isinstance(error, asyncio.CancelledError)

    async def check_pool(self, lend, begin):
        name = uuid.uuid4().hex
        async with entered(lend()) as db, entered(begin(db)):
            assert await fetch(db, f"insert into counters values ('{name}') returning {LEFTOVERS}") == ("off", "0", 0)
        assert self.is_visible(name)
        with self.observer.transaction():  # This waits for every transaction that is left open.
            self.observer.execute("set local lock_timeout = '30s'; lock counters, lockkeeper_fences")

    async def run(self, pool):
        async with pool as (lend, begin):
            await self.check_pool(lend, begin)
            for fails in (False, True):
                for step in itertools.count():
                    print(f"step {step} of a block that {'fails' if fails else 'succeeds'}")
                    self.countdown = Countdown(step)
                    await self.interrupt(lend, fails)
                    await self.check_pool(lend, begin)
                    if not self.countdown.has_fired:
                        break
                assert step >= (1 if fails else 10)


@pytest.mark.parametrize(("library", "fault", "route"), IN_FULL_RUN if os.environ.get("FULL") else IN_GATE)
def test_an_interrupted_guard_reports_the_truth_and_leaves_its_pool_clean(row, library, fault, route, monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    monkeypatch.setenv("PGSSLMODE", "disable")
    monkeypatch.setattr(psycopg.waiting, "MAX_BUSY_TIME", 0)  # It then suspends wherever it does on a busy machine.
    sweep = Sweep(library, fault, row.db)
    before = signal.signal(signal.SIGUSR1, sweep.on_signal)
    try:
        with closing(Relay(urlsplit(os.environ[route]).port)) as relay:
            relay.breaks = sweep.breaks
            asyncio.run(sweep.run({**BLOCKING, **ASYNC}[library](relay.port)))
    finally:
        signal.signal(signal.SIGUSR1, before)


@pytest.mark.parametrize("library", [*BLOCKING, *ASYNC])
def test_a_block_that_fails_or_is_cancelled_keeps_its_connection(row, library, monkeypatch):
    monkeypatch.setenv("DJANGO_ALLOW_ASYNC_UNSAFE", "1")
    guarded, backends = guard.async_transaction if library in ASYNC else guard.transaction, []

    async def test():
        async with {**BLOCKING, **ASYNC}[library](row.db.info.port) as (lend, _), entered(lend()) as db:
            for error in (ValueError, asyncio.CancelledError, KeyboardInterrupt, ValueError):
                with suppress(error):
                    async with entered(guarded(db, row.lock)):
                        backends.append(await fetch(db, "select pg_backend_pid()"))
                        raise error

    asyncio.run(test())
    assert backends == [backends[0]] * 4
