package agent

import (
	"cmp"
	"context"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/disks"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// diskStorage is a [disks.Storage].
func (n *apiNode) diskStorage(cluster string, epoch uint64) driverhost.DiskReplicator {
	return n.hosts.Disks(cluster, epoch)
}

// trackDisks returns the part that tracks Nova's own disks, whenever it is this node's turn for a cluster.
func trackDisks(cfg config.Config, node *apiNode, nova instances.Compute, logger hclog.Logger) func(context.Context) error {
	return func(ctx context.Context) error {
		var clusters sync.WaitGroup
		defer clusters.Wait()
		for _, backend := range cfg.Backends {
			cluster := cmp.Or(backend.Cluster, backend.Host(cfg.Node))
			track := func(ctx context.Context, service string) {
				tracker := disks.Tracker{
					Cluster: cluster, Service: service, Log: node, Nova: nova, Storage: node.diskStorage, Logger: logger.With("service", service),
				}
				tracker.Run(ctx)
			}
			if nova != nil {
				clusters.Go(func() { node.hosts.TrackDisks(ctx, cluster, track) })
			}
		}
		<-ctx.Done() // a part that ends stops the node
		return nil
	}
}
