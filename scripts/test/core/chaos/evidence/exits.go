package evidence

import (
	"fmt"
	"slices"
	"strings"
)

// Exit is an end of an agent that the lab has not killed.
type Exit struct {
	Node   int      `json:"node"`
	At     int64    `json:"at"`
	Code   int      `json:"code"`   // -1 after a signal
	Status string   `json:"status"` // the exit code or the signal, in words
	Log    []string `json:"log"`    // the last lines that this process has logged
}

// Demand is the end that a fault requires of the agents that it hits.
type Demand struct {
	Code int    `json:"code"`
	Says string `json:"says"` // part of the agent's last lines
}

// metBy reports whether an agent has ended as demanded.
func (d Demand) metBy(x Exit) bool {
	return x.Code == d.Code && strings.Contains(strings.Join(x.Log, "\n"), d.Says)
}

// demands reports whether a fault requires an exit: of that node, at that time, for that reason.
func (f Fault) demands(x Exit) bool {
	return f.Demand != nil && f.Demand.metBy(x) && slices.Contains(f.Nodes, x.Node) && f.Begin <= x.At && x.At <= f.End
}

// CheckExits returns a violation for each agent that has ended on its own, unless a fault
// demands that end. It applies to a run that ended early, too.
func (e *Evidence) CheckExits() []Violation {
	var found Verdict
	for i, x := range e.Exits {
		if !slices.ContainsFunc(e.Faults, func(f Fault) bool { return f.demands(x) }) {
			found.add("no agent ends", fmt.Sprintf("exits.json: exit %d, and nodes/node%d/log", i+1, x.Node),
				"node%d ended on its own with %s, and no fault demands that. Its log ends:\n\t%s", x.Node, x.Status, strings.Join(x.Log, "\n\t"))
		}
	}
	return found.Violations
}
