"""Guards the connection of a driver, which a block can also reach underneath an ORM."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from functools import partial
from importlib import import_module
from typing import Any

from .._errors import InvalidError
from ._gate import Gate
from ._transaction import is_a

# These are libpq's transaction states.
_IDLE, _BROKEN = 0, 4


class Driver:
    """Works with any driver whose methods can be replaced, such as pg8000."""

    def __init__(self, connection: Any) -> None:
        self.connection = connection

    def backend_pid(self) -> int:
        """Returns the process id that the server or a pooler has announced, or 0."""
        return 0

    def read_only(self) -> AbstractContextManager[None]:
        """Makes the driver begin read-only transactions. Unlike a setting of the session, this suits a pooler."""
        return nullcontext()

    @contextmanager
    def gated(self, gate: Gate) -> Iterator[None]:
        try:
            self.connection.commit = partial(gate.admit, "commit")
            self.connection.rollback = partial(gate.admit, "rollback")
        except AttributeError:
            raise InvalidError(f"the guard can't use {type(self.connection)}; use psycopg or asyncpg") from None
        try:
            yield
        finally:
            del self.connection.commit, self.connection.rollback


class AsyncpgDriver(Driver):
    def backend_pid(self) -> int:
        return int(self.connection.get_server_pid())

    @contextmanager
    def gated(self, gate: Gate) -> Iterator[None]:
        yield  # It has no hook that runs before a statement.


class Psycopg3Driver(Driver):
    _READ_ONLY = "read_only"
    _CURSOR = "psycopg", "Cursor"
    _METHODS: tuple[str, ...] = ("execute", "executemany", "stream", "copy")

    def backend_pid(self) -> int:
        return int(self.connection.info.backend_pid)

    def is_in_transaction(self) -> bool:
        return self.connection.info.transaction_status not in (_IDLE, _BROKEN)

    def read_only(self) -> AbstractContextManager[None]:
        return self.setting(self._READ_ONLY, True)

    @contextmanager
    def setting(self, name: str, value: bool) -> Iterator[None]:
        before = getattr(self.connection, name)
        self._set(name, value)
        try:
            yield
        finally:
            if self.is_in_transaction():  # The block has ended our transaction, and begun another.
                self._roll_back()
            if not self.connection.closed:
                self._set(name, before)

    @contextmanager
    def gated(self, gate: Gate) -> Iterator[None]:
        connection, usual = self.connection, self.connection.cursor_factory
        base = usual or getattr(import_module(self._CURSOR[0]), self._CURSOR[1])

        def checked(method: Callable[..., Any]) -> Callable[..., Any]:
            def call(cursor: Any, *args: Any, **options: Any) -> Any:
                if connection.cursor_factory is gated:  # A cursor may outlive the block.
                    query = args[0] if args else options.get("query") or options.get("statement") or options.get("sql")
                    gate.admit(self._text_of(query or ""))
                return method(cursor, *args, **options)

            return call

        methods = {name: checked(getattr(base, name)) for name in self._METHODS}
        gated = connection.cursor_factory = type(base.__name__, (base,), methods)
        try:
            yield
        finally:
            connection.cursor_factory = usual

    def _set(self, name: str, value: object) -> None:
        setattr(self.connection, name, value)

    def _roll_back(self) -> None:
        self.connection.rollback()

    def _encoding(self) -> str:
        return str(self.connection.info.encoding)

    def _text_of(self, query: Any) -> str:
        if isinstance(query, bytes):
            return query.decode(self._encoding(), "replace")
        if is_a(query, "psycopg.sql.Composable") or is_a(query, "psycopg2.sql.Composable"):
            return str(query.as_string(self.connection))
        return " ".join(query.strings) if is_a(query, "string.templatelib.Template") else str(query)


class Psycopg2Driver(Psycopg3Driver):
    _READ_ONLY = "readonly"
    _CURSOR = "psycopg2.extensions", "cursor"
    _METHODS = ("execute", "executemany", "copy_expert")

    def _encoding(self) -> str:
        return str(import_module("psycopg2.extensions").encodings[self.connection.encoding])


class AdaptedPsycopgDriver(Psycopg3Driver):
    """Has an AsyncConnection, which SQLAlchemy lets blocking code use."""

    def __init__(self, adapted: Any) -> None:
        super().__init__(adapted.driver_connection)
        self._adapted = adapted

    def _set(self, name: str, value: object) -> None:
        self._adapted.run_async(lambda connection: getattr(connection, f"set_{name}")(value))

    def _roll_back(self) -> None:
        self._adapted.rollback()


def driver_of(connection: Any) -> Driver:
    if is_a(connection, "psycopg.Connection"):
        return Psycopg3Driver(connection)
    if is_a(connection, "psycopg2.extensions.connection"):
        return Psycopg2Driver(connection)
    if is_a(connection, "sqlalchemy.engine.AdaptedConnection"):
        if is_a(connection.driver_connection, "psycopg.AsyncConnection"):
            return AdaptedPsycopgDriver(connection)
        if is_a(connection.driver_connection, "asyncpg.Connection"):
            return AsyncpgDriver(connection.driver_connection)
    return Driver(connection)
