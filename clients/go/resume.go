package lockkeeper

import (
	"context"
	"time"
)

// search has the attempts to resume a session, until one of them gives it a link.
type search struct {
	ctx  context.Context
	stop context.CancelFunc
	// late ends with the hello that is kept open after its limit. It is nil until there is one.
	late context.Context
}

// currentSearch needs s.mu.
func (s *session) currentSearch() *search {
	if s.search == nil {
		s.search = &search{}
		s.search.ctx, s.search.stop = context.WithCancel(s.ctx)
	}
	return s.search
}

// endSearch needs s.mu.
func (s *session) endSearch() {
	if s.search != nil {
		s.search.stop()
		s.search = nil
	}
}

// resumeAt returns within the timeout. While the session has no link, one late hello stays open for half of the TTL,
// because on slow disks its welcome comes before that of any later one. If that hello fails, nothing follows.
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
