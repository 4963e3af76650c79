package lockkeeper

import (
	"cmp"
	"context"
	"errors"
	"slices"
)

// WithLock waits for the lock as [Keeper.Lock] does, calls work, and releases the lock, even after a panic. The work's
// context ends when ctx or the lock does.
//
// The outcome of an error is [NotDone] if the work has not begun, and [Unknown] if it has failed. It is [Done] if the
// work has returned nil, but the lock was lost or the keeper was closed before that.
func (k *Keeper) WithLock(ctx context.Context, name string, work func(context.Context, *Lock) error, options ...Option) error {
	lock, err := k.Lock(ctx, name, options...)
	if err != nil {
		return err
	}
	err = serve(ctx, lock, work)
	switch end := lock.Err(); {
	case errors.Is(end, ErrReleased) || errors.Is(err, end):
		return err
	case err == nil:
		return failure(Done, "the work is done, but %w", errors.Unwrap(end))
	default:
		return errors.Join(err, end)
	}
}

func serve(ctx context.Context, lock *Lock, work func(context.Context, *Lock) error) error {
	defer lock.Release()
	if err := lock.begin(ctx); err != nil {
		return err
	}
	working, end := lock.bind(ctx)
	defer end()
	var err error
	if callWork(func() { err = work(working, lock) }); err != nil {
		return workFailure(ctx, err)
	}
	return nil
}

// begin marks the work as started. It checks ctx again, because a grant can race with its cancellation.
func (l *Lock) begin(ctx context.Context) error {
	if ctx.Err() != nil {
		return ended(ctx)
	}
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	if !l.isLive() {
		return l.cause
	}
	l.isWorking.Store(true)
	l.hasBegun = true
	return nil
}

// workFailure wraps the work's error. If the work just passes on another call's error that cancelled ctx, only the text
// is kept.
func workFailure(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); isReport(cause) && errors.Is(err, cause) {
		return &Error{Outcome: Unknown, Err: textOnly(ctx, err), fromWork: !reportsEffect(err, cause)}
	}
	return &Error{Outcome: Unknown, Err: err, fromWork: true}
}

// DidNothing wraps an error that the work of [Once] returns. It declares that the work had no effect, so the next
// caller may run it.
func DidNothing(err error) error {
	return &Error{Outcome: NotDone, Err: cmp.Or(err, errors.New("the work has done nothing")), isDeclared: true}
}

// declaresNothingDone reports whether err comes from DidNothing, ignoring errors of a nested Once.
func declaresNothingDone(err error) bool {
	switch err := err.(type) {
	case *Error:
		return err.isDeclared || (!err.fromOnce && declaresNothingDone(err.Err))
	case interface{ Unwrap() error }:
		return declaresNothingDone(err.Unwrap())
	case interface{ Unwrap() []error }:
		all := err.Unwrap()
		return len(all) > 0 && !slices.ContainsFunc(all, func(each error) bool { return !declaresNothingDone(each) })
	}
	return false
}
