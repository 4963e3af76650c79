from collections.abc import Callable, Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import Any

from .._errors import InvalidError
from ._drivers import driver_of
from ._fences import Rows
from ._gate import Gate
from ._transaction import READ_WRITE, Adapter, Attempt, check_usable


class Django(Adapter):
    """Runs the guard as the outermost `atomic`, so that inner `atomic` blocks become savepoints."""

    def __init__(self, connection: Any) -> None:
        self._connection = connection
        self._transaction = import_module("django.db.transaction")
        if connection != import_module("django.db").connections[connection.alias]:
            raise InvalidError("the ORM does not use this connection in this thread; give django.db.connection")
        check_usable(is_in_transaction=not connection.get_autocommit(), database=connection.vendor)
        connection.cursor().close()  # With CONN_HEALTH_CHECKS, the first use in a request may replace the connection.
        self._driver = driver_of(connection.connection)

    def begin(self) -> Any:
        return self._transaction.atomic(using=self._connection.alias)

    @contextmanager
    def begin_work(self, attempt: Attempt) -> Iterator[None]:
        def before_other_hooks() -> None:
            attempt.is_committed = True
            self.clean_up(attempt)

        with self.begin():
            self._driver.make_read_only()
            self._transaction.on_commit(before_other_hooks, using=self._connection.alias)
            self.execute(READ_WRITE)
            yield

    @contextmanager
    def gated(self, gate: Gate) -> Iterator[None]:
        def check(execute: Callable[..., object], sql: object, *rest: object) -> object:
            gate.admit(sql if isinstance(sql, str) else "")
            return execute(sql, *rest)

        with self._connection.execute_wrapper(check), self._driver.gated(gate):
            yield

    def execute(self, statement: str) -> Rows:
        with self._connection.cursor() as cursor:
            cursor.execute(statement)
            return list(cursor) if cursor.description else []

    def has_connection(self) -> bool:
        return self._connection.connection is self._driver.connection

    def discard(self) -> None:
        super().discard()
        self._connection.close()
