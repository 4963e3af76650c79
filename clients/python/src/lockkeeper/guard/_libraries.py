"""Chooses the adapter for a connection. The guard refuses what is not listed here."""

from collections.abc import Callable
from typing import Any

from .._errors import InvalidError
from ._django import Django
from ._drivers import is_a
from ._psycopg import AsyncPsycopg, Psycopg2, Psycopg3
from ._sqlalchemy import AsyncSqlAlchemy, SqlAlchemyConnection, SqlAlchemySession
from ._transaction import Adapter

_BLOCKING: dict[str, Callable[[Any], Adapter]] = {
    "psycopg.Connection": Psycopg3,
    "psycopg2.extensions.connection": Psycopg2,
    "sqlalchemy.engine.Connection": SqlAlchemyConnection,
    "sqlalchemy.orm.Session": SqlAlchemySession,
    "sqlalchemy.orm.scoped_session": lambda scoped: SqlAlchemySession(scoped()),
    "django.db.backends.base.base.BaseDatabaseWrapper": Django,
    "django.utils.connection.ConnectionProxy": Django,
}
_ASYNC: dict[str, Callable[[Any], AsyncPsycopg | AsyncSqlAlchemy]] = {
    "psycopg.AsyncConnection": AsyncPsycopg,
    "sqlalchemy.ext.asyncio.AsyncConnection": lambda connection: AsyncSqlAlchemy(connection, SqlAlchemyConnection),
    "sqlalchemy.ext.asyncio.AsyncSession": lambda session: AsyncSqlAlchemy(session, SqlAlchemySession),
    "sqlalchemy.ext.asyncio.async_scoped_session": lambda scoped: AsyncSqlAlchemy(scoped(), SqlAlchemySession),
}


def adapt(connection: object) -> Adapter:
    return _choose(_BLOCKING, connection)


def adapt_async(connection: object) -> AsyncPsycopg | AsyncSqlAlchemy:
    return _choose(_ASYNC, connection)


def _choose[A](adapters: dict[str, Callable[[Any], A]], connection: object) -> A:
    for class_path, adapter in adapters.items():
        if is_a(connection, class_path):
            return adapter(connection)
    if any(is_a(connection, class_path) for class_path in (*_BLOCKING, *_ASYNC)):
        raise InvalidError("use async_install and async_transaction for connections of asyncio, and only for those")
    wanted = "a connection of psycopg or Django, or a Connection or Session of SQLAlchemy"
    raise InvalidError(f"the guard can't use a {type(connection).__name__}; give {wanted}")
