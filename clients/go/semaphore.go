package lockkeeper

import (
	"context"

	"lockkeeper/internal/wire"
)

// Semaphore has a limited number of permits, which it grants by [Priority] and then in order of arrival.
type Semaphore struct {
	keeper   *Keeper
	name     string
	capacity int
}

// Semaphore returns the semaphore of this name. All its users must give the same capacity, unless it was resized.
func (k *Keeper) Semaphore(name string, capacity int) *Semaphore {
	return &Semaphore{k, name, capacity}
}

// Resize sets the capacity of a semaphore, which may be in use. This overrides the capacity that programs give. Holders
// keep their permits. It needs the "force" permission.
func (k *Keeper) Resize(ctx context.Context, name string, capacity int) error {
	if capacity < 1 || capacity > 65_536 {
		return invalid("the capacity is %d; give from 1 to 65,536", capacity)
	}
	return k.resize(ctx, &wire.ResizeRequest{Name: name, Capacity: uint32(capacity)})
}

// UnsetCapacity undoes [Keeper.Resize]. It returns [ErrConflict] while the resized semaphore has holders or waiters.
func (k *Keeper) UnsetCapacity(ctx context.Context, name string) error {
	return k.resize(ctx, &wire.ResizeRequest{Name: name, Unset: true})
}

func (k *Keeper) resize(ctx context.Context, resize *wire.ResizeRequest) error {
	return k.change(ctx, &wire.NumberedRequest{Operation: &wire.NumberedRequest_Resize{Resize: resize}})
}

// Acquire waits for n permits, as [Keeper.Lock] waits for a lock.
func (s *Semaphore) Acquire(ctx context.Context, n int, options ...Option) (*Lock, error) {
	return s.acquire(ctx, n, false, options)
}

// TryAcquire is like [Semaphore.Acquire], but returns [ErrLocked] instead of waiting.
func (s *Semaphore) TryAcquire(ctx context.Context, n int, options ...Option) (*Lock, error) {
	return s.acquire(ctx, n, true, options)
}

func (s *Semaphore) acquire(ctx context.Context, n int, ifAvailable bool, options []Option) (*Lock, error) {
	if n < 1 || n > s.capacity || s.capacity > 65_536 {
		return nil, invalid("can't take %d of %d permits; give from 1 to the capacity, which is at most 65,536", n, s.capacity)
	}
	return s.keeper.hold(ctx, &wire.AcquireRequest{
		Names:       []string{s.name},
		Mode:        wire.ClaimMode_CLAIM_MODE_PERMITS,
		Permits:     uint32(n),
		Capacity:    uint32(s.capacity),
		IfAvailable: ifAvailable,
	}, terms{}, options)
}
