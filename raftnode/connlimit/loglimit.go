package connlimit

import (
	"sync"
	"time"
)

// LogLimit lets a limited number of events pass per interval and counts the others. Any
// machine that reaches a port can cause log lines, and must not fill the log with them.
type LogLimit struct {
	Every time.Duration // counts from the first event
	Most  int           // events that pass in one interval

	mu         sync.Mutex
	until      time.Time // end of the interval
	passed     int       // events that have passed in it
	suppressed int
}

// Allow reports whether the event at now may pass. If it starts a new interval, Allow
// also returns how many events the previous one suppressed.
func (l *LogLimit) Allow(now time.Time) (suppressed int, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !now.Before(l.until) {
		l.until = now.Add(l.Every)
		l.passed = 0
		suppressed = l.suppressed
		l.suppressed = 0
	}
	if l.passed == l.Most {
		l.suppressed++
		return 0, false
	}
	l.passed++
	return suppressed, true
}
