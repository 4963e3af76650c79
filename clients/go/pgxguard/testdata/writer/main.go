// This is a driver for test/clients/failovers.test.ts. It increments a counter through pgxpool, or through
// database/sql if its argument is "sql" or "shared". A further argument "serializable" chooses that level.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"os"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"lockkeeper"
	"lockkeeper/pgxguard"
	"lockkeeper/sqlguard"
)

type claim string

func (c claim) Names() []string       { return []string{string(c)} }
func (claim) Token() uint64           { return 1 }
func (claim) PermitNumbers() []uint32 { return nil }
func (claim) Err() error              { return nil }

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func open(url, name string) func() error {
	ctx, update := context.Background(), "update counters set n = n + 1 where name = '"+name+"'"
	pool, isSerializable := must(pgxpool.New(ctx, url+"&pool_max_conns=1")), slices.Contains(os.Args, "serializable")
	if os.Args[1] != "pool" {
		guard := sqlguard.Guard{DB: must(sql.Open("pgx", url))}
		if os.Args[1] == "shared" {
			guard.DB = stdlib.OpenDBFromPool(pool)
		}
		if isSerializable {
			guard.Isolation = sql.LevelSerializable
		}
		return func() error {
			return guard.Transaction(ctx, claim(name), func(tx *sqlguard.Tx) error {
				_, err := tx.ExecContext(ctx, update)
				return err
			})
		}
	}
	guard := pgxguard.Guard{DB: pool}
	if isSerializable {
		guard.Isolation = pgx.Serializable
	}
	return func() error {
		return guard.Transaction(ctx, claim(name), func(tx *pgxguard.Tx) error {
			tx.Exec(ctx, update) // The guard must notice a read-only server even if the work hides the error.
			return nil
		})
	}
}

func main() {
	var increment func() error
	var command struct {
		ID            int
		Op, Name, URL string
	}
	for input := json.NewDecoder(os.Stdin); input.Decode(&command) == nil; {
		reply := map[string]any{"id": command.ID}
		if command.Op == "increment" {
			if increment == nil {
				increment = open(command.URL, command.Name)
			}
			if err := increment(); err != nil {
				reply["error"] = map[string]string{"outcome": string(lockkeeper.OutcomeOf(err)), "message": err.Error()}
			}
		}
		json.NewEncoder(os.Stdout).Encode(reply)
	}
}
