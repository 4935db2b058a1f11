package client

import (
	"context"
	"net/http"
	"time"
)

// Upkeep is what a node last said of its backups, certificates and policies, and of OpenStack.
type Upkeep struct {
	Backups      Backups       `json:"backups" see:"all"`
	Certificates []Certificate `json:"certificates,omitempty" see:"all"` // none without TLS
	Policies     Policies      `json:"policies,omitzero" see:"all"`
	Access       Access        `json:"access,omitzero" see:"all"`

	// LostEntries is set if the node has found that its leader lacks committed entries. It is the path of
	// a state backup that has them.
	LostEntries string `json:"lost_entries,omitempty" see:"censored"`

	// DownComputeHosts has up to 1,000 hosts that are down according to Nova, and neither disabled nor forced down. The
	// list is also empty if Nova does not answer.
	DownComputeHosts []string `json:"down_compute_hosts,omitempty" see:"all"`

	// Catalog is nil without Keystone, and with openstack.check_catalog off.
	Catalog *Catalog `json:"catalog,omitempty" see:"all"`
}

// HeaderDeployment names a deployment in a request. The answer to GET / repeats it if the node belongs to that deployment.
const HeaderDeployment = "X-Lockstep-Deployment"

// Catalog is a node's last check of the volume endpoints in Keystone's catalog. It is empty before the first check.
type Catalog struct {
	Endpoints []VolumeEndpoint `json:"endpoints,omitempty" see:"all"`
	Error     string           `json:"error,omitempty" see:"censored"` // why no endpoint was checked
}

// VolumeEndpoint says who answers at a volume endpoint of the catalog.
type VolumeEndpoint struct {
	URL    string `json:"url" see:"all"`                             // without the API version and the project
	Result string `json:"result" see:"all" schema:"endpoint_result"` // whether this deployment answers there
	Error  string `json:"error,omitempty" see:"censored"`            // why the result is unknown
}

// The values of [VolumeEndpoint].Result.
//
//openapi:enum endpoint_result
const (
	EndpointOwn     = "own"     // this deployment answers
	EndpointForeign = "foreign" // Cinder or another deployment answers
	EndpointUnknown = "unknown"
)

// Access is what is wrong with the access to a node that uses Keystone.
type Access struct {
	NoEmergencyToken bool   `json:"no_emergency_token,omitempty" see:"all"`  // no operator or administrator has a valid one, so none could act while Keystone is down
	AccountError     string `json:"account_error,omitempty" see:"censored"`  // why the service account has last failed; empty if it has worked since
	KeystoneError    string `json:"keystone_error,omitempty" see:"censored"` // why the last probe of Keystone has failed
}

// Policies is the condition of a node's policy files.
type Policies struct {
	Digest string `json:"digest,omitempty" see:"all"`     // of the rules in force; empty for the defaults
	Error  string `json:"error,omitempty" see:"censored"` // why the node has refused the files as they are now, and keeps its previous rules
}

// Backups is the condition of the backups of the state that a node saves by itself.
type Backups struct {
	Directory string `json:"directory" see:"censored"` // where the node saves them; empty if it saves none
	Error     string `json:"error" see:"censored"`     // why they fail or are stale; empty if they are neither
}

// Certificate is a certificate that a node uses.
type Certificate struct {
	Use      string    `json:"use" see:"all" enum:"ca,node,api"`
	Until    time.Time `json:"until" see:"all"`
	DaysLeft int       `json:"days_left" see:"all" schema:"signed"` // rounded down, so negative once it has ended
}

// CertificateRenewal has a new certificate for the key of a node.
//
//openapi:request certificate_renew
type CertificateRenewal struct {
	Certificate string `json:"certificate" request:"required,minLength=1,maxLength=32768"` // in PEM
}

// RenewCertificate hands the answering node a certificate in PEM for the key that it has. The node
// uses it if it outlasts the present one. This needs no leader. Use a client with a single address.
func (c *Client) RenewCertificate(ctx context.Context, certificate []byte) error {
	return c.do(ctx, request{method: http.MethodPut, path: "/v1/certificate", body: CertificateRenewal{Certificate: string(certificate)}}, nil)
}
