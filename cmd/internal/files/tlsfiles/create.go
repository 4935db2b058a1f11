package tlsfiles

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// The lifetimes of certificates, in days.
const (
	AuthorityDays = 3650
	NodeDays      = 365

	maxDays = 7300
)

// The file names in a directory. The files of a node are named after the node.
const (
	fileCA     = "ca.pem"
	fileCAKey  = "ca-key.pem"
	fileGossip = "gossip.key"
)

// skew backdates a new certificate, so that nodes with a slow clock accept it.
const skew = 5 * time.Minute

// ErrArgument is wrapped by errors about the caller's arguments, as opposed to files.
var ErrArgument = errors.New("invalid argument")

// argumentError matches [ErrArgument] without adding its text to the message.
type argumentError struct{ error }

func (argumentError) Is(target error) bool { return target == ErrArgument }

func invalid(format string, args ...any) error { return argumentError{fmt.Errorf(format, args...)} }

// Created describes the files that a command created.
type Created struct {
	Deployment string     `json:"deployment,omitempty"`
	Node       string     `json:"node,omitempty"`
	Hosts      []string   `json:"hosts,omitempty"`
	Cert       string     `json:"cert,omitempty"` // path
	Key        string     `json:"key"`            // path
	Until      *time.Time `json:"until,omitempty"`
}

// CreateAuthority creates the certificate authority of a deployment in dir. It creates dir
// if needed.
func CreateAuthority(dir, deployment string, days int) (Created, error) {
	if err := errors.Join(CheckName("--deployment", deployment), checkDays(days)); err != nil {
		return Created{}, err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "Lockstep " + deployment}, NotAfter: time.Now().AddDate(0, 0, days),
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true,
	}
	template.URIs = append(template.URIs, authorityURI(deployment))
	made := Created{Deployment: deployment, Cert: filepath.Join(dir, fileCA), Key: filepath.Join(dir, fileCAKey)}
	return made.write(template, nil)
}

// CreateCertificate creates the certificate of a node, signed by the authority in dir.
// Users reach the node's API by the names and addresses in hosts. The certificate always
// includes localhost.
func CreateCertificate(dir, node string, hosts []string, days int) (Created, error) {
	if err := errors.Join(CheckName("NODE", node), checkDays(days)); err != nil {
		return Created{}, err
	}
	authority, err := OpenAuthority(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return Created{}, fmt.Errorf("--dir %q: %w: 'lockstep security tls ca create' creates a CA", dir, err)
	}
	if err != nil {
		return Created{}, fmt.Errorf("--dir: %w", err)
	}
	if !authority.Lasts(days) {
		return Created{}, invalid("--days %d: the CA's own certificate expires on %s", days, authority.Until().Format(time.DateOnly))
	}
	return authority.Issue(dir, node, hosts, days)
}

// Issue creates a key and a certificate for a node in dir. The authority must last that long.
func (a *Authority) Issue(dir, node string, hosts []string, days int) (made Created, err error) {
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: node}, NotAfter: time.Now().AddDate(0, 0, days),
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	template.URIs = append(template.URIs, nodeURI(a.Deployment, node))
	made = Created{
		Deployment: a.Deployment, Node: node,
		Cert: filepath.Join(dir, node+".pem"), Key: filepath.Join(dir, node+"-key.pem"),
	}
	if made.Hosts, err = addHosts(template, hosts); err != nil {
		return Created{}, err
	}
	return made.write(template, &a.pair)
}

// CreateGossipKey creates a gossip key in dir.
func CreateGossipKey(dir string) (Created, error) {
	made := Created{Key: filepath.Join(dir, fileGossip)}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Created{}, fmt.Errorf("--dir: %w", err)
	}
	return made, secretfile.Create(made.Key, []byte(newGossipKey()+"\n"), 0o600)
}

// hostName matches a DNS name, whose first label may be *.
var hostName = regexp.MustCompile(`^(\*\.)?([0-9A-Za-z_]([0-9A-Za-z_-]{0,61}[0-9A-Za-z_])?\.)*[0-9A-Za-z_]([0-9A-Za-z_-]{0,61}[0-9A-Za-z_])?$`)

// IsHostName reports whether a certificate can have host as a DNS name.
func IsHostName(host string) bool { return len(host) <= 253 && hostName.MatchString(host) }

func addHosts(template *x509.Certificate, hosts []string) (all []string, err error) {
	seen := map[string]bool{}
	for _, host := range append([]string{"localhost", "127.0.0.1", "::1"}, hosts...) {
		if seen[host] {
			continue
		}
		seen[host] = true
		all = append(all, host)
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
			continue
		}
		if !IsHostName(host) {
			return nil, invalid("--host %q: must be a host name or an IP address, without a port", host)
		}
		template.DNSNames = append(template.DNSNames, host)
	}
	return all, nil
}

// write creates a key and its certificate. Without an authority the certificate signs
// itself. The key file is private from the moment it exists.
func (c Created) write(template *x509.Certificate, authority *tls.Certificate) (Created, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return Created{}, fmt.Errorf("make a key: %w", err)
	}

	template.NotBefore = time.Now().Add(-skew)
	parent, signer := template, crypto.PrivateKey(key)
	if authority != nil {
		parent, signer = authority.Leaf, authority.PrivateKey
	}
	cert, err := x509.CreateCertificate(rand.Reader, template, parent, key.Public(), signer)
	if err != nil {
		return Created{}, fmt.Errorf("sign: %w", err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Created{}, fmt.Errorf("encode the key: %w", err)
	}

	if err := os.MkdirAll(filepath.Dir(c.Cert), 0o700); err != nil {
		return Created{}, fmt.Errorf("--dir: %w", err)
	}
	if err := secretfile.Create(c.Cert, encode("CERTIFICATE", cert), 0o644); err != nil {
		return Created{}, err
	}
	if err := secretfile.Create(c.Key, encode("PRIVATE KEY", secret), 0o600); err != nil {
		return Created{}, errors.Join(err, os.Remove(c.Cert)) // a certificate without its key is useless
	}

	until := template.NotAfter.UTC().Truncate(time.Second)
	c.Until = &until
	return c, nil
}

func encode(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// CheckName applies the same rules to a name as the configuration does.
func CheckName(field, name string) error {
	const allowed = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_"
	if name == "" || len(name) > 128 || strings.Trim(name, allowed) != "" || strings.Trim(name, ".") == "" {
		return invalid("%s %q: must be 1 to 128 letters, digits, '.', '-' and '_', and not only dots", field, name)
	}
	return nil
}

func checkDays(days int) error {
	if days < 1 || days > maxDays {
		return invalid("--days %d: must be 1 to %d", days, maxDays)
	}
	return nil
}
