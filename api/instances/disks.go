package instances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// This file has what the recovery shares with the code that replicates Nova's own disks.

// ActionRecord is an entry of the list that Nova keeps of all requests for a server.
type ActionRecord struct {
	Name    string // as in "rebuild"
	Request string // its id
}

// ActionLister is a [Compute] that can tell what has been requested for a server. Nova sets the server's
// task before it records the request, and changes nothing else before that.
type ActionLister interface {
	// Actions returns the requests for a server, the newest first. It returns none for a server that Nova does not know.
	Actions(ctx context.Context, server string) ([]ActionRecord, error)
}

// DiskGeneration identifies the disks that Nova expects a server to have. Nova itself uses any image with the right name.
type DiskGeneration struct {
	ID       string // the last request that may have replaced, added, resized or rolled back a disk; never empty
	Rollback string // the last request that has rolled the root disk back, or empty
}

// ReadDiskGeneration asks Nova for the generation of a server's disks. It describes the disks only if the
// server has no task afterwards.
func ReadDiskGeneration(ctx context.Context, nova Compute, server string) (DiskGeneration, error) {
	lister, ok := nova.(ActionLister)
	if !ok {
		return DiskGeneration{}, fmt.Errorf("list the actions of an instance: %w", errors.ErrUnsupported)
	}
	actions, err := lister.Actions(ctx, server)
	if err != nil {
		return DiskGeneration{}, fmt.Errorf("list the actions of instance %s: %w", server, err)
	}

	const revert = "revertResize"
	changesDisks := []string{"create", "rebuild", "unshelve", "resize", revert} //mutant:rebuild-keeps-the-generation
	generation := DiskGeneration{ID: "none"}
	for _, action := range slices.Backward(actions) {
		if slices.Contains(changesDisks, action.Name) {
			generation.ID = action.Request
		}
		if action.Name == revert {
			generation.Rollback = action.Request
		}
	}
	return generation, nil
}

// IsIdle reports whether Nova has set up the server's disks on a host, and is not changing them.
func (s *Server) IsIdle() bool {
	settled := []string{Active, Stopped, Paused, Suspended, Resized, Rescued, Shelved}
	return s.Task == "" && s.Host != "" && slices.Contains(settled, s.State)
}

// SitesOfHosts returns the site of each compute host that is at exactly one site of a cluster.
func (v *Survey) SitesOfHosts(state *fsm.State, cluster string) map[string]string {
	sites := map[string]string{}
	if v.cloud == nil {
		return sites
	}
	p := planner{Survey: v, state: state, hostsAt: map[site]hostSet{}}
	seen := hostSet{}
	for _, id := range state.BackendIDs(cluster) {
		p.locateSite(site{cluster, id})
		for host := range p.hostsAt[site{cluster, id}] {
			sites[host] = id
			if seen[host] {
				delete(sites, host)
			}
			seen[host] = true
		}
	}
	return sites
}

// FormerPrimary returns the site that a cluster has left, or "". After an adoption the history does not tell, but
// a cluster with two sites can only have left the other one. At its primary site it may never have switched. The
// other site then counts only if the cluster replicates Nova's disks, because no host there can use them.
func FormerPrimary(state *fsm.State, cluster string) string {
	cl, _ := state.Cluster(cluster)
	others := slices.DeleteFunc(state.BackendIDs(cluster), func(id string) bool { return id == cl.ActiveBackendID })
	hasLeftPrimary := cl.ActiveBackendID != fsm.DefaultBackendID
	if len(others) == 1 && (hasLeftPrimary || cl.Disks != nil) { //mutant:adoption-forgets-the-former-primary
		return others[0]
	}
	return state.PreviousSite(cluster)
}

// FormerPrimaryFollows reports whether the site that a cluster has left receives the changes of the disks that
// have switched. After a planned failover it does, even while other images there wait for a reprotect.
func FormerPrimaryFollows(state *fsm.State, cluster string) bool {
	if state.IsReprotected(cluster) {
		return true
	}
	cl, _ := state.Cluster(cluster)
	for f := range state.Failovers(0) {
		if f.Cluster == cluster && f.Epoch == cl.SiteEpoch && f.SwitchedAt != 0 {
			return f.Mode == fsm.Planned
		}
	}
	return false
}

// DiskConsent says with which disks a server may start at another site.
type DiskConsent uint8

// The values of DiskConsent. The server's metadata choose one.
const (
	NeedsCurrentDisks    DiskConsent = iota
	AcceptsOutdatedDisks             // a complete set from before a rebuild or a resize will do
	AcceptsBlankDisks                // without a complete and current set, Nova may create new disks
)

// DiskMove is an action of the mover that takes a server to the site that a cluster has switched to.
type DiskMove struct {
	Cluster, Server string
	Action          Action // Evacuate, Migrate, Unshelve or Confirm
	Consent         DiskConsent
}

// DiskGate checks the storage before each [DiskMove]. Nova would create a blank disk where one is missing,
// and start a guest on a disk that is outdated or read-only.
type DiskGate interface {
	// PrepareDisks returns nil if the action may be sent now. It returns a [*DiskError] if the server is blocked.
	// After any other error, such as [ErrChangesInTransit], the mover asks again.
	PrepareDisks(ctx context.Context, move DiskMove) error
}

// ErrChangesInTransit delays the confirmation of a migration. That is normal, for about a minute.
var ErrChangesInTransit = errors.New("the migration is confirmed once the former primary has received the last changes " +
	"of the instance's disks: to see why that takes long, type `lockstep status`")

// ListDisks names disks of a server, as in "disks ID_disk, _disk.swap". Only the first name has the server's ID.
func ListDisks(server string, names []string) string {
	if len(names) == 1 {
		return "disk " + names[0]
	}
	return "disks " + strings.ReplaceAll(strings.Join(names, ", "), ", "+server, ", ")
}

// DiskError says why the active site's disks of a server must not be used.
type DiskError struct {
	Cause string

	// Outdated says that the site has a complete set of writable disks, but not the current one.
	Outdated bool
	// Remedy replaces the usual advice, if it is not empty.
	Remedy string
}

// Error returns the cause.
func (e *DiskError) Error() string { return e.Cause }
