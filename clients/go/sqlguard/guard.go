// Package sqlguard lets only the newest holder of a lock write to a PostgreSQL database.
//
// The table lockkeeper_fences, which the guards of all languages share, has the greatest token of each name.
// A holder commits its token before it reads anything. Each transaction checks the token last, and locks its
// row until the commit. So an earlier holder commits before the next holder's first read, or never.
package sqlguard

import (
	"cmp"
	"context"
	"database/sql"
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
	attemptsMax = 10
	// PostgreSQL runs the query of a held cursor at the commit, and this query fails.
	// So nothing can commit the transaction until the guard has closed the cursor.
	forbidCommit = "declare lockkeeper_guard cursor with hold for select current_setting('lockkeeper.only_the_guard_may_commit')"
	allowCommit  = "close lockkeeper_guard"
	noSuchCursor = "34000"
)

var (
	conflict = regexp.MustCompile(`^(40001|40P01)$`)
	// refusal also has the states of deferred constraints and triggers.
	refusal = regexp.MustCompile(`^(40001|40P01|22|23|P0)`)
)

// Claim is a [lockkeeper.Lock], or describes one that another process holds.
type Claim interface {
	Names() []string
	Token() uint64
	PermitNumbers() []uint32
	Err() error
}

// Guard runs fenced transactions. Only DB is required.
type Guard struct {
	DB *sql.DB
	// Isolation is that of the database by default. The guard is correct at every level.
	Isolation sql.IsolationLevel
	// IdleTimeout is how long a frozen holder can block rows, before the database ends its transaction.
	// The default is 10 s.
	IdleTimeout time.Duration
}

// Install creates the table lockkeeper_fences unless it exists. Only then does it need the privilege.
func (g Guard) Install(ctx context.Context) error {
	if _, err := g.DB.ExecContext(ctx, "select token from lockkeeper_fences where false"); err == nil {
		return nil
	}
	return g.run(ctx, sql.LevelReadCommitted, func(tx *sql.Tx) error {
		// "if not exists" fails when two processes create the table at the same time.
		_, err := tx.ExecContext(ctx, "select pg_advisory_xact_lock(hashtext('lockkeeper_fences'))")
		if err == nil {
			_, err = tx.ExecContext(ctx, "create table if not exists lockkeeper_fences (name text primary key, token bigint not null)")
		}
		return err
	})
}

// Transaction runs work in a transaction that commits only if no later holder has used a guard of this
// database. After a serialization failure or a deadlock, the work runs again, up to 10 times in all.
// The work can't end the transaction: it rolls back by returning an error.
//
// The outcome of an error is [lockkeeper.NotDone], or [lockkeeper.Unknown] if the commit got no reply.
func (g Guard) Transaction(ctx context.Context, claim Claim, work func(*Tx) error) error {
	rows := fencesOf(claim)
	if rows.token == 0 || len(rows.all) == 0 {
		return notDone(fmt.Errorf("%w: a guard needs a lock with a name and a token", lockkeeper.ErrInvalid))
	}
	for attempt := 1; ; attempt++ {
		if err := claim.Err(); err != nil {
			return notDone(err)
		}
		err := g.attempt(ctx, rows, work)
		if lockkeeper.OutcomeOf(err) != lockkeeper.NotDone || errors.Is(err, lockkeeper.ErrLost) {
			return err
		}
		if attempt == attemptsMax || !conflict.MatchString(stateOf(err)) {
			// A holder that was frozen finds its connection closed. It needs to know that the lock is lost.
			return errors.Join(claim.Err(), err)
		}
		select {
		case <-ctx.Done():
		case <-time.After(rand.N(2 * time.Millisecond << attempt)):
		}
	}
}

func (g Guard) attempt(ctx context.Context, rows fences, work func(*Tx) error) error {
	if err := g.run(ctx, sql.LevelReadCommitted, func(tx *sql.Tx) error { return rows.raise(ctx, tx) }); err != nil {
		return notDone(errors.Unwrap(err)) // Whatever became of the token, the work has not begun.
	}
	return g.run(ctx, g.Isolation, func(tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, forbidCommit); err != nil {
			return err
		}
		fenced := &Tx{inner: tx}
		workErr := work(fenced)
		if refused := fenced.failure(); refused != nil && !errors.Is(workErr, lockkeeper.ErrInvalid) {
			workErr = errors.Join(refused, workErr)
		}
		_, err := tx.ExecContext(ctx, allowCommit)
		if stateOf(err) == noSuchCursor {
			return unknown(errors.Join(errors.New("the work has ended the transaction, so its later statements were not fenced"), workErr))
		}
		if err := cmp.Or(workErr, err); err != nil {
			return err
		}
		return rows.check(ctx, tx)
	})
}

func (g Guard) run(ctx context.Context, isolation sql.IsolationLevel, body func(*sql.Tx) error) error {
	idle := cmp.Or(g.IdleTimeout, 10*time.Second)
	if idle < time.Millisecond {
		return notDone(fmt.Errorf("%w: IdleTimeout is %v; give 1ms or more", lockkeeper.ErrInvalid, idle))
	}
	tx, err := g.DB.BeginTx(ctx, &sql.TxOptions{Isolation: isolation})
	if err != nil {
		return notDone(err)
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, fmt.Sprint("set local idle_in_transaction_session_timeout = ", idle.Milliseconds())); err != nil {
		return notDone(err)
	}
	if err := cmp.Or(body(tx), ctx.Err()); err != nil {
		return notDone(err)
	}
	switch err := tx.Commit(); {
	case err == nil:
		return nil
	case refusal.MatchString(stateOf(err)):
		return notDone(err)
	default:
		return unknown(fmt.Errorf("the commit may have taken effect: %w", err))
	}
}

func stateOf(err error) string {
	var coded interface{ SQLState() string }
	if errors.As(err, &coded) {
		return coded.SQLState()
	}
	return ""
}

// notDone reports Unknown if the cause says so: a rollback does not undo what another call in the work has done.
func notDone(cause error) error {
	err := &lockkeeper.Error{Outcome: lockkeeper.NotDone, Err: cause}
	err.Outcome = lockkeeper.OutcomeOf(err)
	return err
}

func unknown(cause error) error { return &lockkeeper.Error{Outcome: lockkeeper.Unknown, Err: cause} }
