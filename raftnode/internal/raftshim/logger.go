package raftshim

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

const (
	// repeatEvery is how often Raft may log the same line about the same peer. Raft logs
	// every failed attempt, which is four lines a second for a peer that is down.
	repeatEvery = time.Minute
	// maxRepeats limits how many lines the logger remembers.
	maxRepeats = 256
)

// Logger is Raft's logger. It logs a repeated warning or error about a peer only once per
// repeatEvery, with the number of repetitions.
type Logger struct {
	hclog.Logger

	mu         sync.Mutex
	lastLogged map[string]*repeats
}

type repeats struct {
	at   time.Time
	more int // suppressed since then
}

// NewLogger returns a logger for Raft that writes to the given one.
func NewLogger(logger hclog.Logger) *Logger {
	return &Logger{Logger: logger, lastLogged: map[string]*repeats{}}
}

// Warn implements [hclog.Logger].
func (l *Logger) Warn(msg string, args ...any) {
	if args, says := l.shouldLog(msg, args); says {
		l.Logger.Warn(msg, args...)
	}
}

// Error implements [hclog.Logger].
func (l *Logger) Error(msg string, args ...any) {
	if slices.Contains(args, any(errNear)) { // only an error makes Raft end a pipeline
		l.Debug(msg, args...)
		return
	}
	if args, says := l.shouldLog(msg, args); says {
		l.Logger.Error(msg, args...)
	}
}

// shouldLog reports whether to log a line, and returns the arguments to log.
func (l *Logger) shouldLog(msg string, args []any) ([]any, bool) {
	peer := peerOf(args)
	if peer == "" {
		return args, true
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	key := msg + "\x00" + peer
	now := time.Now()
	r, known := l.lastLogged[key]
	switch {
	case !known:
		l.evictOldLines(now)
		l.lastLogged[key] = &repeats{at: now}
		return args, true
	case now.Sub(r.at) < repeatEvery:
		r.more++
		return nil, false
	}

	if r.more > 0 {
		args = append(slices.Clip(args), "times_since_the_last_line", r.more+1)
	}
	*r = repeats{at: now}
	return args, true
}

// evictOldLines makes room to remember another line.
func (l *Logger) evictOldLines(now time.Time) {
	if len(l.lastLogged) < maxRepeats {
		return
	}
	for key, r := range l.lastLogged {
		if now.Sub(r.at) >= repeatEvery {
			delete(l.lastLogged, key)
		}
	}
	if len(l.lastLogged) >= maxRepeats {
		clear(l.lastLogged)
	}
}

// peerOf returns the peer that a line of Raft's log is about, or an empty string.
func peerOf(args []any) string {
	for i := 0; i+1 < len(args); i += 2 {
		switch args[i] {
		case "peer", "server-id", "target", "from", "candidate":
			return fmt.Sprint(args[i+1])
		}
	}
	return ""
}
