"""The guard's SQL. A `Script` yields statements and receives their rows, so it does not depend on a driver."""

import re
from collections.abc import Generator, Iterable, Sequence
from typing import Any, NamedTuple, Protocol

from .._errors import InvalidError, RefusedError, StaleTokenError
from .._input import DAY, Duration, to_ms
from ._generated import INSTALL_SQL

Rows = Sequence[Sequence[Any]]
Script = Generator[str, Rows]

_READ_ONLY = "default_transaction_read_only"
# True on a writable server, even if the driver began this transaction as read-only.
_IS_WRITABLE = (
    "current_setting('transaction_read_only') = 'off' "
    f"or current_setting('{_READ_ONLY}') = 'off' and not pg_is_in_recovery()"
)


class Fenced(Protocol):
    """A `Lock`, or a description of one that another process holds."""

    @property
    def names(self) -> Sequence[str]: ...
    @property
    def token(self) -> int: ...
    @property
    def permit_numbers(self) -> Sequence[int]: ...
    def assert_held(self) -> None: ...


class Fence(NamedTuple):
    """The keys of one name or permit in lockkeeper_fences.

    Permit 0 of "ticket" and the lock "ticket#0" share a name. So the permit and the lock each have their own key too,
    and ignore a token that the other stored under the name. A token that neither stored comes from the procedure
    lockkeeper_fence, and counts for both. For other names, the three keys are the same.
    """

    name: str
    own: str
    other: str


def create_table(table_per_schema: bool) -> Script:
    yield "set transaction isolation level read committed"
    if table_per_schema:
        yield "set local lockkeeper.table_per_schema = on"
    yield INSTALL_SQL


class Fences:
    """Stores and checks the token of one lock in its fence rows."""

    def __init__(self, lock: Fenced, idle_timeout: Duration) -> None:
        token = getattr(lock, "token", None)
        if type(token) is not int or token < 1 or not lock.names or isinstance(lock.names, str):
            raise InvalidError(f"a guard needs a lock, not {lock!r}; pass the result of keeper.lock()")
        lock.assert_held()
        permits = [f"{name}#{number}" for name in lock.names for number in lock.permit_numbers]
        own, other = ("\tpermit", "\tlock") if permits else ("\tlock", "\tpermit")
        self._fences = [
            Fence(name, name + own, name + other) if re.search(r"#[0-9]+\Z", name) else Fence(name, name, name)
            for name in permits or lock.names
        ]
        self._keys = {key for fence in self._fences for key in fence}
        self._token = token
        self.restoring: str | None = None
        """The statement that undoes the session setting made by `prepare`, or None."""
        idle_ms = to_ms("idle_timeout", idle_timeout, 0.001, DAY)
        self._limit_idle = f"set local idle_in_transaction_session_timeout = {idle_ms}"

    def prepare(self, backend_pid: int) -> Script:
        """Stores the token. Runs in its own transaction, before the work's."""
        yield "set transaction isolation level read committed"
        # A read-only server returns no rows here, so the write below fails before the work begins.
        stored = yield from self._read(f"and ({_IS_WRITABLE})")
        if all(stored.get(own) == self._token and name in stored for name, own, _ in self._fences):
            self._compare(stored)
        else:
            yield from self._raise_token()
        # Make the session read-only, so that no write succeeds if the block ends the transaction unnoticed. Skip this
        # behind a pooler (the process ids differ), which would pass the setting on to other clients.
        is_direct = f"pg_backend_pid() = {backend_pid} and current_setting('{_READ_ONLY}') = 'off'"
        reset, change = (f"set_config('{_READ_ONLY}', {value}, false)" for value in ("null", "'on'"))
        for default, _ in (yield f"select {reset}, {change} where {is_direct}"):
            # Prefer `reset`, because an explicit "off" would override a server that is later made read-only.
            self.restoring = f"reset {_READ_ONLY}" if default == "off" else f"set {_READ_ONLY} = off"

    def _raise_token(self) -> Script:
        yield self._limit_idle
        if len(self._keys) > len(self._fences):
            yield _store(self._keys, 0)
            stored = yield from self._read()
            for name, own, other in self._fences:
                if stored[name] > max(stored[own], stored[other]):
                    yield _store([own, other], stored[name])
        yield _store({key for name, own, _ in self._fences for key in (name, own)}, self._token)
        yield from self._check()

    def before_work(self) -> Script:
        yield self._limit_idle
        # PostgreSQL runs the query of a held cursor at the commit, and this query fails.
        # So nothing can commit the transaction until the guard has closed the cursor.
        failing = "select current_setting('lockkeeper.only_the_guard_may_commit')"
        yield f"declare lockkeeper_guard cursor with hold for {failing}"

    def after_work(self) -> Script:
        yield "close lockkeeper_guard"
        if self.restoring:
            yield self.restoring
        yield from self._check()

    def _check(self) -> Script:
        self._compare((yield from self._read()))

    def _compare(self, stored: dict[str, int]) -> None:
        """Raises unless each fence has exactly this token."""
        for fence in self._fences:
            shared, own, other = (stored.get(key, -1) for key in fence)
            newest = shared if shared > other else own
            if newest > self._token:
                raise StaleTokenError(
                    f"token {self._token} of {fence.name!r} is refused: a later holder has used this database"
                )
            if newest != self._token or not (0 <= own <= shared and 0 <= other <= shared):
                gone = f"the token of {fence.name!r} is gone from lockkeeper_fences"
                raise RefusedError(f"{gone}; do not delete rows that are in use", code="CONFLICT")

    def _read(self, clause: str = "order by name for share") -> Generator[str, Rows, dict[str, int]]:
        keys = ", ".join(map(_literal, self._keys))
        rows = yield f"select name, token from lockkeeper_fences where name in ({keys}) {clause}"
        return {name: int(token) for name, token in rows}


def _store(keys: Iterable[str], token: int) -> str:
    """Builds the upsert that raises tokens. The keys are sorted, so that transactions can't deadlock."""
    rows = ", ".join(f"({_literal(key)}, {token})" for key in sorted(keys))
    return (
        f"insert into lockkeeper_fences (name, token) values {rows} "
        f"on conflict (name) do update set token = {token} where lockkeeper_fences.token < {token}"
    )


def _literal(text: str) -> str:
    """Encodes the text as a hex literal, which needs no escaping and avoids each library's own placeholder syntax."""
    return f"convert_from(decode('{text.encode().hex()}', 'hex'), 'UTF8')"
