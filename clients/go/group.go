package lockkeeper

import (
	"context"

	"lockkeeper/internal/wire"
)

// Group shows who has joined. A member whose session ends has left.
type Group struct {
	keeper *Keeper
	name   string
}

// Group returns the group of this name.
func (k *Keeper) Group(name string) *Group { return &Group{k, name} }

// Join joins at once, with a value that others can read. Release the membership to leave.
func (g *Group) Join(ctx context.Context, value string, options ...Option) (*Lock, error) {
	claim := &wire.AcquireRequest{Names: []string{g.name}, Mode: wire.ClaimMode_CLAIM_MODE_MEMBER, Data: value}
	return g.keeper.hold(ctx, claim, options)
}

// Members returns the members in the order in which they joined.
func (g *Group) Members(ctx context.Context) ([]Holder, error) {
	return g.keeper.holders(ctx, g.name, wire.ClaimRole_CLAIM_ROLE_MEMBER)
}
