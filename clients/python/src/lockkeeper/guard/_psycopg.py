from collections.abc import AsyncIterator, Iterator
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, suppress
from importlib import import_module
from typing import Any

from ._drivers import Psycopg2Driver, Psycopg3Driver
from ._fences import Rows, Script, create_table
from ._gate import Gate
from ._transaction import READ_WRITE, Adapter, Attempt, check_usable, quietly


class _Psycopg(Adapter):
    def __init__(self, driver: Psycopg3Driver) -> None:
        check_usable(is_in_transaction=driver.is_in_transaction())
        self._driver, self._connection = driver, driver.connection

    @contextmanager
    def begin_work(self, attempt: Attempt) -> Iterator[None]:
        self._driver.make_read_only()
        with self.begin():
            self.execute(READ_WRITE)
            yield

    def gated(self, gate: Gate) -> AbstractContextManager[None]:
        return self._driver.gated(gate)


class Psycopg3(_Psycopg):
    def __init__(self, connection: Any) -> None:
        super().__init__(Psycopg3Driver(connection))

    def begin(self) -> Any:
        self._connection.autocommit = False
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
        """Avoids `with connection`, which can't be nested in the caller's. After an error, `clean_up` rolls back."""
        self._connection.autocommit = False
        yield
        self._connection.commit()

    def execute(self, statement: str) -> Rows:
        with self._connection.cursor(cursor_factory=import_module("psycopg2.extensions").cursor) as cursor:
            cursor.execute(statement)
            return list(cursor) if cursor.description else []


class AsyncPsycopg:
    """The counterpart of `Adapter` for psycopg's AsyncConnection."""

    def __init__(self, connection: Any) -> None:
        self._driver, self._connection = Psycopg3Driver(connection), connection
        check_usable(is_in_transaction=self._driver.is_in_transaction())

    async def install(self, table_per_schema: bool) -> None:
        async with self._borrowed(None), self._connection.transaction():
            await self._run(create_table(table_per_schema))

    @asynccontextmanager
    async def transaction(self, attempt: Attempt) -> AsyncIterator[None]:
        connection, fences = self._connection, attempt.fences
        async with self._borrowed(attempt):
            async with connection.transaction():
                await self._run(fences.prepare(self._driver.backend_pid()))
            await connection.set_autocommit(False)
            await connection.set_read_only(True)
            async with connection.transaction():
                await connection.execute(READ_WRITE, prepare=False)
                await self._run(fences.before_work())
                attempt.has_work_started = True
                with self._driver.gated(attempt.gate):
                    yield
                attempt.gate.check()
                await self._run(fences.after_work())
                attempt.is_committing = True
            attempt.is_committed = attempt.is_committing

    @asynccontextmanager
    async def _borrowed(self, attempt: Attempt | None) -> AsyncIterator[None]:
        is_clean = False
        try:
            try:
                yield
            finally:
                with quietly():
                    await self._restore(attempt.restoring if attempt else None)
                    is_clean = not self._driver.is_in_transaction()
        finally:
            if not is_clean:
                self._driver.disconnect()

    async def _run(self, script: Script) -> None:
        async with self._connection.cursor(row_factory=lambda _: tuple) as cursor:
            with suppress(StopIteration):
                statement = next(script)
                while True:
                    await cursor.execute(statement, prepare=False)
                    statement = script.send(await cursor.fetchall() if statement.startswith("select") else [])

    async def _restore(self, statement: str | None) -> None:
        await self._connection.rollback()
        if statement:
            await self._connection.execute(statement, prepare=False)
            await self._connection.commit()
        for name, value in self._driver.settings_to_restore().items():
            await getattr(self._connection, f"set_{name}")(value)
