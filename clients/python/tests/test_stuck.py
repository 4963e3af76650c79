"""Maximum holds and reports in the blocking client, and failures in the client's own threads."""

import asyncio
import gc
import logging
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

import lockkeeper
from lockkeeper import (
    _attach,
    _background,
    _claim,
    _connection,
    _listeners,
    _long_waits,
    _loops,
    _requests,
    _selector,
    _session,
    aio,
)
from lockkeeper import _wire_pb2 as wire
from lockkeeper._background import Job
from lockkeeper._hold import Claims
from lockkeeper._settings import Settings

HOUR = 3600


def until(is_true: Callable[[], object]) -> None:
    end = time.monotonic() + 60
    while not is_true():
        assert time.monotonic() < end
        time.sleep(0.02)


def state_of(keeper: lockkeeper.Keeper, name: str) -> wire.NameState:
    async def read() -> wire.NameState:
        connection = await keeper._core.session().connection()
        return (await connection.unary("GetName", wire.GetNameRequest(name=name), wire.GetNameResponse)).name

    return Job(read).block()


def until_cooldown(keeper: lockkeeper.Keeper, name: str) -> None:
    until(lambda: state_of(keeper, name).holder_count == 0)
    assert state_of(keeper, name).cooldown_left_ms > 600_000


def age(lock: Any, seconds: float = 2 * HOUR) -> None:
    """Moves the limit of a lock without a tick."""
    lock._claim._progress_at -= seconds


@pytest.mark.parametrize("first", ["the timer", "a release", "progress", "a close"])
def test_a_limit_that_has_passed_leaves_a_cooldown_whatever_comes_first(keeper, name, caplog, first: str) -> None:
    with lockkeeper.connect(connect_timeout=30) as holder:
        outer = holder.lock(name, owner="job", max_hold=HOUR, lock_delay=HOUR)
        inner = holder.lock(name, owner="job", reentrant=True)
        age(outer)
        if first == "progress":
            with pytest.raises(lockkeeper.MaxHoldError):
                inner.report_progress()
        else:
            {"a release": inner.release, "a close": holder.close}.get(first, int)()
        until_cooldown(keeper, name)
        for lock in (outer, inner):
            with pytest.raises(lockkeeper.MaxHoldError):
                lock.assert_held()
    until(lambda: f'"{name}" was lost: it was held for longer than its maximum hold of 60 min' in caplog.text)


@pytest.mark.parametrize("has_arrived", [False, True])
def test_a_reentrant_grant_that_is_on_its_way_at_the_limit_is_lost(keeper, name, monkeypatch, has_arrived) -> None:
    outer = keeper.lock(name, owner="job", max_hold=HOUR, lock_delay=HOUR)
    session = outer._claim.session
    owner, step = (session.requests, "_send") if not has_arrived else (session, "_granted")
    usual = getattr(owner, step)

    def expire_first(argument: object) -> object:
        monkeypatch.undo()
        age(outer)
        session.claims.check_limits()
        return usual(argument)

    monkeypatch.setattr(owner, step, expire_first)
    with pytest.raises(lockkeeper.MaxHoldError):
        keeper.lock(name, owner="job", reentrant=True)
    until_cooldown(keeper, name)
    until(lambda: not session.claims._holds)


def test_progress_of_any_handle_restarts_the_timer(keeper, name) -> None:
    with (
        keeper.lock(name, owner="job", max_hold=HOUR) as outer,
        keeper.lock(name, owner="job", reentrant=True) as inner,
    ):
        for _ in range(3):
            age(outer, 0.7 * HOUR)
            inner.report_progress()
    keeper.lock(name, timeout=0).release()


@pytest.mark.parametrize("strict", [False, True])
def test_once_stores_a_result_after_its_limit(keeper, name, strict: bool) -> None:
    options = {"ttl": HOUR, "lock_delay": 0, "strict": strict, "max_hold": HOUR}
    with lockkeeper.connect(connect_timeout=30) as late, pytest.raises(lockkeeper.MaxHoldError) as raised:
        late.once(name, lambda lock: age(lock) or 1, **options)
    assert (raised.value.outcome, raised.value.result) == ("done", 1)
    assert keeper.once(name, lambda _: 2, **options) == 1


def test_once_stores_the_marker_for_an_effect_after_its_limit(keeper, name) -> None:
    def work(lock: lockkeeper.Lock) -> None:
        age(lock)
        raise lockkeeper.LockLostError("a step is done", outcome="done")

    with pytest.raises(lockkeeper.LockLostError, match="a step is done"):
        keeper.once(name, work, ttl=HOUR, lock_delay=0, max_hold=HOUR, strict=False)
    with pytest.raises(lockkeeper.NoResultError):
        keeper.once(name, lambda _: 2, ttl=HOUR)


def test_the_limit_cancels_an_async_block(name) -> None:
    async def hang() -> None:
        async with aio.connect(lazy=True, connect_timeout=30) as keeper, keeper.lock(name, max_hold=0.5):
            await asyncio.sleep(60)

    with pytest.raises(lockkeeper.MaxHoldError):
        asyncio.run(hang())


def test_lead_campaigns_again_after_the_limit(name) -> None:
    tokens = []

    def work(leadership: lockkeeper.Lock) -> None:
        tokens.append(leadership.token)
        age(leadership, 2 * HOUR if len(tokens) == 1 else 0)

    with lockkeeper.connect(connect_timeout=30) as keeper:
        keeper.election(name).lead(work, max_hold=HOUR)
    assert len(set(tokens)) == 2


def test_without_logging_only_a_wait_for_oneself_and_late_work_are_reported(
    keeper, name, program, until_waiters
) -> None:
    script = """
        import threading
        start = lambda *args, **options: threading.Thread(target=keeper.lock, args=args, kwargs=options).start()
        start(name + "/taken")
        keeper.lock(name + "/dropped")
        outer = keeper.lock(name, shared=True, owner="reader")
        print("reading")
        input()
        assert keeper.lock(name, shared=True, owner="reader", reentrant=True).token == outer.token
        try:
            keeper.lock(name, shared=True, owner="reader")
        except lockkeeper.RefusedError as error:
            print(error.code)
        for _ in range(3):
            start(name, shared=True)
        with keeper.lock(name + "/late", max_hold=0.5):
            input()
    """
    with keeper.lock(f"{name}/taken"), ThreadPoolExecutor() as pool:
        reader = program(script, ttl=4)
        assert reader.stdout.readline() == "reading\n"
        with lockkeeper.connect(label="writer", connect_timeout=30) as writer:
            pool.submit(writer.lock, name)
            until_waiters(1)
            print(file=reader.stdin, flush=True)
            assert reader.stdout.readline() == "DEADLOCK\n"
            waiting, working = sorted(reader.stderr.readline() for _ in range(2))
    assert waiting.startswith(f'still waiting for "{name}" after')
    assert "queued behind writer (session" in waiting and "held by this same program" in waiting
    assert working.startswith(f'the work for "{name}/late" still runs') and "maximum hold of 0.5 s" in working


def test_a_dropped_handle_is_reported_and_stays_held(keeper, name, caplog) -> None:
    keeper.group(name).join()
    keeper.lock(name).release()
    keeper.lock(name)
    gc.collect()
    until(lambda: f'the handle of "{name}" was dropped while it was held' in caplog.text)
    assert keeper.try_lock(name) is None
    assert caplog.text.count(f'"{name}" was dropped') == 1


def test_a_lazy_keeper_needs_no_cluster_until_it_is_used(name) -> None:
    with lockkeeper.connect(lazy=True, connect_timeout=30) as keeper:
        assert not keeper._core._sessions
        keeper.lock(name).release()
    with pytest.raises(lockkeeper.InvalidError):
        lockkeeper.connect(lazy=True, ttl=0)


def fail_once(monkeypatch: pytest.MonkeyPatch, owner: object, step: str) -> threading.Event:
    usual, has_failed = getattr(owner, step), threading.Event()

    def fail(*args: object, **options: object) -> object:
        if has_failed.is_set():
            return usual(*args, **options)
        has_failed.set()
        raise MemoryError

    monkeypatch.setattr(owner, step, fail)
    return has_failed


@pytest.mark.parametrize(
    ("owner", "step"),
    [
        (_selector.Selector, "select"),
        (_loops.Inbox, "_run_turn"),
        (_requests.Request, "resolve"),
        (_background.Job, "_begin"),
        (_connection.Connection, "_flush"),
        (_connection.Connection, "_dispatch"),
        (_session.Session, "_tick"),
        (_session.Session, "_handle"),
        (_session.Session, "_granted"),
        (_claim.Claim, "release_with"),
        (_long_waits.LongWaits, "check"),
        (Claims, "check_limits"),
        (_attach, "_attach"),
    ],
)
def test_a_memory_error_in_the_background_thread_ends_locks_and_waits(name, until_waiters, monkeypatch, owner, step):
    with ThreadPoolExecutor() as pool, lockkeeper.connect(connect_timeout=30) as keeper:
        lock, waiting = keeper.lock(name), pool.submit(keeper.lock, name)
        until_waiters(1)
        fail_once(monkeypatch, _session.Session, "finish")  # Memory is still short during the recovery.
        fail_once(monkeypatch, owner, step)
        if owner is _attach:
            _background.call_soon(lambda: lock._claim.session._set_link(None))
        pool.submit(lambda: keeper.lock(f"{name}/other").release()).exception(60)
        assert isinstance(waiting.exception(60), lockkeeper.UnavailableError)
        with pytest.raises(lockkeeper.LockLostError, match="has failed with MemoryError"):
            lock.assert_held()
        keeper.lock(f"{name}/next").release()


def test_the_session_goes_on_after_a_memory_error_in_the_thread_that_dials(keeper, name, monkeypatch) -> None:
    with keeper.lock(name) as lock:
        has_failed = fail_once(monkeypatch, Settings, "load_tls")
        _background.call_soon(lambda: lock._claim.session._set_link(None))
        assert keeper.try_lock(name) is None and has_failed.is_set()


@pytest.mark.parametrize(("owner", "step"), [(_listeners._Dispatcher, "_check"), (threading.Thread, "start")])
def test_listeners_are_called_after_a_memory_error_in_their_thread(keeper, name, monkeypatch, owner, step) -> None:
    lock, is_lost = keeper.lock(name), threading.Event()
    has_failed = fail_once(monkeypatch, owner, step)
    lock.on_lost(lambda _: is_lost.set())
    lock._claim.end("lost", "the test says so")
    assert is_lost.wait(60) and has_failed.is_set()


def test_reports_go_on_after_a_memory_error_in_their_thread(keeper, name, monkeypatch, caplog) -> None:
    has_failed = fail_once(monkeypatch, logging.getLogger("lockkeeper"), "handle")
    age(keeper.lock(f"{name}/first", max_hold=HOUR))
    assert has_failed.wait(60)
    age(keeper.lock(name, max_hold=HOUR))
    until(lambda: f'"{name}" was lost' in caplog.text)
