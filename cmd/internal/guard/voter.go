// Package guard is a node's part in self-fencing. A [Voter] grants leases to the guards of compute
// hosts, and a [Fence] revokes them. docs/design/guards.md has the argument for their safety.
package guard

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/text/visible"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard/lease"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	// recordInterval also bounds how often one guard can cause a log entry.
	recordInterval = 2 * time.Second
	commitTimeout  = time.Minute
)

// Log is the replicated log, as a node sees it.
type Log interface {
	Applied() *fsm.State
	// Propose returns nil once the local state includes cmd.
	Propose(ctx context.Context, request string, cmd fsm.Command) (index uint64, err error)
}

// Voter answers guards. It needs no leader and remembers no grant.
type Voter struct {
	Node   string
	Log    Log
	Logged func() (raftnode.Logged, error)
	Leads  func() bool
	Clock  func() time.Duration
	Logger hclog.Logger

	mu          sync.Mutex
	view        view
	viewExpires time.Duration
	reports     map[string]lease.Report  // the newest of each registered guard
	askedAt     map[string]time.Duration // by host, for about the length of a lease
	startedAt   time.Duration
}

// view is what a voter answers from. It is shared, because each copy of the state slows the next write.
type view struct {
	logged    raftnode.Logged
	committed *fsm.State
}

// TokenHash returns what the log keeps of a guard's token.
func TokenHash(token string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(token))) }

// hasToken compares exactly. Its caller also tries a token without the spaces that a copy may have added.
// The guard cannot remove them, because a token may have been registered with them.
func hasToken(g fsm.Guard, token string) bool {
	return subtle.ConstantTimeCompare([]byte(g.TokenHash), []byte(TokenHash(token))) == 1 //mutant:any-token-is-a-guard
}

// Answer answers a [lease.Request] in JSON.
func (v *Voter) Answer(body []byte) ([]byte, error) {
	var request lease.Request
	if json.Unmarshal(body, &request) != nil {
		return nil, api.ErrUnknownGuard
	}
	now, err := v.recentView()
	if err != nil {
		return nil, err
	}
	logged, _ := now.logged.State.Guard(request.Host)
	if !hasToken(logged, request.Token) && !hasToken(logged, strings.TrimSpace(request.Token)) {
		return nil, api.ErrUnknownGuard
	}
	if !request.Check {
		v.keepReport(request)
	}

	// A revocation counts as soon as it is in the log. An order counts only once it is committed.
	answer := lease.Answer{
		Node:      v.Node,
		State:     lease.Version{Lineage: now.committed.Lineage(), Index: now.committed.Index()},
		Voters:    now.logged.Voters,
		Addresses: now.logged.Addresses,
		Revoked:   revokedKeys(now.committed),
	}
	answer.Granted = now.logged.Counts && logged.Mode != fsm.GuardFenced //mutant:fenced-host-gets-a-grant,forgetful-voter-grants
	for _, use := range request.Uses {
		if !mayUse(now.logged.State, request.Host, use) { //mutant:voter-approves-by-its-commits
			answer.Refused = append(answer.Refused, use)
		}
	}

	g, known := now.committed.Guard(request.Host) //mutant:uncommitted-order-is-sent
	version := lease.Version{Lineage: answer.State.Lineage, Index: g.Version}
	lacksDisks := g.Disks && !request.Disks // the guard may have stored this order before its upgrade
	if known && (version.After(request.Obeyed) || lacksDisks) {
		answer.Order = &lease.Order{
			Version: version, Mode: lease.Mode(g.Mode), Hold: g.Hold, Exempt: g.Exempt, Disks: g.Disks, StartsCompute: g.StartsCompute,
		}
	}
	return json.Marshal(answer)
}

func revokedKeys(state *fsm.State) (keys []lease.NodeKey) {
	for k := range state.NodeKeys() {
		if k.Revoked && len(keys) < lease.MaxRevoked {
			keys = append(keys, lease.NodeKey{Node: k.Node, Key: k.Key})
		}
	}
	return keys
}

func mayUse(state *fsm.State, host string, use lease.Use) bool {
	if use.Volume == lease.NovaDisks { //mutant:voter-approves-any-disks
		return state.MayUseDisks(host, use.Guest)
	}
	return state.MayUseVolume(host, use.Guest, use.Volume)
}

// recentView returns a view that was at most [lease.MaxStateAge] old when the call began.
func (v *Voter) recentView() (view, error) {
	arrived := v.Clock()
	v.mu.Lock()
	defer v.mu.Unlock()
	if arrived < v.viewExpires { //mutant:voter-keeps-an-old-view
		return v.view, nil
	}
	expires := v.Clock() + lease.MaxStateAge
	logged, err := v.Logged()
	if err != nil {
		return view{}, err
	}
	v.view = view{logged: logged, committed: v.Log.Applied()}
	v.viewExpires = expires
	return v.view, nil
}

func (v *Voter) keepReport(request lease.Request) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.reports == nil {
		v.reports = map[string]lease.Report{}
	}
	v.reports[request.Host] = request.Report
	if v.askedAt == nil {
		v.askedAt = map[string]time.Duration{}
	}
	v.askedAt[request.Host] = v.Clock()
}

// IsDown reports whether a guard has not asked for the length of a lease. Only a voter can tell, because
// guards need not ask other nodes. The result is for operators, and no fence relies on it.
func (v *Voter) IsDown(host string) bool {
	now, err := v.recentView()
	if err != nil || !slices.Contains(now.logged.Voters, v.Node) {
		return false
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.isOverdue(max(v.askedAt[host], v.startedAt))
}

func (v *Voter) isOverdue(askedAt time.Duration) bool { return v.Clock()-askedAt > lease.Duration }

// takeReports also drops the view, which would otherwise keep an old state in memory.
func (v *Voter) takeReports() map[string]lease.Report {
	v.mu.Lock()
	defer v.mu.Unlock()
	reports := v.reports
	v.reports = nil
	maps.DeleteFunc(v.askedAt, func(_ string, at time.Duration) bool { return v.isOverdue(at) })
	v.view = view{}
	v.viewExpires = 0
	return reports
}

// Run commits the changes that guards report while this node leads, until ctx ends.
func (v *Voter) Run(ctx context.Context) error {
	v.mu.Lock()
	v.startedAt = v.Clock()
	v.mu.Unlock()
	for range ticks.Every(ctx, recordInterval) {
		reports := v.takeReports()
		if len(reports) > 0 && v.Leads() {
			v.recordReports(ctx, reports)
		}
	}
	return nil
}

// recordReports needs no retry, because each request repeats its guard's report.
func (v *Voter) recordReports(ctx context.Context, reports map[string]lease.Report) {
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	state := v.Log.Applied()
	exempt := state.ExemptVolumes()
	disks := state.GuardsMustStopDisks()
	for host, report := range reports {
		cmd := commandFor(state, host, report, exempt[host], disks)
		if cmd == nil {
			continue
		}
		if _, err := v.Log.Propose(ctx, "", cmd); err != nil {
			v.Logger.Debug("guard's report not recorded", "host", host, "error", err)
		}
	}
}

// commandFor returns the command that records a report, or nil if the report changes nothing.
func commandFor(state *fsm.State, host string, report lease.Report, exempt []string, disks bool) fsm.Command {
	g, _ := state.Guard(host)
	problem := fmt.Sprintf("%.255s", visible.Text(report.Problem))
	stopsDisks := report.Disks && g.Disks
	if report.Obeyed == (lease.Version{Lineage: state.Lineage(), Index: g.Version}) { //mutant:report-of-another-lineage
		cmd := fsm.ReportGuard{
			Host: host, Version: g.Version, Enforcing: report.Enforcing, StopsDisks: stopsDisks, Problem: problem, Exempt: exempt, Disks: disks,
		}
		if cmd.Changes(state) {
			return cmd
		}
		return nil
	}

	// Without a problem, the guard has only just got its order, or has just started.
	cmd := fsm.ReportGuardProblem{Host: host, Version: g.Version, Enforcing: report.Enforcing, StopsDisks: stopsDisks, Problem: problem}
	if problem != "" && cmd.Changes(state) {
		return cmd
	}
	return nil
}
