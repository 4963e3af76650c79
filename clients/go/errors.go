package lockkeeper

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockkeeper/internal/wire"
)

// Errors wrap these causes. Test for them with [errors.Is].
var (
	// ErrLocked means that a call which does not wait could not be granted at once.
	ErrLocked = errors.New("held by somebody else")
	// ErrLost means that somebody else may hold the lock now, or soon. Stop the work.
	ErrLost = errors.New("the lock is lost")
	// ErrMaxHold means that a lock was lost because of [MaxHold]. Such an error matches [ErrLost] too.
	ErrMaxHold = errors.New("it was held for longer than its maximum hold")
	// ErrReleased means that this program has released the lock.
	ErrReleased = errors.New("the lock is released")
	// ErrUnavailable means that no node served the call in time, or that the session ended first.
	ErrUnavailable = errors.New("the cluster is unavailable")
	// ErrClosed means that [Keeper.Close] has been called.
	ErrClosed = errors.New("the keeper is closed")
	// ErrNoResult means that the work of [Once] has run, but its result can't be returned. It also reports an
	// interrupted scheduled run.
	ErrNoResult = errors.New("there is no result")
	// ErrMissed means that a scheduled run was skipped or cannot start.
	ErrMissed = errors.New("a run is missed")
)

// Code is the reason for a refusal. Its values are those of RefusalCode in lockkeeper.proto.
type Code string

// These are the most frequent refusals. Test for them with [errors.Is].
const (
	ErrInvalid          Code = "INVALID"
	ErrConflict         Code = "CONFLICT"
	ErrDeadlock         Code = "DEADLOCK"
	ErrLimit            Code = "LIMIT"
	ErrUnauthenticated  Code = "UNAUTHENTICATED"
	ErrPermissionDenied Code = "PERMISSION_DENIED"
)

func (c Code) Error() string { return string(c) }

// Outcome says whether a call, or the work that it ran, took effect.
type Outcome string

const (
	// NotDone means that the call had no effect. It is safe to try again.
	NotDone Outcome = "not done"
	// Done means that the work has succeeded. Do not repeat it.
	Done Outcome = "done"
	// Unknown means that the work, or a part of it, may have taken effect. Check before you repeat it.
	Unknown Outcome = "unknown"
)

// Error is a failure with its outcome.
type Error struct {
	Outcome Outcome
	Err     error
	// fromWork is true if Err came from the caller's work function, rather than from an operation of this package.
	fromWork bool
	// isDeclared marks an error from DidNothing. fromOnce marks an error from Once or Schedule, so that an enclosing
	// Once ignores a DidNothing inside it.
	isDeclared, fromOnce bool
}

func (e *Error) Error() string {
	return "lockkeeper: " + strings.TrimPrefix(e.Err.Error(), "lockkeeper: ")
}

func (e *Error) Unwrap() error { return e.Err }

// OutcomeOf returns the outcome of the call that returned err. It is Unknown unless err says otherwise.
func OutcomeOf(err error) Outcome {
	var report *Error
	switch {
	case err == nil:
		return Done
	case !errors.As(err, &report), report.Outcome == NotDone && mayHaveTakenEffect(err):
		return Unknown
	}
	return report.Outcome
}

// mayHaveTakenEffect reports whether err wraps the error of an operation whose outcome is Done or Unknown.
func mayHaveTakenEffect(err error) bool { return reportsEffect(err, nil) }

// reportsEffect is like mayHaveTakenEffect, but ignores the errors in the chain of other.
func reportsEffect(err, other error) bool {
	switch err := err.(type) {
	case *Error:
		return !errors.Is(other, err) && ((err.Outcome != NotDone && !err.fromWork) || reportsEffect(err.Err, other))
	case interface{ Unwrap() error }:
		return reportsEffect(err.Unwrap(), other)
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(err.Unwrap(), func(each error) bool { return reportsEffect(each, other) })
	}
	return false
}

// ended returns the error for a call whose context has ended. If the cause is another call's error, as in an errgroup,
// only its text is kept, so that [errors.Is] does not match it.
func ended(ctx context.Context) error {
	switch cause := context.Cause(ctx); {
	case cause == ctx.Err():
		return notDone(cause)
	case cause != errNoReply && isReport(cause):
		return notDone(textOnly(ctx, cause))
	default:
		return failure(NotDone, "%w: %w", cause, ctx.Err())
	}
}

// isReport reports whether err wraps an error of this package.
func isReport(err error) bool {
	causes := []error{ErrLocked, ErrLost, ErrReleased, ErrUnavailable, ErrClosed, ErrNoResult}
	return errors.As(err, new(*Error)) || codeOf(err) != "" ||
		slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

func textOnly(ctx context.Context, cause error) error {
	return fmt.Errorf("%w, after another error (%v)", ctx.Err(), cause)
}

func failure(outcome Outcome, format string, args ...any) error {
	return &Error{Outcome: outcome, Err: fmt.Errorf(format, args...)}
}

func notDone(cause error) error { return &Error{Outcome: NotDone, Err: cause} }

func invalid(format string, args ...any) error {
	return failure(NotDone, "%w: %w", ErrInvalid, fmt.Errorf(format, args...))
}

func refused(refusal *wire.Refusal) error {
	code := Code(strings.TrimPrefix(refusal.Code.String(), "REFUSAL_CODE_"))
	return failure(NotDone, "%w: %s", code, refusal.Message)
}

func codeOf(err error) (code Code) {
	errors.As(err, &code)
	return code
}

// isTransient reports whether the same request is worth sending again, perhaps to another node.
func (c Code) isTransient() bool {
	return c == "NO_LEADER" || c == "STOPPING" || c == "BUSY" || c == "INTERNAL"
}

func (c Code) isDenial() bool { return c == ErrUnauthenticated || c == ErrPermissionDenied }

func (c Code) endsSession() bool {
	return c == "SESSION_EXPIRED" || c == "SESSION_UNKNOWN" || c == "SESSION_FOREIGN"
}
