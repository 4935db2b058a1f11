package ui

import (
	"context"

	"github.com/lockstep-storage/lockstep/api/client"
)

func askEnable(_ context.Context, _ *look, e *entry) sheet {
	return question("Enable "+e.Cluster.Name, "Let %s take new volumes at %s?", e.Cluster.Name, e.Cluster.SiteName(e.Cluster.ActiveBackendID))
}

func sendEnable(ctx context.Context, c *client.Client, e *entry) (string, error) {
	cl := e.Cluster
	if isStandalone(cl) {
		return e.Back(), c.EnableService(ctx, cl.Name)
	}
	return e.Back(), c.EnableCluster(ctx, cl.Name)
}
