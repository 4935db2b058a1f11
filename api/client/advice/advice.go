// Package advice turns the answers of package client into what is wrong and what to type. The
// terminal and the web page only lay its results out, so they cannot disagree.
//
// The package does no I/O and reads no clock. Its results quote names and errors as they are:
// the caller escapes them for its screen.
//
// It is public only because both screens import it. Its API and its words may change in any
// release.
package advice

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// Level says how urgently something needs an operator.
type Level string

// The levels.
const (
	Unknown Level = "" // neither good nor bad, as far as the answer tells
	Good    Level = "good"
	Busy    Level = "busy" // something is under way
	Warn    Level = "warn" // it works, but an operator should look
	Bad     Level = "bad"
)

// Sentence is a fact about the deployment, in words.
type Sentence struct {
	Level Level
	Text  string
	More  string // details, which may change each second
}

// Step is a problem and its remedy. Each text may be empty, and has no final full stop.
type Step struct {
	Level   Level
	Problem string
	Action  string // what to do; it leads to the command
	Command string
	Note    string // follows the command: its purpose, or how to fill it in

	// Failover is the failover that Command requests. Its Cluster may name a standalone service.
	Failover *client.FailoverRequest

	Task Task // what any other Command does
}

// String returns the remedy in one line, or "" for a problem without a remedy.
func (s Step) String() string { return join(", ", join(": ", s.Action, s.Command), s.Note) }

// Continues reports whether the step is an alternative to the one before, or follows from it.
func (s Step) Continues() bool {
	word, _, _ := strings.Cut(s.Action, " ")
	word = strings.TrimSuffix(word, ",")
	return s.Problem == "" && (word == "or" || word == "then")
}

// Text returns the remedy for a screen that shows the command on its own, below the text.
func (s Step) Text() string {
	text := cmp.Or(s.Action, s.Note)
	if text == "" {
		return ""
	}
	end := ":"
	if s.Command == "" {
		end = "."
	}
	return strings.ToUpper(text[:1]) + text[1:] + end // both begin with an English word
}

// Duration formats a duration, with milliseconds if it is short.
func Duration(d time.Duration) string {
	switch d = max(d, 0); {
	case d < time.Second:
		return fmt.Sprintf("%dms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	return d.Round(time.Second).String()
}

func say(level Level, format string, args ...any) Sentence {
	return Sentence{Level: level, Text: fmt.Sprintf(format, args...)}
}

func (s Sentence) with(more string) Sentence {
	s.More = more
	return s
}

// join puts a separator between two texts, unless one of them is empty.
func join(separator, a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + separator + b
}
