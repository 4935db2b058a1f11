package fsm

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// DeleteService forgets a service. The state rejects it during a failover of the
// service's cluster, and while anything depends on the service. For a lost node, see
// [DeleteService.Lost]. Only the leader knows whether the service's lease has expired. It
// proposes the command after that, with the term in which it looked.
//
// The removal of the last member also removes the cluster, unless the cluster has volumes
// or groups, or has ever switched. In that case, it keeps its site and its epoch for
// future members (G2).
type DeleteService struct {
	Host string `cbor:"1,keyasint"`
	Term uint64 `cbor:"2,keyasint"`

	// Registered is the [Service.Registered] of the service to remove. A late removal
	// therefore spares a service that has been registered again.
	Registered uint64 `cbor:"3,keyasint,omitempty"`

	// Lost says that the service's node is removed for good. Operations that no other
	// member can take over end with an error. The volumes of the last member stay.
	Lost bool `cbor:"4,keyasint,omitempty"`
}

func (c DeleteService) apply(s *State, m Meta) error {
	svc, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	if c.Term != m.Term {
		return overtaken()
	}
	cluster := svc.ClusterName()
	if f, ok := s.unfinished(cluster); ok {
		return failingOver(f)
	}
	if err := c.checkUnused(s, svc); err != nil {
		return err
	}

	s.abandon(c.Host, m)
	s.dropLocks(c.Host)
	s.services.Delete(c.Host)
	s.members.Delete(tree.ChildKey(cluster, c.Host))

	// Forget a cluster that leaves nothing for future members.
	cl, ok := s.clusters.Get(cluster)
	neverSwitched := ok && cl.Epoch == 1 && !cl.Held
	hasMembers := s.memberOr(cluster, "") != ""
	if neverSwitched && !hasMembers && s.refuseIfHasData(cluster) == nil {
		s.forgetCluster(cluster)
	}
	return nil
}

// checkUnused rejects the removal of a service on which something depends.
func (c DeleteService) checkUnused(s *State, svc *Service) *Refusal {
	isLastMember := !s.hasOther(svc.ClusterName(), c.Host)
	mayAbandonOperations := c.Lost && isLastMember
	switch {
	case s.owesAny(c.Host) && !mayAbandonOperations:
		return refuseField(ErrConflict, ServiceOwesOperations, "host", c.Host)
	case c.Lost:
		return nil
	case c.Registered != svc.Registered && svc.Registered != 0: //mutant:late-removal-of-a-service
		return refuseField(ErrConflict, ServiceRegisteredAgain, "host", c.Host)
	case svc.Stuck:
		return svc.StuckReason()
	case isLastMember && s.refuseIfHasData(svc.ClusterName()) != nil: //mutant:last-service-of-volumes-removed
		return refuseField(ErrConflict, ServiceIsLast, "host", c.Host).because(s.refuseIfHasData(svc.ClusterName()))
	}
	return nil
}

// RemoveCluster forgets a cluster, its site, its epoch, and the bindings of its sites to
// storage. The state rejects it while the cluster has a service, a volume, a group or an
// unfinished failover. Its last failovers stay in the history.
type RemoveCluster struct {
	Cluster string `cbor:"1,keyasint"`
}

func (c RemoveCluster) apply(s *State, m Meta) error {
	if _, ok := s.clusters.Get(c.Cluster); !ok {
		return clusterNotFound(c.Cluster)
	}
	if f, ok := s.unfinished(c.Cluster); ok {
		return failingOver(f)
	}
	if host := s.memberOr(c.Cluster, ""); host != "" { //mutant:cluster-removed-with-services
		svc, _ := s.services.Get(host)
		if err := s.removable(svc); err != nil {
			return err
		}
		return refuseField(ErrConflict, ClusterHasService, "cluster", c.Cluster, host, svc.Node)
	}
	if err := s.refuseIfHasData(c.Cluster); err != nil { //mutant:cluster-removed-with-volumes
		return err
	}
	s.forgetCluster(c.Cluster)
	s.voidChecks(m) // it would come back without its imported site
	return nil
}

// refuseIfHasData rejects the removal of a cluster that has volumes or groups.
func (s *State) refuseIfHasData(cluster string) *Refusal {
	if volumes := s.VolumesIn(cluster); volumes > 0 {
		return refuseField(ErrConflict, ClusterHasVolumes, "cluster", cluster, volumes)
	}
	if s.hasGroups(cluster) {
		return refuseField(ErrConflict, ClusterHasGroups, "cluster", cluster)
	}
	return nil
}

// forgetCluster forgets a cluster that nothing depends on.
func (s *State) forgetCluster(cluster string) {
	s.clusters.Delete(cluster)
	s.unbindAll(cluster)
	s.forgetOldSites(cluster)
	s.forgetInitiators(cluster)
	s.forgetRuns(cluster)
	s.clusterVerifications.Delete(cluster)
	s.forgetPoints(cluster)
	s.leavePolicy(cluster)
}

// ForgetSite removes the binding of a site whose storage was replaced, so that the next report binds the site
// again. A former primary then needs no demotion or resync any more, see [OldSite]. But a member that finds
// storage there again demotes it, because that storage does not replicate from the active site. The state rejects
// the command for the active site while a member works on it, and for a former primary that accepts writes.
type ForgetSite struct {
	Cluster   string `cbor:"1,keyasint"`
	BackendID string `cbor:"2,keyasint"`
}

func (c ForgetSite) apply(s *State, m Meta) error {
	cl, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return clusterNotFound(c.Cluster)
	}

	key := tree.ChildKey(c.Cluster, c.BackendID)
	site, isBound := s.sites.Get(key)
	old, isOldSite := s.oldSites.Get(key)
	if !isBound && !isOldSite {
		var bound []string
		for site := range s.Sites(c.Cluster) {
			bound = append(bound, site.BackendID)
		}
		return refuseField(ErrNotFound, SiteNotBound, "backend_id", c.BackendID, c.Cluster).allowing(bound...)
	}

	if f, ok := s.unfinished(c.Cluster); ok {
		return failingOver(f)
	}
	if isOldSite && old.State == OldSiteOpen { //mutant:open-site-forgotten
		return old.unprotectedReason() // its storage is still there, and nothing else would close it
	}
	if isBound && c.BackendID == cl.ActiveBackendID {
		if err := s.refuseSiteInUse(site); err != nil {
			return err
		}
	}

	s.unbind(key)
	s.forgetIntactCopies(c.Cluster, c.BackendID)
	s.surveyOnReturn(cl, c.BackendID, m)
	if isOldSite {
		forgotten := &OldSite{Cluster: c.Cluster, BackendID: old.BackendID, State: OldSiteForgotten, LeftAt: old.LeftAt}
		s.putOldSite(forgotten, m)
	}
	return nil
}

// refuseSiteInUse returns a refusal if members work on the storage of an active site.
func (s *State) refuseSiteInUse(site *Site) error {
	var users []string
	for svc := range s.Members(site.Cluster) {
		if svc.found(site.BackendID) == site.Identity {
			users = append(users, svc.Host)
		}
	}
	if len(users) == 0 {
		return nil
	}
	if err := s.refuseAhead(site.Cluster); err != nil {
		return err // no failover is possible before an operator adopts the storage
	}
	slices.Sort(users)
	return refuseField(ErrConflict, SiteInUse, "backend_id", site.BackendID, site.Cluster, strings.Join(users, ", "))
}
