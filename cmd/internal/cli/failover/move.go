package failover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/client/advice"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Results of a move, besides the final phases of a failover.
const (
	resultPartly  = "partly"  // it is done, but a live member, a volume or a server did not follow
	resultRunning = "running" // it continues without this command
	resultRefused = "refused" // the cluster stays where it is
	resultUnknown = "unknown" // no node has answered; a repeated request is safe
)

// Results of a check in a plan.
const (
	checkPassed = "ok"
	checkFailed = "failed"
)

// move is the failover of one cluster away from a site.
type move struct {
	Cluster  string `json:"cluster"`
	Group    string `json:"group,omitempty"` // set if only this group is at the site
	From     string `json:"from"`
	To       string `json:"to"` // empty if the cluster cannot move
	Mode     string `json:"mode"`
	Failover string `json:"failover"` // its ID; empty if none has begun
	Result   string `json:"result"`   // done, failed, aborted or one of the results above; empty if a plan found nothing against it
	Why      string `json:"why"`      // what went wrong; may be empty
	Next     string `json:"next"`     // the next command to type; may be empty

	Plan *client.Plan `json:"plan,omitempty"` // only with --plan, and if a node has made one in time
	Run  *client.Run  `json:"run,omitempty"`  // only with --wait, and if the failover has one

	reason  string
	except  string // that flag of the command, with a space before it
	options client.RunOptions
	resumes bool            // it has left the site, and only its servers are to follow
	after   *move           // of the same cluster; it must end first
	before  client.Cluster  // when the user decided
	begun   client.Failover // without an ID if none has begun
	err     error           // why none has begun, or why its end is unknown
	code    int             // exit code
}

// look finds out where the cluster can go. If a failover
// from the site is under way, look adopts it, unless its steps would delay a forced one.
func (m *move) look(ctx context.Context, c *client.Client, to string) {
	if m.resume(ctx, c) {
		return
	}
	if id := underWay(m.before); id != "" {
		f, err := c.Failover(ctx, id)
		overtaken := f.Phase == client.PhasePreparing && m.Mode == client.Forced //mutant:site-failover-waits-for-a-step
		ended := f.Phase == client.PhaseFailed || f.Phase == client.PhaseAborted
		if err == nil && !ended && !overtaken && f.Group == "" && f.From == m.From && (to == "" || to == f.Target) {
			m.begun, m.To, m.Mode = f, f.Target, f.Mode
			return
		}
	}
	if m.before.ActiveBackendID == m.From {
		m.To, m.err = targetOf(m.before, to)
	}
}

// underWay returns the ID of a cluster's failover if that or its run has not ended.
func underWay(cl client.Cluster) string {
	if r := cl.Run; cl.Failover == "" && r != nil && r.Kind == client.KindFailover && !r.Finished() {
		return r.ID
	}
	return cl.Failover
}

// plan runs the preflight checks.
func (m *move) plan(ctx context.Context, c *client.Client) {
	if !m.due() {
		return
	}
	if p, err := c.PlanRun(ctx, m.asked()); err == nil {
		m.Plan = &p
	}
}

// targetOf returns the site that a cluster can switch to. Unlike a node, it never takes
// the site in use for the target.
func targetOf(cl client.Cluster, to string) (string, error) {
	others := slices.DeleteFunc(advice.SiteNames(cl), func(place string) bool { return place == cl.ActiveBackendID })
	list := strings.Join(others, ", ")
	var problem string
	switch {
	case len(others) == 0:
		problem = "it has no other site"
	case to != "" && !slices.Contains(others, to):
		problem = fmt.Sprintf("it has no site %s, only %s", to, list)
	case to == "" && len(others) > 1:
		problem = "it has several other sites, name one with --to: " + list
		for _, s := range advice.Sites(cl) {
			if s.Newer != "" {
				problem += fmt.Sprintf("; %s has newer data than %s", s.Newer, s.Name)
			}
		}
	default:
		return cmp.Or(to, others[0]), nil
	}
	return "", term.Exit(term.ExitRefused, errors.New(problem))
}

// subject names what moves.
func (m *move) subject() string {
	for _, g := range m.before.Groups {
		if g.ID == m.Group {
			return m.Cluster + ", group " + cmp.Or(g.Name, g.ID)
		}
	}
	return m.Cluster
}

// asked returns the request for the failover.
func (m *move) asked() client.RunRequest {
	return client.RunRequest{RunOptions: m.options, FailoverRequest: client.FailoverRequest{
		Cluster: m.Cluster, BackendID: m.To, Mode: m.Mode, Reason: m.reason, Group: m.Group, AllowAttached: m.Group != "",
	}}
}

// due reports whether the failover must still be requested.
func (m *move) due() bool { return m.begun.ID == "" && m.err == nil }

// request starts the failover unless the cluster has changed its site since the user
// decided.
func (m *move) request(ctx context.Context, c *client.Client) {
	if !m.due() {
		return
	}
	now, err := c.Cluster(ctx, m.Cluster)
	switch {
	case err != nil:
		m.err = err
	case m.Group != "" && !slices.ContainsFunc(now.Groups, func(g client.GroupSite) bool { return g.ID == m.Group && g.Site == m.From }):
		m.err = term.Exit(term.ExitRefused, fmt.Errorf("it has left %s in the meantime", m.From))
	case m.Group == "" && now.Epoch != m.before.Epoch: //mutant:site-failover-of-a-cluster-that-left
		m.err = term.Exit(term.ExitRefused, fmt.Errorf("it has switched to %s in the meantime", now.ActiveBackendID))
	default:
		m.begun, m.err = c.RequestRun(ctx, m.asked(), m.key(now.Index)) //mutant:site-failover-repeated-as-new
	}
}

// key returns the idempotency key of the request. It is the same until the cluster changes,
// which it does when a failover begins and when it ends. So a request that still travels
// when the user repeats the command has no second effect, but a failover that has failed
// can be repeated.
func (m *move) key(index uint64) string {
	if m.resumes && m.before.Run != nil { // the cluster does not change
		index = m.before.Run.Index
	}
	return uuid.NewSHA1(uuid.NameSpaceURL, fmt.Appendf(nil, "lockstep site failover %q %d", []string{m.Cluster + m.Group, m.To, m.Mode, m.reason}, index)).String()
}

// watch follows the failover and its run to their end.
func (m *move) watch(ctx context.Context, c *client.Client, j *journal) {
	if m.begun.ID == "" {
		return
	}
	if m.begun.Run == "" {
		j.failover, m.err = follow(ctx, c, m.begun, j)
	} else if m.err = j.await(ctx, c, m.begun.Run); m.err == nil {
		m.Run = &j.run
	}
	if j.failover.Phase != "" {
		m.begun = j.failover
	}
}

// foresee says what the plan promises. A plan has no result if the failover would begin.
func (m *move) foresee() {
	switch {
	case m.begun.ID != "":
		m.Failover, m.Result = m.begun.ID, resultRunning
	case m.err != nil:
		m.Result, m.Why, m.code = resultRefused, m.err.Error(), term.ExitRefused
	case m.Plan != nil && !m.Plan.Possible:
		m.Result, m.code = resultRefused, term.ExitRefused
		for _, c := range m.Plan.Checks {
			if c.Result == checkFailed {
				m.Why = strings.TrimPrefix(m.Why+"; "+c.Message, "; ")
			}
		}
	}
}

// settle says how the failover went, and what to do next.
func (m *move) settle() {
	f := m.begun
	m.Plan = nil // the table has shown it
	if f.ID == "" {
		m.settleWithout()
		return
	}
	m.Failover, m.Result = f.ID, f.Phase
	if err := verdict(f); err != nil {
		m.code = term.ExitCode(err)
	}
	switch {
	case m.Run != nil && runVerdict(*m.Run) != nil:
		m.Result, m.Why, m.Next, m.code = client.PhaseFailed, cmp.Or(m.Run.Error, advice.Run(*m.Run).Text), "lockstep run show "+f.Run, term.ExitCode(runVerdict(*m.Run))
		if f.Phase == client.PhaseDone {
			m.Result = resultPartly
		}
	case m.Run == nil && f.Run != "":
		m.Result, m.Why, m.Next, m.code = resultRunning, "its run has not ended", watchCommand(f), term.ExitRunning
	case !f.Finished():
		m.Result, m.Why, m.Next, m.code = resultRunning, advice.Progress(f), watchCommand(f), term.ExitRunning
	case f.Partial():
		m.Result, m.Why, m.Next = resultPartly, laggards(f), "lockstep failovers show "+f.ID
	case f.Phase != client.PhaseDone:
		m.Why, m.Next = f.Error, m.alone()+" --wait"
	case m.Run != nil && m.Run.Asked.Enable:
	case !advice.Unneeded(f) && f.Target != "default" && m.Group == "": // the first site enables the cluster again
		m.Next = "lockstep cluster enable " + m.Cluster
	}
	if n := f.Results.Unreplicated; n > 0 && m.Why == "" {
		m.Why = fmt.Sprintf("%s without replication stayed: lockstep failovers show %s", explain.Count(n, "volume"), f.ID)
	}
}

// settleWithout says why no failover has begun.
func (m *move) settleWithout() {
	m.Result, m.Why, m.code = resultRefused, m.err.Error(), term.ExitCode(m.err)
	switch {
	case m.To == "" && len(advice.SiteNames(m.before)) > 2:
		m.Next = m.siteCommand() + " --to SITE" + m.runFlags()
	case m.To == "":
		m.Next = "lockstep cluster show " + m.Cluster
	case m.code == term.ExitRefused:
		m.Next = m.alone() + " --plan"
	default:
		m.Result, m.Next = resultUnknown, m.siteCommand()+m.runFlags()
	}
}

// siteCommand begins a repeated command, which must spare the same clusters.
func (m *move) siteCommand() string { return "lockstep failover --site " + m.From + m.except }

// alone returns the command that fails over only this cluster, unless its servers move with those of others.
func (m *move) alone() string {
	command := "lockstep failover " + m.Cluster + " " + m.To
	if len(m.options.With) > 0 {
		command = m.siteCommand() + " --to " + m.To
	}
	if m.Group != "" {
		command += " --group " + m.Group + " --allow-attached"
	}
	return command + m.runFlags()
}

// runFlags spells the mode and the options of the run, which a repeated command must not drop.
func (m *move) runFlags() (flags string) {
	if m.Mode != client.Forced {
		flags += " --mode " + m.Mode
	}
	if m.options.Servers {
		flags += " --servers"
	}
	if len(m.options.LostHosts) > 0 {
		flags += " --lost-host " + strings.Join(m.options.LostHosts, ",")
	}
	if m.options.HostsOff {
		flags += " --hosts-off"
	}
	flags += advice.LeaveFlags(m.options)
	if m.options.Enable {
		flags += " --enable"
	}
	return flags
}

// verdictOf returns an error with the worst exit code of all moves. It is worse if a
// cluster stays than if a part of it does.
func verdictOf(moves []*move) error {
	order := []int{term.ExitDone, term.ExitPartly, term.ExitRunning, term.ExitRefused, term.ExitNoLeader, term.ExitError}
	worst, bad, results := 0, 0, map[string]int{}
	for _, m := range moves {
		if m.code != term.ExitDone {
			bad++
			results[m.Result]++
		}
		worst = max(worst, slices.Index(order, m.code))
	}
	if bad == 0 {
		return nil
	}
	var parts []string
	for _, result := range slices.Sorted(maps.Keys(results)) {
		parts = append(parts, fmt.Sprintf("%d %s", results[result], result))
	}
	return term.Exit(order[worst], fmt.Errorf("%d of %s not done: %s", bad, explain.Count(len(moves), "cluster"), strings.Join(parts, ", ")))
}
