package advice

import (
	"cmp"
	"slices"
)

// Code identifies a kind of [Finding], whatever its words are.
type Code string

// CodeCountdown is the code of a policy that waits for its detection timeout, and then fails over.
const CodeCountdown Code = "policy_counts_down"

// Finding is a problem. No text has a final full stop.
type Finding struct {
	Code  Code
	Level Level

	Subject string // such as a cluster, unless Summary names it; may be empty
	Summary string // one clause
	Detail  string // may be empty

	headline string // for a Summary that is empty, or that a node has worded
}

// Problem returns the finding in one line.
func (f Finding) Problem() string { return join(": ", join(": ", f.Subject, f.Summary), f.Detail) }

// Step is a finding and its remedy. Each text may be empty, and has no final full stop.
type Step struct {
	Finding

	Action string // what to do; it leads to the command
	Task   Task
	Note   string // follows the command: its purpose, or how to fill it in

	// Continuation marks an alternative or a follow-up to the previous step, which states the problem.
	Continuation bool

	others    []Finding // that the same remedy fixes
	needsNova bool      // the task recovers instances
}

// Problem returns the first few findings that a step fixes, in one line.
func (s Step) Problem() string {
	var all []string
	for _, f := range append([]Finding{s.Finding}, s.others...) {
		if text := f.Problem(); text != "" && !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return joinFirstFew(all, "; ")
}

// Command returns that of the task.
func (s Step) Command() string { return s.Task.Command() }

// String returns the remedy in one line, or "" for a problem without a remedy.
func (s Step) String() string { return join(", ", join(": ", s.Action, s.Command()), s.Note) }

// Text returns the remedy for a screen that shows the command on its own, below the text.
func (s Step) Text() string {
	text := cmp.Or(s.Action, s.Note)
	if text == "" {
		return ""
	}
	if s.Task.Kind == "" {
		return Capitalize(text) + "."
	}
	return Capitalize(text) + ":"
}

func (s Step) hasRemedy() bool { return s.String() != "" }

// followUp returns a step that continues the previous one.
func followUp(action string, t Task) Step {
	return Step{Level: Warn, Action: action, Task: t, Continuation: true}
}
