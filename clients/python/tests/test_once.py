import asyncio
import json
import pickle
import signal
import subprocess
import uuid
from concurrent.futures import Future
from contextlib import closing
from datetime import date
from decimal import Decimal
from functools import partial

import pytest

import lockkeeper
from lockkeeper import Codec, aio


def throw(error):
    raise error


def interrupt(_):
    before = signal.signal(signal.SIGUSR1, lambda *_: throw(RuntimeError("enough")))
    try:
        signal.raise_signal(signal.SIGUSR1)
    finally:
        signal.signal(signal.SIGUSR1, before)


def wrap_timeout(_):
    raise RuntimeError("no receipt") from subprocess.TimeoutExpired("pay", 1)


@pytest.mark.parametrize("work", [interrupt, wrap_timeout])
def test_strict_work_is_not_repeated_after_an_interruption(keeper, name, work):
    for error in (RuntimeError, lockkeeper.NoResultError):
        with pytest.raises(error):
            keeper.once(name, work, ttl=600)


def test_an_exception_that_the_caller_is_handling_says_nothing_about_the_work(keeper, name):
    try:
        raise lockkeeper.NoResultError("of another key", outcome="unknown")
    except lockkeeper.NoResultError:
        with pytest.raises(ZeroDivisionError):
            keeper.once(name, lambda _: 1 / 0, ttl=600, strict=False)
    assert keeper.once(name, lambda _: "again", ttl=600) == "again"


@pytest.mark.parametrize(
    ("value", "decode"), [(Decimal("0.10"), Decimal), (uuid.UUID(int=7), uuid.UUID), (date.max, date.fromisoformat)]
)
def test_a_codec_gives_every_caller_the_same_value(keeper, name, value, decode):
    for work in (lambda _: value, pytest.fail):
        assert keeper.once(name, work, ttl=600, codec=Codec(str, decode)) == value
    with pytest.raises(lockkeeper.NoResultError) as caught:
        keeper.once(name, pytest.fail, ttl=600, codec=Codec(str, int))
    assert (caught.value.outcome, caught.value.result) == ("done", str(value))


@pytest.mark.parametrize("kind", [getattr(lockkeeper, each) for each in lockkeeper.__all__ if each.endswith("Error")])
def test_an_error_survives_pickling_and_being_rebuilt_from_its_args(kind):
    error = kind("text")
    error.outcome, error.code = "done", "LIMIT"
    for copy in (pickle.loads(pickle.dumps(error)), kind(*json.loads(json.dumps(error.args)))):
        assert (type(copy), str(copy), copy.outcome, copy.code) == (kind, "text", "done", "LIMIT")


def test_work_that_is_no_function_leaves_the_key_free(keeper, name):
    async def call_it_too_early():
        async with aio.connect(ttl=60, connect_timeout=30) as other:
            with closing(asyncio.sleep(0)) as coroutine:
                await other.once(name, coroutine, ttl=600)

    for mistake in (lambda: keeper.once(name, None, ttl=600), lambda: asyncio.run(call_it_too_early())):
        with pytest.raises(lockkeeper.InvalidError, match="give a function") as refused:
            mistake()
        assert refused.value.outcome == "not done"
    assert keeper.once(name, lambda _: "charged", ttl=600) == "charged"


def test_a_generator_does_not_count_as_work_that_is_done(keeper, name):
    def rows(_):
        yield "row"

    with pytest.raises(lockkeeper.InvalidError, match="generator") as refused:
        keeper.once(name, rows, ttl=600)
    assert refused.value.outcome == "not done"
    with pytest.raises(lockkeeper.InvalidError, match="generator") as late:
        keeper.once(name, lambda lock: rows(lock), ttl=600)
    assert late.value.outcome == "unknown"


class Request:
    def __await__(self):
        yield


class Charge:
    async def __call__(self, *_):
        pytest.fail("it has run")


@pytest.mark.parametrize("start", [Request, Future, lambda: asyncio.sleep(0)])
def test_work_that_is_yet_to_be_awaited_does_not_count_as_done(keeper, name, start):
    async def work(_):
        return start()

    async def in_asyncio(key):
        async with aio.connect(ttl=60, connect_timeout=30) as other:
            await other.once(key, work, ttl=600)

    calls = {"blocking": lambda key: keeper.once(key, lambda _: start(), ttl=600)}
    calls["asyncio"] = lambda key: asyncio.run(in_asyncio(key))
    for kind, call in calls.items():
        for error in (lockkeeper.InvalidError, lockkeeper.NoResultError):
            with pytest.raises(error) as caught:
                call(f"{name}/{kind}")
            assert caught.value.outcome == "unknown"
    with pytest.raises(lockkeeper.InvalidError, match="has returned"):
        keeper.election(name).lead(lambda _: start())


@pytest.mark.parametrize("work", [Charge(), partial(Charge(), 17), Charge().__call__])
def test_an_async_callable_is_refused_before_the_key_is_taken(keeper, name, work):
    with pytest.raises(lockkeeper.InvalidError, match="coroutine function") as refused:
        keeper.once(name, work, ttl=600)
    assert (refused.value.outcome, keeper.once(name, lambda _: "charged", ttl=600)) == ("not done", "charged")
