package servers

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// portTimeout is how long Neutron may take to activate the ports of a guest that has started.
const portTimeout = 30 * time.Second

// portProblem returns why a recovered server may be unreachable, or "". It also reports whether Neutron
// should get more time. Nova starts some guests without waiting for their ports.
func (w *stepWorker) portProblem(ctx context.Context, t *trackedServer) (problem string, wait bool) {
	checker, ok := w.Compute.(NetworkChecker)
	if !ok || !t.server.HasPorts || !t.server.running() {
		return "", false
	}
	ctx, cancel := context.WithTimeout(ctx, networkTimeout)
	defer cancel()
	ports, err := checker.Ports(ctx, []string{t.ID})
	if errors.Is(err, errors.ErrUnsupported) {
		return "", false
	}
	if err != nil {
		return fmt.Sprintf("the instance runs, but its ports were not checked (%.400v): "+
			"see `openstack port list --server %s`", err, t.ID), false
	}

	for _, port := range ports {
		connected := port.Status == "ACTIVE" && port.Host == t.server.Host
		if port.Enabled && !connected {
			problem = "the instance runs, but Neutron has not activated its port " + port.ID + " on compute host " +
				t.server.Host + ": check `openstack network agent list --host " + t.server.Host + "`"
			return problem, time.Since(t.progressAt) < portTimeout
		}
	}
	return "", false
}
