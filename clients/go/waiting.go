package lockkeeper

import (
	"context"
	"math/rand/v2"
	"time"
)

// wakeup wakes one goroutine. Pending notifications are coalesced.
type wakeup chan struct{}

func newWakeup() wakeup { return make(wakeup, 1) }

func (w wakeup) notify() {
	select {
	case w <- struct{}{}:
	default:
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

func backoff(failures int) time.Duration {
	half := min(10*time.Millisecond<<min(failures, 5), 250*time.Millisecond)
	return half + rand.N(half)
}
