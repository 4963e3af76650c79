// The driver for the Go client, without idle sessions or a fixed rate. Deployment.driver in system.ts has the contract.
package main

import (
	"bufio"
	"context"
	"fmt"
	"iter"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"lockkeeper"
)

const (
	fixture       = "fixture/name-0"
	fixturePrefix = "fixture/name-"
	fixtureCount  = 100
	resultTTL     = 100 * time.Millisecond
)

var (
	ctx        = context.Background()
	keeper     *lockkeeper.Keeper
	keys       atomic.Int64
	cycle      string
	result     string
	begin, end time.Time
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func runCycle(name string, nextLeader func() (*lockkeeper.Holder, error, bool)) {
	switch cycle {
	case "own", "hot":
		must(0, must(keeper.Lock(ctx, name)).Release())
	case "semaphore":
		must(0, must(keeper.Semaphore(name, 4).Acquire(ctx, 1)).Release())
	case "election", "watch":
		term := must(keeper.Election(name).Campaign(ctx, "value"))
		for isSeen := cycle != "watch"; !isSeen; {
			leader, err, _ := nextLeader()
			isSeen = must(leader, err) != nil && leader.Token == term.Token()
		}
		must(0, term.Release())
	case "once":
		work := func(context.Context, *lockkeeper.Lock) (string, error) { return result, nil }
		must(lockkeeper.Once(ctx, keeper, fmt.Sprint(name, "/", keys.Add(1)), lockkeeper.OnceOptions{TTL: resultTTL}, work))
	case "list":
		count := 0
		for info, err := range keeper.List(ctx, fixturePrefix) {
			must(info, err)
			count++
		}
		if count != fixtureCount {
			panic(fmt.Sprint("the list has ", count, " names"))
		}
	default:
		if must(keeper.Election(fixture).Leader(ctx)) == nil {
			panic("the name is free")
		}
	}
}

func nowMs() float64 {
	return time.Since(begin).Seconds() * 1000
}

func hostSchedule() (runs [][2]float64) {
	hosting, stop := context.WithDeadline(ctx, end)
	defer stop()
	record := func(_ context.Context, run lockkeeper.Run) error {
		if calledMs := nowMs(); calledMs >= 0 {
			runs = append(runs, [2]float64{calledMs - time.Since(run.Due).Seconds()*1000, calledMs})
		}
		return nil
	}
	if err := keeper.Schedule(hosting, "each-second", lockkeeper.ScheduleOptions{Cron: "* * * * * *"}, record); hosting.Err() == nil {
		panic(err)
	}
	return runs
}

func work(name string) (cycles [][2]float64) {
	if cycle == "schedule" {
		return hostSchedule()
	}
	nextLeader, stop := iter.Pull2(keeper.Election(name).Observe(ctx))
	defer stop()
	for time.Now().Before(end) {
		dueMs := nowMs()
		runCycle(name, nextLeader)
		if endedMs := nowMs(); endedMs >= 0 {
			cycles = append(cycles, [2]float64{dueMs, endedMs})
		}
	}
	return cycles
}

func main() {
	keeper = must(lockkeeper.Connect(ctx, lockkeeper.Config{Addresses: os.Args[1]}))
	defer keeper.Close()
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		runRound(input)
	}
}

func runRound(input *bufio.Scanner) {
	var rate, warmUpMs, measuredMs, workers, nameBytes, resultBytes int
	must(fmt.Sscan(input.Text(), &rate, &warmUpMs, &measuredMs, &cycle, &workers, &nameBytes, &resultBytes))
	result = strings.Repeat("r", resultBytes)
	begin = time.Now().Add(time.Duration(warmUpMs) * time.Millisecond)
	end = begin.Add(time.Duration(measuredMs) * time.Millisecond)
	cycles := make(chan [][2]float64)
	for k := range workers {
		name := fmt.Sprint(os.Getpid(), "/", k)
		if cycle == "hot" || cycle == "semaphore" {
			name = fmt.Sprint(os.Getpid(), "/", cycle)
		}
		go func() { cycles <- work(strings.Repeat("n", max(0, nameBytes-len(name))) + name) }()
	}
	time.Sleep(time.Until(begin))
	fmt.Println("begin")
	time.Sleep(time.Until(end))
	fmt.Println("end 0")
	input.Scan()
	output := bufio.NewWriter(os.Stdout)
	for range workers {
		for _, times := range <-cycles {
			fmt.Fprintln(output, times[0], times[1], times[1])
		}
	}
	fmt.Fprintln(output, "done")
	must(0, output.Flush())
}
