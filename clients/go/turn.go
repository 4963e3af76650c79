package lockkeeper

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"lockkeeper/internal/wire"
)

// storeTimeout is how long a caller waits for its result to be stored. The keeper goes on trying after that.
const storeTimeout = time.Minute

// turn is one caller's claim on a key of [Once].
type turn struct {
	OnceOptions
	keeper  *Keeper
	key     string
	lock    *Lock
	running *Lock // with Strict
	// rerunOf is the token of the key's marker, if an operator has let the work run again.
	rerunOf uint64
}

// take waits until the key is granted, or has a stored result.
func (t *turn) take(ctx context.Context) (*wire.StoredResult, error) {
	// The cluster would refuse the TTL only when the work has been done.
	if err := cmp.Or(
		checkDuration("the TTL of the result", t.TTL, time.Millisecond, keptMax),
		checkDuration("the lock delay", t.LockDelay, 0, keptMax),
		checkMaxHold(t.MaxHold),
	); err != nil {
		return nil, err
	}
	got := t.reserve(ctx)
	if got.stored.GetData() == markerUnknown {
		if !t.mayRerun(ctx, got.stored) {
			return t.settled(ctx), nil
		}
		t.rerunOf = got.stored.Token
		got = t.reserve(ctx)
	}
	if t.lock = got.lock; t.lock == nil {
		return got.stored, got.err
	}
	if t.Strict || t.rerunOf != 0 {
		got.err = t.markRunning(ctx)
	}
	// If the marker has expired meanwhile, another caller may have run the work.
	if errors.Is(got.err, ErrLocked) || (t.rerunOf != 0 && t.lookUp(ctx, t.key, t.Fingerprint).GetToken() != t.rerunOf) {
		t.fail(ctx, false)
		return t.settled(ctx), nil
	}
	if got.err == nil {
		got.err = t.lock.begin(ctx, t.running)
	}
	if got.err != nil {
		t.fail(ctx, false)
	}
	return nil, got.err
}

func (t *turn) reserve(ctx context.Context) result {
	// The data shows the node that this is work, and not a look-up.
	got := t.acquire(ctx, &wire.AcquireRequest{Data: "(running)", LockDelayMs: milliseconds(t.LockDelay)}, t.MaxHold)
	if errors.Is(got.err, ErrLimit) { // A result that is already stored needs no room.
		if plain := t.acquire(ctx, &wire.AcquireRequest{}, 0); plain.lock != nil {
			plain.lock.Release()
		} else {
			got = plain
		}
	}
	return got
}

func (t *turn) acquire(ctx context.Context, claim *wire.AcquireRequest, maxHold time.Duration) result {
	claim.Names, claim.Mode, claim.Fingerprint = []string{t.key}, wire.ClaimMode_CLAIM_MODE_ONCE, t.Fingerprint
	if t.rerunOf != 0 {
		claim.Names, claim.Fingerprint = []string{t.key + "#settled"}, settlement
	}
	for failures := 0; ; failures++ {
		// The request is stale if its reply, a stored result, was lost and has expired since.
		if got := t.keeper.acquire(ctx, claim, terms{maxHold: maxHold}); codeOf(got.err) != "STALE_REQUEST" {
			return got
		}
		if !sleep(ctx, backoff(failures)) {
			return result{err: ended(ctx)}
		}
	}
}

// markRunning holds a second lock during the work. A lost holder leaves it in cooldown, which shows the next
// one that the work was started. The key itself stays free, so the lost holder can still store its result.
func (t *turn) markRunning(ctx context.Context) (err error) {
	t.running, err = t.keeper.TryLock(ctx, t.key+"#running", LockDelay(t.TTL))
	if err == nil {
		t.keeper.mu.Lock()
		defer t.keeper.mu.Unlock()
		t.running.cooldownOnClose = t.TTL // A session that is closed leaves no lock delay.
	}
	return err
}

// unmark waits for the reply, because the process may exit or be frozen next.
func (t *turn) unmark() {
	if t.running != nil {
		t.running.Release()
	}
}

// failWith ends the turn of work that has returned err, and returns the error for its caller.
func (t *turn) failWith(ctx context.Context, err error) *Error {
	hasEffect := mayHaveTakenEffect(err)
	if !hasEffect && declaresNothingDone(err) {
		t.fail(ctx, false)
		return &Error{Outcome: NotDone, Err: err, fromOnce: true}
	}
	isUnknown := hasEffect || t.Strict
	t.fail(ctx, isUnknown)
	return &Error{Outcome: Unknown, Err: err, fromWork: !isUnknown, fromOnce: true}
}

// fail lets the next caller run the work, unless it may have taken effect.
func (t *turn) fail(ctx context.Context, isUnknown bool) {
	if isUnknown {
		t.finish(ctx, markerUnknown)
		return
	}
	t.unmark()
	t.lock.Release()
}

// finish reports whether data was stored in time. The context ends the wait only once the session is lost.
func (t *turn) finish(ctx context.Context, data string) bool {
	if t.rerunOf != 0 {
		if t.leaveMark(); data == markerUnknown {
			return t.lock.Release() == nil
		}
	}
	k, stored := t.keeper, make(chan bool, 1)
	k.mu.Lock()
	if k.ctx.Err() != nil {
		stored <- false
	} else {
		k.spawn(func() {
			isStored := false
			defer func() { stored <- isStored }()
			isStored = t.store(data)
			if isStored || k.ctx.Err() == nil { // Otherwise Close leaves the mark in cooldown.
				t.unmark()
			}
		})
	}
	k.mu.Unlock()
	var cancelled <-chan struct{}
	for lost, timeout := t.lock.session.ctx.Done(), time.After(storeTimeout); ; {
		select {
		case isStored := <-stored:
			return isStored
		case <-lost:
			lost, cancelled = nil, ctx.Done()
		case <-cancelled:
			return false
		case <-timeout:
			return false
		}
	}
}

// store keeps trying until the keeper is closed or the result would have expired. If the claim is lost,
// it queues again ahead of all callers, whom the lock delay keeps out meanwhile.
func (t *turn) store(data string) bool {
	ctx, cancel := context.WithTimeout(t.keeper.ctx, t.TTL+t.LockDelay)
	defer cancel()
	lock, tokens := t.lock, []uint64{}
	for failures := 0; ; failures++ {
		if lock == nil {
			got := t.acquire(ctx, &wire.AcquireRequest{Priority: 255, LockDelayMs: milliseconds(t.LockDelay)}, 0)
			if got.stored != nil || errors.Is(got.err, ErrConflict) {
				// The token is one of ours if only the reply to the release was lost.
				return slices.Contains(tokens, got.stored.GetToken())
			}
			lock = got.lock
		}
		if lock != nil {
			tokens = append(tokens, lock.token)
			err := t.releaseWith(lock, data)
			if err == nil {
				return true
			}
			if code := codeOf(err); code == "" || code == "NOT_HELD" {
				lock = nil
			}
		}
		if !sleep(ctx, backoff(failures)) {
			break
		}
	}
	if lock != nil {
		t.keeper.mu.Lock()
		defer t.keeper.mu.Unlock()
		lock.release(&wire.ReleaseRequest{})
	}
	return false
}

// releaseWith stores data. If the cluster has no room for it, the cluster stores a marker.
func (t *turn) releaseWith(lock *Lock, data string) error {
	var r *request
	lock.session.locked(func() {
		r = lock.release(&wire.ReleaseRequest{Result: data, ResultTtlMs: milliseconds(t.TTL)})
	})
	return (<-r.done).err
}
