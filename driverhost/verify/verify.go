// Package verify checks a driver program against the driver contract. It needs no node: it
// plays the agent, on storage that the driver may change and fail over.
//
// Most rules of the contract are about the second time: a call that is repeated after a
// crash, a process that outlives its lease, a site that returns. The checks therefore kill
// and stop real processes.
package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// Config names a driver program and the storage that it works on. The checks
// can do without Target, Lab and Report.
type Config struct {
	Driver  process.Config // as an agent would start it
	Cluster string         // of the service; empty: none
	Target  string         // replication target to fail over to
	Lab     Lab            // for checks that read and write volumes, or interrupt a site

	// Agent is a command that runs [Agent] in a process of its own, which the checks kill
	// and stop.
	Agent []string

	Report func(Result) // called after each check
}

// Result is the outcome of one check.
type Result struct {
	Group   string  `json:"group"` // process, volumes or failover
	Rule    string  `json:"rule"`  // what must hold
	Outcome Outcome `json:"outcome"`
	Reason  string  `json:"reason,omitempty"` // why the check failed or was skipped
	Seconds float64 `json:"seconds"`
}

// Outcome is how a check ended.
type Outcome string

// The outcomes of a check.
const (
	Passed  Outcome = "passed"
	Failed  Outcome = "failed"
	Skipped Outcome = "skipped" // the driver or its storage does not support what the rule is about
)

// callTimeout bounds one check. A failover of the kit has few volumes.
const callTimeout = 5 * time.Minute

// skip returns the error of a check that does not apply.
func skip(format string, args ...any) error { return &skipError{fmt.Sprintf(format, args...)} }

type skipError struct{ reason string }

func (e *skipError) Error() string { return e.reason }

// check is one rule of the contract.
type check struct {
	rule string
	run  func(ctx context.Context) error
}

// run is the state that the checks of one run share.
type run struct {
	Config

	open  driverhost.Opener
	sites driverhost.SiteReader
	spy   *spy
	all   []Result

	driver driverhost.Process // nil before the driver is open and after it was closed
	lease  *lease
	token  driverhost.Token
	active string                 // the active site
	groups *driverhost.GroupSites // nil until a group has failed over alone
	loss   loss

	initiatorData string // what an exporter has reported for the kit's connector
	transferred   string // the volume whose owner was recorded

	identified map[string]string // identities of all sites; nil until each has one

	volumes  []driverhost.Volume // existing volumes
	snapshot *driverhost.Snapshot
	before   uint64        // volumes that the active site had at the start
	took     time.Duration // of the last failover
	stuck    bool          // a check is still running, so no other may begin
}

// Volumes returns how many volumes the storage of each site holds already. Run would create
// more volumes beside them, and fail all of them over.
func Volumes(ctx context.Context, cfg Config) (uint64, error) {
	read, err := process.NewReader(cfg.Driver)
	if err != nil {
		return 0, err
	}
	reports, err := read(ctx)
	var most uint64
	for _, r := range reports {
		most = max(most, r.Volumes)
	}
	return most, err
}

// Run makes all checks and returns their results. An error means that the checks could not
// begin.
func Run(ctx context.Context, cfg Config) ([]Result, error) {
	return runChosen(ctx, cfg, func(all []check) []check { return all })
}

// runChosen makes the checks that choose returns for each group.
func runChosen(ctx context.Context, cfg Config, choose func([]check) []check) ([]Result, error) {
	r := &run{Config: cfg, lease: newLease(longTerm), token: driverhost.Token{Epoch: 1, Claim: 1}, active: primary}
	r.spy = &spy{secrets: process.Secrets(cfg.Driver.Options, cfg.Driver.Secret)}
	cfg.Driver.KeepLog = true // the spy is its only reader
	var err error
	if r.open, err = process.New(cfg.Driver); err != nil {
		return nil, err
	}
	if r.sites, err = process.NewReader(cfg.Driver); err != nil {
		return nil, err
	}

	defer r.end()
	defer r.spy.watch(ctx, cfg.Driver.Lock)()
	r.group(ctx, "process", r.start())
	if r.driver == nil {
		return r.all, nil // every other check would fail for the same reason
	}

	r.group(ctx, "process", choose(r.opened()))
	r.group(ctx, "volumes", choose(r.volumeChecks()))
	r.group(ctx, "volumes", choose(r.optionalChecks()))
	r.group(ctx, "volumes", choose(r.scratchChecks()))
	r.group(ctx, "volumes", choose(r.pointChecks()))
	r.group(ctx, "volumes", choose(r.reopening(r.blocksChecks())))
	if r.driver == nil {
		return r.all, nil // it has not opened a second time
	}

	r.group(ctx, "failover", choose(r.reopening(slices.Concat(r.failoverChecks(), r.lossChecks(), r.pointFailoverChecks(), r.extraChecks()))))
	r.group(ctx, "volumes", choose(r.reopening(r.deletions())))
	r.group(ctx, "process", choose(r.endings()))
	return r.all, nil
}

// primary is the backend id of the primary site.
const primary = "default"

// group makes checks one after the other.
func (r *run) group(ctx context.Context, name string, checks []check) {
	for _, c := range checks {
		if ctx.Err() != nil || r.stuck {
			return
		}
		begin := time.Now()
		err := r.attempt(ctx, c)
		res := Result{Group: name, Rule: c.rule, Outcome: Passed, Seconds: time.Since(begin).Seconds()}
		if skipped, ok := errors.AsType[*skipError](err); ok {
			res.Outcome, res.Reason = Skipped, skipped.reason
		} else if err != nil {
			res.Outcome, res.Reason = Failed, err.Error()
		}
		r.all = append(r.all, res)
		if r.Report != nil {
			r.Report(res)
		}
	}
}

// errStuck means that a call does not return although its process was killed. Something
// that the driver started survives, and the next process may not start beside it.
var errStuck = errors.New("a call does not return although it was cancelled: are there processes that the driver started?")

// attempt runs a check for a limited time.
func (r *run) attempt(ctx context.Context, c check) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()

	done := make(chan error, 1)
	go func() { // if it is stuck, it ends with this program
		err := c.run(ctx)
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			err = fmt.Errorf("the check has not ended within %v; see whether the storage and its replication work: %w", callTimeout, err)
		}
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}

	// The check has been cancelled. Give it time to return before it counts as stuck.
	grace := time.NewTimer(max(2*r.Driver.Kill, 5*time.Second))
	defer grace.Stop()
	select {
	case err := <-done:
		return err
	case <-grace.C:
		r.stuck = true
		return errStuck
	}
}

// reopen replaces the driver's process. The driver may only use the storage that it has
// identified before.
func (r *run) reopen(ctx context.Context) error {
	if err := r.close(); err != nil && !errors.Is(err, driverhost.ErrDriverLost) {
		return err
	}
	identities, err := r.identities(ctx)
	if err != nil {
		return err
	}
	r.lease.hold()
	r.driver, err = r.open(ctx, driverhost.OpenRequest{
		Node: node, Host: host, Cluster: r.Cluster, ActiveBackendID: r.active, Token: r.token,
		Logger: r.spy.logger(), Identities: identities, Lease: r.lease,
	})
	if err != nil {
		r.driver = nil
		r.lease.drop()
	}
	return err
}

// reopening returns checks that first open the driver again if an earlier check has closed
// it and could not open it.
func (r *run) reopening(checks []check) []check {
	for i, c := range checks {
		checks[i].run = func(ctx context.Context) error {
			if r.driver == nil {
				if err := r.reopen(ctx); err != nil {
					return fmt.Errorf("open: %w", err)
				}
			}
			return c.run(ctx)
		}
	}
	return checks
}

// The names of the service that the kit plays.
const (
	node = "verify"
	host = "verify@driver"
)

// identities returns the identity of each site. Once all sites have one, the kit remembers
// them as the log of a deployment does.
func (r *run) identities(ctx context.Context) (map[string]string, error) {
	if r.identified != nil {
		return r.identified, nil
	}
	reports, err := r.sites(ctx)
	if err != nil {
		return nil, err
	}
	identities := map[string]string{}
	for _, s := range reports {
		if s.Identity != "" {
			identities[s.BackendID] = s.Identity
		}
	}
	if len(identities) == len(reports) {
		r.identified = identities
	}
	return identities, nil
}

func (r *run) close() error {
	if r.driver == nil {
		return nil
	}
	err := r.driver.Close()
	r.driver = nil
	r.lease.drop()
	return err
}

func (r *run) end() {
	if r.stuck {
		return // its check still uses the driver
	}
	_ = r.close() // the last check has closed the driver and looked at the error
	r.lease.stop()
}

// twice makes a call and repeats it, as an agent does after a crash.
func twice(call func() error) error {
	if err := call(); err != nil {
		return err
	}
	if err := call(); err != nil {
		return fmt.Errorf("the repeated call failed: %w", err)
	}
	return nil
}

// within repeats a try until it succeeds, and returns its last error after a while.
func within(ctx context.Context, patience time.Duration, try func() error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := try()
		if err == nil {
			return nil
		}
		if sleep.For(ctx, 200*time.Millisecond) != nil {
			return err
		}
	}
}

// wantError returns an error unless err wraps one of the errors that a rule allows.
func wantError(err error, allowed ...error) error {
	for _, want := range allowed {
		if errors.Is(err, want) {
			return nil
		}
	}
	return fmt.Errorf("got %q, want %q", cmp.Or(err, errors.New("no error")).Error(), errors.Join(allowed...).Error())
}

// logger returns a logger that passes the driver's lines to the spy.
func (s *spy) logger() hclog.Logger {
	return hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: s, JSONFormat: true})
}
