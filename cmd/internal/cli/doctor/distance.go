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
	var farthestNode string
	for _, address := range cfg.Gossip.Join {
		if address == cfg.Gossip.Endpoint().Address() {
			continue
		}

		trip, err := roundTrip(ctx, address)
		if name := names[address]; name != "" {
			if err != nil {
				err = fmt.Errorf("%s: %w", name, err)
			} else {
				address = name + " at " + address
			}
		}

		answers := fmt.Sprintf("%s answers in %v", address, trip.Round(10*time.Microsecond))
		all = append(all, Found("network", err, Warning, answers))
		if trip > longest {
			longest = trip
			farthestNode = address
		}
	}

	if longest > 0 {
		all = append(all, Distance(farthestNode, longest))
	}
	return all
}

// roundTrip returns the shortest of a few TCP handshakes, because one may lose a packet.
func roundTrip(ctx context.Context, address string) (time.Duration, error) {
	dialer := net.Dialer{Timeout: dialTimeout}
	shortest := dialTimeout
	for range 3 {
		began := time.Now()
		conn, err := dialer.DialContext(ctx, "tcp", address)
		if err != nil {
			return 0, err
		}
		shortest = min(shortest, time.Since(began))
		address = conn.RemoteAddr().String() // so the next handshakes need no DNS lookup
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
	timing := cfg.Raft.Timing
	defaults := config.Default()
	settings := []struct {
		key             string
		value, standard time.Duration
	}{
		{"raft.timing.heartbeat", timing.Heartbeat, defaults.Raft.Timing.Heartbeat},
		{"raft.timing.election", timing.Election, defaults.Raft.Timing.Election},
		{"raft.timing.leader_lease", timing.LeaderLease, defaults.Raft.Timing.LeaderLease},
		{"lease.duration", cfg.Lease.Duration, defaults.Lease.Duration},
	}

	var tooShort []string
	for _, s := range settings {
		if s.value < s.standard {
			tooShort = append(tooShort, fmt.Sprintf("%s is %v (default %v)", s.key, s.value, s.standard))
		}
	}
	if tooShort == nil {
		return nil
	}

	message := strings.Join(tooShort, ", ") +
		", so a stall or a slow disk may stop services: remove raft.timing and lease from the configuration"
	return []Finding{{"timing", Warning, message}}
}
