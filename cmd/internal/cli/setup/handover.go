package setup

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

const (
	dialTimeout = 12 * time.Second // outlasts the stalls that a deployment tolerates
	newsTimeout = 10 * time.Second // in this time, nodes ask each other twice for their certificates
)

// HandOver gives each node the certificate in its folder, and checks that the node then presents it. It contacts
// each node directly, so it works even if expired certificates have left the deployment without a leader. Nodes of
// the deployment without a folder are added as missed. It overrides user.TLS for each node. If a node's folder does
// not give its address, the node is searched for at addresses.
func (r *Renewal) HandOver(ctx context.Context, addresses []string, user client.Options) {
	served := make([]*client.Client, len(r.Nodes))
	var wg sync.WaitGroup
	for i := range r.Nodes {
		if n := &r.Nodes[i]; n.Problem == "" {
			wg.Go(func() {
				var err error
				if served[i], err = r.handTo(ctx, n, addresses, user); err != nil {
					n.Problem = r.remedy(n, err)
				}
			})
		}
	}
	wg.Wait()
	for _, p := range r.peersOf(ctx, served) {
		if !slices.ContainsFunc(r.Nodes, func(n NodeCertificate) bool { return n.Node == p.ID }) {
			problem := fmt.Sprintf("it has no folder: copy its %s to %s, and repeat this command", ConfigDir, r.folder.file(p.ID, ""))
			r.Nodes = append(r.Nodes, NodeCertificate{Node: p.ID, Problem: problem})
		}
	}
}

// peersOf returns the nodes that the updated nodes know. The list served has a client or nil for each of r.Nodes.
func (r *Renewal) peersOf(ctx context.Context, served []*client.Client) (all []client.Peer) {
	news, cancel := context.WithTimeout(ctx, newsTimeout)
	defer cancel()
	for i, c := range served {
		if c == nil {
			continue
		}
		r.awaitNews(news, c)
		peers, err := c.Peers(ctx)
		if err != nil {
			r.Nodes[i].Problem = r.remedy(&r.Nodes[i], err)
		}
		all = append(all, peers...)
	}
	return all
}

// awaitNews waits until a node knows of the others' renewals, so that its status no longer warns.
func (r *Renewal) awaitNews(ctx context.Context, c *client.Client) {
	for range ticks.Every(ctx, 100*time.Millisecond) {
		if peers, err := c.Peers(ctx); err != nil || !slices.ContainsFunc(peers, r.outdated) {
			return
		}
	}
}

// outdated reports whether a peer is described with an earlier certificate than it was seen to use.
func (r *Renewal) outdated(p client.Peer) bool {
	i := slices.IndexFunc(r.Nodes, func(n NodeCertificate) bool { return n.Node == p.ID && n.Served })
	return i >= 0 && p.Upkeep != nil && slices.ContainsFunc(p.Upkeep.Certificates, func(c client.Certificate) bool {
		return c.Use == "node" && c.Until.Before(r.Nodes[i].Until)
	})
}

// handTo installs the certificate at one node unless the node already uses it, and returns a client for that node.
func (r *Renewal) handTo(ctx context.Context, n *NodeCertificate, addresses []string, user client.Options) (*client.Client, error) {
	address, err := r.addressOf(ctx, n, addresses)
	if err != nil {
		return nil, err
	}

	user.TLS = tlsfiles.DialHolder(n.cert)
	c, err := client.New([]string{address}, user)
	if err != nil {
		return nil, err
	}

	shown, err := n.checkServed(ctx, address)
	if errors.Is(err, errEarlier) {
		err = c.RenewCertificate(ctx, tlsfiles.PEM(n.cert))
		if err == nil {
			shown, err = n.checkServed(ctx, address)
		}
	}
	if err == nil && shown.NotAfter.After(n.Until) {
		err = r.keepLonger(n, shown)
	}
	if err != nil {
		return nil, err
	}

	n.Served = true
	return c, nil
}

// keepLonger gives a node's folder the longer certificate that the node uses.
func (r *Renewal) keepLonger(n *NodeCertificate, shown *x509.Certificate) error {
	if err := r.folder.authority.PutBack(n.Path, shown); err != nil {
		return err
	}
	n.Note = "it keeps its certificate, which lasts beyond " + n.Until.Format(time.DateOnly) + ", and its folder has that one too"
	n.cert, n.Until, n.Renewed = shown, shown.NotAfter, false
	return nil
}

var (
	errEarlier = errors.New("it still shows an earlier certificate")
	errNowhere = errors.New("add the address of its running agent to --addr or LOCKSTEP_ADDR")
)

// addressOf returns the address in a node's configuration. If the configuration cannot be loaded here, as when it
// needs the node's own environment, it returns the one of addresses that answers with the node's key.
func (r *Renewal) addressOf(ctx context.Context, n *NodeCertificate, addresses []string) (string, error) {
	cfg, unread := config.Load(r.folder.file(n.Node, configFile))
	if unread == nil {
		return cfg.API.Endpoint().Address(), nil
	}
	for _, typed := range addresses {
		c, err := client.New([]string{typed}, client.Options{}) // it knows the default port
		if err != nil {
			return "", err
		}
		_, address, _ := strings.Cut(c.Address(), "://")
		if _, err := n.checkServed(ctx, address); err == nil || errors.Is(err, errEarlier) {
			return address, nil
		}
	}
	return "", fmt.Errorf("%w, since its folder does not tell it: %w", errNowhere, unread)
}

// checkServed returns the certificate that the node shows on a new connection.
func (n *NodeCertificate) checkServed(ctx context.Context, address string) (*x509.Certificate, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	plain, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(plain, tlsfiles.DialHolder(n.cert))
	defer func() { _ = conn.Close() }() // nothing was sent
	if err := conn.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	shown := conn.ConnectionState().PeerCertificates[0]
	if shown.NotAfter.Before(n.Until) {
		return nil, errEarlier
	}
	return shown, nil
}

// remedy says why a node was missed, and what to do.
func (r *Renewal) remedy(n *NodeCertificate, err error) string {
	install := fmt.Sprintf("install %s and the %s beside it at the node", n.Path, caFile)
	refused, answered := errors.AsType[*client.Error](err)
	switch {
	case errors.Is(err, tlsfiles.ErrOtherKey):
		return fmt.Sprintf("%v: copy the node's present files to %s, and repeat this command", err, r.folder.file(n.Node, ""))
	case errors.Is(err, errNowhere):
		return err.Error()
	case !answered:
		return fmt.Sprintf("%v: repeat this command when its agent runs, or %s; if it is gone for good, remove its folder", err, install)
	case refused.Status == http.StatusUnauthorized, refused.Status == http.StatusForbidden:
		return fmt.Sprintf("%v: repeat this command as an administrator, as after '. %s'", err, Quote(r.folder.file("", envFile)))
	}
	return fmt.Sprintf("%v; %s", err, install)
}
