package tlsfiles_test

import (
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

func TestG24_AGuardTrustsOnlyNodesEvenWithAnOutdatedCA(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		own, foreign := t.TempDir(), t.TempDir()
		for _, dir := range []string{own, foreign} {
			if _, err := tlsfiles.CreateAuthority(dir, "east", 1); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(72 * time.Hour)

		verify := tlsfiles.Trust{CA: filepath.Join(own, "ca.pem"), Deployment: "east"}.DialAny().VerifyConnection
		for name, pair := range map[string]tls.Certificate{
			"renewed":            signed(t, own, func(*x509.Certificate) {}),
			"another CA":         signed(t, foreign, func(*x509.Certificate) {}),
			"expired":            signed(t, own, func(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Minute) }),
			"another deployment": signed(t, own, func(c *x509.Certificate) { c.URIs = []*url.URL{urn(t, "lockstep:node:west:node2")} }),
		} {
			leaf, err := x509.ParseCertificate(pair.Certificate[0])
			if err != nil {
				t.Fatal(err)
			}
			if err := verify(tls.ConnectionState{PeerCertificates: []*x509.Certificate{leaf}}); (err == nil) != (name == "renewed") {
				t.Errorf("%s: got %v", name, err)
			}
		}
	})
}
