package lockkeeper

import "time"

// lease is the client's estimate of how long its session stays alive. The cluster restarts the TTL when it commits a
// renewal, and the client counts from when it sent the renewal. So the client's deadline is never later than the
// cluster's.
type lease struct {
	ttl    time.Duration
	sentAt time.Duration // when the newest acknowledged renewal was sent
	// awakeAt is the time of the last tick. longestGap is the longest time between two ticks since the last renewal.
	awakeAt, longestGap time.Duration
}

// margin is subtracted from the TTL, to allow for late timers and clock drift.
func (l *lease) margin() time.Duration { return min(max(50*time.Millisecond, l.ttl/20), l.ttl/3) }

func (l *lease) deadline() time.Duration { return l.sentAt + l.ttl - l.margin() }

// renewAt returns when the next renewal is due. The interval is capped, because renewals also detect a dead node.
func (l *lease) renewAt() time.Duration { return l.sentAt + min(l.ttl/3, 5*time.Second) }

func (l *lease) state() State {
	switch t := now(); {
	case t >= l.deadline():
		return Lost
	case t >= l.sentAt+l.ttl*2/3:
		return Unsure
	}
	return Held
}

// renewed has no effect after the deadline: a lost lock never becomes held again.
func (l *lease) renewed(sentAt time.Duration) {
	if l.state() != Lost {
		l.sentAt = max(l.sentAt, sentAt)
		l.longestGap = 0
	}
}

func (l *lease) awake() {
	t := now()
	l.awakeAt, l.longestGap = t, max(l.longestGap, t-l.awakeAt)
}

// pause returns how long this process was paused, or 0 if that was too short to explain a loss.
func (l *lease) pause() time.Duration {
	if gap := max(l.longestGap, now()-l.awakeAt); gap >= l.ttl/3 {
		return gap
	}
	return 0
}
