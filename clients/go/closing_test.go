package lockkeeper

import (
	"context"
	"testing"
	"time"
)

func (f *fixture) tryName(name string, want error) {
	f.Helper()
	_, err := f.TryLock(f.ctx, name)
	f.expect(err, want)
}

func TestCloseFreesABareHandleAtOnceAndOtherNamesWhenTheirWorkEnds(t *testing.T) {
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
		if f.Close(); now() >= f.current.closing.workEndsBy {
			t.Error("Close has waited for its caller")
		}
		other.tryName(f.name, ErrLocked)
		f.current.locked(func() { age(lock) })
		other.untilState(f.name, isCoolingDown)
		return nil
	}, MaxHold(time.Hour), LockDelay(time.Hour))
	f.expect(err, ErrMaxHold)
}

func TestCloseKeepsABareHandleThatRunningWorkHasTaken(t *testing.T) {
	f, other := setUp(t, Config{TTL: time.Minute}), setUp(t, Config{})
	take := func(ctx context.Context, name string) *Lock {
		lock, err := f.Lock(ctx, f.name+name)
		f.expect(err, nil)
		return lock
	}
	f.WithLock(f.ctx, f.name, func(ctx context.Context, _ *Lock) error { return take(ctx, "/old").Err() })
	_, err := Once(f.ctx, f.Keeper, f.name+"/once", OnceOptions{TTL: time.Hour}, func(ctx context.Context, key *Lock) (int, error) {
		released := take(ctx, "/released")
		f.WithLock(key.Context(), f.name, func(ctx context.Context, _ *Lock) error { return take(ctx, "/left").Err() })
		if f.Close(); now() >= f.current.closing.workEndsBy {
			t.Error("Close has waited for its caller")
		}
		f.expect(released.Err(), ErrClosed)
		other.tryName(f.name+"/old", nil)
		other.tryName(f.name+"/released", ErrLocked)
		f.expect(released.Release(), nil)
		other.tryName(f.name+"/released", nil)
		other.tryName(f.name+"/left", ErrLocked)
		return 0, nil
	})
	f.expect(err, nil)
	f.until("the end of the session", func() bool { return f.current.ctx.Err() != nil })
	other.tryName(f.name+"/left", nil)
}
