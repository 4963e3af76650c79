package lockkeeper

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockkeeper/internal/wire"
)

// route chooses the node to try next. It outlives sessions, and Keeper.mu guards it.
type route struct {
	seeds    []string
	topology *wire.Topology
	cluster  identity // the cluster that sent the topology
	// isProxied is true if the cluster was last reached at an address that is not a member's.
	isProxied bool
	// triedLeader is the leader already tried. It is not preferred again, because this client may be unable to reach
	// it.
	triedLeader uint32
	attempts    int
	triedAt     map[string]int
	problems    map[string]error
}

func (r *route) learn(clusterID string, topology *wire.Topology, from *link) {
	r.topology, r.cluster = topology, r.cluster.updated(clusterID, topology)
	r.isProxied = !slices.Contains(r.members(), from.address)
	if leader := topology.GetLeaderId(); leader == 0 || leader == from.node {
		r.triedLeader = 0
	}
}

// expectedAt returns the cluster that must answer at an address. A seed address accepts any cluster.
func (r *route) expectedAt(address string) identity {
	if slices.Contains(r.seeds, address) {
		return identity{}
	}
	return r.cluster
}

func (r *route) members() (addresses []string) {
	for _, member := range r.topology.GetMembers() {
		if member.ClientAddress != "" {
			addresses = append(addresses, member.ClientAddress)
		}
	}
	return addresses
}

func (r *route) all() []string { return slices.Concat(r.seeds, r.members()) }

// untriedLeader returns the address of the leader if a session at this node should move there, and otherwise "".
func (r *route) untriedLeader(node uint32) string {
	for _, member := range r.topology.GetMembers() {
		if member.Id == r.topology.LeaderId && member.Id != node && member.Id != r.triedLeader {
			return member.ClientAddress
		}
	}
	return ""
}

// next returns the address to try: the leader's, or the least recently tried. Behind a load balancer or a tunnel, only
// the seeds may work, so they get every second attempt.
func (r *route) next(current *link) string {
	r.attempts++
	candidates := r.all()
	if r.isProxied && r.attempts%2 == 0 {
		candidates = r.seeds
	}
	if current != nil {
		r.triedAt[current.address] = r.attempts
		if leader := r.untriedLeader(current.node); leader != "" {
			candidates, r.triedLeader = []string{leader}, r.topology.LeaderId
		}
	}
	address := slices.MinFunc(candidates, func(a, b string) int { return r.triedAt[a] - r.triedAt[b] })
	r.triedAt[address] = r.attempts
	return address
}

// describe lists the failures since a node was last reached.
func (r *route) describe() string {
	var parts []string
	for _, address := range slices.Sorted(maps.Keys(r.problems)) {
		parts = append(parts, fmt.Sprintf("%s (%v)", address, r.problems[address]))
	}
	if parts == nil {
		return "no node has replied"
	}
	return "tried " + strings.Join(parts, ", ")
}
