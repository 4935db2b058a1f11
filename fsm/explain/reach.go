package explain

import (
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// unreached advises a forced failover only if the old site is the reason. Otherwise that would
// fail as well, or strand the same members.
func unreached(e *preflight.ReachError, n Naming) string {
	site := n.SiteLabel(e.Site)
	why := answered(e.Answers, n)
	switch e.Gap {
	case preflight.Unconfirmed:
		return fmt.Sprintf("no member confirmed that it reaches site %q", site)
	case preflight.CannotClose:
		return fmt.Sprintf("no member can close site %q first%s: make it reachable and ask again or, if it is lost, ask for a forced failover", site, why)
	case preflight.CannotOpen:
		return fmt.Sprintf("no member reaches site %q%s: make it reachable and ask again", site, why)
	case preflight.Strands:
		return fmt.Sprintf("%s cannot reach site %q and would stop serving%s: make it reachable there, or stop the agent of %[1]s, and ask again", nodesOf(e.Answers), site, why)
	}
	return e.Error()
}

// maxReasons bounds how many different reasons a sentence names.
const maxReasons = 3

// answered returns a parenthesis that lists each reason once, with the nodes that gave it.
func answered(answers []preflight.Answer, n Naming) string {
	if len(answers) == 0 {
		return ""
	}
	var order []string
	by := map[string][]preflight.Answer{}
	for _, a := range answers {
		reason := NamedError(a.Err, n) // without the address that was asked
		if by[reason] == nil {
			order = append(order, reason)
		}
		by[reason] = append(by[reason], a)
	}
	for i, reason := range order {
		order[i] = nodesOf(by[reason]) + ": " + reason
	}
	return " (" + strings.Join(order[:min(len(order), maxReasons)], "; ") + ")"
}

func nodesOf(answers []preflight.Answer) string {
	nodes := make([]string, len(answers))
	for i, a := range answers {
		nodes[i] = a.Node
	}
	return strings.Join(nodes, ", ")
}
