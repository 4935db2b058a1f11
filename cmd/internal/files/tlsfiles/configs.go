package tlsfiles

import (
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/raftnode"
)

var (
	_ api.Certificates      = (*Certificates)(nil)
	_ raftnode.Certificates = (*Certificates)(nil)
)

// Listen implements [raftnode.Certificates].
func (c *Certificates) Listen() *tls.Config {
	cfg := c.between()
	cfg.ClientAuth = tls.RequireAnyClientCert // Node verifies it
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		_, err := c.Node(&state)
		return err
	}
	return cfg
}

// Dial implements [raftnode.Certificates] and [api.Certificates].
func (c *Certificates) Dial(node string) *tls.Config {
	cfg := c.between()
	cfg.ServerName = api.NodeServerName
	cfg.InsecureSkipVerify = true // Node verifies the chain and the node name instead of the host name
	cfg.VerifyConnection = func(state tls.ConnectionState) error {
		is, err := c.Node(&state)
		if err == nil && is != node {
			err = fmt.Errorf("it is the certificate of node %q, not of %q", is, node)
		}
		return err
	}
	return cfg
}

// between returns the settings for both sides of a connection between nodes. It disables
// session tickets, so that every connection verifies a certificate.
func (c *Certificates) between() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return &c.current.Load().node, nil
		},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &c.current.Load().node, nil
		},
	}
}

// API returns the configuration of the API's listener. Nodes present a certificate there,
// and users need none. [Certificates.Node] identifies the caller.
func (c *Certificates) API() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS12,
		SessionTicketsDisabled: true,
		ClientAuth:             tls.RequestClientCert,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			if hello.ServerName == api.NodeServerName {
				return &c.current.Load().node, nil
			}
			return &c.current.Load().api, nil
		},
	}
}

// Node implements [raftnode.Certificates] and [api.Certificates].
func (c *Certificates) Node(state *tls.ConnectionState) (string, error) {
	if state == nil {
		return "", errors.New("the connection is not encrypted")
	}
	if len(state.PeerCertificates) == 0 {
		return "", errors.New("no certificate was shown")
	}
	is, err := c.current.Load().verify(state.PeerCertificates)
	if err != nil {
		return "", err
	}
	if is.deployment != c.own.deployment {
		return "", fmt.Errorf("node %q belongs to deployment %q, this node to %q", is.node, is.deployment, c.own.deployment)
	}
	if err := c.admit(is.node, state.PeerCertificates[0]); err != nil {
		return "", err
	}
	return is.node, nil
}
