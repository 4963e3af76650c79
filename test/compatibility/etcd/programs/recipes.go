// recipes ADDRESS: uses the Go client's recipes, and the Lock and Election services, and prints what it sees. The output has
// no revisions and no leases that the server chooses, so it must be the same for etcd and for Lockkeeper.
package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/status"
)

var (
	ctx    = context.Background()
	client = must(clientv3.New(clientv3.Config{Endpoints: os.Args[1:2]}))
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func problem[T any](_ T, err error) string {
	return status.Convert(err).Message()
}

func say(what string, values ...any) {
	fmt.Println(append([]any{what + ":"}, values...)...)
}

func later[T any](call func() T) chan T {
	done := make(chan T, 1)
	go func() { done <- call() }()
	return done
}

func untilContenders(name string, count int) {
	for len(must(client.Get(ctx, name+"/", clientv3.WithPrefix(),
		clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))).Kvs) != count {
		time.Sleep(10 * time.Millisecond)
	}
}

func grant(id int64) int64 {
	return must(etcdserverpb.NewLeaseClient(client.ActiveConnection()).
		LeaseGrant(ctx, &etcdserverpb.LeaseGrantRequest{ID: id, TTL: 300})).ID
}

func session() *concurrency.Session {
	return must(concurrency.NewSession(client))
}

func mutex() {
	first, second := concurrency.NewMutex(session(), "mutex"), concurrency.NewMutex(session(), "mutex")
	say("mutex is locked", first.Lock(ctx))
	token := first.Header().Revision
	say("mutex is locked again by its session", first.Lock(ctx))
	limited, cancel := context.WithCancel(ctx)
	waiting := later(func() error { return second.Lock(limited) })
	untilContenders("mutex", 2)
	cancel()
	say("mutex gives up", <-waiting != nil)
	untilContenders("mutex", 1)
	waiting = later(func() error { return second.Lock(ctx) })
	untilContenders("mutex", 2)
	say("mutex has its owner", must(client.Txn(ctx).If(first.IsOwner()).Commit()).Succeeded, len(waiting))
	say("mutex is passed on", first.Unlock(ctx), <-waiting, second.Header().Revision > token)
	say("mutex is unlocked twice", second.Unlock(ctx), second.Unlock(ctx))
}

func election() {
	first, second := concurrency.NewElection(session(), "election"), concurrency.NewElection(session(), "election")
	say("election is empty", problem(first.Leader(ctx)))
	leaders := second.Observe(ctx)
	observed := func() string { return string((<-leaders).Kvs[0].Value) }
	say("election is won", first.Campaign(ctx, "a"), observed())
	waiting := later(func() error { return second.Campaign(ctx, "b") })
	untilContenders("election", 2)
	say("election has a new value", first.Proclaim(ctx, "a2"), observed(), len(waiting))
	say("election is passed on", first.Resign(ctx), <-waiting, observed())
	say("election has lost its first leader", first.Proclaim(ctx, "a3"), string(must(first.Leader(ctx)).Kvs[0].Value))
}

func lockService() {
	locks := v3lockpb.NewLockClient(client.ActiveConnection())
	lock := func(ctx context.Context, lease int64) (*v3lockpb.LockResponse, error) {
		return locks.Lock(ctx, &v3lockpb.LockRequest{Name: []byte("lock"), Lease: lease})
	}
	a, b, c := grant(math.MaxInt64), grant(math.MaxInt64-1), grant(-26)
	held := must(lock(ctx, a))
	say("Lock", string(held.Key), string(must(lock(ctx, a)).Key))
	limited, cancel := context.WithCancel(ctx)
	refused := later(func() string { return problem(lock(limited, c)) })
	untilContenders("lock", 2)
	waiting := later(func() *v3lockpb.LockResponse { return must(lock(ctx, b)) })
	untilContenders("lock", 3)
	cancel()
	say("Lock is cancelled", <-refused, len(waiting))
	untilContenders("lock", 2)
	must(locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key}))
	next := <-waiting
	say("Unlock passes it on", string(next.Key), next.Header.Revision > held.Header.Revision)
	say("Unlock again", problem(locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key})))
	waiting = later(func() *v3lockpb.LockResponse { return must(lock(ctx, c)) })
	untilContenders("lock", 2)
	must(client.Revoke(ctx, clientv3.LeaseID(b)))
	say("LeaseRevoke passes it on", string((<-waiting).Key))
	say("Lock with a revoked lease", problem(lock(ctx, b)))
	must(locks.Unlock(ctx, &v3lockpb.UnlockRequest{Key: []byte("lock/-1a")}))
	unleased := must(client.Get(ctx, string(must(lock(ctx, 0)).Key))).Kvs[0]
	say("Lock without a lease", must(client.TimeToLive(ctx, clientv3.LeaseID(unleased.Lease))).GrantedTTL)
}

func electionService() {
	service, name := v3electionpb.NewElectionClient(client.ActiveConnection()), []byte("chief")
	campaign := func(lease int64, value string) *v3electionpb.LeaderKey {
		return must(service.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name, Lease: lease, Value: []byte(value)})).Leader
	}
	proclaim := func(leader *v3electionpb.LeaderKey, value string) string {
		return problem(service.Proclaim(ctx, &v3electionpb.ProclaimRequest{Leader: leader, Value: []byte(value)}))
	}
	resign := func(leader *v3electionpb.LeaderKey) string {
		return problem(service.Resign(ctx, &v3electionpb.ResignRequest{Leader: leader}))
	}
	asked := &v3electionpb.LeaderRequest{Name: name}
	say("Leader of nobody", problem(service.Leader(ctx, asked)))
	stream := must(service.Observe(ctx, asked))
	observed := func() string {
		kv := must(stream.Recv()).Kv
		return fmt.Sprintf("%s=%s version %d lease %d", kv.Key, kv.Value, kv.Version, kv.Lease)
	}
	first := campaign(grant(255), "a")
	say("Campaign", string(first.Name), string(first.Key), first.Lease, observed())
	say("Leader", must(service.Leader(ctx, asked)).Kv.CreateRevision == first.Rev)
	say("Campaign again", campaign(255, "a2").Rev == first.Rev, observed())
	waiting := later(func() *v3electionpb.LeaderKey { return campaign(grant(256), "b") })
	untilContenders("chief", 2)
	say("Proclaim", proclaim(first, "a3"), observed(), len(waiting))
	say("Resign", resign(first), string((<-waiting).Key), observed())
	say("Proclaim and Resign afterwards", proclaim(first, "a4"), resign(first))
	say("Proclaim and Resign without a leader", proclaim(nil, ""), resign(nil))
}

func rawKeys() {
	own, other := clientv3.LeaseID(grant(1<<53+1)), clientv3.LeaseID(grant(1<<53))
	take := func(lease clientv3.LeaseID, value string) *clientv3.TxnResponse {
		return must(client.Txn(ctx).If(clientv3.Compare(clientv3.Version("orders/42"), "=", 0)).
			Then(clientv3.OpPut("orders/42", value, clientv3.WithLease(lease)), clientv3.OpGet("orders/42")).
			Else(clientv3.OpGet("orders/42", clientv3.WithKeysOnly())).Commit())
	}
	holds := func(compare clientv3.Cmp) bool { return must(client.Txn(ctx).If(compare).Commit()).Succeeded }
	taken := take(own, "\xff\x00")
	kv := taken.Responses[1].GetResponseRange().Kvs[0]
	say("Txn takes a key", taken.Succeeded, kv.Value, kv.Lease, kv.CreateRevision == taken.Header.Revision)
	missed := take(other, "")
	say("Txn finds it taken", missed.Succeeded, missed.Responses[0].GetResponseRange().Kvs[0].Value)
	for _, relation := range []string{"=", "!=", "<", ">"} {
		say("Compare "+relation,
			holds(clientv3.Compare(clientv3.LeaseValue("orders/42"), relation, other)),
			holds(clientv3.Compare(clientv3.Value("orders/42"), relation, "\xff\x01")),
			holds(clientv3.Compare(clientv3.ModRevision("orders/42"), relation, kv.ModRevision)),
			holds(clientv3.Compare(clientv3.Value("absent"), relation, "")))
	}
	events := client.Watch(ctx, "orders/42", clientv3.WithRev(taken.Header.Revision+1), clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	<-events
	event := func() string {
		event := (<-events).Events[0]
		return fmt.Sprintf("%s %q %d, was %q", event.Type, event.Kv.Value, event.Kv.Lease, event.PrevKv.Value)
	}
	say("Put keeps the lease", must(client.Put(ctx, "orders/42", "b", clientv3.WithIgnoreLease(), clientv3.WithPrevKV())).PrevKv.Version, event())
	say("Put moves the key", problem(client.Put(ctx, "orders/42", "", clientv3.WithIgnoreValue(), clientv3.WithLease(other))), event())
	left := must(client.TimeToLive(ctx, other, clientv3.WithAttachedKeys()))
	say("TimeToLive", left.GrantedTTL, left.TTL > 0, fmt.Sprintf("%s", left.Keys), must(client.KeepAliveOnce(ctx, other)).TTL)
	deleted := must(client.Delete(ctx, "orders/42", clientv3.WithPrevKV()))
	say("Delete", deleted.Deleted, deleted.PrevKvs[0].Version, event(), must(client.Delete(ctx, "orders/42")).Deleted)
}

func mistakes() {
	leases := etcdserverpb.NewLeaseClient(client.ActiveConnection())
	lease := clientv3.WithLease(clientv3.LeaseID(grant(7)))
	say("a lease twice", problem(leases.LeaseGrant(ctx, &etcdserverpb.LeaseGrantRequest{ID: 7, TTL: 5})))
	say("TTLs", must(client.Grant(ctx, 0)).TTL, problem(client.Grant(ctx, math.MaxInt64)))
	say("an unknown lease", problem(client.Revoke(ctx, 8)), problem(client.KeepAliveOnce(ctx, 8)), must(client.TimeToLive(ctx, 8)).TTL)
	say("an empty key", problem(client.Get(ctx, "")))
	say("nothing to keep", problem(client.Put(ctx, "absent", "", lease, clientv3.WithIgnoreValue())))
	say("a key twice", problem(client.Txn(ctx).Then(clientv3.OpPut("k", "", lease), clientv3.OpDelete("k")).Commit()))
}

func main() {
	mutex()
	election()
	lockService()
	electionService()
	rawKeys()
	mistakes()
}
