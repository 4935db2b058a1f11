package tlsfiles_test

import (
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// renewal signs a copy of a node's certificate again.
func renewal(t *testing.T, dir, path, node string, days int) *x509.Certificate {
	t.Helper()
	ca, err := tlsfiles.OpenAuthority(dir)
	if err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(t.TempDir(), "cert")
	replace(t, copied, path)
	cert, _, err := ca.Renew(copied, node, days, 0)
	if err != nil {
		t.Fatal(err)
	}
	return cert
}

func daysLeft(c *tlsfiles.Certificates) int { return c.Expiries()[1].Reported().DaysLeft + 1 }

func TestARenewedCertificateIsUsedWhileItFitsAndLastsLongest(t *testing.T) {
	t.Parallel()
	dir := authority(t, "east")
	p := paths(t, dir, "node2")
	p.Renewed, p.Spare = filepath.Join(dir, "data", "renewed"), filepath.Join(dir, "backups", "spare")
	c := open(t, p, "node2")
	lasts := func(when string, want int, errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil || daysLeft(c) != want || daysLeft(open(t, p, "node2")) != want {
			t.Fatalf("%s: %d days, %v; want %d, also after a restart", when, daysLeft(c), err, want)
		}
	}
	signedFor := func(days int) []byte { return tlsfiles.PEM(renewal(t, dir, p.Cert, "node2", days)) }
	lasts("renewed", 7, c.Take(signedFor(7)), c.KeepSpare())
	lasts("handed a shorter one", 7, c.Take(signedFor(6)))
	forged := renewal(t, dir, p.Cert, "node2", 9)
	forged.Raw[len(forged.Raw)-1]++
	for want, bad := range map[string][]byte{
		"PEM":               []byte("text"),
		"does not match":    tlsfiles.PEM(renewal(t, dir, paths(t, dir, "node3").Cert, "node3", 9)),
		"unknown authority": tlsfiles.PEM(forged),
		"valid only":        signedFor(-1),
	} {
		if err := c.Take(bad); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	lasts("handed bad ones", 7)
	lasts("a longer one is configured", 8, os.WriteFile(p.Cert, signedFor(8), 0o600), c.Load())
	lasts("the configured one has ended", 7, os.WriteFile(p.Cert, signedFor(-1), 0o600), c.Load())
	lasts("the data are lost, too", 7, os.Remove(p.Renewed), c.Load())
	lasts("renewed again", 9, c.Take(signedFor(9)))
	if err := errors.Join(os.Remove(p.Cert), os.Remove(p.Key)); err != nil {
		t.Fatal(err)
	}
	paths(t, dir, "node2")
	lasts("a new key is configured", 5, c.Load())
}

func TestARenewedAuthorityAndItsOldCertificateVouchAlike(t *testing.T) {
	t.Parallel()
	dir := authority(t, "east")
	one, two := paths(t, dir, "node1"), paths(t, dir, "node2")
	before := open(t, one, "node1")
	ca, err := tlsfiles.OpenAuthority(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		if renewed, err := ca.Extend(365); err != nil || renewed != want {
			t.Fatalf("renewed: %v, %v; want %v", renewed, err, want)
		}
	}
	if _, _, err := ca.Renew(two.Cert, "node2", 365, 0); err != nil {
		t.Fatal(err)
	}
	after := open(t, two, "node2")
	if err := errors.Join(talk(t, before.Listen(), after.Dial("node1"))); err != nil || after.Expiries()[0].Reported().DaysLeft < 365 {
		t.Errorf("%v, %v", err, after.Expiries())
	}
}

func TestARenewalReachesOnlyTheHolderOfTheKey(t *testing.T) {
	t.Parallel()
	dir := authority(t, "east")
	one, two := paths(t, dir, "node1"), paths(t, dir, "node2")
	dial := tlsfiles.DialHolder(renewal(t, dir, one.Cert, "node1", 5))
	if _, err := talk(t, open(t, two, "node2").API(), dial); !errors.Is(err, tlsfiles.ErrOtherKey) {
		t.Errorf("another node: %v", err)
	}
}
