package lockkeeper

import (
	"testing"
	"time"

	"lockkeeper/internal/wire"
)

// These tests put a nil where a step has no business, so that one look at it panics.

func TestAPassedLimitLooksAtNoRequestOrHoldOfAnotherOwner(t *testing.T) {
	f := setUp(t, Config{})
	lock, s := f.take(Owner("job"), MaxHold(time.Hour)), f.current
	s.locked(func() {
		const unusedSlot = 60_000
		s.slots.pending[unusedSlot] = nil
		defer delete(s.slots.pending, unusedSlot)
		s.overdueHolds.add("another job", nil)
		defer s.overdueHolds.remove("another job", nil)
		age(lock)
		s.checkLimit(lock.hold)
		again := &wire.NumberedRequest{Operation: &wire.NumberedRequest_Acquire{Acquire: &wire.AcquireRequest{Owner: "job"}}}
		if ahead := s.overdueAhead(again); len(ahead) != 1 {
			t.Errorf("the owner waits for %d holds", len(ahead))
		}
	})
}

func TestAReentrantHandleLooksOnlyAtItsNeighbours(t *testing.T) {
	f := setUp(t, Config{})
	var locks []*Lock
	for range 4 {
		locks = append(locks, f.take(Owner("job"), Reentrant()))
	}
	f.current.locked(func() {
		locks[3].older = nil
		locks[0].release(&wire.ReleaseRequest{})
		locks[3].older = locks[2].handle
	})
	for _, k := range []int{2, 3, 1} {
		f.expect(locks[k].Err(), nil)
		f.expect(locks[k].Release(), nil)
	}
	f.tryName(f.name, nil)
}
