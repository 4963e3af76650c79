package lockkeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"lockkeeper/internal/wire"
)

// ScheduleOptions are the settings of [Keeper.Schedule]. Either Cron or Every is required.
type ScheduleOptions struct {
	// Cron is a cron expression, such as "0 2 * * *". With six fields, the first gives the seconds.
	Cron string
	// TimeZone is the time zone of Cron, such as "Europe/Berlin". The default is UTC.
	TimeZone string
	// Every is the interval between the starts of two runs, up to 31 days.
	Every time.Duration
	// AtMost limits the duration of a run. A longer run fails and loses its lock with [ErrMaxHold], so that another
	// host may run.
	AtMost time.Duration
	// AtLeast is the minimum time between the starts of two runs.
	AtLeast time.Duration
	// QueueWhenLate delays a run that cannot begin on time. By default, such a run is skipped.
	QueueWhenLate bool
	// Repeatable lets another host repeat a run that a crash, a lost session or a shutdown has interrupted.
	Repeatable bool
	// Label shows operators which host this is.
	Label string
	// OnError receives the errors of runs and outages, [ErrMissed] for a run that is skipped or cannot start, and
	// [ErrNoResult] for an interrupted run. It is called between runs, in the caller's goroutine. By default, errors
	// are logged.
	OnError func(error)
}

// Run is one run of a scheduled job. It holds the job's lock.
type Run struct {
	*Lock
	// Due is the time for which Cron scheduled this run, even if it is late or repeated. It is zero with Every.
	Due time.Time
}

// Schedule calls work at each time of Cron, or once per period, on just one of the hosts that share this schedule. It
// continues through outages and failed runs. It returns when ctx ends, the keeper is closed, or with [ErrInvalid], but
// not during a run.
//
// The work's context ends with the run's lock, or when a lock that ctx is bound to is lost. As in [Once], cancelling
// ctx interrupts only repeatable work, so an orderly stop lets any other run finish.
func (k *Keeper) Schedule(ctx context.Context, name string, options ScheduleOptions, work func(context.Context, Run) error) error {
	if (options.Cron == "") == (options.Every == 0) {
		return invalid("a schedule takes either Every, or Cron with an optional TimeZone")
	}
	if err := cmp.Or(
		checkDuration("Every", cmp.Or(options.Every, keptMax), time.Millisecond, keptMax),
		checkDuration("AtMost", options.AtMost, 0, keptMax),
		checkDuration("AtLeast", options.AtLeast, 0, keptMax),
	); err != nil {
		return err
	}
	if options.OnError == nil {
		options.OnError = func(err error) { k.reports.always(fmt.Sprintf("the schedule %q: %v", name, err)) }
	}
	for failures := 0; ; {
		o := newOffer(k, name, options)
		reply, err := o.take(ctx)
		switch {
		case err == nil && reply.Report != nil:
			failures = 0
			options.OnError(reportError(name, reply.Report))
		case err == nil:
			failures = 0
			o.perform(ctx, Run{o.lock, dueOf(reply.GetDueMs())}, work)
		case ctx.Err() != nil || errors.Is(err, ErrClosed) || errors.Is(err, ErrInvalid):
			return err
		default:
			options.OnError(err)
			select {
			case <-ctx.Done():
			case <-k.ctx.Done():
			case <-time.After(10 * backoff(failures)):
			}
			failures++
		}
	}
}

// offer is this host's request to perform a schedule's next run.
type offer struct {
	*turn
	options ScheduleOptions
}

// newOffer leaves turn.Repeatable unset, because the cluster records each granted run as begun. The TTL limits the
// retries of recording the outcome.
func newOffer(k *Keeper, name string, options ScheduleOptions) offer {
	t := &turn{keeper: k, key: name, run: randomKey(), OnceOptions: OnceOptions{TTL: 24 * time.Hour}}
	t.offered = &wire.AcquireRequest{
		Names: []string{name}, Mode: wire.ClaimMode_CLAIM_MODE_SCHEDULE, Label: options.Label, Run: &t.run, Repeatable: &options.Repeatable,
		Schedule: &wire.ScheduleOffer{
			Cron: options.Cron, TimeZone: options.TimeZone, EveryMs: milliseconds(options.Every),
			AtLeastMs: milliseconds(options.AtLeast), QueueWhenLate: options.QueueWhenLate,
		},
	}
	return offer{t, options}
}

var errPanicked = errors.New("the work has panicked")

// perform calls the work, and ends the run even after a panic.
func (o offer) perform(ctx context.Context, run Run, work func(context.Context, Run) error) {
	outer := ctx
	if !o.options.Repeatable {
		var stop func()
		outer, stop = withOnlyLosses(ctx)
		defer stop()
	}
	working, unbind := o.lock.bind(outer)
	overrun := make(chan (<-chan bool), 1)
	var limit *time.Timer
	if o.options.AtMost > 0 {
		limit = time.AfterFunc(o.options.AtMost, func() {
			o.keeper.guard(func() {
				defer close(overrun)
				o.loss = fmt.Errorf("%w of %v", ErrMaxHold, o.options.AtMost)
				overrun <- o.recordFailure(o.loss)
			})
		})
	}
	err := errPanicked
	defer func() {
		unbind()
		if limit != nil && !limit.Stop() {
			recorded := <-overrun
			o.conclude(ctx, recorded, err, o.lock.Err())
			return
		}
		end := o.lock.Err()
		isStopped := outer.Err() != nil || errors.Is(end, ErrLost) || errors.Is(end, ErrClosed)
		o.conclude(ctx, o.recordEnd(err, isStopped), err, end)
	}()
	callWork(func() { err = work(working, run) })
}

func (o offer) recordEnd(err error, isStopped bool) <-chan bool {
	switch {
	case err == nil:
		return o.record(new(""))
	case !isStopped:
		return o.recordFailure(err)
	case o.options.Repeatable || hasDoneNothing(err):
		return o.record(nil)
	}
	o.lock.Release() // Without an outcome, the run counts as interrupted.
	return nil
}

// recordFailure records the run as failed, with a shortened message. It replaces U+FFFD, which the cluster refuses as
// broken text.
func (o offer) recordFailure(err error) <-chan bool {
	o.hasFailed = new(true)
	// Convert the error to a string before truncating, because its Format method may ignore the precision.
	message := fmt.Sprintf("%.200s", fmt.Sprint(err))
	return o.record(new(strings.ReplaceAll(string([]rune(message)), "\ufffd", "?")))
}

// conclude reports a run's errors to the program. It waits until the outcome is recorded, because the next offer could
// otherwise repeat the run.
func (o offer) conclude(ctx context.Context, recorded <-chan bool, err, end error) {
	var isRecorded bool
	isAnswered := func() bool {
		if recorded == nil {
			return true
		}
		select {
		case isRecorded = <-recorded:
			recorded = nil
		case <-time.After(o.keeper.config.ConnectTimeout):
		}
		return recorded == nil
	}
	isAnswered()
	switch isLost := errors.Is(end, ErrLost); {
	case err == errPanicked:
		return
	case err != nil && hasDoneNothing(err):
		o.options.OnError(&Error{Outcome: NotDone, Err: err, fromOnce: true})
	case err != nil && isLost && !errors.Is(err, end):
		o.options.OnError(errors.Join(workFailure(ctx, err), end))
	case err != nil:
		o.options.OnError(workFailure(ctx, err))
	case isLost:
		o.options.OnError(failure(Done, "the run of %q is done, but %w", o.key, errors.Unwrap(end)))
	case !isRecorded:
		o.options.OnError(failure(Done, "%w: the run of %q is done, but is not recorded", ErrUnavailable, o.key))
	}
	for ctx.Err() == nil && o.keeper.ctx.Err() == nil && !isAnswered() {
		o.options.OnError(failure(NotDone, "%w: %q waits until its last run is recorded", ErrUnavailable, o.key))
	}
}

func reportError(name string, report *wire.ScheduleReport) error {
	run := fmt.Sprintf("the run of %q", name)
	if report.DueMs != 0 {
		run += " at " + dueOf(report.DueMs).Format(time.RFC3339)
	}
	switch report.Kind {
	case wire.ScheduleReportKind_SCHEDULE_REPORT_KIND_INTERRUPTED:
		return failure(Unknown, "%w: %s was interrupted: %s", ErrNoResult, run, report.Message)
	case wire.ScheduleReportKind_SCHEDULE_REPORT_KIND_SKIPPED:
		return failure(NotDone, "%w: %s was skipped: %s", ErrMissed, run, report.Message)
	}
	return failure(NotDone, "%w: %s cannot start: %s", ErrMissed, run, report.Message)
}

func dueOf(ms uint64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(ms)).UTC()
}
