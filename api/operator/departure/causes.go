package departure

import (
	"slices"
	"strings"
)

// Cause is a reason why some moves fail.
type Cause struct {
	Subjects []string
	Text     string // has CLUSTER where their own texts differ in the cluster's name

	general string // the text with CLUSTER in place of the name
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
		*all = append(*all, Cause{Text: text, general: m.generalize(text)})
	}
	c := &(*all)[i]
	c.Subjects = append(c.Subjects, m.Subject())
	if c.Text != text {
		c.Text = c.general
	}
}

// Common returns the causes of more than one move.
func (all *Causes) Common() Causes {
	return slices.DeleteFunc(slices.Clone(*all), func(c Cause) bool { return len(c.Subjects) < 2 })
}

// Has reports whether the reason of a move is among the causes.
func (all *Causes) Has(m *Move, text string) bool { return all.indexOf(m, text) >= 0 }

// indexOf returns the position of the cause that equals text, apart from the cluster's name, or -1.
func (all *Causes) indexOf(m *Move, text string) int {
	general := m.generalize(text)
	return slices.IndexFunc(*all, func(c Cause) bool { return c.Text == text || c.general == general })
}

// generalize hides the name of the move's cluster, so that the reasons of several clusters can be compared.
func (m *Move) generalize(text string) string { return strings.ReplaceAll(text, m.Cluster, "CLUSTER") }
