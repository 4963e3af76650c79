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

// Campaign waits until this program is the leader, as [Keeper.Lock] waits for a lock. Release the returned Lock to
// resign.
func (e *Election) Campaign(ctx context.Context, value string, options ...Option) (*Lock, error) {
	claim := &wire.AcquireRequest{Names: []string{e.name}, Mode: wire.ClaimMode_CLAIM_MODE_EXCLUSIVE, Data: value}
	return e.keeper.hold(ctx, claim, terms{isCandidate: true}, options)
}

// Lead calls work each time this program becomes the leader. The work must return when its context ends. After losing
// the leadership, Lead waits for the work to return and campaigns again, through outages of any length.
//
// If the work returns while this program leads, Lead resigns and returns the work's error. It also returns when ctx
// ends, the keeper is closed, or the cluster refuses the campaign.
func (e *Election) Lead(ctx context.Context, value string, work func(context.Context, *Lock) error, options ...Option) error {
	campaign := func() (*Lock, error) { return e.Campaign(ctx, value, options...) }
	return e.keeper.serveTerms(ctx, "the campaign for", e.name, campaign, work)
}

// serveTerms runs work under a claim, and acquires the claim again after each loss.
func (k *Keeper) serveTerms(ctx context.Context, subject, name string, acquire func() (*Lock, error), work func(context.Context, *Lock) error) error {
	var failing *cadence // set while the attempts keep failing
	for failures := 0; ; failures++ {
		lock, err := acquire()
		if err == nil {
			if err = serve(ctx, lock, work); lock.State() != Lost {
				return err
			}
			err = errors.Join(lock.Err(), err)
		} else if ctx.Err() != nil || !(errors.Is(err, ErrUnavailable) || errors.Is(err, ErrLost)) {
			return err
		}
		if reports := &k.reports; lock != nil || failing == nil {
			reports.add(slog.LevelWarn, fmt.Sprintf("%s %q begins again", subject, name), "error", err)
		} else if failing.isDue(k.config.TTL) {
			reports.add(slog.LevelWarn, fmt.Sprintf("%s %q keeps failing: %v", subject, name, err))
		}
		if lock != nil {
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

// Observe yields the current leader and each later one, or nil while there is none. It continues through outages, and
// skips to the present after a long one. An error, such as the end of ctx, is the last item.
func (e *Election) Observe(ctx context.Context) iter.Seq2[*Holder, error] {
	return func(yield func(*Holder, error) bool) {
		var leader *Holder
		for event, err := range e.keeper.Watch(ctx, e.name) {
			switch claim := event.Claim; {
			case err != nil:
				leader = nil
			case event.State != nil:
				if leader = nil; len(event.State.Holders) > 0 {
					leader = &event.State.Holders[0].Holder
				}
			case claim.Token == 0 || claim.Mode == "member":
				continue
			case event.Kind != "left":
				leader = &claim.Holder
			case leader != nil && leader.Token == claim.Token:
				leader = nil
			default:
				continue
			}
			if !yield(leader, err) {
				return
			}
		}
	}
}
