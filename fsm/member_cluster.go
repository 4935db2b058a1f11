package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// DefaultBackendID is the reserved backend id of the primary site.
const DefaultBackendID = "default"

// ReplicationStatus is the replication status of a cluster, a service or a volume, in
// Cinder's terms.
type ReplicationStatus string

// The replication statuses.
const (
	ReplicationEnabled       ReplicationStatus = "enabled"
	ReplicationFailingOver   ReplicationStatus = "failing-over"
	ReplicationFailedOver    ReplicationStatus = "failed-over"
	ReplicationFailoverError ReplicationStatus = "failover-error"
	ReplicationNotCapable    ReplicationStatus = "not-capable"
	ReplicationDisabled      ReplicationStatus = "disabled" // of a cluster without targets, and of a group that was not asked to replicate
	ReplicationError         ReplicationStatus = "error"    // of a member whose driver refuses the committed site
)

// The reasons for which Lockstep itself disables clusters and services. If an operator
// disabled one, it has another reason and stays disabled.
const (
	ReasonFailedOver    = "failed-over"
	ReasonFailoverError = "failover-error"
	ReasonFrozen        = "frozen"
	ReasonDriverError   = "driver-error" // of a member whose driver refuses the committed site
)

// ownReason reports whether Lockstep itself disables services for this reason.
func ownReason(reason string) bool {
	switch reason {
	case ReasonFailedOver, ReasonFailoverError, ReasonFrozen, ReasonDriverError:
		return true
	}
	return false
}

// firstEpoch is the epoch of a cluster before its first switch. Its claim is the log's
// origin.
const firstEpoch = 1

// Cluster is the set of services that serve one backend together. A service outside
// clusters has a cluster of its own, with Single set and the service's host as its name.
// It therefore fails over by the same rules.
type Cluster struct {
	Name              string            `cbor:"1,keyasint"`
	Single            bool              `cbor:"2,keyasint,omitempty"`
	Disabled          bool              `cbor:"3,keyasint,omitempty"`
	DisabledReason    string            `cbor:"4,keyasint,omitempty"`
	ReplicationStatus ReplicationStatus `cbor:"5,keyasint"`
	ActiveBackendID   string            `cbor:"6,keyasint"`           // never empty
	Epoch             uint64            `cbor:"7,keyasint"`           // 1 before the first switch
	Claim             uint64            `cbor:"8,keyasint,omitempty"` // log index of the claim, or adoption, that led to Epoch; before the first switch, the log's origin
	Frozen            bool              `cbor:"9,keyasint,omitempty"`
	FreezeOwner       string            `cbor:"10,keyasint,omitempty"` // member that must tell the driver of a freeze or thaw; the first member if this one has left
	Held              bool              `cbor:"11,keyasint,omitempty"` // gates closed: something may be promoted elsewhere
	Failover          string            `cbor:"12,keyasint,omitempty"` // the latest failover
	CreatedAt         Time              `cbor:"13,keyasint,omitempty"`
	UpdatedAt         Time              `cbor:"14,keyasint,omitempty"`
	SwitchedAt        Time              `cbor:"15,keyasint,omitempty"` // time of the last committed switch
	Index             uint64            `cbor:"16,keyasint,omitempty"` // of its last change
	SiteEpoch         uint64            `cbor:"17,keyasint,omitempty"` // epoch that led to the active site; older than Epoch after a reopening or a group's switch
	Claims            string            `cbor:"19,keyasint,omitempty"` // see noteClaim
	AdoptedBy         string            `cbor:"20,keyasint,omitempty"` // the last user who committed the site that the storage reports
	AdoptedAt         Time              `cbor:"21,keyasint,omitempty"`
	Unadopted         bool              `cbor:"22,keyasint,omitempty"`           // a backup from before the last switch was restored, see [State.Ahead]
	HeldGroup         string            `cbor:"18,keyasint,omitempty"`           // the only group that may be promoted elsewhere; empty if anything may be
	NotReady          string            `cbor:"23,keyasint,omitempty"`           // targets to which it could not fail over, one a line, see [ReportTarget]
	Uncertain         string            `cbor:"24,keyasint,omitempty" since:"3"` // while it is held: sites that may be promoted, one a line
	Survey            Survey            `cbor:"25,keyasint,omitzero" since:"3"`

	Promise  Promise `cbor:"26,keyasint,omitzero" json:",omitzero" since:"3"`
	Breaches string  `cbor:"27,keyasint,omitempty" json:",omitempty" since:"3"` // breach/site, one a line, see [ReportPromise]

	// Disks is nil until an operator has selected instances, or has chosen to select none.
	Disks *DiskSelection `cbor:"28,keyasint,omitempty" json:",omitempty" since:"6"`

	// SiteUnknown is set with Unadopted if the log is lost, and the storage does not record its active site.
	SiteUnknown bool `cbor:"40,keyasint,omitempty" json:",omitempty" since:"7"`

	// PrimaryName is what [NamePrimary] has set. Read it with [State.PrimaryName].
	PrimaryName string `cbor:"41,keyasint,omitempty" json:",omitempty" since:"7"`
}

type clusterTable struct {
	clusters tree.Map[string, *Cluster] // by name; a service outside clusters has a cluster of its own
}

func (t *clusterTable) copyFrom(s *State) { t.clusters = tree.Copy(s.clusters) }

func (t *clusterTable) sections(*State) []section {
	return []section{sectionOf(3, t.clusters, func(v *Cluster) { t.clusters.Set(v.Name, v) })}
}

// Cluster returns the cluster, or the service outside clusters, with the given name. If
// no member has a replication target, its replication is shown as disabled, as in Cinder.
func (s *State) Cluster(name string) (Cluster, bool) {
	cl, ok := deref(s.clusters.Get(name))
	return s.asShown(cl), ok
}

// Clusters yields all clusters by name, including those of single services.
func (s *State) Clusters() iter.Seq[Cluster] {
	return func(yield func(Cluster) bool) {
		for cl := range tree.Values(s.clusters) {
			if !yield(s.asShown(cl)) {
				return
			}
		}
	}
}

func (s *State) asShown(cl Cluster) Cluster {
	if cl.ReplicationStatus == ReplicationEnabled && !s.hasTargets(cl.Name) {
		cl.ReplicationStatus = ReplicationDisabled
	}
	return cl
}

func (s *State) hasTargets(cluster string) bool {
	for svc := range s.Members(cluster) {
		if len(svc.Targets) > 0 {
			return true
		}
	}
	return false
}

func (s *State) hasAnyTarget() bool {
	for svc := range tree.Values(s.services) {
		if len(svc.Targets) > 0 {
			return true
		}
	}
	return false
}

// BackendIDs returns the names of all sites of a cluster: the primary, and then its targets.
func (s *State) BackendIDs(cluster string) []string {
	return append([]string{DefaultBackendID}, s.Targets(cluster)...)
}

// Targets returns the replication targets of a cluster, sorted and without the primary.
// One member that is configured with a target is enough.
func (s *State) Targets(cluster string) []string {
	var all []string
	for svc := range s.Members(cluster) {
		all = append(all, svc.Targets...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// settledStatus returns the replication status of a cluster with no failover under way
// and no failed one.
func (c *Cluster) settledStatus() ReplicationStatus {
	return settled(c.ActiveBackendID)
}

func (s *State) putCluster(c *Cluster, m Meta) {
	c.UpdatedAt, c.Index = max(c.UpdatedAt, m.At), m.Index
	s.recordHeld(c, m)
	s.clusters.Set(c.Name, c)
}

func clusterNotFound(name string) error {
	return refuseField(ErrNotFound, ClusterNotFound, "cluster", name)
}

// SetClusterDisabled enables or disables a cluster at an operator's request. Enabling it
// also enables the members that a failover disabled.
type SetClusterDisabled struct {
	Cluster  string `cbor:"1,keyasint"`
	Disabled bool   `cbor:"2,keyasint,omitempty"`
	Reason   string `cbor:"3,keyasint,omitempty"`
}

func (c SetClusterDisabled) apply(s *State, m Meta) error {
	old, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return clusterNotFound(c.Cluster)
	}
	cl := new(*old)
	cl.Disabled, cl.DisabledReason = c.Disabled, ""
	if c.Disabled {
		cl.DisabledReason = c.Reason
	}
	s.putCluster(cl, m)
	if !c.Disabled {
		s.enableMembers(cl, m)
	}
	return nil
}

// enableMembers enables the members that a failover disabled, unless a freeze keeps them
// disabled.
func (s *State) enableMembers(cl *Cluster, m Meta) {
	s.setMembers(cl.Name, m, func(v *Service) {
		if !v.Disabled || v.DisabledReason != ReasonFailedOver && v.DisabledReason != ReasonFailoverError {
			return
		}
		v.Disabled, v.DisabledReason = cl.disablesMembers()
	})
}

// disablesMembers returns whether c disables its members, and the reason. It applies to
// members that neither an operator nor their own driver has disabled.
func (c *Cluster) disablesMembers() (disabled bool, reason string) {
	switch {
	case c.Disabled && ownReason(c.DisabledReason):
		return true, c.DisabledReason
	case c.Frozen:
		return true, ReasonFrozen
	}
	return false, ""
}

// disable disables a cluster and its members for one of Lockstep's own reasons. If an
// operator disabled them, the operator's reason stays.
func (s *State) disable(cl *Cluster, reason string, m Meta) {
	if !cl.Disabled || ownReason(cl.DisabledReason) {
		cl.Disabled, cl.DisabledReason = true, reason
	}
	s.setMembers(cl.Name, m, func(v *Service) {
		if !v.Disabled || ownReason(v.DisabledReason) {
			v.Disabled, v.DisabledReason = true, reason
		}
	})
}

// enable enables a cluster and its members if a failover disabled them.
func (s *State) enable(cl *Cluster, m Meta) {
	if ownReason(cl.DisabledReason) {
		cl.Disabled, cl.DisabledReason = false, ""
	}
	s.enableMembers(cl, m)
}

// followSite makes the status of a cluster match its active site. The cluster and its members are enabled at the
// primary site, and disabled at any other.
func (s *State) followSite(cl *Cluster, m Meta) {
	cl.ReplicationStatus = cl.settledStatus()
	if cl.ActiveBackendID == DefaultBackendID {
		s.enable(cl, m)
		return
	}
	s.disable(cl, ReasonFailedOver, m)
}

// SetFrozen freezes or thaws a cluster and all its members in one change (D5, G12). Owner
// is the member that tells the driver. If Owner is empty or not a member, the first
// member does. The state rejects the command for a cluster without members.
type SetFrozen struct {
	Cluster string `cbor:"1,keyasint"`
	Frozen  bool   `cbor:"2,keyasint,omitempty"`
	Owner   string `cbor:"3,keyasint,omitempty"`
}

func (c SetFrozen) apply(s *State, m Meta) error {
	old, ok := s.clusters.Get(c.Cluster)
	if !ok {
		return clusterNotFound(c.Cluster)
	}
	if old.Frozen == c.Frozen {
		return nil
	}

	// Choose the member that tells the driver. A member that still owes the previous freeze or thaw may be
	// calling its driver now. It gets this call too, so that the two calls stay in order.
	owner := s.memberOr(c.Cluster, c.Owner)
	if old.FreezeOwner != "" { //mutant:thawed-while-another-freezes
		owner = s.memberOr(c.Cluster, old.FreezeOwner)
	}
	if !s.has(ordersFreezes) {
		owner = s.memberOr(c.Cluster, c.Owner)
	}
	if owner == "" {
		return refuseField(ErrConflict, NoServiceLeft, "cluster", c.Cluster, c.Cluster)
	}

	cl := new(*old)
	cl.Frozen, cl.FreezeOwner = c.Frozen, owner
	s.putCluster(cl, m)

	if c.Frozen {
		s.setMembers(cl.Name, m, func(v *Service) {
			if !v.Disabled { //mutant:freeze-forgets-members
				v.Disabled, v.DisabledReason = true, ReasonFrozen
			}
		})
		return nil
	}

	s.setMembers(cl.Name, m, func(v *Service) {
		if v.DisabledReason == ReasonFrozen {
			v.Disabled, v.DisabledReason = false, ""
		}
	})
	return nil
}

// FreezeReported reports that a member has told the driver of a freeze or thaw.
type FreezeReported struct {
	Cluster string `cbor:"1,keyasint"`
	Host    string `cbor:"2,keyasint"`
	Frozen  bool   `cbor:"3,keyasint,omitempty"`
}

func (c FreezeReported) service() string { return c.Host }

func (c FreezeReported) apply(s *State, m Meta) error {
	old, ok := s.clusters.Get(c.Cluster)
	if !ok || !s.owesFreeze(old, c.Host) || old.Frozen != c.Frozen {
		return refuse(ErrStale, FreezeNotOwed, c.Host)
	}
	cl := new(*old)
	cl.FreezeOwner = ""
	s.putCluster(cl, m)
	return nil
}

// owesFreeze reports whether host still has to tell the driver of a freeze or thaw.
func (s *State) owesFreeze(cl *Cluster, host string) bool {
	return cl.FreezeOwner != "" && s.memberOr(cl.Name, cl.FreezeOwner) == host
}

// memberOr returns host if it is a member of cluster, else the first member. It skips standbys, unless the
// cluster has no other member.
func (s *State) memberOr(cluster, host string) string {
	var first, firstStandby string
	for svc := range s.Members(cluster) {
		switch {
		case svc.IsStandby():
			firstStandby = cmp.Or(firstStandby, svc.Host)
		case svc.Host == host:
			return host
		default:
			first = cmp.Or(first, svc.Host)
		}
	}
	return cmp.Or(first, firstStandby)
}

func (s *State) touchCluster(cluster string, m Meta) {
	if cl, ok := s.clusters.Get(cluster); ok {
		s.putCluster(new(*cl), m)
	}
}

// memberAfter returns the next member in turn that can work, or host if no other can.
func (s *State) memberAfter(cluster, host string) string {
	cl, _ := s.clusters.Get(cluster)
	first := ""
	for svc := range s.Members(cluster) {
		switch {
		case svc.Host == host || svc.CannotWork(cl) != nil:
		case svc.Host > host:
			return svc.Host
		case first == "":
			first = svc.Host
		}
	}
	return cmp.Or(first, host)
}

// settled returns the replication status of a site without problems.
func settled(backend string) ReplicationStatus {
	if backend == DefaultBackendID {
		return ReplicationEnabled
	}
	return ReplicationFailedOver
}

// Survey is the duty to ask the storage of a cluster where its volumes are. It follows every
// restore, recovery and adoption, because the records may then be older than the storage. No
// member serves before one has reported what it found (G17).
type Survey struct {
	AskedIn uint64 `cbor:"1,keyasint,omitempty"` // log index; 0 if no survey is due
	Moved   bool   `cbor:"2,keyasint,omitempty"` // the storage has seen failovers that the records do not know
	From    string `cbor:"3,keyasint,omitempty"` // with Moved: the site that the records take for the active one

	// Unseen are the sites that did not answer in the last survey, one a line. Another
	// survey is due when one of them returns.
	Unseen string `cbor:"4,keyasint,omitempty"`
}
