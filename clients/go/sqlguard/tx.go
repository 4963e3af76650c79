package sqlguard

import (
	"context"
	"database/sql"

	"lockkeeper/internal/fencing"
)

// Tx is a fenced transaction. Its methods are those of [sql.Tx], but only the guard can end it.
// A statement that would end it is refused with [lockkeeper.ErrInvalid]. So are all statements after that one,
// and the transaction is rolled back even if the work ignores the error.
type Tx struct {
	inner *sql.Tx
	gate  *fencing.Gate
}

// ExecContext wraps [sql.Tx.ExecContext].
func (t *Tx) ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error) {
	if err := t.gate.Admit(query); err != nil {
		return nil, err
	}
	return t.inner.ExecContext(ctx, query, args...)
}

// QueryContext wraps [sql.Tx.QueryContext].
func (t *Tx) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	if err := t.gate.Admit(query); err != nil {
		return nil, err
	}
	return t.inner.QueryContext(ctx, query, args...)
}

// QueryRowContext wraps [sql.Tx.QueryRowContext]. The row of a refused statement reports [context.Canceled], because
// only package sql can put an error into a row. [Guard.Transaction] returns the real reason.
func (t *Tx) QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row {
	if t.gate.Admit(query) != nil {
		cancelled, cancel := context.WithCancel(ctx)
		cancel()
		return t.inner.QueryRowContext(cancelled, "")
	}
	return t.inner.QueryRowContext(ctx, query, args...)
}

// PrepareContext wraps [sql.Tx.PrepareContext].
func (t *Tx) PrepareContext(ctx context.Context, query string) (*sql.Stmt, error) {
	if err := t.gate.Admit(query); err != nil {
		return nil, err
	}
	return t.inner.PrepareContext(ctx, query)
}
