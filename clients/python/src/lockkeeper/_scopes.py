"""Tracks the claims under which the calling code works: in a block, in the work of `once`, or in a transaction.

A close uses this to avoid waiting for its own caller.
"""

from collections.abc import Iterator
from contextvars import ContextVar
from typing import NamedTuple, Protocol


class Scope(Protocol):
    @property
    def has_work(self) -> bool: ...


class Chain(NamedTuple):
    """An immutable list of scopes, which tasks inherit. After `room` more additions, ended scopes are pruned."""

    scope: Scope
    outer: Chain | None
    room: int


_chain: ContextVar[Chain | None] = ContextVar("lockkeeper.scopes", default=None)


def enter_scope(scope: Scope) -> None:
    outer = _chain.get()
    while outer and not outer.scope.has_work:
        outer = outer.outer
    if outer and outer.room == 0:
        live, outer = list(scopes()), None
        for k, each in enumerate(reversed(live)):
            outer = Chain(each, outer, 2 * len(live) - k)
    _chain.set(Chain(scope, outer, outer.room - 1 if outer else 8))


def scopes() -> Iterator[Scope]:
    link = _chain.get()
    while link:
        if link.scope.has_work:
            yield link.scope
        link = link.outer
