package fsm

import (
	"cmp"
	"time"
)

// Autopilot holds the rules by which the leader changes the votes and the members of the
// deployment by itself. A rule may be nil, which means that it is not set here.
type Autopilot struct {
	Voters            *int           `cbor:"1,keyasint,omitempty"` // maximum number of voters
	ReplaceVoterAfter *time.Duration `cbor:"2,keyasint,omitempty"` // silence of a voter after which another node takes its vote
	RemoveNodeAfter   *time.Duration `cbor:"3,keyasint,omitempty"` // silence of a node without a vote after which it is removed; 0: never
}

// The names of the rules in the API and in the configuration of a node.
const (
	RuleVoters            = "voters"
	RuleReplaceVoterAfter = "replace_voter_after"
	RuleRemoveNodeAfter   = "remove_node_after"
)

// Over merges two sets of rules. Those of a take precedence, and below fills the gaps.
func (a Autopilot) Over(below Autopilot) Autopilot {
	return Autopilot{
		Voters:            cmp.Or(a.Voters, below.Voters),
		ReplaceVoterAfter: cmp.Or(a.ReplaceVoterAfter, below.ReplaceVoterAfter),
		RemoveNodeAfter:   cmp.Or(a.RemoveNodeAfter, below.RemoveNodeAfter),
	}
}

// Set returns the names of the rules that a sets.
func (a Autopilot) Set() []string {
	names := []string{}
	if a.Voters != nil {
		names = append(names, RuleVoters)
	}
	if a.ReplaceVoterAfter != nil {
		names = append(names, RuleReplaceVoterAfter)
	}
	if a.RemoveNodeAfter != nil {
		names = append(names, RuleRemoveNodeAfter)
	}
	return names
}

// Check returns a refusal for each rule that is out of bounds. The configuration of a node
// has the same bounds. To remove a node sooner than after an hour could remove one that is
// being repaired.
func (a Autopilot) Check() (wrong []*Refusal) {
	check := func(holds bool, rule string, value any, allowed ...string) {
		if !holds {
			wrong = append(wrong, refuseField(ErrInvalid, RuleInvalid, rule, value).allowing(allowed...))
		}
	}
	if v := a.Voters; v != nil {
		check(*v >= 1 && *v <= 7, RuleVoters, *v, "1..7")
	}
	if d := a.ReplaceVoterAfter; d != nil {
		check(*d >= time.Second && *d <= 24*time.Hour, RuleReplaceVoterAfter, *d, "1s..24h")
	}
	if d := a.RemoveNodeAfter; d != nil {
		check(*d == 0 || *d >= time.Hour && *d <= 365*24*time.Hour, RuleRemoveNodeAfter, *d, "0s", "1h..8760h") //mutant:node-removed-during-a-repair
	}
	return wrong
}

// Autopilot returns the rules that operators have set for the whole deployment. The
// configuration of the leader's node gives the others.
func (s *State) Autopilot() Autopilot { return s.autopilot }

// SetAutopilot sets rules for the whole deployment, and keeps those that it does not name.
type SetAutopilot struct {
	Rules Autopilot `cbor:"1,keyasint,omitzero"`
	Unset []string  `cbor:"2,keyasint,omitempty"` // names of rules that the configuration gives again
}

func (c SetAutopilot) apply(s *State, _ Meta) error {
	rules, err := c.over(s.autopilot)
	if err != nil {
		return err
	}
	s.autopilot = rules
	return nil
}

// over returns the rules after the change.
func (c SetAutopilot) over(rules Autopilot) (Autopilot, error) {
	if wrong := c.Rules.Check(); len(wrong) > 0 {
		return Autopilot{}, wrong[0]
	}
	for _, rule := range c.Unset {
		switch rule {
		case RuleVoters:
			rules.Voters = nil
		case RuleReplaceVoterAfter:
			rules.ReplaceVoterAfter = nil
		case RuleRemoveNodeAfter:
			rules.RemoveNodeAfter = nil
		default:
			return Autopilot{}, refuseField(ErrInvalid, RuleInvalid, "unset", rule).allowing(RuleVoters, RuleReplaceVoterAfter, RuleRemoveNodeAfter)
		}
	}
	return c.Rules.Over(rules), nil //mutant:one-rule-unsets-the-others
}
