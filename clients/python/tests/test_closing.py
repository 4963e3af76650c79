"""A close frees no name while work runs under it."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from test_stuck import HOUR, age, until, until_cooldown

import lockkeeper
from lockkeeper import _closing, aio


@pytest.fixture
def closed():
    with lockkeeper.connect(ttl=600, connect_timeout=30) as keeper:
        yield keeper


@pytest.fixture
def patience(monkeypatch):
    return lambda seconds: monkeypatch.setattr(_closing, "_WORK_TIMEOUT", seconds)


def test_frees_a_bare_handle_at_once_and_other_names_when_their_work_ends(keeper, closed, name, patience, caplog):
    patience(0.1)
    begun, may_end = threading.Barrier(4, timeout=60), threading.Event()

    def work(lock):
        begun.wait()
        assert lock.wait_ended(60) and may_end.wait(60)
        return "result"

    def block():
        with closed.lock(f"{name}/block", lock_delay=HOUR) as lock:
            work(lock)

    closed.lock(name, lock_delay=HOUR)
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


def test_an_exit_leaves_the_lock_of_a_daemon_thread_to_expire(keeper, name, program):
    script = """
        import threading
        has_begun = threading.Event()
        def work():
            with keeper.lock(name):
                has_begun.set()
                time.sleep(600)
        keeper.lock(name + "/bare")
        threading.Thread(target=work, daemon=True).start()
        has_begun.wait()
    """
    assert program(script).communicate() == ("", "")
    assert keeper.try_lock(name) is None
    assert keeper.try_lock(f"{name}/bare")


@pytest.mark.parametrize("closer", ["the work", "another thread"])
def test_keeps_a_bare_handle_that_running_work_has_taken(keeper, closed, name, patience, closer):
    patience(HOUR if closer == "the work" else 0.1)
    with closed.lock(f"{name}/ended"):
        closed.lock(f"{name}/old")

    def work(_):
        with closed.lock(f"{name}/ended"):
            released, left = closed.lock(f"{name}/released"), closed.try_lock_any([f"{name}/left"])
        with ThreadPoolExecutor(1) as pool:
            closed.close() if closer == "the work" else pool.submit(closed.close).result()
        assert released.state == left[0].state == "released"
        assert keeper.try_lock(f"{name}/old")
        assert keeper.try_lock_any([f"{name}/released", f"{name}/left"]) == []
        released.release()
        assert keeper.try_lock(f"{name}/released")

    closed.once(name, work, ttl=600)
    keeper.lock(f"{name}/left", timeout=60)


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
