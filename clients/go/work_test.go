package lockkeeper_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"lockkeeper"
	"lockkeeper/locktest"
)

func expectOutcome(t *testing.T, err error, want lockkeeper.Outcome) {
	t.Helper()
	if got := lockkeeper.OutcomeOf(err); err == nil || got != want {
		t.Fatalf("got %q for %v, want %q", got, err, want)
	}
}

func TestTheContextOfWithLockEndsWithTheCallersAndWithALoss(t *testing.T) {
	node := locktest.Start(t)
	keeper := node.Connect()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	err := keeper.WithLock(ctx, "a", func(ctx context.Context, _ *lockkeeper.Lock) error {
		node.Lose("a")
		<-ctx.Done()
		expect(t, context.Cause(ctx), lockkeeper.ErrLost)
		return nil
	})
	expect(t, err, lockkeeper.ErrLost)
	expectOutcome(t, err, lockkeeper.Done)

	err = keeper.WithLock(ctx, "a", func(ctx context.Context, _ *lockkeeper.Lock) error {
		cancel()
		return ctx.Err()
	})
	expect(t, err, context.Canceled)
	expectOutcome(t, err, lockkeeper.Unknown)
	_, err = keeper.TryLock(context.Background(), "a")
	expect(t, err, nil)
}

func TestWorkThatReturnsTheErrorOfAnotherCallDoesNotReportItAsItsOwn(t *testing.T) {
	ctx, keeper, name := start(t)
	done := &lockkeeper.Error{Outcome: lockkeeper.Done, Err: lockkeeper.ErrNoResult}
	for isStrict, other := range map[bool]error{false: done, true: lockkeeper.DidNothing(lockkeeper.ErrNoResult)} {
		key, options := fmt.Sprint(name, isStrict), lockkeeper.OnceOptions{TTL: time.Hour, Repeatable: !isStrict}
		group, cancel := context.WithCancelCause(ctx)
		work := func(ctx context.Context, _ *lockkeeper.Lock) (int, error) {
			if cancel(other); isStrict { // Its own context is not cancelled.
				ctx = group
			}
			return 0, context.Cause(ctx)
		}
		_, err := lockkeeper.Once(group, keeper, key, options, work)
		expectOutcome(t, err, lockkeeper.Unknown)
		_, readErr := keeper.Group(name).Members(group)
		expectOutcome(t, readErr, lockkeeper.NotDone)
		if both := errors.Join(err, readErr); errors.Is(both, lockkeeper.ErrNoResult) {
			t.Fatal(both)
		}
		if _, err := lockkeeper.Once(ctx, keeper, key, options, work); (err != nil) != isStrict {
			t.Fatalf("with Repeatable %v, the next caller got %v", !isStrict, err)
		}
	}
}

func TestStrictWorkKeepsTheValuesAndTheDeadlineOfItsCallerButIsNotCancelledWithIt(t *testing.T) {
	type key struct{}
	for isRepeatable, want := range map[bool]error{false: nil, true: context.Canceled} {
		ctx, keeper, name := start(t)
		caller, hangUp := context.WithCancel(context.WithValue(ctx, key{}, 7))
		options := lockkeeper.OnceOptions{TTL: time.Hour, Repeatable: isRepeatable}
		_, err := lockkeeper.Once(caller, keeper, name, options, func(working context.Context, _ *lockkeeper.Lock) (int, error) {
			hangUp()
			got, _ := working.Deadline()
			if wanted, _ := ctx.Deadline(); !got.Equal(wanted) || working.Value(key{}) != 7 {
				t.Errorf("the work has the deadline %v and the value %v", got, working.Value(key{}))
			}
			return 1, working.Err()
		})
		expect(t, err, want)
	}
}

func TestStrictWorkIsCancelledWhenALockAroundItIsLost(t *testing.T) {
	node := locktest.Start(t)
	keeper := node.Connect()
	starts := map[string]func(context.Context, string, func(context.Context)){
		"Once": func(ctx context.Context, name string, work func(context.Context)) {
			lockkeeper.Once(ctx, keeper, name, lockkeeper.OnceOptions{TTL: time.Hour}, func(ctx context.Context, _ *lockkeeper.Lock) (int, error) {
				work(ctx)
				return 0, nil
			})
		},
		"Schedule": func(ctx context.Context, name string, work func(context.Context)) {
			keeper.Schedule(ctx, name, lockkeeper.ScheduleOptions{Every: time.Hour}, func(ctx context.Context, _ lockkeeper.Run) error {
				work(ctx)
				return nil
			})
		},
	}
	for call, start := range starts {
		for _, shape := range []string{"the work's context", "the lock's context", "a second lock in between", "after a hang-up"} {
			t.Run(call+", "+shape, func(t *testing.T) {
				name, cause := t.Name(), errors.New("the work has not run")
				caller, hangUp := context.WithCancel(t.Context())
				defer hangUp()
				work := func(ctx context.Context) {
					if shape == "after a hang-up" {
						hangUp()
					}
					node.Lose(name)
					select {
					case <-ctx.Done():
					case <-time.After(10 * time.Second):
					}
					cause = context.Cause(ctx)
				}
				keeper.WithLock(caller, name, func(ctx context.Context, outer *lockkeeper.Lock) error {
					switch shape {
					case "the lock's context":
						ctx = outer.Context()
					case "a second lock in between":
						return keeper.WithLock(ctx, name+"/second", func(ctx context.Context, _ *lockkeeper.Lock) error {
							start(ctx, name+"/work", work)
							return nil
						})
					}
					start(ctx, name+"/work", work)
					return nil
				})
				expect(t, cause, lockkeeper.ErrLost)
			})
		}
	}
}

func TestStrictWorkOutlastsTheLossOfALockFromWhichItsCallerHasDetachedIt(t *testing.T) {
	node := locktest.Start(t)
	keeper := node.Connect()
	keeper.WithLock(t.Context(), "a", func(ctx context.Context, _ *lockkeeper.Lock) error {
		node.Lose("a")
		<-ctx.Done()
		options := lockkeeper.OnceOptions{TTL: time.Hour}
		_, err := lockkeeper.Once(context.WithoutCancel(ctx), keeper, "refund", options, func(ctx context.Context, _ *lockkeeper.Lock) (int, error) {
			time.Sleep(100 * time.Millisecond)
			return 0, ctx.Err()
		})
		expect(t, err, nil)
		return nil
	})
}
