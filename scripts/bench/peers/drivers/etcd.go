// The driver for etcd, with the mutex of its Go client. Deployment.driver in system.ts has the contract.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/clientv3"
	"go.etcd.io/etcd/clientv3/concurrency"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func argument(index int) int {
	return must(strconv.Atoi(os.Args[index]))
}

func open(client *clientv3.Client) (*concurrency.Session, error) {
	return concurrency.NewSession(client, concurrency.WithTTL(10))
}

func openAndLock(client *clientv3.Client, name string) (*concurrency.Session, error) {
	session, err := open(client)
	if err != nil {
		return nil, err
	}
	return session, concurrency.NewMutex(session, name).Lock(context.Background())
}

func runCycle(cycle string, session *concurrency.Session, name string) error {
	if cycle == "churn" {
		own, err := openAndLock(session.Client(), name)
		if err != nil {
			return err
		}
		return own.Close()
	}
	// A request that was forwarded to a dead leader would otherwise wait for 7 s.
	limited, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	mutex := concurrency.NewMutex(session, name)
	if err := mutex.Lock(limited); err != nil {
		return err
	}
	return mutex.Unlock(limited)
}

func main() {
	config, cycle := clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")}, os.Args[2]
	var sessions, idle []*concurrency.Session
	for len(sessions) < argument(4) {
		sessions = append(sessions, must(open(must(clientv3.New(config)))))
	}
	for len(idle) < argument(5) {
		idle = append(idle, must(openAndLock(sessions[0].Client(), fmt.Sprint(os.Getpid(), "/idle/", len(idle)))))
	}
	var isMeasuring, isOver atomic.Bool
	var working sync.WaitGroup
	tookMs := make([][]float64, argument(3))
	for worker := range tookMs {
		working.Add(1)
		go func(worker int) {
			defer working.Done()
			name := fmt.Sprint(os.Getpid(), "/", worker)
			if cycle == "hot" {
				name = fmt.Sprint(os.Getpid(), "/all")
			}
			for !isOver.Load() {
				began, sign := time.Now(), 1.0
				if runCycle(cycle, sessions[worker%len(sessions)], name) != nil {
					name, sign = name+"+", -1
				}
				if isMeasuring.Load() {
					tookMs[worker] = append(tookMs[worker], sign*time.Since(began).Seconds()*1000)
				}
			}
		}(worker)
	}
	for k, word := range []string{"begin", "end"} {
		time.Sleep(time.Duration(argument(6+k)) * time.Millisecond)
		isMeasuring.Store(k == 0)
		fmt.Println(word)
	}
	isOver.Store(true)
	must(io.ReadAll(os.Stdin))
	working.Wait()
	for _, ofWorker := range tookMs {
		for _, ms := range ofWorker {
			fmt.Println(ms)
		}
	}
	for _, session := range append(idle, sessions...) {
		// It fails if the lease has expired.
		must(0, session.Close())
	}
}
