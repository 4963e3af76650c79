"""Holds back the results of `once` until the work's writes are committed."""

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from ._background import Job, ignore
from ._claim import Claim
from ._once import Result, Turn


@dataclass
class _Pending:
    turn: Turn
    claim: Claim
    result: Result
    number: int
    uncommitted: set[object]
    """The connections on which the work has uncommitted writes."""


class PendingResults:
    def __init__(self) -> None:
        self._by_key: dict[object, _Pending] = {}
        self._added = 0
        self._added_before: dict[tuple[object, str], int] = {}
        """For each savepoint, the number of results added before it."""

    def __bool__(self) -> bool:
        return bool(self._by_key)

    def add(self, turn: Turn, claim: Claim, result: Result, connections: Iterable[object]) -> None:
        claim.end("released", "its work has ended", keeps_name=True)
        claim.is_released = True
        self._by_key[turn.identity] = _Pending(turn, claim, result, self._added, set(connections))
        self._added += 1

    def data_for(self, turn: Turn) -> str | None:
        if (pending := self._by_key.get(turn.identity)) is None:
            return None
        turn.assert_same_work(pending.turn)
        return pending.result.data

    def assert_kept(self) -> None:
        """Raises if a key with `strict=False` was lost, because another caller may be running its work."""
        for each in self._by_key.values():
            if each.turn.request.repeatable:
                each.claim.assert_name_kept("unknown")

    def note_savepoint(self, connection: object, savepoint: str) -> None:
        if self._by_key:
            self._added_before[connection, savepoint] = self._added

    def roll_back(self, connection: object, savepoint: str = "") -> None:
        first, undone = self._added_before.get((connection, savepoint), 0), []
        for each in reversed(self._by_key.values()):
            if each.number < first:
                break
            if connection in each.uncommitted:
                undone.append(each)
        self._settle(undone, is_committed=False)

    def commit(self, connection: object) -> None:
        for each in self._by_key.values():
            each.uncommitted.discard(connection)
        self._settle([each for each in self._by_key.values() if not each.uncommitted], is_committed=True)

    def _settle(self, ended: list[_Pending], *, is_committed: bool) -> None:
        def start() -> asyncio.Future[Any]:
            ends = (each.turn.settle(each.claim, each.result.data if is_committed else None) for each in ended)
            return asyncio.gather(*ends, return_exceptions=True)

        for each in ended:
            del self._by_key[each.turn.identity]
        if ended:
            Job(start, fallback=ignore).block()
