package lockkeeper

import (
	"cmp"
	"context"
	"fmt"

	"lockkeeper/internal/wire"
)

// identity tells clusters apart. An address learned from one cluster may lead to a different cluster, which would grant
// the same locks again. The zero identity accepts every cluster.
type identity struct {
	id       string
	founding uint64 // 0 if unknown
}

// updated returns the identity that a topology shows. It keeps the known founding id if the same cluster's topology has
// none.
func (i identity) updated(id string, topology *wire.Topology) identity {
	if id != i.id {
		return identity{id, topology.GetFoundingId()}
	}
	return identity{id, cmp.Or(topology.GetFoundingId(), i.founding)}
}

// check returns an error if a node is in another cluster. The error has no refusal code, so the client tries the next
// address.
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

// verifyRefusal checks which cluster has refused to attach the session. If it may be the wrong cluster, the returned
// error has no refusal code, so the client keeps trying.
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
	// If GetStatus is denied, trust the refusal, unless it says that the session is gone: the wrong cluster would say
	// that too.
	case codeOf(err).isDenial() && !codeOf(refusal).endsSession():
		return refusal
	default:
		return fmt.Errorf("a node of an unknown cluster refuses at this learned address (%v), and gives no status: %v", refusal, err)
	}
}
