// Package pgxguard is the equivalent of package sqlguard for pgx's native interface. It is a separate module, so that
// only its users depend on pgx.
package pgxguard

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"lockkeeper/internal/fencing"
	"lockkeeper/sqlguard"
)

// ErrStaleToken is [sqlguard.ErrStaleToken].
var ErrStaleToken = sqlguard.ErrStaleToken

// DB is a *pgxpool.Pool, or a connection that is not in a transaction.
type DB interface {
	BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
}

// Guard runs fenced transactions. Only DB is required.
type Guard struct {
	DB DB
	// Isolation defaults to the database's level. The guard is correct at every level.
	Isolation pgx.TxIsoLevel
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

// Install works like [sqlguard.Guard.Install].
func (g Guard) Install(ctx context.Context) error { return g.steps().Install(ctx) }

// Transaction works like [sqlguard.Guard.Transaction].
func (g Guard) Transaction(ctx context.Context, claim sqlguard.Claim, work func(*Tx) error) error {
	return g.steps().Transaction(ctx, claim, func(tx transaction, gate *fencing.Gate) error {
		return work(&Tx{tx.inner, gate})
	})
}

func (g Guard) steps() fencing.Guard[transaction] {
	return fencing.Guard[transaction]{DB: database(g), IdleTimeout: g.IdleTimeout, Retries: g.Retries, TablePerSchema: g.TablePerSchema}
}
