package lockkeeper

import (
	"cmp"
	"context"
	"fmt"

	"lockkeeper/internal/wire"
)

// identity tells clusters apart. An address that was only learned from a cluster may lead to another one later, or
// on this machine, and that one would grant the same locks. The zero identity accepts every cluster.
type identity struct {
	id       string
	founding uint64 // is 0 if it is not known
}

// updated keeps the founding if a topology of the same cluster has none.
func (i identity) updated(id string, topology *wire.Topology) identity {
	if id != i.id {
		return identity{id, topology.GetFoundingId()}
	}
	return identity{id, cmp.Or(topology.GetFoundingId(), i.founding)}
}

// check returns an error if a node is in another cluster. The error has no code, so the next address is tried.
func (i identity) check(id string, topology *wire.Topology) error {
	switch founding := topology.GetFoundingId(); {
	case i.id == "":
	case id != i.id:
		return fmt.Errorf("the cluster '%s' answers at this address, which was learned from the cluster '%s'", id, i.id)
	case founding != 0 && i.founding != 0 && founding != i.founding:
		return fmt.Errorf("another cluster with the id '%s' answers at this learned address (founding id %d, not %d)", id, founding, i.founding)
	}
	return nil
}

// verifyRefusal returns the error of a hello, or one without a code if another cluster may have refused it for good.
func (i identity) verifyRefusal(ctx context.Context, c *connection, refusal error) error {
	switch code := codeOf(refusal); {
	case i.id == "" || code == "" || code.isTransient() || code.isDenial():
		return refusal
	case code == "WRONG_CLUSTER":
		return fmt.Errorf("another cluster answers at this address, which was learned from the cluster '%s': %v", i.id, refusal)
	}
	var status wire.GetStatusResponse
	switch err := c.unary(ctx, "GetStatus", &wire.GetStatusRequest{}, &status); {
	case err == nil:
		return cmp.Or(i.check(status.ClusterId, status.Topology), refusal)
	// A cluster in which this client has no role does not know its session either.
	case codeOf(err).isDenial() && !codeOf(refusal).endsSession():
		return refusal
	default:
		return fmt.Errorf("a node of an unknown cluster refuses at this learned address (%v), and gives no status: %v", refusal, err)
	}
}
