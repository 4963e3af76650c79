from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, suppress
from importlib import import_module
from typing import Any

from ._drivers import Psycopg2Driver, Psycopg3Driver
from ._fences import Fences, Rows, Script, create_table
from ._gate import Gate
from ._transaction import READ_WRITE, Adapter, Attempt, check_usable


class _Psycopg(Adapter):
    def __init__(self, driver: Psycopg3Driver) -> None:
        check_usable(is_in_transaction=driver.is_in_transaction())
        self._driver, self._connection = driver, driver.connection

    def connected(self) -> AbstractContextManager[None]:
        return self._driver.setting("autocommit", False)

    @contextmanager
    def begin_work(self, attempt: Attempt) -> Iterator[None]:
        with self._driver.read_only(), self.begin():
            self.execute(READ_WRITE)
            yield

    def gated(self, gate: Gate) -> AbstractContextManager[None]:
        return self._driver.gated(gate)

    def backend_pid(self) -> int:
        return self._driver.backend_pid()

    def discard(self) -> None:
        self._connection.close()


class Psycopg3(_Psycopg):
    def __init__(self, connection: Any) -> None:
        super().__init__(Psycopg3Driver(connection))

    def begin(self) -> Any:
        return self._connection.transaction()

    def execute(self, statement: str) -> Rows:
        with self._connection.cursor(row_factory=lambda _: tuple) as cursor:
            cursor.execute(statement, prepare=False)
            return list(cursor.fetchall()) if statement.startswith("select") else []


class Psycopg2(_Psycopg):
    def __init__(self, connection: Any) -> None:
        super().__init__(Psycopg2Driver(connection))

    @contextmanager
    def begin(self) -> Iterator[None]:
        """The caller may be inside `with connection`, which can't be nested."""
        try:
            yield
            self._connection.commit()
        except BaseException:
            with suppress(self._connection.Error):
                self._connection.rollback()
            raise

    def execute(self, statement: str) -> Rows:
        with self._connection.cursor(cursor_factory=import_module("psycopg2.extensions").cursor) as cursor:
            cursor.execute(statement)
            return list(cursor) if cursor.description else []


class AsyncPsycopg:
    """Takes the steps of `Adapter` with an AsyncConnection."""

    def __init__(self, connection: Any) -> None:
        self._driver, self._connection = Psycopg3Driver(connection), connection
        check_usable(is_in_transaction=self._driver.is_in_transaction())

    async def install(self) -> None:
        async with self._connection.transaction():
            await self._run(create_table())

    @asynccontextmanager
    async def transaction(self, attempt: Attempt) -> AsyncIterator[None]:
        connection, fences, is_restored = self._connection, attempt.fences, False
        try:
            async with connection.transaction():
                await self._run(fences.prepare(self._driver.backend_pid()))
            async with self._read_only(), connection.transaction():
                await connection.execute(READ_WRITE, prepare=False)
                await self._run(fences.before_work())
                with self._driver.gated(attempt.gate):
                    yield
                attempt.gate.check()
                await self._run(fences.after_work())
                attempt.is_committing = True
            is_restored = attempt.is_committing
        finally:
            if fences.has_changed_session and not is_restored:
                with suppress(Exception):
                    await self._restore(fences)

    @asynccontextmanager
    async def _read_only(self) -> AsyncIterator[None]:
        connection = self._connection
        was_autocommit, was_read_only = connection.autocommit, connection.read_only
        try:
            await connection.set_autocommit(False)
            await connection.set_read_only(True)
            yield
        finally:
            if connection.closed or self._driver.is_in_transaction():
                await connection.close()  # The settings can't be restored.
            else:
                await connection.set_autocommit(was_autocommit)
                await connection.set_read_only(was_read_only)

    async def _run(self, script: Script) -> None:
        async with self._connection.cursor(row_factory=lambda _: tuple) as cursor:
            with suppress(StopIteration):
                statement = next(script)
                while True:
                    await cursor.execute(statement, prepare=False)
                    statement = script.send(await cursor.fetchall() if statement.startswith("select") else [])

    async def _restore(self, fences: Fences) -> None:
        try:
            async with self._connection.transaction():
                await self._run(fences.restore_session())
        except BaseException:
            await self._connection.close()
            raise
