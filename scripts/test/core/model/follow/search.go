// Package follow searches all states of one step of a run: two members take turns at evacuating
// one server. See ../README.md.
package follow

import "slices"

// The names of the mutants.
const (
	noClaim         = "step-unclaimed"
	anyLease        = "step-under-any-lease"
	outlivesLease   = "step-outlives-lease"
	noGrace         = "step-without-grace"
	assignBlind     = "step-assigned-blind"
	anyAttempt      = "step-of-any-attempt"
	earlyRelease    = "step-released-early"
	besideOldRun    = "step-beside-old-run"
	noIntent        = "step-without-intent"
	intentForgotten = "step-forgets-intent"
	noDoubt         = "step-without-doubt"
	noLook          = "step-without-look"
	trustsAnswer    = "step-trusts-answer"
)

// Variant is the model with at most one broken rule.
type Variant struct {
	Name, Rule string
	Harm       Harm // that the search must find; empty if every rule is kept
}

// Variants returns the correct model, and then its mutants.
func Variants() []Variant {
	return []Variant{
		{Name: "steps"},
		{noClaim, "a member claims its attempt through the log", Overlap},
		{anyLease, "claim and work belong to one unbroken lease", Overlap},
		{outlivesLease, "the work ends with the lease", Overlap},
		{noGrace, "a claimed step is assigned again only when its member is gone", Overlap},
		{assignBlind, "an assignment loses against a claim that the leader has not seen", Overlap},
		{anyAttempt, "claims and reports name their attempt", Overlap},
		{earlyRelease, "a member reports an interruption after the work has ended", Overlap},
		{besideOldRun, "a run waits for the members of the one that it supersedes", Overlap},
		{noIntent, "the intent is committed before the call", Twice},
		{intentForgotten, "the intent passes to the next run", Twice},
		{noDoubt, "a successor waits for a request that has left no trace yet", Twice},
		{noLook, "a server that Nova rebuilds gets no request", Twice},
		{trustsAnswer, "a server has followed only when Nova shows that", Silent},
	}
}

// Result is the outcome of a search.
type Result struct {
	States int
	Harm   Harm     // empty if no state has any
	Trace  []string // the shortest way to it
}

// visit is a state, and how the search first reached it.
type visit struct {
	state
	event

	from int
}

// Search visits every state, or stops at the first harm.
func (v Variant) Search() Result {
	visits, seen := []visit{{}}, map[state]bool{{}: true}
	for at := 0; at < len(visits); at++ {
		if harm := visits[at].harm(); harm != "" {
			return Result{len(visits), harm, trace(visits, at)}
		}
		m := moves{visits[at].state, v.Name, func(e event, next state) {
			if !seen[next] {
				seen[next], visits = true, append(visits, visit{next, e, at})
			}
		}}
		m.all()
	}
	return Result{States: len(visits)}
}

func trace(visits []visit, at int) (events []string) {
	for ; at > 0; at = visits[at].from {
		events = append(events, visits[at].who+" "+visits[at].what)
	}
	slices.Reverse(events)
	return events
}
