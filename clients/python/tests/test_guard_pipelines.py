"""A pipeline sends its statements later, which must not move a check or the commit out of the guard."""

import os
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext
from typing import Any

import psycopg
import pytest

import lockkeeper
from lockkeeper import guard


@contextmanager
def pipelined(db: psycopg.Connection, row: Any, place: str) -> Iterator[None]:
    before = row.read()
    with db.pipeline() if place == "around" else nullcontext():
        with guard.transaction(db, row.lock), db.pipeline() if place == "inside" else nullcontext():
            db.cursor().executemany(row.sql, [()] * 3)
            yield
        assert row.read() == before + 3


@pytest.mark.parametrize("autocommit", [False, True])
@pytest.mark.parametrize("place", ["inside", "around"])
def test_a_pipeline_is_checked_and_committed_by_the_end_of_the_block(row: Any, place: str, autocommit: bool) -> None:
    with psycopg.connect(os.environ["DATABASE_URL"], autocommit=autocommit) as db:
        with pipelined(db, row, place):
            pass
        with pytest.raises(psycopg.errors.DivisionByZero), pipelined(db, row, place):
            db.execute("select 1 / 0")
        with pytest.raises(lockkeeper.StaleTokenError), pipelined(db, row, place):
            row.overtake()
    assert row.read() == 3
