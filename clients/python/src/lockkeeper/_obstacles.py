"""Says what keeps a claim out of a name."""

from . import _wire_pb2 as wire
from ._claim import Claim
from ._lease import now
from ._reports import duration


def obstacle(wanted: wire.AcquireRequest, state: wire.NameState, session: int) -> str:
    """Returns "" if nothing keeps this session's claim out of the name."""
    if state.HasField("suspension"):
        return _suspension(state)
    if _is_taken(wanted, state):
        oldest = state.holders[0]
        who = "this same program" if oldest.session_id == session else _identify(oldest)
        others = f" and {state.holder_count - 1} others" if state.holder_count > 1 else ""
        return f"held by {who} for {duration(oldest.elapsed_ms / 1000)}{others}"
    if state.cooldown_left_ms:
        return f"in cooldown for another {duration(state.cooldown_left_ms / 1000)}"
    ahead = _waiter_ahead(wanted, state, session)
    return f"queued behind {_identify(ahead)}" if ahead else ""


def wait_for_oneself(wanted: wire.AcquireRequest, own: list[Claim], state: wire.NameState, session: int) -> str:
    """Returns a cause if the session's own claims alone keep this one out. The state may be empty."""
    if not own or wanted.mode == wire.CLAIM_MODE_PERMITS:  # Tasks that share a semaphore take turns.
        return ""
    holders = [wire.ClaimState(mode=claim.kind[0], permits=len(claim.permit_numbers)) for claim in own]
    ours = wire.NameState(holders=holders, holder_count=len(own), capacity=state.capacity)
    held = f"held by this same program for {duration(now() - min(claim.granted_at for claim in own))}"
    if _is_taken(wanted, ours):
        return held
    # A reader that takes its lock again waits behind a writer, which waits for the reader.
    ahead = _waiter_ahead(wanted, state, session)
    if ahead and _is_taken(ahead, ours):
        return f"queued behind {_identify(ahead)}, which waits because the name is {held}"
    return ""


def _is_taken(wanted: wire.AcquireRequest | wire.ClaimState, state: wire.NameState) -> bool:
    if not state.holders:
        return False
    if wanted.mode == wire.CLAIM_MODE_SHARED:
        return state.holders[0].mode != wire.CLAIM_MODE_SHARED
    # A state lists only the first holders, so the permits of many can't be counted.
    if wanted.mode != wire.CLAIM_MODE_PERMITS or state.holder_count > len(state.holders):
        return True
    return wanted.permits + sum(holder.permits for holder in state.holders) > (state.capacity or wanted.capacity)


def _waiter_ahead(wanted: wire.AcquireRequest, state: wire.NameState, session: int) -> wire.ClaimState | None:
    """Returns the first waiter, unless that is the claim itself."""

    def shape(claim: wire.AcquireRequest | wire.ClaimState) -> object:
        return set(claim.names), claim.mode == wire.CLAIM_MODE_SHARED, claim.permits

    first = next(iter(state.waiters), None)
    return None if first and first.session_id == session and shape(first) == shape(wanted) else first


def _suspension(state: wire.NameState) -> str:
    sessions = [each.session_id for each in state.interventions if each.kind == wire.INTERVENTION_KIND_SUSPEND]
    who = f" by session {sessions[-1]}" if sessions else ""
    left = f" for another {duration(state.suspension.left_ms / 1000)}" if state.suspension.left_ms else ""
    return f"suspended{who}{left}: {state.suspension.note}".removesuffix(": ")


def _identify(claim: wire.ClaimState) -> str:
    return f"{claim.session_label or claim.label or 'a client'} (session {claim.session_id})"
