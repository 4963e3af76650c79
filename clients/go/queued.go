package lockkeeper

import (
	"context"
	"errors"
	"slices"

	"lockkeeper/internal/wire"
)

// queuedMax limits the queued releases, so that they can't use up the session's slots.
const queuedMax = 1024

// ReleaseNoWait is like [Lock.Release], but returns once the release is queued. The keeper repeats the release until it
// is answered, and [Keeper.Close] finishes it. While 1,024 releases are queued, it waits as Release does.
//
// It reports only a loss that is already known. If the reply shows that the lock was taken by force, the state becomes
// [Lost] later. To keep [Keeper.WithLock] from waiting for its release, defer this call at the start of the work.
func (l *Lock) ReleaseNoWait() error {
	s := l.session
	s.mu.Lock()
	if l.isLive() && len(s.queued) < queuedMax {
		l.release(&wire.ReleaseRequest{}).queued = l.handle
		s.queued[l.handle] = make(chan struct{})
	}
	s.mu.Unlock()
	return l.Release()
}

func (s *session) dequeue(l *handle, err error) {
	l.correctIfLost(err)
	close(s.queued[l])
	delete(s.queued, l)
}

// awaitQueued waits for the releases that message must not overtake, or until ctx ends. It unlocks mu meanwhile.
func (s *session) awaitQueued(ctx context.Context, message *wire.NumberedRequest, t terms) error {
	if s == nil || s.ctx.Err() != nil {
		return nil
	}
	ahead := s.overdueAhead(message)
	for lock, answered := range s.queued {
		if mustFollow(message, lock) {
			ahead = append(ahead, answered)
		}
	}
	if len(ahead) == 0 {
		return nil
	}
	standIn := &request{terms: t, claim: message.GetAcquire(), since: now(), isPostponed: true, refusal: errReleaseAhead}
	s.heldBack[standIn] = struct{}{}
	defer func() {
		standIn.isResolved = true
		delete(s.heldBack, standIn)
	}()
	// Check again after waiting, because another hold may have become overdue.
	for ; len(ahead) > 0 && s.ctx.Err() == nil && s.keeper.ctx.Err() == nil; ahead = s.overdueAhead(message) {
		for _, answered := range ahead {
			s.mu.Unlock()
			select {
			case <-answered:
			case <-ctx.Done():
			case <-s.ctx.Done():
			case <-s.keeper.ctx.Done():
			}
			s.mu.Lock()
			if ctx.Err() != nil {
				return s.gaveUp(ctx)
			}
		}
	}
	return nil
}

var errReleaseAhead = errors.New("it has not accepted an earlier release of this program")

// overdueAhead returns a channel for each overdue hold of the acquire's owner. The acquire waits for them, so that it
// neither reenters a lost claim nor deadlocks with it.
func (s *session) overdueAhead(message *wire.NumberedRequest) (ahead []chan struct{}) {
	if owner := message.GetAcquire().GetOwner(); owner != "" {
		for h := range s.overdueHolds[owner] {
			ahead = append(ahead, h.freed)
		}
	}
	return ahead
}

// mustFollow reports whether message must wait for a queued release, which it could overtake if the release is retried.
// Most acquires need not, because they would just wait in the name's queue.
func mustFollow(message *wire.NumberedRequest, released *handle) bool {
	names := message.GetAcquireAny().GetNames()
	if wanted := message.GetAcquire(); wanted != nil {
		if wanted.Owner != "" && wanted.Owner == released.owner { // The acquire could be refused with DEADLOCK.
			return true
		}
		isAlike := wanted.Mode == released.claim.GetMode() && wanted.Capacity == released.claim.GetCapacity()
		if isAlike && wanted.Owner == "" && !wanted.IfAvailable && wanted.Mode != wire.ClaimMode_CLAIM_MODE_MEMBER {
			return false
		}
		names = wanted.Names
	}
	return message.GetResize() != nil || slices.ContainsFunc(released.names, func(name string) bool { return slices.Contains(names, name) })
}
