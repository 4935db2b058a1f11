package tlsfiles

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
)

// Authority signs the certificates of a deployment's nodes.
type Authority struct {
	Deployment string

	path string // of its certificate
	pair tls.Certificate
}

// OpenAuthority reads the authority in dir, even if its certificate has ended.
func OpenAuthority(dir string) (*Authority, error) {
	a := &Authority{path: filepath.Join(dir, fileCA)}
	var err error
	if a.pair, err = readPair("authority's ", a.path, filepath.Join(dir, fileCAKey)); err != nil {
		return nil, err
	}
	var ok bool
	a.Deployment, ok = deploymentOf(a.pair.Leaf)
	if !ok || !a.pair.Leaf.IsCA {
		return nil, fmt.Errorf("%s is not the certificate of a deployment's CA", a.path)
	}
	return a, nil
}

// Until returns the end of the authority's own certificate.
func (a *Authority) Until() time.Time { return a.pair.Leaf.NotAfter }

// Lasts reports whether the authority outlasts a certificate that it signs now.
func (a *Authority) Lasts(days int) bool { return !time.Now().AddDate(0, 0, days).After(a.Until()) }

// Extend renews the authority's own certificate, unless it lasts so many days. Key and name stay.
// So the old and the new certificate vouch for the same nodes, and can be exchanged in any order.
func (a *Authority) Extend(days int) (renewed bool, err error) {
	if err := checkDays(days); err != nil || a.Lasts(days) {
		return false, err
	}
	cert, err := a.signAgain(a.path, a.pair.Leaf, max(AuthorityDays, days+NodeDays))
	if err != nil {
		return false, err
	}
	a.pair.Leaf = cert
	return true, replaceIn(a.path, cert)
}

// Update replaces an earlier certificate of the authority in a file of trusted authorities.
func (a *Authority) Update(path string) error { return replaceIn(path, a.pair.Leaf) }

// Renew signs the certificate of a node in a file again, with the same key and names. It leaves
// alone one that lasts longer than within, unless that is 0. It returns what the file then has.
func (a *Authority) Renew(path, node string, days int, within time.Duration) (cert *x509.Certificate, renewed bool, err error) {
	all, err := readCertificates(path)
	if err != nil {
		return nil, false, err
	}
	if is, _ := identityOf(all[0]); is != (identity{a.Deployment, node}) {
		return nil, false, fmt.Errorf("%s is not the certificate of node %q of %q: copy that from the node", path, node, a.Deployment)
	}
	if within > 0 && time.Until(all[0].NotAfter) > within {
		return all[0], false, nil
	}
	if cert, err = a.signAgain(path, all[0], days); err != nil {
		return nil, false, err
	}
	return cert, true, replaceIn(path, cert)
}

// PutBack replaces the certificate in a file with one that the authority has signed for the same key.
func (a *Authority) PutBack(path string, cert *x509.Certificate) error {
	if cert.CheckSignatureFrom(a.pair.Leaf) != nil {
		return fmt.Errorf("the certificate in use is from another CA than %s", a.path)
	}
	return replaceIn(path, cert)
}

// EndOf returns when the first certificate in a file ends, or zero if it cannot be read.
func EndOf(path string) time.Time {
	all, err := readCertificates(path)
	if err != nil {
		return time.Time{}
	}
	return all[0].NotAfter
}

// signAgain changes only the lifetime and the serial number of the certificate from path.
func (a *Authority) signAgain(path string, old *x509.Certificate, days int) (*x509.Certificate, error) {
	if old.CheckSignatureFrom(a.pair.Leaf) != nil {
		return nil, fmt.Errorf("another CA has signed %s: renew it there", path)
	}
	template := *old
	template.SerialNumber, template.NotBefore, template.NotAfter = nil, time.Now().Add(-skew), time.Now().AddDate(0, 0, days)
	der, err := x509.CreateCertificate(rand.Reader, &template, a.pair.Leaf, old.PublicKey, a.pair.PrivateKey)
	if err != nil {
		return nil, fmt.Errorf("sign %s: %w", path, err)
	}
	return x509.ParseCertificate(der)
}

// replaceIn replaces the certificate with the same key in a file. It keeps the others, and the mode.
func replaceIn(path string, cert *x509.Certificate) error {
	all, err := readCertificates(path)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(c *x509.Certificate) bool { return sameKey(c, cert) })
	if i < 0 || all[i].Equal(cert) {
		return nil
	}
	all[i] = cert
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	return atomicfile.Replace(path, func(file *os.File) error {
		if _, err := file.Write(PEM(all...)); err != nil {
			return err
		}
		return file.Chmod(info.Mode().Perm())
	})
}

func sameKey(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
}

// PEM returns certificates as the content of a file.
func PEM(certs ...*x509.Certificate) (content []byte) {
	for _, cert := range certs {
		content = append(content, encode("CERTIFICATE", cert.Raw)...)
	}
	return content
}
