// The driver for etcd, with the mutex of its Go client. Deployment.driver in system.ts has the contract.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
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

const (
	retryPause = 10 * time.Millisecond
	fixture    = "fixture/name-0"
)

var (
	config                     = clientv3.Config{Endpoints: strings.Split(os.Args[1], ",")}
	clients                    = argument(2)
	cycle                      string
	workers, nameBytes         int
	rate, warmUpMs, measuredMs float64
	started                    time.Time
)

func nowMs() float64 {
	return time.Since(started).Seconds()*1000 - warmUpMs
}

// Returns how late it woke up, or 0 if it did not have to sleep.
func sleepUntil(atMs float64) float64 {
	if nowMs() >= atMs {
		return 0
	}
	time.Sleep(time.Duration((atMs - nowMs()) * float64(time.Millisecond)))
	return nowMs() - atMs
}

func inParallel(count int, task func(int)) *sync.WaitGroup {
	var running sync.WaitGroup
	running.Add(count)
	for k := 0; k < count; k++ {
		go func(k int) {
			defer running.Done()
			task(k)
		}(k)
	}
	return &running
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

// Returns the counter of the live ones.
func openIdleSessions(count int, spread time.Duration) *atomic.Int64 {
	const openers = 256
	var live atomic.Int64
	// Only the leader renews leases. A follower would forward the renewals one by one.
	shared, began := must(clientv3.New(clientv3.Config{Endpoints: config.Endpoints[:1]})), time.Now()
	inParallel(openers, func(k int) {
		for ; k < count && time.Since(began) < 3*time.Minute; k += openers {
			client := shared
			if spread > 0 {
				time.Sleep(time.Until(began.Add(spread * time.Duration(k) / time.Duration(count))))
				client = must(clientv3.New(config))
			}
			if session, err := openAndLock(client, fmt.Sprint(os.Getpid(), "/idle/", k)); err == nil {
				live.Add(1)
				go func() {
					<-session.Done()
					live.Add(-1)
				}()
			}
		}
	}).Wait()
	return &live
}

// Leaders are the values of an observer, or nil if the worker has none.
func runTerm(ctx context.Context, election *concurrency.Election, leaders <-chan *clientv3.GetResponse) (float64, error) {
	if err := election.Campaign(ctx, "value"); err != nil {
		return 0, err
	}
	for isSeen := leaders == nil; !isSeen; {
		leader, isOpen := <-leaders
		if !isOpen {
			return 0, errors.New("the observer has ended")
		}
		isSeen = leader.Kvs[0].CreateRevision == election.Rev()
	}
	return nowMs(), election.Resign(ctx)
}

func runCycle(session *concurrency.Session, name string, leaders <-chan *clientv3.GetResponse) (grantedMs float64, err error) {
	if cycle == "churn" {
		own, err := openAndLock(session.Client(), name)
		if err != nil {
			return 0, err
		}
		return nowMs(), own.Close()
	}
	// A request that was forwarded to a dead leader would otherwise wait for 7 s. Leaders die only at a fixed rate.
	limit := 2 * time.Second
	if rate == 0 {
		limit = time.Minute
	}
	limited, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	switch cycle {
	case "read":
		reply, err := session.Client().Get(limited, fixture)
		if err == nil && reply.Count != 1 {
			err = errors.New("the name is free")
		}
		return nowMs(), err
	case "election", "watch":
		return runTerm(limited, concurrency.NewElection(session, name), leaders)
	}
	mutex := concurrency.NewMutex(session, name)
	if err := mutex.Lock(limited); err != nil {
		return 0, err
	}
	return nowMs(), mutex.Unlock(limited)
}

func work(worker int, session *concurrency.Session) (cycles [][4]float64) {
	name := fmt.Sprint(os.Getpid(), "/", worker)
	if cycle == "hot" {
		name = fmt.Sprint(os.Getpid(), "/all")
		// The workers of one session would share its key.
		if workers > clients {
			session = must(open(session.Client()))
			defer session.Close()
		}
	}
	name = strings.Repeat("n", max(0, nameBytes-len(name))) + name
	var leaders <-chan *clientv3.GetResponse
	if cycle == "watch" {
		observing, stop := context.WithTimeout(context.Background(), time.Duration(warmUpMs+measuredMs+5000)*time.Millisecond)
		defer stop()
		leaders = concurrency.NewElection(session, name).Observe(observing)
	}
	for turn := worker; ; turn += workers {
		dueMs := nowMs()
		if rate > 0 {
			dueMs = float64(turn)*1000/rate - warmUpMs
		}
		if dueMs >= measuredMs || nowMs() > measuredMs+1000 {
			return cycles
		}
		lateMs := sleepUntil(dueMs)
		grantedMs, err := runCycle(session, name, leaders)
		for err != nil && nowMs() < measuredMs+1000 {
			time.Sleep(retryPause)
			name += "+"
			grantedMs, err = runCycle(session, name, leaders)
		}
		if err != nil {
			name, grantedMs = name+"+", math.NaN()
		}
		if endedMs := nowMs(); endedMs >= 0 {
			cycles = append(cycles, [4]float64{dueMs, grantedMs, endedMs, lateMs})
		}
	}
}

func main() {
	sessions := make([]*concurrency.Session, clients)
	inParallel(clients, func(k int) { sessions[k] = must(open(must(clientv3.New(config)))) }).Wait()
	live := openIdleSessions(argument(3), time.Duration(argument(4))*time.Millisecond)
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		runRound(input, sessions, live)
	}
	inParallel(clients, func(k int) { sessions[k].Close() }).Wait()
}

func runRound(input *bufio.Scanner, sessions []*concurrency.Session, live *atomic.Int64) {
	must(fmt.Sscan(input.Text(), &rate, &warmUpMs, &measuredMs, &cycle, &workers, &nameBytes))
	cycles := make([][][4]float64, workers)
	started = time.Now()
	working := inParallel(workers, func(k int) { cycles[k] = work(k, sessions[k%clients]) })
	sleepUntil(0)
	fmt.Println("begin")
	sleepUntil(measuredMs)
	fmt.Println("end", live.Load())
	input.Scan()
	working.Wait()
	output := bufio.NewWriter(os.Stdout)
	for _, ofWorker := range cycles {
		for _, times := range ofWorker {
			fmt.Fprintln(output, times[0], times[1], times[2], times[3])
		}
	}
	fmt.Fprintln(output, "done")
	must(0, output.Flush())
}
