package sqlguard

import (
	"context"
	"database/sql"

	"lockkeeper/internal/fencing"
)

type database Guard

func (d database) Begin(ctx context.Context, isForWork bool) (transaction, error) {
	options := sql.TxOptions{Isolation: sql.LevelReadCommitted}
	if isForWork {
		options.Isolation = d.Isolation
	}
	tx, err := d.DB.BeginTx(ctx, &options)
	return transaction{tx}, err
}

func (d database) Tokens(ctx context.Context, query string, args ...any) (fencing.Tokens, error) {
	return tokensIn(d.DB.QueryContext(ctx, query, args...))
}

type transaction struct{ inner *sql.Tx }

func (t transaction) Exec(ctx context.Context, query string, args ...any) error {
	_, err := t.inner.ExecContext(ctx, query, args...)
	return err
}

func (t transaction) Tokens(ctx context.Context, query string, args ...any) (fencing.Tokens, error) {
	return tokensIn(t.inner.QueryContext(ctx, query, args...))
}

func (t transaction) Commit(context.Context) error { return t.inner.Commit() }

func (t transaction) Rollback(context.Context) { t.inner.Rollback() }

func tokensIn(rows *sql.Rows, err error) (fencing.Tokens, error) {
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	return fencing.Scan(rows)
}
