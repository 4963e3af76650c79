package lockkeeper

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"lockkeeper/internal/wire"
)

type grant struct {
	names   []string
	token   uint64
	permits []uint32
}

// handle is the session's side of a [Lock]. Its methods require session.mu.
type handle struct {
	grant
	session        *session
	claim          *wire.AcquireRequest // nil for a lock from TryLockAny
	owner          string
	lockDelay      time.Duration
	grantedAt      time.Duration
	ctx            context.Context
	cancel         context.CancelCauseFunc
	requested      chan struct{}
	isWorking      atomic.Bool // true while a work function runs under this lock
	hasLentContext atomic.Bool

	// session.mu guards the fields below.
	hold           *hold
	older, newer   *handle // the neighbouring handles of a reentrant lock
	maxHold        time.Duration
	progressAt     time.Duration
	final          State
	cause          error
	hasBegun       bool // true once a work function has been called
	releaseRequest *wire.ClaimNotice
}

func (s *session) newHandle(r *request, g grant) *handle {
	wanted, at := r.message.GetAcquireAny(), now()
	l := &handle{
		grant: g, session: s, claim: r.claim, older: s.locks[g.token],
		owner:     cmp.Or(r.claim.GetOwner(), wanted.GetOwner()),
		lockDelay: time.Duration(cmp.Or(r.claim.GetLockDelayMs(), wanted.GetLockDelayMs())) * time.Millisecond,
		grantedAt: at, progressAt: at, maxHold: r.maxHold,
		requested: make(chan struct{}),
	}
	l.ctx, l.cancel = context.WithCancelCause(context.WithValue(context.WithoutCancel(r.values), underKey{}, &under{lock: l}))
	if s.locks[l.token] = l; l.older != nil {
		l.older.newer = l
	}
	if l.owner != "" || l.maxHold > 0 {
		l.hold = s.holdOf(l)
	}
	if l.maxHold > 0 {
		l.hold.limited = append(l.hold.limited, l)
	}
	if l.maxHold > 0 && l.maxHold < s.tickInterval() {
		s.checkTime.notify()
	}
	return l
}

// isLive reports whether the lock is still held. It checks the clock itself, because a timer may be late.
func (l *handle) isLive() bool { return l.hasName() && l.final == "" }

// hasName reports whether the handle still holds its names, which it keeps after Close until the program releases it.
func (l *handle) hasName() bool {
	if l.session.isOver() || (l.final != "" && !l.isKept()) {
		return false
	}
	if l.hold != nil {
		l.session.checkLimit(l.hold)
	}
	return l.final == "" || l.isKept()
}

var errReleased = notDone(ErrReleased)

func (l *handle) release(effects *wire.ReleaseRequest) *request {
	l.end(Released, errReleased)
	effects.Token = l.token
	r := l.session.submit(releaseOf(effects))
	if l.hold != nil {
		l.hold.await(r)
	}
	return r
}

func (l *handle) correctIfLost(releaseErr error) {
	if errors.Is(releaseErr, Code("NOT_HELD")) {
		l.final, l.cause = Lost, failure(NotDone, "%w: %w", releaseErr, ErrLost)
	}
}

func (l *handle) lose(reason error) {
	l.end(Lost, lossOf(l.names, l.token, reason))
	if l.isWorking.Load() {
		l.reportIfStillWorking(reason)
	}
}

func lossOf(names []string, token uint64, reason error) error {
	return failure(NotDone, "%w: %q with token %d: %w", ErrLost, names, token, reason)
}

func (l *handle) end(state State, cause error) {
	if l.isKept() {
		delete(l.session.closing.kept, l)
		delete(l.session.closing.working, l)
	} else if l.final != "" {
		return
	}
	if l.final == "" || state == Lost {
		l.final, l.cause = state, cause
		l.cancel(cause)
	}
	if l.maxHold > 0 {
		l.hold.limited = slices.DeleteFunc(l.hold.limited, func(each *handle) bool { return each == l })
	}
	if l.older != nil {
		l.older.newer = l.newer
	}
	switch locks := l.session.locks; {
	case l.newer != nil:
		l.newer.older = l.older
	case l.older != nil:
		locks[l.token] = l.older
	default:
		delete(locks, l.token)
	}
}
