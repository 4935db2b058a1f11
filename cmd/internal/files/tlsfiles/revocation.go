package tlsfiles

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
)

// keyOf returns the fingerprint of a certificate's public key. A renewed certificate has the same one.
func keyOf(cert *x509.Certificate) string {
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// ReadKey returns the node that a certificate file names, and the fingerprint of its key.
func ReadKey(path string) (node, key string, err error) {
	chain, err := readCertificates(path)
	if err != nil {
		return "", "", err
	}
	is, err := identityOf(chain[0])
	if err != nil {
		return "", "", fmt.Errorf("%s: %w", path, err)
	}
	return is.node, keyOf(chain[0]), nil
}

// RefuseRevoked makes [Certificates.Node] reject every key for which isRevoked is true.
func (c *Certificates) RefuseRevoked(isRevoked func(node, key string) bool) {
	c.isRevoked.Store(&isRevoked)
}

// ShownKey returns the key with which a node has last proved its name, or "".
func (c *Certificates) ShownKey(node string) string {
	if node == c.own.node {
		return keyOf(c.current.Load().node.Leaf)
	}
	shown, _ := c.shown.Load(node)
	key, _ := shown.(string)
	return key
}

// admit rejects a verified certificate that is revoked, and otherwise notes its key.
func (c *Certificates) admit(node string, cert *x509.Certificate) error {
	key := keyOf(cert)
	if isRevoked := c.isRevoked.Load(); isRevoked != nil && (*isRevoked)(node, key) {
		return revokedError{node: node, cert: cert}
	}
	c.shown.Store(node, key)
	return nil
}

type revokedError struct {
	node string
	cert *x509.Certificate
}

// Error implements error.
func (e revokedError) Error() string {
	return fmt.Sprintf("the certificate of node %q is revoked: give the node a new one, see docs/security.md#revoke-a-certificate", e.node)
}

// Unwrap lets callers treat the error like that of any invalid certificate.
func (e revokedError) Unwrap() error { return x509.CertificateInvalidError{Cert: e.cert} }
