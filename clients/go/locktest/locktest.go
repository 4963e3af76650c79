// Package locktest gives a test a real node of its own. The command lockkeeper must be on the PATH.
package locktest

import (
	"bufio"
	"context"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockkeeper"
	"lockkeeper/internal/testnode"
)

const timeout = time.Minute

var ready = regexp.MustCompile(`is ready: clients at ([^\s,]+)`)

// Node is a running "lockkeeper dev". Its methods may fail the test, so call them from the test's goroutine.
type Node struct {
	// Address is the node's address, for [lockkeeper.Config].
	Address string
	t       testing.TB
}

// Start starts an empty node on free ports. It is stopped and deleted when the test ends.
func Start(t testing.TB) *Node {
	t.Helper()
	return start(t)
}

// StartWithClockTokens is like [Start], but the tokens exceed those of earlier tests, which a database may still have
// stored.
func StartWithClockTokens(t testing.TB) *Node {
	t.Helper()
	return start(t, "--tokens-from-clock")
}

func start(t testing.TB, flags ...string) *Node {
	t.Helper()
	ctx, stop := context.WithCancel(context.Background())
	defer time.AfterFunc(timeout, stop).Stop()
	node := command(ctx, append([]string{"dev", "--port", "0", "--temporary"}, flags...)...)
	reader, writer := io.Pipe()
	node.Stdout, node.Stderr = writer, writer
	ended := make(chan struct{})
	go func() {
		writer.CloseWithError(node.Run())
		close(ended)
	}()
	t.Cleanup(func() {
		stop()
		<-ended
	})
	lines, output := bufio.NewScanner(reader), ""
	for lines.Scan() {
		if match := ready.FindStringSubmatch(lines.Text()); match != nil {
			go io.Copy(io.Discard, reader)
			return &Node{match[1], t}
		}
		output += "\n" + lines.Text()
	}
	t.Fatalf("lockkeeper dev has not started: %v%s", lines.Err(), output)
	return nil
}

// Connect returns a new keeper. When the test ends, the keeper is closed and its remaining locks are freed.
func (n *Node) Connect() *lockkeeper.Keeper {
	n.t.Helper()
	var teardown func()
	keeper, err := lockkeeper.Connect(testnode.Context(&teardown), lockkeeper.Config{Addresses: n.Address, ConnectTimeout: timeout})
	if err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(teardown)
	return keeper
}

// Lose takes a name from its holders by force. They are notified a moment later. The test fails if the name is not
// held.
func (n *Node) Lose(name string) {
	n.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if output, err := command(ctx, "force-release", "--connect", n.Address, "--", name).CombinedOutput(); err != nil {
		n.t.Fatalf("%q was not taken from its holders: %v\n%s", name, err, output)
	}
}

// command prepares a lockkeeper command without the LOCKKEEPER_ variables, which may point to another cluster.
func command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "lockkeeper", args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(each string) bool { return strings.HasPrefix(each, "LOCKKEEPER_") })
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 10 * time.Second
	return cmd
}
