package fsm

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// A backend ID names storage within one cluster, and every cluster calls its primary "default". A backup store
// names its site in its own configuration. Only [State.LocationOf] relates the two.

// Location is the place of some storage.
type Location struct {
	BackendID string
	Name      string   // of a primary site, if it has one
	aliases   []string // further names that may mean the same place
}

// LocationOf returns the place of a cluster's storage with a backend ID.
func (s *State) LocationOf(cluster, backendID string) Location {
	at := Location{BackendID: backendID}
	if !s.has(locatesStorage) { //mutant:location-is-the-backend-id
		return at
	}
	if backendID != DefaultBackendID {
		for other := range tree.Values(s.clusters) {
			if strings.EqualFold(other.PrimaryName, backendID) {
				at.aliases = []string{DefaultBackendID}
			}
		}
		return at
	}

	at.Name = s.PrimaryName(cluster)
	if at.Name != "" {
		return at
	}

	// A primary site without a name may be wherever the deployment has other storage, except at the cluster's own targets.
	at.aliases = []string{s.physicalPrimary(cluster)}
	for other := range tree.Values(s.clusters) {
		if other.Name != cluster {
			at.aliases = append(append(at.aliases, other.PrimaryName), s.Targets(other.Name)...)
		}
	}
	targets := s.Targets(cluster)
	at.aliases = slices.DeleteFunc(at.aliases, func(site string) bool { return slices.Contains(targets, site) })
	return at
}

// VolumeLocation returns the place of a volume, as [State.Volume] returns it.
func (s *State) VolumeLocation(v *Volume) Location { return s.LocationOf(v.ClusterName(), v.Site) }

// isCalled reports whether a site's name certainly means the location.
func (l Location) isCalled(site string) bool {
	return site == l.BackendID || (l.Name != "" && strings.EqualFold(site, l.Name))
}

// MayBe reports whether the loss of the location may take a site with it.
func (l Location) MayBe(site string) bool {
	return l.isCalled(site) || (site != "" && slices.Contains(l.aliases, site))
}
