package hostnames

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// Own has the addresses of a node that must be IP addresses, each as ip:port.
type Own struct {
	API, Raft, Gossip string // to listen on
	GossipAdvertise   string // empty if the configuration has no such address
	LocalAPI          string // the loopback address that the API's name has on this machine, if API is another
}

// Own resolves the node's own names. They keep these addresses until it restarts.
func (b *Book) Own(ctx context.Context, cfg config.Config) (Own, error) {
	own := Own{API: cfg.API.Listen, Raft: cfg.Raft.Listen, Gossip: cfg.Gossip.Listen, GossipAdvertise: cfg.Gossip.Advertise}
	for _, a := range []struct {
		key     string
		address *string
	}{{"api.listen", &own.API}, {"raft.listen", &own.Raft}, {"gossip.listen", &own.Gossip}, {"gossip.advertise", &own.GossipAdvertise}} {
		host, port, err := net.SplitHostPort(*a.address)
		if err != nil || !isName(host) {
			continue
		}
		named, reached, err := b.choose(ctx, host, cfg.Gossip)
		if err != nil {
			return Own{}, fmt.Errorf("%s: %w: add the name to DNS or to /etc/hosts, or give an IP address", a.key, err)
		}
		*a.address = net.JoinHostPort(reached, port)
		if a.address == &own.API && named != reached {
			own.LocalAPI = net.JoinHostPort(named, port)
		}
	}
	return own, nil
}

// choose returns the IP address of one of the node's own names, and that at which others reach it.
// They differ where /etc/hosts gives a machine's name a loopback address, as Debian's does.
func (b *Book) choose(ctx context.Context, host string, gossip config.Gossip) (named, reached string, err error) {
	ips, err := b.LookupHost(ctx, host)
	if err != nil {
		return "", "", err
	}
	named = likeliestFirst(ips)[0]
	if announced, _, _ := net.SplitHostPort(gossip.Endpoint().Address()); host != announced || host == "localhost" || !isLoopback(named) {
		return named, named, nil
	}
	if reached, err = b.towards(ctx, gossip.Join); err != nil {
		return "", "", fmt.Errorf("%s is %s on this machine, and the way to the other nodes is unknown: %w", host, named, err)
	}
	return named, cmp.Or(reached, named), nil
}

// towards returns the address from which this machine reaches one of some other nodes. It is
// empty if they are all on this machine.
func (b *Book) towards(ctx context.Context, nodes []string) (ip string, failure error) {
	for _, node := range nodes {
		conn, err := b.DialContext(ctx, "udp", node) // only asks the kernel for the route
		if err != nil {
			failure = err
			continue
		}
		ip, _, _ = net.SplitHostPort(conn.LocalAddr().String())
		_ = conn.Close()
		if !isLoopback(ip) {
			return ip, nil
		}
	}
	return "", failure
}

// likeliestFirst orders the addresses of a name so that a node and its peers choose alike:
// loopback last, and IPv4 before IPv6.
func likeliestFirst(ips []string) []string {
	rank := func(ip string) (rank int) {
		if isLoopback(ip) {
			rank += 2
		}
		if net.ParseIP(ip).To4() == nil {
			rank++
		}
		return rank
	}
	return slices.SortedStableFunc(slices.Values(ips), func(x, y string) int { return rank(x) - rank(y) })
}

func isLoopback(ip string) bool { return net.ParseIP(ip).IsLoopback() }
