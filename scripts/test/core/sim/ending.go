package sim

import "time"

// Kill ends a member and its drivers at once, like SIGKILL.
func (c *Cluster) Kill(m *Member) { c.kill(m, c.process(m)) }

// KillAgent ends a member's agent at once. Its drivers survive until the last lease that
// they know has ended, when the kernel kills them.
func (c *Cluster) KillAgent(m *Member) { c.crash(m, c.process(m)) }

// PowerOff ends a member with its whole machine, including stuck processes and drivers
// that outlived an earlier agent.
func (c *Cluster) PowerOff(m *Member) {
	c.Kill(m)
	for _, d := range c.drivers(m) {
		d.kill()
		d.exit()
		d.release()
	}
}

// Hold makes the drivers of a member stuck in the kernel: their calls do not end, and the
// drivers survive a kill. It returns false if the member has no drivers.
func (c *Cluster) Hold(m *Member) bool {
	all := c.drivers(m)
	for _, d := range all {
		d.hold()
	}
	return len(all) > 0
}

// Release ends a Hold. Drivers that were killed meanwhile then exit.
func (c *Cluster) Release(m *Member) {
	for _, d := range c.drivers(m) {
		d.release()
	}
}

// drivers returns the running drivers of a member, whether or not their agent is alive.
func (c *Cluster) drivers(m *Member) (all []*driver) {
	for _, name := range c.opts.Clusters {
		if d := c.Arrays[name].driver(m.HostIn(name)); d != nil {
			all = append(all, d)
		}
	}
	return all
}

// process returns the current process of a member, or its last one.
func (c *Cluster) process(m *Member) *process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return m.process
}

// kill ends a process of a member and its drivers, unless it has already ended.
func (c *Cluster) kill(m *Member, p *process) {
	c.crash(m, p)
	for _, d := range c.drivers(m) {
		if d.agent == p {
			d.kill()
		}
	}
}

func (c *Cluster) crash(m *Member, p *process) {
	c.mu.Lock()
	runs, stop := m.up && m.process == p, m.stop
	if runs {
		m.up = false
	}
	c.mu.Unlock()
	if !runs {
		return
	}
	p.kill()
	p.in.oracle.lastWords(m, p)
	m.disk.crash()
	c.ending.Go(stop)
}

// stopTimeout is how long a member may take to stop before the operator kills it. A stuck
// driver can delay the stop.
const stopTimeout = 10 * time.Second

// Stop shuts a member down gracefully, as an operator does.
func (c *Cluster) Stop(m *Member) {
	p, stop, stopped := c.process(m), m.stop, make(chan struct{})
	c.ending.Go(func() {
		stop()
		close(stopped)
	})
	select {
	case <-stopped:
	case <-time.After(stopTimeout):
		c.Kill(m)
		return
	}
	p.kill()
	p.in.oracle.lastWords(m, p)
	c.mu.Lock()
	defer c.mu.Unlock()
	m.up = false
}

// thaw lets every process and every disk continue.
func (c *Cluster) thaw() {
	for _, m := range c.everyone() {
		c.process(m).resume()
		m.disk.stall(false)
	}
}
