package lockkeeper

import (
	"slices"
	"time"

	"lockkeeper/internal/wire"
)

// Option changes how a lock, permits, a leadership or a membership is acquired.
type Option func(claimSettings) error

type claimSettings struct {
	*wire.AcquireRequest
	*terms
}

// Shared makes the lock a read lock, which other shared holders can hold at the same time.
func Shared() Option {
	return func(claim claimSettings) error {
		if claim.Mode != wire.ClaimMode_CLAIM_MODE_UNSPECIFIED && claim.Mode != wire.ClaimMode_CLAIM_MODE_SHARED {
			return invalid("only a lock can be shared")
		}
		claim.Mode = wire.ClaimMode_CLAIM_MODE_SHARED
		return nil
	}
}

// Also adds names to a lock. All are granted at once or none is, so such locks can't deadlock each other.
func Also(names ...string) Option {
	return func(claim claimSettings) error {
		const namesMax = 64
		claim.Names = append(claim.Names, names...)
		slices.Sort(claim.Names)
		if claim.Names = slices.Compact(claim.Names); len(claim.Names) > namesMax {
			return invalid("the lock has %d names; give at most %d", len(claim.Names), namesMax)
		}
		return nil
	}
}

// LockDelay keeps everybody out for this long if the holder is lost, so that its work in progress can end.
func LockDelay(d time.Duration) Option {
	return func(claim claimSettings) error {
		claim.LockDelayMs = milliseconds(d)
		return checkDuration("the lock delay", d, 0, keptMax)
	}
}

// MinHold keeps everybody out until this long after the grant, even if the lock is released earlier. So a short
// cron job does not run again on a host whose clock is late.
func MinHold(d time.Duration) Option {
	return func(claim claimSettings) error {
		claim.MinHoldMs = milliseconds(d)
		return checkDuration("the minimum hold", d, 0, keptMax)
	}
}

// Label shows operators what the claim is for.
func Label(text string) Option {
	return func(claim claimSettings) error {
		claim.Label = text
		return nil
	}
}

// Owner names the task that a claim is for, such as a request or a job. If that task would wait for itself, directly
// or through other owners, the claim is refused with [ErrDeadlock]. Claims without an owner are independent.
func Owner(task string) Option {
	return func(claim claimSettings) error {
		claim.Owner = task
		return nil
	}
}

// Reentrant grants a lock at once, with the same token, if its [Owner] already holds it. Each returned Lock must be
// released.
func Reentrant() Option {
	return func(claim claimSettings) error {
		claim.Reentrant = true
		return nil
	}
}

// Priority lets a claim overtake waiters with a lower priority. It ranges from 0, the default, to 255.
func Priority(priority int) Option {
	return func(claim claimSettings) error {
		if priority < 0 || priority > 255 {
			return invalid("the priority is %d; give from 0 to 255", priority)
		}
		claim.Priority = uint32(priority)
		return nil
	}
}

// MaxHold limits how long a lock, permits or a leadership are held after the grant, or after the last call of
// [Lock.ReportProgress]. At the limit the Lock is lost with [ErrMaxHold], and the name is freed for others after
// the lock delay. With 0, the default, there is no limit.
func MaxHold(d time.Duration) Option {
	return func(claim claimSettings) error {
		claim.maxHold = d
		return checkMaxHold(d)
	}
}

// terms has the settings of an acquire that are not sent to the cluster.
type terms struct {
	maxHold     time.Duration
	isCandidate bool
}

func (t *terms) apply(claim *wire.AcquireRequest, options []Option) error {
	for _, option := range options {
		if err := option(claimSettings{claim, t}); err != nil {
			return err
		}
	}
	if t.maxHold > 0 && claim.Mode == wire.ClaimMode_CLAIM_MODE_MEMBER {
		return invalid("a member keeps nobody out; leave out MaxHold")
	}
	return nil
}

func checkMaxHold(d time.Duration) error { return checkDuration("the maximum hold", d, 0, keptMax) }
