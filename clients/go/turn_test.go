package lockkeeper

import (
	"context"
	"testing"
	"time"
)

// The race detector sees whether the caller still writes to its turn while the withdrawal is sent again.
func TestOnceWithdrawsItsWaitThroughTheNextSession(t *testing.T) {
	holder, waiter, options := setUp(t, Config{}), setUp(t, Config{}), OnceOptions{TTL: time.Hour}
	first := &turn{keeper: holder.Keeper, key: holder.name, run: randomKey(), OnceOptions: options}
	_, err := first.take(holder.ctx)
	holder.expect(err, nil)

	waiting, giveUp := context.WithCancel(waiter.ctx)
	defer giveUp()
	waited, s := make(chan error, 1), waiter.current
	go func() {
		_, err := Once[int](waiting, waiter.Keeper, holder.name, options, nil)
		waited <- err
	}()
	holder.untilWaiters(1)
	s.locked(func() {
		s.clusterID = "another" // The node refuses to resume this session, so the withdrawal gets no reply.
		s.setLink(nil)
	})
	giveUp()
	waiter.until("a withdrawal", func() (isSent bool) {
		s.locked(func() {
			for _, r := range s.slots.pending {
				isSent = isSent || r.message.GetFinish() != nil
			}
		})
		return isSent
	})
	s.locked(func() { s.lose("injected") })
	holder.untilWaiters(0)
	waiter.expect(<-waited, context.Canceled)

	first.fail(holder.ctx, false)
	got, err := Once(waiter.ctx, waiter.Keeper, holder.name, options, func(context.Context, *Lock) (int, error) { return 7, nil })
	if got != 7 {
		t.Fatal(got, err)
	}
}
