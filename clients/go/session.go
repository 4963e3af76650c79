package lockkeeper

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync"
	"time"

	"lockkeeper/internal/wire"
)

const (
	// silenceMax is how long a node may leave a request unanswered before the client probes it with a renewal.
	silenceMax = 500 * time.Millisecond
	noticesMax = 1024
	// limitPrecision is the shortest pause between checks of maximum holds, so that nearby deadlines share one check.
	limitPrecision = 5 * time.Millisecond
)

// session holds the locks, and renews itself until it is lost or closed. It accepts requests before it is open. Methods
// that do not lock mu must be called with it held.
type session struct {
	keeper    *Keeper
	config    *Config
	ctx       context.Context
	cancel    context.CancelCauseFunc
	checkLink wakeup
	checkTime wakeup

	mu           *sync.Mutex // the keeper's mutex
	route        *route
	id, key      uint64 // id is 0 until the session is open
	clusterID    string
	lease        lease
	link         *link
	linkChanged  chan struct{}
	search       *search
	slots        slots
	needRoom     []*request         // the requests that every node refuses as BUSY, oldest refusal first
	ownSeq       uint64             // the last seq of slot 0, which carries renewals and the close
	locks        map[uint64]*handle // the newest handle of each token
	holds        map[uint64]*hold
	overdueHolds index[string, *hold]  // the holds that are past their limit but not yet freed, by owner
	heldBack     map[*request]struct{} // placeholders for acquires that wait for a release before being sent
	longWaits    longWaits
	queued       map[*handle]chan struct{} // each channel is closed when its release is answered
	unsure       chan struct{}             // closed while renewals are late
	// notices has the recent notices, because a claim's loss may be reported before its grant.
	notices         []*wire.ClaimNotice
	wasTokenRefused bool
	closing         *closing // nil until the keeper is closed
}

func randomKey() uint64 {
	var random [8]byte
	if _, err := rand.Read(random[:]); err != nil {
		panic(err)
	}
	return max(1, binary.BigEndian.Uint64(random[:])>>11)
}

func startSession(k *Keeper) *session {
	s := &session{
		keeper: k, config: &k.config, mu: &k.mu, route: &k.route,
		key:          randomKey(),
		checkLink:    newWakeup(),
		checkTime:    newWakeup(),
		linkChanged:  make(chan struct{}),
		unsure:       make(chan struct{}),
		slots:        slots{pending: map[uint32]*request{}, reentrant: index[entry, *request]{}},
		locks:        map[uint64]*handle{},
		holds:        map[uint64]*hold{},
		overdueHolds: index[string, *hold]{},
		heldBack:     map[*request]struct{}{},
		queued:       map[*handle]chan struct{}{},
	}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	k.spawn(s.stayAttached)
	k.spawn(s.keepTime)
	return s
}

// locked runs step with mu held. It unlocks even after a panic, so that [Keeper.guard] can end the session.
func (s *session) locked(step func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	step()
}

// handlesOf yields the handles of a token, newest first. The caller may end the current handle while iterating.
func (s *session) handlesOf(token uint64) iter.Seq[*handle] {
	return func(yield func(*handle) bool) {
		for l := s.locks[token]; l != nil && yield(l); l = l.older {
		}
	}
}

// keepTime drives all timeouts and renewals. It polls, because timers stop while the machine is suspended.
func (s *session) keepTime() {
	openBy := now() + s.config.ConnectTimeout
	interval := s.tickInterval()
	for pause := interval; ; {
		select {
		case <-s.ctx.Done():
			return
		case <-s.checkTime:
		case <-time.After(pause):
		}
		s.locked(func() {
			if s.id != 0 {
				s.tick()
			} else if now() >= openBy {
				s.finish(s.outage())
			}
			if s.isOver() {
				return
			}
			s.checkWaits()
			if s.id != 0 {
				pause = min(interval, s.lease.deadline()-now(), max(s.checkLimits(), limitPrecision))
			}
		})
	}
}

func (s *session) tickInterval() time.Duration { return min(s.config.TTL/20, 250*time.Millisecond) }

func (s *session) tick() {
	s.lease.awake()
	s.updateUnsure()
	s.expireIfAbandoned()
	if s.isOver() || s.link == nil {
		return
	}
	isSilent := s.link.silentSince != 0 && now()-s.link.silentSince > silenceMax
	if s.link.renewalAt == 0 && (isSilent || now() >= s.lease.renewAt()) {
		s.sendOwn(&wire.NumberedRequest{Operation: &wire.NumberedRequest_KeepAlive{}})
	}
	s.resend(func(r *request) bool { return r.isPostponed && !r.needsRoom })
	s.probe(probesMax)
	if s.needsNode() {
		s.checkLink.notify()
	}
}

func (s *session) sendOwn(message *wire.NumberedRequest) {
	s.ownSeq++
	message.Seq = s.ownSeq
	encoded, _ := encodeNumbered(message) // Encoding these requests cannot fail.
	s.link.renewalAt = now()
	s.link.send(frameMessage, encoded)
}

// needsNode reports whether the session should move to another node. It tolerates refusals for a while, because
// constant moves would burden a busy cluster.
func (s *session) needsNode() bool {
	l := s.link
	timeout := min(max(s.lease.ttl/10, 50*time.Millisecond), silenceMax)
	return l == nil || (l.isRefusing && now()-l.since > 4*timeout) || (l.renewalAt != 0 && now()-l.renewalAt > timeout)
}

func (s *session) setLink(l *link) {
	if s.link != nil {
		s.link.connection.close(errEnded)
	}
	s.link = l
	close(s.linkChanged)
	s.linkChanged = make(chan struct{})
	s.checkLink.notify()
}

func (s *session) handle(response *wire.AttachResponse) {
	s.link.silentSince = 0
	if response.Topology != nil {
		s.route.learn(s.clusterID, response.Topology, s.link)
		s.checkLink.notify()
	}
	for _, notice := range response.Notices {
		s.notices = append(s.notices[max(0, len(s.notices)-noticesMax):], notice)
		s.applyNotice(notice)
	}
	for _, reply := range response.Replies {
		if s.link != nil {
			s.handleReply(reply)
		}
	}
	if response.SessionEnded != nil {
		s.lose("the cluster has ended the session")
	}
	s.closeIfDrained()
}

func (s *session) handleReply(reply *wire.NumberedReply) {
	var err error
	var code Code
	if refusal := reply.GetRefusal(); refusal != nil {
		err = refused(refusal)
		code = codeOf(err)
	}
	isOfNode := code.isTransient() && !reply.GetRefusal().GetOnEveryNode()
	if s.link.isRefusing = isOfNode || (reply.Slot == 0 && err != nil); s.link.isRefusing {
		s.route.problems[s.link.address] = err
	}
	switch {
	case code.endsSession() || reply.GetCloseSession() != nil:
		s.lose("the cluster has ended the session")
	case reply.Slot != 0:
		s.settle(reply, err)
	case reply.Seq == s.ownSeq:
		if reply.GetKeepAlive() != nil {
			s.lease.renewed(s.link.renewalAt)
			clear(s.route.problems)
		}
		s.link.renewalAt = 0
	}
}

func (s *session) applyNotice(notice *wire.ClaimNotice) {
	for lock := range s.handlesOf(notice.Token) {
		switch {
		case notice.Kind == wire.NoticeKind_NOTICE_KIND_LOST:
			lock.lose(errors.New(strings.TrimSuffix("it was taken by force: "+notice.Note, ": ")))
		case notice.Kind == wire.NoticeKind_NOTICE_KIND_RELEASE_REQUESTED && lock.releaseRequest == nil:
			lock.releaseRequest = notice
			close(lock.requested)
		}
	}
}

func (s *session) updateUnsure() {
	isLate := s.lease.state() != Held
	select {
	case <-s.unsure:
		if !isLate {
			s.unsure = make(chan struct{})
		}
	default:
		if isLate {
			close(s.unsure)
		}
	}
}

// isOver reports whether the session has ended. It checks the clock itself, because a timer may be late.
func (s *session) isOver() bool {
	if s.ctx.Err() == nil && s.id != 0 && s.lease.state() == Lost {
		s.lose("no renewal was acknowledged in time; " + s.whyNotRenewed())
	}
	return s.ctx.Err() != nil
}

func (s *session) whyNotRenewed() string {
	pause := s.lease.pause()
	if pause == 0 {
		return s.route.describe()
	}
	reason := fmt.Sprintf("this process was paused for about %.1f s", pause.Seconds())
	if len(s.route.problems) > 0 {
		reason += "; " + s.route.describe()
	}
	return reason
}

func (s *session) outage() error {
	return failure(NotDone, "%w: %s", ErrUnavailable, s.route.describe())
}

func (s *session) lose(reason string) {
	for token := range s.locks {
		for lock := range s.handlesOf(token) {
			lock.lose(errors.New(reason))
		}
	}
	s.finish(failure(NotDone, "%w: the session is lost: %s", ErrUnavailable, reason))
}

func (s *session) finish(cause error) {
	if s.ctx.Err() != nil {
		return
	}
	if s.closing != nil {
		cause = notDone(ErrClosed)
	}
	s.cancel(cause)
	s.setLink(nil)
	for _, r := range s.slots.pending {
		r.resolve(result{err: cause})
	}
}
