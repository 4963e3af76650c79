// Package lockkeeper is the client of a Lockkeeper cluster: locks, semaphores, elections, groups, schedules, and work
// that is done once.
//
// Everything that is granted is a [Lock]. Its context is cancelled before the cluster can grant it to somebody else,
// and its fencing token lets a resource refuse a holder that was frozen meanwhile: see package sqlguard. [OutcomeOf]
// says whether a failed call had an effect.
//
// All types are safe for concurrent use.
package lockkeeper

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"

	"lockkeeper/internal/testnode"
)

// Keeper has a session with a cluster, renews it, and moves it to another node if one fails.
// If the session is lost, so are its locks, and the next call opens a new one. A program needs one Keeper.
type Keeper struct {
	config     Config
	ctx        context.Context // cancelled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
	reports    reports

	mu      sync.Mutex
	route   route
	current *session // nil before the first use
}

// Connect returns a keeper, and opens its session unless [Config.Lazy] is set. The context limits only this call.
func Connect(ctx context.Context, config Config) (*Keeper, error) {
	if err := config.complete(ctx); err != nil {
		return nil, err
	}
	seeds, err := parseAddresses(config.Addresses)
	if err != nil {
		return nil, err
	}
	k := &Keeper{config: config, route: route{seeds: seeds, triedAt: map[string]int{}, problems: map[string]error{}}}
	k.ctx, k.cancel = context.WithCancel(context.Background())
	k.reports.logger = config.Logger
	testnode.SetTeardown(ctx, func() { k.close(true) })
	if config.Lazy {
		return k, nil
	}
	if _, err := k.connection(ctx); err != nil {
		k.Close()
		return nil, err
	}
	return k, nil
}

// Close ends all waits and memberships, and cancels the contexts of all locks. It does not free a lock, permit or
// leadership that the program has not released.
//
// Close waits up to two seconds for the program to release them (except the lock of a work function that calls Close),
// and up to two more for the cluster. After that, the keeper renews its session while the work of [Keeper.WithLock],
// [Election.Lead], [Once] or [Keeper.Schedule] runs, and for up to five minutes for any other [Lock]. If the process
// ends first, the locks expire after the TTL. The keeper's goroutines end with the session. The error is always nil.
func (k *Keeper) Close() error {
	k.close(false)
	return nil
}

func (k *Keeper) close(freesAll bool) {
	k.mu.Lock()
	k.cancel()
	s := k.current
	k.mu.Unlock()
	if s != nil && s.close(workOfCaller(), freesAll) {
		k.goroutines.Wait()
	}
	k.reports.flush()
}

// session returns the current session, or starts a new one. The caller holds k.mu.
func (k *Keeper) session() (*session, error) {
	if k.ctx.Err() != nil {
		return nil, notDone(ErrClosed)
	}
	if k.current == nil || k.current.isOver() {
		k.current = startSession(k)
	}
	return k.current, nil
}

// connection waits until the session is attached, and returns its connection. Reads share it, and so fail over with the
// session.
func (k *Keeper) connection(ctx context.Context) (*connection, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	s, err := k.session()
	for err == nil {
		if s.link != nil {
			return s.link.connection, nil
		}
		if ctx.Err() != nil {
			return nil, s.gaveUp(ctx)
		}
		changed := s.linkChanged
		k.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		case <-k.ctx.Done():
		}
		k.mu.Lock()
		if err = context.Cause(s.ctx); k.ctx.Err() != nil {
			err = notDone(ErrClosed)
		}
	}
	return nil, err
}

func (k *Keeper) spawn(task func()) {
	k.goroutines.Go(func() { k.guard(task) })
}

// guard runs an internal task. If the task panics, guard gives up the session, which can no longer be trusted to renew
// itself or notice a loss. The task must unlock mu with defer.
func (k *Keeper) guard(task func()) {
	hasReturned := false
	defer func() {
		if hasReturned {
			return
		}
		reason := fmt.Sprint("a goroutine of the client has panicked: ", recover())
		k.reports.add(slog.LevelError, reason, "stack", string(debug.Stack()))
		k.mu.Lock()
		defer k.mu.Unlock()
		k.current.lose(reason)
	}()
	task()
	hasReturned = true
}
