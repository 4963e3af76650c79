"""Lets only the newest holder of a lock write to a PostgreSQL database.

The table lockkeeper_fences stores the greatest token of each name. A holder commits its token before it reads anything.
Each transaction ends by checking its token, and locks that row until the commit. So an earlier holder commits either
before the next holder's first read, or not at all.

`connection` is a psycopg 2, psycopg 3 or Django connection, or a SQLAlchemy Connection, Session or scoped session. It
must not be in a transaction.
"""

from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager

from .._errors import InvalidError
from .._input import Duration
from ._fences import Fenced
from ._libraries import adapt, adapt_async
from ._transaction import Attempt

__all__ = ["Fenced", "async_install", "async_transaction", "install", "transaction"]


def install(connection: object, *, table_per_schema: bool = False) -> None:
    """Creates the table lockkeeper_fences if it is missing, which requires the privilege to create tables.

    Fails with SQLSTATE 55000 if another schema has the table, because separate tables would not fence each other.
    `table_per_schema` allows that, for tenants that never share a lock.
    """
    adapt(connection).install(_checked(table_per_schema))


async def async_install(connection: object, *, table_per_schema: bool = False) -> None:
    """Like `install`, for an asyncio connection."""
    await adapt_async(connection).install(_checked(table_per_schema))


def _checked(table_per_schema: object) -> bool:
    if not isinstance(table_per_schema, bool):
        raise InvalidError(f"table_per_schema is {table_per_schema!r}; give True or False")
    return table_per_schema


@contextmanager
def transaction[C](connection: C, lock: Fenced, *, idle_timeout: Duration = 10) -> Iterator[C]:
    """Runs a block in a transaction that commits only if no later holder has used a guard on this database.

    Otherwise it raises `LockLostError`. After an exception, nothing was committed, unless the exception is or wraps a
    `LockkeeperError` whose outcome is "unknown" or "done". The block itself can't commit. The database ends the
    transaction after `idle_timeout` without a statement, so that a frozen holder does not keep rows locked.
    """
    with Attempt(lock, idle_timeout) as attempt, adapt(connection).transaction(attempt):
        yield connection


@asynccontextmanager
async def async_transaction[C](connection: C, lock: Fenced, *, idle_timeout: Duration = 10) -> AsyncIterator[C]:
    """Like `transaction`, for an asyncio connection."""
    with Attempt(lock, idle_timeout) as attempt:
        async with adapt_async(connection).transaction(attempt):
            yield connection
