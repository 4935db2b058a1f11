package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Glance answers whether a cluster is protected. Every screen that says so lays out this answer.
type Glance struct {
	Verdict Sentence
	Facts   []Fact // one for each name, in the order of the constants
}

// Fact is one line of a [Glance]. Text is its value in a few words, and More has the details. Neither
// has a final full stop. Its level is Good only if it was checked.
type Fact struct {
	Sentence

	Name string
	ID   string // of the drill, the failover or the policy that it is about; may be empty
	Task Task   // shows more, or improves the fact; may be zero

	concern string // the clause that keeps the verdict from being Good; empty if the fact does not
}

// The names of the facts.
const (
	FactVolumes   = "volumes"
	FactInstances = "instances"
	FactLag       = "lag"
	FactDrill     = "last drill"
	FactPolicy    = "auto-failover"
	FactFailover  = "last failover"

	FactConditions   = "conditions"   // only for a cluster with volumes that have one
	FactVerification = "verification" // only for a cluster with replicas that its driver can verify
)

// GlanceAt judges a cluster. state is the result of [Cluster], or a [Statement] of why that does not apply, as during
// a failover. policies are those of the whole deployment.
func GlanceAt(cl client.Cluster, state Sentence, policies []client.AutoPolicy) Glance {
	targets := targetsOf(cl)
	g := Glance{Verdict: state, Facts: []Fact{
		volumesFact(cl), instancesFact(cl), lagFact(cl, targets), drillFact(cl, targets), policyFact(cl, policies), failoverFact(cl),
	}}
	g.Facts = slices.Concat(g.Facts, conditionsFacts(cl), changesFacts(cl))
	if isLeaderless(cl) {
		return g.Outdated()
	}

	concerns := filter(g.Facts, func(f Fact) bool { return f.concern != "" })
	switch {
	case state.Level != Good && state.Level != Warn: // an outage or a failover matters more
	case len(concerns) > 0:
		worst := slices.MinFunc(concerns, func(a, b Fact) int { return CompareUrgency(a.Level, b.Level) })
		g.Verdict = state.continued("but " + worst.concern)
		g.Verdict.Level = slices.MinFunc([]Level{state.Level, worst.Level}, CompareUrgency)
	case state.Level == Good:
		g.Verdict = withUnselectedServers(withProtectedVolumes(state, cl), cl)
	}
	return g
}

// Outdated returns the glance without Good facts, for a state that may be old.
func (g Glance) Outdated() Glance {
	g.Facts = slices.Clone(g.Facts)
	for i, fact := range g.Facts {
		if fact.Level == Good {
			g.Facts[i].Level = Unknown
		}
	}
	return g
}

func isLeaderless(cl client.Cluster) bool { return len(cl.Members) > 0 && cl.Members[0].Up == nil }

// targetsOf returns the sites that are not in use, the best target first.
func targetsOf(cl client.Cluster) []Site {
	targets := filter(Sites(cl), func(s Site) bool { return !s.InUse })
	best, _ := Target(cl)
	if i := slices.IndexFunc(targets, func(s Site) bool { return s.Name == best.Name }); i > 0 {
		targets[0], targets[i] = targets[i], targets[0]
	}
	return targets
}

// withProtectedVolumes adds to a sentence about clusters without concerns how many volumes are protected.
func withProtectedVolumes(s Sentence, clusters ...client.Cluster) Sentence {
	protected := 0
	others := 0
	for _, cl := range clusters {
		if c := cl.Coverage; c != nil {
			protected += c.Volumes.Protected
			others += c.Volumes.Unknown + c.Volumes.Exempt
		}
	}
	switch {
	case protected == 0:
		return s
	case protected > 1 && others == 0:
		return s.continued(fmt.Sprintf("and all %d volumes are protected", protected))
	}
	return s.continued("and " + countWithVerb(protected, 0) + " protected")
}

// withUnselectedServers adds to such a sentence the instances that belong to no cluster, which makes it a warning.
func withUnselectedServers(s Sentence, clusters ...client.Cluster) Sentence {
	for _, cl := range clusters {
		if c := cl.Coverage; c != nil && c.UnselectedServers > 0 {
			s.Level = Warn
			s.onlyUnselected = true
			return s.continued("but " + countWithVerb(0, c.UnselectedServers) + " not protected")
		}
	}
	return s
}

func policyFact(cl client.Cluster, policies []client.AutoPolicy) Fact {
	p, found := find(policies, func(p client.AutoPolicy) bool { return slices.Contains(p.Clusters, cl.Name) })
	if !found {
		return Fact{Name: FactPolicy, Text: "no policy", More: "an operator starts each failover"}
	}
	fact := Fact{Name: FactPolicy, ID: p.Name, Level: Auto(p).Level, Text: autoWord(p), More: policyClause(p)}
	if p.TimeoutIn != "" {
		fact.More = "policy " + p.Name + " decides in " + p.TimeoutIn + " at the earliest"
	}
	if p.Failover != nil { // the next fact says what it has lost
		fact.More = "policy " + p.Name + " has failed over, and will not act again until you arm it"
	}
	return fact
}

// failoverFact has no level, because it is about the past.
func failoverFact(cl client.Cluster) Fact {
	fact := Fact{Name: FactFailover}
	f := cl.LastFinished
	if f == nil {
		fact.Text = "none"
		if cl.Epoch > 1 { // the history has dropped it
			fact.Text = "unknown"
		}
		return fact
	}

	fact.ID = f.ID
	fact.More = fmt.Sprintf("%s to %s on %s, by %s", cl.SiteName(f.From), cl.SiteName(f.Target), formatMinute(f.At), cmp.Or(f.RequestedBy, "an unknown user"))
	if f.Phase != client.PhaseDone {
		fact.Text = f.Phase
		return fact
	}
	if f.From == f.Target {
		fact.Text = "switched no site"
		return fact
	}
	fact.Text = lostWrites(*f)
	fact.More += furtherLosses(*f)
	return fact
}

// lostWrites says what a failover that has switched has lost.
func lostWrites(f client.FailoverSummary) string {
	switch {
	case f.AttachedClients > 0:
		return "may have lost the last writes of " + explain.Count(f.AttachedClients, "attached client")
	case f.Mode != client.Forced:
		return "lost no writes"
	case f.Lag == "":
		return "lost an unknown amount of writes"
	case f.MayLoseMore:
		return "lost up to " + ShownLag(f.Lag) + " of writes, or more on some volumes"
	}
	return "lost up to " + ShownLag(f.Lag) + " of writes"
}
