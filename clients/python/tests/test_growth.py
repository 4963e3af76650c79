"""Counts calls, to show that nothing grows with the square of its size."""

import asyncio
import cProfile
import pstats
from contextlib import ExitStack, contextmanager, suppress

import pytest
from test_stuck import HOUR, age, until

import lockkeeper
from lockkeeper import aio
from lockkeeper._failures import Failures
from lockkeeper._loops import Inbox, Timer, shared


@contextmanager
def counted(counts):
    """Appends the calls of this thread and of the background thread."""
    with cProfile.Profile() as profile:
        yield
    counts.append(pstats.Stats(profile).total_calls)


async def nested_blocks(keeper, name, size, measure):
    locks = await asyncio.gather(*(keeper.lock(f"{name}/{k}") for k in range(size)))
    with measure, ExitStack() as stack:
        for lock in locks:
            lock._begin_block()
            stack.callback(lock._end_block)


async def reentrant_handles(keeper, name, size, measure):
    await keeper.lock(name, owner="job", max_hold=HOUR)
    with measure:
        locks = await asyncio.gather(*(keeper.lock(name, owner="job", reentrant=True) for _ in range(size)))
        await asyncio.gather(*(lock.release() for lock in locks))


async def limits_next_to_waits(keeper, name, size, measure):
    locks = await asyncio.gather(*(keeper.lock(f"{name}/{k}", owner=str(k), max_hold=HOUR) for k in range(size)))
    claims = locks[0]._claim.session.claims
    await keeper.lock(name)
    waits = [asyncio.create_task(keeper.lock(name)) for _ in range(size)]
    await keeper.try_lock(name)
    with measure:
        for lock in locks:
            age(lock)
        await asyncio.to_thread(until, lambda: len(claims.held) == 1 and not claims.freeing)
        for wait in waits:
            wait.cancel()
        await asyncio.wait(waits)


async def closed_blocks(keeper, name, size, measure):
    entered = asyncio.Semaphore(0)

    async def work(k):
        with suppress(lockkeeper.LockLostError):
            async with keeper.lock(f"{name}/{k}", max_hold=3600 + k):
                entered.release()
                await asyncio.Future()

    tasks = [asyncio.create_task(work(k)) for k in range(size)]
    for _ in tasks:
        await entered.acquire()
    with measure:
        await asyncio.gather(keeper.close(), *tasks)


async def grouped_errors(keeper, name, size, measure):
    group = RuntimeError()
    group.exceptions = tuple(KeyError() for _ in range(size))
    with measure:
        assert not Failures().may_have_taken_effect(group)


@pytest.mark.parametrize(
    "trial", [nested_blocks, reentrant_handles, limits_next_to_waits, closed_blocks, grouped_errors]
)
def test_ten_times_the_size_takes_less_than_twenty_times_the_calls(name, trial):
    counts = []

    async def run(size):
        async with aio.connect(ttl=60, connect_timeout=30) as keeper:
            await trial(keeper, f"{name}/{size}", size, counted(counts))

    for size in (100, 1000):
        asyncio.run(run(size))
    assert counts[1] < 20 * counts[0]


def test_many_calls_share_one_wakeup_and_one_timer(monkeypatch):
    async def main():
        loop, seen, costs = asyncio.get_running_loop(), [], []
        for step in ("call_soon_threadsafe", "call_at"):
            usual = getattr(loop, step)
            monkeypatch.setattr(loop, step, lambda *a, usual=usual, **k: costs.append(usual) or usual(*a, **k))
        inbox, done = Inbox(loop), asyncio.Event()
        for k in range(100):
            inbox.add(lambda k=k: seen.append(k))
            Timer(shared(), 0.2, pytest.fail).cancel()
        assert len(costs) < 10
        Timer(shared(), 0.3, done.set)
        await done.wait()
        assert seen == list(range(100))

    asyncio.run(asyncio.wait_for(main(), 60))
