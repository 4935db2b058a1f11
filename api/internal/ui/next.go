package ui

import (
	"cmp"
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
)

// next returns what to do next, the most urgent first.
func (l *look) next(cards []card) (all []advice) {
	if l.status.NotStarted != "" {
		return nil // the headline says what to do
	}
	if up, missing := l.voters(); 2*len(up) <= len(up)+len(missing) {
		return []advice{
			{Level: levelBad, Text: startAgents(missing)},
			{Level: levelWarn, Command: "lockstep recover CONFIG", Text: "Only if their data are lost for good: stop the agent that has the newest data, and recover there. 'lockstep status' names it."},
		}
	}
	for _, c := range cards {
		all = append(all, l.adviceOn(c)...)
	}
	return append(all, l.adviceOnAttachments()...)
}

func (l *look) adviceOnAttachments() []advice {
	if len(l.stale) == 0 {
		return nil
	}
	return []advice{{
		Level: levelWarn, Text: fmt.Sprintf("%s to an old site: the servers must connect again.", lead(len(l.stale))), Link: root + "/attachments",
	}}
}

// lead counts the connections that lead somewhere.
func lead(n int) string {
	if n == maxStale {
		return fmt.Sprintf("%d connections or more lead", n)
	}
	return count(n, "connection") + verb(n, " leads", " lead")
}

// adviceOnSites returns what is due at the sites of a cluster.
func adviceOnSites(c card) (all []advice) {
	for _, old := range c.OldSites {
		level := levelWarn
		if old.State == client.OldSiteOpen {
			level = levelBad
		}
		all = append(all, advice{Level: level, Text: fmt.Sprintf("%s: %s.", c.Name, old.Message)})
	}
	for _, s := range c.Sites {
		if s.Aside.Copies > 0 {
			all = append(all, advice{Level: levelWarn, Text: fmt.Sprintf("%s: %s.", c.Name, s.Aside.Message)})
		}
	}
	for _, g := range c.Stranded() {
		all = append(all, advice{
			Level: levelBad, Command: "lockstep failover --site " + g.Site,
			Text: fmt.Sprintf("Group %s of %s works at %s, which does not answer: if it is lost, fail the group over.", cmp.Or(g.Name, g.ID), c.Name, g.Site),
		})
	}
	return all
}

// adviceOn returns what a cluster needs from an operator.
func (l *look) adviceOn(c card) (all []advice) {
	add := func(level, command, format string, args ...any) {
		all = append(all, advice{Level: level, Command: command, Text: fmt.Sprintf(format, args...)})
	}
	if c.Unrecorded() {
		add(levelBad, "lockstep snapshot restore --help", "The log knows none of the volumes of %s: restore a snapshot of the deployment first.", c.Name)
	}
	if c.Error != "" {
		add(levelBad, "lockstep cluster adopt "+c.Name, "Compare the storage of %s with the log, then adopt what is right.", c.Name)
	}
	if g := c.HeldGroup; g.ID != "" && c.Failover == nil {
		add(levelBad, fmt.Sprintf("lockstep failover %s %s --group %s", c.Name, g.Site, g.ID), "Fail the group over to the site that has its data: that lets %s serve again.", c.Name)
	} else if c.Held && c.Failover == nil {
		add(levelBad, "", "Fail %s over to the site that has the data: that lets it serve again.", c.Name)
	}
	if way := c.Way(); c.Down() && way != "" {
		add(levelBad, fmt.Sprintf("lockstep failover %s %s", c.Name, way), "If %s is lost, fail %s over to %s.", c.ActiveBackendID, c.Name, way)
	}
	if c.OutOfReach > 0 {
		add(levelWarn, "lockstep failovers list --cluster "+c.Name, "%s of %s stayed at another site, out of reach: see the last failover.", count(int(c.OutOfReach), "volume"), c.Name) //nolint:gosec // a number of volumes
	}
	for _, m := range c.Members {
		all = append(all, l.adviceOnMember(m)...)
	}
	all = append(all, adviceOnSites(c)...)
	if c.Disabled && c.Failover == nil {
		add(levelWarn, "lockstep cluster enable "+c.Name, "Enable %s to take new volumes%s.", c.Name, because(c.DisabledReason))
	}
	if c.Frozen {
		add(levelWarn, "lockstep thaw "+c.Name, "%s is frozen: thaw it when the work is over.", c.Name)
	}
	return all
}

func (l *look) adviceOnMember(m client.ClusterMember) []advice {
	a := advice{Level: levelWarn}
	switch {
	case m.State == client.StateStuck:
		a = advice{Level: levelBad, Command: "lockstep peers remove " + m.Node, Text: fmt.Sprintf("Power off %s: a driver's process there cannot be ended. Then remove it.", m.Node)}
	case m.State == client.StateError:
		a.Text = fmt.Sprintf("%s cannot work: %s", m.Host, m.Error)
	case m.State != client.StateDown:
		return nil
	case m.Outside(l.peers):
		a.Text = fmt.Sprintf("Empty the data directory of %s, then start its agent: the deployment continued without it.", m.Node)
	default:
		a.Text = fmt.Sprintf("Start the agent of %s: %s is down.", m.Node, m.Host)
	}
	return []advice{a}
}

// because adds a reason that says more than what the page shows anyway.
func because(reason string) string {
	if reason == "" || reason == "failed-over" {
		return ""
	}
	return " (" + reason + ")"
}
