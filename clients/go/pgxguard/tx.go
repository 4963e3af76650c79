package pgxguard

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"lockkeeper/internal/fencing"
)

// Tx is a fenced transaction. Its methods are those of [pgx.Tx], but only the guard can end it.
// A statement that would end it fails with [context.Canceled] before it is sent, and so do all statements after
// that one. [Guard.Transaction] then rolls back, and returns the reason.
type Tx struct {
	inner pgx.Tx
	gate  *fencing.Gate
}

// Exec wraps [pgx.Tx.Exec].
func (t *Tx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return t.inner.Exec(t.admit(ctx, sql), sql, args...)
}

// Query wraps [pgx.Tx.Query].
func (t *Tx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return t.inner.Query(t.admit(ctx, sql), sql, args...)
}

// QueryRow wraps [pgx.Tx.QueryRow].
func (t *Tx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return t.inner.QueryRow(t.admit(ctx, sql), sql, args...)
}

// SendBatch wraps [pgx.Tx.SendBatch].
func (t *Tx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	for _, query := range batch.QueuedQueries {
		ctx = t.admit(ctx, query.SQL)
	}
	return t.inner.SendBatch(ctx, batch)
}

// CopyFrom wraps [pgx.Tx.CopyFrom].
func (t *Tx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	return t.inner.CopyFrom(t.admit(ctx, ""), table, columns, rows)
}

// admit returns a cancelled context for a refused statement, so that pgx puts the error into its own result types.
func (t *Tx) admit(ctx context.Context, sql string) context.Context {
	// Check the status too: a prepared statement, whose text the gate does not see, may have ended the transaction.
	if t.gate.Admit(sql) == nil && t.inner.Conn().PgConn().TxStatus() != idle {
		return ctx
	}
	cancelled, cancel := context.WithCancel(ctx)
	cancel()
	return cancelled
}
