"""Lets only the newest holder of a lock write to a PostgreSQL database.

The table lockkeeper_fences, which the guards of all languages share, has the greatest token of each name. A holder
commits its token before it reads anything. Each transaction checks the token last, and locks its row until the
commit. So an earlier holder commits before the next holder's first read, or never.

A `connection` is one of psycopg 2 or 3 or of Django, or a Connection, Session or scoped session of SQLAlchemy. It must
not be in a transaction.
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
    """Creates the table lockkeeper_fences unless it exists. Only then does it need the privilege.

    It fails with the SQLSTATE 55000 if another schema has the table, because two tables fence nothing.
    `table_per_schema` allows that, for tenants that never share a lock.
    """
    adapt(connection).install(_checked(table_per_schema))


async def async_install(connection: object, *, table_per_schema: bool = False) -> None:
    """Is `install` for a connection of asyncio."""
    await adapt_async(connection).install(_checked(table_per_schema))


def _checked(table_per_schema: object) -> bool:
    if not isinstance(table_per_schema, bool):
        raise InvalidError(f"table_per_schema is {table_per_schema!r}; give True or False")
    return table_per_schema


@contextmanager
def transaction[C](connection: C, lock: Fenced, *, idle_timeout: Duration = 10) -> Iterator[C]:
    """Runs a block in a transaction that commits only if no later holder has used a guard of this database.

    Otherwise it raises `LockLostError`. After any exception, nothing was committed, unless it is or wraps a
    `LockkeeperError` whose outcome is "unknown" or "done". The block can't commit by itself. The database ends the
    transaction after `idle_timeout` without a statement, so that a frozen holder does not block rows for longer.
    """
    with Attempt(lock, idle_timeout) as attempt, adapt(connection).transaction(attempt):
        yield connection


@asynccontextmanager
async def async_transaction[C](connection: C, lock: Fenced, *, idle_timeout: Duration = 10) -> AsyncIterator[C]:
    """Is `transaction` for a connection of asyncio."""
    with Attempt(lock, idle_timeout) as attempt:
        async with adapt_async(connection).transaction(attempt):
            yield connection
