package departure

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
)

// Situations returns the situation of each cluster by name.
func Situations(clusters []client.Cluster) map[string]string {
	all := map[string]string{}
	for _, cl := range clusters {
		all[cl.Name] = cl.Situation
	}
	return all
}

// Consent ties the moves to the situations that their user has seen, so that the nodes refuse what is outdated.
// The nodes judge each cluster alone, which could move half a site. So Consent first judges all of them
// as they are now, and returns an error for which [client.Outdated] holds if one has changed.
func (moves Moves) Consent(shown map[string]string, now []client.Cluster) error {
	current := map[string]client.Cluster{}
	for _, cl := range now {
		current[cl.Name] = cl
	}

	for i, m := range moves {
		seen := shown[m.Cluster]
		cl := current[m.Cluster]
		if !m.Due() || cl.Situation == "" {
			continue
		}
		route := advice.Route{From: m.From, To: m.To, Mode: m.Mode}
		if m.serversOnly {
			route = advice.Route{}
		}
		why := advice.WhyUnseen(cl)
		if seen != "" {
			why = advice.WhyOutdated(seen, cl.Situation, route)
		}
		if why != "" {
			return advice.Outdated(m.Subject() + ": " + why)
		}

		m.sawWorkingSite = m.Group != "" && advice.ShowsWorking(seen, m.From)

		// The failover of a cluster's first group changes the situation of its other groups.
		if moves.predecessor(i) == nil {
			m.situation = seen
		}
	}
	return nil
}

// Shown returns the situations in which the moves were planned.
func (moves Moves) Shown() map[string]string { return Situations(moves.clusters()) }
