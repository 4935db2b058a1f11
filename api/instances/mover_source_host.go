package instances

import (
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// If Nova's own pool is lost with a site's storage, nova-compute hangs at its next access to that pool, and
// stops its heartbeats. A request to such a host leaves a task that never ends. It also waits in the host's
// queue, and disturbs the server when the host returns.

// poolCheckTime is for how long a host must keep sending heartbeats to show that its pool works. By default,
// nova-compute measures the pool once a minute.
const poolCheckTime = 90 * time.Second

// checkHostWorks returns an error if the host that must work on a server next may hang, and Nova does not
// call it down yet.
func (w *stepWorker) checkHostWorks(t *trackedServer) error {
	name := t.server.Host
	if t.awaitsConfirmation() {
		name = t.Host
	}
	host := w.hosts.byName[name]
	switch {
	case !host.Up || w.hostLost(name) || t.server.rebuilding():
		return nil
	case host.hasHeartbeatGap() && !w.hosts.inOutage():
		return fmt.Errorf("compute host %s has stopped sending heartbeats: if it hangs or is lost, %s", name, w.declareLost(name))
	case !touchedByRun(t) && w.mayHaveLostPool(name):
		return fmt.Errorf("compute host %s may have lost Nova's pool with the storage of its site, so it must first "+
			"send heartbeats for %.0f s: to recover at once, %s", name, poolCheckTime.Seconds(), w.declareLost(name))
	}
	return nil
}

// mayHaveLostPool reports whether a host is at a site whose storage is unreachable, and has not yet shown
// that it works without it.
func (w *stepWorker) mayHaveLostPool(host string) bool {
	if w.task.Kind != fsm.StepMove || !w.mayUseSitePools() || w.hosts.beats[host].steadyAfter(w.began) >= poolCheckTime {
		return false
	}
	for cluster, r := range w.routes {
		for old := range w.state.OldSites(cluster) {
			if old.BackendID == r.from && old.State == fsm.OldSiteUnreachable && r.sourceHosts[host] {
				return true
			}
		}
	}
	return false
}

// declareLost returns the advice by which the run learns that a host is lost.
func (w *stepWorker) declareLost(host string) string {
	return "power it off, and run `lockstep instances recover " + w.Cluster + " --lost-host " + host + " --wait`"
}
