package setup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

const (
	defaultPort   = 9776
	portsOfANode  = 3 // the API's, Raft's and gossip's, in a row
	lookupTimeout = 10 * time.Second
)

// Node is a node of a new deployment.
type Node struct {
	Name    string `json:"name"`
	Address string `json:"address"` // host:port by which users reach the API
	Site    string `json:"site"`    // may be empty
	Witness bool   `json:"witness"` // it has no backend
	Config  string `json:"config"`  // path of its configuration

	host string
	ip   netip.Addr
	port uint16
}

// parseNode reads NAME=HOST[:PORT][@SITE].
func parseNode(ctx context.Context, text string) (Node, error) {
	name, place, _ := strings.Cut(text, "=")
	address, site, sited := strings.Cut(place, "@")
	if name == "" || address == "" || sited && site == "" {
		return Node{}, errors.New("must be NAME=HOST[:PORT][@SITE], as in node1=192.0.2.1@default")
	}
	n := Node{Name: name, Site: site, host: strings.Trim(address, "[]"), port: defaultPort}
	if host, port, err := net.SplitHostPort(address); err == nil {
		const highest = math.MaxUint16 + 1 - portsOfANode
		number, err := strconv.ParseUint(port, 10, 16)
		if err != nil || number == 0 || number > highest {
			return Node{}, fmt.Errorf("port %q: must be 1 to %d", port, highest)
		}
		n.host, n.port = host, uint16(number)
	}
	n.Address = net.JoinHostPort(n.host, strconv.Itoa(int(n.port)))
	var err error
	n.ip, err = resolve(ctx, n.host)
	return n, err
}

// resolve returns the address of a host, since gossip carries no names. It prefers IPv4.
func resolve(ctx context.Context, host string) (netip.Addr, error) {
	if net.ParseIP(host) == nil && (strings.Trim(host, "0123456789.") == "" || strings.ContainsAny(host, ":,/ ")) {
		return netip.Addr{}, fmt.Errorf("host %q: must be one IP address or host name", host)
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	all, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("%w: give the node's IP address", err)
	}
	var ip netip.Addr
	for _, found := range all {
		if found = found.Unmap(); !ip.IsValid() || found.Less(ip) {
			ip = found
		}
	}
	if !ip.IsGlobalUnicast() && !ip.IsLoopback() {
		return netip.Addr{}, fmt.Errorf("other nodes cannot reach %s: give the node's own address", host)
	}
	return ip, nil
}

func (n Node) api() string    { return netip.AddrPortFrom(n.ip, n.port).String() }
func (n Node) raft() string   { return netip.AddrPortFrom(n.ip, n.port+1).String() }
func (n Node) gossip() string { return netip.AddrPortFrom(n.ip, n.port+2).String() }

// conflict says why two nodes cannot belong to one deployment.
func (n Node) conflict(o Node) error {
	switch {
	case n.Name == o.Name:
		return fmt.Errorf("two nodes are called %q: give each its own name", n.Name)
	case n.ip.IsLoopback() != o.ip.IsLoopback():
		return fmt.Errorf("%s at %s and %s at %s cannot reach each other: give loopback addresses to all nodes or to none", n.Name, n.ip, o.Name, o.ip)
	case n.ip != o.ip:
		return nil
	case !n.ip.IsLoopback():
		return fmt.Errorf("%s and %s are both at %s: give each its own machine, or use loopback addresses for a trial", n.Name, o.Name, n.ip)
	case max(n.port, o.port)-min(n.port, o.port) < portsOfANode:
		return fmt.Errorf("%s and %s would share ports of %s: give them other addresses, or ports at least %d apart", n.Name, o.Name, n.ip, portsOfANode)
	}
	return nil
}
