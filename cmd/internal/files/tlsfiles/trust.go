package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/api"
)

// Trust authenticates nodes to the guard of a compute host, which has no certificate itself.
type Trust struct {
	CA         string // path; read for each connection, so that a new CA needs no restart
	Deployment string
}

// DialAny returns a configuration whose handshake succeeds with any node of the deployment.
func (t Trust) DialAny() *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		ServerName:         api.NodeServerName,
		InsecureSkipVerify: true, // verify checks the chain and the deployment instead of the host name
		VerifyConnection:   t.verify,
	}
}

// verify ignores the expiry of the CA. Renewing a CA keeps its key, and does not reach compute hosts,
// whose guests must not be paused by an outdated copy.
func (t Trust) verify(state tls.ConnectionState) error {
	authorities, err := readCertificates(t.CA)
	if err != nil {
		return err
	}
	trusted := loaded{roots: x509.NewCertPool()}
	for _, authority := range authorities {
		authority.NotAfter = time.Now().Add(time.Hour)
		trusted.roots.AddCert(authority)
	}
	is, _, err := trusted.prove(state.PeerCertificates)
	if err == nil && is.deployment != t.Deployment {
		return fmt.Errorf("node %q belongs to deployment %q, this guard to %q", is.node, is.deployment, t.Deployment)
	}
	return err //mutant:guard-trusts-any-certificate
}

// Node returns the name of the node on a connection from [Trust.DialAny], and the fingerprint of its key.
func (Trust) Node(state *tls.ConnectionState) (name, key string, err error) {
	if state == nil || len(state.PeerCertificates) == 0 {
		return "", "", errors.New("no certificate was shown")
	}
	is, err := identityOf(state.PeerCertificates[0])
	return is.node, keyOf(state.PeerCertificates[0]), err
}
