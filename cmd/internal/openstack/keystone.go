package openstack

import (
	"context"
	"net/http"
	"time"
)

// keystoneCheckTimeout is short, because the recovery of other servers waits for the check.
const keystoneCheckTimeout = 10 * time.Second

// CheckKeystone implements [servers.ServiceChecker]. The request needs Keystone's database, but no role.
func (n *Nova) CheckKeystone(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, keystoneCheckTimeout)
	defer cancel()
	session, err := n.service.Session(ctx)
	if err != nil {
		return err
	}
	keystone := service{Cloud: n.service.Cloud, name: "Keystone", version: "/v3", url: session.IdentityBase}
	keystone.Settings = "auth.keystone"
	if own := session.HTTPClient.Transport; own != nil { // Keystone may have another CA than Nova
		keystone.Transport = own
	}
	return classify(keystone.ask(ctx, request{method: http.MethodGet, path: "/auth/projects"}, nil))
}
