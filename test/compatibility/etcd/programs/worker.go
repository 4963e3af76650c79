// worker ADDRESSES DATABASE_URL: see three-protocols.test.ts. It locks with concurrency.Mutex.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	_ "github.com/lib/pq"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const name = "counter"

var errStale = errors.New("stale")

// Runs the statement in a transaction, unless a later holder has stored its token. Programs from before the
// procedure have this check of their own, which must keep working next to it.
func fenced(database *sql.DB, token int64, statement func(*sql.Tx) error) error {
	tx, err := database.Begin()
	if err != nil {
		return err
	}
	defer tx.Rollback()
	raised, err := tx.Exec(`insert into lockkeeper_fences values ($1, $2)
		on conflict (name) do update set token = $2 where lockkeeper_fences.token <= $2`, name, token)
	if err != nil {
		return err
	}
	if rows, _ := raised.RowsAffected(); rows == 0 {
		return errStale
	}
	if err := statement(tx); err != nil {
		return err
	}
	return tx.Commit()
}

func add(database *sql.DB, token int64, freeze chan os.Signal) error {
	var count int
	err := fenced(database, token, func(tx *sql.Tx) error { return tx.QueryRow("select count from counter").Scan(&count) })
	if err != nil {
		return err
	}
	if len(freeze) > 0 {
		<-freeze
		fmt.Println("frozen")
		thawed := make(chan os.Signal, 1)
		signal.Notify(thawed, syscall.SIGCONT)
		syscall.Kill(os.Getpid(), syscall.SIGSTOP)
		<-thawed
	}
	return fenced(database, token, func(tx *sql.Tx) error {
		_, err := tx.Exec(`with counted as (update counter set count = $1) insert into updates values ($1, $2, 'go')`, count+1, token)
		return err
	})
}

func useSession(client *clientv3.Client, database *sql.DB, freeze chan os.Signal) error {
	session, err := concurrency.NewSession(client, concurrency.WithTTL(3))
	if err != nil {
		return err
	}
	defer session.Close()
	for {
		mutex := concurrency.NewMutex(session, name)
		if err := mutex.Lock(context.Background()); err != nil {
			return err
		}
		if err := add(database, mutex.Header().Revision, freeze); err != nil {
			return err
		}
		fmt.Println("added")
		if err := mutex.Unlock(context.Background()); err != nil {
			return err
		}
		time.Sleep(150 * time.Millisecond)
	}
}

func main() {
	freeze := make(chan os.Signal, 1)
	signal.Notify(freeze, syscall.SIGUSR2)
	client, err := clientv3.New(clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")})
	if err != nil {
		panic(err)
	}
	database, err := sql.Open("postgres", os.Args[2]+"?sslmode=disable")
	if err != nil {
		panic(err)
	}
	for {
		fmt.Println(useSession(client, database, freeze))
		time.Sleep(50 * time.Millisecond)
	}
}
