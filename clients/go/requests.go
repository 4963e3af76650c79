package lockkeeper

import (
	"cmp"
	"context"
	"slices"
	"time"

	"lockkeeper/internal/wire"
)

const (
	// acquiresMax leaves some of a session's 65,536 slots for releases.
	acquiresMax = 64_512
	// probesMax is how many of the requests that every node refuses as BUSY are retried per tick.
	probesMax = 32
)

// request is a pending operation. It is resent with the same slot and seq until it is answered, and the cluster
// performs it once.
type request struct {
	terms
	message     *wire.NumberedRequest
	claim       *wire.AcquireRequest // kept when the acquire is withdrawn
	since       time.Duration
	refusal     error // why the request was last postponed
	refusedAt   time.Duration
	hold        *hold
	encoded     []byte
	values      context.Context // supplies the values of the lock's context
	queued      *handle         // set for a release that no caller waits for
	order       uint64
	isPostponed bool
	needsRoom   bool
	isResolved  bool
	done        chan result
}

type result struct {
	lock       *Lock
	locks      []*Lock
	reply      *wire.AcquireResponse
	err        error
	session    *session // the session that got the request, or nil
	isRecorded bool
}

func (r *request) acquires() bool {
	return r.message.GetAcquire() != nil || r.message.GetAcquireAny() != nil
}

func (r *request) resolve(with result) {
	if !r.isResolved {
		r.isResolved = true
		r.done <- with
		if r.queued != nil {
			r.queued.session.dequeue(r.queued, with.err)
		}
	}
}

// slots assigns each request a slot and a seq. Reusing slots saves memory in the cluster, which stores one reply per
// slot.
type slots struct {
	pending map[uint32]*request
	seqs    []uint64 // the last seq of each slot, starting with slot 1
	free    []uint32
	taken   uint64
	// reentrant has the pending reentrant acquires.
	reentrant index[entry, *request]
}

type entry struct{ owner, name string }

func entryOf(claim *wire.AcquireRequest) entry { return entry{claim.Owner, claim.Names[0]} }

func (s *slots) take(r *request) {
	if len(s.free) == 0 {
		s.seqs = append(s.seqs, 0)
		s.free = append(s.free, uint32(len(s.seqs)))
	}
	slot := s.free[len(s.free)-1]
	s.free = s.free[:len(s.free)-1]
	s.seqs[slot-1]++
	s.taken++
	r.message.Slot, r.message.Seq, r.order = slot, s.seqs[slot-1], s.taken
	s.pending[slot] = r
	if r.claim.GetReentrant() {
		s.reentrant.add(entryOf(r.claim), r)
	}
}

func (s *slots) give(slot uint32) {
	if r := s.pending[slot]; r.claim.GetReentrant() {
		s.reentrant.remove(entryOf(r.claim), r)
	}
	delete(s.pending, slot)
	s.free = append(s.free, slot)
}

func encodeNumbered(message *wire.NumberedRequest) ([]byte, error) {
	return encode(&wire.AttachRequest{Requests: []*wire.NumberedRequest{message}})
}

func releaseOf(release *wire.ReleaseRequest) *wire.NumberedRequest {
	return &wire.NumberedRequest{Operation: &wire.NumberedRequest_Release{Release: release}}
}

func finishOf(finish *wire.FinishRequest) *wire.NumberedRequest {
	return &wire.NumberedRequest{Operation: &wire.NumberedRequest_Finish{Finish: finish}}
}

// submit sends a request. It gets exactly one result, at the latest when the session ends.
func (s *session) submit(message *wire.NumberedRequest) *request {
	r := &request{message: message, claim: message.GetAcquire(), since: now(), done: make(chan result, 1)}
	err := context.Cause(s.ctx)
	if r.acquires() && len(s.slots.pending) >= acquiresMax {
		err = failure(NotDone, "%w: a keeper may have %d requests in progress; try again later", ErrLimit, acquiresMax)
	}
	s.slots.take(r)
	if err == nil {
		r.encoded, err = encodeNumbered(message)
	}
	if err != nil {
		s.slots.give(message.Slot)
		r.resolve(result{err: err})
		return r
	}
	s.send(r)
	return r
}

// withdraw replaces an acquire with its cancellation, which undoes it whether it is queued, granted or still in flight.
func (s *session) withdraw(r *request, cause error) {
	if r.isResolved {
		return
	}
	r.resolve(result{err: cause})
	r.message.Operation = &wire.NumberedRequest_Cancel{Cancel: &wire.CancelRequest{}}
	r.encoded, _ = encodeNumbered(r.message) // Encoding a cancellation cannot fail.
	s.send(r)
}

func (s *session) send(r *request) {
	if s.link == nil {
		return
	}
	if s.link.silentSince == 0 {
		s.link.silentSince = now()
	}
	r.isPostponed, r.needsRoom = false, false
	s.link.send(frameMessage, r.encoded)
}

// resend sends requests again in their original order, which determines their order in the queues.
func (s *session) resend(isDue func(*request) bool) {
	var due []*request
	for _, r := range s.slots.pending {
		if isDue(r) {
			due = append(due, r)
		}
	}
	slices.SortFunc(due, func(a, b *request) int { return cmp.Compare(a.order, b.order) })
	for _, r := range due {
		s.send(r)
	}
}

// probe retries up to count of the requests that every node has refused as BUSY.
func (s *session) probe(count int) {
	for ; count > 0 && len(s.needRoom) > 0; s.needRoom = s.needRoom[1:] {
		if r := s.needRoom[0]; r.needsRoom {
			s.send(r)
			count--
		}
	}
}

func (s *session) settle(reply *wire.NumberedReply, refusal error) {
	if h := s.holds[reply.GetAcquire().GetToken()]; h != nil {
		s.checkLimit(h) // This withdraws a reentrant acquire whose hold is overdue.
	}
	r := s.slots.pending[reply.Slot]
	switch {
	case r == nil || r.message.Seq != reply.Seq: // Ignore a duplicate reply.
		return
	case refusal != nil && codeOf(refusal).isTransient():
		r.isPostponed, r.refusal, r.refusedAt = true, refusal, now()
		if reply.GetRefusal().GetOnEveryNode() && !r.needsRoom {
			r.needsRoom, s.needRoom = true, append(s.needRoom, r)
		}
		return
	case r.message.GetCancel() != nil && reply.GetCancel() == nil: // Ignore the reply to the withdrawn acquire.
		return
	case reply.GetAcquire() != nil:
		r.resolve(s.granted(r, r.claim.Names, reply.GetAcquire()))
	case reply.GetAcquireAny() != nil:
		r.resolve(result{locks: s.grantedAny(r, reply.GetAcquireAny())})
	default:
		r.resolve(result{err: refusal, isRecorded: reply.GetFinish().GetRecorded()})
	}
	// Free the slot last: if the session ends during the steps above, it must still find the request to fail it.
	s.slots.give(reply.Slot)
	// A previously refused request got through, so the cluster may have room: retry two more.
	if r.needsRoom = false; r.refusal != nil {
		s.probe(2)
	}
	if r.hold != nil {
		s.answered(r.hold, r, refusal)
	}
}

func (s *session) grantedAny(r *request, reply *wire.AcquireAnyResponse) (locks []*Lock) {
	for _, grant := range reply.Grants {
		name := r.message.GetAcquireAny().Names[grant.Index]
		if got := s.granted(r, []string{name}, &wire.AcquireResponse{Token: grant.Token}); got.err == nil {
			locks = append(locks, got.lock)
		}
	}
	return locks
}

func (s *session) granted(r *request, names []string, reply *wire.AcquireResponse) result {
	if reply.Token == 0 {
		return result{reply: reply}
	}
	l := s.newHandle(r, grant{names, reply.Token, reply.PermitNumbers})
	for _, notice := range s.notices {
		if notice.Token == l.token {
			s.applyNotice(notice)
		}
	}
	if l.cause != nil {
		return result{err: l.cause}
	}
	lock := &Lock{grant: l.grant, handle: l}
	// Do not warn about dropped memberships, which keep nobody out.
	if s.config.Logger != nil && r.claim.GetMode() != wire.ClaimMode_CLAIM_MODE_MEMBER {
		lock.sentinel = newSentinel(l)
	}
	return result{lock: lock, reply: reply}
}
