package doctor

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/raftnode"
)

const (
	// dialTimeout bounds each connection to another node.
	dialTimeout = 2 * time.Second

	// defaultsReach is the longest round trip for which the default timing is meant.
	defaultsReach = 150 * time.Millisecond
	// farthest is that for any timing. Nodes have a second to connect, which takes three round trips with TLS.
	farthest = 300 * time.Millisecond
)

// Ways checks that the nodes in gossip.join can be reached, and that the timing suits the farthest.
func Ways(ctx context.Context, cfg config.Config) []Finding {
	var all []Finding
	var longest time.Duration
	for _, address := range cfg.Gossip.Join {
		if address == cfg.Gossip.Endpoint().Address() {
			continue
		}
		trip, err := roundTrip(ctx, address)
		all = append(all, Found("network", err, Warning, fmt.Sprintf("%s answers in %v", address, trip.Round(100*time.Microsecond))))
		longest = max(longest, trip)
	}
	if longest > 0 {
		all = append(all, Distance(cfg, longest))
	}
	return all
}

// roundTrip returns the shortest of a few TCP handshakes, because one may lose a packet.
func roundTrip(ctx context.Context, address string) (time.Duration, error) {
	dialer, shortest := net.Dialer{Timeout: dialTimeout}, dialTimeout
	for range 3 {
		began := time.Now()
		conn, err := dialer.DialContext(ctx, "tcp", address)
		if err != nil {
			return 0, err
		}
		shortest, address = min(shortest, time.Since(began)), conn.RemoteAddr().String() // no further lookup of a name
		if err := conn.Close(); err != nil {
			return 0, err
		}
	}
	return shortest, nil
}

// Distance judges whether the timing suits a round trip between nodes. Beyond the reach of the
// defaults, each of them must grow in proportion.
func Distance(cfg config.Config, trip time.Duration) Finding {
	trip = trip.Round(10 * time.Millisecond)
	if trip > farthest {
		return Finding{"distance", Warning, fmt.Sprintf("a round trip takes %v, and no timing works well beyond %v: move the nodes closer", trip, farthest)}
	}
	has, raft := cfg.Raft.Timing, raftnode.DefaultTiming()
	var set []string
	for _, s := range []struct {
		key       string
		is, usual time.Duration
	}{
		{"raft.timing.heartbeat", has.Heartbeat, raft.Heartbeat},
		{"raft.timing.election", has.Election, raft.Election},
		{"raft.timing.leader_lease", has.LeaderLease, raft.LeaderLease},
		{"lease.duration", cfg.Lease.Duration, raftnode.DefaultLeaseTiming().Duration},
	} {
		if needed := time.Duration(float64(s.usual) * float64(trip) / float64(defaultsReach)).Round(100 * time.Millisecond); s.is < needed {
			set = append(set, fmt.Sprintf("%s to %v", s.key, needed))
		}
	}
	if set != nil {
		return Finding{"distance", Warning, fmt.Sprintf("a round trip takes %v, so elections and leases may fail: on every node, set %s", trip, strings.Join(set, ", "))}
	}
	return Finding{"distance", Sound, "the timing suits the farthest of these nodes, unless a proxy answers for it"}
}
