package advice

import (
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Cluster says whether a cluster works. It presumes a leader, and no running failover.
func Cluster(cl client.Cluster) Sentence {
	serving := len(ServingMembers(cl))
	standbys := len(standbyMembers(cl))
	all := len(cl.Members)
	active, _ := find(cl.Outlook, func(o client.Outlook) bool { return o.InUse })
	site := cl.SiteName(cl.ActiveBackendID)

	switch {
	case cl.Move != "":
		return StatementAbout(cl.Name, Busy, "%s", migrationPhrase(cl))
	case cl.Error != "":
		return StatementAbout(cl.Name, Bad, "is down, because its storage does not match Lockstep's records")
	case cl.Held:
		return StatementAbout(cl.Name, Bad, "is held to prevent split brain: its last failover ended without a clear result")
	case all == 0:
		return StatementAbout(cl.Name, Warn, "has no members")
	case IsActiveSiteLost(cl):
		return siteDown("", cl)
	case serving == 0:
		return StatementAbout(cl.Name, Bad, "%s", downPhrase(cl).Problem())
	case cl.Strays != nil:
		return StatementAbout(cl.Name, Bad, "was switched at the storage: %s cannot be attached", explain.Count(cl.Strays.Count, "volume"))
	case len(cl.Stranded()) > 0:
		return Statement(Bad, "%s", strandedGroupSteps(cl)[0].Summary)
	case active.SilentFor != "":
		return StatementAbout(cl.Name, Warn, "may be down: %s has not answered for %s", cl.SitePhrase(cl.ActiveBackendID), active.SilentFor)
	case standbys > 0 && serving+standbys == all:
		return StatementAbout(cl.Name, Good, "is active at %s, with %s", site, explain.Count(standbys, "standby member"))
	case serving < all:
		return StatementAbout(cl.Name, Warn, "is active at %s, with %d of %s", site, serving+standbys, explain.Count(all, "member"))
	}
	return StatementAbout(cl.Name, Good, "is active at %s", site)
}

// siteDown is the headline for clusters that have lost the same active site. The subject says what must fail
// over, and is empty if the screen shows nothing else.
func siteDown(subject string, down ...client.Cluster) Sentence {
	first := down[0]
	fact := Capitalize(first.SitePhrase(first.ActiveBackendID)) + " is down"
	ready := filter(down, func(cl client.Cluster) bool {
		_, ok := Target(cl)
		return ok
	})
	hasOpenRun := func(cl client.Cluster) bool { return cl.Run != nil && !cl.Run.Finished() }
	switch target := CommonTarget(ready); {
	case slices.ContainsFunc(down, hasOpenRun): // such as the fence of a policy, which fails over by itself
		return Statement(Bad, "%s", fact)
	case len(ready) == 0:
		return Statement(Bad, "%s, and %s", fact, join(" for ", "no other site can take over", subject))
	case len(ready) < len(down):
		return Statement(Bad, "%s. Only %d of its %d clusters can fail over", fact, len(ready), len(down))
	case target == "":
		return Statement(Bad, "%s. Fail over %s", fact, subject)
	default:
		return Statement(Bad, "%s. %s to %s", fact, join(" ", "Fail over", subject), client.Naming{}.SiteName(target))
	}
}

// ServingMembers returns the members that work at the active site.
func ServingMembers(cl client.Cluster) []client.ClusterMember {
	return filter(cl.Members, func(m client.ClusterMember) bool { return m.State == client.StateCurrent })
}

func standbyMembers(cl client.Cluster) []client.ClusterMember {
	return filter(cl.Members, func(m client.ClusterMember) bool { return m.State == client.StateStandby })
}

// awaitsTakeOver reports whether a cluster is down only until a standby replaces a lost member.
func awaitsTakeOver(cl client.Cluster) bool {
	standbys := standbyMembers(cl)
	down := filter(cl.Members, func(m client.ClusterMember) bool { return m.State == client.StateDown })
	return len(standbys) > 0 && len(standbys)+len(down) == len(cl.Members)
}

// startingMember returns a live member whose driver has not reported yet, as just after a takeover, or "".
func startingMember(cl client.Cluster) string {
	m, _ := find(cl.Members, func(m client.ClusterMember) bool {
		return m.State == client.StateBehind && m.Reported.ActiveBackendID == ""
	})
	return m.Host
}

func whyDown(cl client.Cluster) Finding {
	down := downPhrase(cl)
	down.Summary = cl.Name + " " + down.Summary
	return down
}

// downPhrase is [whyDown] without the name of the cluster.
func downPhrase(cl client.Cluster) Finding {
	down := Finding{Code: "cluster_down", Level: Bad, Summary: "is down"}
	starting := startingMember(cl)
	switch {
	case IsActiveSiteLost(cl):
		down.Code = "site_lost"
		down.Detail = cl.SitePhrase(cl.ActiveBackendID) + " is lost"
	case awaitsTakeOver(cl):
		down.Summary += " until a standby member has taken over"
	case starting != "":
		down.Summary += " until " + starting + " has started its driver"
	default:
		down.Detail = fmt.Sprintf("none of its %s works at %s", explain.Count(len(cl.Members), "member"), cl.SiteName(cl.ActiveBackendID))
	}
	return down
}

// Member says the state of a member in words.
func Member(m client.ClusterMember) Sentence {
	switch m.State {
	case client.StateCurrent:
		return say(Good, "works")
	case client.StateStandby:
		return say(Good, "standby")
	case client.StateBehind:
		return say(Busy, "has not switched yet")
	case client.StateDown:
		return say(Warn, "down")
	case client.StateUnknown:
		return say(Unknown, "unknown without a leader")
	}
	return Sentence{Level: Bad, Text: m.State}
}

// Fault is an error that one or more members report.
type Fault struct {
	Text string // which members cannot work, in a sentence
	Raw  string // the error in the driver's or the node's own words
}

// Faults returns each error of a cluster's members once. After the loss of a site, all members
// report the same.
func Faults(cl client.Cluster) (faults []Fault) {
	hosts := map[string][]string{} // by error
	for _, m := range cl.Members {
		hasLeader := m.Up != nil
		isQuotedByStep := hasLeader && m.Error == cl.Error
		if m.Error == "" || isQuotedByStep {
			continue
		}
		if hosts[m.Error] == nil {
			faults = append(faults, Fault{Raw: m.Error})
		}
		hosts[m.Error] = append(hosts[m.Error], m.Host)
	}

	verb := "work at"
	if IsActiveSiteLost(cl) {
		verb = "reach"
	}
	for i, f := range faults {
		subject := strings.Join(hosts[f.Raw], ", ") + " cannot"
		if n := len(hosts[f.Raw]); n > 1 && n == len(cl.Members) {
			subject = fmt.Sprintf("None of the %d members can", n)
		}
		faults[i].Text = fmt.Sprintf("%s %s %s.", subject, verb, cl.SitePhrase(cl.ActiveBackendID))
	}
	return faults
}
