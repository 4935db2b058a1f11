package preflight

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Cause is why a volume does not count as protected. The API shows these values.
type Cause string

// With these causes, a volume is not protected.
const (
	NoTarget         Cause = "no_target"
	Unreplicated     Cause = "unreplicated"
	LeftBehind       Cause = "left_behind"
	Switched         Cause = "switched"
	NotReprotected   Cause = "not_reprotected"
	TargetLost       Cause = "target_lost"
	NoFailover       Cause = "no_failover"
	ReplicaFaulty    Cause = "replica_faulty" // by a drill
	ReplicaError     Cause = "replica_error"  // by the driver
	Misconfigured    Cause = "setup_fault"
	NeverCopied      Cause = "never_copied"
	GroupElsewhere   Cause = "group_elsewhere"
	NotFollowing     Cause = "not_following"
	Lagging          Cause = "lag"
	SourceLost       Cause = "source_lost"        // only its replica is left
	SourceLostUnsure Cause = "source_lost_unsure" // nor is it known whether it has one
)

// With these causes, it is unknown whether a volume is protected.
const (
	NoLeader        Cause = "no_leader"
	NotMeasured     Cause = "not_measured"
	DriverSilent    Cause = "driver_silent"
	SomeReplicas    Cause = "some_replicas"    // the driver counts faulty replicas, and names only the first
	ReplicasMissing Cause = "replicas_missing" // the driver counts fewer than the log
	Unsynced        Cause = "unsynced"
	Syncing         Cause = "syncing" // the replica is incomplete, or not measured yet
)

// NoData is the cause of a volume that is not on the storage yet, or never was.
const NoData Cause = "no_data"

// Doubtful reports whether a volume with this cause may be protected after all.
func (c Cause) Doubtful() bool {
	return slices.Contains([]Cause{NoLeader, NotMeasured, DriverSilent, SomeReplicas, ReplicasMissing, Unsynced, Syncing}, c)
}

// rank orders the targets of a volume: the lowest one protects it best.
func (c Cause) rank() int {
	switch {
	case c == "":
		return 0
	case c == SourceLost:
		return 1
	case c.Doubtful(), c == SourceLostUnsure:
		return 2
	case c == Lagging:
		return 3
	}
	return 4
}

// Exposure says how one site protects a volume. Without a cause, a forced failover to that site brings
// the volume back, and loses no more than is promised.
type Exposure struct {
	Cause        Cause
	Site         string        // the target; the volume's own site if the cause holds for every target
	Lag, MaxLoss time.Duration // MaxLoss is 0 without a promise
	Group        Group         // zero unless it works at another site than its cluster
	Report       string        // the words of the driver or of the drill
	Obstacle     error         // with NoFailover

	// The replica has every write from before RecoveryPoint. It is zero if that is unknown.
	RecoveryPoint time.Time
}

// Cover judges the volumes of one cluster by the rules of its plan and its outlook.
type Cover struct {
	state   *fsm.State
	cluster fsm.Cluster
	sites   []refuge
	strays  map[string]bool // by volume
	faults  []SetupFault
}

// refuge is what holds for all volumes that would fail over to a site.
type refuge struct {
	Site

	old      bool  // a failover has left it
	short    bool  // the driver replicates fewer volumes than it should
	obstacle error // of a forced failover
	follows  link
	groups   map[string]link // for the groups at other sites, by id
}

// NewCover takes the arguments of [Survey].
func NewCover(state, private *fsm.State, cl *fsm.Cluster, e Evidence) *Cover {
	c := &Cover{state: state, cluster: *cl, strays: map[string]bool{}, faults: e.SetupFaults()}
	for _, o := range Survey(state, private, cl, e) {
		c.sites = append(c.sites, o.refuge(cl))
	}
	strays, _ := e.Strays(state)
	for _, s := range strays {
		c.strays[s.VolumeID] = true
	}
	return c
}

func (o Outlook) refuge(cl *fsm.Cluster) refuge {
	s := o.forced
	to := refuge{Site: o.Site, follows: linkOf(s.replicationTo(o.ID)), groups: map[string]link{}}
	to.follows.SourceLost = s.siteInUse(s.state, cl).State == SiteLost
	to.short = to.follows.fallsShort(s.state, cl)
	switch {
	case cl.Held:
		to.obstacle = ErrHeld
	case !errors.Is(o.Forced, ErrInUse): // a group can still fail over to that site
		to.obstacle = o.Forced
	}
	for old := range s.state.OldSites(cl.Name) {
		to.old = to.old || old.BackendID == o.ID
	}
	for _, r := range GroupReplications(s.state, cl, s.Evidence) {
		if r.BackendID == o.ID {
			to.groups[r.Group.ID] = linkOf(r)
		}
	}
	return to
}

// SetupFaults returns the faults of all sites of the cluster.
func (c *Cover) SetupFaults() []SetupFault { return c.faults }

// Best returns the exposure of a volume at the target that protects it best.
func (c *Cover) Best(v *fsm.Volume) Exposure { return c.At(v, "") }

// At returns the exposure of a volume at one target. For the volume's own site it is like [Cover.Best].
func (c *Cover) At(v *fsm.Volume, target string) (best Exposure) {
	if own := c.anywhere(v); own.Cause != "" {
		return own
	}
	best.Cause = NoTarget
	for i := range c.sites {
		to := &c.sites[i]
		if to.ID == v.Site || target != "" && target != v.Site && target != to.ID {
			continue
		}
		if e := c.exposure(v, to); best.Site == "" || e.Cause.rank() < best.Cause.rank() {
			best = e
		}
	}
	return best
}

// anywhere returns the cause that holds for every target, if there is one.
func (c *Cover) anywhere(v *fsm.Volume) Exposure {
	e := Exposure{Site: v.Site, Lag: -1}
	switch {
	case v.ReplicationStatus == "":
		e.Cause = NoData
	case v.Missed(), !v.Replicated && v.Site != c.cluster.ActiveBackendID:
		site, _ := c.state.LostAt(v.ID)
		e.Cause, e.Site = LeftBehind, cmp.Or(site, v.Site)
	case len(c.sites) == 1:
		e.Cause = NoTarget
	case !v.Replicated:
		e.Cause = Unreplicated
	case c.strays[v.ID]:
		e.Cause = Switched
	}
	return e
}

func (c *Cover) exposure(v *fsm.Volume, to *refuge) Exposure {
	r, elsewhere := to.groups[v.ReplicaGroup]
	if !elsewhere {
		r = to.follows
	}
	e := r.exposure(v, c.cluster.Promise.MaxLoss)
	e.Site = to.ID

	// What is known about the site and from drills takes precedence over the driver's measurement.
	misconfigured := r.Health == Broken && !r.SourceLost && slices.ContainsFunc(c.faults, func(f SetupFault) bool { return f.BackendID == to.ID })
	findings := c.state.SuspectsOf(v.ID)
	switch faulty := slices.IndexFunc(findings, func(f fsm.Suspect) bool { return f.Site == to.ID }); {
	case to.old:
		e.Cause = NotReprotected
		e.RecoveryPoint = time.Time{}
	case to.State == SiteAway, to.State == SiteLost:
		e.Cause = TargetLost
	case faulty >= 0:
		e.Cause, e.Report = ReplicaFaulty, findings[faulty].Problem
		e.RecoveryPoint = time.Time{}
	case errors.Is(to.obstacle, ErrNoLeader):
		e.Cause = NoLeader
	case to.obstacle != nil:
		e.Cause, e.Obstacle = NoFailover, to.obstacle
	case misconfigured:
		e.Cause = Misconfigured
	case to.short && !elsewhere:
		e.Cause = cmp.Or(e.Cause, ReplicasMissing)
	}
	if r.SourceLost && e.Cause.Doubtful() {
		e.Cause = SourceLostUnsure
	}
	return e
}

// fault returns why the replica of a volume does not follow it, or may not.
func (r Replication) fault(v *fsm.Volume) Cause {
	switch {
	case r.Health == Unmeasured, r.Health == Stale:
		return NotMeasured
	case r.Health == Untold:
		return DriverSilent
	case r.Health == Broken && !r.SourceLost:
		return r.breakage(v)
	case r.stalled() && r.mayLack(v):
		return NeverCopied
	}
	return ""
}

// breakage returns what it means for one volume that a target does not follow. A driver that does not
// measure single volumes names the first faulty ones only in the text of its error.
func (r Replication) breakage(v *fsm.Volume) Cause {
	switch {
	case r.Replicas == nil && strings.Contains(r.Error, cmp.Or(v.NameID, v.ID)):
		return ReplicaError
	case r.Replicas == nil && 0 < r.Unhealthy && r.Unhealthy < r.Counted:
		return SomeReplicas
	case r.Group.ID != "":
		return GroupElsewhere
	}
	return NotFollowing
}

// delay returns why a replica that has no fault is too old, or may be.
func (r Replication) delay(v *fsm.Volume, maxLoss time.Duration) Cause {
	switch {
	case r.Lag < 0:
		return DriverSilent
	case !r.SourceLost && r.Lag > cmp.Or(maxLoss, LongLag):
		return Lagging
	case r.predates(v):
		return Unsynced
	case r.SourceLost:
		return SourceLost
	}
	return ""
}

// predates reports whether a volume's record has changed since the last sync. Any change is a doubt,
// because the record does not date an adoption or a change of type.
func (r Replication) predates(v *fsm.Volume) bool {
	return max(v.CreatedAt, v.UpdatedAt).Time().After(r.At.Add(-r.Lag))
}

// fallsShort reports whether the driver counts fewer volumes than must follow. It overlooks one whose
// replication someone has turned off at the storage, so the target still looks healthy.
func (r Replication) fallsShort(state *fsm.State, cl *fsm.Cluster) bool {
	if r.Replicas != nil && r.Replicas.complete() {
		return false // the report tells which volumes are missing
	}
	if r.Counted == 0 || r.Counted >= state.VolumesIn(cl.Name) {
		return false
	}
	var due uint64
	for v := range state.ReplicatedVolumes(cl.Name) {
		idle := v.Status == fsm.StatusAvailable || v.Status == fsm.StatusInUse
		if idle && v.Site == cl.ActiveBackendID && !r.predates(&v) {
			due++
		}
	}
	return r.Counted < due
}
