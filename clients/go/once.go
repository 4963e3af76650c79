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

// Markers stand for a result in all clients. They are not JSON, so that none mistakes them for one.
const (
	markerDone    = "(done)"
	markerUnknown = "(unknown)"

	resultBytesMax = 16 << 10
)

// OnceOptions are the settings of [Once]. TTL is required.
type OnceOptions struct {
	// TTL is how long the result is stored for later callers, up to 31 days.
	TTL time.Duration
	// Fingerprint identifies the work. While the key is in use with another one, the error is [ErrConflict].
	Fingerprint string
	// LockDelay is how long nobody takes over if the caller that runs the work is lost. That gives it time
	// to reconnect and store its result. The default is the TTL of the session.
	LockDelay time.Duration
	// Repeatable lets the next caller repeat work whose caller was lost or that has failed, unless its error
	// contains an [Error] whose outcome is [Done] or [Unknown].
	Repeatable bool
	// MaxHold limits the work as the option [MaxHold] limits a lock. At the limit the key becomes unknown, unless
	// the work is repeatable. Work that returns later still stores its result, as after any loss.
	MaxHold time.Duration
}

// Once runs work unless it has been done for this key. The first caller runs it, callers that come meanwhile
// wait, and all get the result as it was stored: JSON of at most 16 KiB, which clients in other languages share.
//
// Work that has begun runs again only if it has returned [DidNothing]. If it fails otherwise, panics or dies, others
// get [ErrNoResult] with the outcome [Unknown]. If Once returns an error with the outcome [Done], do not repeat the
// work. If this call ran it, the result is returned along with that error.
//
// The context limits the wait. Work that has begun gets its values and its deadline, but only repeatable work is
// cancelled with it: a caller that hangs up would otherwise make the key unknown. If it is the context of a lock, or of
// work under one, the loss of that lock cancels any work.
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

	hasReturned, hasOutcome := false, false // Encoding the result can panic too.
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

// withMaxHold adds a passed limit to err, because work often returns only the error of its context.
func withMaxHold(err, loss error) error {
	if !errors.Is(loss, ErrMaxHold) || errors.Is(err, ErrMaxHold) {
		return err
	}
	return fmt.Errorf("%w; %w", err, errors.Unwrap(loss))
}

// encodeResult returns a marker along with an error.
func encodeResult(value any) (string, error) {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(value); err != nil {
		return markerDone, err
	}
	// The cluster takes U+FFFD for broken text, and JSON has another way to write it.
	data := strings.ReplaceAll(strings.ToValidUTF8(strings.TrimSpace(text.String()), "\ufffd"), "\ufffd", `\ufffd`)
	if len(data) > resultBytesMax {
		return markerDone, fmt.Errorf("%w: it has %d bytes, and %d fit; return less, such as an id", ErrLimit, len(data), resultBytesMax)
	}
	return data, nil
}

func decodeResult[T any](key, data string) (value T, err error) {
	switch data {
	case "": // This is TypeScript's undefined.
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

// unmarshal puts a [json.Number] into values of type any if a float64 would round one of the integers.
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
