package openstack

import (
	"context"
	"net/http"
	"time"
)

// keystoneCheckTimeout is short, because the recovery of other servers waits for the check.
const keystoneCheckTimeout = 10 * time.Second

// CheckKeystone implements [instances.ServiceChecker]. The request needs Keystone's database, but no role.
func (n *Nova) CheckKeystone(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, keystoneCheckTimeout)
	defer cancel()
	keystone, err := n.service.keystone(ctx)
	if err != nil {
		return err
	}
	return classify(keystone.ask(ctx, request{method: http.MethodGet, path: "/auth/projects"}, nil))
}

// keystone returns the Keystone at which the node logs in.
func (c Cloud) keystone(ctx context.Context) (*service, error) {
	session, err := c.Session(ctx)
	if err != nil {
		return nil, err
	}
	keystone := &service{Cloud: c, name: "Keystone", version: "/v3", url: session.IdentityBase}
	keystone.Settings = "auth.keystone"
	if own := session.HTTPClient.Transport; own != nil { // Keystone may have another CA than the other services
		keystone.Transport = own
	}
	return keystone, nil
}
