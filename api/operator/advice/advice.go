// Package advice turns the responses of package client into problems and their remedies. The CLI and
// the web UI only lay out the results, so they cannot disagree.
//
// A [Sentence] describes one object, such as a cluster or a run. A [Step] is something that an operator
// should do, and [Quorum.Next] returns all steps of a deployment in order of urgency.
//
// The package does no I/O. Its results quote names and errors verbatim, so the caller must escape them.
// The texts are for people: programs should use the typed fields.
package advice

import (
	"fmt"
	"slices"
	"strings"
	"time"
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

	// The parts of Text, if [Statement] or [StatementAbout] has made it.
	subject string // may be empty
	stem    string // up to the full stop
	added   string // the clauses that follow the stem

	onlyUnselected bool // its only warning is about instances that belong to no cluster
}

// Duration formats a duration, with milliseconds if it is short.
func Duration(d time.Duration) string {
	d = max(d, 0)
	switch {
	case d < time.Second:
		return fmt.Sprintf("%dms", d.Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%.1fs", d.Seconds())
	}
	return d.Round(time.Second).String()
}

// Lasted returns the time between two moments, or "" if one of them is unknown.
func Lasted(from, to time.Time) string {
	if from.IsZero() || to.IsZero() {
		return ""
	}
	return Duration(to.Sub(from))
}

func say(level Level, format string, args ...any) Sentence {
	return Sentence{Level: level, Text: fmt.Sprintf(format, args...)}
}

// Statement returns a sentence to which clauses can be added. The format has no final full stop.
func Statement(level Level, format string, args ...any) Sentence {
	return StatementAbout("", level, format, args...)
}

// StatementAbout is like [Statement] for a sentence that begins with a name. The format is what follows it.
func StatementAbout(subject string, level Level, format string, args ...any) Sentence {
	return Sentence{Level: level, subject: subject, stem: fmt.Sprintf(format, args...)}.continued("")
}

// continued returns a [Statement] with a further clause, which may be empty.
func (s Sentence) continued(clause string) Sentence {
	s.added = join(", ", s.added, clause)
	s.Text = s.Clause() + "."
	return s
}

// Clause returns a [Statement] without its full stop.
func (s Sentence) Clause() string { return join(" ", s.subject, join(", ", s.stem, s.added)) }

// After returns the text for a screen that has just shown a name, and so omits a subject that repeats it.
func (s Sentence) After(name string) string {
	if s.subject != name {
		return s.Text
	}
	s.subject = ""
	return s.Clause() + "."
}

func (s Sentence) with(more string) Sentence {
	s.More = more
	return s
}

// Capitalize begins a sentence with the result of [client.Naming.SitePhrase].
func Capitalize(phrase string) string { return strings.ToUpper(phrase[:1]) + phrase[1:] }

// join puts a separator between two texts, unless one of them is empty.
func join(separator, a, b string) string {
	if a == "" || b == "" {
		return a + b
	}
	return a + separator + b
}

// joinFirstFew joins the first few texts, and counts the others.
func joinFirstFew(texts []string, separator string) string {
	const limit = 4
	if len(texts) <= limit {
		return strings.Join(texts, separator)
	}
	return fmt.Sprintf("%s%sand %d more", strings.Join(texts[:limit], separator), separator, len(texts)-limit)
}

// find returns the first item that matches.
func find[T any](items []T, matches func(T) bool) (item T, ok bool) {
	i := slices.IndexFunc(items, matches)
	if i < 0 {
		return item, false
	}
	return items[i], true
}

// filter returns a new slice with the items that match.
func filter[T any](items []T, matches func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !matches(item) })
}
