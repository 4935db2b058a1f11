package dev

import (
	"crypto/tls"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// tlsFiles are the paths of one node's files, quoted for its configuration.
type tlsFiles struct {
	CA, Cert, Key, GossipKey string
}

func (p *plan) tlsDir() string { return filepath.Join(p.options.Dir, "tls") }

// filesOf returns the paths for a node's configuration, or nil without TLS.
func (p *plan) filesOf(n *node) *tlsFiles {
	if !p.options.TLS {
		return nil
	}
	in := func(name string) string { return strconv.Quote(filepath.Join(p.tlsDir(), name)) }
	return &tlsFiles{CA: in("ca.pem"), Cert: in(n.Name + ".pem"), Key: in(n.Name + "-key.pem"), GossipKey: in("gossip.key")}
}

// secure creates missing certificates and keys. It keeps existing ones, so that a later
// run can use the same directory, even with more nodes.
func (p *plan) secure(deployment string) error {
	dir := p.tlsDir()
	p.CACert = filepath.Join(dir, "ca.pem")
	err := unlessThere(p.CACert, func() error {
		_, err := tlsfiles.CreateAuthority(dir, deployment, tlsfiles.AuthorityDays)
		return err
	})
	if err != nil {
		return err
	}

	err = unlessThere(filepath.Join(dir, "gossip.key"), func() error {
		_, err := tlsfiles.CreateGossipKey(dir)
		return err
	})
	if err != nil {
		return err
	}

	for _, n := range p.nodes {
		err := unlessThere(filepath.Join(dir, n.Name+".pem"), func() error {
			_, err := tlsfiles.CreateCertificate(dir, n.Name, nil, tlsfiles.NodeDays)
			return err
		})
		if err != nil {
			return err
		}
	}

	pool, err := tlsfiles.Pool(p.CACert)
	if err != nil {
		return err
	}
	p.clientTLS = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	return nil
}

func unlessThere(path string, create func() error) error {
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return create()
	}
	return err
}
