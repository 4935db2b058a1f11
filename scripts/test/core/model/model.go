package main

import (
	"flag"
	"fmt"
	"strconv"
)

// model is one configuration: its size, its budget of faults, and the rules that are
// broken on purpose. Times are in ticks.
type model struct {
	nodes    int
	clusters int
	failing  int // clusters with failovers; the others must not notice

	leaseOf   [maxNodes]uint8 // L of each node
	killOf    [maxNodes]uint8 // K of each node
	grace     uint8           // G of the leader
	drift     uint8           // ticks that a clock may lose during one lease
	lag       uint8           // ticks for which a deposed leader may still answer
	extraWait uint8           // additional wait of a new leader, beyond G
	mixed     bool            // the nodes have different timings

	failovers  uint8
	attempts   uint8
	elections  uint8
	crashes    uint8
	pauses     uint8
	hangs      uint8
	recoveries uint8

	pauseMachine bool
	pauseAgent   bool
	again        bool // the leader may win the next election itself
	recall       bool // the voters tell a new leader when they last confirmed an earlier term
	gathers      bool // the leader counts reports of drains and switches that are still in transit
	orphans      bool // a driver process survives its agent
	refusals     bool // a driver may refuse to promote
	outcomes     bool // outcomes may be unknown, and every report names its claim
	unbegun      bool // a driver may report that it did not begin
	planned      bool // planned failovers: demote and reopen
	results      bool // executors stage results before the switch
	overtaking   bool // a report may arrive after a later claim
	aborts       bool
	volumes      bool // members make volume calls
	deadlines    bool // members and executors that take too long are refused their lease
	eager        bool // the leader applies entries at once
	stuck        bool // a call that hangs survives a kill
	token        bool // the storage rejects old fencing tokens, so that outdated calls do no harm

	leases bool // check the lease property in addition to the guarantees
	live   bool // check that every state can converge

	gate  gateKind
	flaws flaws
}

// standard returns the model with the smallest safe timing and no faults.
func standard() model {
	m := model{
		nodes: 2, clusters: 1, failing: 1, grace: 2, failovers: 1, attempts: 2,
		volumes: true, eager: true, leases: true,
	}
	for i := range maxNodes {
		m.leaseOf[i], m.killOf[i] = 1, 1
	}
	return m
}

// count is a flag for a small number.
type count struct{ to *uint8 }

func (c count) String() string {
	if c.to == nil {
		return "0"
	}
	return strconv.Itoa(int(*c.to))
}

func (c count) Set(text string) error {
	n, err := strconv.ParseUint(text, 10, 4)
	if err != nil {
		return fmt.Errorf("%q must be a number from 0 to 15", text)
	}
	*c.to = uint8(n)
	return nil
}

// all is a flag that sets the same number for every node.
type all struct{ to *[maxNodes]uint8 }

func (a all) String() string {
	if a.to == nil {
		return "1"
	}
	return strconv.Itoa(int(a.to[0]))
}

func (a all) Set(text string) error {
	for i := range a.to {
		if err := (count{&a.to[i]}).Set(text); err != nil {
			return err
		}
	}
	return nil
}

// define registers the model's fields as flags.
func (m *model) define(f *flag.FlagSet) {
	f.IntVar(&m.nodes, "nodes", m.nodes, "nodes, 2 or 3")
	f.Var(all{&m.leaseOf}, "lease", "L: ticks of a lease")
	f.Var(all{&m.killOf}, "kill", "K: ticks from the end of a lease until its calls are dead")
	for name, v := range map[string]struct {
		to   *uint8
		help string
	}{
		"grace":      {&m.grace, "G: ticks until a member counts as gone"},
		"drift":      {&m.drift, "ticks that a clock may lose under one lease"},
		"lag":        {&m.lag, "ticks for which a deposed leader may still answer"},
		"extra-wait": {&m.extraWait, "ticks that a new leader waits beyond G"},
		"failovers":  {&m.failovers, "number of failovers"},
		"attempts":   {&m.attempts, "attempts of each failover"},
		"elections":  {&m.elections, "elections while there is a leader"},
		"crashes":    {&m.crashes, "crashes of agents"},
		"pauses":     {&m.pauses, "pauses of machines or agents"},
		"hangs":      {&m.hangs, "volume calls that do not end by themselves"},
		"recoveries": {&m.recoveries, "0 or 1: the deployment continues with one node, and leaves the others behind"},
	} {
		f.Var(count{v.to}, name, v.help)
	}
	for name, v := range map[string]struct {
		to   *bool
		help string
	}{
		"pause-machine": {&m.pauseMachine, "a pause stops the whole machine"},
		"pause-agent":   {&m.pauseAgent, "a pause stops the agent, but not its driver"},
		"again":         {&m.again, "the leader may win the next election itself"},
		"recall":        {&m.recall, "a new leader waits from the last confirmation of an earlier term, not from its election"},
		"gathers":       {&m.gathers, "the leader counts reports that are not committed yet"},
		"orphans":       {&m.orphans, "driver processes outlive their agent"},
		"refusals":      {&m.refusals, "drivers may refuse"},
		"outcomes":      {&m.outcomes, "outcomes may be unknown"},
		"unbegun":       {&m.unbegun, "drivers may say that they could not begin; wants -outcomes"},
		"planned":       {&m.planned, "failovers are planned switchovers; wants -outcomes"},
		"results":       {&m.results, "results are staged; wants -outcomes"},
		"overtaking":    {&m.overtaking, "reports may arrive after a later claim"},
		"aborts":        {&m.aborts, "clients abort"},
		"volumes":       {&m.volumes, "members make volume calls"},
		"deadlines":     {&m.deadlines, "steps that take too long are ended"},
		"eager":         {&m.eager, "the leader applies at once"},
		"stuck":         {&m.stuck, "a call that hangs cannot be killed either"},
		"token":         {&m.token, "storages compare fencing tokens"},
		"leases":        {&m.leases, "check leases, not the guarantees alone"},
		"live":          {&m.live, "check that every state can converge"},
	} {
		f.BoolVar(v.to, name, *v.to, v.help)
	}
}

// validate rejects a configuration that the model cannot represent.
func (m *model) validate() error {
	switch {
	case m.nodes < 2 || m.nodes > maxNodes:
		return fmt.Errorf("nodes %d must be 2 or %d", m.nodes, maxNodes)
	case (m.planned || m.results || m.unbegun) && !m.outcomes:
		return fmt.Errorf("planned, results and unbegun want outcomes")
	case m.recoveries > 1:
		return fmt.Errorf("recoveries %d must be 0 or 1", m.recoveries)
	case m.pauses > 0 && !m.pauseMachine && !m.pauseAgent:
		return fmt.Errorf("pauses want pause-machine, pause-agent or both")
	}
	for i, l := range m.leaseOf[:m.nodes] {
		if l == 0 || m.killOf[i] == 0 || m.grace == 0 {
			return fmt.Errorf("lease, kill and grace must be positive")
		}
	}
	return nil
}
