// Forwards connections from one address to another, and delays their data in each direction. The kernel may lack netem, and the
// timers of Node.js and Go are too coarse, so this sleeps in the kernel. Arguments: FROM TO MICROSECONDS.
package main

import (
	"log"
	"net"
	"os"
	"syscall"
	"time"
)

type piece struct {
	data []byte
	due  time.Time
}

func forward(from, to net.Conn, delay time.Duration) {
	pieces := make(chan piece, 1024)
	go func() {
		defer close(pieces)
		for buffer := make([]byte, 64<<10); ; {
			count, err := from.Read(buffer)
			if err != nil {
				// The end of a connection is delayed too, because a node takes it as a sign that the leader has crashed.
				pieces <- piece{nil, time.Now().Add(delay)}
				return
			}
			pieces <- piece{append([]byte(nil), buffer[:count]...), time.Now().Add(delay)}
		}
	}()
	defer to.Close()
	for each := range pieces {
		for left := time.Until(each.due); left > 0; left = time.Until(each.due) {
			span := syscall.NsecToTimespec(left.Nanoseconds())
			syscall.Nanosleep(&span, nil)
		}
		if _, err := to.Write(each.data); err != nil {
			from.Close()
		}
	}
}

// A new leader of ZooKeeper listens a moment after its followers connect.
func serve(client net.Conn, delay time.Duration) {
	for attempt := 0; attempt < 20; attempt++ {
		if server, err := net.Dial("tcp", os.Args[2]); err == nil {
			go forward(server, client, delay)
			forward(client, server, delay)
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	client.Close()
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	delay := must(time.ParseDuration(os.Args[3] + "us"))
	for listener := must(net.Listen("tcp", os.Args[1])); ; {
		go serve(must(listener.Accept()), delay)
	}
}
