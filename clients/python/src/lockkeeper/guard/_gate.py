"""Refuses SQL text that would end a guarded transaction, before it is sent."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import Any

from .._errors import InvalidError

# A line comment, a string, a quoted name, the beginning of a block comment, a word, or a semicolon.
_LEXEME = re.compile(
    r"""--[^\n\r]*|[eE]'(?:[^'\\]|\\.|'\s*')*'|'[^']*'|"[^"]*"|(\$(?!\d)\w*\$).*?\1|/\*|(?P<word>\w[\w$]*|;)""",
    re.DOTALL,
)
_COMMENT_MARK = re.compile(r"/\*|\*/")
# The "end" of a function's body is not a statement.
_FUNCTION_BODY = re.compile(r" begin atomic (?:.*?; )??end ")
_ENDING = re.compile(r"; (commit|end|abort|prepare transaction|rollback(?! (?:work |transaction )?to )) ")


@contextmanager
def gate(connection: Any) -> Iterator[None]:
    """After one refusal, all further statements fail. So does the block, even if it has caught the error."""
    ending: re.Match[str] | None = None

    def admit(sql: str) -> None:
        nonlocal ending
        ending = ending or _ENDING.search(_FUNCTION_BODY.sub(" ", f"; {' '.join(_words(sql))} "))
        if ending:
            remedy = "leave the block to commit, or raise an exception to roll back"
            raise InvalidError(f"{ending[1]!r} would end the transaction before its token is checked; {remedy}")

    with (_in_psycopg if hasattr(connection, "pgconn") else _in_sqlalchemy)(connection, admit):
        yield
    admit("")


def _words(sql: str) -> Iterator[str]:
    at = depth = 0
    while match := (_COMMENT_MARK if depth else _LEXEME).search(sql, at):
        at = match.end()
        depth += {"/*": 1, "*/": -1}.get(match[0], 0)
        if match.lastgroup == "word":
            yield match[0].lower()


@contextmanager
def _in_psycopg(connection: Any, admit: Callable[[str], None]) -> Iterator[None]:
    usual = connection.cursor_factory

    def checked(method: Callable[..., Any]) -> Callable[..., Any]:
        def call(cursor: Any, query: Any, *args: Any, **options: Any) -> Any:
            if connection.cursor_factory is gated:  # A cursor may outlive the block.
                admit(_text_of(query, connection))
            return method(cursor, query, *args, **options)

        return call

    methods = {name: checked(getattr(usual, name)) for name in ("execute", "executemany", "stream")}
    gated = connection.cursor_factory = type(usual.__name__, (usual,), methods)
    try:
        yield
    finally:
        connection.cursor_factory = usual


def _text_of(query: Any, connection: Any) -> str:
    if isinstance(query, bytes):
        return query.decode(connection.info.encoding, "replace")
    if hasattr(query, "as_string"):
        return str(query.as_string(connection))
    return " ".join(getattr(query, "strings", [query]))  # A template string has several parts.


@contextmanager
def _in_sqlalchemy(connection: Any, admit: Callable[[str], None]) -> Iterator[None]:
    event = import_module("sqlalchemy.event")
    target = getattr(connection, "sync_session", getattr(connection, "sync_connection", connection))
    if hasattr(target, "flush"):
        target = target.connection()

    def before(_connection: Any, _cursor: Any, statement: str, *_: Any) -> None:
        admit(statement)

    event.listen(target, "before_cursor_execute", before)
    try:
        yield
    finally:
        event.remove(target, "before_cursor_execute", before)
