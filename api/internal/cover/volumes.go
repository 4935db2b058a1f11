package cover

import (
	"cmp"
	"iter"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// maxVolumes is the size of the largest page of volumes.
const maxVolumes = 1000

// Volumes returns the page that begins after a marker, or with 0 the first one. Without an order, a marker
// is a place in the order of creation, so it outlasts the deletion of its volume.
func (c *Census) Volumes(marker uint64) client.VolumeProtections {
	page := client.VolumeProtections{Volumes: []client.VolumeProtection{}, OwnOnly: !c.Sees("")}
	if c.Query.Sort != "" {
		c.addSorted(&page, marker)
		return page
	}
	for v, e := range c.listed(marker) {
		if !c.Unpaged && len(page.Volumes) == c.pageSize() {
			page.NextVolumes = strconv.FormatUint(marker, 10)
			break
		}
		page.Volumes = append(page.Volumes, c.row(v, e))
		marker = v.Index
	}
	return page
}

func (c *Census) pageSize() int { return min(cmp.Or(c.Query.Limit, maxVolumes), maxVolumes) }

// listed is like [Census.volumes] for those that the query selects.
func (c *Census) listed(before uint64) iter.Seq2[*fsm.Volume, preflight.Exposure] {
	if id := c.Query.Volume; id != "" {
		v, _ := c.State.VisibleVolume(id)
		before = v.Index + 1 // so it comes first, if it exists
	}
	return func(yield func(*fsm.Volume, preflight.Exposure) bool) {
		for v, e := range c.volumes(before) {
			if c.Query.Volume != "" && v.ID != c.Query.Volume {
				return
			}
			if c.Sees(v.ProjectID) && c.selectsVolume(v, e) && !yield(v, e) {
				return
			}
		}
	}
}

// selectsVolume reports whether the query has a volume. One with the asked condition counts even if it is protected.
func (c *Census) selectsVolume(v *fsm.Volume, e preflight.Exposure) bool {
	// The storage and libvirt call a volume volume-ID.
	search := strings.ToLower(c.Query.Search)
	if !matches(search, v.ID, v.Name) && !matches(strings.TrimPrefix(search, "volume-"), v.ID) {
		return false
	}
	if c.Query.Cause == "" || c.Query.Cause == string(e.Cause) {
		return c.Query.All || atRisk(verdictOf(e.Cause))
	}
	return c.hasAskedCondition(v)
}

func (c *Census) row(v *fsm.Volume, e preflight.Exposure) client.VolumeProtection {
	cl, _ := c.State.Cluster(v.ClusterName())
	row := client.VolumeProtection{
		ID: v.ID, Name: explain.VolumeName(v), Project: v.ProjectID, Cluster: cl.Name, Type: v.VolumeType, Size: v.Size, Status: string(v.Status),
		Verdict: verdictOf(e.Cause), CreatedAt: v.CreatedAt.Time(), DrilledAt: preflight.DrilledAt(c.State, &cl, v.ID).Time(),
	}

	backups := preflight.BackupStatusOf(c.State, v)
	row.BackupAt = backups.DataAt.Time()
	row.BackupFailed = backups.LastFailed
	row.OffSiteBackupAt = backups.OffSiteDataAt.Time()
	row.BackupUnscheduled = backups.Unscheduled

	verification := preflight.NewVerification(c.State, row.Cluster, time.Now())
	replica := verification.Of(v)
	row.ChangesComparedAt = verification.ChangesComparedAt(v).Time()
	row.Verification = string(replica.Result)
	row.VerifiedAt = replica.VerifiedAt.Time()

	if !e.RecoveryPoint.IsZero() {
		row.RecoveryPoint = e.RecoveryPoint.UTC()
		row.Lag = explain.LagBound(e.Lag)
	}
	if row.Verdict == client.Protected {
		row.Target = e.Site
	} else {
		row.Cause = c.named(causeOf(c.State, row.Cluster, e))
	}
	row.Conditions = Conditions(c.State, v, c.isSwitched(v))
	row.PrimaryName = c.State.PrimaryName(cl.Name)
	return row
}

// volumes judges the volumes that count, newest first. Each is valid until the next one.
func (c *Census) volumes(before uint64) iter.Seq2[*fsm.Volume, preflight.Exposure] {
	return func(yield func(*fsm.Volume, preflight.Exposure) bool) {
		var v fsm.Volume // allocated once
		for v = range c.State.Volumes(before) {
			if judge := c.Covers[v.ClusterName()]; judge != nil && c.counts(v.ProjectID) && !yield(&v, judge.Best(&v)) {
				return
			}
		}
	}
}

func verdictOf(cause preflight.Cause) string {
	switch {
	case cause == "":
		return client.Protected
	case cause == preflight.NoData:
		return client.NothingToProtect
	case cause == preflight.OptedOut:
		return client.ProtectionExempt
	case cause.Doubtful():
		return client.ProtectionUnknown
	}
	return client.Unprotected
}

// named returns a cause with the name of its cluster's primary site.
func (c *Census) named(cause client.Cause) client.Cause {
	cause.PrimaryName = c.State.PrimaryName(cause.Cluster)
	return cause
}

func causeOf(state *fsm.State, cluster string, e preflight.Exposure) client.Cause {
	message, detail := explain.Exposure(e, explain.NamingOf(state, cluster))
	cause := client.Cause{Code: string(e.Cause), Verdict: verdictOf(e.Cause), Cluster: cluster, Site: e.Site, Message: message, Detail: detail}
	if e.Cause == preflight.FailoverPending {
		cause.Group = e.Group.ID
	}
	return cause
}
