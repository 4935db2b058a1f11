package tlsfiles

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
)

// longest returns the configured certificate, unless a renewed one outlasts it. A renewed one that
// no longer fits the key or the authority is ignored. It hides no mistake in the configured files.
func (c *Certificates) longest() (*loaded, error) {
	configured, err := c.withFile(c.paths.Cert)
	if err != nil && !errors.Is(err, errLifetime) {
		return nil, err
	}
	renewed, unfit := c.withFile(c.paths.Renewed)
	if unfit != nil && err != nil { // only then, since it may be on a share that hangs
		renewed, unfit = c.withFile(c.paths.Spare)
	}
	if unfit == nil && (err != nil || renewed.outlasts(configured)) {
		return renewed, nil //nolint:nilerr // the configured one may have ended
	}
	return configured, err
}

func (l *loaded) outlasts(other *loaded) bool {
	return l.node.Leaf.NotAfter.After(other.node.Leaf.NotAfter)
}

// Take checks a certificate in PEM as it would the configured one. If it outlasts the one in use,
// Take stores it, and uses it for new connections.
func (c *Certificates) Take(content []byte) error {
	content, err := cleanPEM(content)
	if err != nil {
		return err
	}
	c.loading.Lock()
	defer c.loading.Unlock()
	next, err := c.with(c.paths.Renewed, content)
	if err != nil || !next.outlasts(c.current.Load()) {
		return err
	}
	if err := next.store(c.paths.Renewed); err != nil {
		return err
	}
	c.current.Store(next)
	return nil
}

// KeepSpare copies a renewed certificate in use to [Paths].Spare, if that is set.
func (c *Certificates) KeepSpare() error {
	now := c.current.Load()
	if c.paths.Spare == "" || now.path != c.paths.Renewed {
		return nil
	}
	return now.store(c.paths.Spare)
}

func (l *loaded) store(path string) error {
	var chain []byte
	for _, der := range l.node.Certificate {
		chain = append(chain, encode("CERTIFICATE", der)...)
	}
	if stored, _ := read(path); bytes.Equal(stored, chain) { // what cannot be read is replaced
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := atomicfile.Write(path, chain); err != nil {
		return fmt.Errorf("store the certificate: %w", err)
	}
	return atomicfile.SyncDir(filepath.Dir(path))
}

// ErrOtherKey says that a server does not have the key that [DialHolder] expects.
var ErrOtherKey = errors.New("the node at this address has another key")

// DialHolder returns the settings that reach only the node with the key of cert, even if the
// certificate that it shows has ended.
func DialHolder(cert *x509.Certificate) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: api.NodeServerName,
		InsecureSkipVerify: true, // the handshake proves the key, which is compared here
		VerifyConnection: func(state tls.ConnectionState) error {
			if !sameKey(state.PeerCertificates[0], cert) { //mutant:renewal-trusts-any-server
				return ErrOtherKey
			}
			return nil
		},
	}
}
