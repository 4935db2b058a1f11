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
)

// Upkeep returns the steps for expiring certificates, missing state backups, access policies that differ
// between nodes, and problems with Keystone. Without a quorum, it returns only what may be the cause.
func Upkeep(peers []client.Peer) []Step {
	steps := slices.Concat(lostEntries(peers), Certificates(peers), Backups(peers), Policies(peers), Access(peers))
	if !votesOf(peers).Quorum() {
		return slices.DeleteFunc(steps, func(s Step) bool { return s.Level != Bad })
	}
	return steps
}

// lostEntries returns a step for each node that has dropped committed entries.
func lostEntries(peers []client.Peer) (steps []Step) {
	for _, p := range peers {
		if p.Upkeep != nil && p.Upkeep.LostEntries != "" {
			steps = append(steps, Step{
				Code: "entries_lost", Level: Bad,
				Summary: "acknowledged changes are lost",
				Detail:  p.ID + " had committed entries that the leader lacks",
				Action:  "recover them from " + p.Upkeep.LostEntries + " on that node: see docs/runbooks.md#committed-entries-are-lost",
			})
		}
	}
	return steps
}

// Certificates returns a step for each kind of certificate that expires soon at some nodes.
func Certificates(peers []client.Peer) (steps []Step) {
	renew := Task{Kind: taskRenewTLS}
	const folder = "where DIR is the folder that 'lockstep init' wrote"
	kinds := []struct {
		use, name string
		remedy    Step
	}{
		{"ca", "the CA certificate", Step{
			Action: "renew it in the folder of 'lockstep init', then install its tls/ca.pem at all nodes and users",
			Task:   renew,
		}},
		{"node", "the certificate", Step{Task: renew, Note: folder}},
		{"api", "the API's certificate", Step{Action: "replace the file that api.cert names, which needs no restart"}},
	}

	for _, kind := range kinds {
		nodes, first := firstToExpire(peers, kind.use)
		if nodes == nil {
			continue
		}

		s := kind.remedy
		s.Code = "certificate_expires"
		s.Level = Warn
		s.Summary = fmt.Sprintf("%s %s, at %s", kind.name, describeExpiry(first), strings.Join(nodes, ", "))
		if first.DaysLeft < certificateAlarm {
			s.Level = Bad
		}
		steps = append(steps, s)
	}
	return steps
}

// firstToExpire returns the first certificate of a kind to expire within [CertificateNotice], and the nodes at
// which one expires on that day.
func firstToExpire(peers []client.Peer, use string) (nodes []string, first client.Certificate) {
	for _, p := range peers {
		if p.Upkeep == nil {
			continue
		}
		for _, c := range p.Upkeep.Certificates {
			switch {
			case c.Use != use || c.DaysLeft >= CertificateNotice:
			case nodes == nil || c.DaysLeft < first.DaysLeft:
				nodes = []string{p.ID}
				first = c
			case c.DaysLeft == first.DaysLeft:
				nodes = append(nodes, p.ID)
			}
		}
	}
	return nodes, first
}

func hasExpiredCertificate(peers []client.Peer) bool {
	isExpired := func(c client.Certificate) bool { return c.DaysLeft < 0 }
	return slices.ContainsFunc(peers, func(p client.Peer) bool {
		return p.Upkeep != nil && slices.ContainsFunc(p.Upkeep.Certificates, isExpired)
	})
}

func describeExpiry(c client.Certificate) string {
	at := c.Until.UTC()
	switch {
	case c.DaysLeft < 0:
		return "expired on " + at.Format(time.DateTime+"Z")
	case c.DaysLeft == 0:
		return "expires on " + at.Format(time.DateTime+"Z")
	default:
		return "expires in " + explain.Count(c.DaysLeft, "day") + ", on " + at.Format(time.DateOnly)
	}
}

// Backups returns the steps for state backups that fail, are stale, or are not set up.
// One live node that saves them is enough.
func Backups(peers []client.Peer) (steps []Step) {
	var anyUnknown, anyDisabled, anyEnabled bool
	for _, p := range peers {
		switch {
		case !p.Alive:
		case p.Upkeep == nil:
			anyUnknown = true
		case p.Upkeep.Backups.Directory == "":
			anyDisabled = true
		default:
			anyEnabled = true
			if why := p.Upkeep.Backups.Error; why != "" {
				steps = append(steps, Step{Level: Warn, Code: "state_backup_fails", Summary: p.ID + " saves no state backups", Detail: why})
			}
		}
	}

	if anyDisabled && !anyEnabled && !anyUnknown {
		steps = append(steps, Step{
			Code: "no_state_backups", Level: Warn,
			Summary: "no running node saves state backups",
			Action: "add 'state_backups: {directory: /var/lib/lockstep-backups}' to each node's configuration, " +
				"and restart the agents one by one",
		})
	}
	return steps
}
