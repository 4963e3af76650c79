// The Go driver of the conformance suite. test/clients/driver.ts describes the commands.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	_ "github.com/lib/pq"

	"lockkeeper"
	"lockkeeper/sqlguard"
)

type command struct {
	ID, Call, Permits, Capacity, Count                      int
	Op, Addresses, Name, Value, Fingerprint, URL, SQL       string
	Cron, TimeZone, Label                                   string
	EveryMs, AtMostMs, AtLeastMs                            int
	Queues                                                  bool
	JSON, Ends                                              string
	Also, Names                                             []string
	TTLMs, ConnectTimeoutMs, WaitMs, MinHoldMs, LockDelayMs int
	Token                                                   uint64
	Shared, Try, Pauses, Fails, AfterDone                   bool
	Strict                                                  *bool
	Owner                                                   string
	MaxHoldMs, Priority                                     int
	Lazy, Reports, Reentrant                                bool
	Result                                                  any
}

var (
	keeper         *lockkeeper.Keeper
	cancels, pools sync.Map
	locksMu        sync.Mutex
	locks          = map[uint64][]*lockkeeper.Lock{}
	proceed        = make(chan struct{})
	output         = make(chan map[string]any)
)

func main() {
	go func() {
		for message := range output {
			json.NewEncoder(os.Stdout).Encode(message)
		}
	}()
	for input := json.NewDecoder(os.Stdin); ; {
		var c command
		if input.Decode(&c) != nil {
			return
		}
		ctx, cancel := context.WithCancelCause(context.Background())
		cancels.Store(c.ID, cancel)
		go func() {
			if value, err := c.perform(ctx); err == nil {
				output <- map[string]any{"id": c.ID, "value": value}
			} else {
				failure := map[string]any{"kind": kindOf(err), "outcome": lockkeeper.OutcomeOf(err), "message": err.Error()}
				output <- map[string]any{"id": c.ID, "error": failure}
			}
		}()
	}
}

func kindOf(err error) string {
	var code lockkeeper.Code
	switch {
	case errors.Is(err, context.Canceled):
		return "cancelled"
	case errors.Is(err, lockkeeper.ErrLost):
		return "lost"
	case errors.Is(err, lockkeeper.ErrUnavailable):
		return "unavailable"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, lockkeeper.ErrLocked):
		return "timeout"
	case errors.Is(err, lockkeeper.ErrClosed):
		return "closed"
	case errors.Is(err, lockkeeper.ErrNoResult):
		return "no result"
	case errors.Is(err, lockkeeper.ErrMissed):
		return "missed"
	case errors.As(err, &code):
		return string(code)
	}
	return "other"
}

func emit(event string) { output <- map[string]any{"event": event} }

// reporter prints the lines of the library as events.
type reporter struct{ slog.Handler }

func (reporter) Enabled(_ context.Context, level slog.Level) bool { return level >= slog.LevelInfo }

func (reporter) Handle(_ context.Context, record slog.Record) error {
	text := "report " + record.Message
	for attribute := range record.Attrs {
		text += fmt.Sprint(" ", attribute)
	}
	emit(text)
	return nil
}

func ms(n int) time.Duration { return time.Duration(n) * time.Millisecond }

func (c command) perform(ctx context.Context) (_ any, err error) {
	switch c.Op {
	case "connect":
		config := lockkeeper.Config{Addresses: c.Addresses, TTL: ms(c.TTLMs), ConnectTimeout: ms(c.ConnectTimeoutMs), Lazy: c.Lazy}
		if c.Reports {
			config.Logger = slog.New(reporter{})
		}
		keeper, err = lockkeeper.Connect(ctx, config)
	case "close":
		err = keeper.Close()
	case "cancel":
		cancel, _ := cancels.Load(c.Call)
		var cause error
		if c.AfterDone {
			cause = &lockkeeper.Error{Outcome: lockkeeper.Done, Err: lockkeeper.ErrNoResult}
		}
		cancel.(context.CancelCauseFunc)(cause)
	case "proceed":
		close(proceed)
	case "lock":
		return keep(c.acquire(ctx))
	case "cycle":
		return c.cycle(ctx)
	case "lockAny":
		return c.acquireAny(ctx)
	case "resize":
		err = keeper.Resize(ctx, c.Name, c.Capacity)
	case "unsetCapacity":
		err = keeper.UnsetCapacity(ctx, c.Name)
	case "permits":
		return keep(keeper.Semaphore(c.Name, c.Capacity).Acquire(ctx, c.Permits, c.limits()...))
	case "campaign":
		return keep(keeper.Election(c.Name).Campaign(ctx, c.Value, c.limits()...))
	case "join":
		return keep(keeper.Group(c.Name).Join(ctx, c.Value))
	case "release":
		lock := c.takeLock()
		lock.Release()
		return lock.State(), nil
	case "progress":
		err = c.lock().ReportProgress()
	case "state":
		return c.lock().State(), nil
	case "permitNumbers":
		return c.lock().PermitNumbers(), nil
	case "members":
		members, err := keeper.Group(c.Name).Members(ctx)
		return valuesOf(members), err
	case "leader":
		leader, err := keeper.Election(c.Name).Leader(ctx)
		return valueOf(leader), err
	case "observe":
		for leader, err := range keeper.Election(c.Name).Observe(ctx) {
			if err != nil {
				return nil, err
			}
			emit("leader " + valueOf(leader))
		}
	case "get":
		state, err := keeper.Get(ctx, c.Name)
		if err != nil {
			return nil, err
		}
		return stateText(state), nil
	case "list":
		states := []string{}
		for state, err := range keeper.List(ctx, c.Name) {
			if err != nil {
				return nil, err
			}
			states = append(states, stateText(state))
		}
		return states, nil
	case "watch":
		err = c.watch(ctx)
	case "update":
		err = c.lock().Update(ctx, c.Value)
	case "stay":
		err = keeper.Group(c.Name).Stay(ctx, c.Value)
	case "lead":
		err = keeper.Election(c.Name).Lead(ctx, c.Value, func(term context.Context, _ *lockkeeper.Lock) error {
			emit("term begins")
			if c.Pauses {
				<-proceed
			}
			<-term.Done()
			emit("term ends")
			return term.Err()
		}, c.limits()...)
	case "once":
		result, err := c.once(ctx)
		if c.JSON != "" && err == nil {
			text, err := json.Marshal(result)
			return string(text), err
		}
		return result, err
	case "schedule":
		err = c.schedule(ctx)
	case "listen":
		go func() { <-c.lock().Unsure(); emit("unsure") }()
		go func() { <-c.lock().ReleaseRequested(); emit("requested " + c.lock().ReleaseNote()) }()
	case "observeGroup":
		for members, err := range keeper.Group(c.Name).Observe(ctx) {
			if err != nil {
				return nil, err
			}
			emit("members " + strings.Join(valuesOf(members), ","))
		}
	case "increment":
		err = c.increment(ctx, c.lock())
	default:
		panic(c.Op)
	}
	return nil, err
}

func (c command) limits() []lockkeeper.Option {
	return []lockkeeper.Option{lockkeeper.MaxHold(ms(c.MaxHoldMs)), lockkeeper.LockDelay(ms(c.LockDelayMs))}
}

func (c command) acquire(ctx context.Context) (*lockkeeper.Lock, error) {
	options := append(c.limits(), lockkeeper.Also(c.Also...), lockkeeper.MinHold(ms(c.MinHoldMs)), lockkeeper.Owner(c.Owner), lockkeeper.Priority(c.Priority))
	if c.Reentrant {
		options = append(options, lockkeeper.Reentrant())
	}
	if c.Shared {
		options = append(options, lockkeeper.Shared())
	}
	if c.Try {
		return keeper.TryLock(ctx, c.Name, options...)
	}
	if c.WaitMs > 0 {
		limited, cancel := context.WithTimeout(ctx, ms(c.WaitMs))
		defer cancel()
		ctx = limited
	}
	return keeper.Lock(ctx, c.Name, options...)
}

func (c command) cycle(ctx context.Context) (tokens []uint64, err error) {
	work := func(_ context.Context, lock *lockkeeper.Lock) error {
		defer lock.ReleaseNoWait()
		keep(lock, nil)
		tokens = append(tokens, lock.Token())
		return c.work()
	}
	for err == nil && len(tokens) < c.Count {
		var lock *lockkeeper.Lock
		switch {
		case c.Capacity > 0:
			lock, err = keeper.Semaphore(c.Name, c.Capacity).Acquire(ctx, 1)
		case c.Try:
			lock, err = keeper.TryLock(ctx, c.Name)
		default:
			err = keeper.WithLock(ctx, c.Name, work, lockkeeper.LockDelay(ms(c.LockDelayMs)))
		}
		if lock != nil {
			err = work(ctx, lock)
		}
	}
	return tokens, err
}

func (c command) acquireAny(ctx context.Context) (any, error) {
	taken, err := keeper.TryLockAny(ctx, c.Names, c.Count)
	pairs := [][]any{}
	for _, lock := range taken {
		keep(lock, nil)
		pairs = append(pairs, []any{lock.Names()[0], lock.Token()})
	}
	return pairs, err
}

func keep(lock *lockkeeper.Lock, err error) (any, error) {
	if err != nil {
		return nil, err
	}
	locksMu.Lock()
	defer locksMu.Unlock()
	locks[lock.Token()] = append(locks[lock.Token()], lock)
	context.AfterFunc(lock.Context(), func() {
		if cause := context.Cause(lock.Context()); errors.Is(cause, lockkeeper.ErrLost) {
			emit("lost " + cause.Error())
		}
	})
	return lock.Token(), nil
}

func (c command) lock() *lockkeeper.Lock {
	locksMu.Lock()
	defer locksMu.Unlock()
	handles := locks[c.Token]
	return handles[len(handles)-1]
}

// takeLock returns the newest handle of the token, and forgets it unless it is the only one.
func (c command) takeLock() *lockkeeper.Lock {
	locksMu.Lock()
	defer locksMu.Unlock()
	handles := locks[c.Token]
	locks[c.Token] = handles[:max(1, len(handles)-1)]
	return handles[len(handles)-1]
}

func (c command) watch(ctx context.Context) error {
	for event, err := range keeper.Watch(ctx, c.Name) {
		switch {
		case err != nil:
			return err
		case event.State != nil:
			emit(event.Kind + " " + stateText(event.State))
		default:
			emit(event.Kind + " " + claimsText(event.Claim))
		}
	}
	return nil
}

func stateText(s *lockkeeper.NameInfo) string {
	return fmt.Sprintf("%s %d/%d/%d %s;%s;%s", s.Name, s.HolderCount, s.WaiterCount, s.MemberCount, claimsText(s.Holders...), claimsText(s.Waiters...), claimsText(s.Members...))
}

func claimsText(claims ...lockkeeper.ClaimInfo) string {
	var texts []string
	for _, c := range claims {
		texts = append(texts, fmt.Sprintf("%d:%d:%s:%s:%s:%s", c.ID, c.Token, c.Mode, c.Value, c.Label, c.Owner))
	}
	return strings.Join(texts, ",")
}

func valueOf(leader *lockkeeper.Holder) string {
	if leader == nil {
		return "none"
	}
	return leader.Value
}

func valuesOf(members []lockkeeper.Holder) []string {
	values := []string{}
	for _, member := range members {
		values = append(values, member.Value)
	}
	return values
}

func (c command) once(ctx context.Context) (any, error) {
	options := lockkeeper.OnceOptions{TTL: time.Hour, Fingerprint: c.Fingerprint, Repeatable: c.Strict != nil && !*c.Strict, LockDelay: ms(c.LockDelayMs), MaxHold: ms(c.MaxHoldMs)}
	return lockkeeper.Once(ctx, keeper, c.Name, options, func(ctx context.Context, lock *lockkeeper.Lock) (any, error) {
		keep(lock, nil)
		if c.URL != "" {
			return nil, c.increment(ctx, lock)
		}
		if c.JSON != "" {
			return json.RawMessage(c.JSON), nil
		}
		return c.Result, errors.Join(c.work(), c.fail(ctx))
	})
}

func (c command) schedule(ctx context.Context) error {
	options := lockkeeper.ScheduleOptions{
		Cron: c.Cron, TimeZone: c.TimeZone, Every: ms(c.EveryMs), AtMost: ms(c.AtMostMs), AtLeast: ms(c.AtLeastMs),
		QueueWhenLate: c.Queues, Repeatable: c.Strict != nil && !*c.Strict, Label: c.Label,
		OnError: func(err error) {
			emit(fmt.Sprintf("%s: error %s, %s: %v", c.Name, kindOf(err), lockkeeper.OutcomeOf(err), err))
		},
	}
	return keeper.Schedule(ctx, c.Name, options, func(ctx context.Context, run lockkeeper.Run) error {
		emit(fmt.Sprintf("%s: run %d for %d", c.Name, run.Token(), max(run.Due.UnixMilli(), 0)))
		return errors.Join(c.work(), c.fail(ctx))
	})
}

func (c command) fail(ctx context.Context) (err error) {
	switch c.Ends {
	case "not done":
		err = lockkeeper.DidNothing(errors.New("declined"))
	case "nested not done":
		_, err = command{Name: c.Name + "/inner", Ends: "not done"}.once(ctx)
	case "timed out":
		err = os.ErrDeadlineExceeded
	case "when stopped":
		<-ctx.Done()
		err = errors.New("stopped")
	}
	return err
}

func (c command) work() error {
	emit("working")
	if c.Pauses {
		<-proceed
	}
	if c.Fails {
		return errors.New("the work has failed")
	}
	return nil
}

func (c command) increment(ctx context.Context, lock *lockkeeper.Lock) error {
	pool, isOpen := pools.Load(c.URL)
	if !isOpen {
		db, err := sql.Open("postgres", c.URL)
		if err != nil {
			return err
		}
		pool, _ = pools.LoadOrStore(c.URL, db)
	}
	guard := sqlguard.Guard{DB: pool.(*sql.DB), IdleTimeout: time.Minute}
	if err := guard.Install(ctx); err != nil {
		return err
	}
	return guard.Transaction(ctx, lock, func(tx *sqlguard.Tx) error {
		var n int
		if err := tx.QueryRowContext(ctx, "select n from counters where name = $1", c.Name).Scan(&n); err != nil {
			return err
		}
		if err := c.work(); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, "update counters set n = $1 where name = $2", n+1, c.Name)
		if err == nil && c.SQL != "" {
			_, err = tx.ExecContext(ctx, c.SQL)
		}
		return err
	})
}
