"""What the drivers in Python share. Deployment.driver in system.ts has the contract.

They have no idle sessions, and no fixed rate.
"""

import os
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from threading import Thread


class Round:
    def __init__(self, line: str) -> None:
        _, warm_up_ms, measured_ms, self.cycle, workers, name_bytes, result_bytes = line.split()
        self.begin = time.monotonic() + int(warm_up_ms) / 1000
        self.measured_ms = int(measured_ms)
        self.result = "r" * int(result_bytes)
        ends = [self.cycle if self.cycle in ("hot", "semaphore") else k for k in range(int(workers))]
        self.names = [f"{os.getpid()}/{end}".rjust(int(name_bytes), "n") for end in ends]
        # Each pair has the due time and the end of a cycle.
        self.times: list[tuple[float, float]] = []

    def now_ms(self) -> float:
        return (time.monotonic() - self.begin) * 1000

    def seconds_until(self, at_ms: float) -> float:
        return max(0, at_ms - self.now_ms()) / 1000

    def timed(self) -> Iterator[None]:
        """Yields once for each cycle, and records how long the caller has taken."""
        due_ms = self.now_ms()
        while due_ms < self.measured_ms:
            yield
            ended_ms = self.now_ms()
            self.times.append((due_ms, ended_ms))
            due_ms = ended_ms

    def in_threads(self, work: Callable[[str], None]) -> None:
        with ThreadPoolExecutor(len(self.names)) as pool:
            list(pool.map(work, self.names))

    def mark_time(self) -> None:
        for line, at_ms in [("begin", 0), ("end 0", self.measured_ms)]:
            time.sleep(self.seconds_until(at_ms))
            print(line, flush=True)


def drive(run: Callable[[Round], None]) -> None:
    while request := sys.stdin.readline():
        round = Round(request)
        Thread(target=round.mark_time, daemon=True).start()
        run(round)
        sys.stdin.readline()
        lines = (f"{due_ms} {ended_ms} {ended_ms}\n" for due_ms, ended_ms in round.times if ended_ms >= 0)
        print(*lines, "done", sep="", flush=True)
