package lockkeeper

import (
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"lockkeeper/internal/wire"
)

// hold is the state that all handles of one token share. It exists only for a claim with an owner or a maximum hold,
// and lasts until the last release is answered. session.mu guards it.
type hold struct {
	token     uint64
	names     []string
	owner     string
	lockDelay time.Duration
	limited   []*handle
	// unanswered counts the pending requests that reenter or release the claim.
	unanswered int
	// overdue is the loss error, set once a maximum hold is exceeded. owed then counts the releases left to send, and
	// freed is closed when all are answered.
	overdue error
	owed    int
	freed   chan struct{}
	// keptUntil is set if the cluster has refused a release with a cooldown. The client then keeps others out by
	// holding the claim until this time.
	keptUntil time.Duration
}

// ReportProgress restarts the timer of [MaxHold], if there is one, so that work keeps its lock for as long as it makes
// progress. It returns what [Lock.Err] returns.
func (l *Lock) ReportProgress() error {
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	if !l.isLive() {
		return l.cause
	}
	if l.hold != nil {
		for _, each := range l.hold.limited {
			each.progressAt = now()
		}
	}
	return nil
}

func (s *session) holdOf(l *handle) *hold {
	if s.holds[l.token] == nil {
		s.holds[l.token] = &hold{token: l.token, names: l.names, owner: l.owner, lockDelay: l.lockDelay}
	}
	return s.holds[l.token]
}

// isReenteredBy reports whether the cluster may answer wanted with the token of this hold.
func (h *hold) isReenteredBy(wanted *wire.AcquireRequest) bool {
	return wanted.GetReentrant() && wanted.Owner == h.owner &&
		!slices.ContainsFunc(wanted.Names, func(name string) bool { return !slices.Contains(h.names, name) })
}

// checkLimits ends the holds that have exceeded their maximum, and returns the time until the next one will.
func (s *session) checkLimits() time.Duration {
	next := time.Duration(math.MaxInt64)
	for _, h := range s.holds {
		next = min(next, s.checkLimit(h))
		s.advance(h)
	}
	return next
}

// checkLimit ends the hold if one of its handles has exceeded its maximum hold. Otherwise it returns the time left.
func (s *session) checkLimit(h *hold) time.Duration {
	left := time.Duration(math.MaxInt64)
	for _, l := range h.limited {
		if left = min(left, l.progressAt+l.maxHold-now()); left <= 0 {
			reason := fmt.Errorf("%w of %v", ErrMaxHold, l.maxHold)
			s.keeper.reports.add(slog.LevelWarn, fmt.Sprintf("%s was lost: %v", quoted(h.names), reason))
			s.endOverdue(h, reason)
			return math.MaxInt64
		}
	}
	return left
}

// endOverdue marks all handles of the hold as lost, withdraws its pending reentrant acquires, and frees the claim.
func (s *session) endOverdue(h *hold, reason error) {
	h.overdue, h.freed = lossOf(h.names, h.token, reason), make(chan struct{})
	s.overdueHolds.add(h.owner, h)
	h.limited = nil
	for l := range s.handlesOf(h.token) {
		l.lose(reason)
		h.owed++
	}
	for _, name := range h.names {
		for r := range s.slots.reentrant[entry{h.owner, name}] {
			if r.hold == nil && h.isReenteredBy(r.claim) {
				h.await(r)
				s.withdraw(r, h.overdue)
			}
		}
	}
	s.advance(h)
}

func (h *hold) await(r *request) {
	r.hold = h
	h.unanswered++
}

// advance sends an overdue hold's releases, or forgets a hold that has ended. It does nothing while the hold has
// pending requests, because the cooldown must come with the claim's last release.
func (s *session) advance(h *hold) {
	switch {
	case h.unanswered > 0 || now() < h.keptUntil:
	case h.owed > 0:
		cooldown := milliseconds(s.cooldownOf(h))
		if h.keptUntil != 0 {
			cooldown = 0
		}
		for ; h.owed > 0; h.owed-- {
			h.await(s.submit(releaseOf(&wire.ReleaseRequest{Token: h.token, CooldownMs: cooldown})))
		}
	case s.locks[h.token] == nil:
		delete(s.holds, h.token)
		if s.overdueHolds.remove(h.owner, h) {
			close(h.freed)
		}
	}
}

func (s *session) cooldownOf(h *hold) time.Duration {
	return min(s.lease.margin()+h.lockDelay, keptMax)
}

// answered handles the reply to one of the hold's requests. If the cooldown was refused, the release must be sent
// again.
func (s *session) answered(h *hold, r *request, refusal error) {
	h.unanswered--
	isStillHeld := refusal != nil && codeOf(refusal) != "NOT_HELD"
	if isStillHeld && h.overdue != nil && r.message.GetRelease().GetCooldownMs() > 0 {
		h.owed++
		h.keptUntil = now() + s.cooldownOf(h)
	}
	s.advance(h)
}
