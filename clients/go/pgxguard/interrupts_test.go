package pgxguard_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"lockkeeper"
	"lockkeeper/pgxguard"
	"lockkeeper/sqlguard"
)

const (
	insertCounter = "insert into counters values ($1)"
	isClean       = ` returning current_setting('idle_in_transaction_session_timeout') = '0'
		and not exists (select from pg_cursors where is_holdable)`
)

// steppedConn calls a hook before and after each request.
type steppedConn struct {
	net.Conn
	hook *atomic.Pointer[func(net.Conn)]
}

func (c steppedConn) Write(data []byte) (int, error) {
	if hook := c.hook.Load(); hook != nil {
		(*hook)(c.Conn)
		defer (*hook)(c.Conn)
	}
	return c.Conn.Write(data)
}

// pool has one connection. Both functions insert a row.
type pool struct {
	guarded func(ctx context.Context, name string, result error) error
	plain   func(ctx context.Context, name string) pgx.Row
}

var pools = map[string]func(*testing.T, *pgxpool.Config) pool{
	"pgxguard": func(t *testing.T, config *pgxpool.Config) pool {
		db, err := pgxpool.NewWithConfig(t.Context(), config)
		expect(t, err, nil)
		t.Cleanup(func() { go db.Close() }) // It waits for a connection that has leaked.
		return pool{
			func(ctx context.Context, name string, result error) error {
				return pgxguard.Guard{DB: db, IdleTimeout: time.Hour}.Transaction(ctx, claim{name, 1}, func(tx *pgxguard.Tx) error {
					_, err := tx.Exec(ctx, insertCounter, name)
					return errors.Join(err, result)
				})
			},
			func(ctx context.Context, name string) pgx.Row { return db.QueryRow(ctx, insertCounter+isClean, name) },
		}
	},
	"sqlguard": func(t *testing.T, config *pgxpool.Config) pool {
		db := stdlib.OpenDB(*config.ConnConfig)
		db.SetMaxOpenConns(1)
		t.Cleanup(func() { db.Close() })
		return pool{
			func(ctx context.Context, name string, result error) error {
				return sqlguard.Guard{DB: db, IdleTimeout: time.Hour}.Transaction(ctx, claim{name, 1}, func(tx *sqlguard.Tx) error {
					_, err := tx.ExecContext(ctx, insertCounter, name)
					return errors.Join(err, result)
				})
			},
			func(ctx context.Context, name string) pgx.Row {
				return db.QueryRowContext(ctx, insertCounter+isClean, name)
			},
		}
	},
}

func TestAnInterruptedGuardReportsTheTruthAndLeavesItsPoolClean(t *testing.T) {
	for library, open := range pools {
		for _, route := range []string{"DATABASE_URL", "POOLER_URL"} {
			for _, fault := range []string{"cancelled", "broken"} {
				t.Run(library+"/"+route+"/"+fault, func(t *testing.T) {
					s := &sweep{T: t, breaks: fault == "broken"}
					s.observer, _ = start(t)
					s.pool = open(t, s.config(os.Getenv(route)))
					s.checkPool()
					for _, result := range []error{nil, errors.New("declined")} {
						step := int32(1)
						for ; s.interrupt(step, result); step++ {
						}
						if step < 20 {
							t.Fatalf("only %d steps were seen", step)
						}
					}
				})
			}
		}
	}
}

type sweep struct {
	*testing.T
	pool
	observer *pgx.Conn
	breaks   bool
	hook     atomic.Pointer[func(net.Conn)]
}

func (s *sweep) config(url string) *pgxpool.Config {
	config, err := pgxpool.ParseConfig(url + "&pool_max_conns=1&default_query_exec_mode=exec")
	expect(s.T, err, nil)
	config.ConnConfig.DialFunc = func(_ context.Context, network, address string) (net.Conn, error) {
		conn, err := net.Dial(network, address)
		return steppedConn{conn, &s.hook}, err
	}
	return config
}

// interrupt returns false if the transaction has fewer steps.
func (s *sweep) interrupt(step int32, result error) bool {
	ctx, cancel := context.WithCancel(s.Context())
	defer cancel()
	var steps atomic.Int32
	hook := func(conn net.Conn) {
		switch {
		case steps.Add(1) != step:
		case s.breaks:
			conn.Close()
		default:
			cancel()
		}
	}
	name := fmt.Sprint(rand.Int64())
	s.hook.Store(&hook)
	err := s.guarded(ctx, name, result)
	s.hook.Store(nil)
	s.checkPool()
	if s.isVisible(name) != (err == nil) && (err == nil || lockkeeper.OutcomeOf(err) != lockkeeper.Unknown) {
		s.Fatalf("at step %d, the database contradicts the result %v", step, err)
	}
	if steps.Load() < step {
		expect(s.T, err, result)
	}
	return steps.Load() >= step
}

func (s *sweep) checkPool() {
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	name, clean := fmt.Sprint(rand.Int64()), false
	if err := s.plain(ctx, name).Scan(&clean); err != nil || !clean || !s.isVisible(name) {
		s.Fatalf("an ordinary write has failed or is invisible: clean is %v, and the error %v", clean, err)
	}
	// This waits for every transaction that is left open.
	_, err := s.observer.Exec(ctx, "begin; lock counters, lockkeeper_fences; commit")
	expect(s.T, err, nil)
}

func (s *sweep) isVisible(name string) (found bool) {
	expect(s.T, s.observer.QueryRow(s.Context(), "select exists (select from counters where name = $1)", name).Scan(&found), nil)
	return found
}
