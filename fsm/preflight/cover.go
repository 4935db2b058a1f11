package preflight

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Cause is why a volume does not count as protected. The API shows these values, and
// docs/reference/states.md is generated from the comments of the next two lists.
type Cause string

// With these causes, a volume is not protected.
const (
	NoTarget          Cause = "no_target"          // the backend has only one site
	Unreplicated      Cause = "unreplicated"       // the volume's type is not replicated, or its driver has created no replica
	FailoverPending   Cause = "failover_pending"   // a forced failover could not promote the replica
	BlockedByFailover Cause = "blocked"            // a failover promoted a damaged or unconfirmed replica, and no operator has accepted the volume
	LeftBehind        Cause = "left_behind"        // a failover left the volume at another site
	Switched          Cause = "switched"           // the volume was promoted or demoted manually
	NotReprotected    Cause = "not_reprotected"    // replication to the former primary has not resumed
	TargetLost        Cause = "target_lost"        // the target is unreachable
	NoFailover        Cause = "no_failover"        // a failover is impossible, for example because no member is running
	Misconfigured     Cause = "setup_fault"        // replication is misconfigured, for example because a mirroring peer is missing
	ReplicaFaulty     Cause = "replica_faulty"     // a drill found the replica missing or damaged
	ReplicaDiffers    Cause = "replica_differs"    // verification found that the replica differs, and has not repaired it
	ReplicaError      Cause = "replica_error"      // the driver reports a replication error for this volume
	NotFollowing      Cause = "not_following"      // the driver reports that replication to the target is not working
	GroupElsewhere    Cause = "group_elsewhere"    // the volume's group is active at another site, and is not replicating to the target
	Lagging           Cause = "lag"                // the replication lag exceeds the RPO target
	PointLagging      Cause = "point_lag"          // the recovery point to which the volume would return exceeds the RPO target, or points have stopped
	SourceLost        Cause = "source_lost"        // the active site is lost, and the volume has a replica
	SourceLostUnsure  Cause = "source_lost_unsure" // the active site is lost, and the volume may or may not have a replica
	NeverCopied       Cause = "never_copied"       // the active site has failed, and the volume was created after the last sync
)

// With these causes, it is unknown whether a volume is protected.
const (
	// The volume was created, or its record changed, after the last sync. This clears by itself, but
	// a busy cloud always has a few such volumes.
	Unsynced Cause = "unsynced"

	// The replica is being copied, or has not been measured yet.
	Syncing Cause = "syncing"

	// The driver does not report replication lag. This applies to all Cinder drivers, unless a
	// `replication_probe` is configured and succeeds.
	DriverSilent Cause = "driver_silent"

	// The driver counts faulty replicas, but names only the first and reports no lag for the rest.
	// A drill tests each replica.
	SomeReplicas Cause = "some_replicas"

	// The driver counts fewer replicated volumes than Lockstep does. A drill identifies the missing ones.
	ReplicasMissing Cause = "replicas_missing"

	// No member has measured replication in the last 30 s.
	NotMeasured Cause = "not_measured"

	// The volume is returning to a recovery point, and is blocked until it has.
	RollingBack Cause = "rolling_back"

	// The node cannot reach a leader.
	NoLeader Cause = "no_leader"
)

// NoData is the cause of a volume that is not on the storage yet, or never was.
const NoData Cause = "no_data"

// OptedOut is the cause of an unreplicated volume whose type has [fsm.SpecUnprotected].
const OptedOut Cause = "opted_out"

// OptOuts holds the names of the volume types that opt out of protection.
type OptOuts map[string]bool

// OptOutsOf returns those of a state.
func OptOutsOf(state *fsm.State) OptOuts {
	types := OptOuts{}
	for t := range state.VolumeTypes() {
		if t.OptsOut() {
			types[t.Name] = true
		}
	}
	return types
}

// Has reports whether a volume is unprotected on purpose. A replicated one never is.
func (o OptOuts) Has(v *fsm.Volume) bool { return !v.Replicated && o[v.VolumeType] }

// Doubtful reports whether a volume with this cause may be protected after all.
func (c Cause) Doubtful() bool {
	return slices.Contains([]Cause{NoLeader, NotMeasured, DriverSilent, SomeReplicas, ReplicasMissing, Unsynced, Syncing, RollingBack}, c)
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
	case c == Lagging, c == PointLagging:
		return 3
	}
	return 4
}

// Exposure says how one site protects a volume. Without a cause, a forced failover to that site brings
// the volume back, and loses no more than the RPO target.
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

// Cover tells which volumes of one cluster are protected. It combines the readiness conditions of each
// target with what drills and the driver know about each replica.
type Cover struct {
	state   *fsm.State
	cluster fsm.Cluster
	sites   []coverTarget
	strays  map[string]bool // by volume
	faults  []SetupFault
	optOuts OptOuts
}

// coverTarget is what holds for all volumes that would fail over to a site.
type coverTarget struct {
	Site

	problem       Problem // why the site protects no volume; may be zero
	lacksReplicas bool    // the driver replicates fewer volumes than it should
	fromActive    link
	fromGroups    map[string]link // for the groups at other sites, by id
}

// NewCover takes the arguments of [Survey].
func NewCover(state, private *fsm.State, cl *fsm.Cluster, e Evidence) *Cover {
	c := &Cover{state: state, cluster: *cl, strays: map[string]bool{}, faults: e.SetupFaults(), optOuts: OptOutsOf(state)}
	for _, o := range surveyIn(state, private, cl, e, fsm.Forced) {
		c.sites = append(c.sites, newCoverTarget(o, cl))
	}
	strays, _ := e.Strays(state)
	for _, s := range strays {
		c.strays[s.VolumeID] = true
	}
	return c
}

func newCoverTarget(o Outlook, cl *fsm.Cluster) coverTarget {
	s := o.forced
	overdue := OverduePointAge(s.state, cl.Name)
	to := coverTarget{
		Site:       o.Site,
		problem:    o.Problems(fsm.Forced).unprotecting(),
		fromActive: linkOf(s.replicationTo(o.ID), overdue),
		fromGroups: map[string]link{},
	}
	to.fromActive.SourceLost = s.activeSite(s.state, cl).State == SiteLost
	to.lacksReplicas = to.fromActive.fallsShort(s.state, cl)
	for _, r := range GroupReplications(s.state, cl, s.Evidence) {
		if r.BackendID == o.ID {
			to.fromGroups[r.Group.ID] = linkOf(r, overdue)
		}
	}
	return to
}

// unprotecting returns why a target protects no volume. It prefers a problem with a definite cause.
func (all Problems) unprotecting() Problem {
	definite := all.first(func(p Problem) bool { return p.Protection == Unprotected && p.hasDefiniteCause() })
	if definite.Code != "" {
		return definite
	}
	return all.first(func(p Problem) bool { return p.Protection == Unprotected })
}

func (p Problem) hasDefiniteCause() bool { return p.cause != "" && !p.Inconclusive() }

// SetupFaults returns the faults of all sites of the cluster.
func (c *Cover) SetupFaults() []SetupFault { return c.faults }

// IsSwitched reports whether a member has seen a volume promoted or demoted at the storage.
func (c *Cover) IsSwitched(volume string) bool { return c.strays[volume] }

// Best returns the exposure of a volume at the target that protects it best.
func (c *Cover) Best(v *fsm.Volume) Exposure { return c.At(v, "") }

// At returns the exposure of a volume at one target. For the volume's own site it is like [Cover.Best].
func (c *Cover) At(v *fsm.Volume, target string) (best Exposure) {
	if own := c.exposureEverywhere(v); own.Cause != "" {
		return own
	}
	best.Cause = NoTarget
	anyTarget := target == "" || target == v.Site
	for i := range c.sites {
		to := &c.sites[i]
		if to.ID == v.Site || (!anyTarget && to.ID != target) {
			continue
		}
		if e := c.exposure(v, to); best.Site == "" || e.Cause.rank() < best.Cause.rank() {
			best = e
		}
	}
	return best
}

// exposureEverywhere returns the cause that holds for every target, if there is one.
func (c *Cover) exposureEverywhere(v *fsm.Volume) Exposure {
	e := Exposure{Site: v.Site, Lag: -1}
	switch {
	case v.ReplicationStatus == "":
		e.Cause = NoData
	case v.Blocked == fsm.CauseRollback && c.state.IsReturning(v.ID):
		e.Cause = RollingBack
	case v.Blocked != 0:
		e.Cause = BlockedByFailover
		e.Report = strings.Join(v.Blocked.Names(), ",")
	case v.PendingAt != "":
		e.Cause = FailoverPending
		e.Site = v.PendingAt
		e.Report = v.ReplicationExtendedStatus
		if v.PendingAt != c.cluster.ActiveBackendID {
			g, _ := c.state.Group(v.ReplicaGroup)
			e.Group = Group{ID: g.ID, Site: v.PendingAt}
			if g.ProjectID == v.ProjectID { // the volume's owner reads this
				e.Group.Name = g.Name
			}
		}
	case v.Missed(), !v.Replicated && v.Site != c.cluster.ActiveBackendID:
		site, _ := c.state.LostAt(v.ID)
		e.Cause = LeftBehind
		e.Site = cmp.Or(site, v.Site)
	case c.optOuts.Has(v):
		e.Cause = OptedOut
	case len(c.sites) == 1:
		e.Cause = NoTarget
	case !v.Replicated:
		e.Cause = Unreplicated
	case c.strays[v.ID]:
		e.Cause = Switched
	}
	return e
}

func (c *Cover) exposure(v *fsm.Volume, to *coverTarget) Exposure {
	r, elsewhere := to.fromGroups[v.ReplicaGroup]
	if !elsewhere {
		r = to.fromActive
	}
	e := r.exposure(v, c.cluster.Promise.MaxLoss)
	e.Site = to.ID

	// What is known about the site and from drills takes precedence over the driver's measurement.
	hasSetupFault := slices.ContainsFunc(c.faults, func(f SetupFault) bool { return f.BackendID == to.ID && f.isMisconfiguration() })
	misconfigured := hasSetupFault && r.Health == Broken && !r.SourceLost
	findings := c.state.SuspectsOf(v.ID)
	faulty := slices.IndexFunc(findings, func(f fsm.Suspect) bool { return f.Site == to.ID })
	switch {
	case to.problem.hasDefiniteCause():
		e.Cause = to.problem.cause
	case faulty >= 0:
		e.Cause = ReplicaFaulty
		if findings[faulty].Differs {
			e.Cause = ReplicaDiffers
		}
		e.Report = findings[faulty].Problem
	case to.problem.Inconclusive():
		e.Cause = to.problem.cause
	case to.problem.Err != nil:
		e.Cause = NoFailover
		e.Obstacle = to.problem.Err
	case misconfigured:
		e.Cause = Misconfigured
	case to.lacksReplicas && !elsewhere:
		e.Cause = cmp.Or(e.Cause, ReplicasMissing)
	}

	// A failover would block the volume until its replica is confirmed to have its last transfer, restore or revert (G26).
	if _, diverges := c.state.Divergence(v.ID, to.ID); diverges && e.Cause == "" { //mutant:unconfirmed-replica-counts-as-protected
		e.Cause = Unsynced
	}

	if e.Cause == NotReprotected || e.Cause == ReplicaFaulty || e.Cause == ReplicaDiffers {
		e.RecoveryPoint = time.Time{} // whatever the driver has measured, the replica cannot be trusted
	}
	if r.SourceLost && e.Cause.Doubtful() {
		e.Cause = SourceLostUnsure
	}
	return e
}
