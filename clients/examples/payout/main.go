// A payout on robfig/cron. Start it on every host, and each run happens on one of them.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"github.com/robfig/cron/v3"

	"lockkeeper"
)

const (
	// The clock may be set back a little after the scheduler has fired. Keep this below the period.
	earlyMax = 500 * time.Millisecond
	lateMax  = time.Hour
	// The cluster must remember a run for longer than lateMax plus the difference between the clocks of the hosts.
	remembered = 24 * time.Hour
	retryPause = 2 * time.Second
)

func main() {
	schedule, err := parse(cmp.Or(os.Getenv("SCHEDULE"), "0 0 4 * * *"))
	if err != nil {
		log.Fatal(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	keeper, err := lockkeeper.Connect(ctx, lockkeeper.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer keeper.Close()

	payout := job{name: "payout", schedule: schedule, strict: os.Getenv("STRICT") != "0", work: payOut}
	scheduler := cron.New()
	scheduler.Schedule(schedule, cron.FuncJob(func() { payout.runOnce(ctx, keeper) }))
	scheduler.Start()
	fmt.Println("waiting for the next run")
	<-ctx.Done()
	<-scheduler.Stop().Done() // A run in progress ends before the keeper is closed.
}

// parse refuses "@every", whose times depend on when each host has started.
func parse(expression string) (cron.Schedule, error) {
	parser := cron.NewParser(cron.Second | cron.Minute | cron.Hour | cron.Dom | cron.Month | cron.Dow)
	return parser.Parse("CRON_TZ=Europe/Berlin " + expression)
}

// dueTime returns the latest time of the schedule in UTC, because cron does not tell a job when it was due.
func dueTime(schedule cron.Schedule, now time.Time) (due time.Time, found bool) {
	next := schedule.Next(now.Add(-lateMax))
	for !next.IsZero() && !next.After(now.Add(earlyMax)) {
		due, next = next, schedule.Next(next)
	}
	return due.UTC(), !due.IsZero()
}

// lastAttemptTime lets a run give way to the next one, so that runs do not pile up in an outage.
func lastAttemptTime(schedule cron.Schedule, due time.Time) time.Time {
	if next := schedule.Next(due); !next.IsZero() && next.Sub(due) < lateMax {
		return next
	}
	return due.Add(lateMax)
}

type job struct {
	name     string
	schedule cron.Schedule
	strict   bool
	work     func(ctx context.Context, key string) error
}

func (j job) runOnce(ctx context.Context, keeper *lockkeeper.Keeper) {
	due, found := dueTime(j.schedule, time.Now())
	if !found {
		fmt.Printf("%s: no run was due in the last %s\n", j.name, lateMax)
		return
	}
	key := j.name + "/" + due.Format(time.RFC3339)
	hasBegun := false

	run := func(ctx context.Context, _ *lockkeeper.Lock) (string, error) {
		if time.Since(due) > lateMax {
			return "", lockkeeper.DidNothing(errors.New("it is too late for this run"))
		}
		// The key only keeps out the same run. The lock of the job keeps out other runs.
		lock, err := keeper.TryLock(ctx, j.name)
		if errors.Is(err, lockkeeper.ErrLocked) {
			return "skipped, because another run was in progress", nil
		}
		if err != nil {
			return "", lockkeeper.DidNothing(fmt.Errorf("the lock of the job is not available: %v", err))
		}
		defer lock.Release()
		hasBegun = true
		// Unlike ctx, the context of the lock outlasts a shutdown.
		return "done", j.work(lock.Context(), key)
	}

	// In an outage, the call fails on every host. So each repeats it, as long as it has not begun the work.
	options, until := lockkeeper.OnceOptions{TTL: remembered, Repeatable: !j.strict}, lastAttemptTime(j.schedule, due)
	result, err := lockkeeper.Once(ctx, keeper, key, options, run)
	for !hasBegun && lockkeeper.OutcomeOf(err) == lockkeeper.NotDone {
		log.Printf("%s has not begun: %v", key, err)
		select {
		case <-ctx.Done():
		case <-time.After(retryPause):
		}
		if ctx.Err() != nil || !time.Now().Before(until) {
			break
		}
		result, err = lockkeeper.Once(ctx, keeper, key, options, run)
	}
	if err != nil {
		result = fmt.Sprint(lockkeeper.OutcomeOf(err), ": ", err)
	}
	fmt.Printf("%s: %s\n", key, result)
}

func payOut(ctx context.Context, key string) error {
	request, err := http.NewRequestWithContext(ctx, "POST", os.Getenv("PROVIDER_URL"), strings.NewReader(key))
	if err != nil {
		return lockkeeper.DidNothing(err)
	}
	response, err := (&http.Client{Timeout: time.Minute}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= 300 {
		return fmt.Errorf("the provider has answered %s", response.Status)
	}
	return nil
}
