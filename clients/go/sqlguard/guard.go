// Package sqlguard lets only the newest holder of a lock write to a PostgreSQL database.
//
// The table lockkeeper_fences, which the guards of all languages share, has the greatest token of each name.
// A holder commits its token before it reads anything. Each transaction checks the token last, and locks its
// row until the commit. So an earlier holder commits before the next holder's first read, or never.
package sqlguard

import (
	"context"
	"database/sql"
	"time"

	"lockkeeper/internal/fencing"
)

// ErrStaleToken means that nothing was written, because a later holder has used the database.
// It also matches [lockkeeper.ErrLost].
var ErrStaleToken = fencing.ErrStaleToken

// Claim is a [lockkeeper.Lock], or a description of a lock that another process holds.
type Claim interface {
	Names() []string
	Token() uint64
	PermitNumbers() []uint32
	Err() error
}

// Guard runs fenced transactions. Only DB is required.
type Guard struct {
	DB *sql.DB
	// Isolation defaults to the database's level. The guard is correct at every level.
	Isolation sql.IsolationLevel
	// IdleTimeout is how long a frozen holder can block rows, before the database ends its transaction.
	// The default is 10 s.
	IdleTimeout time.Duration
	// Retries is how many times the work may run again after a deadlock or a serialization failure. Raise it only for
	// work that has no effect outside its transaction.
	Retries int
	// TablePerSchema lets Install accept a lockkeeper_fences table even if another schema has one. Use it only for
	// tenants that never share a lock.
	TablePerSchema bool
}

// Install creates the table lockkeeper_fences. If the table exists, it needs no CREATE privilege. It fails with
// SQLSTATE 55000 if another schema has the table, because two tables would not fence each other.
func (g Guard) Install(ctx context.Context) error { return g.steps().Install(ctx) }

// Transaction runs work in a transaction that commits only if no later holder has used a guard of this database. The
// work runs at most once, unless the guard has Retries. The work can't end the transaction: it rolls back by returning
// an error.
//
// The outcome of an error is [lockkeeper.NotDone], or [lockkeeper.Unknown] if something may have taken effect, as when
// the commit got no reply.
func (g Guard) Transaction(ctx context.Context, claim Claim, work func(*Tx) error) error {
	return g.steps().Transaction(ctx, claim, func(tx transaction, gate *fencing.Gate) error {
		return work(&Tx{tx.inner, gate})
	})
}

func (g Guard) steps() fencing.Guard[transaction] {
	return fencing.Guard[transaction]{DB: database(g), IdleTimeout: g.IdleTimeout, Retries: g.Retries, TablePerSchema: g.TablePerSchema}
}
