package agent

import (
	"context"
	"encoding/json"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/guard"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/disks"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/drills"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/steps"
	"github.com/lockstep-storage/lockstep/fsm"
)

// runners run the steps of a node, one for each backend.
type runners []*steps.Member

// newRunners accepts missing programs: a node must start without them.
func newRunners(cfg config.Config, node *apiNode, serviceLeases leases, compute instances.Compute, logger hclog.Logger) (all runners) {
	for _, backend := range cfg.Backends {
		host := backend.Host(cfg.Node)
		programs := program.Steps{Deployment: cfg.Deployment, Node: cfg.Node, List: cfg.StepsOf(backend.Cluster), State: node.Applied, Compute: compute}
		offers := programs.Offers(logger.With("service", host))
		fence := guard.Fence{Log: node, Hook: programs.Run, Logger: logger.With("service", host)}

		if compute != nil {
			fence.Running = func(ctx context.Context) ([]fsm.RunningServer, error) { return instances.ListRunning(ctx, compute) }
			fence.SiteHosts = func(ctx context.Context, r *fsm.Run) ([]string, error) {
				return instances.HostsOfSiteLeft(ctx, compute, node.Applied(), r)
			}
		}

		member := &steps.Member{
			Host: host, Log: node, Lease: serviceLeases[backend.Name], Program: fence.Run, Logger: logger.With("service", host),
			Offer: func() fsm.Offer { return fsm.Offer{Steps: offers(), Nova: compute != nil} },
		}
		twins, _ := compute.(drills.Nova)
		member.Drill = (&drills.Runner{
			Log: node, Storage: node.hosts, Compute: compute, Nova: twins, Program: programs.RunOn, CheckBackup: node.hosts.CheckBackup, Keys: node.members.VolumeKeys,
		}).Do

		if compute != nil {
			gate := &disks.Gate{State: node.Applied, Nova: compute, Storage: node.diskStorage}
			member.Servers = (&instances.Mover{Compute: compute, Log: node, Disconnect: node.disconnect, Disks: gate}).Do
		}

		all = append(all, member)
	}
	return all
}

func (r runners) run(ctx context.Context) error {
	var all sync.WaitGroup
	defer all.Wait()
	for _, member := range r {
		all.Go(func() { member.Run(ctx) })
	}
	<-ctx.Done() // a witness has no member, and a part that ends stops the node
	return nil
}

// disconnect makes a driver end the connection of an attachment, if the storage has one.
func (n *apiNode) disconnect(ctx context.Context, cluster string, a fsm.Attachment) error {
	if a.Connector == "" || !n.Applied().Connects(cluster) {
		return nil
	}
	_, err := n.members.Connect(ctx, cluster, api.Connection{
		VolumeID: a.VolumeID, AttachmentID: a.ID, Connector: json.RawMessage(a.Connector), ReadOnly: a.Mode == "ro", Ends: true,
	})
	return err
}
