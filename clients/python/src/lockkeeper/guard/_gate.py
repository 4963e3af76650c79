"""Refuses SQL text that would end a guarded transaction, before it is sent."""

import re
from collections.abc import Iterator

from .._errors import InvalidError

# Matches a line comment, a string, a quoted name, the start of a block comment, a word, or a semicolon.
_LEXEME = re.compile(
    r"""--[^\n\r]*|[eE]'(?:[^'\\]|\\.|'\s*')*'|'[^']*'|"[^"]*"|(\$(?!\d)\w*\$).*?\1|/\*|(?P<word>\w[\w$]*|;)""",
    re.DOTALL,
)
_COMMENT_MARK = re.compile(r"/\*|\*/")
# Matches a function body, whose "end" must not count as ending the transaction.
_FUNCTION_BODY = re.compile(r" begin atomic (?:.*?; )??end ")
_ENDING = re.compile(
    r"; (commit|end|abort|prepare transaction|rollback(?! (?:work |transaction )?to )|close (?:all|lockkeeper_guard)) "
)


class Gate:
    """Checks a block's statements. After one refusal, all later statements and the block itself fail."""

    def __init__(self) -> None:
        self._refusal = ""

    def admit(self, sql: str) -> None:
        if ending := _ENDING.search(_FUNCTION_BODY.sub(" ", f"; {' '.join(_words(sql))} ")):
            remedy = "leave the block to commit, or raise an exception to roll back"
            self.refuse(f"{ending[1]!r} would end the transaction before its token is checked; {remedy}")
        self.check()

    def refuse(self, reason: str) -> None:
        self._refusal = self._refusal or reason
        self.check()

    def check(self) -> None:
        if self._refusal:
            raise InvalidError(self._refusal)


def _words(sql: str) -> Iterator[str]:
    at = depth = 0
    while match := (_COMMENT_MARK if depth else _LEXEME).search(sql, at):
        at = match.end()
        depth += {"/*": 1, "*/": -1}.get(match[0], 0)
        if match.lastgroup == "word":
            yield match[0].lower()
