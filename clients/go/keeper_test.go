package lockkeeper_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"runtime/pprof"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockkeeper"
	"lockkeeper/internal/testnode"
)

func start(t *testing.T) (context.Context, *lockkeeper.Keeper, string) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	var teardown func()
	keeper, err := lockkeeper.Connect(testnode.Context(&teardown), lockkeeper.Config{ConnectTimeout: time.Minute})
	expect(t, err, nil)
	t.Cleanup(func() {
		cancel()
		teardown()
	})
	return ctx, keeper, fmt.Sprint("go/", rand.Int64())
}

func expect(t *testing.T, err, cause error) {
	t.Helper()
	if !errors.Is(err, cause) {
		t.Fatalf("got %v, want %v", err, cause)
	}
}

func TestGoroutinesThatGiveUpAtRandomExcludeEachOtherAndLeaveNoLock(t *testing.T) {
	ctx, keeper, name := start(t)
	var holders, grants atomic.Int32
	var workers sync.WaitGroup
	for range 16 {
		workers.Go(func() {
			for limit := time.Millisecond; grants.Load() < 50 && ctx.Err() == nil; limit += limit / 4 {
				limited, cancel := context.WithTimeout(ctx, rand.N(limit))
				lock, err := keeper.Lock(limited, name)
				cancel()
				if errors.Is(err, context.DeadlineExceeded) {
					continue
				}
				if err != nil || holders.Add(1) != 1 || lock.Context().Err() != nil {
					t.Errorf("%d holders: %v", holders.Load(), err)
					return
				}
				time.Sleep(time.Millisecond)
				grants.Add(1)
				holders.Add(-1)
				lock.Release()
			}
		})
	}
	workers.Wait()
	_, err := keeper.Lock(ctx, name)
	expect(t, err, nil)
}

func TestCloseEndsAllCallsAndGoroutines(t *testing.T) {
	ctx, keeper, name := start(t)
	lock, err := keeper.Lock(ctx, name)
	expect(t, err, nil)
	leading := make(chan error)
	go func() { leading <- keeper.Election(name).Lead(ctx, "", nil) }()
	for _, err = range keeper.Election(name).Observe(ctx) {
		keeper.Close()
	}
	expect(t, err, lockkeeper.ErrClosed)
	expect(t, <-leading, lockkeeper.ErrClosed)
	expect(t, context.Cause(lock.Context()), lockkeeper.ErrClosed)
	expect(t, lock.Release(), nil)
	// A goroutine is still listed for a moment after its last statement.
	for ; ; time.Sleep(time.Millisecond) {
		var stacks strings.Builder
		pprof.Lookup("goroutine").WriteTo(&stacks, 2)
		if !strings.Contains(stacks.String(), "\nlockkeeper.") {
			return
		}
		if ctx.Err() != nil {
			t.Fatal(stacks.String())
		}
	}
}

func TestWorkThatPanicsIsRepeatedOnlyIfItIsRepeatable(t *testing.T) {
	for strict, want := range map[bool]error{false: nil, true: lockkeeper.ErrNoResult} {
		ctx, keeper, name := start(t)
		options := lockkeeper.OnceOptions{TTL: time.Hour, Repeatable: !strict}
		func() {
			defer func() { _ = recover() }()
			lockkeeper.Once(ctx, keeper, name, options, func(context.Context, *lockkeeper.Lock) (int, error) { panic("bug") })
			t.Error("the panic must reach the caller")
		}()
		_, err := lockkeeper.Once(ctx, keeper, name, options, func(context.Context, *lockkeeper.Lock) (int, error) { return 1, nil })
		expect(t, err, want)
	}
}

func TestOnceStoresTheResultAfterItsContextHasEnded(t *testing.T) {
	ctx, keeper, name := start(t)
	options := lockkeeper.OnceOptions{TTL: time.Hour}
	request, cancel := context.WithCancel(ctx)
	_, err := lockkeeper.Once(request, keeper, name, options, func(context.Context, *lockkeeper.Lock) (int, error) {
		cancel()
		return 7, nil
	})
	expect(t, err, nil)
	if stored, err := lockkeeper.Once[int](ctx, keeper, name, options, nil); stored != 7 {
		t.Fatal(stored, err)
	}
}

func TestRefusesInvalidArguments(t *testing.T) {
	ctx, keeper, name := start(t)
	isInvalid := func(_ any, err error) {
		t.Helper()
		expect(t, err, lockkeeper.ErrInvalid)
	}
	isInvalid(lockkeeper.Connect(ctx, lockkeeper.Config{TTL: 10}))
	isInvalid(keeper.Lock(ctx, "\xff"))
	isInvalid(keeper.Lock(ctx, name, lockkeeper.LockDelay(-time.Second)))
	isInvalid(keeper.Election(name).Campaign(ctx, "", lockkeeper.Shared()))
	isInvalid(keeper.Group("\xff").Members(ctx))
	isInvalid(lockkeeper.Once[int](ctx, keeper, name, lockkeeper.OnceOptions{}, nil))
}

func TestFindsNodesInSRVRecords(t *testing.T) {
	node, err := netip.ParseAddrPort(os.Getenv("LOCKKEEPER_ADDRESSES"))
	if err != nil {
		t.Skip("needs one IPv4 address in LOCKKEEPER_ADDRESSES")
	}
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	expect(t, err, nil)
	defer server.Close()
	const typeA, typeSRV = 1, 33
	go serveDNS(server, map[byte][]byte{
		typeA:   node.Addr().AsSlice(),
		typeSRV: append(binary.BigEndian.AppendUint16(make([]byte, 4), node.Port()), "\x04node\x04test\x00"...),
	})
	defer func(usual *net.Resolver) { net.DefaultResolver = usual }(net.DefaultResolver)
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		return net.DialUDP("udp", nil, server.LocalAddr().(*net.UDPAddr))
	}}
	keeper, err := lockkeeper.Connect(context.Background(), lockkeeper.Config{Addresses: "srv:_locks._tcp.test", ConnectTimeout: time.Minute})
	expect(t, err, nil)
	keeper.Close()
}

// serveDNS answers each question with the record of its type.
func serveDNS(server net.PacketConn, records map[byte][]byte) {
	for query := make([]byte, 512); ; {
		_, client, err := server.ReadFrom(query)
		if err != nil {
			return
		}
		question := query[12 : 12+bytes.IndexByte(query[12:], 0)+5]
		reply := slices.Concat(query[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, question)
		if record := records[question[len(question)-3]]; record != nil {
			reply[7] = 1
			reply = slices.Concat(reply, question, []byte{0, 0, 0, 1, 0, byte(len(record))}, record)
		}
		server.WriteTo(reply, client)
	}
}
