package lockkeeper_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"lockkeeper"
	"lockkeeper/locktest"
)

func TestAStopCancelsOnlyARepeatableRunWhichTheNextHostThenGets(t *testing.T) {
	keeper := locktest.Start(t).Connect()
	options := lockkeeper.ScheduleOptions{Every: time.Hour, OnError: func(error) {}}
	for _, options.Repeatable = range []bool{true, false} {
		limited, end := context.WithTimeout(t.Context(), time.Minute)
		defer end()
		ctx, stop := context.WithCancel(limited)
		err := keeper.Schedule(ctx, "a", options, func(ctx context.Context, _ lockkeeper.Run) error {
			if stop(); (ctx.Err() != nil) != options.Repeatable {
				t.Error("with Repeatable", options.Repeatable, "the context of the run has", ctx.Err())
			}
			return ctx.Err()
		})
		stop()
		expect(t, err, context.Canceled)
	}
}

func TestAPeriodWithoutAUnitIsRefused(t *testing.T) {
	err := locktest.Start(t).Connect().Schedule(t.Context(), "a", lockkeeper.ScheduleOptions{Every: 3600}, nil)
	expect(t, err, lockkeeper.ErrInvalid)
}

// formatted ignores the precision of its verb, as the errors of github.com/pkg/errors do.
type formatted struct{ error }

func (e formatted) Format(state fmt.State, _ rune) { io.WriteString(state, e.Error()) }

func TestAPanicAndErrorsOfAnyTextAreRecordedAsFailures(t *testing.T) {
	keeper := locktest.Start(t).Connect()
	options := lockkeeper.ScheduleOptions{Every: time.Millisecond, OnError: func(err error) {
		if errors.Is(err, lockkeeper.ErrNoResult) {
			t.Error(err)
		}
	}}
	steps := []func() error{
		func() error { return errors.New(strings.Repeat("\xff\ufffd\x00", 10_000)) },
		func() error { return formatted{errors.New(strings.Repeat("<p>Bad gateway</p>", 1_000))} },
		func() error { return formatted{} },
		func() error { panic("first") },
		func() error { panic("second") },
	}
	for _, want := range []string{"first", "second"} {
		func() {
			defer func() {
				if got := recover(); got != want {
					t.Error(got)
				}
			}()
			ctx, end := context.WithTimeout(t.Context(), time.Minute)
			defer end()
			t.Error(keeper.Schedule(ctx, "a", options, func(context.Context, lockkeeper.Run) error {
				step := steps[0]
				steps = steps[1:]
				return step()
			}))
		}()
	}
}
