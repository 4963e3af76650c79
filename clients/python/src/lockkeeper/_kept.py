"""The locks that one transaction keeps after the program has released them."""

import asyncio
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from . import _wire_pb2 as wire
from ._background import Job, call_soon, ignore
from ._claim import Claim
from ._core import Core
from ._lease import now


class Use(NamedTuple):
    """What the program asked for with one handle, which may be shared although the kept claim is exclusive."""

    owner: str
    is_shared: bool = False
    min_hold: float = 0


@dataclass
class KeptName:
    claim: Claim
    fencing_token: int
    """The greatest token given out for the name, which a fence may have seen."""
    free_at: float
    """When the name's minimum hold ends."""
    handles: dict[Claim, Use] = field(default_factory=dict)

    @property
    def is_shared(self) -> bool:
        return self.claim.kind[0] == wire.CLAIM_MODE_SHARED

    def users(self) -> dict[Claim, Use]:
        self.handles = {claim: use for claim, use in self.handles.items() if not claim.has_ended}
        return self.handles


class KeptLocks:
    def __init__(self) -> None:
        self._claims: set[Claim] = set()
        self._names: dict[tuple[Core, str], KeptName] = {}

    def __bool__(self) -> bool:
        return bool(self._claims)

    def get(self, core: Core, name: str) -> KeptName | None:
        """Returns the name's entry if it is kept, or None. Raises if it was lost after the program released it."""
        if kept := self._names.get((core, name)):
            kept.claim.assert_name_kept("not done")
        return kept if kept and kept.claim.has_name else None

    def keep(self, core: Core, claim: Claim) -> None:
        is_shared = claim.kind[0] == wire.CLAIM_MODE_SHARED
        for name in names_of(claim):
            kept = self._names.get((core, name))
            if kept is None or not kept.claim.has_name or (kept.is_shared and not is_shared):
                self._names[core, name] = KeptName(claim, claim.fencing_token, claim.granted_at + claim.min_hold)
                self._claims.add(claim)
                claim.keep_for(self)

    def note_use(self, core: Core, names: Iterable[str], handle: Claim, use: Use) -> None:
        for name in names:
            if kept := self._names.get((core, name)):
                kept.users()[handle] = use
                kept.fencing_token = max(kept.fencing_token, handle.fencing_token)
                kept.free_at = max(kept.free_at, now() + use.min_hold)

    def drop(self, core: Core, claim: Claim) -> None:
        """Stops keeping the claim. The caller must release it unless it is already gone."""
        for name in names_of(claim):
            if (kept := self._names.get((core, name))) and kept.claim is claim:
                del self._names[core, name]
        self._claims.remove(claim)
        claim.kept_for.discard(self)

    def give_up(self, claim: Claim, reason: str) -> None:
        """Marks a claim that may be gone as lost, so that the transaction can't commit."""
        claim.end("lost", reason)
        claim.kept_for.discard(self)
        call_soon(claim.release_soon)

    def assert_kept(self) -> None:
        for claim in self._claims:
            claim.assert_name_kept("unknown")

    def release(self) -> None:
        if self._claims:
            Job(self._release, fallback=ignore).block()

    def _release(self) -> asyncio.Future[Any]:
        for kept in self._names.values():
            for handle in kept.handles:
                if handle.token != kept.claim.token and handle.has_name and handle not in kept.claim.kept_for:
                    kept.claim.kept_for.add(handle)
                    handle.relies_on.append(kept.claim)
        for claim in self._claims:
            claim.kept_for.discard(self)
        releases = [claim.confirm(claim.release_if_unused()) for claim in self._claims]
        return asyncio.gather(*releases, return_exceptions=True)


def names_of(claim: Claim) -> tuple[str, ...]:
    """Returns all names of the claim. A reentrant grant may list only some of them."""
    return claim.hold.names if claim.hold else claim.names
