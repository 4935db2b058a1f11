package process

import (
	"fmt"
	"strings"
	"sync"
)

const (
	linesKept   = 5
	longestTail = 700 // bytes; the log takes 1,000 of a service's error
)

// lastLines are the last things that a driver has said, still with their secrets.
type lastLines struct {
	mu    sync.Mutex
	lines []string
}

func (l *lastLines) add(said string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines[max(len(l.lines)-linesKept+1, 0):], said)
}

// explain adds the lines to the error about a process that has ended. They may be a traceback.
func (l *lastLines) explain(err error, c censor) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	tail := strings.Join(strings.Fields(c.Replace(strings.Join(l.lines, " | "))), " ")
	if tail == "" {
		return fmt.Errorf("%w, and the driver had said nothing", err)
	}
	return fmt.Errorf("%w, after the driver said: %s", err, strings.ToValidUTF8(tail[max(len(tail)-longestTail, 0):], ""))
}
