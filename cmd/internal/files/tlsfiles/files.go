package tlsfiles

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// maxVerified bounds the cache of verified certificates.
const maxVerified = 1024

// Paths names the PEM files that a node needs.
type Paths struct {
	CA   string // certificates of the deployment's authority; several during a replacement
	Cert string // certificate of this node, followed by any intermediate ones
	Key  string // of Cert

	// APICert and APIKey are for the API's users. If they are empty, users see Cert.
	APICert, APIKey string

	// Renewed is where the node keeps a renewed certificate. Spare is a copy, which is used if Renewed is lost and
	// Cert has expired. Both may be empty.
	Renewed, Spare string
}

// Files returns the configured paths.
func (p Paths) Files() []string {
	return slices.DeleteFunc([]string{p.CA, p.Cert, p.Key, p.APICert, p.APIKey}, func(path string) bool { return path == "" })
}

// Certificates holds the certificates of one node and of the authorities that it trusts.
// Load replaces them while they are in use.
type Certificates struct {
	paths   Paths
	own     identity
	loading sync.Mutex // held from reading the files until current is set
	current atomic.Pointer[loaded]

	isRevoked atomic.Pointer[func(node, key string) bool]
	shown     sync.Map // node -> key; the authority bounds the names
}

// loaded is the content of the files at the last successful load.
type loaded struct {
	path      string // of the node's certificate
	node, api tls.Certificate
	roots     *x509.CertPool
	all       []Expiry

	mu       sync.Mutex
	verified map[string]verified // by the raw bytes of the whole chain
}

type verified struct {
	identity

	until time.Time
}

// Expiry is the expiry date of a certificate.
type Expiry struct {
	Use   string // ca, node or api
	Path  string
	Until time.Time
}

// Reported returns the expiry in the form of the API.
func (e Expiry) Reported() client.Certificate {
	return client.Certificate{Use: e.Use, Until: e.Until, DaysLeft: int(math.Floor(time.Until(e.Until).Hours() / 24))}
}

// Open reads the files of a node. It returns an error unless the node's certificate is
// valid and names this node and deployment.
func Open(paths Paths, deployment, node string) (*Certificates, error) {
	c := &Certificates{paths: paths, own: identity{deployment, node}}
	return c, c.Load()
}

// Load reads the files again. If it returns an error, the previous certificates stay in
// use. The error begins with the field of the configuration that names the file.
func (c *Certificates) Load() error {
	c.loading.Lock()
	defer c.loading.Unlock()
	next, err := c.longest()
	if err == nil {
		c.current.Store(next)
	}
	return err
}

// withFile reads all files, with the node's certificate from path.
func (c *Certificates) withFile(path string) (*loaded, error) {
	content, err := read(path)
	if err != nil {
		return nil, fmt.Errorf("tls.cert: %w", err)
	}
	return c.with(path, content)
}

// with reads the other files, and checks a certificate of the node against them.
func (c *Certificates) with(path string, content []byte) (*loaded, error) {
	authorities, err := readCertificates(c.paths.CA)
	if err != nil {
		return nil, fmt.Errorf("tls.ca: %w", err)
	}
	next := &loaded{path: path, roots: x509.NewCertPool(), verified: make(map[string]verified)}
	for _, cert := range authorities {
		if !cert.IsCA {
			return nil, fmt.Errorf("tls.ca: %s: the certificate of %q is not a CA certificate", c.paths.CA, cert.Subject.CommonName)
		}
		next.roots.AddCert(cert)
	}
	next.expires("ca", c.paths.CA, authorities...)

	if next.node, err = pairOf("tls.", path, content, c.paths.Key); err != nil {
		return nil, err
	}
	if err := checkTime("tls.", path, next.node.Leaf); err != nil {
		return nil, err
	}
	next.expires("node", path, next.node.Leaf)

	// Users of the API see the node's certificate, unless the API has its own.
	next.api = next.node
	if c.paths.APICert != "" {
		if next.api, err = readPair("api.", c.paths.APICert, c.paths.APIKey); err != nil {
			return nil, err
		}
		if err := checkTime("api.", c.paths.APICert, next.api.Leaf); err != nil {
			return nil, err
		}
		next.expires("api", c.paths.APICert, next.api.Leaf)
	}

	if err := next.check(c.own); err != nil {
		return nil, fmt.Errorf("tls.cert: %s: %w", path, err)
	}
	return next, nil
}

// check returns an error if other nodes would reject this node's own certificate.
func (l *loaded) check(own identity) error {
	chain := []*x509.Certificate{l.node.Leaf}
	for _, raw := range l.node.Certificate[1:] {
		cert, err := x509.ParseCertificate(raw)
		if err != nil {
			return err
		}
		chain = append(chain, cert)
	}
	is, err := l.verify(chain)
	if err != nil {
		return err
	}
	if is != own {
		return fmt.Errorf("it is the certificate of node %q of deployment %q, this is node %q of %q", is.node, is.deployment, own.node, own.deployment)
	}
	return nil
}

// expires records the earliest expiry among certs.
func (l *loaded) expires(use, path string, certs ...*x509.Certificate) {
	first := slices.MinFunc(certs, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	l.all = append(l.all, Expiry{Use: use, Path: path, Until: first.NotAfter})
}

// Files returns the files that the certificates were read from.
func (c *Certificates) Files() []string { return c.paths.Files() }

// Expiries returns when the certificates in use expire. For a file with several
// certificates it returns the earliest date.
func (c *Certificates) Expiries() []Expiry { return slices.Clone(c.current.Load().all) }

// verify returns the node that a certificate chain identifies. It caches valid chains by
// their bytes, because nodes send each other thousands of requests a second.
func (l *loaded) verify(chain []*x509.Certificate) (identity, error) {
	var key []byte
	for _, cert := range chain {
		key = append(key, cert.Raw...)
	}

	now := time.Now()
	l.mu.Lock()
	seen, ok := l.verified[string(key)]
	l.mu.Unlock()
	if ok && now.Before(seen.until) {
		return seen.identity, nil
	}

	is, until, err := l.prove(chain)
	if err != nil {
		return identity{}, err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.verified) >= maxVerified {
		clear(l.verified)
	}
	l.verified[string(key)] = verified{is, until}
	return is, nil
}

func (l *loaded) prove(chain []*x509.Certificate) (is identity, until time.Time, err error) {
	leaf := chain[0]
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}
	// A node is both a client and a server. This rejects certificates of users, which are
	// for clients only, and of web servers, which are for servers only.
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth, x509.ExtKeyUsageServerAuth} {
		chains, err := leaf.Verify(x509.VerifyOptions{Roots: l.roots, Intermediates: between, KeyUsages: []x509.ExtKeyUsage{use}})
		if err != nil {
			return identity{}, time.Time{}, fmt.Errorf("the certificate of %q: %w", leaf.Subject.CommonName, err)
		}
		until = leaf.NotAfter
		for _, cert := range chains[0] {
			until = earlier(until, cert.NotAfter)
		}
	}
	is, err = identityOf(leaf)
	return is, until, err
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// readPair reads a certificate and its key. The section of the configuration that names the
// files is part of its errors.
func readPair(section, certPath, keyPath string) (tls.Certificate, error) {
	cert, err := read(certPath)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%scert: %w", section, err)
	}
	return pairOf(section, certPath, cert, keyPath)
}

func pairOf(section, certPath string, cert []byte, keyPath string) (tls.Certificate, error) {
	key, err := readKey(keyPath)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%skey: %w", section, err)
	}
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("%scert: %s with %s: %w", section, certPath, keyPath, err)
	}
	return pair, nil
}

var errLifetime = errors.New("the certificate is valid only")

// checkTime rejects a certificate that has ended, or is not valid yet.
func checkTime(section, path string, cert *x509.Certificate) error {
	if now := time.Now(); now.After(cert.NotAfter) || now.Before(cert.NotBefore) {
		return fmt.Errorf("%scert: %s: %w from %s to %s: check the clock, or see 'lockstep security tls renew --help'",
			section, path, errLifetime, cert.NotBefore.UTC().Format(time.RFC3339), cert.NotAfter.UTC().Format(time.RFC3339))
	}
	return nil
}

// readCertificates reads the certificates in a file, and returns an error for an empty
// file.
func readCertificates(path string) ([]*x509.Certificate, error) {
	content, err := read(path)
	if err != nil {
		return nil, err
	}
	var all []*x509.Certificate
	for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("%s: contains a %q; only certificates are allowed", path, block.Type)
		}
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = append(all, cert)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s: contains no PEM certificate", path)
	}
	return all, nil
}

// Pool reads the authorities that a client of the API trusts.
func Pool(path string) (*x509.CertPool, error) {
	pool := x509.NewCertPool()
	if err := AddAuthorities(pool, path); err != nil {
		return nil, err
	}
	return pool, nil
}

// AddAuthorities adds the certificates in a file to pool, or none if it returns an error.
func AddAuthorities(pool *x509.CertPool, path string) error {
	all, err := readCertificates(path)
	for _, cert := range all {
		pool.AddCert(cert)
	}
	return err
}

// ClientPair reads a user's certificate and its key, which may be in one file. Unlike the
// key of a node, the file may have any owner and mode.
func ClientPair(certPath, keyPath string) (tls.Certificate, error) {
	cert, err := read(certPath)
	if err != nil {
		return tls.Certificate{}, err
	}
	key, err := read(keyPath)
	if err == nil {
		err = refuseEncrypted(keyPath, key)
	}
	if err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(cert, key)
}
