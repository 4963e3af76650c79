package lockkeeper

import (
	"context"
	"errors"
	"slices"
	"time"

	"lockkeeper/internal/wire"
)

// State says whether a lock is still held.
type State string

const (
	// Held means that the session was renewed on time.
	Held State = "held"
	// Unsure means that renewals are late. The lock is still held, but do not start long work.
	Unsure State = "unsure"
	// Lost means that somebody else may hold the lock now, or soon. It is final.
	Lost State = "lost"
	// Released means that this program has released the lock, or has closed the keeper and should release it now.
	Released State = "released"
)

// Lock is a granted claim: a lock, permits, a leadership or a membership.
type Lock struct {
	grant
	*handle
	sentinel *sentinel // warns if the Lock is dropped; may be nil
}

// Names returns the names that are held, sorted.
func (l *Lock) Names() []string { return slices.Clone(l.names) }

// Token returns the fencing token, which is greater than every token granted before it. Send it with every write.
func (l *Lock) Token() uint64 { return l.token }

// PermitNumbers returns the numbers of the semaphore's permits that are held, counted from 0. No two holders share a
// number.
func (l *Lock) PermitNumbers() []uint32 { return slices.Clone(l.permits) }

// Context returns a context that is cancelled when the lock is lost or released, or the keeper is closed;
// [context.Cause] says why. This happens before anybody else is granted the lock, unless this process was stopped or an
// operator took the lock by force. It has the values of the acquiring context, but not its deadline.
func (l *Lock) Context() context.Context {
	l.hasLentContext.Store(true)
	return l.ctx
}

// State returns the lock's state. It checks the clock, so it is right even if this process has just been frozen.
func (l *Lock) State() State {
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	state := l.session.lease.state()
	if !l.isLive() {
		return l.final
	}
	return state
}

// Unsure returns a channel that is closed when renewals become late. Once the lock is [Held] again, a new call
// returns a new channel. A lock that is released or taken by force does not become unsure, so watch its context too.
func (l *Lock) Unsure() <-chan struct{} {
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	l.session.updateUnsure()
	return l.session.unsure
}

// ReleaseRequested returns a channel that is closed when somebody asks for the lock. The lock stays held.
func (l *Lock) ReleaseRequested() <-chan struct{} { return l.requested }

// ReleaseNote returns the note of the first request to release the lock, or "".
func (l *Lock) ReleaseNote() string {
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	return l.releaseRequest.GetNote()
}

// Err returns nil while the lock is [Held] or [Unsure], and afterwards the reason why it ended.
func (l *Lock) Err() error {
	l.State()
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	return l.cause
}

// Update replaces the value that others can read. If the lock is lost or released, it returns [Lock.Err].
func (l *Lock) Update(ctx context.Context, value string) error {
	if err := l.Err(); err != nil {
		return err
	}
	update := &wire.UpdateRequest{Token: l.token, Data: value}
	return l.session.keeper.change(ctx, &wire.NumberedRequest{Operation: &wire.NumberedRequest_Update{Update: update}})
}

// Release cancels the lock's context and releases the lock. It waits for the cluster for at most ConnectTimeout; the
// keeper keeps trying after that. It may be called more than once.
//
// The only error is [ErrLost]: the lock was lost earlier, so it may not have covered all of the work.
func (l *Lock) Release() error {
	if r := l.releaseIfHeld(); r != nil {
		select {
		case got := <-r.done:
			l.session.mu.Lock()
			l.correctIfLost(got.err)
			l.session.mu.Unlock()
		case <-time.After(l.session.config.ConnectTimeout):
		}
	}
	if cause := l.Err(); errors.Is(cause, ErrLost) {
		return &Error{Outcome: Unknown, Err: cause}
	}
	return nil
}

func (l *Lock) releaseIfHeld() *request {
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	if !l.hasName() {
		return nil
	}
	return l.release(&wire.ReleaseRequest{})
}

// bind returns a context for work, which ends when ctx or the lock does. Call the returned function after the work.
func (l *Lock) bind(ctx context.Context) (context.Context, func()) {
	bound, cancel := context.WithCancelCause(context.WithValue(ctx, underKey{}, &under{l.handle, locksOf(ctx)}))
	stop := context.AfterFunc(l.ctx, func() { cancel(context.Cause(l.ctx)) })
	return bound, func() {
		l.isWorking.Store(false)
		stop()
		cancel(errReleased)
	}
}

// under is a linked list of the locks that a context is bound to, innermost first.
type under struct {
	lock  *handle
	outer *under
}

type underKey struct{}

func locksOf(ctx context.Context) *under {
	locks, _ := ctx.Value(underKey{}).(*under)
	return locks
}

// withOnlyLosses returns a copy of ctx that is cancelled only when a lock that ctx is bound to is lost. It watches the
// locks directly, because ctx may already have ended for another cause. Call the returned function after the work.
func withOnlyLosses(ctx context.Context) (context.Context, func()) {
	detached, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	for each := locksOf(ctx); each != nil; each = each.outer {
		held := each.lock.ctx
		stop := context.AfterFunc(held, func() {
			if loss := context.Cause(held); errors.Is(loss, ErrLost) {
				select {
				case <-ctx.Done(): // This never fires if the program has detached ctx from the lock.
					cancel(loss)
				case <-detached.Done():
				}
			}
		})
		context.AfterFunc(detached, func() { stop() })
	}
	return detached, func() { cancel(errReleased) }
}
