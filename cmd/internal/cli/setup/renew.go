package setup

import (
	"crypto/x509"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// Renewal is what [Renew] has done.
type Renewal struct {
	Authority Certificate       `json:"authority"`
	Nodes     []NodeCertificate `json:"nodes"`

	folder folder
}

// Certificate is a file with a certificate.
type Certificate struct {
	Path    string    `json:"cert"`
	Renewed bool      `json:"renewed"`
	Until   time.Time `json:"until,omitzero"`
}

// NodeCertificate is the certificate in the folder of a node.
type NodeCertificate struct {
	Node string `json:"node"`
	Certificate
	Served  bool   `json:"served"`         // the node was seen to use it
	Problem string `json:"problem"`        // why the node was missed, and what to do; empty if it was not
	Note    string `json:"note,omitempty"` // why the lifetime may not be the requested one

	cert *x509.Certificate
}

// Renew signs the certificates in the nodes' folders again, with a lifetime of days. It skips those that last
// longer than within, unless that is 0. It also renews the CA certificate if that would expire first. The keys
// stay, and each file is replaced atomically, so Renew can be interrupted and repeated.
func Renew(dir string, days int, within time.Duration) (*Renewal, error) {
	f, err := openFolder(dir)
	if err != nil {
		return nil, err
	}
	extended, err := f.authority.Extend(days)
	if err != nil {
		return nil, err
	}

	authority := Certificate{Path: f.file(authorityDir, caFile), Renewed: extended, Until: f.authority.Until()}
	r := &Renewal{Authority: authority, folder: f}
	for _, node := range f.nodes {
		n := NodeCertificate{Node: node}
		previousExpiry := tlsfiles.EndOf(f.certificate(node))
		cert, renewed, err := f.authority.Renew(f.certificate(node), node, days, within)
		if err == nil {
			n.Certificate = Certificate{Path: f.certificate(node), Renewed: renewed, Until: cert.NotAfter}
			n.cert = cert
			err = f.authority.Update(f.file(node, caFile))
		}
		if err != nil {
			n.Problem = err.Error()
		} else if n.Until.Before(previousExpiry) {
			n.Note = "its folder had a longer certificate, until " + previousExpiry.Format(time.DateOnly) +
				", which the node may still use"
		}

		r.Nodes = append(r.Nodes, n)
	}
	return r, nil
}

// Missed returns the names of the nodes with a problem.
func (r *Renewal) Missed() (nodes []string) {
	for _, n := range r.Nodes {
		if n.Problem != "" {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}
