package fsm

import (
	"regexp"
	"slices"
	"strings"
)

// NamePrimary gives the primary site of a cluster a name for people. Records, drivers and hooks keep
// [DefaultBackendID], so the name can change at any time. An empty name, or that ID, removes the name.
type NamePrimary struct {
	Cluster string `cbor:"1,keyasint,omitempty"`
	Name    string `cbor:"2,keyasint,omitempty"`
}

// validSiteName matches names that need no quotes in a shell, because advised commands contain them.
var validSiteName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

func (c NamePrimary) apply(s *State, m Meta) error {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	next := new(*cl)
	differsInCase := func(site string) bool { return strings.EqualFold(site, c.Name) }
	switch {
	case c.Name == "" || c.Name == DefaultBackendID:
		next.PrimaryName = ""
	case !validSiteName.MatchString(c.Name):
		return refuseField(ErrInvalid, SiteNameInvalid, "name", c.Name)
	case s.isSecondarySite(cl, c.Name), s.has(locatesStorage) && slices.ContainsFunc(s.BackendIDs(cl.Name), differsInCase):
		return refuseField(ErrConflict, SiteNameTaken, "name", c.Name, cl.Name)
	default:
		next.PrimaryName = c.Name
	}
	s.putCluster(next, m)
	return nil
}

// PrimaryName returns the name of a cluster's primary site, or "". A target that was configured later
// may have the same name. The target then wins, so that a name never stands for two sites of a cluster.
func (s *State) PrimaryName(cluster string) string {
	cl, ok := s.clusters.Get(cluster)
	if !ok || cl.PrimaryName == "" || s.isSecondarySite(cl, cl.PrimaryName) {
		return ""
	}
	return cl.PrimaryName
}

// isSecondarySite also counts a site that no member is configured with any more, but that may hold data.
func (s *State) isSecondarySite(cl *Cluster, backendID string) bool {
	_, bound := s.Site(cl.Name, backendID)
	return bound || backendID == cl.ActiveBackendID || slices.Contains(s.Targets(cl.Name), backendID)
}
