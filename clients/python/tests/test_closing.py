"""A close frees no name that the program has not released."""

import asyncio
import os
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from test_stuck import HOUR, age, until, until_cooldown

import lockkeeper
from lockkeeper import _closing, aio
from lockkeeper.testing import Node


@pytest.fixture
def closed():
    with lockkeeper.connect(ttl=600, connect_timeout=30) as keeper:
        yield keeper


@pytest.fixture
def patience(monkeypatch):
    return lambda seconds: monkeypatch.setattr(_closing, "_WAIT_TIMEOUT", seconds)


def test_frees_each_name_when_it_is_released(keeper, closed, name, patience, caplog):
    patience(0.1)
    begun, may_end = threading.Barrier(4, timeout=60), threading.Event()

    def work(lock):
        begun.wait()
        assert lock.wait_ended(60) and may_end.wait(60)
        return "result"

    def block():
        with closed.lock(f"{name}/block", lock_delay=HOUR) as lock:
            work(lock)

    bare = closed.lock(name, lock_delay=HOUR)
    leaders = closed.election(name).observe()
    next(leaders)
    with ThreadPoolExecutor(5) as pool:
        waits = [pool.submit(closed.lock, name), pool.submit(list, leaders)]
        blocked = pool.submit(block)
        once = pool.submit(closed.once, f"{name}/once", work, ttl=600)
        lead = pool.submit(closed.election(f"{name}/lead").lead, work)
        begun.wait()
        closed.close()
        try:
            assert [type(each.exception(60)) for each in waits] == [lockkeeper.ClosedError] * 2
            assert (bare.state, keeper.try_lock(name)) == ("released", None)
            until(lambda: f'keeps "{name}" for up to five minutes' in caplog.text)
            bare.release()
            assert keeper.try_lock(name)
            assert keeper.try_lock_any([f"{name}/block", f"{name}/lead"]) == []
            with pytest.raises(lockkeeper.LockTimeoutError):
                keeper.once(f"{name}/once", pytest.fail, ttl=600, timeout=0)
            until(lambda: "until the work has ended" in caplog.text)
        finally:
            may_end.set()
    assert (blocked.exception().outcome, once.result(), lead.result()) == ("done", "result", "result")
    assert keeper.try_lock([f"{name}/block", f"{name}/lead"])
    assert keeper.once(f"{name}/once", pytest.fail, ttl=600) == "result"
    until(next(iter(closed._core._sessions.values()))._end.done)


def test_waits_for_a_task_that_obeys(keeper, name, patience):
    patience(HOUR)

    async def work(_):
        try:
            await asyncio.Future()
        finally:
            await asyncio.sleep(0.1)
            assert keeper.try_lock(name) is None

    async def main():
        async with aio.connect(ttl=600, connect_timeout=30) as own:
            leading = asyncio.create_task(own.election(name).lead(work))
            while await own.election(name).leader() is None:
                pass
        assert keeper.try_lock(name)
        with pytest.raises(lockkeeper.LockLostError, match="closed"):
            await leading

    asyncio.run(asyncio.wait_for(main(), 60))


def test_does_not_wait_for_the_work_that_calls_it(keeper, closed, name, patience):
    patience(HOUR)

    def work(_):
        closed.close()
        return keeper.try_lock(name)

    with closed.lock(name):
        assert closed.once(f"{name}/once", work, ttl=600) is None
    assert keeper.try_lock(name)


def test_the_maximum_hold_still_ends_work_that_hangs(keeper, closed, name):
    with pytest.raises(lockkeeper.MaxHoldError), closed.lock(name, max_hold=HOUR, lock_delay=HOUR) as lock:
        closed.close()
        age(lock)
        until_cooldown(keeper, name)


def test_ends_a_membership_and_waits_for_the_release_of_every_other_handle(keeper, closed, name, patience):
    patience(HOUR)
    permit, leadership = closed.semaphore(f"{name}/permit", 1).acquire(), closed.election(f"{name}/lead").campaign()
    handles = [closed.lock(name, shared=True), permit, leadership]
    closed.group(f"{name}/group").join()
    with ThreadPoolExecutor(1) as pool:
        closing = pool.submit(closed.close)
        try:
            until(lambda: not keeper.group(f"{name}/group").members())
            assert keeper.try_lock_any([name, f"{name}/permit", f"{name}/lead"]) == []
            assert all(each.wait_ended(0) for each in handles) and not closing.done()
        finally:
            for each in handles:
                each.release()
    assert keeper.try_lock([name, f"{name}/permit", f"{name}/lead"])


def test_a_task_that_releases_in_finally_keeps_its_lock_until_then(keeper, name, patience):
    patience(HOUR)

    async def work(lock):
        try:
            await lock.wait_ended()
            await asyncio.sleep(0.1)
            return keeper.try_lock(name)
        finally:
            await lock.release()

    async def main():
        async with aio.connect(ttl=600, connect_timeout=30) as own:
            working = asyncio.create_task(work(await own.lock(name)))
        assert await working is None and keeper.try_lock(name)

    asyncio.run(asyncio.wait_for(main(), 60))


def test_a_block_that_begins_after_the_close_releases_its_lock(keeper, closed, name, patience):
    patience(0)
    lock = closed.lock(name)
    closed.close()
    with pytest.raises(lockkeeper.LockLostError, match="closed"), lock:
        pytest.fail()
    keeper.lock(name, timeout=60)


def test_a_handle_that_is_never_released_expires_after_its_time_and_the_last_work(keeper, name, monkeypatch, caplog):
    monkeypatch.setattr(_closing, "_KEPT_MAX", 0)
    closed = lockkeeper.connect(ttl=4, connect_timeout=30)
    bare = closed.lock(name, lock_delay=HOUR)
    with closed.lock(f"{name}/work"):
        closed.close()
        assert bare.state == "released"
    until_cooldown(keeper, name)
    assert bare.state == "lost" and f'"{name}" was not released within five minutes' in caplog.text


def test_the_test_kit_frees_what_a_test_has_left(keeper, name):
    node = Node()
    node.address, node._stack = os.environ["LOCKKEEPER_ADDRESSES"], ExitStack()
    node.connect(ttl=600).lock(name, lock_delay=HOUR)
    node.__exit__()
    assert keeper.try_lock(name)


@pytest.mark.parametrize(
    ("start", "gevent"),
    [
        ("threading.Thread(target=work, daemon=True).start()", False),
        ("_thread.start_new_thread(work, ())", False),
        ("sys.modules['gevent'].spawn(work)", True),
    ],
)
def test_an_exit_leaves_the_locks_to_expire_while_another_thread_lives(keeper, name, program, start, gevent):
    script = f"""
        import _thread, threading
        has_begun = threading.Event()
        def work():
            with keeper.lock(name):
                has_begun.set()
                time.sleep(600)
        keeper.lock(name + "/bare")
        {start}
        has_begun.wait()
    """
    assert f'keeps "{name}/bare"' in program(script, gevent=gevent).communicate()[1]
    assert keeper.try_lock_any([name, f"{name}/bare"]) == []


@pytest.mark.parametrize("gevent", [False, True])
@pytest.mark.parametrize("last", ["", "keeper.close()"])
def test_an_exit_frees_everything_if_no_other_thread_lives(keeper, name, program, last, gevent):
    script = f"""
        keeper.lock(name, lock_delay=3600).on_lost(id)
        keeper.lock(name + "/block").__enter__()
        {last}
    """
    assert program(script, gevent=gevent).wait() == 0
    assert keeper.try_lock([name, f"{name}/block"])


def test_a_child_that_was_forked_inside_a_block_frees_its_bare_handle_at_its_exit(keeper, name, program):
    script = """
        import multiprocessing
        with keeper.lock(name):
            child = multiprocessing.get_context("fork").Process(target=keeper.lock, args=[name + "/bare"])
            child.start()
            child.join()
    """
    assert program(script).wait() == 0
    assert keeper.try_lock(f"{name}/bare")
