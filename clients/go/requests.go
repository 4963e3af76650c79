package lockkeeper

import (
	"cmp"
	"context"
	"slices"

	"lockkeeper/internal/wire"
)

// acquiresMax leaves some of a session's 65,536 slots for releases.
const acquiresMax = 64_512

// request is sent again with the same slot and seq until it is answered. The cluster performs it once.
type request struct {
	message     *wire.NumberedRequest
	encoded     []byte
	values      context.Context // the caller's, for the context of a lock
	queued      *Lock           // is set for a release that no caller waits for
	order       uint64
	isPostponed bool
	isResolved  bool
	done        chan result
}

type result struct {
	lock   *Lock
	locks  []*Lock
	stored *wire.StoredResult
	err    error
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

// slots numbers requests. A slot carries one at a time, and is used again so that the cluster remembers few.
type slots struct {
	pending map[uint32]*request
	seqs    []uint64 // the last seq of each slot, from slot 1
	free    []uint32
	taken   uint64
}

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
}

func (s *slots) give(slot uint32) {
	delete(s.pending, slot)
	s.free = append(s.free, slot)
}

func encodeNumbered(message *wire.NumberedRequest) ([]byte, error) {
	return encode(&wire.AttachRequest{Requests: []*wire.NumberedRequest{message}})
}

func releaseOf(release *wire.ReleaseRequest) *wire.NumberedRequest {
	return &wire.NumberedRequest{Operation: &wire.NumberedRequest_Release{Release: release}}
}

// submit returns a request that gets exactly one result, at the latest when the session ends.
func (s *session) submit(message *wire.NumberedRequest) *request {
	r := &request{message: message, done: make(chan result, 1)}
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

// withdraw replaces an acquire by its cancellation, which undoes it whether it waits, was granted, or has yet to arrive.
func (s *session) withdraw(r *request, cause error) {
	if r.isResolved {
		return
	}
	r.resolve(result{err: cause})
	r.message.Operation = &wire.NumberedRequest_Cancel{Cancel: &wire.CancelRequest{}}
	r.encoded, _ = encodeNumbered(r.message) // It has no text that could be invalid.
	s.send(r)
}

func (s *session) send(r *request) {
	if s.link == nil {
		return
	}
	if s.link.silentSince == 0 {
		s.link.silentSince = now()
	}
	r.isPostponed = false
	s.link.send(frameMessage, r.encoded)
}

// resend keeps the order of the requests, which is their order in the queues.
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

func (s *session) settle(reply *wire.NumberedReply, refusal error) {
	r := s.slots.pending[reply.Slot]
	switch {
	case r == nil || r.message.Seq != reply.Seq: // The reply is a repeated one.
	case refusal != nil && codeOf(refusal).isTransient():
		r.isPostponed = true
	case r.message.GetCancel() != nil && reply.GetCancel() == nil: // It answers the withdrawn acquire.
	case reply.GetAcquire() != nil:
		s.slots.give(reply.Slot)
		r.resolve(s.granted(r, r.message.GetAcquire().Names, reply.GetAcquire()))
	case reply.GetAcquireAny() != nil:
		s.slots.give(reply.Slot)
		r.resolve(result{locks: s.grantedAny(r, reply.GetAcquireAny())})
	default:
		s.slots.give(reply.Slot)
		r.resolve(result{err: refusal})
	}
}

// grantedAny leaves out the locks that were lost before the reply arrived.
func (s *session) grantedAny(r *request, reply *wire.AcquireAnyResponse) (locks []*Lock) {
	for _, grant := range reply.Grants {
		name := r.message.GetAcquireAny().Names[grant.Index]
		if got := s.granted(r, []string{name}, &wire.AcquireResponse{Token: grant.Token}); got.err == nil {
			locks = append(locks, got.lock)
		}
	}
	return locks
}

func (s *session) granted(r *request, names []string, grant *wire.AcquireResponse) result {
	if grant.StoredResult != nil {
		return result{stored: grant.StoredResult}
	}
	lock := &Lock{session: s, claim: r.message.GetAcquire(), names: names, token: grant.Token, permits: grant.PermitNumbers, requested: make(chan struct{})}
	lock.ctx, lock.cancel = context.WithCancelCause(context.WithoutCancel(r.values))
	s.locks[lock.token] = lock
	for _, notice := range s.notices {
		if notice.Token == lock.token {
			s.applyNotice(notice)
		}
	}
	if lock.cause != nil {
		return result{err: lock.cause}
	}
	return result{lock: lock}
}
