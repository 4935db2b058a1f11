package preflight

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"github.com/lockstep-storage/lockstep/fsm"
)

// rule declares a check.
type rule struct {
	name     string
	ofTarget bool // it says nothing about a site that the cluster does not have
	find     func(subject) Finding

	// veto returns why the failover must not start. A check without one only warns. Every
	// request runs it, so it must be quick, and may use only the evidence that [Vetoes] names.
	veto func(subject) error
}

// rules returns the checks of a request, in the order in which people see them.
func rules(r Request) (due []rule) {
	all := []rule{
		{name: "request", find: subject.request, veto: subject.logRefuses},
		{name: "quorum", find: subject.quorum},
		{name: "reach", ofTarget: true, find: subject.reach, veto: subject.outOfReach},
		{name: "replication", ofTarget: true, find: subject.replication},
		{name: "copies", ofTarget: true, find: subject.copies, veto: subject.unsettled},
		{name: "members", find: subject.members},
		{name: "volumes", ofTarget: true, find: subject.volumes},
		{name: "attachments", ofTarget: true, find: subject.attachments},
	}
	if r.backedUp {
		all = append(all, rule{name: "backups", ofTarget: true, find: subject.backups})
	}
	if r.migrates {
		all = append(all, rule{name: "migrations", find: subject.migrations})
	}
	if r.hasKeys {
		all = append(all, rule{name: "keys", ofTarget: true, find: subject.keys})
	}
	if r.opensRun {
		all = append(all, rule{name: "steps", find: subject.steps})
	}
	if r.vouched {
		all = append(all, rule{name: "promise", ofTarget: true, find: subject.promise})
	}
	if r.Idle {
		return all[:1]
	}
	for _, c := range all {
		if r.known || !c.ofTarget {
			due = append(due, c)
		}
	}
	return due
}

// advisories returns the checks that a plan has only if they have something to say. None can fail.
func (s subject) advisories() []rule {
	if s.Idle || !s.known {
		return nil
	}
	var due []rule
	if len(s.measuredSources()) > 0 {
		due = append(due, rule{name: "replicas", find: subject.replicas})
	}
	if s.setup().warns() {
		due = append(due, rule{name: "setup", find: subject.setup})
	}
	if found := s.consistency(); found.Servers > 0 || found.warns() {
		due = append(due, rule{name: "consistency", find: func(subject) Finding { return found }})
	}
	return due
}

// subject is everything that a check may look at.
type subject struct {
	state *fsm.State
	Request
	Evidence
}

// Finding holds the facts that a check has found. Each check has a type of its own.
type Finding interface {
	warns() bool

	// stake identifies the loss to which an operator consents. It must not change by the second.
	stake() string
}

// Result is the verdict of a check.
type Result string

// Values of Result.
const (
	Passed  Result = "ok"
	Warning Result = "warning" // the failover would start, but the operator should know this
	Failed  Result = "failed"  // the failover would be refused
)

// Check is one thing that decides how a failover would go.
type Check struct {
	Name    string
	Result  Result
	Finding Finding
}

// Plan is what a failover would do.
type Plan struct {
	Request

	Checks   []Check
	Possible bool   // no check has failed
	Version  string // changes with the request, the cluster's site, any result, and what stays behind
}

// Judge runs all checks of a request. It looks at every volume of the cluster.
func Judge(state *fsm.State, r Request, e Evidence) Plan {
	r.hasKeys = e.Keys.Volumes > 0
	s, p := subject{state, r, e}, Plan{Request: r, Possible: true}
	cl, _ := state.Cluster(r.Cluster)
	facts := fmt.Appendln(nil, r.Cluster, r.Group, r.From, r.To, r.Mode, cl.Epoch)
	for _, due := range append(rules(r), s.advisories()...) {
		c := Check{Name: due.name, Result: Passed, Finding: due.find(s)}
		switch {
		case due.vetoes(s) != nil:
			c.Result, p.Possible = Failed, false
		case c.Finding.warns():
			c.Result = Warning
		}
		p.Checks = append(p.Checks, c)
		facts = fmt.Appendln(facts, c.Name, c.Result, c.Finding.stake()) //mutant:plan-outlives-its-results
	}
	version := sha256.Sum256(facts)
	p.Version = hex.EncodeToString(version[:6])
	return p
}

// Vetoes returns the reason of each check that [Judge] would fail, the log's refusal first.
// Of the evidence it needs only Unreached and Measured, and those only if [Request.NeedsAnswers].
func Vetoes(state *fsm.State, r Request, e Evidence) (reasons []error) {
	for _, due := range rules(r) {
		if err := due.vetoes(subject{state, r, e}); err != nil {
			reasons = append(reasons, err)
		}
	}
	return reasons
}

// vetoes hides the evidence that a request does not gather. A plan has more of it, and could
// otherwise come to another verdict.
func (c rule) vetoes(s subject) error {
	if c.veto == nil {
		return nil
	}
	var gathered Evidence
	if s.NeedsAnswers() {
		gathered.Unreached, gathered.Measured = s.Unreached, s.Measured
	}
	return c.veto(subject{s.state, s.Request, gathered})
}
