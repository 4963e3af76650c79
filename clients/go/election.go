package lockkeeper

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"

	"lockkeeper/internal/wire"
)

// Election is a lock whose holder, the leader, has a value that everybody can read.
type Election struct {
	keeper *Keeper
	name   string
}

// Election returns the election of this name.
func (k *Keeper) Election(name string) *Election { return &Election{k, name} }

// Campaign waits until this program leads, as [Keeper.Lock] waits for a lock. Release the leadership to resign.
func (e *Election) Campaign(ctx context.Context, value string, options ...Option) (*Lock, error) {
	claim := &wire.AcquireRequest{Names: []string{e.name}, Mode: wire.ClaimMode_CLAIM_MODE_EXCLUSIVE, Data: value}
	return e.keeper.hold(ctx, claim, terms{isCandidate: true}, options)
}

// Lead calls work each time this program becomes the leader. The work must return when its context ends.
// After a loss, Lead waits for that and campaigns again, through outages of any length.
//
// If the work returns while this program leads, Lead resigns and returns the work's error. It also returns
// when ctx ends, the keeper is closed, or the cluster refuses the campaign.
func (e *Election) Lead(ctx context.Context, value string, work func(context.Context, *Lock) error, options ...Option) error {
	var failing *cadence // It is set after a campaign that has failed.
	for failures := 0; ; failures++ {
		leadership, err := e.Campaign(ctx, value, options...)
		if err == nil {
			if err = serve(ctx, leadership, work); leadership.State() != Lost {
				return err
			}
			err = errors.Join(leadership.Err(), err)
		} else if ctx.Err() != nil || !(errors.Is(err, ErrUnavailable) || errors.Is(err, ErrLost)) {
			return err
		}
		if reports := &e.keeper.reports; leadership != nil || failing == nil {
			reports.add(slog.LevelWarn, "campaigning again", "election", e.name, "error", err)
		} else if failing.isDue(e.keeper.config.TTL) {
			reports.add(slog.LevelWarn, fmt.Sprintf("the campaign for %q keeps failing: %v", e.name, err))
		}
		if leadership != nil {
			failing = nil
		} else if failing == nil {
			failing = &cadence{}
		}
		if !sleep(ctx, backoff(failures)) {
			return ended(ctx)
		}
	}
}

// Leader returns the leader, or nil if there is none.
func (e *Election) Leader(ctx context.Context) (*Holder, error) {
	holders, err := e.keeper.holders(ctx, e.name, wire.ClaimRole_CLAIM_ROLE_HOLDER)
	if len(holders) == 0 {
		return nil, err
	}
	return &holders[0], nil
}

// Observe yields the leader, and then each later one; nil while there is none. It continues through
// outages, and after a long one skips to the present. An error, such as the end of ctx, is the last item.
func (e *Election) Observe(ctx context.Context) iter.Seq2[*Holder, error] {
	return func(yield func(*Holder, error) bool) {
		var leader *Holder
		err := e.keeper.watch(ctx, e.name, func(response *wire.WatchResponse) bool {
			for _, leader = range leadersIn(response, leader) {
				if !yield(leader, nil) {
					return false
				}
			}
			return true
		})
		if err != nil {
			yield(nil, err)
		}
	}
}

func leadersIn(response *wire.WatchResponse, leader *Holder) (leaders []*Holder) {
	if state := response.State; state != nil {
		if leader = nil; len(state.Holders) > 0 {
			leader = holderOf(state.Holders[0])
		}
		leaders = append(leaders, leader)
	}
	for _, change := range response.Changes {
		switch claim := change.Claim; {
		case claim.GetToken() == 0 || claim.Mode == wire.ClaimMode_CLAIM_MODE_MEMBER:
		case change.Kind != wire.ChangeKind_CHANGE_KIND_LEFT:
			leader = holderOf(claim)
			leaders = append(leaders, leader)
		case leader != nil && leader.Token == claim.Token:
			leader = nil
			leaders = append(leaders, nil)
		}
	}
	return leaders
}
