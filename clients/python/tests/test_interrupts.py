"""Cancels each call of asyncio at its first await, then at its second, and so on."""

import asyncio
import itertools
from contextlib import suppress

import pytest
from interrupts import Countdown, cancelled

import lockkeeper
from lockkeeper import aio


async def lock(keeper, name, work):
    async with keeper.lock(name) as held:
        await work(held)


async def lead(keeper, name, work):
    await keeper.election(name).lead(work)


async def once(keeper, name, work):
    await keeper.once(name, work, ttl=600)


@pytest.mark.parametrize("again", [False, True])
@pytest.mark.parametrize("call", [lock, lead, once])
def test_a_cancelled_call_leaves_no_claim_and_a_marker_only_for_unfinished_work(keeper, name, call, again):
    async def interrupt(client, key, countdown):
        expected = "free"

        async def work(_):
            nonlocal expected
            expected = "unknown"
            await asyncio.sleep(0)
            expected = "done"
            return expected

        countdown.is_counting = True
        with suppress(asyncio.CancelledError):
            await cancelled(call(client, key, work), countdown, again=again)
            assert not countdown.has_fired
        await client.lock(f"{key}/after")  # The requests of the cancelled call arrive before this one.
        try:
            if call is once:
                assert keeper.once(key, lambda _: "free", ttl=600, timeout=30) == expected
            else:
                keeper.lock(key, timeout=30)
        except lockkeeper.NoResultError as error:
            assert error.outcome == expected == "unknown"

    async def sweep():
        async with aio.connect(ttl=60, connect_timeout=30) as client:
            for step in itertools.count():
                await interrupt(client, f"{name}/{step}", countdown := Countdown(step))
                if not countdown.has_fired:
                    return step

    assert asyncio.run(sweep()) >= 2
