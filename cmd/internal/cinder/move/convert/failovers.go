package convert

import (
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Cinder writes the effects of a failover into its rows. Lockstep derives them from sites. So this
// file reads the sites from those effects, and notes where they contradict each other.

func replicationOf(row dump.Row) fsm.ReplicationStatus {
	return fsm.ReplicationStatus(row.Text("replication_status"))
}

// contradicts reports whether a status belongs to another site.
func contradicts(status fsm.ReplicationStatus, site string) bool {
	if site == fsm.DefaultBackendID {
		return status == fsm.ReplicationFailedOver
	}
	return status == fsm.ReplicationEnabled
}

func (c *converter) noteSigns(b *backend) {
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
		switch own := replicationOf(member); {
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
	away := contradicts(status, b.Site)
	switch {
	case away && b.Site == fsm.DefaultBackendID && len(targets) == 1:
		g.ReplicationStatus, g.Switch.BackendID = fsm.ReplicationEnabled, targets[0]
	case away, slices.Contains([]fsm.ReplicationStatus{fsm.ReplicationFailingOver, fsm.ReplicationFailoverError, fsm.ReplicationError}, status):
		c.notes.Addf(plan.GroupSite, "%s is %s, and %s is at %s", label("group", g.ID, g.Name), status, b.Cinder, b.Site)
	case status == fsm.ReplicationEnabled, status == fsm.ReplicationFailedOver:
		g.ReplicationStatus = fsm.ReplicationEnabled
	case status == "enabling", status == "disabling":
		c.noteUnfinished(label("group", g.ID, g.Name)+" is "+string(status)+" replication", c.idleFor(g.CreatedAt, g.UpdatedAt))
	default:
		g.ReplicationStatus = fsm.ReplicationDisabled
	}
}

// locateVolume finds the site that has a volume's data, given the one where it should be.
func (c *converter) locateVolume(v *volume) {
	marked := v.replication == fsm.ReplicationFailoverError || v.replication == fsm.ReplicationNotCapable && v.previous != ""
	switch {
	case marked && v.site != fsm.DefaultBackendID: //mutant:left-volume-taken-for-moved
		v.leaveAtDefault()
		c.notes.Addf(plan.OutOfReach, "%s was %s", v, v.Status)
	case marked && v.Status == fsm.StatusError:
		c.notes.Addf(plan.NotRestored, "%s is %s, and was %s", v, v.replication, v.previous)
	case v.Replicated && contradicts(v.replication, v.site):
		c.notes.Addf(plan.LostResults, "%s is %s at %s", v, v.replication, v.site)
	}
}

// leaveAtDefault undoes what a failover has written into a volume that did not follow.
func (v *volume) leaveAtDefault() {
	v.BackendID, v.site = fsm.DefaultBackendID, fsm.DefaultBackendID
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
	switch {
	case replicated == v.Replicated, v.replication == "", c.rules.Before050:
	case replicated && configured && len(targets) == 0: // the status has outlived the replication target
	case !replicated && group != nil && group.Replicated: // the status is that of the group
	default:
		v.Replicated = replicated
		c.notes.Addf(plan.ReplicationByType, "%s of type %q is %s", v, v.VolumeType, v.replication)
	}
}
