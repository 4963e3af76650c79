package lockkeeper

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The clients of all languages store these markers in place of a result. They are not JSON, so they can't be mistaken
// for one.
const (
	markerDone    = "(done)"
	markerUnknown = "(unknown)"

	resultBytesMax = 16 << 10
)

// OnceOptions are the settings of [Once]. TTL is required.
type OnceOptions struct {
	// TTL is how long the result is stored for later callers, up to 31 days.
	TTL time.Duration
	// Fingerprint identifies the work. If the key is in use with a different fingerprint, the error is [ErrConflict].
	Fingerprint string
	// LockDelay is how long other callers wait before they take over from a caller that has lost its session. It gives
	// that caller time to reconnect and store its result. The default is the session's TTL.
	LockDelay time.Duration
	// Repeatable lets the next caller repeat work that has failed or lost its session, unless the work's error wraps an
	// [Error] whose outcome is [Done] or [Unknown].
	Repeatable bool
	// MaxHold limits the work as the option [MaxHold] limits a lock. At the limit, the outcome becomes [Unknown],
	// unless the work is repeatable. Work that returns later still stores its result.
	MaxHold time.Duration
}

// Once runs work unless it has been done for this key. The first caller runs it, concurrent callers wait, and all get
// the stored result: JSON of at most 16 KiB, which clients in other languages share.
//
// Unless [OnceOptions.Repeatable] is set, work that has begun runs again only if it has returned [DidNothing]. If it
// returns another error, panics or dies, other callers get [ErrNoResult] with the outcome [Unknown]. If Once returns an
// error with the outcome [Done], do not repeat the work. If this call ran it, the result is returned along with that
// error.
//
// The context limits the wait. The work inherits its values and deadline, but only repeatable work is cancelled with
// it: a caller that hangs up would otherwise leave the outcome unknown. If ctx is bound to a lock, losing that lock
// cancels the work in either case.
func Once[T any](ctx context.Context, k *Keeper, key string, options OnceOptions, work func(context.Context, *Lock) (T, error)) (T, error) {
	var none T
	options.LockDelay = cmp.Or(options.LockDelay, k.config.TTL)
	t := &turn{keeper: k, key: key, run: randomKey(), OnceOptions: options}
	reply, err := t.take(ctx)
	if err != nil {
		return none, err
	}
	if stored := reply.StoredResult; stored != nil {
		return decodeResult[T](key, stored.Data)
	}

	hasReturned, hasOutcome := false, false // hasOutcome is set later, because encoding the result can panic too.
	defer func() {
		if !hasOutcome {
			t.fail(ctx, hasReturned || !options.Repeatable)
		}
	}()
	outer := ctx
	if !options.Repeatable {
		var stop func()
		outer, stop = withOnlyLosses(ctx)
		defer stop()
		if deadline, hasDeadline := ctx.Deadline(); hasDeadline {
			outer, stop = context.WithDeadline(outer, deadline)
			defer stop()
		}
	}
	working, end := t.lock.bind(outer)
	defer end()
	var value T
	callWork(func() { value, err = work(working, t.lock) })
	hasReturned = true
	t.lock.isWorking.Store(false)
	loss := t.lock.Err()
	if err != nil {
		hasOutcome = true
		failed := t.failWith(ctx, workFailure(ctx, err))
		failed.Err = withMaxHold(failed.Err, loss)
		return none, failed
	}

	data, err := encodeResult(value)
	hasOutcome = true
	isStored := t.finish(ctx, &data, storeTimeout)
	var risk string
	if options.Repeatable {
		risk = ", so another caller may run it too"
	}
	switch {
	case err != nil:
		return value, failure(Done, "the work for %q is done, but its result can't be stored: %w", key, withMaxHold(err, loss))
	case errors.Is(loss, ErrMaxHold):
		return value, failure(Done, "the work for %q is done, but %w%s", key, errors.Unwrap(loss), risk)
	case errors.Is(loss, ErrLost) || !isStored:
		return value, failure(Done, "the work for %q is done, but %w%s", key, ErrLost, risk)
	}
	if value, err := decodeResult[T](key, data); err == nil {
		return value, nil
	}
	return value, failure(Done, "the work for %q is done, but JSON can't be decoded into its result type", key)
}

// withMaxHold adds [ErrMaxHold] to err if the maximum hold ended the lock, because work often returns only its
// context's error.
func withMaxHold(err, loss error) error {
	if !errors.Is(loss, ErrMaxHold) || errors.Is(err, ErrMaxHold) {
		return err
	}
	return fmt.Errorf("%w; %w", err, errors.Unwrap(loss))
}

// encodeResult returns JSON, or markerDone and an error if the value can't be stored.
func encodeResult(value any) (string, error) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return markerDone, err
	}
	// Escape U+FFFD, which the cluster refuses as broken text.
	data := strings.ReplaceAll(strings.ToValidUTF8(strings.TrimSpace(text.String()), "\ufffd"), "\ufffd", `\ufffd`)
	if len(data) > resultBytesMax {
		return markerDone, fmt.Errorf("%w: it has %d bytes, and %d fit; return less, such as an id", ErrLimit, len(data), resultBytesMax)
	}
	return data, nil
}

func decodeResult[T any](key, data string) (value T, err error) {
	switch data {
	case "": // TypeScript stores undefined this way.
	case markerUnknown:
		err = unknownResult(key)
	case markerDone:
		err = failure(Done, "%w: the work for %q is done, but its result could not be stored; do not repeat it", ErrNoResult, key)
	default:
		if err = unmarshal(data, &value); err != nil {
			err = failure(Done, "%w: the work for %q is done, but its result can't be read: %w", ErrNoResult, key, err)
		}
	}
	return value, err
}

var stringOrNumber = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|\d[\d.eE+-]*`)

// unmarshal is like [json.Unmarshal], but uses [json.Number] if a float64 would round one of the integers.
func unmarshal(data string, value any) error {
	if !slices.ContainsFunc(stringOrNumber.FindAllString(data, -1), isRounded) || !json.Valid([]byte(data)) {
		return json.Unmarshal([]byte(data), value)
	}
	decoder := json.NewDecoder(strings.NewReader(data))
	decoder.UseNumber()
	return decoder.Decode(value)
}

func isRounded(literal string) bool {
	number, _ := strconv.ParseFloat(literal, 64)
	return !strings.ContainsAny(literal, `".eE`) && strconv.FormatFloat(number, 'f', -1, 64) != literal
}

func unknownResult(key string) error {
	const waysOn = `check whether it took effect, and then run "lockkeeper settle". ` +
		"To avoid this, return DidNothing from work that has failed without an effect, or set Repeatable if it may repeat"
	return failure(Unknown, "%w: the work for %q was started; %s", ErrNoResult, key, waysOn)
}
