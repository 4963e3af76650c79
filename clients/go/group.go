package lockkeeper

import (
	"cmp"
	"context"
	"iter"
	"slices"

	"lockkeeper/internal/wire"
)

// Group is a set of members that everybody can list. A member leaves when its session ends.
type Group struct {
	keeper *Keeper
	name   string
}

// Group returns the group of this name.
func (k *Keeper) Group(name string) *Group { return &Group{k, name} }

// Join adds a member without waiting, with a value that others can read. Release the returned Lock to leave.
func (g *Group) Join(ctx context.Context, value string, options ...Option) (*Lock, error) {
	claim := &wire.AcquireRequest{Names: []string{g.name}, Mode: wire.ClaimMode_CLAIM_MODE_MEMBER, Data: value}
	return g.keeper.hold(ctx, claim, terms{}, options)
}

// Stay joins the group, and joins again whenever the membership is lost, through outages of any length. It leaves and
// returns an error when ctx ends, the keeper is closed, or the cluster refuses the member.
func (g *Group) Stay(ctx context.Context, value string, options ...Option) error {
	join := func() (*Lock, error) { return g.Join(ctx, value, options...) }
	err := g.keeper.serveTerms(ctx, "the membership of", g.name, join, func(term context.Context, _ *Lock) error {
		<-term.Done()
		return nil
	})
	if err == nil && ctx.Err() != nil {
		return ended(ctx)
	}
	return cmp.Or(err, notDone(ErrClosed))
}

// Members returns the members in the order in which they joined.
func (g *Group) Members(ctx context.Context) ([]Holder, error) {
	return g.keeper.holders(ctx, g.name, wire.ClaimRole_CLAIM_ROLE_MEMBER)
}

// Observe yields the current members, and again after each change. Changes in quick succession may be merged. It
// continues through outages. An error, such as the end of ctx, is the last item.
func (g *Group) Observe(ctx context.Context) iter.Seq2[[]Holder, error] {
	return func(yield func([]Holder, error) bool) {
		var last []Holder // nil only before the first item
		var listErr error
		err := g.keeper.watch(ctx, g.name, func(*wire.WatchResponse) bool {
			// List the members, because a watch response has only the first few.
			members, err := g.keeper.list(ctx, g.name, wire.ClaimRole_CLAIM_ROLE_MEMBER)
			if listErr = err; err != nil || (last != nil && slices.Equal(members, last)) {
				return err == nil
			}
			last = append([]Holder{}, members...)
			return yield(members, nil)
		})
		if err := cmp.Or(listErr, err); err != nil {
			yield(nil, err)
		}
	}
}
