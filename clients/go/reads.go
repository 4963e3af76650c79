package lockkeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"lockkeeper/internal/wire"
)

// Holder is a leader, or a member of a group, as others see it.
type Holder struct {
	Value string
	Token uint64
	Label string
}

func holderOf(claim *wire.ClaimState) *Holder {
	return &Holder{claim.Data, claim.Token, cmp.Or(claim.Label, claim.SessionLabel)}
}

// watchOutage warns when a read or watch has failed for ConnectTimeout, which is longer than a failover takes.
type watchOutage struct {
	cadence
	name  string
	since time.Duration // 0 while the watch works
}

func (o *watchOutage) report(k *Keeper, err error) {
	o.since = cmp.Or(o.since, now())
	if now()-o.since >= k.config.ConnectTimeout && o.isDue(k.config.TTL) {
		k.reports.always(fmt.Sprintf("the watch of %q keeps failing: %v", o.name, err))
	}
}

// read repeats attempt through outages, until it succeeds, is refused for good, or ctx ends.
func (k *Keeper) read(ctx context.Context, outage *watchOutage, attempt func(context.Context, *connection) error) error {
	// Cancel the read on Close, which leaves the connection open while a work function runs.
	open, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(k.ctx, cancel)()
	for failures := 0; ; failures++ {
		c, err := k.connection(ctx)
		if err == nil {
			if err = attempt(open, c); err != nil && ctx.Err() != nil {
				return ended(ctx)
			}
			if err != nil && k.ctx.Err() != nil {
				return notDone(ErrClosed)
			}
			// Retry after ErrUnauthenticated: an expired token also ends the session's stream, which reconnects with a
			// new token.
			if code := codeOf(err); err == nil || (code != "" && code != ErrUnauthenticated && !code.isTransient()) {
				return err
			}
		} else if !errors.Is(err, ErrUnavailable) {
			return err
		}
		if !sleep(ctx, backoff(failures)) {
			return failure(NotDone, "%w (%v)", ended(ctx), err)
		}
		outage.report(k, err)
	}
}

func (k *Keeper) unary(ctx context.Context, name, method string, request, response proto.Message) error {
	return k.read(ctx, &watchOutage{name: name}, func(ctx context.Context, c *connection) error {
		return c.unary(ctx, method, request, response)
	})
}

func (k *Keeper) holders(ctx context.Context, name string, role wire.ClaimRole) ([]Holder, error) {
	ctx, cancel := k.limit(ctx)
	defer cancel()
	return k.list(ctx, name, role)
}

func (k *Keeper) list(ctx context.Context, name string, role wire.ClaimRole) ([]Holder, error) {
	var holders []Holder
	request := &wire.ListClaimsRequest{Name: name, Role: role, PageSize: 1000}
	for restarts := 0; ; {
		var page wire.ListClaimsResponse
		err := k.unary(ctx, name, "ListClaims", request, &page)
		if codeOf(err) == "NOT_HELD" { // The previous page's last claim has left, so start over.
			holders, request.After = nil, 0
			if restarts++; !sleep(ctx, backoff(restarts)) {
				return nil, ended(ctx)
			}
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, claim := range page.Claims {
			holders, request.After = append(holders, *holderOf(claim)), claim.Id
		}
		if !page.HasMore {
			return holders, nil
		}
	}
}

// watch passes the state of a name and then its changes to handle, until handle returns false. It survives failovers.
func (k *Keeper) watch(ctx context.Context, name string, handle func(*wire.WatchResponse) bool) error {
	request := &wire.WatchRequest{Name: name}
	var history uint64
	outage := watchOutage{name: name, since: now()}
	return k.read(ctx, &outage, func(ctx context.Context, c *connection) error {
		// Start over if another cluster has replaced the old one, because it would misread the revision.
		if c.history != history {
			history, request.AfterRevision = c.history, nil
		}
		stream, err := c.open("Watch", request)
		if err != nil {
			return err
		}
		defer stream.end()
		for {
			var response wire.WatchResponse
			if err := stream.receive(ctx, &response); err != nil || !handle(&response) {
				return err
			}
			outage = watchOutage{name: name}
			request.AfterRevision = &response.Revision
			stream.send(frameResume, nil)
		}
	})
}
