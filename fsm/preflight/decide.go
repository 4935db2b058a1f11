package preflight

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Ruling is the result of one check of a policy. It is about the first cluster that fails, or else the first.
type Ruling struct {
	Check, Cluster string
	Fault          Fault // empty if it passes

	Who         string
	Span, Limit time.Duration
	Err         error
}

// Decision is what follows from the checks of a policy.
type Decision struct {
	State    fsm.AutoState
	Rulings  []Ruling
	Contacts []fsm.Contact // of each cluster
	Release  string        // after the fence: the next cluster that may fail over
	HandOver string        // a voter that hears the target's member, which has no lease from this leader
}

// autoRule declares a check of a policy.
type autoRule struct {
	name  string
	judge func(*trial) Ruling
	only  ruleScope
}

type ruleScope uint8

const (
	atFirst  ruleScope = iota
	untilOff           // also before each repetition of the fence
	always             // also when the servers are off already
	toArm              // a policy can advise without it
)

func autoRules() []autoRule {
	return []autoRule{
		{"armed", (*trial).armed, atFirst},
		{"request", (*trial).request, always},
		{"heard", (*trial).heard, atFirst},
		{"silent", (*trial).silent, untilOff},
		{"target", (*trial).target, always},
		{"driver", (*trial).driver, atFirst},
		{"received", (*trial).received, untilOff},
		{"loss", (*trial).loss, untilOff},
		{"servers", (*trial).servers, atFirst},
		{"fence", (*trial).fence, toArm},
		{"sites", (*trial).sites, toArm},
		{"drill", (*trial).drill, toArm},
	}
}

// trial is everything that a check of one cluster may look at.
type trial struct {
	*Hearing

	state  *fsm.State
	policy *fsm.AutoPolicy
	stage  fsm.AutoStage
	cl     fsm.Cluster
	said   testimonies
	arming bool // nothing was said, and the site counts as working
}

type trials []*trial

func trialsOf(state *fsm.State, p *fsm.AutoPolicy, h *Hearing) (all trials) {
	for _, name := range p.Terms.Clusters {
		cl, _ := state.Cluster(name)
		all = append(all, &trial{Hearing: h, state: state, policy: p, stage: state.AutoStage(p.Name), cl: cl, said: h.about(&cl, p.Terms.Target)})
	}
	return all
}

// rule passes only if all clusters do, because the fence would stop the servers of one that works.
func (all trials) rule(r autoRule) (found Ruling) {
	for i, t := range all {
		if one := r.judge(t); i == 0 || found.Fault == "" && one.Fault != "" { //mutant:one-cluster-speaks-for-all
			found = one
			found.Check, found.Cluster = r.name, t.cl.Name
		}
	}
	return found
}

// Decide judges a policy. What is unknown fails its check. Like [Try], it needs a state of its own.
func Decide(private *fsm.State, p *fsm.AutoPolicy, h *Hearing) (d Decision) {
	all := trialsOf(private, p, h)
	var silence time.Duration
	for _, t := range all {
		d.Contacts, d.HandOver, silence = append(d.Contacts, t.contact()), cmp.Or(d.HandOver, t.betterLeader()), max(silence, t.said.silent())
	}
	if stage := all[0].stage; stage == fsm.AutoFencing || stage == fsm.AutoFenced {
		return all.continued(d)
	}
	due, fit := true, true
	for _, r := range autoRules() {
		found := all.rule(r)
		if d.Rulings = append(d.Rulings, found); found.Fault != "" {
			due = due && r.only == toArm && p.Terms.Mode == fsm.AutoAdvise
			fit = fit && fsm.AutoCheck{Name: r.name}.Triggers()
		}
		if found.Fault == AtTarget {
			break // the other checks would be about the wrong site
		}
	}
	switch armed := d.Rulings[0].Fault; {
	case due && p.Terms.Mode == fsm.AutoOn: //mutant:advice-acts
		d.State = fsm.AutoActing
	case due:
		d.State = fsm.AutoDue
	case armed == Paused:
		d.State = fsm.AutoPaused
	case silence >= p.Terms.After:
		d.State = fsm.AutoRefused
	default:
		d.State = calmState(armed, silence, fit)
	}
	return d
}

func calmState(armed Fault, silence time.Duration, fit bool) fsm.AutoState {
	switch {
	case armed == Disarmed:
		return fsm.AutoDisarmed
	case !fit:
		return fsm.AutoUnready
	case silence > 0:
		return fsm.AutoWaiting
	}
	return fsm.AutoReady
}

// continued decides once the fence has begun. Each cluster goes as soon as it can, because its servers are off.
func (all trials) continued(d Decision) Decision {
	p, stage := all[0].policy, all[0].stage
	run, _ := all[0].state.Run(p.Run)
	var staying trials
	staying, d.Release = all.pending(run.From)
	fence := Ruling{Check: "fence"}
	if run.State == fsm.RunStopped && stage == fsm.AutoFencing {
		fence.Fault, fence.Who = FenceFailed, run.ID
	}
	d.State, d.Rulings = fsm.AutoActing, []Ruling{fence}
	for _, r := range autoRules() {
		if (r.only == always || r.only == untilOff && (run.FenceInDoubt() || failed(fence))) && len(staying) > 0 {
			found := staying.rule(r)
			if d.Rulings = append(d.Rulings, found); found.Fault == Answers {
				d.Rulings[0] = Ruling{Check: fence.Check, Cluster: found.Cluster, Fault: SiteBack, Who: run.ID}
			}
		}
	}
	if slices.ContainsFunc(d.Rulings, failed) {
		d.State = fsm.AutoRefused
	}
	return d
}

// pending returns the clusters that wait at the fenced site, and the first that may be released.
func (all trials) pending(from string) (staying trials, next string) {
	p, stage := all[0].policy, all[0].stage
	for _, t := range all {
		if !slices.Contains(p.Pending, t.cl.Name) {
			continue
		}
		moved := t.cl.ActiveBackendID != from
		if !moved {
			staying = append(staying, t)
		}
		if stage == fsm.AutoFenced && (moved || t.request().Fault+t.target().Fault == "") { //mutant:released-without-a-target
			next = cmp.Or(next, t.cl.Name)
		}
	}
	return staying, next
}

func failed(r Ruling) bool { return r.Fault != "" }

// Unfit returns why a policy must not be armed, for each of its clusters. It needs no testimony.
func Unfit(state *fsm.State, p *fsm.AutoPolicy, h *Hearing) (why []Ruling) {
	needs := slices.DeleteFunc(autoRules(), func(r autoRule) bool { return r.only != toArm })
	all := trialsOf(state, p, h)
	for _, t := range all {
		t.arming = true
	}
	if found := all.rule(autoRule{name: "request", judge: (*trial).elsewhere}); failed(found) {
		return []Ruling{found}
	}
	needs = append(needs, autoRule{name: "servers", judge: (*trial).knowsNova}, autoRule{name: "driver", judge: (*trial).testifies}, autoRule{name: "loss", judge: (*trial).promised})
	for _, r := range needs {
		for _, t := range all {
			if found := (trials{t}).rule(r); failed(found) {
				why = append(why, found)
			}
		}
	}
	return why
}
