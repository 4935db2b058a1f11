package openrc

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// keystoneTLS returns how to verify Keystone, and the certificate to show it.
func (s *Settings) keystoneTLS() (conf *tls.Config, err error) {
	conf = &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: s.insecure()} //nolint:gosec // the user has asked for it
	if ca := s.path("cacert"); ca != "" && !conf.InsecureSkipVerify {
		if conf.RootCAs, err = tlsfiles.Pool(ca); err != nil {
			return nil, fmt.Errorf("%s: %w", s.name("cacert"), err)
		}
	}
	if cert := s.path("cert"); cert != "" {
		pair, err := tlsfiles.ClientPair(cert, cmp.Or(s.path("key"), cert))
		if err != nil {
			return nil, fmt.Errorf("%s and its key: %w", s.name("cert"), err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf, nil
}

// insecure reports whether the user does without verifying Keystone. As in openstack, a
// variable cannot decide that for an entry of clouds.yaml.
func (s *Settings) insecure() bool {
	if s.cloud.name == "" {
		return strings.EqualFold(s.getenv("OS_INSECURE"), "true")
	}
	is := func(key string, words ...string) bool {
		return slices.Contains(words, strings.ToLower(s.cloud.top[key]))
	}
	return is("insecure", "true", "yes", "on") || is("verify", "false", "no", "off")
}

// Authorities returns those of the system together with those of the setting cacert, for
// the other services of the cloud. It returns nil if that setting adds none.
func (s *Settings) Authorities() *x509.CertPool {
	pool, err := x509.SystemCertPool()
	if err != nil {
		pool = x509.NewCertPool()
	}
	if tlsfiles.AddAuthorities(pool, s.path("cacert")) != nil {
		return nil
	}
	return pool
}
