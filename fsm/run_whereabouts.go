package fsm

import (
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// PreviousSite returns the site that a cluster used before the present one, or "" if the history does not tell.
func (s *State) PreviousSite(cluster string) string {
	cl, _ := s.Cluster(cluster)
	if f, ok := s.switchOf(cluster, cl.SiteEpoch); ok && f.From != cl.ActiveBackendID {
		return f.From
	}
	return ""
}

// Homes returns, by server, the compute hosts from which runs have taken servers since a cluster last
// left its primary site. It knows only what the history keeps.
func (s *State) Homes(cluster string) map[string]string {
	homes := map[string]string{}
	left, ok := s.departure(cluster, DefaultBackendID)
	if !ok {
		return homes
	}

	// The newest run comes first. So the oldest run that has touched a server decides its home.
	for r := range s.Runs(0) {
		beforeDeparture := r.Failover != left.ID && r.Index < left.ClaimIndex
		if r.Cluster != cluster || r.Target != left.Target || beforeDeparture {
			continue
		}
		for _, v := range r.Servers {
			if v.Sent != "" && v.Host != "" {
				homes[v.ID] = v.Host
			}
		}
	}
	return homes
}

// departure returns the last failover that took a whole cluster from a site.
func (s *State) departure(cluster, site string) (Failover, bool) {
	for f := range s.Failovers(0) {
		if f.Cluster == cluster && f.Group == "" && f.From == site && f.Target != f.From && f.SwitchedAt != 0 {
			return f, true
		}
	}
	return Failover{}, false
}

// ShownZone returns the zone in which Cinder's API shows a volume. While a run evacuates its server
// to another zone, that is still the old one: with cross_az_attach = false, Nova compares it with the
// zone of the lost host, and would refuse the volume.
func (s *State) ShownZone(v *Volume) string {
	for r := range tree.Values(s.liveRuns) {
		if !r.Options.Servers {
			continue
		}
		for _, a := range s.Attachments(v.ID) {
			server, _ := r.Server(strings.ToLower(a.Instance))
			if server.LostZone != "" && !server.State.Terminal() {
				return server.LostZone
			}
		}
	}
	return s.ZoneOf(v)
}

// HasRunsSinceLeaving reports whether the history still has all runs of a cluster since it last left a site.
func (s *State) HasRunsSinceLeaving(cluster, site string) bool {
	left, ok := s.departure(cluster, site)
	if !ok {
		return true
	}
	later := 0
	for r := range s.Runs(0) {
		if r.Cluster == cluster && r.Drill == nil && r.RequestedIn > left.RequestedIn {
			later++
		}
	}
	return later < maxRuns // the failover's own run needs a place too
}
