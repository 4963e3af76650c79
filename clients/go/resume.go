package lockkeeper

import (
	"context"
	"time"
)

// search is a series of attempts to resume a session. It ends when one succeeds.
type search struct {
	ctx  context.Context
	stop context.CancelFunc
	// late is the context of the one attempt that keeps running after its timeout, or nil.
	late context.Context
}

// currentSearch requires s.mu.
func (s *session) currentSearch() *search {
	if s.search == nil {
		s.search = &search{}
		s.search.ctx, s.search.stop = context.WithCancel(s.ctx)
	}
	return s.search
}

// endSearch requires s.mu.
func (s *session) endSearch() {
	if s.search != nil {
		s.search.stop()
		s.search = nil
	}
}

// resumeAt tries to resume the session at a node, and returns within the timeout. While the session is detached, one
// timed-out attempt keeps running for half the TTL: if all disks are slow, it finishes first.
func (s *session) resumeAt(search *search, address string, timeout time.Duration, isForLeader bool) error {
	attempt, cancel := context.WithTimeoutCause(search.ctx, timeout, noReplyWithin(timeout))
	defer cancel()
	c, err := s.keeper.dial(attempt, address)
	if err != nil {
		return err
	}
	hello, end := context.WithTimeout(search.ctx, max(timeout, s.config.TTL/2))
	result := make(chan error, 1)
	s.keeper.spawn(func() {
		defer end()
		result <- s.greet(hello, c, address, isForLeader)
	})
	select {
	case err := <-result:
		return err
	case <-attempt.Done():
	}
	s.locked(func() {
		if s.link == nil && (search.late == nil || search.late.Err() != nil) {
			search.late = hello
		} else {
			end()
		}
	})
	return context.Cause(attempt)
}
