//go:build !linux

package lockkeeper

import (
	"sync"
	"time"
)

var clock = struct {
	sync.Mutex
	read    time.Time
	elapsed time.Duration
}{read: time.Now(), elapsed: 1}

// now returns a monotonic time that counts a forward jump of the wall clock as time spent suspended. Setting the clock
// forward can therefore end a lease early, which is safe.
func now() time.Duration {
	clock.Lock()
	defer clock.Unlock()
	t := time.Now()
	step := t.Sub(clock.read)
	if wall := t.Round(0).Sub(clock.read); wall > step+20*time.Millisecond {
		step = wall
	}
	clock.read, clock.elapsed = t, clock.elapsed+step
	return clock.elapsed
}
