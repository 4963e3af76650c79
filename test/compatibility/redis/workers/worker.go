// worker NAME COUNTER ADDRESSES counts under a mutex of redsync, with the nodes as the Sentinels of go-redis.
package main

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

func main() {
	name, counter, addresses := os.Args[1], os.Args[2], strings.Split(os.Args[3], ",")
	client := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "lockkeeper", SentinelAddrs: addresses})
	locks := redsync.New(goredis.NewPool(client))
	for {
		if err := turn(client, locks.NewMutex(name, redsync.WithTimeoutFactor(0.5)), counter); err != nil {
			log.Print(err)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

func turn(client *redis.Client, mutex *redsync.Mutex, counter string) error {
	if err := mutex.Lock(); err != nil {
		return err
	}
	if extended, err := mutex.Extend(); !extended {
		return fmt.Errorf("not extended: %w", err)
	}
	token, err := client.Do(context.Background(), "FENCE", mutex.Name(), mutex.Value()).Int64()
	if err != nil {
		return err
	}
	if err := count(counter, token); err != nil {
		return err
	}
	if released, err := mutex.Unlock(); !released {
		return fmt.Errorf("not released: %w", err)
	}
	fmt.Println("released")
	return nil
}

func count(counter string, token int64) error {
	lines, err := os.ReadFile(counter)
	if err != nil {
		return err
	}
	time.Sleep(10 * time.Millisecond)
	file, err := os.OpenFile(counter, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = fmt.Fprintln(file, bytes.Count(lines, []byte("\n")), token, "library")
	return err
}
