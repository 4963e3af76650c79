package lockkeeper

import (
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"slices"
	"time"

	"lockkeeper/internal/wire"
)

const (
	closeWorkTimeout  = 2 * time.Second
	closeReplyTimeout = 2 * time.Second
	// closeReleasesMax is needed because a session may have more claims than slots.
	closeReleasesMax = 1024
	namesReportedMax = 5
)

// closing lasts from the first close until the session has ended, which may be long after that call has returned.
// session.mu guards it.
type closing struct {
	workEndsBy time.Duration
	// kept has the handles whose names stay held. The client has called work under those in working,
	// and inner has the bare handles that each such work has taken.
	kept, working map[*handle]struct{}
	inner         map[*handle][]*handle
	idle          []uint64      // has the tokens that are yet to be released
	progress      chan struct{} // is closed and replaced at each step
	isReported    bool
}

// close leaves the session open while work runs. The caller is itself inside of ownWork calls of work.
// If the cluster does not confirm the end in time, the session expires there.
func (s *session) close(ownWork int) (isOver bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isOver() && s.id != 0 {
		if s.closing == nil {
			s.beginClosing()
		}
		c := s.closing
		s.awaitClosing(c.workEndsBy, func() bool { return len(c.working) <= ownWork })
		s.awaitClosing(now()+closeReplyTimeout, func() bool { return len(c.kept) > 0 && s.isDrained() })
		if len(c.working) > ownWork {
			s.reportKept()
		}
		if len(c.kept) > 0 {
			return false
		}
	}
	s.finish(notDone(ErrClosed))
	return true
}

func (s *session) beginClosing() {
	closed := notDone(ErrClosed)
	s.checkLimits()
	c := &closing{
		workEndsBy: now() + closeWorkTimeout, progress: make(chan struct{}),
		kept: map[*handle]struct{}{}, working: map[*handle]struct{}{}, inner: map[*handle][]*handle{},
	}
	s.closing = c
	for token := range s.locks {
		for l := range s.handlesOf(token) {
			if l.hasBegun {
				c.working[l] = struct{}{}
			}
			if l.hasBegun || c.keepForOuterWork(l) {
				l.final, l.cause = Released, closed
				l.cancel(closed)
				c.kept[l] = struct{}{}
				continue
			}
			l.end(Released, closed)
			if run := l.claim.GetRun(); run != 0 { // A release would make the key of Once unknown.
				s.submit(finishOf(&wire.FinishRequest{Key: l.names[0], Run: run, NotDone: true}))
			} else {
				c.idle = append(c.idle, token)
			}
		}
	}
	if len(c.kept) == 0 { // The end of the session frees them all at once.
		c.idle = nil
	}
	for _, r := range s.slots.pending {
		if r.acquires() {
			s.withdraw(r, closed)
		}
	}
	s.closeIfDrained()
}

// outerKey finds the handle whose context, or that of whose work, a caller has passed on.
type outerKey struct{}

// keepForOuterWork reports whether a bare handle was taken by work that still runs.
func (c *closing) keepForOuterWork(l *handle) bool {
	for outer := l.outer; outer != nil && l.claim.GetRun() == 0; outer = outer.outer {
		if outer.session == l.session && outer.isWorking.Load() {
			c.inner[outer] = append(c.inner[outer], l)
			return true
		}
	}
	return false
}

// endWork releases the bare handles that a close has kept only for this work.
func (l *Lock) endWork() {
	s := l.session
	s.mu.Lock()
	defer s.mu.Unlock()
	l.isWorking.Store(false)
	c := s.closing
	if c == nil || s.isOver() {
		return
	}
	for _, each := range c.inner[l.handle] {
		if each.isKept() && !c.keepForOuterWork(each) {
			each.end(Released, errReleased)
			c.idle = append(c.idle, each.token)
		}
	}
	delete(c.inner, l.handle)
	s.closeIfDrained()
}

// isKept reports whether the keeper is closed, and holds the name only for the work under it.
func (l *handle) isKept() bool {
	if l.session.closing == nil {
		return false
	}
	_, isKept := l.session.closing.kept[l]
	return isKept
}

// awaitClosing unlocks mu meanwhile.
func (s *session) awaitClosing(deadline time.Duration, isReached func() bool) {
	for !s.isOver() && !isReached() && now() < deadline {
		progress := s.closing.progress
		s.mu.Unlock()
		select {
		case <-progress:
		case <-s.ctx.Done():
		case <-time.After(deadline - now()):
		}
		s.mu.Lock()
	}
}

// isDrained is false while releases are in progress, because they may carry a result or a cooldown.
func (s *session) isDrained() bool {
	return len(s.slots.pending) == 0 && len(s.overdueHolds) == 0 && len(s.closing.idle) == 0
}

func (s *session) closeIfDrained() {
	c := s.closing
	if c == nil {
		return
	}
	close(c.progress)
	c.progress = make(chan struct{})
	for ; len(c.idle) > 0 && len(s.slots.pending) < closeReleasesMax; c.idle = c.idle[1:] {
		s.releaseToken(c.idle[0])
	}
	if len(c.kept) == 0 && s.isDrained() && s.link != nil && !s.link.isRefusing && s.link.renewalAt == 0 {
		s.sendOwn(&wire.NumberedRequest{Operation: &wire.NumberedRequest_CloseSession{}})
	}
}

// releaseToken leaves the last release of a hold that has passed its limit to that hold, which adds the cooldown.
func (s *session) releaseToken(token uint64) {
	switch h := s.holds[token]; {
	case h == nil:
		s.submit(releaseOf(&wire.ReleaseRequest{Token: token}))
	case h.overdue != nil:
		h.owed++
		s.advance(h)
	default:
		h.await(s.submit(releaseOf(&wire.ReleaseRequest{Token: token})))
	}
}

func (s *session) reportKept() {
	if s.closing.isReported {
		return
	}
	s.closing.isReported = true
	var names []string
	for l := range s.closing.kept {
		names = append(names, l.names...)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	list := quoted(names[:min(len(names), namesReportedMax)])
	if more := len(names) - namesReportedMax; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	s.keeper.reports.add(slog.LevelWarn, fmt.Sprintf("the keeper is closed, but keeps %s until the work has ended", list))
}

// callWork marks the stack of a goroutine that runs work, because Close has no context that could tell.
func callWork(work func()) { work() }

// workOfCaller counts the calls of work that the calling goroutine is inside of.
func workOfCaller() (count int) {
	stack := make([]uintptr, 64)
	for runtime.Callers(0, stack) == len(stack) {
		stack = make([]uintptr, 2*len(stack))
	}
	marker := runtime.FuncForPC(reflect.ValueOf(callWork).Pointer()).Name()
	frames := runtime.CallersFrames(stack[:runtime.Callers(0, stack)])
	for hasMore := true; hasMore; {
		var frame runtime.Frame
		if frame, hasMore = frames.Next(); frame.Function == marker {
			count++
		}
	}
	return count
}
