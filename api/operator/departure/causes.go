package departure

import (
	"errors"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
)

// Cause is a reason why some moves fail.
type Cause struct {
	Subjects []string
	Text     string // true of each of them
}

// String names the moves and their cause.
func (c Cause) String() string { return strings.Join(c.Subjects, ", ") + ": " + c.Text }

// Causes collects the reasons of moves, so that a screen can say each one once.
type Causes []Cause

// Add notes the reason of a move, unless it is empty.
func (all *Causes) Add(m *Move, text string) {
	if text == "" {
		return
	}
	i := all.indexOf(m, text)
	if i < 0 {
		i = len(*all)
		*all = append(*all, Cause{Text: m.cause(text)})
	}
	c := &(*all)[i]
	c.Subjects = append(c.Subjects, m.Subject())
}

// Common returns the causes of more than one move.
func (all *Causes) Common() Causes {
	return slices.DeleteFunc(slices.Clone(*all), func(c Cause) bool { return len(c.Subjects) < 2 })
}

// Has reports whether the reason of a move is among the causes.
func (all *Causes) Has(m *Move, text string) bool { return all.indexOf(m, text) >= 0 }

// indexOf returns the position of the cause of a move, or -1.
func (all *Causes) indexOf(m *Move, text string) int {
	return slices.IndexFunc(*all, func(c Cause) bool { return c.Text == m.cause(text) })
}

// cause returns what a move has in common with others that fail alike. A site that works refuses all its clusters
// at once, so that refusal has words for all of them. Any other reason may hold facts of one cluster, and stays whole.
func (m *Move) cause(text string) string {
	refusal, ok := errors.AsType[*client.Error](m.Err)
	if !ok || refusal.Code != client.CodeConflict || refusal.Field != "allow_working_site" {
		return text
	}
	return m.SitePhrase(m.From) + " works, and a forced failover would lose writes that it has acknowledged; " +
		"to lose none, use 'lockstep switchover' instead; to force it, pass --allow-working-site"
}
