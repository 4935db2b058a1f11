package api

import (
	"context"
	"slices"

	v1 "github.com/lockstep-storage/lockstep/api/internal/v1"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxReasonChars is how much of a reason fits into a log entry.
const maxReasonChars = 255

// ReadinessChanges returns the commands with which a member reports each measured target whose readiness
// differs from the state. Committing one makes an event for webhooks. Like [preflight.Try], it needs a
// private copy of the state.
func ReadinessChanges(private *fsm.State, member *fsm.Service, e preflight.Evidence) []fsm.ReportTarget {
	cl, _ := private.Cluster(member.ClusterName())
	var changes []fsm.ReportTarget
	for _, site := range preflight.Survey(private, private, &cl, e) {
		// A member that has just started knows nothing new, and some drivers never measure.
		i := slices.IndexFunc(e.Measured, func(m preflight.Measurement) bool { return m.BackendID == site.ID })
		if i < 0 || site.ID == cl.ActiveBackendID {
			continue
		}

		problem := site.NotReady()
		ready := problem.Err == nil
		if ready == cl.Ready(site.ID) {
			continue
		}

		reason := []rune(explain.Unready(problem.Err, e.Measured[i])) // this also replaces invalid bytes
		changes = append(changes, fsm.ReportTarget{
			Host:      member.Host,
			BackendID: site.ID,
			Ready:     ready,
			Reason:    string(reason[:min(len(reason), maxReasonChars)]),
		})
	}
	return changes
}

// knownNodes returns the nodes as this node sees them, without asking another node.
func (s *Server) knownNodes(ctx context.Context) []preflight.Node {
	peers, _ := s.node.Peers(ctx) // only a node that is stopping knows none
	return v1.Nodes(peers)
}
