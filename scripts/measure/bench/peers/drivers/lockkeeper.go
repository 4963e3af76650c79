// The driver for the Go client, without idle sessions or a fixed rate. Deployment.driver in system.ts has the contract.
package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"lockkeeper"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func argument(index int) int { return must(strconv.Atoi(os.Args[index])) }

func work(keeper *lockkeeper.Keeper, name string, begin, end time.Time) (cycles [][3]float64) {
	nowMs := func() float64 { return time.Since(begin).Seconds() * 1000 }
	for time.Now().Before(end) {
		dueMs := nowMs()
		lock := must(keeper.Lock(context.Background(), name))
		grantedMs := nowMs()
		must(0, lock.Release())
		if endedMs := nowMs(); endedMs >= 0 {
			cycles = append(cycles, [3]float64{dueMs, grantedMs, endedMs})
		}
	}
	return cycles
}

func main() {
	workers, keepers := argument(3), make([]*lockkeeper.Keeper, argument(4))
	for k := range keepers {
		keepers[k] = must(lockkeeper.Connect(context.Background(), lockkeeper.Config{Addresses: os.Args[1]}))
		defer keepers[k].Close()
	}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		runRound(input, keepers, workers)
	}
}

func runRound(input *bufio.Scanner, keepers []*lockkeeper.Keeper, workers int) {
	var rate, warmUpMs, measuredMs int
	must(fmt.Sscan(input.Text(), &rate, &warmUpMs, &measuredMs))
	begin := time.Now().Add(time.Duration(warmUpMs) * time.Millisecond)
	end := begin.Add(time.Duration(measuredMs) * time.Millisecond)
	cycles := make(chan [][3]float64)
	for k := range workers {
		name := fmt.Sprint(os.Getpid(), "/", k)
		if os.Args[2] == "hot" {
			name = fmt.Sprint(os.Getpid(), "/all")
		}
		go func() { cycles <- work(keepers[k%len(keepers)], name, begin, end) }()
	}
	time.Sleep(time.Until(begin))
	fmt.Println("begin")
	time.Sleep(time.Until(end))
	fmt.Println("end 0")
	input.Scan()
	output := bufio.NewWriter(os.Stdout)
	for range workers {
		for _, times := range <-cycles {
			fmt.Fprintln(output, times[0], times[1], times[2])
		}
	}
	fmt.Fprintln(output, "done")
	must(0, output.Flush())
}
