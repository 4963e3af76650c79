package lockkeeper_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"lockkeeper"
)

// The examples and tests need a cluster: run "lockkeeper dev", or set LOCKKEEPER_ADDRESSES.
func connect() *lockkeeper.Keeper {
	keeper, err := lockkeeper.Connect(context.Background(), lockkeeper.Config{TTL: time.Minute, ConnectTimeout: 30 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	return keeper
}

func ExampleKeeper_Lock() {
	ctx, keeper := context.Background(), connect()
	defer keeper.Close()

	lock, err := keeper.Lock(ctx, "orders/42")
	if err != nil {
		log.Fatal(err)
	}
	defer lock.Release()

	_, err = keeper.TryLock(ctx, "orders/42")
	fmt.Println(lock.State(), errors.Is(err, lockkeeper.ErrLocked), lockkeeper.OutcomeOf(err))
	// Output: held true not done
}

func ExampleSemaphore() {
	ctx, keeper := context.Background(), connect()
	defer keeper.Close()

	for range 3 {
		if permits, err := keeper.Semaphore("licences", 4).TryAcquire(ctx, 2); err != nil {
			fmt.Println(err)
		} else {
			defer permits.Release()
			fmt.Println(permits.PermitNumbers())
		}
	}
	// Output:
	// [0 1]
	// [2 3]
	// lockkeeper: ["licences"] is held by somebody else
}

func ExampleElection_Lead() {
	keeper := connect()
	defer keeper.Close()

	election := keeper.Election("scheduler")
	err := election.Lead(context.Background(), "10.0.0.7:8080", func(term context.Context, _ *lockkeeper.Lock) error {
		leader, err := election.Leader(term)
		if leader != nil {
			fmt.Println(leader.Value)
		}
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
	// Output: 10.0.0.7:8080
}

func ExampleOnce() {
	ctx, keeper := context.Background(), connect()
	defer keeper.Close()

	for attempt := range 2 {
		fmt.Println(lockkeeper.Once(ctx, keeper, "charge/42", lockkeeper.OnceOptions{TTL: time.Hour},
			func(context.Context, *lockkeeper.Lock) (string, error) {
				return fmt.Sprint("charged in attempt ", attempt), nil
			}))
	}
	// Output:
	// charged in attempt 0 <nil>
	// charged in attempt 0 <nil>
}
