// mutex-driver lets chaos use concurrency.Mutex. It speaks as the drivers of test/clients/driver.ts do.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type command struct {
	ID, Token, TTLMs    int64
	Op, Addresses, Name string
}

type hold struct {
	*concurrency.Mutex
	session *concurrency.Session
}

var (
	client     *clientv3.Client
	ttlSeconds int64
	holds      sync.Map
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func connect(c command) {
	folder, roots := os.Getenv("LOCKKEEPER_TLS"), x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(folder + "/ca.crt")))
	own := []tls.Certificate{must(tls.LoadX509KeyPair(folder+"/tls.crt", folder+"/tls.key"))}
	config := clientv3.Config{Endpoints: strings.Split(c.Addresses, ","), TLS: &tls.Config{RootCAs: roots, Certificates: own}}
	client, ttlSeconds = must(clientv3.New(config)), c.TTLMs/1000
}

func lock(ctx context.Context, name string) (int64, error) {
	lease, err := client.Grant(ctx, ttlSeconds)
	if err != nil {
		return 0, err
	}
	session, err := concurrency.NewSession(client, concurrency.WithLease(lease.ID), concurrency.WithTTL(int(ttlSeconds)))
	if err != nil {
		return 0, err
	}
	mutex := concurrency.NewMutex(session, name)
	if err := mutex.Lock(ctx); err != nil {
		session.Close()
		return 0, err
	}
	holds.Store(mutex.Header().Revision, hold{mutex, session})
	return mutex.Header().Revision, nil
}

func perform(c command) (any, error) {
	if c.Op == "connect" {
		connect(c)
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(context.Background()), 2*time.Duration(ttlSeconds)*time.Second)
	defer cancel()
	if c.Op == "lock" {
		return lock(ctx, c.Name)
	}
	found, _ := holds.Load(c.Token)
	held := found.(hold)
	if c.Op == "state" {
		// The session does not say when it has last renewed the lease.
		_, err := client.KeepAliveOnce(ctx, held.session.Lease())
		return "held", err
	}
	defer held.session.Close()
	return "released", held.Unlock(ctx)
}

func main() {
	for input := json.NewDecoder(os.Stdin); ; {
		var c command
		if input.Decode(&c) != nil {
			return
		}
		go func() {
			value, err := perform(c)
			reply := map[string]any{"id": c.ID, "value": value}
			if err != nil {
				reply["error"] = map[string]string{"message": err.Error()}
			}
			fmt.Println(string(must(json.Marshal(reply))))
		}()
	}
}
