from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager, nullcontext, suppress
from importlib import import_module
from typing import Any

from ._drivers import driver_of, is_a
from ._fences import Rows
from ._gate import Gate
from ._transaction import READ_WRITE, Adapter, Attempt, check_usable


class SqlAlchemyConnection(Adapter):
    def __init__(self, connection: Any) -> None:
        self._connection = connection

    @contextmanager
    def connected(self) -> Iterator[None]:
        connection = self._connection
        check_usable(is_in_transaction=connection.in_transaction(), database=connection.dialect.name)
        self._dbapi = connection.connection.dbapi_connection
        self._driver = driver_of(self._dbapi)
        with self._driver.apart_from_pool():
            yield

    def begin(self) -> Any:
        return self._connection.begin()

    @contextmanager
    def begin_work(self, attempt: Attempt) -> Iterator[None]:
        self._driver.make_read_only()
        try:
            # Use the driver, so that this runs before any query from the application's "begin" listeners.
            self._driver.execute(READ_WRITE)
        except BaseException:
            self.discard()
            raise
        with self.begin():
            yield

    @contextmanager
    def gated(self, gate: Gate) -> Iterator[None]:
        def check(_connection: object, _cursor: object, statement: str, *_: object) -> None:
            gate.admit(statement)

        with _listening(self._connection, "before_cursor_execute", check), self._driver.gated(gate):
            yield

    def execute(self, statement: str) -> Rows:
        result = self._connection.exec_driver_sql(statement)
        return list(result) if result.returns_rows else []

    def has_connection(self) -> bool:
        connection = self._connection
        return (
            not (connection.closed or connection.invalidated) and connection.connection.dbapi_connection is self._dbapi
        )

    def discard(self) -> None:
        super().discard()
        if self.has_connection():
            self._connection.invalidate()


class SqlAlchemySession(SqlAlchemyConnection):
    """Lends the session a connection, which returns to the pool only after its settings are restored."""

    def __init__(self, session: Any) -> None:
        check_usable(is_in_transaction=session.in_transaction())
        self._session = session
        self._loaded: list[tuple[object, set[str]]] = []

    @contextmanager
    def connected(self) -> Iterator[None]:
        bind = self._session.get_bind()
        if bind.dialect.is_async:  # Note the loaded attributes: with asyncio, they do not reload by themselves.
            states = map(import_module("sqlalchemy").inspect, self._session)
            self._loaded = [(state.object, set(state.attrs.keys()) - state.unloaded) for state in states]
        self._is_from_pool = not is_a(bind, "sqlalchemy.engine.Connection")
        with bind.connect() if self._is_from_pool else nullcontext(bind) as self._connection, super().connected():
            yield

    @contextmanager
    def begin(self) -> Iterator[None]:
        with self._session.begin():
            self._session.connection(bind_arguments={"bind": self._connection})
            yield

    @contextmanager
    def gated(self, gate: Gate) -> Iterator[None]:
        def check(_session: object, _transaction: object, connection: Any) -> None:
            if connection is not self._connection:
                connection.invalidate()  # The block may catch the error, so make the connection unusable.
                gate.refuse("the session has used a second connection, which is not fenced; use another session for it")

        self._read_objects_again()
        with _listening(self._session, "after_begin", check), super().gated(gate):
            yield
            self._session.flush()

    def _read_objects_again(self) -> None:
        """Reloads the session's objects, because an earlier holder may have changed their rows since."""
        self._session.expire_all()
        for instance, attributes in self._loaded:
            if attributes:
                with suppress(import_module("sqlalchemy.exc").InvalidRequestError):  # The row was deleted.
                    self._session.refresh(instance, attributes)


class AsyncSqlAlchemy:
    def __init__(self, target: Any, adapter: Callable[[Any], Adapter]) -> None:
        self._run_sync = target.run_sync
        self._adapter = adapter

    async def install(self, table_per_schema: bool) -> None:
        await self._run_sync(lambda blocking: self._adapter(blocking).install(table_per_schema))

    @asynccontextmanager
    async def transaction(self, attempt: Attempt) -> AsyncIterator[None]:
        steps = await self._run_sync(lambda blocking: self._adapter(blocking).transaction(attempt))
        async with AsyncExitStack() as stack:
            await self._run_sync(lambda _: steps.__enter__())
            stack.push_async_exit(lambda *error: self._run_sync(lambda _: steps.__exit__(*error)))
            yield


@contextmanager
def _listening(target: object, name: str, listener: Callable[..., None]) -> Iterator[None]:
    event = import_module("sqlalchemy.event")
    event.listen(target, name, listener)
    try:
        yield
    finally:
        event.remove(target, name, listener)
