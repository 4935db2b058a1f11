package advice

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

const (
	// CertificateNotice is how many days before its end a certificate is worth a warning.
	CertificateNotice = 30

	certificateAlarm = 3 // days, as for the critical alert
	tellsUpkeep      = 4 // the log format of the first release that reports its upkeep
)

// Upkeep returns the steps for certificates that end, for backups of the state that are missing,
// and for policies that differ. Without a quorum, it returns only what may be the cause.
func Upkeep(peers []client.Peer) []Step {
	steps := slices.Concat(Certificates(peers), Backups(peers), Policies(peers))
	if !votesOf(peers).Quorum() {
		return slices.DeleteFunc(steps, func(s Step) bool { return s.Level != Bad })
	}
	return steps
}

// Certificates returns a step for each kind of certificate that ends soon at some nodes.
func Certificates(peers []client.Peer) (steps []Step) {
	const renew, folder = "lockstep tls renew DIR", "where DIR is the folder that 'lockstep init' wrote"
	for _, kind := range []struct {
		use, name string
		remedy    Step
	}{
		{"ca", "the CA certificate", Step{Action: "renew it in the folder of 'lockstep init', then install its tls/ca.pem at all nodes and users", Command: renew}},
		{"node", "the certificate", Step{Command: renew, Note: folder}},
		{"api", "the API's certificate", Step{Action: "replace the file that api.cert names, which needs no restart"}},
	} {
		nodes, first := endingSoon(peers, kind.use)
		if nodes == nil {
			continue
		}
		s := kind.remedy
		s.Level, s.Problem = Warn, fmt.Sprintf("%s %s, at %s", kind.name, certificateEnd(first), strings.Join(nodes, ", "))
		if first.DaysLeft < certificateAlarm {
			s.Level = Bad
		}
		steps = append(steps, s)
	}
	return steps
}

// endingSoon returns the first certificate of a kind to end within the notice, and the nodes
// at which one ends on that day.
func endingSoon(peers []client.Peer, use string) (nodes []string, first client.Certificate) {
	for _, p := range peers {
		if p.Upkeep == nil {
			continue
		}
		for _, c := range p.Upkeep.Certificates {
			switch {
			case c.Use != use || c.DaysLeft >= CertificateNotice:
			case nodes == nil || c.DaysLeft < first.DaysLeft:
				nodes, first = []string{p.ID}, c
			case c.DaysLeft == first.DaysLeft:
				nodes = append(nodes, p.ID)
			}
		}
	}
	return nodes, first
}

func certificateEnded(peers []client.Peer) bool {
	return slices.ContainsFunc(peers, func(p client.Peer) bool {
		return p.Upkeep != nil && slices.ContainsFunc(p.Upkeep.Certificates, func(c client.Certificate) bool { return c.DaysLeft < 0 })
	})
}

func certificateEnd(c client.Certificate) string {
	switch at := c.Until.UTC(); {
	case c.DaysLeft < 0:
		return "expired on " + at.Format(time.DateTime+"Z")
	case c.DaysLeft == 0:
		return "expires on " + at.Format(time.DateTime+"Z")
	default:
		return "expires in " + explain.Count(c.DaysLeft, "day") + ", on " + at.Format(time.DateOnly)
	}
}

// Backups returns the steps for backups of the state that fail, are stale, or are not set up.
// One live node that saves them is enough.
func Backups(peers []client.Peer) (steps []Step) {
	var untold []string
	var older, without, with bool
	for _, p := range peers {
		switch {
		case !p.Alive:
		case p.Upkeep == nil:
			untold, older = append(untold, p.ID), older || p.Format > 0 && p.Format < tellsUpkeep
		case p.Upkeep.Backups.Directory == "":
			without = true
		default:
			with = true
			if why := p.Upkeep.Backups.Error; why != "" {
				steps = append(steps, Step{Level: Warn, Problem: p.ID + " saves no state backups: " + why})
			}
		}
	}
	switch {
	case older:
		steps = append(steps, Step{Level: Unknown, Problem: "backups and certificates of " + strings.Join(untold, ", ") + " are unknown until all nodes run 0.4.0 or later"})
	case without && !with && untold == nil:
		steps = append(steps, Step{
			Level: Warn, Problem: "no running node saves state backups",
			Action: "add 'snapshots: {directory: /var/lib/lockstep-backups}' to each node's configuration, and restart the agents one by one",
		})
	}
	return steps
}
