package lockkeeper

import (
	"cmp"
	"context"
	"fmt"

	"lockkeeper/internal/wire"
)

// settlement is the fingerprint of the names under which "lockkeeper settle" stores what an operator has found out.
const settlement = "(settlement)"

// settled returns what stands in place of an unknown outcome, or else its marker.
func (t *turn) settled(ctx context.Context) *wire.StoredResult {
	return cmp.Or(t.lookUp(ctx, t.key+"#settled", settlement), &wire.StoredResult{Data: markerUnknown})
}

func (t *turn) mayRerun(ctx context.Context, marker *wire.StoredResult) bool {
	return t.lookUp(ctx, fmt.Sprint(t.key, "#not-done-", marker.Token), settlement) != nil
}

// lookUp needs no permission to read. After a failure it finds nothing, so the outcome stays unknown.
func (t *turn) lookUp(ctx context.Context, name, fingerprint string) *wire.StoredResult {
	ctx, cancel := t.keeper.limit(ctx)
	defer cancel()
	got := t.keeper.acquire(ctx, &wire.AcquireRequest{Names: []string{name}, Mode: wire.ClaimMode_CLAIM_MODE_ONCE, Fingerprint: fingerprint, IfAvailable: true}, terms{})
	if got.lock != nil {
		got.lock.Release()
	}
	return got.stored
}

// leaveMark ends a rerun. The cooldown outlasts the key's marker, and unlike a second marker it can be settled again.
func (t *turn) leaveMark() {
	t.keeper.mu.Lock()
	defer t.keeper.mu.Unlock()
	if mark := t.running; !mark.session.isOver() && mark.final == "" {
		mark.release(&wire.ReleaseRequest{CooldownMs: milliseconds(t.TTL)})
	}
}
