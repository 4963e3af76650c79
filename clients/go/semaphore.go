package lockkeeper

import (
	"context"

	"lockkeeper/internal/wire"
)

// Semaphore has as many holders as it has permits, in order of arrival.
type Semaphore struct {
	keeper   *Keeper
	name     string
	capacity int
}

// Semaphore returns the semaphore of this name. All its users must give the same capacity.
func (k *Keeper) Semaphore(name string, capacity int) *Semaphore {
	return &Semaphore{k, name, capacity}
}

// Acquire waits for n permits, as [Keeper.Lock] waits for a lock.
func (s *Semaphore) Acquire(ctx context.Context, n int, options ...Option) (*Lock, error) {
	return s.acquire(ctx, n, false, options)
}

// TryAcquire returns [ErrLocked] instead of waiting.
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
	}, options)
}
