package api

import (
	"cmp"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/lockstep-storage/lockstep/api/client"
	v1 "github.com/lockstep-storage/lockstep/api/internal/v1"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/api/metric"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// metrics holds the metrics that the server updates itself.
type metrics struct {
	requests *prometheus.HistogramVec
	tooMany  prometheus.Counter
	phases   *phases
}

func newMetrics(reg prometheus.Registerer) (*metrics, error) {
	m := &metrics{
		requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "lockstep_http_request_duration_seconds",
			Help:    "Time to answer a request; that of a blocking read includes the wait.",
			Buckets: []float64{.001, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60},
		}, []string{"method", "route", "code"}),
		tooMany: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "lockstep_http_too_many_total", Help: "Requests that the node refused with 429, because a user or all users together sent too many.",
		}),
		phases: newPhases(time.Now()),
	}
	return m, errors.Join(reg.Register(m.requests), reg.Register(m.tooMany), reg.Register(m.phases.took))
}

func (m *metrics) observe(x *web.Exchange, took time.Duration) {
	m.requests.WithLabelValues(methodLabel(x.Request.Method), x.Route, strconv.Itoa(x.Status)).Observe(took.Seconds())
}

// methodLabel returns a label for an HTTP method. Unknown methods share one label, so
// that clients cannot create new time series.
func methodLabel(method string) string {
	switch method {
	case http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodDelete, http.MethodOptions:
		return method
	}
	return "other"
}

// showMetrics answers with the metrics of the process and those computed from the
// current state.
func (s *Server) showMetrics(x *web.Exchange) error {
	peers, err := s.node.Peers(x.Context())
	if err != nil {
		return err
	}
	st := s.node.Status()
	c := &snapshotCollector{server: s, exchange: x, node: st.Node, nodes: v1.Nodes(peers)}
	if st.Leader != "" { // a monitor must not wait for a leader that is missing
		if up, known, _ := x.Presence(); known {
			c.live = web.Live(up)
		}
	}
	now := prometheus.NewRegistry()
	if err := now.Register(c); err != nil {
		return err
	}
	s.node.View(s.metrics.phases.note)
	x.LimitWrite()
	promhttp.HandlerFor(prometheus.Gatherers{s.cfg.Metrics, now}, promhttp.HandlerOpts{}).ServeHTTP(x, x.Request)
	return nil
}

// snapshotCollector computes metrics from the current state.
type snapshotCollector struct {
	server   *Server
	exchange *web.Exchange
	node     string          // id of this node
	live     map[string]bool // nil if no leader answered
	nodes    []preflight.Node
}

// Describe implements [prometheus.Collector]. It sends nothing, which makes the
// collector unchecked, because the set of clusters can change.
func (c *snapshotCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements [prometheus.Collector].
func (c *snapshotCollector) Collect(out chan<- prometheus.Metric) {
	st := c.server.node.Status()
	gauge(out, "lockstep_build_info", "Always 1; the version is a label.", 1, "version", c.server.cfg.Version)

	gauge(out, "lockstep_raft_applied_index", "Index of the last log entry applied here.", float64(st.AppliedIndex))
	gauge(out, "lockstep_raft_commit_index", "Index of the last log entry known to be committed.", float64(st.CommitIndex))
	gauge(out, "lockstep_raft_term", "Term of Raft; it grows with each election.", float64(st.Term))
	gauge(out, "lockstep_raft_leading", "1 if this node leads.", oneIf(st.Leader == st.Node))
	gauge(out, "lockstep_raft_leader_known", "1 if this node knows a leader.", oneIf(st.Leader != ""))
	gauge(out, "lockstep_raft_failure_tolerance", "Voters that may still be lost; -1 if there is no majority.", float64(st.Tolerance))

	gauge(out, "lockstep_disk_stalled", "1 while the disk under the data directory does not answer.", oneIf(!st.Disk.StalledSince.IsZero()))
	gauge(out, "lockstep_disk_free_bytes", "Free space under the data directory.", float64(st.Disk.FreeBytes))
	gauge(out, "lockstep_disk_reserve_bytes", "With less free space than this, the node accepts nothing new.", float64(st.Disk.ReserveBytes))

	gauge(out, "lockstep_ready", "1 if the node is ready to serve.", oneIf(c.server.whyNotReady() == nil))
	gauge(out, "lockstep_event_streams", "Event streams that are open.", float64(c.server.v1.Streams()))
	c.votes(out)

	state := c.server.node.Known() // a view would delay commits, and the drivers' locks could block it
	gauge(out, "lockstep_volumes", "Volumes in the deployment.", float64(state.VolumeCount()))
	collectRetained(out, state)
	for _, phase := range []fsm.MovePhase{fsm.MoveImporting, fsm.MoveChecking, fsm.MoveExporting, fsm.MoveExported} {
		gauge(out, "lockstep_move", "1 during that phase of a move from Cinder or back, in which users cannot write.", oneIf(state.Move().Phase == phase), "phase", string(phase))
	}

	c.clusters(out, state)
	c.sites(out, state)
	c.failovers(out, state)
	collectBackupHealth(out, state)
	collectVerification(out, state)
	collectPoints(out, state)
	collectGuards(out, c.server.v1.GuardCounts(state))
}

func collectGuards(out chan<- prometheus.Metric, guards client.GuardCounts) {
	gauge(out, "lockstep_guards_enforcing", "Guards that pause their host's instances without a lease.", float64(guards.Enforcing))
	gauge(out, "lockstep_guards_faulty", "Guards that report a problem, or do not renew their lease at this node.", float64(guards.Faulty))
	gauge(out, "lockstep_guards_fenced", "Guards whose host is fenced, and not yet readmitted.", float64(guards.Fenced))
}

func collectRetained(out chan<- prometheus.Metric, state *fsm.State) {
	const bytesPerGiB = 1 << 30
	var volumes, gib float64
	for v := range state.RetainedVolumes() {
		volumes++
		gib += float64(v.Size)
	}
	gauge(out, "lockstep_retained_volumes", "Deleted volumes whose data is still kept.", volumes)
	gauge(out, "lockstep_retained_bytes", "Provisioned size of the deleted volumes whose data is still kept.", gib*bytesPerGiB)
	for cl := range state.Clusters() {
		gauge(out, "lockstep_retained_in_full_pools_bytes", "Provisioned size of the retained volumes in pools that are nearly full.",
			float64(preflight.RetainedInFullPools(state, cl.Name))*bytesPerGiB, "cluster", cl.Name)
	}
	gauge(out, "lockstep_retention_lock_seconds", "Delay of the retention lock, or 0 without one.", state.RetentionPolicy().Lock.Seconds())
	gauge(out, "lockstep_retention_delayed_changes", "Changes that wait for the retention lock.", float64(state.DelayedChangeCount()))
}

func (c *snapshotCollector) votes(out chan<- prometheus.Metric) {
	votes := preflight.CountVotes(c.nodes)
	gauge(out, "lockstep_raft_voters", "Voters of the deployment.", float64(len(votes)))
	gauge(out, "lockstep_raft_voters_able", "Voters that can vote: they answer this node, and have their data.", float64(votes.Able()))
	gauge(out, "lockstep_raft_quorum", "1 if enough voters can vote to elect a leader.", oneIf(votes.Quorum()))
	for _, site := range preflight.SitesOf(c.nodes) {
		left := votes.Without(site)
		gauge(out, "lockstep_raft_site_margin", "Voters that may still be lost after the nodes of a site; below 0 if no majority stays.", float64(left.Margin()), "site", site)
		gauge(out, "lockstep_raft_survives_site", "1 if a majority of the voters stays up without the nodes of a site.", oneIf(left.Quorum()), "site", site)
	}
}

func (c *snapshotCollector) sites(out chan<- prometheus.Metric, state *fsm.State) {
	private := c.exchange.Private()
	for cl := range state.Clusters() {
		ready := map[string]bool{}
		for _, o := range preflight.Survey(state, private, &cl, c.exchange.Evidence(cl.Name, c.live)) {
			ready[o.ID] = o.NotReady().Err == nil
			gauge(out, "lockstep_site_state", "Always 1; the state of a site, such as lost or away, is a label.", 1,
				"cluster", cl.Name, "backend_id", o.ID, "state", string(o.State))
			for mode, blocker := range map[fsm.Mode]error{fsm.Planned: o.Planned, fsm.Forced: o.Forced} {
				gauge(out, "lockstep_site_failover_possible", "1 if a failover to the site can work in that mode.", oneIf(blocker == nil),
					"cluster", cl.Name, "backend_id", o.ID, "mode", string(mode))
			}
		}
		c.targets(out, &cl, ready)
	}
}

func (c *snapshotCollector) clusters(out chan<- prometheus.Metric, state *fsm.State) {
	for cl := range state.Clusters() {
		gauge(out, "lockstep_cluster_epoch", "Committed switches of a cluster, plus one.", float64(cl.Epoch), "cluster", cl.Name)
		gauge(out, "lockstep_cluster_frozen", "1 if the cluster is frozen.", oneIf(cl.Frozen), "cluster", cl.Name)
		gauge(out, "lockstep_cluster_disabled", "1 if the cluster takes no new volumes, as after a failover.", oneIf(cl.Disabled), "cluster", cl.Name)
		_, ahead := state.Ahead(cl.Name)
		gauge(out, "lockstep_cluster_ahead", "1 if the cluster's storage is ahead of the Raft log.", oneIf(ahead), "cluster", cl.Name)
		gauge(out, "lockstep_cluster_held", "1 if a failed failover keeps the gates closed.", oneIf(cl.Held), "cluster", cl.Name)
		gauge(out, "lockstep_cluster_replication_status", "Always 1; the status is a label.", 1,
			"cluster", cl.Name, "status", string(cl.ReplicationStatus), "active_backend_id", cl.ActiveBackendID)

		for old := range state.OldSites(cl.Name) {
			gauge(out, "lockstep_cluster_old_site", "Always 1, for each former primary that is not replicating yet; the state is a label.", 1,
				"cluster", cl.Name, "backend_id", old.BackendID, "state", string(old.State))
		}

		c.protection(out, state, &cl)
		c.lastRun(out, state, cl.Name)
		c.promise(out, state, &cl)

		counts := map[preflight.MemberStatus]int{}
		for svc := range state.Members(cl.Name) {
			if svc.Node == c.node && svc.Reported.ActiveBackendID != "" {
				gauge(out, "lockstep_member_site", "Always 1; the site that the driver of this node's member was last told is a label.", 1,
					"cluster", cl.Name, "host", svc.Host, "backend_id", svc.Reported.ActiveBackendID)
			}
			counts[preflight.StatusOf(state, &cl, &svc, c.live)]++
		}

		if c.live == nil {
			continue // only a leader knows which services are up
		}
		for _, m := range []preflight.MemberStatus{preflight.Current, preflight.Behind, preflight.Failing, preflight.Down, preflight.Stuck} {
			gauge(out, "lockstep_cluster_members", "Members of a cluster by state.", float64(counts[m]), "cluster", cl.Name, "state", string(m))
		}
		// Standby members have their own metric, because installed alert rules would treat one more state of the
		// metric above as a fault.
		gauge(out, "lockstep_cluster_standby_members", "Members that are ready to take over the driver of a cluster.",
			float64(counts[preflight.Standby]), "cluster", cl.Name)
	}
}

// targets sends what this node's member last measured of each replication target, and
// whether that target is ready.
func (c *snapshotCollector) targets(out chan<- prometheus.Metric, cl *fsm.Cluster, ready map[string]bool) {
	for _, r := range c.server.cfg.Replication(cl.Name) {
		if !r.By(c.node) {
			continue // its own node exports it
		}

		labels := []string{"cluster", cl.Name, "host", r.Host, "backend_id", r.BackendID}
		gauge(out, "lockstep_replication_target_ready", "1 if the target is ready for the loss of the active site. At 0 it is not ready, although a failover may still work.",
			oneIf(ready[r.BackendID]), labels...)
		gauge(out, "lockstep_replication_healthy", "1 while replication from the active site to the target is healthy.",
			oneIf(r.Healthy), labels...)
		gauge(out, "lockstep_replication_measured_timestamp_seconds", "Unix time at which the storage last reported the target's replication status.",
			float64(r.ObservedAt.UnixMilli())/1000, labels...)

		if r.Lag >= 0 {
			gauge(out, "lockstep_replication_lag_seconds", "Age of the oldest write that the target may lack; absent if unknown.",
				r.Lag.Seconds(), labels...)
			gauge(out, "lockstep_replication_loss_seconds", "Span of writes that a forced failover would lose: the lag, or the age of the oldest recovery point that it would use; absent if unknown.",
				preflight.Measurement(r).LossLag().Seconds(), labels...)
		}

		report := cmp.Or(r.Replicas, &preflight.ReplicaReport{})
		gauge(out, "lockstep_replication_replicating_volumes", "Volumes whose replica receives writes. Like the syncing and the broken ones, 0 unless the driver measures single volumes.",
			float64(report.Replicating), labels...)
		gauge(out, "lockstep_replication_syncing_volumes", "Volumes whose replica is being copied, or is not measured yet. The lag does not cover them.",
			float64(report.Syncing), labels...)
		gauge(out, "lockstep_replication_broken_volumes", "Volumes whose replica receives no writes. The lag does not cover them.",
			float64(report.Broken), labels...)
	}
}

// protection sends what the targets do not tell: switched volumes, and groups at other sites.
func (c *snapshotCollector) protection(out chan<- prometheus.Metric, state *fsm.State, cl *fsm.Cluster) {
	e := c.exchange.Evidence(cl.Name, c.live)
	_, strays := e.Strays(state)
	gauge(out, "lockstep_cluster_stray_volumes", "Volumes that someone has switched at the storage.", float64(strays), "cluster", cl.Name)
	gauge(out, "lockstep_cluster_setup_faults", "Problems of the storage's configuration or capacity that prevent replication in either direction, or soon will.", float64(len(e.SetupFaults())), "cluster", cl.Name)
	spaceMetrics(out, state, cl, e)
	broken, lag := 0.0, 0.0
	for _, r := range preflight.GroupReplications(state, cl, e) {
		broken, lag = broken+oneIf(r.Faulty()), max(lag, r.Lag.Seconds())
	}
	gauge(out, "lockstep_group_replications_broken", "Broken replication links of groups that are active at another site than their cluster.", broken, "cluster", cl.Name)
	gauge(out, "lockstep_group_lag_seconds", "Longest known lag of a group that works at another site than its cluster; 0 without one.", lag, "cluster", cl.Name)
}

// spaceMetrics sends which sites are full, and how soon journals fill a site.
func spaceMetrics(out chan<- prometheus.Metric, state *fsm.State, cl *fsm.Cluster, e preflight.Evidence) {
	journals := e.Journals()
	for _, site := range state.BackendIDs(cl.Name) {
		labels := []string{"cluster", cl.Name, "backend_id", site}
		gauge(out, "lockstep_site_full", "1 while the driver reports a full pool at the site.", oneIf(e.IsFull(site)), labels...)
		i := slices.IndexFunc(journals, func(j preflight.Journals) bool { return j.BackendID == site })
		if i < 0 {
			continue
		}
		gauge(out, "lockstep_journal_bytes", "Size of the replication journals at the site; absent without journals.", float64(journals[i].Bytes), labels...)
		if untilFull := journals[i].UntilFull; untilFull > 0 {
			gauge(out, "lockstep_journal_until_full_seconds",
				"Estimated time until the pool of the journals is full; absent unless replication is behind and the journals grow.", untilFull.Seconds(), labels...)
		}
	}
}

func (c *snapshotCollector) failovers(out chan<- prometheus.Metric, state *fsm.State) {
	counts := map[fsm.Phase]int{}
	for f := range state.Failovers(0) {
		counts[f.Phase]++
	}
	for _, phase := range []fsm.Phase{fsm.Draining, fsm.Promoting, fsm.Switching, fsm.Done, fsm.Failed, fsm.Aborted} {
		gauge(out, "lockstep_failovers", "Failovers by phase. Of those that have ended, the last 1,000 count.", float64(counts[phase]), "phase", string(phase))
	}
}

// lastRun sends how the newest run of a cluster stands. All values are 0 if it has had no run.
func (c *snapshotCollector) lastRun(out chan<- prometheus.Metric, state *fsm.State, cluster string) {
	r, _ := state.LastRun(cluster)
	for _, s := range []fsm.RunState{fsm.RunRunning, fsm.RunStopped, fsm.RunDone, fsm.RunFailed, fsm.RunCancelled, fsm.RunSuperseded} {
		gauge(out, "lockstep_run", "1 if the newest run of the cluster is in that state.", oneIf(r.State == s), "cluster", cluster, "state", string(s))
	}
	_, waiting := r.WaitingStep()
	gauge(out, "lockstep_run_waiting", "1 while the newest run of the cluster retries a step, or waits for a fault to end.",
		oneIf(waiting), "cluster", cluster)
	for _, s := range []fsm.ServerState{
		fsm.ServerWaiting, fsm.ServerStopping, fsm.ServerStopped, fsm.ServerMoving, fsm.ServerFollowed,
		fsm.ServerCurrent, fsm.ServerLeft, fsm.ServerBlocked, fsm.ServerFailed, fsm.ServerRestarted,
	} {
		gauge(out, "lockstep_run_servers", "Instances in the newest run of the cluster, by state.", float64(r.Count(s)), "cluster", cluster, "state", string(s))
	}
}

// promise sends whether the sites of a cluster meet its RPO target and drill schedule, and the results of its drills.
func (c *snapshotCollector) promise(out chan<- prometheus.Metric, state *fsm.State, cl *fsm.Cluster) {
	failing := slices.ContainsFunc(state.OpenDrills(cl.Name), func(r fsm.Run) bool { return r.CleanUpError() != nil })
	gauge(out, "lockstep_drill_clean_up_failing", "1 while a drill of the cluster cannot remove its copies.", oneIf(failing), "cluster", cl.Name)
	shown := client.AutoVerdict{State: string(fsm.AutoOff)}
	if p, ok := state.AutoPolicyOf(cl.Name); ok {
		shown = v1.AutoView(&p).AutoVerdict
	}
	gauge(out, "lockstep_auto_state", "1 for the state of the cluster's policy for automatic failovers, as lockstep auto show names it.", 1, "cluster", cl.Name, "state", shown.State)
	gauge(out, "lockstep_promise_max_loss_seconds", "The RPO target: the longest span of writes that a forced failover may lose; 0 if none is set.", cl.Promise.MaxLoss.Seconds(), "cluster", cl.Name)
	for _, p := range preflight.CheckCompliance(state, cl, c.exchange.Evidence(cl.Name, c.live)) {
		gauge(out, "lockstep_drill_passed_timestamp_seconds", "Unix time of the last drill of the site that has passed with as many volumes as the drill schedule requires; 0 if none has.",
			float64(p.PassedAt)/1e6, "cluster", cl.Name, "backend_id", p.Target)
		for _, b := range fsm.Breaches() {
			gauge(out, "lockstep_promise_broken", "1 while the site misses the RPO target or the drill schedule; the breach is loss, drill_failed or drill_overdue.",
				oneIf(slices.Contains(p.Breaches, b)), "cluster", cl.Name, "backend_id", p.Target, "breach", string(b))
		}
	}
}

// gauge sends one value. Labels alternate between names and values.
func gauge(out chan<- prometheus.Metric, name, help string, value float64, labels ...string) {
	out <- metric.Sample(name, help, value, labels...)
}

func oneIf(yes bool) float64 { //nolint:revive // it is what the flag looks like in a metric
	if yes {
		return 1
	}
	return 0
}
