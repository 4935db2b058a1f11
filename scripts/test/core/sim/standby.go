package sim

// g23OneOpenDriver checks a driver that has just been opened under a lease. Another one may still exist only
// on a suspended machine, or once it is killed. The checks of G4 cover the calls of those.
func (a *Array) g23OneOpenDriver(opened *driver) {
	if !a.exclusive {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, other := range a.drivers {
		if other != opened && other.isRunning() {
			a.violate("G23: %s opens the driver while %s has it open", opened.host, other.host)
		}
	}
	if a.lastOpener != "" && a.lastOpener != opened.host {
		a.stats.Add(standbyTakesOver, 1)
	}
	a.lastOpener = opened.host
}

const standbyTakesOver = "driver: a standby takes over"

func (d *driver) isRunning() bool {
	select {
	case <-d.killed:
		return false
	default:
		return !d.agent.machineStopped()
	}
}

// switchIfExclusive follows a promotion. Without active/active support, a driver gets no FailoverCompleted.
func (d *driver) switchIfExclusive(site string) {
	d.array.mu.Lock()
	defer d.array.mu.Unlock()
	if d.array.exclusive {
		d.array.sites[d.host] = site
	}
}
