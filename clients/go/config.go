package lockkeeper

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"lockkeeper/internal/testnode"
)

// Config says how to reach a cluster. The zero value uses the environment.
type Config struct {
	// Addresses lists some nodes as host:port, separated by commas; the client discovers the rest. The default is
	// LOCKKEEPER_ADDRESSES, or the nodes of "lockkeeper dev".
	Addresses string
	// TTL is how long the session and its locks survive without a renewal. The default is 10 s.
	TTL time.Duration
	// ConnectTimeout limits opening a session, and calls that do not wait in a queue. The default is 5 s.
	ConnectTimeout time.Duration
	// TLS is a directory with ca.crt, tls.crt and tls.key, which are read for each connection.
	// With a token, ca.crt is enough. The default is LOCKKEEPER_TLS, or no TLS.
	TLS string
	// Token returns a bearer token. It is called for each connection, and must return when its context ends. The
	// default reads the file LOCKKEEPER_AUTH_TOKEN_FILE, or uses LOCKKEEPER_AUTH_TOKEN.
	Token func(context.Context) (string, error)
	// Label shows operators which client this is. The default has the program, the host and the process id.
	Label string
	// Logger receives the failures that the client handles itself, and the causes of long waits. If it is nil, only
	// serious warnings go to [slog.Default], such as a program waiting for itself or work that outlives its lock.
	Logger *slog.Logger
	// Lazy lets [Connect] return at once, so that a program can start while the cluster is down. The first call
	// that needs the cluster connects.
	Lazy bool
}

func (c *Config) readCredentials() {
	c.TLS = cmp.Or(c.TLS, os.Getenv("LOCKKEEPER_TLS"))
	if c.Token == nil {
		c.Token = environmentToken()
	}
}

func (c *Config) complete(ctx context.Context) error {
	host, _ := os.Hostname()
	c.Addresses = cmp.Or(c.Addresses, os.Getenv("LOCKKEEPER_ADDRESSES"), "127.0.0.1:7101,127.0.0.1:7102,127.0.0.1:7103")
	c.TTL = cmp.Or(c.TTL, 10*time.Second)
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 5*time.Second)
	if !testnode.Is(ctx) {
		c.readCredentials()
	}
	if c.TLS != "" {
		c.TLS = absolute(expandPath(c.TLS))
	}
	c.Label = cmp.Or(c.Label, fmt.Sprintf("%.40s@%.64s:%d", filepath.Base(os.Args[0]), host, os.Getpid()))
	if _, err := c.loadTLS(); err != nil {
		return invalid("%w", err)
	}
	return cmp.Or(
		checkDuration("the TTL", c.TTL, 100*time.Millisecond, 24*time.Hour),
		checkDuration("ConnectTimeout", c.ConnectTimeout, time.Millisecond, 24*time.Hour),
	)
}

// keptMax is the longest time for which the cluster keeps a lock delay or a result.
const keptMax = 31 * 24 * time.Hour

func checkDuration(what string, d, least, most time.Duration) error {
	if d < least || d > most {
		return invalid("%s is %v; give from %v to %v", what, d, least, most)
	}
	return nil
}

func milliseconds(d time.Duration) uint64 { return uint64((d + time.Millisecond - 1).Milliseconds()) }
