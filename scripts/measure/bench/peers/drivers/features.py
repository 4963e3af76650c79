"""The driver for the Python client, without idle sessions or a fixed rate.

Deployment.driver in system.ts has the contract. Its first argument is `threads` or `asyncio`.
"""

import asyncio
import itertools
import os
import sys
import time
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing, closing
from threading import Thread

import lockkeeper
from lockkeeper import aio

Times = list[tuple[float, float]]

FIXTURE = "fixture/name-0"
RESULT_TTL = 0.1
style, address, *_ = sys.argv[1:]
keys = itertools.count()


class Round:
    def __init__(self, line: str) -> None:
        _, warm_up_ms, measured_ms, self.cycle, workers, name_bytes, result_bytes = line.split()
        self.begin = time.monotonic() + int(warm_up_ms) / 1000
        self.measured_ms = int(measured_ms)
        self.result = "r" * int(result_bytes)
        ends = [self.cycle if self.cycle in ("hot", "semaphore") else k for k in range(int(workers))]
        self.names = [f"{os.getpid()}/{end}".rjust(int(name_bytes), "n") for end in ends]

    def now_ms(self) -> float:
        return (time.monotonic() - self.begin) * 1000

    def timed(self, times: Times) -> Iterator[None]:
        """Yields once for each cycle, and records how long the caller has taken."""
        due_ms = self.now_ms()
        while due_ms < self.measured_ms:
            yield
            ended_ms = self.now_ms()
            times.append((due_ms, ended_ms))
            due_ms = ended_ms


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
        case _:
            assert await keeper.election(FIXTURE).leader()


def run_threads(round: Round, times: Times) -> None:
    def work(name: str) -> None:
        with closing(keeper.election(name).observe()) as leaders:
            for _ in round.timed(times):
                run_cycle(keeper, round, name, leaders)

    with lockkeeper.connect(address) as keeper, ThreadPoolExecutor(len(round.names)) as pool:
        list(pool.map(work, round.names))


async def run_tasks(round: Round, times: Times) -> None:
    async def work(name: str) -> None:
        async with aclosing(keeper.election(name).observe()) as leaders:
            for _ in round.timed(times):
                await await_cycle(keeper, round, name, leaders)

    async with aio.connect(address) as keeper:
        await asyncio.gather(*map(work, round.names))


def mark_time(round: Round) -> None:
    for line, at_ms in [("begin", 0), ("end 0", round.measured_ms)]:
        time.sleep(max(0, at_ms - round.now_ms()) / 1000)
        print(line, flush=True)


while request := sys.stdin.readline():
    current = Round(request)
    cycles: Times = []
    Thread(target=mark_time, args=[current], daemon=True).start()
    if style == "asyncio":
        asyncio.run(run_tasks(current, cycles))
    else:
        run_threads(current, cycles)
    sys.stdin.readline()
    print(*(f"{due_ms} {ended_ms} {ended_ms}\n" for due_ms, ended_ms in cycles if ended_ms >= 0), sep="", end="")
    print("done", flush=True)
