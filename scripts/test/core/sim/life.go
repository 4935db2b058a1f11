package sim

import (
	"math"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// killAfter and reapWithin are the parts of K, as in driverhost/process. After its lease,
// a process is first killed, then reported as stuck if it does not exit in time.
func killAfter() time.Duration  { return lease().Kill / 2 }
func reapWithin() time.Duration { return lease().Kill / 4 }

// grant is one unbroken lease on the driver process's side. driver.mu guards it.
type grant struct{ until time.Duration }

// extend extends the lease to until, on the machine's clock, and returns it. An expired
// lease stays expired, and calls under it stay cancelled.
func (d *driver) extend(until time.Duration) (*grant, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.agent.clock()
	if until <= now {
		return nil, driverhost.ErrLeaseEnded
	}
	if d.held == nil || d.held.until <= now {
		d.held = &grant{}
	}
	d.held.until = max(d.held.until, until)
	return d.held, nil
}

// until returns the end of a lease, as far as the process knows.
func (d *driver) until(g *grant) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return g.until
}

// deadline returns the end of the latest lease that the process knows.
func (d *driver) deadline() time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.held.until
}

// mayAsk returns an error after the end of the lease. The driver calls it right before
// each request to the storage.
func (d *driver) mayAsk(g *grant) error {
	if d.until(g) <= d.agent.clock() {
		return driverhost.ErrLeaseEnded
	}
	return nil
}

// live receives renewals of the lease while the agent runs. It ends the process after its
// deadline, whether or not the agent runs.
func (d *driver) live() {
	givenUp := math.MaxInt64 - killAfter() // time at which the agent gave up the lease
	for {
		d.agent.machineRuns()
		if d.agent.clock() >= min(d.deadline(), givenUp)+killAfter() {
			d.kill()
		}
		var renewed <-chan struct{}
		if d.agent.awake() {
			var until time.Duration
			until, renewed = d.lease.Deadline()
			if _, err := d.extend(until); err == nil {
				givenUp = math.MaxInt64 - killAfter()
			} else {
				givenUp = min(givenUp, d.agent.clock())
			}
		}
		end := time.NewTimer(d.agent.left(min(d.deadline(), givenUp) + killAfter()))
		select {
		case <-renewed:
		case <-end.C:
		case <-d.killed:
			end.Stop()
			d.die()
			return
		}
		end.Stop()
	}
}

// die kills the process. If the process does not exit in time, its agent reports it as
// stuck.
func (d *driver) die() {
	d.array.processes.Go(d.reap)
	patience := time.NewTimer(reapWithin())
	defer patience.Stop()
	select {
	case <-d.gone:
		return
	case <-patience.C:
	}
	d.array.toReport(d, d.agent)
	if d.agent.runs() {
		d.report(true)
	}
	<-d.gone
	if d.agent.runs() {
		d.report(false)
	}
}

// reap waits until a killed process has exited.
func (d *driver) reap() {
	select {
	case <-time.After(d.array.patience() / 4):
	case <-d.gone:
		return
	}
	if held := d.wedged(); held != nil {
		<-held
	}
	d.exit()
}

// Lost implements [driverhost.Process].
func (d *driver) Lost() <-chan struct{} { return d.gone }

// Kill implements [driverhost.Process].
func (d *driver) Kill() { d.kill() }

// wedged returns a channel that is closed when the kernel releases the process. It is nil
// unless the process is stuck.
func (d *driver) wedged() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.wedge
}

// hold makes the process stuck in the kernel: its calls do not end, and it survives a
// kill.
func (d *driver) hold() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.wedge == nil {
		d.wedge = make(chan struct{})
	}
}

// release ends a hold.
func (d *driver) release() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.wedge != nil {
		close(d.wedge)
		d.wedge = nil
	}
}
