package lockkeeper

import "time"

// lease is what a client knows of its session's TTL. The cluster starts the TTL again when it commits a
// renewal, which can't be before the renewal was sent. So a deadline that counts from the sending is never
// later than the cluster's, however long the messages took.
type lease struct {
	ttl    time.Duration
	sentAt time.Duration // when the newest acknowledged renewal was sent
	// awakeAt is the time of the last tick, and longestGap the longest time between two since the last renewal.
	awakeAt, longestGap time.Duration
}

// margin allows for late timers, and for clocks that run at different rates.
func (l *lease) margin() time.Duration { return min(max(50*time.Millisecond, l.ttl/20), l.ttl/3) }

func (l *lease) deadline() time.Duration { return l.sentAt + l.ttl - l.margin() }

// renewAt is never far away, because renewals also show that the node is alive.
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

// pause returns how long this process has not run, if that was long enough to explain a loss, and otherwise 0.
func (l *lease) pause() time.Duration {
	if gap := max(l.longestGap, now()-l.awakeAt); gap >= l.ttl/3 {
		return gap
	}
	return 0
}
