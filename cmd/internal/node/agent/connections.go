package agent

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/lockstep-storage/lockstep/raftnode"
	"github.com/lockstep-storage/lockstep/raftnode/connlimit"
)

// refusalLogEvery is how often the node logs rejected connections, because anyone who
// reaches a port can cause them.
const refusalLogEvery = 10 * time.Second

// connections limits the connections to all ports of the node.
type connections struct {
	api, raft connlimit.Limits
	refused   *prometheus.CounterVec
	logger    hclog.Logger

	mu   sync.Mutex
	next time.Time // earliest time of the next log line
	kept int       // log lines suppressed since the last one
}

// openConnections divides the process's file descriptors between the ports. It logs a
// warning if there are few.
func openConnections(logger hclog.Logger) (*connections, error) {
	descriptors, err := connlimit.Descriptors()
	if err != nil {
		return nil, fmt.Errorf("read the limit of descriptors: %w", err)
	}
	c := &connections{logger: logger.Named("connections"), refused: prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "lockstep_connections_refused_total",
		Help: "Connections that a port refused, or closed to make room for another.",
	}, []string{"port", "reason"})}
	c.api, c.raft = connlimit.Share(descriptors)
	for _, port := range []string{portAPI, portRaft, portGossip} {
		for _, reason := range connlimit.Reasons() {
			c.refused.WithLabelValues(port, string(reason))
		}
	}
	if descriptors < connlimit.Enough {
		c.logger.Warn("file descriptor limit is low, raise LimitNOFILE or ulimit -n", "descriptors", descriptors,
			"want", connlimit.Enough, "api_connections", c.api.Total, "raft_connections", c.raft.Total)
	}
	return c, nil
}

// The values of the metrics' port label.
const (
	portAPI    = "api"
	portRaft   = "raft"
	portGossip = "gossip"
)

// forRaft returns the limits for Raft's port.
func (c *connections) forRaft() connlimit.Config {
	return connlimit.Config{Limits: c.raft, Refused: c.refusal(portRaft)}
}

// listener limits the connections that l accepts for the API. A proxy speaks for many users, so the
// limit of one address does not apply to it.
func (c *connections) listener(l net.Listener, process *raftnode.Process, proxies []netip.Prefix) net.Listener {
	known := func(address netip.Addr) bool {
		return process.HasAddress(address) || slices.ContainsFunc(proxies, func(p netip.Prefix) bool { return p.Contains(address) })
	}
	return connlimit.New(l, connlimit.Config{Limits: c.api, Known: known, Refused: c.refusal(portAPI)})
}

func (c *connections) refusal(port string) func(connlimit.Reason) {
	return func(reason connlimit.Reason) {
		c.refused.WithLabelValues(port, string(reason)).Inc()
		c.mu.Lock()
		defer c.mu.Unlock()
		now := time.Now()
		if now.Before(c.next) {
			c.kept++
			return
		}
		c.logger.Warn("refused connection", "port", port, "reason", reason, "suppressed", c.kept)
		c.next, c.kept = now.Add(refusalLogEvery), 0
	}
}
