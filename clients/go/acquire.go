package lockkeeper

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockkeeper/internal/wire"
)

// Lock waits in the name's queue until the lock is granted or ctx ends. After an error, nothing is held or queued. The
// context limits only the wait. Without [Reentrant], a caller that already holds the lock waits for itself.
func (k *Keeper) Lock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	return k.hold(ctx, &wire.AcquireRequest{Names: []string{name}}, terms{}, options)
}

// TryLock is like [Keeper.Lock], but returns [ErrLocked] instead of waiting.
func (k *Keeper) TryLock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	return k.hold(ctx, &wire.AcquireRequest{Names: []string{name}, IfAvailable: true}, terms{}, options)
}

// TryLockAny locks up to count of the names, each with its own Lock. It takes the first that are free, and returns
// fewer, or none, if too few are. It accepts up to 128 names, and never queues or overtakes a waiter. After an error,
// no lock is held.
func (k *Keeper) TryLockAny(ctx context.Context, names []string, count int, options ...Option) ([]*Lock, error) {
	const namesMax = 128
	if min(len(names), count) < 1 || max(len(names), count) > namesMax {
		return nil, invalid("the count is %d, with %d names; give from 1 to %d of both", count, len(names), namesMax)
	}
	var each wire.AcquireRequest
	var t terms
	if err := t.apply(&each, options); err != nil {
		return nil, err
	}
	if each.Reentrant || each.Priority > 0 {
		return nil, invalid("TryLockAny takes only names that are free; leave out Reentrant and Priority")
	}
	if each.Mode != wire.ClaimMode_CLAIM_MODE_UNSPECIFIED || len(each.Names) > 0 || each.MinHoldMs > 0 {
		return nil, invalid("TryLockAny takes exclusive locks of one name each; leave out Shared, Also and MinHold")
	}
	ctx, cancel := k.limit(ctx)
	defer cancel()
	wanted := &wire.AcquireAnyRequest{Names: slices.Clone(names), Count: uint32(count), Label: each.Label, Owner: each.Owner, LockDelayMs: each.LockDelayMs}
	got := k.perform(ctx, &wire.NumberedRequest{Operation: &wire.NumberedRequest_AcquireAny{AcquireAny: wanted}}, t)
	return got.locks, got.err
}

func (k *Keeper) hold(ctx context.Context, claim *wire.AcquireRequest, t terms, options []Option) (*Lock, error) {
	if err := t.apply(claim, options); err != nil {
		return nil, err
	}
	if claim.IfAvailable {
		limited, cancel := k.limit(ctx)
		defer cancel()
		ctx = limited
	}
	got := k.acquire(ctx, claim, t)
	if errors.Is(got.err, Code("TIMEOUT")) {
		return nil, failure(NotDone, "%q is %w", claim.Names, ErrLocked)
	}
	return got.lock, got.err
}

func (k *Keeper) acquire(ctx context.Context, claim *wire.AcquireRequest, t terms) result {
	return k.perform(ctx, &wire.NumberedRequest{Operation: &wire.NumberedRequest_Acquire{Acquire: claim}}, t)
}

// perform sends a request and waits for the result. It withdraws the request if ctx ends first.
func (k *Keeper) perform(ctx context.Context, message *wire.NumberedRequest, t terms) result {
	if ctx.Err() != nil {
		return result{err: ended(ctx)}
	}
	k.mu.Lock()
	if err := k.current.awaitQueued(ctx, message, t); err != nil {
		k.mu.Unlock()
		return result{err: err}
	}
	s, err := k.session()
	if err != nil {
		k.mu.Unlock()
		return result{err: err}
	}
	r := s.submit(message)
	r.values, r.terms = ctx, t
	k.mu.Unlock()

	var got result
	select {
	case got = <-r.done:
	case <-ctx.Done():
		s.locked(func() { s.withdraw(r, s.gaveUp(ctx)) })
		got = <-r.done
	}
	got.session = s
	return got
}

func (k *Keeper) change(ctx context.Context, message *wire.NumberedRequest) error {
	if ctx.Err() != nil {
		return ended(ctx)
	}
	ctx, cancel := k.limit(ctx)
	defer cancel()
	err := k.perform(ctx, message, terms{}).err
	// Only a refusal proves that the request had no effect.
	if err == nil || (codeOf(err) != "" && !errors.Is(err, ctx.Err())) {
		return err
	}
	return &Error{Outcome: Unknown, Err: err}
}

// limit adds the timeout for calls that do not wait in a queue.
func (k *Keeper) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, k.config.ConnectTimeout, errNoReply)
}

var errNoReply = fmt.Errorf("%w", ErrUnavailable)

// gaveUp returns the error for a call whose context has ended, distinguishing an outage from a busy lock.
func (s *session) gaveUp(ctx context.Context) error {
	if s.needsNode() || s.link.isRefusing {
		return failure(NotDone, "%w: %w", s.outage(), ctx.Err())
	}
	return ended(ctx)
}
