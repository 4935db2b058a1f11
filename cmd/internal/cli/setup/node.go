package setup

import (
	"errors"
	"fmt"
	"math"
	"net"
	"strconv"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

const (
	defaultPort  = 9776
	portsOfANode = 3 // the API's, Raft's and gossip's, in a row
)

// Node is a node whose folder is written.
type Node struct {
	Name    string `json:"name"`
	Address string `json:"address"`         // host:port by which users reach the API
	Site    string `json:"site"`            // may be empty
	Witness bool   `json:"witness"`         // it has no backend
	Config  string `json:"config"`          // path of its configuration
	Model   string `json:"model,omitempty"` // of an added node: the node whose settings it has

	host string
	port uint16
}

// parseNode reads NAME=HOST[:PORT][@SITE].
func parseNode(text string) (Node, error) {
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
	n.Address = n.api()
	var err error
	n.host, err = canonical(n.host)
	return n, err
}

// canonical returns the one spelling of a host. It looks no name up: only the nodes must resolve it.
func canonical(host string) (string, error) {
	if strings.EqualFold(host, "localhost") {
		return "127.0.0.1", nil
	}
	if ip := net.ParseIP(host); ip != nil {
		if !ip.IsGlobalUnicast() && !ip.IsLoopback() {
			return "", fmt.Errorf("other nodes cannot reach %s: give the node's own address", host)
		}
		return ip.String(), nil
	}
	if !tlsfiles.IsHostName(host) || strings.HasPrefix(host, "*") || strings.Trim(host, "0123456789.") == "" {
		return "", fmt.Errorf("host %q: must be one IP address or host name", host)
	}
	return strings.ToLower(host), nil
}

func (n Node) at(port uint16) string { return net.JoinHostPort(n.host, strconv.Itoa(int(port))) }
func (n Node) api() string           { return n.at(n.port) }
func (n Node) raft() string          { return n.at(n.port + 1) }
func (n Node) gossip() string        { return n.at(n.port + 2) }
func (n Node) local() bool           { return net.ParseIP(n.host).IsLoopback() }

// conflict says why two nodes cannot belong to one deployment.
func (n Node) conflict(o Node) error {
	switch {
	case n.Name == o.Name:
		return fmt.Errorf("two nodes are called %q: give each its own name", n.Name)
	case n.local() != o.local():
		return fmt.Errorf("%s at %s and %s at %s cannot reach each other: give loopback addresses to all nodes or to none", n.Name, n.host, o.Name, o.host)
	case n.host != o.host:
		return nil
	case !n.local():
		return fmt.Errorf("%s and %s are both at %s: give each its own machine, or use loopback addresses for a trial", n.Name, o.Name, n.host)
	case max(n.port, o.port)-min(n.port, o.port) < portsOfANode:
		return fmt.Errorf("%s and %s would share ports of %s: give them other addresses, or ports at least %d apart", n.Name, o.Name, n.host, portsOfANode)
	}
	return nil
}
