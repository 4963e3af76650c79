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

// link is the Attach stream of a session at one node.
type link struct {
	*call
	address string
	node    uint32
	since   time.Duration
	// renewalAt is when the pending renewal was sent. silentSince is when the first request since the node's last frame
	// was sent. Each is 0 without such a request.
	renewalAt, silentSince time.Duration
	isRefusing             bool
}

// stayAttached keeps the session attached to a working node, preferably the leader.
func (s *session) stayAttached() {
	s.openAtAnyNode()
	attempts, lastAt := 0, now()
	for s.ctx.Err() == nil {
		address, isForLeader := "", false
		var search *search
		s.locked(func() {
			if isForLeader = !s.needsNode(); !isForLeader || s.route.untriedLeader(s.link.node) != "" {
				address, search = s.route.next(s.link), s.currentSearch()
			}
		})
		if address == "" {
			select {
			case <-s.ctx.Done():
			case <-s.checkLink:
			}
			continue
		}
		if now()-lastAt > time.Second {
			attempts = 0
		}
		s.noteAttempt(search.ctx, address, s.resumeAt(search, address, s.attemptTimeout(attempts), isForLeader))
		sleep(s.ctx, backoff(attempts))
		attempts, lastAt = attempts+1, now()
	}
}

// openAtAnyNode tries nodes until the session is open or has ended. A timed-out attempt keeps running: if all disks are
// slow, it finishes before any later one.
func (s *session) openAtAnyNode() {
	opening, stop := context.WithCancel(s.ctx)
	defer stop()
	for attempts := 0; opening.Err() == nil; attempts++ {
		address, timeout := "", s.attemptTimeout(attempts)
		s.locked(func() { address = s.route.next(nil) })
		attempt, end := context.WithCancel(opening)
		s.keeper.spawn(func() {
			defer end()
			err := s.openAt(opening, address, min(max(timeout, s.config.TTL/2), 4*timeout))
			if s.noteAttempt(opening, address, err); err == nil {
				stop()
			}
		})
		if sleep(attempt, timeout) {
			s.failedAt(address, noReplyWithin(timeout))
		}
		sleep(opening, backoff(attempts))
	}
}

func (s *session) noteAttempt(ctx context.Context, address string, err error) {
	if err != nil && ctx.Err() == nil {
		s.failedAt(address, err)
		s.keeper.reports.add(slog.LevelInfo, "can't use a node", "address", address, "error", err)
	}
}

func noReplyWithin(timeout time.Duration) error {
	return fmt.Errorf("no reply within %v", timeout)
}

// attemptTimeout is short enough to try several nodes within the TTL. It grows with the attempts, in case all nodes are
// slow.
func (s *session) attemptTimeout(attempts int) time.Duration {
	first := min(max(s.config.TTL/5, 200*time.Millisecond), 2*time.Second, s.config.ConnectTimeout/2)
	return first << min(attempts/3, 2)
}

func (s *session) openAt(ctx context.Context, address string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, noReplyWithin(timeout))
	defer cancel()
	c, err := s.keeper.dial(ctx, address)
	if err != nil {
		return err
	}
	return s.greet(ctx, c, address, false)
}

// greet opens or resumes the session at a node. The stream to the old node stays in use meanwhile.
func (s *session) greet(ctx context.Context, c *connection, address string, isForLeader bool) error {
	isWelcomed := false
	defer func() {
		if !isWelcomed {
			c.close(errEnded)
		}
	}()
	hello, expected := s.helloFor(address)
	sentAt := now()
	stream, err := c.open("Attach", &wire.AttachRequest{Hello: hello})
	if err != nil {
		return err
	}
	var first wire.AttachResponse
	if err := stream.receive(ctx, &first); err != nil {
		return expected.verifyRefusal(ctx, c, err)
	}
	if first.Welcome == nil {
		return errors.New("the node has sent no welcome")
	}
	if err := expected.check(first.Welcome.ClusterId, first.Welcome.Topology); err != nil {
		return err
	}
	if hello.Session.Id == 0 {
		if err := s.checkRivals(address, first.Welcome, s.attemptTimeout(0)); err != nil {
			return err
		}
	}
	l := &link{call: stream, address: address, node: first.Welcome.NodeId, since: now()}
	err = s.welcomed(l, hello, &first, sentAt, isForLeader)
	isWelcomed = err == nil
	return err
}

// helloFor returns the hello for an address, and the cluster that must answer there.
func (s *session) helloFor(address string) (*wire.ClientHello, identity) {
	s.mu.Lock()
	defer s.mu.Unlock()
	expected := s.route.expectedAt(address)
	hello := &wire.ClientHello{
		Session:   &wire.SessionCredentials{Id: s.id, Key: s.key},
		TtlMs:     milliseconds(s.config.TTL),
		Label:     s.config.Label,
		ClusterId: cmp.Or(s.clusterID, expected.id),
	}
	if s.id != 0 && len(s.route.topology.GetMembers()) > 1 {
		hello.FoundingId = s.route.topology.FoundingId
	}
	return hello, expected
}

func (s *session) welcomed(l *link, hello *wire.ClientHello, first *wire.AttachResponse, sentAt time.Duration, isForLeader bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	welcome := first.Welcome
	if hello.Session.Id != s.id {
		return errors.New("another node has opened the session first")
	}
	if s.id == 0 {
		s.lease = lease{ttl: time.Duration(welcome.TtlMs) * time.Millisecond, sentAt: sentAt, awakeAt: now()}
		if s.lease.state() != Held {
			return fmt.Errorf("the node took too long to open a session with a TTL of %v", s.lease.ttl)
		}
		s.id, s.clusterID = welcome.Session.GetId(), welcome.ClusterId
	}
	s.lease.renewed(sentAt)
	// Stay with the old node if it has replied after all: moving would only slow down a slow cluster.
	if s.isOver() || (!isForLeader && !s.needsNode()) {
		l.connection.close(errEnded)
		return nil
	}
	l.connection.history = cmp.Or(welcome.Topology.GetFoundingId(), s.key)
	s.setLink(l)
	s.endSearch()
	clear(s.route.problems)
	s.route.learn(s.clusterID, welcome.Topology, l)
	s.resend(func(*request) bool { return true })
	s.handle(first)
	s.keeper.spawn(func() { s.listen(l) })
	return nil
}

func (s *session) listen(l *link) {
	for isInUse := true; isInUse; {
		var response wire.AttachResponse
		err := l.receive(s.ctx, &response)
		s.locked(func() {
			switch isInUse = !s.isOver() && s.link == l; {
			case !isInUse:
			case err == nil:
				s.handle(&response)
			default:
				s.route.problems[l.address] = err
				s.setLink(nil)
			}
		})
	}
}

// failedAt records a failed attempt to attach. An open session gives up only if the cluster has ended it.
func (s *session) failedAt(address string, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.route.problems[address] = err
	switch code := codeOf(err); {
	case code.endsSession():
		s.lose("the cluster has ended the session")
	case s.id != 0 || code == "" || code.isTransient():
	case code == ErrUnauthenticated && !s.wasTokenRefused:
		s.wasTokenRefused = true // Retry once: the token may just have been replaced.
	default:
		s.finish(err)
	}
}

// checkRivals rejects a single-node cluster if another address leads to a second cluster of the same name. The node may
// have lost its disk and founded its own cluster, and both would grant the same locks.
func (s *session) checkRivals(address string, node *wire.Welcome, timeout time.Duration) error {
	members := node.Topology.GetMembers()
	if len(members) != 1 {
		return nil
	}
	var others []string
	s.locked(func() {
		others = slices.DeleteFunc(s.route.all(), func(a string) bool { return a == address || a == members[0].ClientAddress })
	})
	ctx, cancel := context.WithTimeout(s.ctx, timeout)
	defer cancel()
	rivals := make(chan string, len(others))
	for _, other := range others {
		s.keeper.spawn(func() {
			defer func() { rivals <- other }()
			if !s.isRival(ctx, other, node) {
				other = ""
			}
		})
	}
	for range others {
		if rival := <-rivals; rival != "" {
			return fmt.Errorf(`this node is alone, and %s is in another cluster with the name %q; see "lockkeeper status"`, rival, node.ClusterId)
		}
	}
	return nil
}

func (s *session) isRival(ctx context.Context, address string, node *wire.Welcome) bool {
	c, err := s.keeper.dial(ctx, address)
	if err != nil {
		return false
	}
	defer c.close(errEnded)
	var other wire.GetStatusResponse
	if c.unary(ctx, "GetStatus", &wire.GetStatusRequest{}, &other) != nil || other.ClusterId != node.ClusterId {
		return false
	}
	ours, theirs := node.Topology.GetFoundingId(), other.Topology.GetFoundingId()
	leadsToo := other.NodeId != node.NodeId && other.Topology.GetLeaderId() == other.NodeId
	return leadsToo || (ours != 0 && theirs != 0 && ours != theirs)
}
