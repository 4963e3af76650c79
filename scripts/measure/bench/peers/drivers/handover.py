"""The driver for the Python client and for redis-py. Deployment.driver in system.ts has the contract.

It runs only the cycle `handover`. Its first argument is `lockkeeper`, or how often redis-py polls, in seconds.
"""

import os
import random
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager

import redis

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
begin = 0.0


def now_ms() -> float:
    return (time.monotonic() - begin) * 1000


def wait() -> float:
    with waiter():
        return now_ms()


def mark_time(measured_ms: int) -> None:
    for line, at_ms in [("begin", 0), ("end 0", measured_ms)]:
        time.sleep(max(0, at_ms - now_ms()) / 1000)
        print(line, flush=True)


while request := sys.stdin.readline():
    warm_up_ms, measured_ms = map(int, request.split()[1:3])
    begin = time.monotonic() + warm_up_ms / 1000
    threading.Thread(target=mark_time, args=[measured_ms]).start()
    cycles = []
    with ThreadPoolExecutor(1) as pool:
        while now_ms() < measured_ms:
            with holder():
                granted = pool.submit(wait)
                # The release falls anywhere between two polls.
                time.sleep(random.uniform(0.01, 0.11))
                released_ms = now_ms()
            cycles.append((released_ms, granted.result()))
    sys.stdin.readline()
    for released_ms, granted_ms in cycles:
        if granted_ms >= 0:
            print(released_ms, granted_ms, granted_ms)
    print("done", flush=True)
