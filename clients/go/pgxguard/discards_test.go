package pgxguard_test

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"lockkeeper"
	"lockkeeper/pgxguard"
	"lockkeeper/sqlguard"
)

// statements runs SQL on a pool of one connection, with and without a guard.
type statements struct {
	guarded func(query string) error
	plain   func(query string) pgx.Row
}

func throughSQL(t *testing.T, db *sql.DB) statements {
	db.SetMaxOpenConns(1)
	t.Cleanup(func() { db.Close() })
	return statements{
		func(query string) error {
			return sqlguard.Guard{DB: db}.Transaction(t.Context(), claim{t.Name(), 1}, func(tx *sqlguard.Tx) error {
				_, err := tx.ExecContext(t.Context(), query)
				return err
			})
		},
		func(query string) pgx.Row { return db.QueryRowContext(t.Context(), query) },
	}
}

var libraries = map[string]func(*testing.T, *pgxpool.Pool) statements{
	"pgxpool": func(t *testing.T, db *pgxpool.Pool) statements {
		guard := pgxguard.Guard{DB: db, Isolation: pgx.Serializable}
		return statements{
			func(query string) error {
				return guard.Transaction(t.Context(), claim{t.Name(), 1}, func(tx *pgxguard.Tx) error {
					_, err := tx.Exec(t.Context(), query)
					return err
				})
			},
			func(query string) pgx.Row { return db.QueryRow(t.Context(), query) },
		}
	},
	"OpenDB": func(t *testing.T, db *pgxpool.Pool) statements {
		return throughSQL(t, stdlib.OpenDB(*db.Config().ConnConfig))
	},
	"OpenDBFromPool": func(t *testing.T, db *pgxpool.Pool) statements {
		return throughSQL(t, stdlib.OpenDBFromPool(db))
	},
}

func TestOnlyAReadOnlyErrorOfTheWorkClosesItsConnection(t *testing.T) {
	for library, open := range libraries {
		t.Run(library, func(t *testing.T) {
			observer, _ := start(t)
			shared, err := pgxpool.New(t.Context(), os.Getenv("DATABASE_URL")+"&pool_max_conns=1")
			expect(t, err, nil)
			t.Cleanup(func() { go shared.Close() }) // It waits for a connection that has leaked.
			db := open(t, shared)
			for _, state := range []string{"0A000", "25006", "23505", "25006"} {
				var before, after int
				expect(t, db.plain("select pg_backend_pid()").Scan(&before), nil)
				var refusal *pgconn.PgError
				if err := db.guarded("do $$ begin raise sqlstate '" + state + "'; end $$"); !errors.As(err, &refusal) || refusal.Code != state {
					t.Fatalf("got %v, want %s", err, state)
				}
				expect(t, db.plain("select pg_backend_pid()").Scan(&after), nil)
				if (before != after) != (state == "25006") {
					t.Fatalf("after %s, backend %d is followed by %d", state, before, after)
				}
				if before != after {
					awaitEnd(t, observer, before)
				}
			}
			expect(t, db.plain("insert into counters values ('"+t.Name()+"') returning n").Scan(new(int)), nil)
			expect(t, observer.QueryRow(t.Context(), "select from counters where name = $1", t.Name()).Scan(), nil)
		})
	}
}

func awaitEnd(t *testing.T, observer *pgx.Conn, backend int) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	for ; ; time.Sleep(10 * time.Millisecond) {
		if err := observer.QueryRow(ctx, "select from pg_stat_activity where pid = $1", backend).Scan(); err != nil {
			expect(t, err, pgx.ErrNoRows)
			return
		}
	}
}

// losingCommit breaks when it has sent a commit.
type losingCommit struct{ net.Conn }

func (c losingCommit) Write(data []byte) (int, error) {
	if bytes.Contains(data, []byte("commit\x00")) {
		defer c.Close()
	}
	return c.Conn.Write(data)
}

func TestALostCommitOfTheTokenSaysThatTheWorkHasNotBegun(t *testing.T) {
	start(t)
	config, err := pgx.ParseConfig(os.Getenv("DATABASE_URL"))
	expect(t, err, nil)
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return losingCommit{conn}, err
	}
	conn, err := pgx.ConnectConfig(t.Context(), config)
	expect(t, err, nil)
	err = pgxguard.Guard{DB: conn}.Transaction(t.Context(), claim{t.Name(), 1}, nothing)
	if lockkeeper.OutcomeOf(err) != lockkeeper.NotDone || !strings.Contains(err.Error(), "the work has not begun") ||
		strings.Contains(err.Error(), "may have taken effect") {
		t.Fatalf("got %v", err)
	}
}
