package explain

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Exposure says why a volume is not protected. The cause fits all volumes of the cluster that have the
// same one at the same site. The detail is about this volume, and may be empty.
func Exposure(e preflight.Exposure, n Naming) (cause, detail string) {
	limit := "the RPO target of " + Span(e.MaxLoss)
	pointLimit := limit
	if e.MaxLoss == 0 {
		pointLimit = "its interval explains"
		limit = Span(preflight.LongLag)
	}

	cause = map[preflight.Cause]string{
		preflight.NoTarget:          "the backend has no replication target",
		preflight.Unreplicated:      "the volume is not replicated",
		preflight.LeftBehind:        "a failover has left the data at SITE, out of reach",
		preflight.FailoverPending:   "the failover is pending, because SITE could not promote the replica",
		preflight.BlockedByFailover: "the volume is blocked at " + n.SitePhrase(e.Site),
		preflight.Switched:          "the volume was promoted or demoted manually, at the storage",
		preflight.NotReprotected:    "SITE has not been reprotected since the failover",
		preflight.TargetLost:        "the target " + n.SiteLabel(e.Site) + " is unreachable",
		preflight.NoFailover:        "a failover to SITE cannot work now",
		preflight.ReplicaFaulty:     "a drill has found the replica at SITE missing or faulty",
		preflight.ReplicaDiffers:    "the replica at SITE differs from the volume",
		preflight.ReplicaError:      "the driver reports an error for the replica at SITE",
		preflight.Misconfigured:     "replication is misconfigured at SITE",
		preflight.Syncing:           "the replica at SITE is still being copied, or is not measured yet",
		preflight.NeverCopied:       "no sync to SITE has finished since the volume was created, and replication has stopped",
		preflight.GroupElsewhere:    "the group is active at another site than its cluster, and does not replicate to SITE",
		preflight.NotFollowing:      "SITE is not replicating from the active site",
		preflight.Lagging:           "SITE is further behind than " + limit,
		preflight.PointLagging:      "the newest recovery point at SITE is older than " + pointLimit,
		preflight.RollingBack:       "the volume is returning to a recovery point",
		preflight.SourceLost:        "the active site is lost, and only the replica at SITE is left",
		preflight.SourceLostUnsure:  "the active site is lost, and it is unknown whether SITE has a replica",
		preflight.ReplicasMissing:   "the driver replicates fewer volumes to SITE than it should, and reports no replica of these",
		preflight.NoLeader:          Error(preflight.ErrNoLeader),
		preflight.NotMeasured:       "no member has measured SITE recently",
		preflight.DriverSilent:      "the driver does not report the replication lag of SITE",
		preflight.SomeReplicas:      "some replicas at SITE are not replicating, and the driver does not say which",
		preflight.Unsynced:          "created or changed since the last sync to SITE",
		preflight.OptedOut:          "the volume's type opts out of protection",
		preflight.NoData:            "the volume has no data on the storage, for example because it is still being created",
	}[e.Cause]

	detail = cmp.Or(NamedError(e.Obstacle, n), e.Report)
	if e.Cause == preflight.BlockedByFailover {
		detail = BlockCauses(strings.Split(e.Report, ","))
	}
	if e.Lag >= 0 && (e.Cause == preflight.Lagging || e.Cause == preflight.PointLagging || e.Cause == preflight.SourceLost) {
		detail = "a forced failover loses " + Loss(preflight.Loss{Writes: e.Lag, SourceLost: e.Cause == preflight.SourceLost}, n)
	}
	if e.Group.ID != "" {
		detail = fmt.Sprintf("group %s is active at %s: %s", cmp.Or(e.Group.Name, e.Group.ID), n.SiteName(e.Group.Site), detail)
		detail = strings.TrimSuffix(detail, ": ")
	}

	return strings.ReplaceAll(cause, "SITE", n.SiteName(e.Site)), detail
}
