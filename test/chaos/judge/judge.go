// Command judge lets Porcupine check a history of holds against the model of a fenced lock.
//
//	judge HISTORY PICTURE TIMEOUT
//
// It exits with 0 only if the history is linearizable. Otherwise, also after a timeout, it writes the picture.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

// hold is described in workers.ts.
type hold struct {
	Name, Library                      string
	Worker, Permits, Capacity          int
	Token, Asked, Granted, Held, Freed int64
	IsRevision                         bool
}

type step struct {
	verb string
	hold
}

type lock struct {
	taken    int
	greatest int64
}

// Each name is a partition. One more has the tokens of all names, which come from one counter.
var fencedLock = porcupine.Model{
	Partition: func(history []porcupine.Operation) (partitions [][]porcupine.Operation) {
		byName := map[string][]porcupine.Operation{}
		for _, operation := range history {
			name := operation.Input.(step).Name
			byName[name] = append(byName[name], operation)
		}
		for _, partition := range byName {
			partitions = append(partitions, partition)
		}
		return partitions
	},
	Init: func() any { return lock{} },
	Step: func(state, input, _ any) (bool, any) {
		before, s := state.(lock), input.(step)
		switch s.verb {
		case "acquires":
			return before.taken+s.Permits <= s.Capacity && s.Token > before.greatest, lock{before.taken + s.Permits, s.Token}
		case "ends":
			// Holds begin in the order of their tokens, so this one has begun.
			return s.Token <= before.greatest, lock{before.taken - s.Permits, before.greatest}
		default:
			return s.Token > before.greatest, lock{0, s.Token}
		}
	},
	DescribeOperation: func(input, _ any) string {
		s := input.(step)
		return fmt.Sprintf("%s %s %s #%d", s.Library, s.verb, s.Name, s.Token)
	},
}

func operationsOf(holds []hold) (operations []porcupine.Operation) {
	add := func(verb string, h hold, from, to int64) {
		operations = append(operations, porcupine.Operation{ClientId: h.Worker, Input: step{verb, h}, Call: from, Return: to})
	}
	for _, h := range holds {
		add("acquires", h, h.Asked, h.Granted)
		add("ends", h, h.Held, h.Freed)
		if !h.IsRevision {
			h.Name = ""
			add("draws", h, h.Asked, h.Granted)
		}
	}
	return operations
}

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: judge HISTORY PICTURE TIMEOUT")
	}
	text, err := os.ReadFile(os.Args[1])
	check(err)
	var holds []hold
	check(json.Unmarshal(text, &holds))
	timeout, err := time.ParseDuration(os.Args[3])
	check(err)
	if len(holds) == 0 {
		log.Fatal("the history is empty")
	}
	result := porcupine.CheckOperationsTimeout(fencedLock, operationsOf(holds), timeout)
	fmt.Printf("Porcupine has judged %d holds: %s\n", len(holds), result)
	if result == porcupine.Ok {
		return
	}
	_, info := porcupine.CheckOperationsVerbose(fencedLock, operationsOf(holds), timeout)
	check(porcupine.VisualizePath(fencedLock, info, os.Args[2]))
	log.Fatal("its picture is ", os.Args[2])
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
