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
	closeWaitTimeout  = 2 * time.Second
	closeReplyTimeout = 2 * time.Second
	// keptAfterCloseMax is how long a closed keeper renews locks that the program has not released.
	keptAfterCloseMax = 5 * time.Minute
	// closeReleasesMax limits concurrent releases, because a session may have more claims than request slots.
	closeReleasesMax = 1024
	namesReportedMax = 5
)

// closing is a session's state from the first call of Close until the session ends. session.mu guards it.
type closing struct {
	waitEndsBy, keepsUntil time.Duration
	// kept has the unreleased handles. working is the subset whose work function has been called.
	kept, working map[*handle]struct{}
	members       []uint64      // the tokens of the memberships left to release
	progress      chan struct{} // closed and replaced to wake awaitClosing
	isReported    bool
}

// close ends the session, unless the program still holds a name and freesAll is false. It does not wait for the ownWork
// work functions on the caller's stack. If the cluster does not confirm in time, the session expires there.
func (s *session) close(ownWork int, freesAll bool) (isOver bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isOver() && s.id != 0 {
		if s.closing == nil {
			s.beginClosing()
		}
		c := s.closing
		if freesAll {
			for l := range c.kept {
				l.end(Released, l.cause)
			}
		}
		s.closeIfDrained()
		hasOnlyOwn := func() bool { return len(c.kept) == len(c.working) && len(c.working) <= ownWork }
		s.awaitClosing(c.waitEndsBy, hasOnlyOwn)
		s.awaitClosing(now()+closeReplyTimeout, func() bool { return len(c.kept) > 0 && s.isDrained() })
		if !hasOnlyOwn() {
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
		waitEndsBy: now() + closeWaitTimeout, keepsUntil: now() + keptAfterCloseMax, progress: make(chan struct{}),
		kept: map[*handle]struct{}{}, working: map[*handle]struct{}{},
	}
	s.closing = c
	for token := range s.locks {
		for l := range s.handlesOf(token) {
			if l.claim.GetMode() == wire.ClaimMode_CLAIM_MODE_MEMBER {
				l.end(Released, closed)
				c.members = append(c.members, token)
				continue
			}
			l.final, l.cause = Released, closed
			l.cancel(closed)
			if c.kept[l] = struct{}{}; l.hasBegun {
				c.working[l] = struct{}{}
			}
		}
	}
	for _, r := range s.slots.pending {
		if r.acquires() {
			s.withdraw(r, closed)
		}
	}
}

// expireIfAbandoned stops renewing a closed session whose locks were never released. The session then expires as after
// a crash, so lock delays apply.
func (s *session) expireIfAbandoned() {
	if c := s.closing; c != nil && now() >= c.keepsUntil && len(c.kept) > 0 && len(c.working) == 0 && s.isDrained() {
		const reason = "it was not released within five minutes of the close"
		s.keeper.reports.always(fmt.Sprintf("the keeper no longer renews %s: %s", listed(c.keptNames(false)), reason))
		s.lose(reason)
	}
}

// isKept reports whether the keeper is closed but still waits for the program to release this handle.
func (l *handle) isKept() bool {
	if l.session.closing == nil {
		return false
	}
	_, isKept := l.session.closing.kept[l]
	return isKept
}

// awaitClosing unlocks mu while it waits.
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

// isDrained reports whether all requests and releases are done. A close waits for them, because they may carry a result
// or a cooldown.
func (s *session) isDrained() bool {
	return len(s.slots.pending) == 0 && len(s.overdueHolds) == 0 && len(s.closing.members) == 0
}

func (s *session) closeIfDrained() {
	c := s.closing
	if c == nil {
		return
	}
	close(c.progress)
	c.progress = make(chan struct{})
	if len(c.kept) == 0 { // Ending the session frees all memberships at once.
		c.members = nil
	}
	for ; len(c.members) > 0 && len(s.slots.pending) < closeReleasesMax; c.members = c.members[1:] {
		s.submit(releaseOf(&wire.ReleaseRequest{Token: c.members[0]}))
	}
	if len(c.kept) == 0 && s.isDrained() && s.link != nil && !s.link.isRefusing && s.link.renewalAt == 0 {
		s.sendOwn(&wire.NumberedRequest{Operation: &wire.NumberedRequest_CloseSession{}})
	}
}

func (s *session) reportKept() {
	c, reports := s.closing, &s.keeper.reports
	if c.isReported {
		return
	}
	c.isReported = true
	if names := c.keptNames(true); len(names) > 0 {
		reports.add(slog.LevelWarn, fmt.Sprintf("the keeper is closed, but keeps %s until the work has ended", listed(names)))
	}
	if names := c.keptNames(false); len(names) > 0 {
		reports.always(fmt.Sprintf("the keeper is closed, but keeps %s for up to five minutes; release each lock before the close", listed(names)))
	}
}

func (c *closing) keptNames(hasWork bool) (names []string) {
	for l := range c.kept {
		if l.hasBegun == hasWork {
			names = append(names, l.names...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func listed(names []string) string {
	if more := len(names) - namesReportedMax; more > 0 {
		return fmt.Sprintf("%s and %d more", quoted(names[:namesReportedMax]), more)
	}
	return quoted(names)
}

// callWork leaves a marker on the stack, so that Close can tell whether a work function has called it.
func callWork(work func()) { work() }

// workOfCaller counts the work functions on the caller's stack.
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
