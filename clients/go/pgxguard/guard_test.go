package pgxguard_test

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"lockkeeper"
	"lockkeeper/pgxguard"
)

const insert = "insert into written values (1)"

type claim struct {
	name  string
	token uint64
}

func (c claim) Names() []string       { return []string{c.name} }
func (c claim) Token() uint64         { return c.token }
func (claim) PermitNumbers() []uint32 { return nil }
func (claim) Err() error              { return nil }

func expect(t *testing.T, err, cause error) {
	t.Helper()
	if !errors.Is(err, cause) {
		t.Fatalf("got %v, want %v", err, cause)
	}
}

func start(t *testing.T) (*pgx.Conn, pgxguard.Guard) {
	conn, err := pgx.Connect(t.Context(), os.Getenv("DATABASE_URL"))
	expect(t, err, nil)
	t.Cleanup(func() { conn.Close(t.Context()) })
	_, err = conn.Exec(t.Context(), "create temporary table written (n int)")
	guard := pgxguard.Guard{DB: conn}
	expect(t, errors.Join(err, guard.Install(t.Context())), nil)
	return conn, guard
}

func expectRows(t *testing.T, conn *pgx.Conn, want int) {
	t.Helper()
	var got int
	if err := conn.QueryRow(t.Context(), "select count(*) from written").Scan(&got); err != nil || got != want {
		t.Fatalf("got %d rows and %v, want %d", got, err, want)
	}
}

func nothing(*pgxguard.Tx) error { return nil }

func TestCommitsOnlyWhileNoLaterHolderHasUsedTheDatabase(t *testing.T) {
	ctx, lock := t.Context(), claim{t.Name(), 1 << 40}
	conn, guard := start(t)
	_, other := start(t)
	write := func(tx *pgxguard.Tx) error {
		_, err := tx.CopyFrom(ctx, pgx.Identifier{"written"}, []string{"n"}, pgx.CopyFromRows([][]any{{1}}))
		return err
	}
	expect(t, guard.Transaction(ctx, lock, write), nil)
	expect(t, guard.Transaction(ctx, lock, func(tx *pgxguard.Tx) error {
		expect(t, other.Transaction(ctx, claim{lock.name, lock.token + 1}, nothing), nil)
		return write(tx)
	}), pgxguard.ErrStaleToken)
	expectRows(t, conn, 1)
}

func TestStoresTheTokenOnceForEachLock(t *testing.T) {
	ctx, lock := t.Context(), claim{t.Name(), 1}
	_, guard := start(t)
	other, _ := start(t)
	expect(t, guard.Transaction(ctx, lock, nothing), nil)
	_, err := other.Exec(ctx, "begin; set local idle_in_transaction_session_timeout = 30000; lock lockkeeper_fences in share mode")
	expect(t, errors.Join(err, guard.Transaction(ctx, lock, nothing)), nil)
	_, err = other.Exec(ctx, "rollback")
	expect(t, err, nil) // A write to the table would have outlasted this connection.
}

func TestWorkCannotWriteAfterItHasTriedToEndTheTransaction(t *testing.T) {
	ctx := t.Context()
	conn, guard := start(t)
	_, err := conn.Prepare(ctx, "undo", "rollback")
	expect(t, err, nil)
	for i, end := range []func(*pgxguard.Tx){
		func(tx *pgxguard.Tx) { tx.Exec(ctx, "rollback; "+insert) },
		func(tx *pgxguard.Tx) { tx.Exec(ctx, "undo") },
		func(tx *pgxguard.Tx) { tx.QueryRow(ctx, "abort").Scan() },
		func(tx *pgxguard.Tx) {
			tx.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: "rollback"}, {SQL: insert}}}).Close()
		},
	} {
		err := guard.Transaction(ctx, claim{fmt.Sprint(t.Name(), i), 1}, func(tx *pgxguard.Tx) error {
			end(tx)
			tx.Exec(ctx, insert)
			return nil
		})
		if err == nil {
			t.Fatalf("way %d has succeeded", i)
		}
		expectRows(t, conn, 0)
	}
	conn.Exec(ctx, "begin")
	expect(t, guard.Transaction(ctx, claim{t.Name(), 1}, nothing), lockkeeper.ErrInvalid)
}

func TestABatchIsFencedAlsoIfItIsLeftOpen(t *testing.T) {
	ctx := t.Context()
	other, successor := start(t)
	for _, isClosed := range []bool{true, false} {
		lock := claim{fmt.Sprint(t.Name(), isClosed), 1}
		_, guard := start(t)
		err := guard.Transaction(ctx, lock, func(tx *pgxguard.Tx) error {
			var batch pgx.Batch
			batch.Queue("insert into counters (name) values ($1)", lock.name)
			results := tx.SendBatch(ctx, &batch)
			expect(t, successor.Transaction(ctx, claim{lock.name, 2}, nothing), nil)
			if isClosed {
				return results.Close()
			}
			return nil
		})
		if err == nil || lockkeeper.OutcomeOf(err) != lockkeeper.NotDone {
			t.Fatalf("got %v, want a refusal", err)
		}
		expect(t, other.QueryRow(ctx, "select from counters where name = $1", lock.name).Scan(), pgx.ErrNoRows)
	}
}
