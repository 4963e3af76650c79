// A shop on pgx and errgroup, with a fenced write, a download under a lock, and a leader among its processes.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"lockkeeper"
	"lockkeeper/pgxguard"
)

func main() {
	address := flag.String("listen", "127.0.0.1:8000", "the address for HTTP")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, *address); ctx.Err() == nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, address string) error {
	keeper, err := lockkeeper.Connect(ctx, lockkeeper.Config{})
	if err != nil {
		return err
	}
	defer keeper.Close()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer pool.Close()
	s := shop{keeper, pgxguard.Guard{DB: pool}}
	if err := s.guard.Install(ctx); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	log.Print("listening at http://", listener.Addr())
	http.HandleFunc("POST /shipments/{order}", s.ship)
	http.HandleFunc("GET /reports/{number}", s.download)

	var server http.Server
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return server.Serve(listener) })
	group.Go(func() error { return keeper.Election("reminders").Lead(ctx, address, sendReminders) })
	<-ctx.Done()
	// Requests in progress end before the keeper is closed.
	return errors.Join(server.Shutdown(context.Background()), group.Wait())
}

func sendReminders(term context.Context, leadership *lockkeeper.Lock) error {
	defer log.Print("stopped sending reminders with token ", leadership.Token())
	for {
		log.Print("sending reminders with token ", leadership.Token())
		select {
		case <-term.Done():
			return term.Err()
		case <-time.After(time.Minute):
		}
	}
}

type shop struct {
	keeper *lockkeeper.Keeper
	guard  pgxguard.Guard
}

func (s shop) ship(w http.ResponseWriter, r *http.Request) {
	order := r.PathValue("order")
	err := s.keeper.WithLock(r.Context(), "orders/"+order, func(ctx context.Context, lock *lockkeeper.Lock) error {
		return s.guard.Transaction(ctx, lock, func(tx *pgxguard.Tx) error {
			_, err := tx.Exec(ctx, "insert into shipments (order_id) values ($1)", order)
			return err
		})
	})
	if outcome := lockkeeper.OutcomeOf(err); outcome != lockkeeper.Done {
		http.Error(w, fmt.Sprint(outcome, ": ", err), http.StatusInternalServerError)
	}
}

func (s shop) download(w http.ResponseWriter, r *http.Request) {
	err := s.keeper.WithLock(r.Context(), "reports/"+r.PathValue("number"), func(ctx context.Context, _ *lockkeeper.Lock) error {
		for row := 0; row < 3000 && ctx.Err() == nil; row++ {
			fmt.Fprintln(w, row)
			http.NewResponseController(w).Flush()
			time.Sleep(100 * time.Millisecond)
		}
		return ctx.Err()
	})
	if err != nil {
		panic(http.ErrAbortHandler) // The client must not take a part of the report for the whole.
	}
}
