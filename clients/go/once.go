package lockkeeper

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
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
	// AtMostOnce lets nobody take over from a caller that is lost, is closed or panics.
	// Others get [ErrNoResult] with the outcome [Unknown] instead.
	AtMostOnce bool
}

// Once runs work unless it has been done for this key. The first caller runs it, callers that come meanwhile
// wait, and all get the result as it was stored: JSON of at most 16 KiB, which clients in other languages share.
//
// Work that returns an error is run again by the next caller, unless that error contains an [Error] whose
// outcome is [Done] or [Unknown]. If Once returns an error with the outcome Done, do not repeat the work.
// If this call ran it, the result is returned along with that error.
func Once[T any](ctx context.Context, k *Keeper, key string, options OnceOptions, work func(context.Context, *Lock) (T, error)) (T, error) {
	var none T
	options.LockDelay = cmp.Or(options.LockDelay, k.config.TTL)
	t := &turn{keeper: k, key: key, OnceOptions: options}
	stored, err := t.take(ctx)
	if err != nil {
		return none, err
	}
	if stored != nil {
		return decodeResult[T](key, stored.Data)
	}

	hasReturned := false
	defer func() {
		if !hasReturned {
			t.fail(ctx, options.AtMostOnce)
		}
	}()
	working, end := t.lock.bind(ctx)
	defer end()
	value, err := work(working, t.lock)
	hasReturned = true
	if err != nil {
		// Work that was interrupted may have sent a request whose reply it has not seen.
		t.fail(ctx, mayHaveTakenEffect(err) || (options.AtMostOnce && working.Err() != nil))
		return none, workFailure(err)
	}

	wasLost := t.lock.State() == Lost
	data, err := encodeResult(value)
	isStored := t.finish(ctx, data)
	switch {
	case err != nil:
		return value, failure(Done, "the work for %q is done, but its result can't be stored: %w", key, err)
	case wasLost || !isStored:
		return value, failure(Done, "the work for %q is done, but %w, so another caller may run it too", key, ErrLost)
	}
	if value, err := decodeResult[T](key, data); err == nil {
		return value, nil
	}
	return value, failure(Done, "the work for %q is done, but JSON can't be decoded into its result type", key)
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
		if err = json.Unmarshal([]byte(data), &value); err != nil {
			err = failure(Done, "%w: the work for %q is done, but its result can't be read: %w", ErrNoResult, key, err)
		}
	}
	return value, err
}

func unknownResult(key string) error {
	return failure(Unknown, "%w: the work for %q was started; check whether it took effect before you use a new key", ErrNoResult, key)
}
