// Package fencing implements the guards for any PostgreSQL library. Package sqlguard documents them.
package fencing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"regexp"
	"time"

	"lockkeeper"
)

// ErrStaleToken means that nothing was written, because a later holder has used the database.
// It also matches [lockkeeper.ErrLost].
var ErrStaleToken = fmt.Errorf("%w: a later holder has used this database", lockkeeper.ErrLost)

const (
	// attemptsMax limits the attempts that fail with a conflict before the work has begun.
	attemptsMax = 10
	// forbidCommit declares a held cursor whose query fails. PostgreSQL runs that query at commit, so nothing can
	// commit until the guard has closed the cursor.
	forbidCommit = "declare lockkeeper_guard cursor with hold for select current_setting('lockkeeper.only_the_guard_may_commit')"
	allowCommit  = "close lockkeeper_guard"
	noSuchCursor = "34000"
	// obeyReadOnly restores the read-only setting of a demoted primary, which lib/pq overrides by beginning with READ
	// WRITE.
	obeyReadOnly = "select set_config('transaction_read_only', 'on', true) where current_setting('default_transaction_read_only') = 'on'"
	// requireWritable fails on a read-only server before the work can swallow that error. It rolls back its table lock
	// to keep the lock order, in which the work's tables come first.
	requireWritable = "savepoint lockkeeper; select from lockkeeper_fences where false for share; rollback to lockkeeper; release lockkeeper"
	readOnly        = "25006"
	// notSupported is the SQLSTATE of any missing feature, including serializable transactions on a standby.
	notSupported = "0A000"
)

var (
	conflict = regexp.MustCompile(`^(40001|40P01)$`)
	// refusal matches the SQLSTATEs of a rejected commit: conflicts, deferred constraints and triggers.
	refusal = regexp.MustCompile(`^(40001|40P01|22|23|P0)`)
)

// Claim is a [lockkeeper.Lock], or a description of a lock that another process holds.
type Claim interface {
	Names() []string
	Token() uint64
	PermitNumbers() []uint32
	Err() error
}

// Reader runs a query whose rows have a name and a token.
type Reader interface {
	Tokens(ctx context.Context, query string, args ...any) (Tokens, error)
}

// Tx adapts a library's transaction.
type Tx interface {
	Reader
	Exec(ctx context.Context, query string, args ...any) error
	Commit(context.Context) error
	// Rollback is always called last, even after Commit or Discard.
	Rollback(context.Context)
	// Discard closes the connection if it was taken from a pool.
	Discard(context.Context)
}

// Database adapts a library's connection pool.
type Database[T Tx] interface {
	Reader
	// Begin uses the caller's isolation level if isForWork is set, and "read committed" otherwise. If a standby refuses
	// the level, Begin discards the connection.
	Begin(ctx context.Context, isForWork bool) (T, error)
}

// Guard runs fenced transactions.
type Guard[T Tx] struct {
	DB             Database[T]
	IdleTimeout    time.Duration
	Retries        int
	TablePerSchema bool
}

// Install creates the table lockkeeper_fences. If the table exists, it needs no CREATE privilege.
func (g Guard[T]) Install(ctx context.Context) error {
	return g.run(ctx, false, func(tx T) error {
		if g.TablePerSchema {
			if err := tx.Exec(ctx, "set local lockkeeper.table_per_schema = on"); err != nil {
				return err
			}
		}
		return tx.Exec(ctx, installSQL)
	})
}

// Transaction runs work in a fenced transaction, and repeats it after a conflict up to Retries times. The work must
// pass its statements through the gate.
func (g Guard[T]) Transaction(ctx context.Context, claim Claim, work func(T, *Gate) error) error {
	rows := fencesOf(claim)
	if rows.token == 0 || len(rows.all) == 0 {
		return notDone(fmt.Errorf("%w: a guard needs a lock with a name and a token", lockkeeper.ErrInvalid))
	}
	if g.Retries < 0 {
		return notDone(fmt.Errorf("%w: Retries is %d; give 0 or more", lockkeeper.ErrInvalid, g.Retries))
	}
	runs := 0
	counted := func(tx T, gate *Gate) error {
		runs++
		return work(tx, gate)
	}
	for attempt := 1; ; attempt++ {
		if err := claim.Err(); err != nil {
			return notDone(err)
		}
		err := g.attempt(ctx, rows, counted)
		if lockkeeper.OutcomeOf(err) != lockkeeper.NotDone || errors.Is(err, lockkeeper.ErrLost) {
			return err
		}
		isConflict := conflict.MatchString(stateOf(err))
		if isConflict && runs > g.Retries {
			// Above "read committed", a stale token shows up only as a conflict, so check the token before giving up.
			if stale := g.storeToken(ctx, rows); errors.Is(stale, ErrStaleToken) {
				return notDone(stale)
			}
		}
		if !isConflict || runs > g.Retries || attempt-runs == attemptsMax {
			// Include the loss of the lock: a holder that was frozen would otherwise see only a closed connection.
			return errors.Join(claim.Err(), err)
		}
		select {
		case <-ctx.Done():
			return notDone(errors.Join(ctx.Err(), claim.Err(), err))
		case <-time.After(rand.N(2 * time.Millisecond << min(attempt, attemptsMax))):
		}
	}
}

func (g Guard[T]) attempt(ctx context.Context, rows fences, work func(T, *Gate) error) error {
	if err := g.storeToken(ctx, rows); err != nil {
		return notDone(err) // Even if the token was stored, the work has not begun.
	}
	return g.run(ctx, true, func(tx T) error {
		var gate Gate
		workErr := work(tx, &gate)
		if refused := gate.failure(); refused != nil && !errors.Is(workErr, lockkeeper.ErrInvalid) {
			workErr = errors.Join(refused, workErr)
		}
		err := tx.Exec(ctx, allowCommit)
		if stateOf(err) == noSuchCursor {
			return unknown(errors.Join(errors.New("the work has ended the transaction, so its later statements were not fenced"), workErr))
		}
		if err := cmp.Or(workErr, err); err != nil {
			return err
		}
		return rows.check(ctx, tx)
	})
}

// storeToken commits the claim's token, unless it is already stored.
func (g Guard[T]) storeToken(ctx context.Context, rows fences) error {
	stored, err := rows.read(ctx, g.DB, "")
	// A standby refuses this read if its default isolation level is serializable. Continue to the transaction, which
	// can discard the connection.
	if err != nil && stateOf(err) != notSupported {
		return err
	}
	if err == nil && rows.areStored(stored) {
		return rows.compare(stored)
	}
	err = errors.Unwrap(g.run(ctx, false, func(tx T) error { return rows.raise(ctx, tx) }))
	if lost, ok := err.(unconfirmed); ok {
		return fmt.Errorf("the work has not begun, because the commit of its token was not confirmed: %w", lost.cause)
	}
	return err
}

func (g Guard[T]) run(ctx context.Context, isForWork bool, body func(T) error) error {
	idle := cmp.Or(g.IdleTimeout, 10*time.Second)
	if idle < time.Millisecond {
		return notDone(fmt.Errorf("%w: IdleTimeout is %v; give 1ms or more", lockkeeper.ErrInvalid, idle))
	}
	tx, err := g.DB.Begin(ctx, isForWork)
	if err != nil {
		return notDone(err)
	}
	defer tx.Rollback(ctx)
	err = tx.Exec(ctx, fmt.Sprint("set local idle_in_transaction_session_timeout = ", idle.Milliseconds(), "; ", obeyReadOnly))
	if err == nil && isForWork {
		err = tx.Exec(ctx, requireWritable+"; "+forbidCommit)
	}
	hasWorkStarted := err == nil && isForWork
	if err == nil {
		err = cmp.Or(body(tx), ctx.Err())
	}
	if err != nil {
		if state := stateOf(err); state == readOnly || state == notSupported && !hasWorkStarted {
			tx.Discard(ctx) // After a failover, a new connection may lead to the new primary.
		}
		return notDone(err)
	}
	switch err := tx.Commit(ctx); {
	case err == nil:
		return nil
	case refusal.MatchString(stateOf(err)):
		return notDone(err)
	default:
		return unknown(unconfirmed{err})
	}
}

// unconfirmed is the error of a commit that the database has neither confirmed nor refused.
type unconfirmed struct{ cause error }

func (u unconfirmed) Error() string { return "the commit may have taken effect: " + u.cause.Error() }
func (u unconfirmed) Unwrap() error { return u.cause }

func stateOf(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}

// notDone wraps cause as NotDone, or as Unknown if cause reports an effect that a rollback does not undo.
func notDone(cause error) error {
	err := &lockkeeper.Error{Outcome: lockkeeper.NotDone, Err: cause}
	err.Outcome = lockkeeper.OutcomeOf(err)
	return err
}

func unknown(cause error) error { return &lockkeeper.Error{Outcome: lockkeeper.Unknown, Err: cause} }
