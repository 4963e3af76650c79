package lockkeeper

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockkeeper/internal/wire"
)

// Option changes how a lock, permits, a leadership or a membership is acquired.
type Option func(*wire.AcquireRequest) error

// Shared lets other shared holders have the lock at the same time, as readers do.
func Shared() Option {
	return func(claim *wire.AcquireRequest) error {
		if claim.Mode != wire.ClaimMode_CLAIM_MODE_UNSPECIFIED && claim.Mode != wire.ClaimMode_CLAIM_MODE_SHARED {
			return invalid("only a lock can be shared")
		}
		claim.Mode = wire.ClaimMode_CLAIM_MODE_SHARED
		return nil
	}
}

// Also adds names to a lock. All are granted at once or none is, so such locks can't deadlock each other.
func Also(names ...string) Option {
	return func(claim *wire.AcquireRequest) error {
		const namesMax = 64
		claim.Names = append(claim.Names, names...)
		slices.Sort(claim.Names)
		if claim.Names = slices.Compact(claim.Names); len(claim.Names) > namesMax {
			return invalid("the lock has %d names; give at most %d", len(claim.Names), namesMax)
		}
		return nil
	}
}

// LockDelay keeps everybody out for this long if the holder is lost, so that its work in progress can end.
func LockDelay(d time.Duration) Option {
	return func(claim *wire.AcquireRequest) error {
		claim.LockDelayMs = milliseconds(d)
		return checkDuration("the lock delay", d, 0, keptMax)
	}
}

// MinHold keeps everybody out until this long after the grant, even if the lock is released earlier. So a short
// cron job does not run again on a host whose clock is late.
func MinHold(d time.Duration) Option {
	return func(claim *wire.AcquireRequest) error {
		claim.MinHoldMs = milliseconds(d)
		return checkDuration("the minimum hold", d, 0, keptMax)
	}
}

// Label shows operators what the name is needed for.
func Label(text string) Option {
	return func(claim *wire.AcquireRequest) error {
		claim.Label = text
		return nil
	}
}

// Lock waits in the queue of the name until it is granted, or ctx ends. After an error, nothing is held
// and nothing waits. The context limits only the wait. Locks are not reentrant.
func (k *Keeper) Lock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	return k.hold(ctx, &wire.AcquireRequest{Names: []string{name}}, options)
}

// TryLock is like [Keeper.Lock], but returns [ErrLocked] instead of waiting.
func (k *Keeper) TryLock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	return k.hold(ctx, &wire.AcquireRequest{Names: []string{name}, IfAvailable: true}, options)
}

// TryLockAny locks the first count of up to 128 names that are free now, each with a Lock of its own. It returns
// fewer, or none, if fewer are free. It never waits in a queue, and passes no waiter. After an error, none is held.
func (k *Keeper) TryLockAny(ctx context.Context, names []string, count int, options ...Option) ([]*Lock, error) {
	const namesMax = 128
	if min(len(names), count) < 1 || max(len(names), count) > namesMax {
		return nil, invalid("the count is %d, with %d names; give from 1 to %d of both", count, len(names), namesMax)
	}
	var each wire.AcquireRequest
	for _, apply := range options {
		if err := apply(&each); err != nil {
			return nil, err
		}
	}
	if each.Mode != wire.ClaimMode_CLAIM_MODE_UNSPECIFIED || len(each.Names) > 0 || each.MinHoldMs > 0 {
		return nil, invalid("TryLockAny takes exclusive locks of one name each; leave out Shared, Also and MinHold")
	}
	ctx, cancel := k.limit(ctx)
	defer cancel()
	wanted := &wire.AcquireAnyRequest{Names: slices.Clone(names), Count: uint32(count), Label: each.Label, LockDelayMs: each.LockDelayMs}
	got := k.perform(ctx, &wire.NumberedRequest{Operation: &wire.NumberedRequest_AcquireAny{AcquireAny: wanted}})
	return got.locks, got.err
}

func (k *Keeper) hold(ctx context.Context, claim *wire.AcquireRequest, options []Option) (*Lock, error) {
	for _, apply := range options {
		if err := apply(claim); err != nil {
			return nil, err
		}
	}
	if claim.IfAvailable {
		limited, cancel := k.limit(ctx)
		defer cancel()
		ctx = limited
	}
	got := k.acquire(ctx, claim)
	if errors.Is(got.err, Code("TIMEOUT")) {
		return nil, failure(NotDone, "%q is %w", claim.Names, ErrLocked)
	}
	return got.lock, got.err
}

func (k *Keeper) acquire(ctx context.Context, claim *wire.AcquireRequest) result {
	return k.perform(ctx, &wire.NumberedRequest{Operation: &wire.NumberedRequest_Acquire{Acquire: claim}})
}

// perform withdraws the request if ctx ends before its reply.
func (k *Keeper) perform(ctx context.Context, message *wire.NumberedRequest) result {
	if ctx.Err() != nil {
		return result{err: ended(ctx)}
	}
	k.mu.Lock()
	if err := k.current.awaitQueued(ctx, message); err != nil {
		k.mu.Unlock()
		return result{err: err}
	}
	s, err := k.session()
	if err != nil {
		k.mu.Unlock()
		return result{err: err}
	}
	r := s.submit(message)
	r.values = ctx
	k.mu.Unlock()

	select {
	case got := <-r.done:
		return got
	case <-ctx.Done():
		k.mu.Lock()
		defer k.mu.Unlock()
		s.withdraw(r, s.gaveUp(ctx))
		return <-r.done // If the grant came first, the caller gets it.
	}
}

// limit bounds a call that waits in no queue.
func (k *Keeper) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, k.config.ConnectTimeout, errNoReply)
}

var errNoReply = fmt.Errorf("%w", ErrUnavailable)

// gaveUp is the error of a call whose context has ended. It tells an outage from a busy lock.
func (s *session) gaveUp(ctx context.Context) error {
	if s.needsNode() || s.link.isRefusing {
		return failure(NotDone, "%w: %w", s.outage(), ctx.Err())
	}
	return ended(ctx)
}
