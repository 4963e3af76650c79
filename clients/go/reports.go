package lockkeeper

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	reportsMax        = 4096
	reportIntervalMax = time.Hour
	flushTimeout      = time.Second
)

// reports passes lines to the program's logger in a goroutine of its own, because a logger may block or panic.
type reports struct {
	logger *slog.Logger // nil if the program has none

	mu      sync.Mutex
	waiting []func()
	drained chan struct{} // nil unless the goroutine runs
}

func (r *reports) add(level slog.Level, text string, args ...any) {
	if r.logger != nil {
		r.queue(func() { r.logger.Log(context.Background(), level, "lockkeeper: "+text, args...) })
	}
}

// always logs a warning even if the program has no logger, by using [slog.Default].
func (r *reports) always(text string) {
	if r.logger != nil {
		r.add(slog.LevelWarn, text)
	} else {
		r.queue(func() { slog.Warn("lockkeeper: " + text) })
	}
}

func (r *reports) queue(write func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) < reportsMax {
		r.waiting = append(r.waiting, write)
	}
	if r.drained == nil {
		r.drained = make(chan struct{})
		go r.drain()
	}
}

func (r *reports) drain() {
	for write := r.next(); write != nil; write = r.next() {
		func() {
			defer func() { _ = recover() }() // A logger's panic can't be reported anywhere.
			write()
		}()
	}
}

func (r *reports) next() (write func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.waiting) == 0 {
		close(r.drained)
		r.waiting, r.drained = nil, nil
		return nil
	}
	write, r.waiting = r.waiting[0], r.waiting[1:]
	return write
}

func (r *reports) flush() {
	r.mu.Lock()
	drained := r.drained
	r.mu.Unlock()
	if drained != nil {
		select {
		case <-drained:
		case <-time.After(flushTimeout):
		}
	}
}

// cadence rate-limits the reports of one problem. The first report is due at once.
type cadence struct{ nextAt, interval time.Duration }

// isDue reports whether to log now, and if so starts the next interval. The intervals double, starting at twice the
// TTL.
func (c *cadence) isDue(ttl time.Duration) bool {
	if now() < c.nextAt {
		return false
	}
	c.interval = min(2*max(c.interval, ttl), reportIntervalMax)
	c.nextAt = now() + c.interval
	return true
}

func (l *handle) reportIfStillWorking(reason error) {
	k, lostAt := l.session.keeper, now()
	time.AfterFunc(k.config.TTL, func() {
		k.guard(func() {
			if l.isWorking.Load() {
				k.reports.always(fmt.Sprintf("the work for %s still runs %v after its lock was lost: %v", quoted(l.names), rounded(now()-lostAt), reason))
			}
		})
	})
}

// sentinel detects a dropped [Lock] through a finalizer. It is a separate object, so that the program can still set a
// finalizer on the Lock.
type sentinel struct{ *handle }

func newSentinel(l *handle) *sentinel {
	s := &sentinel{l}
	runtime.SetFinalizer(s, func(dropped *sentinel) { dropped.session.keeper.guard(dropped.reportDropped) })
	return s
}

// reportDropped warns that a held Lock was garbage-collected, unless the program may still use it through its context.
func (l *handle) reportDropped() {
	l.session.mu.Lock()
	defer l.session.mu.Unlock()
	if l.isLive() && !l.hasLentContext.Load() {
		l.session.keeper.reports.add(slog.LevelWarn, fmt.Sprintf("the handle of %s was dropped while it was held; the lock stays held until the session ends", quoted(l.names)))
	}
}

func quoted(names []string) string {
	each := make([]string, len(names))
	for i, name := range names {
		each[i] = strconv.Quote(name)
	}
	return strings.Join(each, ", ")
}

func rounded(d time.Duration) time.Duration {
	if d < 10*time.Second {
		return d.Round(10 * time.Millisecond)
	}
	return d.Round(time.Second)
}
