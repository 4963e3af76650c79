"""Lets only the newest holder of a lock write to a PostgreSQL database.

The table lockkeeper_fences, which the guards of all languages share, has the greatest token of each name. A holder
commits its token before it reads anything. Each transaction checks the token last, and locks its row until the
commit. So an earlier holder commits before the next holder's first read, or never.

A `connection` is one of psycopg 3, or a Connection or Session of SQLAlchemy. It must not be in a transaction.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager
from typing import TypeVar

from .._errors import LockkeeperError, may_have_taken_effect
from .._input import Duration
from ._fences import Fenced, Fences, create_table
from ._gate import gate
from ._libraries import begin, forget_objects, read_only, read_only_async, run, run_async, sql_state

__all__ = ["Fenced", "async_install", "async_transaction", "install", "transaction"]

C = TypeVar("C")

# The database refuses a commit with these states: after a conflict, or for a deferred constraint or trigger.
_REFUSED_COMMIT = ("40001", "40P01", "22", "23", "P0")
_NO_SUCH_CURSOR = "34000"


def install(connection: object) -> None:
    """Creates the table lockkeeper_fences unless it exists. Only then does it need the privilege."""
    with begin(connection, is_async=False):
        run(connection, create_table())


async def async_install(connection: object) -> None:
    """Is `install` for a connection of asyncio."""
    async with begin(connection, is_async=True):
        await run_async(connection, create_table())


@contextmanager
def transaction(connection: C, lock: Fenced, *, idle_timeout: Duration = 10) -> Iterator[C]:
    """Runs a block in a transaction that commits only if no later holder has used a guard of this database.

    Otherwise it raises `LockLostError`. After any exception, nothing was committed, unless it is or wraps a
    `LockkeeperError` whose outcome is "unknown". The block can't commit by itself. The database ends the
    transaction after `idle_timeout` without a statement, so that a frozen holder does not block rows for longer.
    """
    fences, is_committing = Fences(lock, idle_timeout), False
    try:
        with begin(connection, is_async=False):
            run(connection, fences.raise_token())
        forget_objects(connection)
        with read_only(connection), begin(connection, is_async=False):
            run(connection, fences.before_work())
            with gate(connection):
                yield connection
            run(connection, fences.after_work())
            is_committing = True
    except BaseException as error:
        _explain(error, lock, is_committing)
        raise


@asynccontextmanager
async def async_transaction(connection: C, lock: Fenced, *, idle_timeout: Duration = 10) -> AsyncIterator[C]:
    """Is `transaction` for a connection of asyncio."""
    fences, is_committing = Fences(lock, idle_timeout), False
    try:
        async with begin(connection, is_async=True):
            await run_async(connection, fences.raise_token())
        forget_objects(connection)
        async with read_only_async(connection), begin(connection, is_async=True):
            await run_async(connection, fences.before_work())
            with gate(connection):
                yield connection
            await run_async(connection, fences.after_work())
            is_committing = True
    except BaseException as error:
        _explain(error, lock, is_committing)
        raise


def _explain(error: BaseException, lock: Fenced, is_committing: bool) -> None:
    """Raises an error that says more than this one, if there is any."""
    if is_committing and not sql_state(error).startswith(_REFUSED_COMMIT):
        unknown = LockkeeperError(f"the commit may have taken effect: {error!r}", outcome="unknown")
        if isinstance(error, Exception):
            raise unknown from error
        raise error from unknown  # A cancellation must stay one.
    if sql_state(error) == _NO_SUCH_CURSOR:
        message = "the block has ended the transaction, so its later statements were not fenced"
        raise LockkeeperError(message, outcome="unknown") from error
    if isinstance(error, Exception) and not isinstance(error, LockkeeperError) and not may_have_taken_effect(error):
        lock.assert_held()  # A holder that was frozen finds its connection closed, and needs to know why.
