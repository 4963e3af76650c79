import asyncio
import queue
import threading
import time
from contextlib import suppress

import pytest

import lockkeeper
from lockkeeper import _background, aio


def run(test, ttl=60):
    async def connected():
        async with aio.connect(ttl=ttl, connect_timeout=30) as keeper:
            await asyncio.wait_for(test(keeper), 120)

    asyncio.run(connected())


def test_a_task_that_is_cancelled_after_the_grant_and_before_it_resumes_leaves_no_lock(keeper, name):
    async def test(own):
        for turns in range(3):
            task = asyncio.create_task(own.lock(name))
            await asyncio.sleep(0)
            while keeper.election(name).leader() is None:  # This blocks the loop.
                time.sleep(0.01)
            for _ in range(turns):
                await asyncio.sleep(0)
            if not task.cancel():
                await task.result().release()
            await asyncio.wait([task])
            keeper.lock(name, timeout=30).release()

    run(test)


def test_a_release_goes_on_when_its_task_is_cancelled(name):
    async def test(own):
        task = asyncio.create_task((await own.lock(name)).release())
        await asyncio.sleep(0)
        task.cancel()
        await own.lock(name, timeout=30)

    run(test)


def test_a_blocked_loop_and_a_busy_thread_do_not_stop_renewals(keeper, name):
    def spin(end):
        while time.monotonic() < end:
            pass

    async def test(own):
        async with own.lock(name):
            busy = threading.Thread(target=spin, args=[time.monotonic() + 7])
            busy.start()
            busy.join()
            assert keeper.try_lock(name) is None

    run(test, ttl=6)


def test_thousands_of_calls_at_once_do_not_hold_up_the_timer_of_a_renewal():
    calls, seen, all_queued = [], queue.Queue(), threading.Event()
    _background.call_soon(all_queued.wait)
    _background.call_soon(lambda: asyncio.get_running_loop().call_later(0, lambda: seen.put(len(calls))))
    for _ in range(5000):
        _background.call_soon(lambda: calls.append(None))
    all_queued.set()
    assert seen.get(timeout=60) < 200


def test_a_loss_cancels_the_block_but_not_the_task(name, force_release):
    async def test(own):
        with pytest.raises(lockkeeper.LockLostError, match="by force") as caught:
            async with own.lock(name) as lock:
                assert not await lock.wait_ended(0.01)
                force_release()
                await asyncio.Future()
        assert caught.value.outcome == "unknown"
        async with own.lock(name) as lock:
            await lock.release()
            assert await lock.wait_ended()

    run(test)


def test_cancelled_strict_work_is_not_repeated(name):
    async def work(_):
        asyncio.current_task().cancel()
        await asyncio.Future()

    async def test(own):
        await asyncio.wait([asyncio.create_task(own.once(name, work, ttl=600))])
        with pytest.raises(lockkeeper.NoResultError, match="was started"):
            await own.once(name, work, ttl=600)

    run(test)


async def survive_failed_task_group():
    async def fail():
        raise ConnectionError

    with suppress(Exception):
        async with asyncio.TaskGroup() as group:
            group.create_task(fail())


def test_leads_again_after_a_loss_although_a_task_group_has_failed(name, force_release):
    async def test(own):
        losses = asyncio.Queue()

        async def work(leadership):
            if losses.empty():
                leadership.on_lost(losses.put)
                await survive_failed_task_group()
                force_release()
                await asyncio.Future()
            return await losses.get()

        assert "by force" in str(await own.election(name).lead(work))

    run(test)


def test_a_release_by_another_task_ends_the_block_but_hides_no_cancellation(name):
    async def test(own):
        locks = asyncio.Queue()

        async def hold():
            async with own.lock(name) as lock:
                await survive_failed_task_group()
                locks.put_nowait(lock)
                await asyncio.Future()

        for is_cancelled in (False, True):
            task = asyncio.create_task(hold())
            lock = await locks.get()
            if is_cancelled:
                task.cancel()
            await lock.release()
            with pytest.raises(asyncio.CancelledError if is_cancelled else lockkeeper.LockLostError):
                await task

    run(test)
