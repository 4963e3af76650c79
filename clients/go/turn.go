package lockkeeper

import (
	"cmp"
	"context"
	"time"

	"lockkeeper/internal/wire"
)

// storeTimeout is how long a caller waits for its result to be stored. The keeper keeps trying after that.
const storeTimeout = time.Minute

// turn is one caller's claim on a key of [Once], or on a scheduled run. The cluster identifies it by the random number
// in run.
type turn struct {
	OnceOptions
	keeper  *Keeper
	key     string
	run     uint64
	session *session // the session of the last acquire
	lock    *Lock

	// Only schedules set the fields below.
	offered   *wire.AcquireRequest
	hasFailed *bool
	loss      error // why the lock ends while its work still runs
}

// take waits until the work may begin, or the reply has a stored result or a report.
func (t *turn) take(ctx context.Context) (*wire.AcquireResponse, error) {
	if err := cmp.Or(
		checkDuration("the TTL of the result", t.TTL, time.Millisecond, keptMax),
		checkDuration("the lock delay", t.LockDelay, 0, keptMax),
		checkMaxHold(t.MaxHold),
	); err != nil {
		return nil, err
	}
	got := t.acquire(ctx)
	if got.lock == nil { // Leave t unchanged: a goroutine that withdraws the request may be reading it.
		return got.reply, got.err
	}
	t.lock = got.lock
	err := t.lock.begin(ctx)
	if err != nil {
		t.fail(ctx, false)
	}
	return got.reply, err
}

// acquire requests the key. If that fails for non-repeatable work, the cluster may still have marked the work as begun,
// so acquire records that nothing was done.
func (t *turn) acquire(ctx context.Context) result {
	claim := cmp.Or(t.offered, &wire.AcquireRequest{
		Names: []string{t.key}, Mode: wire.ClaimMode_CLAIM_MODE_WORK, Fingerprint: t.Fingerprint, LockDelayMs: milliseconds(t.LockDelay),
		Run: &t.run, TtlMs: new(milliseconds(t.TTL)), Repeatable: &t.Repeatable,
	})
	for failures, isReserved := 0, false; ; {
		got := t.keeper.acquire(ctx, claim, terms{maxHold: t.MaxHold})
		t.session = cmp.Or(got.session, t.session)
		switch code := codeOf(got.err); {
		case got.reply.GetAskAgain():
			isReserved = true
		// Ask again: the first reply was lost, and the result that it carried has expired since.
		case code == "STALE_REQUEST":
			sleep(ctx, backoff(failures))
			failures++
		default:
			if got.err != nil && !t.Repeatable && t.session != nil && (isReserved || code == "") {
				t.record(nil)
			}
			return got
		}
	}
}

// failWith ends the turn after the work has returned err, and returns the error for the caller.
func (t *turn) failWith(ctx context.Context, err error) *Error {
	if hasDoneNothing(err) {
		t.fail(ctx, false)
		return &Error{Outcome: NotDone, Err: err, fromOnce: true}
	}
	isUnknown := mayHaveTakenEffect(err) || !t.Repeatable
	t.fail(ctx, isUnknown)
	return &Error{Outcome: Unknown, Err: err, fromWork: !isUnknown, fromOnce: true}
}

func hasDoneNothing(err error) bool { return !mayHaveTakenEffect(err) && declaresNothingDone(err) }

// fail ends the turn without a result. The next caller may run the work, unless isUnknown is set.
func (t *turn) fail(ctx context.Context, isUnknown bool) {
	switch {
	case isUnknown:
		t.finish(ctx, new(markerUnknown), storeTimeout)
	case t.Repeatable:
		t.lock.Release()
	default:
		t.finish(ctx, nil, t.keeper.config.ConnectTimeout)
	}
}

// finish records the outcome, and reports whether that succeeded within limit. Cancelling ctx ends the wait only once
// the session is lost.
func (t *turn) finish(ctx context.Context, data *string, limit time.Duration) bool {
	var cancelled <-chan struct{}
	for recorded, lost, timeout := t.record(data), t.session.ctx.Done(), time.After(limit); ; {
		select {
		case isRecorded := <-recorded:
			return isRecorded
		case <-lost:
			lost, cancelled = nil, ctx.Done()
		case <-cancelled:
			return false
		case <-timeout:
			return false
		}
	}
}

// record sends the result, which frees the key. A nil result means that the work has done nothing.
func (t *turn) record(data *string) <-chan bool {
	k, recorded := t.keeper, make(chan bool, 1)
	k.mu.Lock()
	defer k.mu.Unlock()
	if t.session.id == 0 || (k.ctx.Err() != nil && k.current.isOver()) {
		recorded <- false
		return recorded
	}
	isHeld := t.lock != nil && t.lock.hasName()
	if isHeld && t.loss != nil {
		t.lock.lose(t.loss)
	} else if isHeld {
		t.lock.end(Released, errReleased)
	}
	first := t.submit(data)
	k.spawn(func() {
		isRecorded := false
		defer func() { recorded <- isRecorded }()
		if isRecorded = t.keepRecording(first, data); isHeld && !isRecorded {
			t.session.locked(func() { t.lock.release(&wire.ReleaseRequest{}) })
		}
	})
	return recorded
}

// keepRecording retries through outages, until the keeper is closed or the result would have expired.
func (t *turn) keepRecording(r *request, data *string) bool {
	until := now() + t.TTL + t.LockDelay
	for failures := 0; r != nil; failures++ {
		got := <-r.done
		if code := codeOf(got.err); got.err == nil || code == "UNSUPPORTED" || code == "INVALID" || now() > until {
			return got.isRecorded
		}
		if !sleep(t.keeper.ctx, backoff(failures)) {
			break
		}
		t.session.locked(func() { r = t.submit(data) })
	}
	return false
}

// submit sends the outcome. It requires keeper.mu, and returns nil if the keeper is closed and its session has ended.
func (t *turn) submit(data *string) *request {
	s := t.keeper.current
	if s.isOver() {
		if s, _ = t.keeper.session(); s == nil {
			return nil
		}
	}
	finish := &wire.FinishRequest{
		Key: t.key, Run: t.run, Result: data, NotDone: data == nil, TtlMs: milliseconds(t.TTL), Repeatable: t.Repeatable, Fingerprint: t.Fingerprint,
		Failed: t.hasFailed,
	}
	// Make the cluster wait until the old session has ended, because its acquire may still arrive.
	if s != t.session && t.lock == nil {
		finish.AfterSession = t.session.id
	}
	return s.submit(finishOf(finish))
}
