"""The driver for the Python client. Its first argument is `threads` or `asyncio`."""

import asyncio
import itertools
import sys
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import aclosing, closing
from datetime import datetime
from threading import Event, Timer

from rounds import Round, drive

import lockkeeper
from lockkeeper import aio

FIXTURE = "fixture/name-0"
FIXTURE_PREFIX = "fixture/name-"
FIXTURE_COUNT = 100
SCHEDULE = "each-second"
CRON = "* * * * * *"
RESULT_TTL = 0.1
style, address, *_ = sys.argv[1:]
keys = itertools.count()


def run_cycle(keeper: lockkeeper.Keeper, round: Round, name: str, leaders: Iterator[lockkeeper.Holder | None]) -> None:
    match round.cycle:
        case "own" | "hot":
            with keeper.lock(name):
                pass
        case "semaphore":
            with keeper.semaphore(name, 4).acquire():
                pass
        case "election" | "watch":
            with keeper.election(name).campaign("value") as term:
                while round.cycle == "watch" and getattr(next(leaders), "token", 0) != term.token:
                    pass
        case "once":
            keeper.once(f"{name}/{next(keys)}", lambda _: round.result, ttl=RESULT_TTL)
        case "list":
            assert len(list(keeper.list(FIXTURE_PREFIX))) == FIXTURE_COUNT
        case _:
            assert keeper.election(FIXTURE).leader()


async def await_cycle(
    keeper: aio.Keeper, round: Round, name: str, leaders: AsyncIterator[lockkeeper.Holder | None]
) -> None:
    match round.cycle:
        case "own" | "hot":
            async with keeper.lock(name):
                pass
        case "semaphore":
            async with keeper.semaphore(name, 4).acquire():
                pass
        case "election" | "watch":
            async with keeper.election(name).campaign("value") as term:
                while round.cycle == "watch" and getattr(await anext(leaders), "token", 0) != term.token:
                    pass
        case "once":

            async def work(_: aio.Lock) -> str:
                return round.result

            await keeper.once(f"{name}/{next(keys)}", work, ttl=RESULT_TTL)
        case "list":
            assert len([info async for info in keeper.list(FIXTURE_PREFIX)]) == FIXTURE_COUNT
        case _:
            assert await keeper.election(FIXTURE).leader()


def record_run(round: Round, due: datetime | None) -> None:
    assert due
    called_ms = round.now_ms()
    round.times.append((called_ms - (time.time() - due.timestamp()) * 1000, called_ms))


def end_of(round: Round) -> Event:
    ended = Event()
    Timer(round.seconds_until(round.measured_ms), ended.set).start()
    return ended


def run_threads(round: Round) -> None:
    def work(name: str) -> None:
        with closing(keeper.election(name).observe()) as leaders:
            for _ in round.timed():
                run_cycle(keeper, round, name, leaders)

    with lockkeeper.connect(address) as keeper:
        if round.cycle == "schedule":
            keeper.schedule(SCHEDULE, lambda run: record_run(round, run.due), cron=CRON, stop=end_of(round))
        else:
            round.in_threads(work)


async def run_tasks(round: Round) -> None:
    async def work(name: str) -> None:
        async with aclosing(keeper.election(name).observe()) as leaders:
            for _ in round.timed():
                await await_cycle(keeper, round, name, leaders)

    async def record(run: aio.Run) -> None:
        record_run(round, run.due)

    async with aio.connect(address) as keeper:
        if round.cycle == "schedule":
            await keeper.schedule(SCHEDULE, record, cron=CRON, stop=end_of(round))
        else:
            await asyncio.gather(*map(work, round.names))


drive(run_threads if style == "threads" else lambda round: asyncio.run(run_tasks(round)))
