package lockkeeper

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockkeeper/internal/wire"
)

// obstacle says what keeps a claim of this session out of a name, or returns "" if nothing does.
func obstacle(wanted *wire.AcquireRequest, state *wire.NameState, session uint64) string {
	switch ahead := waiterAhead(wanted, state, session); {
	case state.Suspension != nil:
		return suspension(state)
	case isTaken(wanted, state):
		oldest := state.Holders[0]
		who, others := identify(oldest), ""
		if oldest.SessionId == session {
			who = "this same program"
		}
		if state.HolderCount > 1 {
			others = fmt.Sprintf(" and %d others", state.HolderCount-1)
		}
		return fmt.Sprintf("held by %s for %v%s", who, fromMs(oldest.ElapsedMs), others)
	case state.CooldownLeftMs > 0:
		return fmt.Sprintf("in cooldown for another %v", fromMs(state.CooldownLeftMs))
	case ahead != nil:
		return "queued behind " + identify(ahead)
	}
	return ""
}

// waitForOneself returns a cause if the session's own handles alone keep the claim out. The state may be nil.
func waitForOneself(wanted *wire.AcquireRequest, own []*handle, state *wire.NameState, session uint64) string {
	if len(own) == 0 || wanted.Mode == wire.ClaimMode_CLAIM_MODE_PERMITS { // Tasks that share a semaphore take turns.
		return ""
	}
	ours := &wire.NameState{HolderCount: uint32(len(own))}
	if state != nil {
		ours.Capacity = state.Capacity
	}
	since := now()
	for _, l := range own {
		ours.Holders = append(ours.Holders, &wire.ClaimState{Mode: l.claim.GetMode(), Permits: uint32(len(l.permits))})
		since = min(since, l.grantedAt)
	}
	held := fmt.Sprintf("held by this same program for %v", rounded(now()-since))
	if isTaken(wanted, ours) {
		return held
	}
	// A reader that takes its lock again waits behind a writer, which waits for the reader.
	ahead := waiterAhead(wanted, state, session)
	if ahead != nil && isTaken(&wire.AcquireRequest{Mode: ahead.Mode, Permits: ahead.Permits, Capacity: ahead.Capacity}, ours) {
		return fmt.Sprintf("queued behind %s, which waits because the name is %s", identify(ahead), held)
	}
	return ""
}

// isTaken reports whether the holders leave no room for the claim.
func isTaken(wanted *wire.AcquireRequest, state *wire.NameState) bool {
	switch {
	case len(state.Holders) == 0:
		return false
	case wanted.Mode == wire.ClaimMode_CLAIM_MODE_SHARED:
		return state.Holders[0].Mode != wire.ClaimMode_CLAIM_MODE_SHARED
	case wanted.Mode != wire.ClaimMode_CLAIM_MODE_PERMITS || int(state.HolderCount) > len(state.Holders):
		return true // A state lists only the first holders, so the permits of many can't be counted.
	}
	needed := wanted.Permits
	for _, holder := range state.Holders {
		needed += holder.Permits
	}
	return needed > cmp.Or(state.GetCapacity(), wanted.Capacity)
}

// waiterAhead returns the first waiter, unless that is the claim itself.
func waiterAhead(wanted *wire.AcquireRequest, state *wire.NameState, session uint64) *wire.ClaimState {
	if len(state.GetWaiters()) == 0 {
		return nil
	}
	first := state.Waiters[0]
	isAlike := (first.Mode == wire.ClaimMode_CLAIM_MODE_SHARED) == (wanted.Mode == wire.ClaimMode_CLAIM_MODE_SHARED) && first.Permits == wanted.Permits
	if first.SessionId == session && isAlike && slices.Equal(slices.Sorted(slices.Values(first.Names)), wanted.Names) {
		return nil
	}
	return first
}

func suspension(state *wire.NameState) string {
	text := "suspended"
	for _, each := range slices.Backward(state.Interventions) {
		if each.Kind == wire.InterventionKind_INTERVENTION_KIND_SUSPEND {
			text += fmt.Sprint(" by session ", each.SessionId)
			break
		}
	}
	if left := state.Suspension.LeftMs; left > 0 {
		text += fmt.Sprint(" for another ", fromMs(left))
	}
	return strings.TrimSuffix(text+": "+state.Suspension.Note, ": ")
}

func identify(claim *wire.ClaimState) string {
	return fmt.Sprintf("%s (session %d)", cmp.Or(claim.SessionLabel, claim.Label, "a client"), claim.SessionId)
}

func fromMs(ms uint64) time.Duration { return rounded(time.Duration(ms) * time.Millisecond) }
