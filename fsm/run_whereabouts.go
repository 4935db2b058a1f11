package fsm

import (
	"slices"
	"strings"
)

// PreviousSite returns the site that a cluster used before the present one, or "" if the history does not tell.
func (s *State) PreviousSite(cluster string) string {
	cl, _ := s.Cluster(cluster)
	if f, ok := s.switchOf(cluster, cl.SiteEpoch); ok && f.From != cl.ActiveBackendID {
		return f.From
	}
	return ""
}

// Homes returns, by server, the compute hosts from which runs took servers when some clusters last
// left their primary site. It knows only the runs that the history keeps.
func (s *State) Homes(clusters []string) map[string]string {
	homes, left := map[string]string{}, map[string]string{} // left: by cluster, that failover
	for r := range s.Runs(0) {
		if r.From != DefaultBackendID || r.Target == r.From || r.Failover == "" || !slices.Contains(clusters, r.Cluster) {
			continue
		}
		if id, ok := left[r.Cluster]; ok && id != r.Failover {
			continue
		}
		left[r.Cluster] = r.Failover
		for _, v := range r.Servers {
			if v.Sent != "" && v.Host != "" {
				homes[v.ID] = v.Host
			}
		}
	}
	return homes
}

// ShownZone returns the zone in which Cinder's API shows a volume. While a run evacuates its server
// to another zone, that is still the old one: with cross_az_attach = false, Nova compares it with the
// zone of the lost host, and would refuse the volume.
func (s *State) ShownZone(v *Volume) string {
	for r := range values(s.liveRuns) {
		if !r.Options.Servers {
			continue
		}
		for _, a := range s.Attachments(v.ID) {
			if server, _ := r.Server(strings.ToLower(a.Instance)); server.LostZone != "" && !server.State.Terminal() {
				return server.LostZone
			}
		}
	}
	return s.ZoneOf(v)
}
