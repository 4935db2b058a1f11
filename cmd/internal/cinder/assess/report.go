package assess

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/plan"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Report is the result of an assessment. Scripts read its JSON, which docs/reference/assess.md describes.
type Report struct {
	Verdict        string    `json:"verdict"` // the worst one of a volume or a server
	At             time.Time `json:"assessed_at"`
	DumpedAt       time.Time `json:"dumped_at"`
	Release        string    `json:"release"` // of OpenStack
	MaxLossSeconds float64   `json:"max_loss_seconds"`

	ComputeHosts map[string][]string `json:"compute_hosts"` // zones and aggregates by site, as the user gave them
	NovaDisks    *NovaDisks          `json:"nova_disks,omitempty"`

	VolumeCounts client.ProtectionCount `json:"volume_counts"`
	ServerCounts client.ProtectionCount `json:"server_counts"`
	NovaAnswered bool                   `json:"nova_answered"`
	Loss         Loss                   `json:"data_loss"`
	Backends     []Backend              `json:"backends"`
	Causes       []client.SharedCause   `json:"causes"`
	Migration    Migration              `json:"migration"`
	Limits       []string               `json:"limits"` // what the report assumes, or has not checked

	// The worst come first.
	Volumes []client.VolumeProtection `json:"volumes"`
	Servers []client.ServerProtection `json:"servers"`
}

// Loss divides the volumes that have data by how much of it would be lost.
type Loss struct {
	Recent     Amount   `json:"recent_writes"` // each would lose at most the writes of LagSeconds
	LagSeconds *float64 `json:"lag_seconds"`   // nil if no lag was measured
	Everything Amount   `json:"everything"`    // they have no replica
	WithBackup int      `json:"with_backup"`   // volumes of Everything for which Cinder lists a backup
	Unknown    Amount   `json:"unknown"`
}

// Amount counts volumes and their provisioned size.
type Amount struct {
	Volumes int   `json:"volumes"`
	GiB     int64 `json:"gib"`
}

// Backend sums up one backend.
type Backend struct {
	plan.Backend

	Targets []string `json:"targets"`
	Loss    Loss     `json:"data_loss"`
}

// Migration says what stands between the cloud and Lockstep.
type Migration struct {
	Verdict   string         `json:"verdict"`
	Blockers  []plan.Finding `json:"blockers"`
	Notes     []plan.Finding `json:"notes"`
	Unchecked []string       `json:"unchecked"`
}

// The values of [Migration.Verdict].
const (
	migrationReady   = "ready"
	migrationBlocked = "blocked"
	migrationUnknown = "unknown" // no blocker was found, but some storage was not checked
)

const maxExamples = 5

func (a *assessment) newReport(found *client.Protection) *Report {
	r := &Report{
		Verdict:        client.Protected,
		At:             time.Now().UTC(),
		DumpedAt:       a.plan.At,
		Release:        a.plan.Release,
		MaxLossSeconds: a.MaxLoss.Seconds(),
		ComputeHosts:   a.ComputeHosts,
		NovaDisks:      a.NovaDisks,
		VolumeCounts:   found.VolumeCounts,
		ServerCounts:   found.ServerCounts,
		NovaAnswered:   found.NovaAnswered,
		Causes:         found.Causes,
		Migration:      a.newMigration(),
		Limits:         a.limits(),
		Volumes:        found.Volumes,
		Servers:        found.Servers,
	}

	a.addUnassessed(r)
	if len(r.Causes) > 0 {
		r.Verdict = r.Causes[0].Verdict
	}

	for i := range r.Causes {
		a.rewordShared(&r.Causes[i], r.Volumes)
	}
	for i := range r.Volumes {
		a.reword(&r.Volumes[i].Cause)
	}
	for _, s := range r.Servers {
		for i := range s.Causes {
			a.reword(&s.Causes[i])
		}
	}

	order := []string{client.Unprotected, client.ProtectionUnknown, client.Protected, client.NothingToProtect}
	slices.SortFunc(r.Volumes, func(x, y client.VolumeProtection) int {
		return cmp.Or(slices.Index(order, x.Verdict)-slices.Index(order, y.Verdict), cmp.Compare(y.Size, x.Size), cmp.Compare(x.ID, y.ID))
	})
	a.addLosses(r)
	return r
}

// addUnassessed adds what the state lacks, so that it is not mistaken for protected.
func (a *assessment) addUnassessed(r *Report) {
	omitted := client.Cause{Code: causeNotImportable, Verdict: client.ProtectionUnknown}
	for _, v := range a.omitted {
		r.Volumes = append(r.Volumes, client.VolumeProtection{
			ID: v.ID, Name: v.Name, Project: v.ProjectID, Size: v.Size, Status: string(v.Status), Verdict: omitted.Verdict, Cause: omitted,
		})
	}
	if len(a.omitted) > 0 {
		r.VolumeCounts.Unknown += len(a.omitted)
		r.Causes = append(r.Causes, client.SharedCause{Cause: omitted, Volumes: len(a.omitted)})
	}

	isNoNova := func(c client.SharedCause) bool { return c.Code == client.CauseNoNova }
	if a.Nova == nil && !slices.ContainsFunc(r.Causes, isNoNova) {
		r.Causes = append(r.Causes, client.SharedCause{Code: client.CauseNoNova, Verdict: client.ProtectionUnknown})
	}
}

func (a *assessment) addLosses(r *Report) {
	byCluster := map[string]Loss{}
	for i := range r.Volumes {
		v := &r.Volumes[i]
		lag := time.Duration(-1)
		if !v.RecoveryPoint.IsZero() {
			lag = a.backends[v.Cluster].evidence.Now.Sub(v.RecoveryPoint)
		}
		r.Loss = r.Loss.with(v, lag)
		byCluster[v.Cluster] = byCluster[v.Cluster].with(v, lag)
	}
	for _, b := range a.sortedBackends() {
		r.Backends = append(r.Backends, Backend{Backend: b.Backend, Targets: b.targets(), Loss: byCluster[b.Cluster]})
	}
}

// with adds a volume, whose lag is negative if it is unknown.
func (l Loss) with(v *client.VolumeProtection, lag time.Duration) Loss {
	cause := preflight.Cause(v.Cause.Code)
	switch {
	case cause == preflight.NoData:
	case cause == preflight.NoTarget, cause == preflight.Unreplicated:
		l.Everything = l.Everything.with(v)
		if !v.BackupAt.IsZero() {
			l.WithBackup++
		}
	case lag < 0, v.Verdict == client.ProtectionUnknown:
		l.Unknown = l.Unknown.with(v)
	default:
		l.Recent = l.Recent.with(v)
		if l.LagSeconds == nil || lag.Seconds() > *l.LagSeconds {
			l.LagSeconds = new(lag.Seconds())
		}
	}
	return l
}

func (n Amount) with(v *client.VolumeProtection) Amount {
	return Amount{Volumes: n.Volumes + 1, GiB: n.GiB + v.Size}
}

// newMigration leaves out the findings that end when Cinder stops.
func (a *assessment) newMigration() Migration {
	m := Migration{
		Verdict:   migrationReady,
		Blockers:  append(a.plan.With(plan.StopsImport), a.plan.LastingBlockers()...),
		Notes:     a.plan.With(plan.Informs),
		Unchecked: []string{},
	}

	for _, b := range a.sortedBackends() {
		if b.unchecked != "" {
			m.Verdict = migrationUnknown
			m.Unchecked = append(m.Unchecked, b.Cinder+": "+b.unchecked)
		}
		if len(b.flaws) > 0 {
			m.Blockers = append(m.Blockers, plan.Finding{
				Code: "storage", Topic: plan.TopicRecords, Effect: plan.StopsFinish,
				What:     "Problems on the storage of " + b.Cinder,
				Count:    len(b.flaws),
				Cases:    b.flaws,
				Examples: b.flaws[:min(len(b.flaws), maxExamples)],
				Remedy:   "Fix each before the cutover. If a volume was created, resized or deleted meanwhile, assess again.",
			})
		}
	}

	if len(m.Blockers) > 0 {
		m.Verdict = migrationBlocked
	}
	return m
}

func (a *assessment) limits() []string {
	limits := []string{
		"The forecast is for a failover by Lockstep. Cinder's own failover uses the same replicas, but recovers no instance.",
		"Every backend is assumed to lose its active site, while Keystone, Nova and the networks keep working.",
		"The lag is one sample, and can be longer under load. The data in replicas and backups was not tested.",
		"The migration check does not load your drivers, and does not know which API calls your clients make.",
	}
	if a.Nova != nil || a.NovaDisks != nil {
		limits = slices.Insert(limits, 0, a.NovaDisks.limit())
	}

	sharing := map[string]int{}
	for _, b := range a.sortedBackends() {
		if cinderconf.IsCeph(b.driver) && len(b.targets()) > 1 {
			limits = append(limits, b.Cinder+" has several targets. Unless you keep only one, it needs Cinder's plain RBDDriver, "+
				"which has no planned failover and reports no lag.")
		}
		if b.Site != fsm.DefaultBackendID {
			limits = append(limits, b.Cinder+" has failed over. After a migration, Lockstep must reprotect the primary before it can fail back.")
		}
		sharing[b.section]++
		if b.configured && sharing[b.section] == 2 {
			limits = append(limits, fmt.Sprintf("Several hosts have a backend [%s]. All were assessed with this host's settings.", b.section))
		}
	}
	return limits
}
