"""Guards the driver's own connection, because the application can bypass its ORM to use it."""

import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from importlib import import_module
from typing import Any

from .._errors import InvalidError
from ._gate import Gate

# libpq's transaction states.
_IDLE, _BROKEN = 0, 4


def is_a(value: object, class_path: str) -> bool:
    """Like `isinstance`, with the class given by name, so that its library need not be imported."""
    module, _, name = class_path.rpartition(".")
    return isinstance(value, getattr(sys.modules.get(module), name, ()))


class Driver:
    """The generic driver, for any connection whose methods can be replaced, such as pg8000's."""

    def __init__(self, connection: Any) -> None:
        self.connection = self._dbapi = connection

    def backend_pid(self) -> int:
        """Returns the process id that the server or a pooler has announced, or 0."""
        return 0

    def is_in_transaction(self) -> bool:
        return False

    def make_read_only(self) -> None:
        """Makes the driver begin read-only transactions. Unlike a session setting, this works through a pooler."""

    def execute(self, statement: str) -> None:
        with closing(self._dbapi.cursor()) as cursor:
            cursor.execute(statement)

    def restore(self, statement: str | None) -> bool:
        """Rolls back, and runs `statement` to restore the session's settings. Returns True if the connection is
        clean.
        """
        self._dbapi.rollback()
        if statement and not self.is_in_transaction():
            self.execute(statement)
            self._dbapi.commit()
        return not self.is_in_transaction()

    def disconnect(self) -> None:
        """Closes the connection without waiting, so it can't be cancelled."""
        self.connection.close()

    @contextmanager
    def apart_from_pool(self) -> Iterator[None]:
        """Makes `close` really close the connection, even if the driver has its own pool below SQLAlchemy."""
        yield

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
    def __init__(self, adapted: Any) -> None:
        super().__init__(adapted.driver_connection)
        self._dbapi = adapted

    def is_in_transaction(self) -> bool:
        return bool(self.connection.is_in_transaction())

    def disconnect(self) -> None:
        self.connection.terminate()

    def backend_pid(self) -> int:
        return int(self.connection.get_server_pid())

    @contextmanager
    def gated(self, gate: Gate) -> Iterator[None]:
        yield  # asyncpg has no hook that runs before a statement.


class Psycopg3Driver(Driver):
    _READ_ONLY = "read_only"
    _CURSOR = "psycopg", "Cursor"
    _METHODS: tuple[str, ...] = ("execute", "executemany", "stream", "copy")

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        # Restore read-only before autocommit, in which psycopg2 would send that change to the server.
        self._settings = {name: getattr(connection, name) for name in (self._READ_ONLY, "autocommit")}

    def backend_pid(self) -> int:
        return int(self.connection.info.backend_pid)

    def is_in_transaction(self) -> bool:
        return self.connection.info.transaction_status not in (_IDLE, _BROKEN)

    def make_read_only(self) -> None:
        self._set(self._READ_ONLY, True)

    def settings_to_restore(self) -> dict[str, object]:
        return {name: value for name, value in self._settings.items() if getattr(self.connection, name) != value}

    def restore(self, statement: str | None) -> bool:
        is_idle = super().restore(statement)
        for name, value in self.settings_to_restore().items():
            self._set(name, value)
        return is_idle

    def disconnect(self) -> None:
        self.connection.pgconn.finish()  # With `close_returns`, `close` would return the connection to its pool.

    @contextmanager
    def apart_from_pool(self) -> Iterator[None]:
        pool = getattr(self.connection, "_pool", None)
        if not getattr(pool, "close_returns", False):
            yield
            return
        self.connection._pool = None
        try:
            yield
        finally:
            self.connection._pool = pool
            if self.connection.closed:  # Return a closed connection explicitly, or the pool would lose a slot.
                self._put_back(pool)

    @contextmanager
    def gated(self, gate: Gate) -> Iterator[None]:
        connection, usual = self.connection, self.connection.cursor_factory
        base = usual or getattr(import_module(self._CURSOR[0]), self._CURSOR[1])

        def checked(method: Callable[..., Any]) -> Callable[..., Any]:
            def call(cursor: Any, *args: Any, **options: Any) -> Any:
                if connection.cursor_factory is gated:  # Skip the check if the cursor has outlived the block.
                    query = args[0] if args else options.get("query") or options.get("statement") or options.get("sql")
                    gate.admit(self._text_of(query or ""))
                return method(cursor, *args, **options)

            return call

        methods = {name: checked(getattr(base, name)) for name in self._METHODS}
        gated = type(base.__name__, (base,), methods)
        try:
            connection.cursor_factory = gated
            yield
        finally:
            connection.cursor_factory = usual

    def _set(self, name: str, value: object) -> None:
        setattr(self.connection, name, value)

    def _put_back(self, pool: Any) -> None:
        pool.putconn(self.connection)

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

    def __init__(self, connection: Any) -> None:
        super().__init__(connection)
        # Remember a read-only session, because psycopg2 resets that setting when the guard turns autocommit off.
        self._has_read_only_session = False
        if connection.autocommit and connection.readonly:
            with connection.cursor(cursor_factory=import_module("psycopg2.extensions").cursor) as cursor:
                cursor.execute("show default_transaction_read_only")
                self._has_read_only_session = cursor.fetchone() == ("on",)

    def restore(self, statement: str | None) -> bool:
        is_idle = super().restore(statement)
        if self._has_read_only_session:
            self.connection.readonly = True
        return is_idle

    def disconnect(self) -> None:
        self.connection.close()

    def _encoding(self) -> str:
        return str(import_module("psycopg2.extensions").encodings[self.connection.encoding])


class AdaptedPsycopgDriver(Psycopg3Driver):
    """Drives psycopg's AsyncConnection through SQLAlchemy's blocking adapter."""

    def __init__(self, adapted: Any) -> None:
        super().__init__(adapted.driver_connection)
        self._dbapi = adapted

    def _set(self, name: str, value: object) -> None:
        self._dbapi.run_async(lambda connection: getattr(connection, f"set_{name}")(value))

    def _put_back(self, pool: Any) -> None:
        self._dbapi.run_async(pool.putconn)


def driver_of(connection: Any) -> Driver:
    if is_a(connection, "psycopg.Connection"):
        return Psycopg3Driver(connection)
    if is_a(connection, "psycopg2.extensions.connection"):
        return Psycopg2Driver(connection)
    if is_a(connection, "sqlalchemy.engine.AdaptedConnection"):
        if is_a(connection.driver_connection, "psycopg.AsyncConnection"):
            return AdaptedPsycopgDriver(connection)
        if is_a(connection.driver_connection, "asyncpg.Connection"):
            return AsyncpgDriver(connection)
    return Driver(connection)
