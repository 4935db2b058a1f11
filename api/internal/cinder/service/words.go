package service

import (
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// works reports whether a service counts as up for Cinder. In Cinder a service without a
// working driver sends no heartbeats.
func works(svc *fsm.Service, p web.Presence) bool { return p.Up && svc.Error == "" }

// clustersNamed returns the cluster with a name. A name without @backend matches the
// clusters of all backends.
func clustersNamed(state *fsm.State, name string) []fsm.Cluster {
	var all []fsm.Cluster
	for cl := range state.Clusters() {
		if !cl.Single && web.MatchesHost(cl.Name, name) {
			all = append(all, cl)
		}
	}
	return all
}

// failedBack reports whether a cluster has returned to its primary site. Cinder then
// shows empty strings where it showed null before the first failover.
func failedBack(cl *fsm.Cluster) bool {
	return cl.Epoch > 1 && cl.ActiveBackendID == fsm.DefaultBackendID
}

// activeBackend returns the active site in Cinder's format.
func activeBackend(cl *fsm.Cluster) any {
	switch {
	case cl.ActiveBackendID != fsm.DefaultBackendID:
		return cl.ActiveBackendID
	case failedBack(cl):
		return ""
	}
	return nil
}

// disabledReason returns the reason for disabling a service or cluster in Cinder's
// format.
func disabledReason(cl *fsm.Cluster, reason string) any {
	if reason == "" && failedBack(cl) {
		return ""
	}
	return kit.OrNull(reason)
}

func statusWord(disabled bool) string { //nolint:revive // it is the word for the flag
	if disabled {
		return "disabled"
	}
	return "enabled"
}

func stateWord(up bool) string { //nolint:revive // it is the word for the flag
	if up {
		return "up"
	}
	return "down"
}
