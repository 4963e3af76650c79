package sqlguard

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"time"

	"lockkeeper/internal/fencing"
)

type database Guard

func (d database) Begin(ctx context.Context, isForWork bool) (transaction, error) {
	options := sql.TxOptions{Isolation: sql.LevelReadCommitted}
	if isForWork {
		options.Isolation = d.Isolation
	}
	// Use a Conn, because only a Conn can be discarded. Unlike DB.BeginTx, Conn.BeginTx does not skip broken idle
	// connections, so this loop does.
	for left := d.DB.Stats().Idle + 1; ; left-- {
		conn, err := d.DB.Conn(ctx)
		if err != nil {
			return transaction{}, err
		}
		tx, err := conn.BeginTx(ctx, &options)
		if err == nil {
			return transaction{tx, conn}, nil
		}
		discard(ctx, conn) // The connection may lead to a standby, which refuses serializable transactions.
		if left == 0 || !errors.Is(err, driver.ErrBadConn) {
			return transaction{}, err
		}
	}
}

// discard closes the connection. It leaves a transaction open, because a pgxpool behind stdlib.OpenDBFromPool would
// reuse an idle connection.
func discard(ctx context.Context, conn *sql.Conn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	conn.ExecContext(ctx, "begin isolation level read committed, read only")
	conn.Raw(func(any) error { return driver.ErrBadConn })
}

func (d database) Tokens(ctx context.Context, query string, args ...any) (fencing.Tokens, error) {
	return tokensIn(d.DB.QueryContext(ctx, query, args...))
}

type transaction struct {
	inner *sql.Tx
	conn  *sql.Conn
}

func (t transaction) Exec(ctx context.Context, query string, args ...any) error {
	_, err := t.inner.ExecContext(ctx, query, args...)
	return err
}

func (t transaction) Tokens(ctx context.Context, query string, args ...any) (fencing.Tokens, error) {
	return tokensIn(t.inner.QueryContext(ctx, query, args...))
}

func (t transaction) Commit(context.Context) error { return t.inner.Commit() }

func (t transaction) Rollback(context.Context) {
	t.inner.Rollback()
	t.conn.Close()
}

func (t transaction) Discard(ctx context.Context) {
	t.inner.Rollback()
	discard(ctx, t.conn)
}

func tokensIn(rows *sql.Rows, err error) (fencing.Tokens, error) {
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	return fencing.Scan(rows)
}
