package lockkeeper

import (
	"context"
	"fmt"
	"testing"
	"time"

	"lockkeeper/internal/testnode"
	"lockkeeper/internal/wire"
)

func (f *fixture) tryName(name string, want error) {
	f.Helper()
	_, err := f.TryLock(f.ctx, name)
	f.expect(err, want)
}

func TestCloseFreesEachNameWhenItIsReleased(t *testing.T) {
	f, other := setUp(t, Config{TTL: time.Minute}), setUp(t, Config{})
	begun, mayEnd := make(chan bool), make(chan bool)
	work := func(ctx context.Context, _ *Lock) error {
		begun <- true
		<-ctx.Done()
		<-mayEnd
		return nil
	}
	bare, options := f.take(LockDelay(time.Hour)), OnceOptions{TTL: time.Hour}
	locked, led, once, watched := make(chan error), make(chan error), make(chan error), make(chan error)
	go func() { locked <- f.WithLock(f.ctx, f.name+"/lock", work, LockDelay(time.Hour)) }()
	go func() { led <- f.Election(f.name+"/lead").Lead(f.ctx, "", work) }()
	go func() {
		_, err := Once(f.ctx, f.Keeper, f.name+"/once", options, func(ctx context.Context, l *Lock) (int, error) { return 7, work(ctx, l) })
		once <- err
	}()
	go func() {
		for _, err := range f.Election(f.name + "/nobody").Observe(f.ctx) {
			watched <- err
		}
	}()
	for range 3 {
		<-begun
	}
	f.expect(<-watched, nil)

	f.Close()
	f.expect(<-watched, ErrClosed)
	f.expect(bare.Err(), ErrClosed)
	f.untilReported("until the work has ended")
	f.untilReported(fmt.Sprintf("keeps %q for up to five minutes", f.name))
	other.tryName(f.name, ErrLocked)
	f.expect(bare.Release(), nil)
	other.tryName(f.name, nil)
	other.tryName(f.name+"/lock", ErrLocked)
	other.tryName(f.name+"/lead", ErrLocked)

	close(mayEnd)
	f.expect(<-locked, ErrClosed)
	f.expect(<-led, nil)
	f.expect(<-once, nil)
	other.tryName(f.name+"/lock", nil)
	other.tryName(f.name+"/lead", nil)
	if stored, err := Once[int](f.ctx, other.Keeper, f.name+"/once", options, nil); stored != 7 {
		t.Fatal(stored, err)
	}
	f.until("the end of the session", func() bool { return f.current.ctx.Err() != nil })
}

func TestCloseWaitsForALeaderThatObeys(t *testing.T) {
	f, other := setUp(t, Config{TTL: time.Minute}), setUp(t, Config{})
	begun := make(chan bool)
	go f.Election(f.name).Lead(f.ctx, "", func(term context.Context, _ *Lock) error {
		close(begun)
		<-term.Done()
		time.Sleep(50 * time.Millisecond)
		return nil
	})
	<-begun
	f.Close()
	other.tryName(f.name, nil)
}

func TestCloseDoesNotWaitForTheWorkThatCallsItAndItsMaximumHoldStays(t *testing.T) {
	f, other := setUp(t, Config{TTL: time.Minute}), setUp(t, Config{})
	err := f.WithLock(f.ctx, f.name, func(_ context.Context, lock *Lock) error {
		if f.Close(); now() >= f.current.closing.waitEndsBy {
			t.Error("Close has waited for its caller")
		}
		other.tryName(f.name, ErrLocked)
		f.current.locked(func() { age(lock) })
		other.untilState(f.name, isCoolingDown)
		return nil
	}, MaxHold(time.Hour), LockDelay(time.Hour))
	f.expect(err, ErrMaxHold)
}

func TestCloseEndsAMembershipAndWaitsForTheReleaseOfEveryOtherHandle(t *testing.T) {
	f, other := setUp(t, Config{TTL: time.Minute}), setUp(t, Config{})
	take := func(lock *Lock, err error) *Lock {
		f.expect(err, nil)
		return lock
	}
	permit := take(f.Semaphore(f.name+"/permit", 1).Acquire(f.ctx, 1))
	handles := []*Lock{f.take(Shared()), permit, take(f.Election(f.name+"/lead").Campaign(f.ctx, ""))}
	take(f.Group(f.name+"/group").Join(f.ctx, ""))
	closed := make(chan error)
	go func() { closed <- f.Close() }()
	other.untilState(f.name+"/group", func(state *wire.NameState) bool { return state.MemberCount == 0 })
	other.tryName(f.name, ErrLocked)
	other.tryName(f.name+"/lead", ErrLocked)
	_, err := other.Semaphore(f.name+"/permit", 1).TryAcquire(f.ctx, 1)
	f.expect(err, ErrLocked)
	for _, each := range handles {
		f.expect(context.Cause(each.Context()), ErrClosed)
		f.expect(each.Release(), nil)
	}
	f.expect(<-closed, nil)
	f.until("the end of the session", func() bool { return f.current.ctx.Err() != nil })
	other.tryName(f.name, nil)
}

func TestAHandleThatIsNeverReleasedExpiresAfterItsTimeAndTheLastWork(t *testing.T) {
	f, other := setUp(t, Config{TTL: 3 * time.Second}), setUp(t, Config{})
	bare, s := f.take(LockDelay(time.Hour)), f.current
	f.WithLock(f.ctx, f.name+"/work", func(context.Context, *Lock) error {
		f.Close()
		s.locked(func() {
			s.closing.keepsUntil = now()
			s.tick()
		})
		f.expect(bare.Err(), ErrClosed)
		return nil
	})
	f.untilReported(fmt.Sprintf("no longer renews %q", f.name))
	f.expect(bare.Release(), ErrLost)
	other.untilState(f.name, isCoolingDown)
}

func TestTheTeardownOfATestFreesWhatItHasLeft(t *testing.T) {
	var teardown func()
	other := setUp(t, Config{})
	keeper, err := Connect(testnode.Context(&teardown), Config{TTL: time.Hour, ConnectTimeout: time.Minute})
	other.expect(err, nil)
	_, err = keeper.Lock(other.ctx, other.name, LockDelay(time.Hour))
	other.expect(err, nil)
	teardown()
	other.tryName(other.name, nil)
}
