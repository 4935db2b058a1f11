package clients_test

import (
	"context"

	"github.com/gophercloud/gophercloud/v2"
	openstacknoauth "github.com/gophercloud/gophercloud/v2/openstack/blockstorage/noauth"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

const (
	user    = "admin"
	project = "5f1e0c0d3a4b4c6d8e9fa0b1c2d3e4f5"
)

// The clients.
const (
	cinderClient    = "cinder"
	openstackClient = "openstack"
	gopherClient    = "gophercloud"
	lockstepClient  = "lockstep"

	// meanwhile marks a step that changes the environment instead of running a client.
	meanwhile = "meanwhile"
)

// access is how clients authenticate at a node, as the user of a step.
type access interface {
	// environment returns the environment variables for a command.
	environment(s step, node devcluster.Node) []string
	// gopher returns a gophercloud client.
	gopher(ctx context.Context, s step, node devcluster.Node) (*gophercloud.ServiceClient, error)
}

// noauth is the access to a cluster without authentication, where all steps have the same
// user.
type noauth struct{}

func (noauth) environment(s step, node devcluster.Node) []string {
	switch s.client {
	case cinderClient:
		return []string{"OS_AUTH_TYPE=noauth", "OS_USER_ID=" + user, "OS_PROJECT_ID=" + project, "CINDER_ENDPOINT=" + node.API + "/v3"}
	case openstackClient:
		return []string{"OS_AUTH_TYPE=admin_token", "OS_ENDPOINT=" + node.API + "/v3/" + project, "OS_TOKEN=" + user + ":" + project}
	}
	return []string{"LOCKSTEP_TOKEN=" + user + ":" + project}
}

func (noauth) gopher(_ context.Context, s step, node devcluster.Node) (*gophercloud.ServiceClient, error) {
	provider, err := openstacknoauth.NewClient(gophercloud.AuthOptions{Username: user, TenantName: project})
	if err != nil {
		return nil, err
	}
	client, err := openstacknoauth.NewBlockStorageNoAuthV3(provider, openstacknoauth.EndpointOpts{CinderEndpoint: node.API + "/v3"})
	if err != nil {
		return nil, err
	}
	client.Microversion = s.version
	return client, nil
}
