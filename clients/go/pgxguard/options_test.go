package pgxguard_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"lockkeeper"
	"lockkeeper/pgxguard"
)

func TestRunsTheWorkAtMostOnceMoreThanItHasRetries(t *testing.T) {
	_, guard := start(t)
	for _, guard.Retries = range []int{0, 2, -1} {
		runs := 0
		err := guard.Transaction(t.Context(), claim{t.Name(), 1}, func(tx *pgxguard.Tx) error {
			runs++
			_, err := tx.Exec(t.Context(), "do $$ begin raise deadlock_detected; end $$")
			return err
		})
		if runs != guard.Retries+1 || err == nil || lockkeeper.OutcomeOf(err) != lockkeeper.NotDone {
			t.Fatalf("with %d retries: %d runs and %v", guard.Retries, runs, err)
		}
	}
}

func TestReportsALaterHolderThatShowsOnlyAsAConflict(t *testing.T) {
	_, guard := start(t)
	_, other := start(t)
	guard.Isolation = pgx.RepeatableRead
	expect(t, guard.Transaction(t.Context(), claim{t.Name(), 1}, func(*pgxguard.Tx) error {
		return other.Transaction(t.Context(), claim{t.Name(), 2}, nothing)
	}), pgxguard.ErrStaleToken)
}

func TestInstallsASecondTableOnlyForATenant(t *testing.T) {
	conn, guard := start(t)
	_, err := conn.Exec(t.Context(), "create schema go_tenant; set search_path = go_tenant")
	expect(t, err, nil)
	if err := guard.Install(t.Context()); !strings.Contains(fmt.Sprint(err), "a second table would fence nothing") {
		t.Fatalf("got %v", err)
	}
	guard.TablePerSchema = true
	expect(t, guard.Install(t.Context()), nil)
	_, err = conn.Exec(t.Context(), "drop table go_tenant.lockkeeper_fences; drop schema go_tenant")
	expect(t, err, nil)
}
