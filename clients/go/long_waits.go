package lockkeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"lockkeeper/internal/wire"
)

// longWaits reports why acquires have waited for more than a TTL. session.mu guards it.
type longWaits struct {
	byName    map[string]*longWait
	checkAt   time.Duration
	isReading bool
}

// longWait is the reporting state of one name. It exists while any acquire of that name has waited longer than a TTL.
type longWait struct {
	cadence
	isDenied bool
	// request is the waiter to report on: the oldest one, preferably not an election candidate.
	request *request
}

func (s *session) checkWaits() {
	waits := &s.longWaits
	if waits.isReading || now() < waits.checkAt {
		return
	}
	waits.checkAt = now() + min(s.config.TTL/10, time.Second)
	before, due := waits.byName, map[string]*longWait{}
	waits.byName = map[string]*longWait{}
	for name, r := range s.oldestWaits() {
		wait := cmp.Or(before[name], &longWait{})
		wait.request, waits.byName[name] = r, wait
		if wait.isDue(s.config.TTL) {
			due[name] = wait
		}
	}
	if len(due) > 0 {
		waits.isReading = true
		s.keeper.spawn(func() { s.reportWaits(due) })
	}
}

func (s *session) oldestWaits() map[string]*request {
	oldest, longBefore := map[string]*request{}, now()-s.config.TTL
	consider := func(r *request) {
		if r.claim == nil || r.isResolved || r.since > longBefore || s.isWaitingOffer(r) {
			return
		}
		for _, name := range r.claim.Names {
			other := oldest[name]
			if other == nil || (other.isCandidate && !r.isCandidate) || (other.isCandidate == r.isCandidate && r.since < other.since) {
				oldest[name] = r
			}
		}
	}
	for _, r := range s.slots.pending {
		consider(r)
	}
	for r := range s.heldBack {
		consider(r)
	}
	return oldest
}

func (s *session) isRefused(r *request) bool {
	return r.refusal != nil && (r.isPostponed || now()-r.refusedAt < 2*s.tickInterval())
}

// isWaitingOffer reports whether r is a schedule's acquire that is merely waiting for its next run.
func (s *session) isWaitingOffer(r *request) bool { return r.claim.Schedule != nil && !s.isRefused(r) }

// reportWaits reads each name and logs why its acquire waits. After one read has failed, it skips the remaining reads.
func (s *session) reportWaits(due map[string]*longWait) {
	defer s.locked(func() { s.longWaits.isReading = false })
	var own map[string][]*handle
	s.locked(func() { own = s.handlesOn(due) })
	var outage error
	for name, wait := range due {
		r := wait.request
		older := slices.DeleteFunc(own[name], func(l *handle) bool { return l.grantedAt > r.since })
		if s.config.Logger == nil && len(older) == 0 {
			continue // Without a logger, only a wait for the program's own lock is reported.
		}
		var state *wire.NameState
		if !wait.isDenied && outage == nil {
			var err error
			if state, err = s.readName(name); errors.Is(err, ErrPermissionDenied) {
				wait.isDenied = true
			} else {
				outage = err
			}
		}
		s.locked(func() {
			if !r.isResolved && !s.isOver() {
				s.reportWait(name, wait, older, state, outage)
			}
		})
	}
}

func (s *session) handlesOn(names map[string]*longWait) map[string][]*handle {
	own := map[string][]*handle{}
	for token := range s.locks {
		var first *handle
		for first = range s.handlesOf(token) {
		}
		for _, name := range first.names {
			if names[name] != nil && first.claim.GetMode() != wire.ClaimMode_CLAIM_MODE_MEMBER {
				own[name] = append(own[name], first)
			}
		}
	}
	return own
}

func (s *session) readName(name string) (*wire.NameState, error) {
	var c *connection
	var session uint64
	var err error
	s.locked(func() {
		session = s.id
		if s.link != nil {
			c = s.link.connection
		} else {
			err = errors.New(s.route.describe())
		}
	})
	if err != nil {
		return nil, err
	}
	timeout := min(s.config.TTL/3, s.config.ConnectTimeout)
	ctx, cancel := context.WithTimeoutCause(s.ctx, timeout, fmt.Errorf("no reply within %v", rounded(timeout)))
	defer cancel()
	var response wire.GetNameResponse
	err = c.unary(ctx, "GetName", &wire.GetNameRequest{Name: name, SessionId: &session}, &response)
	return response.Name, err
}

// reportWait logs why an acquire waits. older has this session's handles that held the name before the wait. state is
// nil if it could not be read.
func (s *session) reportWait(name string, wait *longWait, older []*handle, state *wire.NameState, outage error) {
	r, reports := wait.request, &s.keeper.reports
	head := fmt.Sprintf("still waiting for %q after %v: ", name, rounded(now()-r.since))
	older = slices.DeleteFunc(older, func(l *handle) bool { return s.locks[l.token] == nil })
	isStandby := r.isCandidate && len(state.GetHolders()) > 0 && state.Holders[0].SessionId != s.id
	reason := state.GetWaitReason()
	// Do not warn about waiting for this program's own permits, which is normal.
	mayWaitForOwn := len(older) > 0 && r.claim.Mode != wire.ClaimMode_CLAIM_MODE_PERMITS
	switch {
	case s.isWaitingOffer(r):
	case mayWaitForOwn && reason == nil:
		oldest := slices.MinFunc(older, func(a, b *handle) int { return cmp.Compare(a.grantedAt, b.grantedAt) })
		reports.always(fmt.Sprintf("%sheld by this same program for %v", head, rounded(now()-oldest.grantedAt)))
	case mayWaitForOwn && reason.WaitsForOwnHold:
		reports.always(head + reason.Text)
	case isStandby:
	case r.isCandidate && s.id == 0: // Lead already reports its failures to connect.
	case s.isRefused(r):
		reports.add(slog.LevelWarn, fmt.Sprintf("%sthe cluster does not reply: %v", head, r.refusal))
	case wait.isDenied && r.isCandidate: // Probably another candidate leads, which is normal.
		reports.add(slog.LevelInfo, head+"this client may not read the name")
	case wait.isDenied:
		reports.add(slog.LevelWarn, head+"this client may not read the name")
	case state == nil:
		reports.add(slog.LevelWarn, fmt.Sprintf("%sthe cluster does not reply: %v", head, outage))
	case reason == nil:
		reports.add(slog.LevelWarn, head+"the node gives no reason")
	case reason.Name == name: // The claim's other names get their own reports.
		reports.add(slog.LevelWarn, head+reason.Text)
	}
}
