package pgxguard

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"lockkeeper"
	"lockkeeper/internal/fencing"
)

const idle = 'I'

type database Guard

func (d database) Begin(ctx context.Context, isForWork bool) (transaction, error) {
	if err := d.checkIdle(); err != nil {
		return transaction{}, err
	}
	options := pgx.TxOptions{IsoLevel: pgx.ReadCommitted}
	if isForWork {
		options.IsoLevel = d.Isolation
	}
	_, isOfPool := d.DB.(interface{ Stat() *pgxpool.Stat })
	if isOfPool && options.IsoLevel == pgx.Serializable {
		// Set the level after BEGIN: a standby's refusal then leaves a failed transaction, which makes the pool drop
		// the connection.
		options.BeginQuery = "begin; set transaction isolation level serializable"
	}
	tx, err := d.DB.BeginTx(ctx, options)
	return transaction{tx, isOfPool}, err
}

func (d database) Tokens(ctx context.Context, query string, args ...any) (fencing.Tokens, error) {
	if err := d.checkIdle(); err != nil {
		return nil, err
	}
	return tokensIn(d.DB.Query(ctx, query, args...))
}

// checkIdle fails if the connection is in the caller's transaction, which pgx would let the guard commit.
func (d database) checkIdle() error {
	conn, _ := d.DB.(*pgx.Conn)
	if pooled, ok := d.DB.(interface{ Conn() *pgx.Conn }); ok {
		conn = pooled.Conn()
	}
	if conn != nil && !conn.IsClosed() && conn.PgConn().TxStatus() != idle {
		return fmt.Errorf("%w: the connection is in a transaction; end it before the guard begins", lockkeeper.ErrInvalid)
	}
	return nil
}

type transaction struct {
	inner    pgx.Tx
	isOfPool bool
}

func (t transaction) Exec(ctx context.Context, query string, args ...any) error {
	_, err := t.inner.Exec(ctx, query, args...)
	return err
}

func (t transaction) Tokens(ctx context.Context, query string, args ...any) (fencing.Tokens, error) {
	return tokensIn(t.inner.Query(ctx, query, args...))
}

func (t transaction) Commit(ctx context.Context) error { return t.inner.Commit(ctx) }

// Rollback ignores the cancellation of ctx, which would fail the rollback and make pgx close the connection.
func (t transaction) Rollback(ctx context.Context) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	t.inner.Rollback(ctx)
}

func (t transaction) Discard(ctx context.Context) {
	if t.isOfPool {
		t.inner.Conn().Close(ctx)
	}
}

func tokensIn(rows pgx.Rows, err error) (fencing.Tokens, error) {
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	return fencing.Scan(rows)
}
