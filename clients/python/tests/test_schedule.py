import asyncio
import json
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any, NoReturn

import pytest
from django.db import transaction
from test_atomic import database, execute, in_thread

import lockkeeper
from lockkeeper import aio

__all__ = ["database"]


def stop_with(error: Exception) -> NoReturn:
    raise error


def raise_broken_text(_: object) -> NoReturn:
    raise RuntimeError("\ud800\ufffd\0" * 10_000)


def next_report(keeper: lockkeeper.Keeper, name: str) -> str:
    with pytest.raises(lockkeeper.NoResultError) as report:
        keeper.schedule(name, pytest.fail, every=3600, on_error=stop_with)
    return str(report.value)


@pytest.mark.parametrize("work", [lambda _: asyncio.sleep(0), lambda _: (k for k in ())])
def test_work_that_would_run_after_its_end_has_failed(
    keeper: lockkeeper.Keeper, name: str, work: Callable[[object], object]
) -> None:
    with pytest.raises(lockkeeper.InvalidError, match="after the lock is released") as failure:
        keeper.schedule(name, work, every=3600, on_error=stop_with)
    assert failure.value.outcome == "unknown"


def test_the_blocking_client_refuses_coroutine_functions(keeper: lockkeeper.Keeper, name: str) -> None:
    for work, on_error in (asyncio.sleep, None), (print, asyncio.sleep):
        with pytest.raises(lockkeeper.InvalidError, match=r"use lockkeeper\.aio"):
            keeper.schedule(name, work, every=3600, on_error=on_error)


def test_a_failure_with_broken_text_is_recorded(keeper: lockkeeper.Keeper, name: str) -> None:
    for _ in range(2):  # After a refused outcome, the second call would get the report of an interrupted run.
        with pytest.raises(RuntimeError):
            keeper.schedule(name, raise_broken_text, every=0.01, on_error=stop_with)


class OddError(Exception):
    def __getattr__(self, name: str) -> NoReturn:
        raise KeyError(name)

    def __str__(self) -> NoReturn:
        raise RecursionError


def test_an_error_that_cannot_be_read_ends_its_run(keeper: lockkeeper.Keeper, name: str) -> None:
    for _ in range(2):
        with pytest.raises(OddError):
            keeper.schedule(name, lambda _: stop_with(OddError()), every=0.01, on_error=stop_with)

    def give_up(_: object) -> NoReturn:
        own.close()
        raise lockkeeper.NotDoneError("it has not begun") from OddError()

    own = lockkeeper.connect()
    with pytest.raises(lockkeeper.NotDoneError):
        own.schedule(name, give_up, every=0.01, on_error=stop_with)
    with pytest.raises(ZeroDivisionError):
        keeper.schedule(name, lambda _: 1 / 0, every=0.01, on_error=stop_with)


def test_no_transaction_keeps_the_lock_of_a_run(keeper: lockkeeper.Keeper, name: str, database: object) -> None:
    def work(_: object) -> NoReturn:
        execute("create temp table scheduled (n int)")
        raise KeyError

    with transaction.atomic():
        with pytest.raises(KeyError):
            keeper.schedule(name, work, cron="* * * * * *", on_error=stop_with)
        assert in_thread(keeper.try_lock, name)


def test_errors_are_printed_by_default_and_ctrl_c_interrupts_a_run(
    keeper: lockkeeper.Keeper, name: str, program: Any
) -> None:
    host = program("""
        signal.signal(signal.SIGINT, signal.default_int_handler)
        steps = [lambda: print("working") or time.sleep(60), lambda: 1 / 0]
        keeper.schedule(name, lambda run: steps.pop()(), every=0.01)
    """)
    assert host.stdout.readline() == "working\n"
    host.send_signal(signal.SIGINT)
    printed = host.communicate(timeout=60)[1]
    assert f'the schedule "{name}": division by zero\nTraceback' in printed
    assert printed.endswith("KeyboardInterrupt\n")
    assert "was interrupted" in next_report(keeper, name)


def test_a_cancellation_interrupts_a_run_but_that_of_an_inner_task_is_a_failure(
    keeper: lockkeeper.Keeper, name: str
) -> None:
    async def main() -> None:
        errors: list[Exception] = []

        async def work(_: aio.Run) -> None:
            inner = asyncio.create_task(asyncio.sleep(60))
            (host if errors else inner).cancel()
            await inner

        async def on_error(error: Exception) -> None:
            errors.append(error)

        async with aio.connect(ttl=60, connect_timeout=30) as own:
            host = asyncio.create_task(own.schedule(name, work, every=0.01, on_error=on_error))
            with pytest.raises(asyncio.CancelledError):
                await host
        assert [str(error) for error in errors] == [f"the run of {name!r} was cancelled"]

    asyncio.run(main())
    assert "was interrupted" in next_report(keeper, name)


def test_a_stop_lets_the_run_end_and_begins_no_other(keeper: lockkeeper.Keeper, name: str) -> None:
    stop, states = threading.Event(), []

    def work(run: lockkeeper.Run) -> None:
        stop.set()
        time.sleep(0.3)
        states.append(run.state)

    for _ in range(2):
        keeper.schedule(name, work, every=0.01, on_error=stop_with, stop=stop)
    assert states == ["held"]


def test_a_stop_ends_a_wait_and_lets_a_run_end_in_asyncio(name: str) -> None:
    async def main() -> None:
        stop, states = asyncio.Event(), []

        async def work(run: aio.Run) -> None:
            stop.set()
            await asyncio.sleep(0.3)
            states.append(run.state)

        async with aio.connect(ttl=60, connect_timeout=30) as own:
            await asyncio.gather(
                own.schedule(f"{name}/later", work, cron="0 0 29 2 *", on_error=stop_with, stop=stop),
                own.schedule(name, work, every=0.01, on_error=stop_with, stop=stop),
            )
        assert states == ["held"]

    asyncio.run(main())


def test_a_cancellation_still_withdraws_an_offer_that_has_a_stop(name: str) -> None:
    async def until_hosts(count: int) -> None:
        command = ["lockkeeper", "schedules", name, "--json"]
        while True:
            shown = await asyncio.to_thread(subprocess.run, command, capture_output=True, timeout=60)
            if json.loads(shown.stdout or "{}").get("hostCount") == count:
                return

    async def main() -> None:
        async with aio.connect(ttl=60, connect_timeout=30) as own:
            host = asyncio.create_task(own.schedule(name, pytest.fail, cron="0 0 29 2 *", stop=asyncio.Event()))
            await until_hosts(1)
            host.cancel()
            with pytest.raises(asyncio.CancelledError):
                await host
            await until_hosts(0)

    asyncio.run(asyncio.wait_for(main(), 60))


def test_a_stop_that_is_not_an_event_is_refused(keeper: lockkeeper.Keeper, name: str) -> None:
    with pytest.raises(lockkeeper.InvalidError, match="give an event"):
        keeper.schedule(name, pytest.fail, every=1, stop=True)  # type: ignore[arg-type]
