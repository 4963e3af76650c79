package lockkeeper

import (
	"cmp"
	"context"
	"iter"

	"lockkeeper/internal/wire"
)

// ClaimInfo is a claim that holds a name, waits for it, or is a member of it. Its Token is 0 while it waits.
type ClaimInfo struct {
	Holder
	// ID orders claims by their arrival.
	ID uint64
	// Mode is "exclusive", "shared", "permits", "member" or "once".
	Mode  string
	Owner string
}

// NameInfo is the state of a name. Each list has at most 100 claims, and Waiters begins with the next in line.
type NameInfo struct {
	Name                                  string
	Holders, Waiters, Members             []ClaimInfo
	HolderCount, WaiterCount, MemberCount int
}

// WatchEvent is the state of a name, or the change of one claim.
type WatchEvent struct {
	// Kind is "state", "queued", "granted", "updated" or "left".
	Kind string
	// State is nil unless Kind is "state".
	State *NameInfo
	// Claim is the claim's state after the change.
	Claim ClaimInfo
}

// The keys are the enum values of lockkeeper.proto.
var (
	modeWords   = map[wire.ClaimMode]string{1: "exclusive", 2: "shared", 3: "permits", 4: "member", 5: "once", 6: "once", 7: "exclusive"}
	changeWords = map[wire.ChangeKind]string{1: "queued", 2: "granted", 3: "updated", 4: "left"}
)

func claimsOf(states ...*wire.ClaimState) (claims []ClaimInfo) {
	for _, each := range states {
		claims = append(claims, ClaimInfo{*holderOf(each), each.Id, cmp.Or(modeWords[each.Mode], "unknown"), each.Owner})
	}
	return claims
}

func nameOf(s *wire.NameState) *NameInfo {
	return &NameInfo{s.Name, claimsOf(s.Holders...), claimsOf(s.Waiters...), claimsOf(s.Members...), int(s.HolderCount), int(s.WaiterCount), int(s.MemberCount)}
}

// Get returns the holders, waiters and members of a name. The read is linearizable.
func (k *Keeper) Get(ctx context.Context, name string) (*NameInfo, error) {
	ctx, cancel := k.limit(ctx)
	defer cancel()
	var response wire.GetNameResponse
	if err := k.unary(ctx, name, "GetName", &wire.GetNameRequest{Name: name}, &response); err != nil {
		return nil, err
	}
	return nameOf(response.Name), nil
}

// List yields the names in use that begin with prefix, in order. It reads them in pages. An error is the last item.
func (k *Keeper) List(ctx context.Context, prefix string) iter.Seq2[*NameInfo, error] {
	return func(yield func(*NameInfo, error) bool) {
		for request := (&wire.ListNamesRequest{Prefix: prefix}); ; {
			var page wire.ListNamesResponse
			limited, cancel := k.limit(ctx)
			err := k.unary(limited, prefix, "ListNames", request, &page)
			if cancel(); err != nil {
				yield(nil, err)
				return
			}
			for _, state := range page.Names {
				if request.After = state.Name; !yield(nameOf(state), nil) {
					return
				}
			}
			if !page.HasMore || len(page.Names) == 0 {
				return
			}
		}
	}
}

// Watch yields the state of a name, and then each change. It continues through outages, and yields the state again if
// it may have missed changes. An error, such as the end of ctx, is the last item.
func (k *Keeper) Watch(ctx context.Context, name string) iter.Seq2[WatchEvent, error] {
	return func(yield func(WatchEvent, error) bool) {
		err := k.watch(ctx, name, func(response *wire.WatchResponse) bool {
			if response.State != nil && !yield(WatchEvent{Kind: "state", State: nameOf(response.State)}, nil) {
				return false
			}
			for _, change := range response.Changes {
				if kind := changeWords[change.Kind]; kind != "" && !yield(WatchEvent{Kind: kind, Claim: claimsOf(change.Claim)[0]}, nil) {
					return false
				}
			}
			return true
		})
		if err != nil {
			yield(WatchEvent{}, err)
		}
	}
}
