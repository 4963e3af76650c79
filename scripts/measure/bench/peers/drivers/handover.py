"""The driver for the Python client and for redis-py.

It runs only the cycle `handover`. Its first argument is `lockkeeper`, or how often redis-py polls, in seconds.
"""

import os
import random
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager

import redis
from rounds import Round, drive

import lockkeeper

library, address, *_ = sys.argv[1:]
name = f"{os.getpid()}/handover"


def connect() -> Callable[[], AbstractContextManager[object]]:
    if library == "lockkeeper":
        keeper = lockkeeper.connect(address)
        return lambda: keeper.lock(name)
    client = redis.Redis.from_url(f"redis://{address}")
    return lambda: client.lock(name, timeout=10, sleep=float(library))


holder, waiter = connect(), connect()


def run(round: Round) -> None:
    def wait() -> float:
        with waiter():
            return round.now_ms()

    with ThreadPoolExecutor(1) as pool:
        while round.now_ms() < round.measured_ms:
            with holder():
                granted = pool.submit(wait)
                # The release falls anywhere between two polls.
                time.sleep(random.uniform(0.01, 0.11))
                released_ms = round.now_ms()
            round.times.append((released_ms, granted.result()))


drive(run)
