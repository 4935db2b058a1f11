package explain

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Breach says how a site fails its cluster.
func Breach(p preflight.Compliance, b fsm.Breach, n Naming) string {
	target := n.SiteName(p.Target)
	switch {
	case b == fsm.BreachFailed:
		return fmt.Sprintf("drill %s of %s has failed", p.Failed, target)
	case b == fsm.BreachOverdue && p.Passed == "":
		return fmt.Sprintf("no drill of %s has passed, although one is scheduled every %s", target, Span(p.Every))
	case b == fsm.BreachOverdue:
		return fmt.Sprintf("no drill of %s has passed since %s, although one is scheduled every %s",
			target, day(p.PassedAt), Span(p.Every))
	case p.Lag < 0 && p.BrokenReplicas > 0:
		return fmt.Sprintf("%s has %s, so a failover may lose more than the RPO target of %s",
			target, Count(p.BrokenReplicas, "broken replica"), Span(p.MaxLoss))
	case p.Lag < 0:
		return fmt.Sprintf("%s is not replicating, so a failover may lose more than the RPO target of %s", target, Span(p.MaxLoss))
	}
	return fmt.Sprintf("%s is %s behind, more than the RPO target of %s", target, Lag(p.Lag), Span(p.MaxLoss))
}

// DrillCoverage says how many of today's volumes a drill has tested.
func DrillCoverage(c preflight.DrillCoverage) string {
	if c.Replicated == 0 {
		return "no replicated volume is left"
	}
	text := fmt.Sprintf("%d of %s tested", c.Tested, VolumesAndDisks(c.Replicated, c.Disks, ""))
	if c.Newer > 0 {
		text += fmt.Sprintf(", %d created since", c.Newer)
	}
	return text
}

// MissingStep says where a program cannot start.
func MissingStep(st fsm.MissingStep) string {
	return fmt.Sprintf("the %s hook %s cannot start on %s", st.Kind, st.Name, strings.Join(st.Nodes, ", "))
}

// Span returns a duration as people type it, such as 24h. It is empty for zero.
func Span(d time.Duration) string {
	switch {
	case d == 0:
		return ""
	case d%time.Hour == 0:
		return strings.TrimSuffix(d.String(), "0m0s")
	case d%time.Minute == 0:
		return strings.TrimSuffix(d.String(), "0s")
	}
	return d.String()
}

func day(t fsm.Time) string { return t.Time().Format("2006-01-02 15:04 UTC") }

func promise(p preflight.Compliance, n Naming) Words {
	var parts []string
	for _, b := range p.Breaches {
		parts = append(parts, Breach(p, b, n))
	}
	switch {
	case len(parts) > 0:
	case p.Passed != "":
		parts = []string{"a drill passed on " + day(p.PassedAt) + ": " + DrillCoverage(p.Coverage)}
	default:
		parts = []string{"neither the RPO target nor the drill schedule is missed, but no drill of all volumes has passed yet"}
	}
	return Words{Value: strconv.Itoa(len(p.Breaches)), Threshold: "0 broken", Message: strings.Join(parts, "; ")}
}
