package sim

import (
	"context"
	"errors"
	"hash/fnv"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// driver is one driver process of an array. life.go simulates its end. A new driver knows
// nothing that an earlier one was told.
type driver struct {
	driverhost.Defaults

	array  *Array
	host   string
	agent  *process
	lease  driverhost.Deadline
	report func(stuck bool) // reports to the agent's worker whether the process survived a kill

	late   lateness          // guarded by Array.mu
	found  map[uint64]uint64 // by incarnation that has used the storage: the log index at which the driver saw that; guarded by Array.mu
	killed chan struct{}     // closed when the process is killed
	gone   chan struct{}     // closed when the process has exited
	kill   func()
	exit   func()

	mu    sync.Mutex
	held  *grant        // the latest lease that the process knows
	wedge chan struct{} // closed when the kernel releases the process; nil unless it is stuck
}

var (
	_ driverhost.Process = (*driver)(nil)

	errBroken  = errors.New("connection to the array lost")
	errRefused = errors.New("the array says no")
)

// opener returns an opener for the drivers of one agent process.
func (a *Array) opener(agent *process) driverhost.Opener {
	return func(ctx context.Context, req driverhost.OpenRequest) (driverhost.Process, error) {
		if !agent.runs() {
			return nil, errKilled
		}
		if a.exclusive && req.Cluster != "" {
			return nil, errors.Join(errors.ErrUnsupported, driverhost.ErrNothingLeft)
		}
		d := &driver{array: a, host: req.Host, agent: agent, lease: req.Lease, report: req.OnStuck, found: map[uint64]uint64{}, killed: make(chan struct{}), gone: make(chan struct{})}
		d.kill = sync.OnceFunc(func() { close(d.killed) })
		d.exit = sync.OnceFunc(func() { a.unlock(d) })
		if err := d.awaitPredecessor(ctx, req.ActiveBackendID); err != nil {
			return nil, err
		}
		if err := a.mayOpen(req.Host); err != nil {
			d.exit()
			return nil, err
		}
		until, _ := req.Lease.Deadline()
		if _, err := d.extend(until); err != nil {
			d.exit()
			return nil, err
		}
		a.g23OneOpenDriver(d)
		a.processes.Go(d.live)
		a.processes.Go(func() { d.compete(req) }) //nolint:contextcheck // the process outlives ctx
		return d, nil
	}
}

// awaitPredecessor waits for the lock on the service. A driver that outlived its agent may
// still hold it.
func (d *driver) awaitPredecessor(ctx context.Context, site string) error {
	patience := time.NewTimer(killAfter() + reapWithin())
	defer patience.Stop()
	stuck := false
	for !d.array.lock(d, site) {
		select {
		case <-d.array.owner(d.host):
		case <-patience.C:
			stuck = true
			d.array.toReport(d.array.driver(d.host), d.agent)
			d.report(true)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if stuck {
		d.report(false)
	}
	return nil
}

// lock tries to take the lock for the drivers of a host.
func (a *Array) lock(d *driver, site string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.drivers[d.host] != nil {
		a.stats.Add("driver: waits for an orphan", 1)
		return false
	}
	a.drivers[d.host] = d
	a.switches[d.host], a.sites[d.host] = 0, site
	return true
}

// unlock releases the lock when a driver's process has exited.
func (a *Array) unlock(d *driver) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.drivers[d.host] == d {
		delete(a.drivers, d.host)
	}
	close(d.gone)
}

// driver returns the running driver of a host, or nil.
func (a *Array) driver(host string) *driver {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.drivers[host]
}

// owner returns a channel that is closed when the driver that holds the lock has exited.
func (a *Array) owner(host string) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if d := a.drivers[host]; d != nil {
		return d.gone
	}
	exited := make(chan struct{})
	close(exited)
	return exited
}

// Close implements [io.Closer]. Like the real driver, it waits only for a limited time.
func (d *driver) Close() error {
	if !d.agent.lives() {
		return nil // a dead agent cannot end its drivers
	}
	d.kill()
	select {
	case <-d.gone:
		return nil
	case <-time.After(lease().Kill):
		return errors.New("the driver's process does not end")
	}
}

// during makes a call. The call takes effect after wait, unless it is cancelled first.
func (d *driver) during(ctx context.Context, c *call, wait time.Duration) error {
	g, err := d.begin(ctx, c)
	if err != nil {
		return err
	}
	defer d.array.leave(c)
	return d.work(ctx, g, wait)
}

// begin sends a request as the agent does, with the deadline of the lease for the call.
func (d *driver) begin(ctx context.Context, c *call) (*grant, error) {
	if !d.agent.runs() {
		return nil, errKilled
	}
	given := driverhost.DeadlineOf(ctx)
	if given == nil {
		given = d.lease
	}
	until, _ := given.Deadline()
	if until <= 0 {
		return nil, driverhost.ErrLeaseEnded
	}
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	select {
	case <-d.killed:
		<-d.gone
		return nil, driverhost.ErrDriverLost
	default:
	}
	g, err := d.extend(until)
	if err != nil {
		return nil, err
	}
	c.driver, c.host, c.slept = d, d.host, d.agent.slept()
	return g, d.array.enter(c)
}

// work waits for the storage, and for a stuck process until the kernel releases it. If the
// process is killed, the call ends with it.
func (d *driver) work(ctx context.Context, g *grant, wait time.Duration) error {
	err := d.await(ctx, g, wait)
	if held := d.wedged(); held != nil {
		<-held
		if err == nil {
			err = d.mayAsk(g)
		}
	}
	select {
	case <-d.killed:
		<-d.gone
		return driverhost.ErrDriverLost
	default:
		return err
	}
}

// await waits for the storage, or until the call is cancelled. The process also cancels
// the call by itself at the deadline, because its agent may be stopped or dead.
func (d *driver) await(ctx context.Context, g *grant, wait time.Duration) error {
	done := time.NewTimer(wait)
	defer done.Stop()
	cancelled, resumed := ctx.Done(), (<-chan struct{})(nil)
	for {
		expire := time.NewTimer(d.agent.left(d.until(g)))
		select {
		case <-done.C:
			d.agent.machineRuns()
			return d.mayAsk(g) // the process resumes, and checks whether it may continue
		case <-expire.C:
			if d.agent.machineRuns(); d.mayAsk(g) != nil {
				return d.letGo(driverhost.ErrLeaseEnded)
			}
		case <-cancelled:
			if resumed = d.agent.stopped(); resumed == nil && d.agent.lives() {
				return d.letGo(context.Cause(ctx))
			}
			cancelled = nil // the agent cannot tell the process
		case <-resumed:
			cancelled, resumed = ctx.Done(), nil
		case <-d.killed:
			return driverhost.ErrDriverLost
		}
		expire.Stop()
	}
}

// letGo ends a cancelled call after a delay.
func (d *driver) letGo(cause error) error {
	select {
	case <-time.After(d.array.patience()):
	case <-d.killed:
	}
	return cause
}

func (a *Array) patience() time.Duration {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.letGo
}

func (d *driver) Failover(ctx context.Context, req driverhost.FailoverRequest) (driverhost.FailoverResult, error) {
	var none driverhost.FailoverResult
	b, slow := d.array.behaviour()
	c := &call{kind: promoteCall, epoch: req.Token.Epoch, claim: req.Token.Claim, survey: strings.HasPrefix(req.ID, "survey-")}
	g, err := d.begin(ctx, c)
	if err != nil {
		return none, err
	}
	defer d.array.leave(c)
	err = d.workInSteps(ctx, g, slow)
	if b == Hang && err == nil {
		err = d.work(ctx, g, time.Hour)
	}
	switch {
	case b == LateButYes && err != nil && d.agent.lives() && !d.array.isFenced(c):
		return none, d.array.promote(c, req)
	case err != nil:
		return none, err
	case b == Refuse:
		d.array.withdraw(c)
		return none, driverhost.ErrUnableToFailOver
	case b == Invalid:
		d.array.withdraw(c)
		return none, driverhost.ErrInvalidReplicationTarget
	case b == NotBegin:
		d.array.withdraw(c)
		return none, driverhost.ErrNotBegun
	}
	if err := d.array.promote(c, req); err != nil {
		return none, err
	}
	d.switchIfExclusive(req.Target)
	if b == Break {
		return none, errBroken
	}
	result := driverhost.FailoverResult{OldSite: d.array.oldSite(req)}
	if b == SomeFail {
		result.Volumes = d.someFail(req)
	}
	return result, nil
}

// workInSteps is like work, and reports progress after each step.
func (d *driver) workInSteps(ctx context.Context, g *grant, wait time.Duration) error {
	const step = 2 * time.Second
	for left := wait; ; left -= step {
		if err := d.work(ctx, g, min(left, step)); err != nil {
			return err
		}
		driverhost.ReportProgress(ctx)
		if left <= step {
			return nil
		}
	}
}

// Capabilities implements [driverhost.Driver].
func (d *driver) Capabilities() driverhost.Capabilities {
	return driverhost.Capabilities{
		Failover: true, ActiveActive: !d.array.exclusive, Demote: true, Groups: true,
		Reprotect: true, Manage: true, Retype: true, Drill: d.array.copies != nil,
	}
}

// someFail returns the results of about half of the volumes, which failed.
func (d *driver) someFail(req driverhost.FailoverRequest) (results []driverhost.VolumeResult) {
	var failed []string
	for _, v := range req.Volumes {
		h := fnv.New32a()
		_, _ = h.Write([]byte(v.ID))
		if bad := h.Sum32()%2 == 0; bad {
			failed = append(failed, v.ID)
			results = append(results, driverhost.VolumeResult{VolumeID: v.ID, Failed: true, Error: "not in sync"})
		}
	}
	d.array.stats.Add("promotion: volumes failed", len(failed))
	d.array.reportFailed(req.Token.Claim, failed)
	return results
}

func (d *driver) Demote(ctx context.Context, req driverhost.DemoteRequest) error {
	c := &call{kind: promoteCall, epoch: req.Token.Epoch, claim: req.Token.Claim}
	if err := d.during(ctx, c, d.array.opTime); err != nil {
		return err
	}
	err := d.array.demote(req)
	if err != nil {
		d.array.withdraw(c)
	}
	return err
}

func (d *driver) FailoverCompleted(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	c := &call{kind: switchCall, epoch: req.Token.Epoch, claim: req.Token.Claim}
	g, err := d.begin(ctx, c)
	if err != nil {
		return err
	}
	defer d.array.leave(c)
	for {
		if err := d.work(ctx, g, time.Millisecond); err != nil {
			return err
		}
		if !d.array.isStuck(d.host) {
			break
		}
	}
	d.array.mu.Lock()
	defer d.array.mu.Unlock()
	if err := d.array.refuse[d.host]; err != nil {
		return err
	}
	if d.array.fences(c) {
		return driverhost.ErrFenced
	}
	d.array.tokens.show(c)
	d.array.switches[d.host], d.array.sites[d.host] = req.Token.Epoch, req.ActiveBackendID
	return nil
}

func (d *driver) FreezeBackend(ctx context.Context, token driverhost.Token) error {
	return d.freeze(ctx, token, "freeze")
}

func (d *driver) ThawBackend(ctx context.Context, token driverhost.Token) error {
	return d.freeze(ctx, token, "thaw")
}

func (d *driver) freeze(ctx context.Context, token driverhost.Token, what string) error {
	if err := d.during(ctx, &call{kind: freezeCall, epoch: token.Epoch, claim: token.Claim, work: "freeze or thaw"}, time.Millisecond); err != nil {
		return err
	}
	d.array.mu.Lock()
	defer d.array.mu.Unlock()
	d.array.freezes = append(d.array.freezes, what)
	return nil
}

func (d *driver) ExtendVolume(ctx context.Context, req driverhost.ExtendVolumeRequest) (driverhost.VolumeUpdate, error) {
	return driverhost.VolumeUpdate{}, d.volume(ctx, "extension", req.Token, req.Volume, nil)
}

func (d *driver) CreateSnapshot(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.SnapshotUpdate, error) {
	return driverhost.SnapshotUpdate{}, d.volume(ctx, "creation of snapshot "+req.Snapshot.ID, req.Token, req.Snapshot.Volume, nil)
}

func (d *driver) DeleteSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error {
	return d.volume(ctx, "deletion of snapshot "+req.Snapshot.ID, req.Token, req.Snapshot.Volume, nil)
}

// Sites implements [driverhost.Driver].
func (d *driver) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	d.array.mu.Lock()
	d.look()
	d.array.mu.Unlock()
	return d.array.Sites(ctx)
}

func (d *driver) Stats(context.Context) (driverhost.Stats, error) { return driverhost.Stats{}, nil }
