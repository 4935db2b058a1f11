package cover

import (
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Disk judges a volume or a disk of Nova, and each of its replicas. It reports false unless the census covers its cluster.
func (c *Census) Disk(v *fsm.Volume) (client.DiskReport, bool) {
	cluster := v.ClusterName()
	judge := c.Covers[cluster]
	if judge == nil {
		return client.DiskReport{}, false
	}
	report := client.DiskReport{VolumeProtection: c.row(v, judge.Best(v)), Site: v.Site, Replicas: []client.Replica{}}

	report.Project = v.OwningProject()
	if v.Disk != nil {
		report.Instance = v.Disk.Owner.ID
	}
	if cause, found := c.firstCopyCause(v); found {
		report.Verdict = cause.Verdict
		report.Cause = cause
		report.Target = ""
		report.Lag = ""
		report.RecoveryPoint = time.Time{}
	}

	for _, site := range c.State.BackendIDs(cluster) {
		if v.Replicated && site != v.Site {
			report.Replicas = append(report.Replicas, c.replica(v, site))
		}
	}
	return report, true
}

// firstCopyCause returns why a disk of Nova has no complete replica, whatever the driver measures.
func (c *Census) firstCopyCause(v *fsm.Volume) (client.Cause, bool) {
	if v.Disk == nil {
		return client.Cause{}, false
	}
	cl, _ := c.State.Cluster(v.ClusterName())
	for _, cause := range c.novaDiskCauses(&cl, v, c.Covers[cl.Name].Best(v)) {
		if isAboutMissingDiskReplicas(cause) {
			return c.named(cause), true
		}
	}
	return client.Cause{}, false
}

func (c *Census) replica(v *fsm.Volume, site string) client.Replica {
	if cause, found := c.firstCopyCause(v); found {
		return client.Replica{Site: site, Verdict: cause.Verdict, Cause: cause}
	}
	cluster := v.ClusterName()
	e := c.Covers[cluster].At(v, site)
	verified, comparedAt := preflight.NewVerification(c.State, cluster, time.Now()).At(v, site)
	r := client.Replica{
		Site: site, Verdict: verdictOf(e.Cause),
		Verification: string(verified.Result), VerifiedAt: verified.VerifiedAt.Time(), ChangesComparedAt: comparedAt.Time(),
	}
	if r.Verdict != client.Protected {
		r.Cause = c.named(causeOf(c.State, cluster, e))
	}
	if !e.RecoveryPoint.IsZero() {
		r.RecoveryPoint = e.RecoveryPoint.UTC()
		r.Lag = explain.LagBound(e.Lag)
	}
	return r
}
