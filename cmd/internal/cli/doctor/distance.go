package doctor

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

const (
	// dialTimeout bounds each connection to another node.
	dialTimeout = 2 * time.Second

	// farthest is the longest round trip for which the default timing is meant.
	farthest = 300 * time.Millisecond
)

// Ways checks that the nodes in gossip.join are reachable, and that their round-trip time is short enough. The map
// names has the names of the known nodes by address.
func Ways(ctx context.Context, cfg config.Config, names map[string]string) []Finding {
	var all []Finding
	var longest time.Duration
	var remote string
	for _, address := range cfg.Gossip.Join {
		if address == cfg.Gossip.Endpoint().Address() {
			continue
		}

		trip, err := roundTrip(ctx, address)
		if name := names[address]; name != "" && err != nil {
			err = fmt.Errorf("%s: %w", name, err)
		} else if name != "" {
			address = name + " at " + address
		}
		all = append(all, Found("network", err, Warning, fmt.Sprintf("%s answers in %v", address, trip.Round(10*time.Microsecond))))
		if trip > longest {
			longest, remote = trip, address
		}
	}

	if longest > 0 {
		all = append(all, Distance(remote, longest))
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

// Distance judges the round trip to the farthest node.
func Distance(node string, trip time.Duration) Finding {
	takes := fmt.Sprintf("a round trip to %s takes %v", node, trip.Round(10*time.Microsecond))
	if trip.Round(10*time.Millisecond) > farthest {
		return Finding{"distance", Warning, fmt.Sprintf("%s, and Lockstep is tested up to %v: move the nodes closer", takes, farthest)}
	}
	return Finding{"distance", Sound, fmt.Sprintf("%s: the farthest node is within %v, unless a proxy answers for it", takes, farthest)}
}

// Patience warns of a timing that is shorter than the default, because a stall or a slow disk then
// stops services.
func Patience(cfg config.Config) []Finding {
	has, usual := cfg.Raft.Timing, config.Default()
	var short []string
	for _, s := range []struct {
		key       string
		is, usual time.Duration
	}{
		{"raft.timing.heartbeat", has.Heartbeat, usual.Raft.Timing.Heartbeat},
		{"raft.timing.election", has.Election, usual.Raft.Timing.Election},
		{"raft.timing.leader_lease", has.LeaderLease, usual.Raft.Timing.LeaderLease},
		{"lease.duration", cfg.Lease.Duration, usual.Lease.Duration},
	} {
		if s.is < s.usual {
			short = append(short, fmt.Sprintf("%s is %v (default %v)", s.key, s.is, s.usual))
		}
	}
	if short == nil {
		return nil
	}
	return []Finding{{"timing", Warning, strings.Join(short, ", ") + ", so a stall or a slow disk may stop services: remove raft.timing and lease from the configuration"}}
}
