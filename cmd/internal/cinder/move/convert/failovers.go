package convert

import (
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Cinder stores the effects of a failover as statuses in its rows. Lockstep stores sites, and derives the statuses
// from them. So this file infers the sites from the statuses, and adds a finding where those contradict each other.

func replicationOf(row dump.Row) fsm.ReplicationStatus {
	return fsm.ReplicationStatus(row.Text("replication_status"))
}

// contradicts reports whether a replication status is impossible at a site, such as failed-over at the primary.
func contradicts(status fsm.ReplicationStatus, site string) bool {
	if site == fsm.DefaultBackendID {
		return status == fsm.ReplicationFailedOver
	}
	return status == fsm.ReplicationEnabled
}

// noteFailoverProblems adds findings for the failovers of a backend that are stuck, or that a service has missed.
func (c *converter) noteFailoverProblems(b *backend) {
	status := replicationOf(b.state)
	stuck := status == fsm.ReplicationFailingOver || status == fsm.ReplicationFailoverError || contradicts(status, b.Site)
	if stuck {
		c.notes.Addf(plan.StuckFailover, "%s is %s at %s", b.Cinder, status, b.Site)
	}

	for _, member := range b.members {
		host := member.Text("host")
		if site := siteOf(member); site != b.Site { //mutant:split-cluster-moves
			c.notes.Addf(plan.SplitCluster, "%s is at %s, and %s at %s", host, site, b.Cinder, b.Site)
		}

		own := replicationOf(member)
		switch {
		case own == fsm.ReplicationFailingOver && !stuck:
			c.notes.Addf(plan.StuckFailover, "%s is still %s", host, own)
		case own == fsm.ReplicationError:
			c.notes.Addf(plan.RefusedSite, "%s", host)
		case member.Bool("disabled") && member.Text("disabled_reason") == fsm.ReasonFrozen && !b.state.Bool("frozen"):
			c.notes.Addf(plan.StillFrozen, "%s", host)
		case disabledByOperator(member) && !disabledByOperator(b.state):
			c.notes.Addf(plan.DisabledServices, "%s", label("service", host, member.Text("disabled_reason")))
		}
	}
}

// locateGroup finds the site of a replication group that has failed over alone. Cinder records only
// that it did, which is enough if there is one target.
func (c *converter) locateGroup(g *fsm.Group, status fsm.ReplicationStatus, b *backend) {
	targets, _ := c.targets(b.section)
	isAtOtherSite := contradicts(status, b.Site)
	unclear := []fsm.ReplicationStatus{fsm.ReplicationFailingOver, fsm.ReplicationFailoverError, fsm.ReplicationError}
	switch {
	case isAtOtherSite && b.Site == fsm.DefaultBackendID && len(targets) == 1:
		g.ReplicationStatus = fsm.ReplicationEnabled
		g.Switch.BackendID = targets[0]
	case isAtOtherSite, slices.Contains(unclear, status):
		c.notes.Addf(plan.GroupSite, "%s is %s, and %s is at %s", label("group", g.ID, g.Name), status, b.Cinder, b.Site)
	case status == fsm.ReplicationEnabled, status == fsm.ReplicationFailedOver:
		g.ReplicationStatus = fsm.ReplicationEnabled
	case status == "enabling", status == "disabling":
		c.noteUnfinished(label("group", g.ID, g.Name)+" is "+string(status)+" replication", c.idleFor(g.CreatedAt, g.UpdatedAt))
	default:
		g.ReplicationStatus = fsm.ReplicationDisabled
	}
}

// locateVolume corrects v.site, which is that of the volume's backend or group, if the volume has missed a failover.
func (c *converter) locateVolume(v *volume) {
	// Cinder's failover sets an unreplicated volume to not-capable, and saves its previous status.
	wasUnreplicated := v.replication == fsm.ReplicationNotCapable && v.previous != ""
	missedFailover := v.replication == fsm.ReplicationFailoverError || wasUnreplicated
	switch {
	case missedFailover && v.site != fsm.DefaultBackendID: //mutant:left-volume-taken-for-moved
		v.leaveAtDefault()
		c.notes.Addf(plan.OutOfReach, "%s was %s", v, v.Status)
	case missedFailover && v.Status == fsm.StatusError:
		c.notes.Addf(plan.NotRestored, "%s is %s, and was %s", v, v.replication, v.previous)
	case v.Replicated && contradicts(v.replication, v.site):
		c.notes.Addf(plan.LostResults, "%s is %s at %s", v, v.replication, v.site)
	}
}

// leaveAtDefault puts a volume that did not fail over at the primary site, with the status that it had before.
func (v *volume) leaveAtDefault() {
	v.BackendID = fsm.DefaultBackendID
	v.site = fsm.DefaultBackendID
	if v.Status == fsm.StatusError && settled(v.previous) {
		v.Status = v.previous
	}
}

// applyReplicationStatus lets the driver's answer, which Cinder keeps in the row, override a volume's type.
// Cinder's failover takes every volume that is neither disabled nor not-capable.
func (c *converter) applyReplicationStatus(v *volume, b *backend) {
	replicated := v.replication != fsm.ReplicationDisabled && v.replication != fsm.ReplicationNotCapable
	targets, configured := c.targets(b.section)
	group := c.groups[v.GroupID]
	if replicated == v.Replicated || v.replication == "" || c.rules.Before050 {
		return
	}
	if replicated && configured && len(targets) == 0 {
		return // the status has outlived the replication target
	}
	if !replicated && group != nil && group.Replicated {
		return // the status is that of the group
	}

	v.Replicated = replicated
	c.notes.Addf(plan.ReplicationByType, "%s of type %q is %s", v, v.VolumeType, v.replication)
}
