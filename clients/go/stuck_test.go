package lockkeeper

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"lockkeeper/internal/wire"
)

// recorder is a logger whose lines a test can wait for.
type recorder struct {
	slog.Handler
	mu    sync.Mutex
	lines []string
}

func (*recorder) Enabled(context.Context, slog.Level) bool { return true }

func (r *recorder) Handle(_ context.Context, record slog.Record) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, record.Message)
	return nil
}

func (r *recorder) count(text string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Count(strings.Join(r.lines, "\n"), text)
}

type fixture struct {
	*testing.T
	*Keeper
	ctx  context.Context
	name string
	log  *recorder
}

func setUp(t *testing.T, config Config) *fixture {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	f := &fixture{T: t, ctx: ctx, name: fmt.Sprint("go/", rand.Int64()), log: &recorder{}}
	if config.Logger == nil {
		config.Logger = slog.New(f.log)
	}
	config.ConnectTimeout = 30 * time.Second
	var err error
	f.Keeper, err = Connect(ctx, config)
	f.expect(err, nil)
	t.Cleanup(func() { f.close(true) })
	return f
}

func (f *fixture) expect(err, cause error) {
	f.Helper()
	if !errors.Is(err, cause) {
		f.Fatalf("got %v, want %v", err, cause)
	}
}

func (f *fixture) take(options ...Option) *Lock {
	f.Helper()
	lock, err := f.Lock(f.ctx, f.name, options...)
	f.expect(err, nil)
	return lock
}

func (f *fixture) until(what string, isTrue func() bool) {
	f.Helper()
	for !isTrue() {
		if !sleep(f.ctx, 10*time.Millisecond) {
			f.Fatalf("never happened: %s; the log has %q", what, f.log.lines)
		}
	}
}

func (f *fixture) untilReported(text string) {
	f.Helper()
	f.until(text, func() bool { return f.log.count(text) > 0 })
}

func (f *fixture) untilState(name string, isTrue func(*wire.NameState) bool) {
	f.Helper()
	f.until("a state of "+name, func() bool {
		state, err := f.current.readName(name)
		return err == nil && isTrue(state)
	})
}

func (f *fixture) untilWaiters(count uint32) {
	f.Helper()
	f.untilState(f.name, func(state *wire.NameState) bool { return state.WaiterCount == count })
}

func isCoolingDown(state *wire.NameState) bool {
	return state.HolderCount == 0 && state.CooldownLeftMs > 600_000
}

// age moves a handle's limit into the past without a tick.
func age(l *Lock) { l.progressAt -= 2 * l.maxHold }

func TestALimitThatHasPassedLeavesACooldownWhateverComesFirst(t *testing.T) {
	for title, next := range map[string]func(*fixture, *Lock){
		"the timer":        func(_ *fixture, l *Lock) { <-l.Context().Done() },
		"a release":        func(f *fixture, l *Lock) { f.expect(l.Release(), ErrMaxHold) },
		"a queued release": func(f *fixture, l *Lock) { f.expect(l.ReleaseNoWait(), ErrMaxHold) },
		"progress":         func(f *fixture, l *Lock) { f.expect(l.ReportProgress(), ErrMaxHold) },
		"a close":          func(f *fixture, _ *Lock) { f.Close() },
	} {
		t.Run(title, func(t *testing.T) {
			f := setUp(t, Config{})
			outer := f.take(Owner("job"), MaxHold(time.Hour), LockDelay(time.Hour))
			inner := f.take(Owner("job"), Reentrant())
			f.current.locked(func() { age(outer) })
			next(f, inner)
			f.expect(outer.Err(), ErrMaxHold)
			f.expect(inner.Err(), ErrLost)
			f.untilReported("was lost: it was held for longer than its maximum hold of 1h")
			setUp(t, Config{}).untilState(f.name, isCoolingDown)
		})
	}
}

func TestAReentrantGrantThatIsOnItsWayAtTheLimitIsLost(t *testing.T) {
	f := setUp(t, Config{})
	outer := f.take(Owner("job"), MaxHold(time.Hour), LockDelay(time.Hour))
	var r *request
	f.current.locked(func() {
		again := &wire.AcquireRequest{Names: outer.names, Owner: "job", Reentrant: true}
		r = f.current.submit(&wire.NumberedRequest{Operation: &wire.NumberedRequest_Acquire{Acquire: again}})
		r.values = f.ctx
		age(outer)
	})
	f.expect((<-r.done).err, ErrMaxHold)
	f.untilState(f.name, isCoolingDown)
	f.until("the hold is forgotten", func() (isForgotten bool) {
		f.current.locked(func() { isForgotten = len(f.current.holds)+len(f.current.overdueHolds) == 0 })
		return isForgotten
	})
}

func TestProgressOfAnyHandleRestartsTheTimer(t *testing.T) {
	f := setUp(t, Config{})
	outer := f.take(Owner("job"), MaxHold(time.Hour))
	inner := f.take(Owner("job"), Reentrant())
	for range 3 {
		f.current.locked(func() { outer.progressAt -= 40 * time.Minute })
		f.expect(inner.ReportProgress(), nil)
	}
	f.expect(outer.Release(), nil)
	f.expect(inner.Err(), nil)
	f.expect(inner.Release(), nil)
	_, err := f.TryLock(f.ctx, f.name)
	f.expect(err, nil)
}

func TestOnceStoresAResultAfterItsLimit(t *testing.T) {
	for _, strict := range []bool{false, true} {
		f := setUp(t, Config{TTL: 10 * time.Second})
		options := OnceOptions{TTL: time.Hour, LockDelay: time.Millisecond, Repeatable: !strict, MaxHold: time.Hour}
		value, err := Once(f.ctx, f.Keeper, f.name, options, func(_ context.Context, l *Lock) (int, error) {
			f.current.locked(func() { age(l) })
			return 1, nil
		})
		if f.expect(err, ErrMaxHold); value != 1 || OutcomeOf(err) != Done {
			t.Fatal(value, OutcomeOf(err))
		}
		value, err = Once(f.ctx, f.Keeper, f.name, options, func(context.Context, *Lock) (int, error) { return 2, nil })
		if f.expect(err, nil); value != 1 {
			t.Fatal("the work ran again")
		}
	}
}

func TestOnceStoresTheMarkerForAnEffectAfterItsLimit(t *testing.T) {
	f := setUp(t, Config{TTL: 10 * time.Second})
	options := OnceOptions{TTL: time.Hour, LockDelay: time.Millisecond, MaxHold: time.Hour, Repeatable: true}
	effect := failure(Done, "a step is done")
	_, err := Once(f.ctx, f.Keeper, f.name, options, func(_ context.Context, l *Lock) (int, error) {
		f.current.locked(func() { age(l) })
		return 0, effect
	})
	f.expect(err, effect)
	_, err = Once(f.ctx, f.Keeper, f.name, options, func(context.Context, *Lock) (int, error) { return 2, nil })
	f.expect(err, ErrNoResult)
}

func TestANestedReadIsGrantedRefusedOrReported(t *testing.T) {
	f, writer := setUp(t, Config{TTL: 3 * time.Second}), setUp(t, Config{Label: "writer"})
	outer := f.take(Shared(), Owner("reader"))
	go writer.Lock(f.ctx, f.name)
	f.untilWaiters(1)
	if inner := f.take(Shared(), Owner("reader"), Reentrant()); inner.Token() != outer.Token() {
		t.Fatal("the tokens differ")
	}
	_, err := f.Lock(f.ctx, f.name, Shared(), Owner("reader"))
	f.expect(err, ErrDeadlock)
	for range 3 {
		go f.Lock(f.ctx, f.name, Shared())
	}
	f.untilReported("which waits because the name is held by this same program")
	if f.log.count("queued behind writer (session") != 1 {
		t.Fatal(f.log.lines)
	}
}

func TestADroppedHandleIsReportedAndStaysHeld(t *testing.T) {
	f := setUp(t, Config{})
	f.expect(f.take().Release(), nil)
	_, err := f.Group(f.name).Join(f.ctx, "")
	f.expect(err, nil)
	f.take()
	f.until("the report", func() bool {
		runtime.GC()
		return f.log.count(fmt.Sprintf("the handle of %q was dropped while it was held", f.name)) > 0
	})
	_, err = f.TryLock(f.ctx, f.name)
	if f.expect(err, ErrLocked); f.log.count("dropped") != 1 {
		t.Fatal(f.log.lines)
	}
}

func TestAProgramMaySetItsOwnFinalizerOnALock(t *testing.T) {
	withoutLogger, err := Connect(context.Background(), Config{ConnectTimeout: 30 * time.Second})
	f := setUp(t, Config{})
	f.expect(err, nil)
	defer withoutLogger.Close()
	for _, keeper := range []*Keeper{f.Keeper, withoutLogger} {
		lock, err := keeper.Lock(f.ctx, f.name)
		f.expect(err, nil)
		finalized := make(chan struct{}, 1)
		runtime.SetFinalizer(lock, func(*Lock) { finalized <- struct{}{} })
		f.expect(lock.Release(), nil)
		f.until("the finalizer", func() bool {
			runtime.GC()
			return len(finalized) == 1
		})
	}
}

func TestALazyKeeperNeedsNoClusterUntilItIsUsed(t *testing.T) {
	f := setUp(t, Config{Lazy: true})
	if f.current != nil {
		t.Fatal("it has connected")
	}
	f.take()
	setUp(t, Config{Lazy: true}).Close()
	_, err := Connect(f.ctx, Config{Lazy: true, TTL: 1})
	f.expect(err, ErrInvalid)
}

// brokenStream panics in one direction, and blocks in the other until it is closed.
type brokenStream struct {
	io.ReadCloser
	failsToRead bool
}

func (s brokenStream) Read(into []byte) (int, error) {
	if s.failsToRead {
		panic("injected")
	}
	return s.ReadCloser.Read(into)
}

func (brokenStream) Write([]byte) (int, error) { panic("injected") }

func breakStream(f *fixture, failsToRead bool) {
	idle, _ := io.Pipe()
	c := newConnection(idle, "")
	context.AfterFunc(f.current.ctx, func() { c.close(errEnded) })
	c.send(frameEnd, 0, nil)
	f.carry(c, brokenStream{idle, failsToRead})
}

func TestAPanicInAGoroutineOfTheClientEndsItsLocksAndWaits(t *testing.T) {
	for title, inject := range map[string]func(*fixture, *session){
		"the clock": func(_ *fixture, s *session) { s.holds[0] = nil },
		"the listener": func(f *fixture, s *session) {
			s.notices = append(s.notices, nil)
			r := s.submit(&wire.NumberedRequest{Operation: &wire.NumberedRequest_Acquire{Acquire: &wire.AcquireRequest{Names: []string{f.name + "/2"}}}})
			r.values = f.ctx
			f.Cleanup(func() { f.expect((<-r.done).err, ErrUnavailable) })
		},
		"the reconnection": func(_ *fixture, s *session) {
			s.config.Token = func(context.Context) (string, error) { panic("injected") }
			s.setLink(nil)
		},
		"the check for rivals": func(f *fixture, s *session) {
			s.config.Token = func(context.Context) (string, error) { panic("injected") }
			alone := &wire.Welcome{Topology: &wire.Topology{Members: []*wire.TopologyMember{{}}}}
			f.spawn(func() { _ = s.checkRivals("", alone, time.Minute) })
		},
		"the reader":          func(f *fixture, _ *session) { breakStream(f, true) },
		"the writer":          func(f *fixture, _ *session) { breakStream(f, false) },
		"the report of waits": func(f *fixture, s *session) { f.spawn(func() { s.reportWaits(map[string]*longWait{"": nil}) }) },
		"the storing of a result": func(f *fixture, s *session) {
			lock := &Lock{handle: &handle{session: s, cancel: func(error) {}}}
			s.locks[lock.token] = lock.handle
			go (&turn{keeper: f.Keeper, session: &session{id: 1}, lock: lock}).record(nil)
		},
		"a goroutine that exits": func(_ *fixture, s *session) {
			s.keeper.spawn(runtime.Goexit)
		},
	} {
		t.Run(title, func(t *testing.T) {
			f := setUp(t, Config{})
			lock, waited := f.take(), make(chan error)
			go func() {
				_, err := f.Lock(f.ctx, f.name)
				waited <- err
			}()
			f.untilWaiters(1)
			s := f.current
			s.locked(func() { inject(f, s) })
			f.expect(<-waited, ErrUnavailable)
			if err := lock.Err(); !errors.Is(err, ErrLost) || !strings.Contains(err.Error(), "has panicked") {
				t.Fatal(err)
			}
			f.untilReported("a goroutine of the client has panicked")
		})
	}
}

// brokenLogger panics at its first line, and blocks at the next.
type brokenLogger struct {
	recorder
	calls chan struct{}
	ended <-chan struct{}
}

func (b *brokenLogger) Handle(context.Context, slog.Record) error {
	if b.calls <- struct{}{}; len(b.calls) == 1 {
		panic("injected")
	}
	<-b.ended
	return nil
}

func TestALoggerThatPanicsOrBlocksStopsNothing(t *testing.T) {
	ended := make(chan struct{})
	defer close(ended)
	logger := &brokenLogger{calls: make(chan struct{}, 100), ended: ended}
	f := setUp(t, Config{Logger: slog.New(logger)})
	kept := f.take()
	for i := range 3 {
		err := f.WithLock(f.ctx, fmt.Sprint(f.name, i), func(ctx context.Context, _ *Lock) error {
			<-ctx.Done()
			return nil
		}, MaxHold(50*time.Millisecond))
		f.expect(err, ErrMaxHold)
	}
	f.until("the second line", func() bool { return len(logger.calls) == 2 })
	f.expect(kept.Release(), nil)
}

func TestOnceMatchesErrMaxHoldHoweverItsWorkEnds(t *testing.T) {
	for _, end := range []struct {
		value   any
		err     error
		outcome Outcome
	}{
		{nil, context.Canceled, Unknown},
		{nil, DidNothing(context.Canceled), NotDone},
		{"charged", nil, Done},
		{make(chan int), nil, Done},
	} {
		f := setUp(t, Config{})
		options := OnceOptions{TTL: time.Hour, MaxHold: time.Hour, LockDelay: time.Millisecond}
		_, err := Once(f.ctx, f.Keeper, f.name, options, func(ctx context.Context, l *Lock) (any, error) {
			l.session.locked(func() { age(l) })
			<-ctx.Done()
			return end.value, end.err
		})
		f.expect(err, ErrMaxHold)
		if OutcomeOf(err) != end.outcome || (end.err != nil && !errors.Is(err, end.err)) {
			t.Errorf("got %v with the outcome %q, want %v", err, OutcomeOf(err), end)
		}
	}
}
