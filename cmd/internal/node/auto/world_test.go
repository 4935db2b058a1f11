package auto_test

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/auto"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	tick, timeout, lease = 2 * time.Second, 30 * time.Second, 20 * time.Second
	policy, home, target = "berlin", fsm.DefaultBackendID, "site-b"
	first, second        = "c@first", "c@second"

	// The cluster of the opposite policy has its primary at the target, and its replicas at the first site.
	oppositePolicy, oppositeCluster, firstSite = "paris", "c@opposite", "site-a"
)

// process is what a node loses when it restarts.
type process struct {
	trackers   [3]auto.Tracker // the last is for the opposite cluster
	reports    auto.ReportCache
	evaluators [2]auto.Evaluator
	waits      map[string]bool // the loops that wait for a commit
	knows      time.Time       // the site's last answer that it could know of; only the oracle reads it

	unaware      bool      // of any policy, until a leader sends it the log
	replaysUntil time.Time // it stays unaware until then
}

type node struct {
	*process

	name, site       string
	dead, stalled    bool
	cut              [3]bool       // its questions to these nodes get no answer
	noHome, noTarget bool          // it does not reach that storage
	skew             time.Duration // of the clock that it uses as the leader
	leasedAt         time.Time
	contact          fsm.Contact              // on its disk
	replicas         *preflight.ReplicaReport // of that contact
	oppositeContact  fsm.Contact
	healthySince     time.Time // see observeHealth; only the oracle reads it
}

func (n *node) restartWithoutSnapshot() {
	n.restart()
	n.unaware = true
}

func (n *node) runs() bool                 { return !n.dead && !n.stalled }
func (n *node) restart()                   { n.process = &process{waits: map[string]bool{}} }
func (n *node) host(cluster string) string { return n.name + cluster[1:] }

type entry struct {
	meta  fsm.Meta
	cmd   fsm.Command
	due   time.Time
	ended func(error)
}

// world has a member at each of two sites, a witness, and a server that writes at the first site until a fence
// stops it. The state machine and this package are real. The log, the leases and the storage are models.
type world struct {
	*testing.T

	state         *fsm.State
	now           time.Time
	clusters      []string
	a, b, witness *node
	nodes         []*node

	leader *node
	term   uint64
	queue  []entry               // appended, and not committed
	disk   time.Duration         // for a commit
	forget func(entries int) int // how many of the queue a new leader lacks

	lost                               [2]bool // the storage of each cluster at the first site
	unlinked, refuses, noFence, noNova bool
	targetFull, novaSilent             bool
	synced                             time.Time
	serverOff                          bool
	finding                            string   // of a drill about the volume v
	broken                             []string // volumes whose replica is broken
	targetOff                          bool     // the opposite policy has fenced

	justified time.Time // when a leader last had the right to fence
	fences    int
	failovers []string // their clusters

	slowFailover bool // a failover stays unfinished
}

func newWorld(t *testing.T, clusters ...string) *world {
	t.Helper()
	w := &world{T: t, state: fsm.NewState(), now: time.Unix(1e9, 0), clusters: clusters, term: 1, forget: func(int) int { return 0 }}
	w.a, w.b, w.witness = &node{name: "a", site: firstSite}, &node{name: "b", site: target}, &node{name: "w", site: "third"}
	w.nodes, w.leader = []*node{w.a, w.b, w.witness}, w.a
	w.do(fsm.FinalizeFormat{Format: fsm.Format})
	for _, n := range w.nodes {
		n.restart()
		w.do(fsm.RegisterNode{Node: fsm.Node{ID: n.name, Site: n.site}})
	}
	for _, cluster := range clusters {
		w.addCluster(cluster, target)
	}
	w.pass(30 * time.Second)
	w.set(func(*fsm.AutoTerms) {})
	w.pass(10 * time.Second)
	w.is(fsm.AutoReady, "")
	return w
}

func (w *world) addCluster(cluster, target string) {
	for _, n := range w.nodes[:2] {
		host := n.host(cluster)
		w.do(fsm.RegisterService{Host: host, Node: n.name, Cluster: cluster, Targets: []string{target}},
			fsm.ReportSites{Host: host, Sites: []fsm.SiteReport{{BackendID: home, Identity: cluster + home, InUse: true}, {BackendID: target, Identity: cluster + target}}},
			fsm.MemberSwitched{Host: host, Epoch: 1, ActiveBackendID: home},
			fsm.ReportAbilities{Host: host, Abilities: fsm.Abilities{Drill: true, Testify: true}},
			fsm.AnnounceSteps{Host: host, Offer: fsm.Offer{Nova: true, Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence}}}})
	}
	w.do(fsm.SetPromise{Cluster: cluster, Promise: fsm.Promise{MaxLoss: 10 * time.Minute, Every: time.Hour, Sample: 1}},
		fsm.RequestDrill{ID: "drill" + cluster, Cluster: cluster, Target: target, Options: fsm.DrillOptions{Sample: 1}})
}

func (w *world) addOppositePolicy() {
	w.addCluster(oppositeCluster, firstSite)
	w.pass(timeout)
	terms := fsm.AutoTerms{Clusters: []string{oppositeCluster}, Target: firstSite, Mode: fsm.AutoOn, After: timeout}
	w.do(fsm.SetAuto{Name: oppositePolicy, Terms: terms})
	w.pass(5 * tick)
}

func (w *world) set(change func(*fsm.AutoTerms)) {
	terms := fsm.AutoTerms{Clusters: w.clusters, Target: target, Mode: fsm.AutoOn, After: timeout, Servers: true}
	change(&terms)
	w.do(fsm.SetAuto{Name: policy, Terms: terms})
}

func (w *world) meta() fsm.Meta {
	return fsm.Meta{Index: w.state.Index() + 1, Term: w.term, At: fsm.TimeOf(w.leaderTime())}
}

func (w *world) leaderTime() time.Time {
	if w.leader == nil {
		return w.now
	}
	return w.now.Add(w.leader.skew)
}

func (w *world) do(cmds ...fsm.Command) {
	w.Helper()
	for _, cmd := range cmds {
		if err := w.state.Apply(w.meta(), cmd); err != nil {
			w.Fatalf("%+v: %v", cmd, err)
		}
	}
}

func (w *world) policy() *fsm.AutoPolicy {
	p, _ := w.state.AutoPolicy(policy)
	return &p
}

func (w *world) is(state fsm.AutoState, why string) {
	w.Helper()
	if v := w.policy().Verdict; v.State != state || !strings.Contains(v.FirstFailure(), why) {
		w.Fatalf("want %s with %q, got %+v", state, why, v)
	}
}

func (w *world) asks(from, to *node) bool {
	return to != nil && from.runs() && to.runs() && (from == to || !from.cut[slices.Index(w.nodes, to)])
}

func (w *world) canLead(n *node) bool {
	return n != nil && slices.ContainsFunc(w.nodes, func(other *node) bool { return other != n && w.asks(n, other) })
}

func (w *world) elect(n *node) {
	w.leader, w.term = n, w.term+1
	kept := len(w.queue) - w.forget(len(w.queue))
	for _, e := range w.queue[kept:] {
		e.ended(fsm.ErrNoLeader)
	}
	w.queue = w.queue[:kept]
}

func (w *world) pass(span time.Duration) {
	for range span / tick {
		if w.now = w.now.Add(tick); !w.lost[0] && !w.unlinked {
			w.synced = w.now
		}
		if i := slices.IndexFunc(w.nodes, w.canLead); i < 0 {
			w.leader = nil
		} else if !w.canLead(w.leader) {
			w.elect(w.nodes[i])
		}
		for _, n := range w.nodes {
			if w.leader != nil && w.asks(w.leader, n) && w.now.After(n.replaysUntil) {
				n.unaware = false
			}
		}
		for _, n := range w.nodes[:2] {
			w.runMembers(n)
		}
		w.observeHealth(w.a, !w.lost[0] && !w.a.noHome)
		w.observeHealth(w.b, !w.b.noTarget)
		if w.collect(); w.leader != nil {
			w.lead(w.leader)
			w.commit()
		}
		if w.serverOff && w.targetOff {
			w.Fatal("both sites are fenced")
		}
	}
}

func (w *world) runMembers(n *node) {
	if !n.runs() || n.unaware {
		return
	}
	for i, cluster := range w.clusters {
		w.read(n, i)
		w.work(n, n.host(cluster))
	}
	if _, exists := w.state.Cluster(oppositeCluster); exists {
		w.readOpposite(n)
		w.work(n, n.host(oppositeCluster))
	}
}

// observeHealth notes since when a node has reached its site's storage, and the leader has reached the node,
// directly or through another one.
func (w *world) observeHealth(n *node, reachesStorage bool) { //nolint:revive // an observation, not a control flag
	relays := func(via *node) bool { return w.leader != nil && w.asks(w.leader, via) && w.asks(via, n) }
	if !reachesStorage || !slices.ContainsFunc(w.nodes, relays) {
		n.healthySince = w.now
	}
}

func (w *world) readOpposite(n *node) {
	primary := driverhost.SiteReport{BackendID: home, Silent: n.noTarget}
	if !primary.Silent {
		n.oppositeContact = fsm.Contact{At: fsm.TimeOf(w.now), LagKnown: true, LagMS: w.now.Sub(w.synced).Milliseconds()}
	}
	replica := driverhost.SiteReport{BackendID: firstSite, Pulse: strconv.FormatInt(w.synced.Unix(), 10), PulseEvery: tick}
	if !w.lost[0] && !n.noHome {
		replica.Identity = oppositeCluster + firstSite
	}
	probe := auto.Probe{Sites: []driverhost.SiteReport{primary, replica}, Contact: n.oppositeContact}
	report := n.trackers[2].Record(w.now, w.state, n.host(oppositeCluster), firstSite, probe)
	n.reports.Add(w.state, n.name, w.now, []preflight.ProbeReport{report})
}

func (w *world) read(n *node, i int) {
	cluster := w.clusters[i]
	old := driverhost.SiteReport{BackendID: home, Silent: w.lost[i] || n.noHome}
	if !old.Silent {
		if _, monitored := w.state.AutoPolicyOf(cluster); monitored {
			n.knows = w.now
		}
		if !w.refuses {
			old.Identity = cluster + home
			w.measure(n)
		}
	}
	there := driverhost.SiteReport{BackendID: target, Identity: cluster + target, Pulse: strconv.FormatInt(w.synced.Unix(), 10), PulseEvery: tick}
	if n.noTarget {
		there = driverhost.SiteReport{BackendID: target, Silent: true}
	}
	report := n.trackers[i].Record(w.now, w.state, n.host(cluster), cmp.Or(w.policy().Terms.Target, target),
		auto.Probe{
			Sites: []driverhost.SiteReport{old, there}, Contact: n.contact, Replicas: n.replicas,
			HasComputeHost: !w.noNova && !w.novaSilent, NovaSilent: w.novaSilent, TargetFull: w.targetFull,
		})
	n.reports.Add(w.state, n.name, w.now, []preflight.ProbeReport{report})
}

func (w *world) collect() {
	for _, to := range w.nodes {
		answer := to.reports.All(w.now)
		for _, from := range w.nodes {
			if !w.asks(from, to) || from.unaware {
				continue
			}
			if from.reports.Add(w.state, to.name, w.now, answer); to.knows.After(from.knows) {
				from.knows = to.knows
			}
		}
	}
}

// propose appends a command, unless that loop of the node still waits for an earlier one.
func (w *world) propose(n *node, loop string, cmd fsm.Command, then func()) {
	p := n.process
	if p.waits[loop] || !w.asks(n, w.leader) {
		return
	}
	p.waits[loop] = true
	w.queue = append(w.queue, entry{w.meta(), cmd, w.now.Add(w.disk), func(err error) {
		if p.waits[loop] = false; err == nil && then != nil && p == n.process && n.runs() {
			then()
		}
	}})
}

// commit also watches for failovers. It aborts each, so that nothing but the policy prevents a second one.
func (w *world) commit() {
	for len(w.queue) > 0 && !w.queue[0].due.After(w.now) {
		e := w.queue[0]
		w.queue, e.meta.Index = w.queue[1:], w.state.Index()+1
		e.ended(w.state.Apply(e.meta, e.cmd))
		for _, cluster := range w.clusters {
			f, begun := w.state.Unfinished(cluster)
			if !begun || w.slowFailover {
				continue
			}
			if run, _ := w.state.Run(f.ID); !w.serverOff || len(run.Fenced) == 0 {
				w.Fatalf("two writers: %s fails over without a fence", cluster)
			}
			w.failovers = append(w.failovers, cluster)
			w.do(fsm.AbortFailover{ID: f.ID})
		}
	}
}

func (w *world) work(n *node, host string) {
	if w.asks(n, w.leader) {
		n.leasedAt = w.now
	}
	for _, owed := range w.state.StepsOf(host) {
		if asked := w.now; owed.Claimed {
			w.propose(n, host, fsm.EndStep{Task: owed.Task, Interrupted: true}, nil)
		} else {
			w.propose(n, host, fsm.ClaimStep{Task: owed.Task}, func() {
				if w.now.Sub(asked) < lease {
					w.propose(n, host, w.execute(owed.Task), nil)
				}
			})
		}
	}
}

func (w *world) execute(task fsm.StepTask) fsm.EndStep {
	if task.Kind == fsm.StepCopy {
		w.do(fsm.ReportDrill{Task: task, Chosen: 1, Volumes: []fsm.DrilledVolume{{ID: "v", Problem: w.finding}}})
	}
	if task.Kind != fsm.StepFence {
		return fsm.EndStep{Task: task}
	}
	if run, _ := w.state.Run(task.Run); run.Cluster == oppositeCluster {
		w.targetOff = w.targetOff || !w.noFence
		return fsm.EndStep{Task: task, Failed: w.noFence, Fenced: []string{"compute-b"}}
	}
	if age := w.now.Sub(w.justified); age > fsm.FenceApprovalTTL+lease {
		w.Fatalf("a fence begins %v after the last verdict", age)
	}
	w.fences++
	w.serverOff = w.serverOff || !w.noFence
	return fsm.EndStep{Task: task, Failed: w.noFence, Fenced: []string{"compute"}}
}

func (w *world) inputs(leader *node) *preflight.PolicyInputs {
	h := &preflight.PolicyInputs{Now: w.leaderTime(), Live: map[string]bool{}, Reports: leader.reports.All(w.now)}
	h.JustReturned = leader.reports.JustReturned(w.now)
	for _, n := range w.nodes {
		h.Nodes = append(h.Nodes, preflight.Node{ID: n.name, Site: n.site, Voter: true, Alive: leader.reports.RespondedRecently(n.name, w.now)})
		for _, cluster := range []string{first, second, oppositeCluster} {
			h.Live[n.host(cluster)] = w.now.Sub(n.leasedAt) < lease
		}
	}
	return h
}

func (w *world) lead(n *node) {
	h := w.inputs(n)
	o := fsm.Observation{Term: w.term, Now: fsm.TimeOf(h.Now), Node: n.name, Live: h.Live, LeaseExpired: map[string]bool{}, Limits: fsm.DefaultLimits()}
	for host, live := range h.Live {
		o.LeaseExpired[host] = !live
	}
	for _, cmd := range w.state.Plan(o) {
		if assign, is := cmd.(fsm.AssignStep); is {
			w.propose(n, assign.Task.Run, cmd, nil)
		}
	}
	for i, name := range []string{policy, oppositePolicy} {
		p, exists := w.state.AutoPolicy(name)
		if !exists || n.waits[name] {
			continue
		}
		cmd, better := n.evaluators[i].Next(w.state, &p, h, w.term, name+strconv.FormatInt(w.now.Unix(), 10))
		if better != "" {
			w.elect(w.nodes[strings.Index("abw", better)])
			return
		}
		if cmd != nil {
			w.checkDecision(n, w.nodes[i], cmd)
			w.propose(n, name, *cmd, nil)
		}
	}
}

// checkDecision is the oracle for a leader's command about the site of a node.
func (w *world) checkDecision(leader, atSite *node, cmd *fsm.JudgeAuto) {
	const newsTakes = 20 * time.Second // a report of lost storage counts for 15 s, and relaying takes some ticks
	if cmd.Verdict.State == fsm.AutoRefused && cmd.Verdict.FirstFailure() == "" {
		w.Fatalf("a refusal has no reason: %+v", cmd.Verdict)
	}
	if cmd.Verdict.State != fsm.AutoActing {
		return
	}
	beforeFence := cmd.Stage == fsm.AutoIdle || cmd.Stage == fsm.AutoOpened
	if beforeFence && w.now.Sub(atSite.healthySince) > newsTakes {
		w.Fatalf("%s fences %s, which is reachable and healthy", leader.name, atSite.site)
	}
	if cmd.Name != policy {
		return
	}
	if w.now.Sub(leader.knows) >= timeout {
		w.justified = w.now
	} else if beforeFence {
		w.Fatalf("%s acts although a member that it hears reaches the site", leader.name)
	}
}

func (w *world) loseSite() { w.lost, w.a.dead = [2]bool{true, true}, true }

func (w *world) heal() {
	for _, n := range w.nodes {
		if n.dead {
			n.restart()
		}
		n.dead, n.stalled, n.cut, n.noHome, n.noTarget = false, false, [3]bool{}, false, false
	}
	w.disk, w.lost, w.unlinked, w.refuses, w.noFence, w.noNova = 0, [2]bool{}, false, false, false, false
}
