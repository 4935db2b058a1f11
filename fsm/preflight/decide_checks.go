package preflight

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Fault is why a check of a policy fails. Package explain has the sentences.
type Fault string

// The faults, in the order of the checks.
const (
	Paused          Fault = "paused"
	Disarmed        Fault = "disarmed"
	ClusterFrozen   Fault = "cluster_frozen"
	ClusterHeld     Fault = "cluster_held"
	ClusterMoves    Fault = "cluster_moves"
	RunOpen         Fault = "run_open"
	TargetOld       Fault = "target_old"
	AtTarget        Fault = "at_target"
	Scattered       Fault = "scattered"
	LogRefuses      Fault = "log_refuses"
	FewHeard        Fault = "few_heard"
	Answers         Fault = "answers"
	Unasked         Fault = "unasked"
	TargetUnreached Fault = "target_unreached"
	NoTestimony     Fault = "no_testimony"
	Impatient       Fault = "impatient"
	NoPulse         Fault = "no_pulse"
	Receives        Fault = "receives"
	NoPromise       Fault = "no_promise"
	LossUnknown     Fault = "loss_unknown"
	LossTooLarge    Fault = "loss_too_large"
	NoNova          Fault = "no_nova"
	NoHosts         Fault = "no_hosts"
	NoFence         Fault = "no_fence"
	FenceMissing    Fault = "fence_missing"
	FenceFailed     Fault = "fence_failed"
	SiteBack        Fault = "site_back"
	NoThirdSite     Fault = "no_third_site"
	NoMajority      Fault = "no_majority"
	NoDrill         Fault = "no_drill"
	FaultyReplica   Fault = "faulty_replica"
)

// occupied fails if an operator works on the cluster, or has to.
func (t *trial) occupied() Ruling {
	_, moves := t.state.Unfinished(t.cl.Name)
	run, open := t.state.OpenRun(t.cl.Name)
	switch own := t.stage != fsm.AutoIdle && run.ID == t.policy.Run; {
	case moves:
		return Ruling{Fault: ClusterMoves}
	case t.cl.Held:
		return Ruling{Fault: ClusterHeld}
	case open && !own:
		return Ruling{Fault: RunOpen, Who: run.ID}
	}
	return Ruling{}
}

func (t *trial) armed() Ruling {
	switch occupied := t.occupied(); {
	case fsm.TimeOf(t.Now) < t.policy.PausedUntil: //mutant:paused-policy-acts
		return Ruling{Fault: Paused}
	case t.policy.Disarmed && t.stage == fsm.AutoIdle:
		return Ruling{Fault: Disarmed}
	case t.cl.Frozen: //mutant:policy-moves-a-frozen-cluster
		return Ruling{Fault: ClusterFrozen}
	case failed(occupied): //mutant:policy-overrules-an-operator
		return occupied
	}
	for old := range t.state.OldSites(t.cl.Name) {
		if old.BackendID == t.policy.Terms.Target {
			return Ruling{Fault: TargetOld}
		}
	}
	return Ruling{}
}

func (t *trial) elsewhere() Ruling {
	switch first, _ := t.state.Cluster(t.policy.Terms.Clusters[0]); {
	case t.cl.ActiveBackendID == t.policy.Terms.Target: //mutant:policy-fences-its-target
		return Ruling{Fault: AtTarget}
	case t.cl.ActiveBackendID != first.ActiveBackendID && t.stage == fsm.AutoIdle:
		return Ruling{Fault: Scattered, Who: first.Name}
	}
	return Ruling{}
}

func (t *trial) request() Ruling {
	if r := Try(t.state, t.policy.Request(t.cl.Name)); r.Refused != nil {
		return Ruling{Fault: LogRefuses, Err: r.Refused}
	}
	if occupied := t.occupied(); t.stage != fsm.AutoIdle && failed(occupied) {
		return occupied
	}
	return t.elsewhere()
}

func (t *trial) heard() Ruling {
	if !CountVotes(t.Nodes).Quorum() { //mutant:minority-decides
		return Ruling{Fault: FewHeard}
	}
	return Ruling{}
}

func (t *trial) silent() Ruling {
	r := Ruling{Span: t.said.silent(), Limit: t.policy.Terms.After}
	switch age, host := t.said.answered(); {
	case age < r.Limit: //mutant:answer-to-another-member-ignored
		r.Fault, r.Who = Answers, host
	case r.Span < r.Limit: //mutant:silence-without-a-question
		r.Fault = Unasked
	}
	return r
}

// outside reports whether a member survives the site: it stands at the target, or no member does.
func (t *trial) outside(host string) bool { return t.state.SpeaksFor(host, t.policy.Terms.Target) }

func (t *trial) target() Ruling {
	for _, said := range t.said.fresh() {
		if said.Reaches && t.Live[said.Host] && t.outside(said.Host) && t.state.CanExecute(t.cl.Name, said.Target, t.Live) { //mutant:target-not-reached
			return Ruling{Who: said.Host}
		}
	}
	return Ruling{Fault: TargetUnreached}
}

func (t *trial) betterLeader() string {
	if age, _ := t.said.answered(); !failed(t.target()) || age < t.policy.Terms.After && t.stage == fsm.AutoIdle {
		return ""
	}
	for _, said := range t.said.fresh() {
		if said.Reaches && t.outside(said.Host) && CountVotes(t.Nodes).Of(said.Via) == CanVote {
			return said.Via
		}
	}
	return ""
}

func (t *trial) testifies() Ruling {
	if able, _ := t.state.Abilities(t.cl.Name); !able.Testify {
		return Ruling{Fault: NoTestimony}
	}
	return Ruling{}
}

// driver fails if the signs of replication ended long before the site did, because their absence then proves nothing.
func (t *trial) driver() Ruling {
	answered, _ := t.said.answered()
	switch said, after := t.said.stillest(), t.policy.Terms.After; {
	case failed(t.testifies()):
		return t.testifies()
	case after < 2*said.Every:
		return Ruling{Fault: Impatient, Span: said.Every, Limit: 2 * said.Every}
	case said.Every == 0, said.Still-answered > max(after, t.cl.Promise.MaxLoss): //mutant:dead-pulse-counts
		return Ruling{Fault: NoPulse}
	}
	return Ruling{}
}

func (t *trial) received() Ruling {
	r := Ruling{Span: t.said.stillest().Still, Limit: t.policy.Terms.After}
	if r.Span < r.Limit { //mutant:replication-ignored
		r.Fault = Receives
	}
	return r
}

func (t *trial) promised() Ruling {
	if t.cl.Promise.MaxLoss == 0 {
		return Ruling{Fault: NoPromise}
	}
	return Ruling{}
}

func (t *trial) loss() Ruling {
	c := t.contact()
	r := Ruling{Fault: t.promised().Fault, Span: lagOf(c), Limit: t.cl.Promise.MaxLoss}
	switch {
	case failed(r):
	case !c.LagKnown:
		r.Fault = LossUnknown
	case r.Span > r.Limit: //mutant:policy-breaks-the-promise
		r.Fault = LossTooLarge
	}
	return r
}

func lagOf(c fsm.Contact) time.Duration { return time.Duration(c.LagMS) * time.Millisecond }

// contact returns the site's last answer, and what the target lacked then. Only the log may still know that the
// site has worked for long without its target.
func (t *trial) contact() fsm.Contact {
	answered, _ := t.said.answered()
	kept := t.policy.Verdict.Contact(slices.Index(t.policy.Terms.Clusters, t.cl.Name))
	if lagOf(kept) > t.cl.Promise.MaxLoss { //mutant:restart-forgets-a-long-lag
		answered = min(answered, max(t.Now.Sub(kept.At.Time()), 0))
	}
	synced := t.said.synced()
	if max(answered, synced) >= Never {
		kept.LagKnown = false
		return kept
	}
	return fsm.Contact{At: fsm.TimeOf(t.Now.Add(-answered)), LagKnown: true, LagMS: max(synced-answered, 0).Milliseconds(), Down: true}
}

func (t *trial) knowsNova() Ruling {
	if t.policy.Terms.Servers && !t.state.HasNova(t.cl.Name) {
		return Ruling{Fault: NoNova}
	}
	return Ruling{}
}

func (t *trial) servers() Ruling {
	moves := func(said Testimony) bool { return said.HostsLeft && t.outside(said.Host) }
	if t.policy.Terms.Servers && !slices.ContainsFunc(t.said.fresh(), moves) { //mutant:servers-without-a-host
		return Ruling{Fault: cmp.Or(t.knowsNova().Fault, NoHosts)}
	}
	return Ruling{}
}

// fence looks at the members of the first cluster, because its run fences for all.
func (t *trial) fence() Ruling {
	first, steps := t.policy.Terms.Clusters[0], t.state.Fences(t.cl.Name)
	if len(steps) == 0 { //mutant:armed-without-a-fence
		return Ruling{Fault: NoFence}
	}
	for _, st := range steps {
		runs := func(svc fsm.Service) bool { return t.Live[svc.Host] && t.outside(svc.Host) && svc.Offer.Runs(&st) }
		if !slices.ContainsFunc(slices.Collect(t.state.Members(first)), runs) {
			return Ruling{Fault: FenceMissing, Who: st.Name}
		}
	}
	return Ruling{}
}

// sites looks ahead. Once the site is silent, heard says what has become of the majority.
func (t *trial) sites() Ruling {
	lost := subject{Request: Request{RequestFailover: t.policy.Request(t.cl.Name), From: t.cl.ActiveBackendID, To: t.policy.Terms.Target}, Evidence: Evidence{Nodes: t.Nodes}}
	answered, _ := t.said.answered()
	silent := t.said.silent() > 0 && answered > HeardWithin
	voters := slices.DeleteFunc(slices.Clone(t.Nodes), func(n Node) bool { return !n.Voter && !silent }) // a lost voter may have been replaced
	switch q, _ := lost.quorum().(Quorum); {
	case len(SitesOf(voters)) < 3: //mutant:armed-at-two-sites
		return Ruling{Fault: NoThirdSite}
	case q.Fragile != "" && !silent:
		return Ruling{Fault: NoMajority, Who: q.Fragile}
	}
	return Ruling{}
}

func (t *trial) drill() Ruling {
	if t.state.Standing(&t.cl, t.policy.Terms.Target).Passed == "" { //mutant:armed-without-a-drill
		return Ruling{Fault: NoDrill}
	}
	for f := range t.state.Suspects(t.cl.Name, "", t.policy.Terms.Target) {
		if t.arming || t.copiedWhileUp(f.Drill) { //mutant:faulty-replica-promoted-by-a-policy
			return Ruling{Fault: FaultyReplica, Who: f.Drill}
		}
	}
	return Ruling{}
}

// copiedWhileUp reports whether a drill had its findings before the site fell silent. Later ones may only show
// the loss of the site, and must not prevent its failover.
func (t *trial) copiedWhileUp(drill string) bool {
	answered, _ := t.said.answered()
	r, _ := t.state.Run(drill) // one that the history has dropped is old
	return !slices.ContainsFunc(r.Steps, func(st fsm.Step) bool {
		return st.Kind == fsm.StepCopy && (st.FinishedAt == 0 || t.Now.Sub(st.FinishedAt.Time())-HeardWithin < answered)
	})
}
