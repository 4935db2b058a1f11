package keep_test

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/cmd/agenttest"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Some guests boot from an image. Only the tracker of their disks knows Nova, so the history itself starts each
// guest at its new site. make sim and the tests of package disks have the recovery of instances.

// newNova has one host in each data centre. The host and its aggregate have the name of the centre.
func newNova() *novatest.Sites {
	nova := &novatest.Sites{Nova: novatest.New(nil, dataCentres()...)}
	nova.Takes = 0
	for _, centre := range dataCentres() {
		nova.HostAggregates = append(nova.HostAggregates, room.Aggregate{Name: centre, Hosts: []string{centre}})
	}
	return nova
}

func (c *cloud) trackDisks(ctx context.Context, running *sync.WaitGroup, hosts *worker.Host, b backend) {
	track := func(ctx context.Context, service string) {
		tracker := agenttest.DiskTracker{
			Cluster: b.cluster(), Service: service, Log: c, Nova: c.nova, Logger: hclog.NewNullLogger(),
			Storage: func(cluster string, epoch uint64) driverhost.DiskReplicator { return hosts.Disks(cluster, epoch) },
		}
		tracker.Run(ctx)
	}
	running.Go(func() { hosts.TrackDisks(ctx, b.cluster(), track) })
}

// protectDisks selects all instances of a cluster. Its route would refuse that without Nova.
func (h *cloudHistory) protectDisks(b backend) {
	_, err := h.cloud.commit("", fsm.SelectDisks{Cluster: b.cluster(), Selection: fsm.DiskSelection{All: true}})
	h.must(err)
	h.withImages = b
	h.pass(interval)
	h.lookAtClusters()
}

func (g *guest) rootName() string { return g.id + rootSuffix }

// addRoot makes a guest boot from an image.
func (h *cloudHistory) addRoot(g *guest) {
	g.root = &cloudVolume{instance: g.id}
	g.root.ID = diskID(g.rootName())
	g.root.Project = g.project
	g.root.Host = g.backend.host()
	g.root.Attachments = []attachmentRow{{Server: g.id}}
	h.volumes[g.root.ID] = g.root
	h.must(h.cloud.nova.Add(instances.Server{ID: g.id, Name: secretOf(g.project), Project: g.project, Host: h.centreInUse(g.backend), LocalDisk: true}))
	h.launch(g, "create", 0)
}

// launch gives a guest a new root disk with a number, at the active site.
func (h *cloudHistory) launch(g *guest, action string, number int) {
	h.tell("%s: %s of %s", g.project, action, g.id)
	nova := h.cloud.pools[g.backend]
	h.must(nova.pool.create(h.Context(), nova.token, g.rootName()))
	g.root.Status = "in-use"
	h.write(g.root, number)

	h.cloud.nova.Edit(g.id, func(server *novatest.Guest) {
		server.Task = ""
		server.Host = h.centreInUse(g.backend)
		server.Request(action, "spawning", func() {
			server.State = instances.Active
			server.LaunchedAt = time.Now().String()
		})
	})
	h.pass(3 * interval)
}

// removeRoot deletes the root disk of a guest, and leaves it in a state of Nova.
func (h *cloudHistory) removeRoot(g *guest, state, task string) {
	h.tell("%s: the root disk of %s is deleted; it is %s %s", g.project, g.id, state, task)
	nova := h.cloud.pools[g.backend]
	h.must(nova.pool.moveToTrash(h.Context(), nova.token, g.rootName()))
	g.root.Status = "deleted"
	g.isShelved = state == instances.Offloaded

	h.cloud.nova.Edit(g.id, func(server *novatest.Guest) {
		server.State = state
		server.Task = task
		if task == "" {
			server.Host = ""
		}
	})
	h.pass(interval)
}

func (h *cloudHistory) someGuestWithRoot() *guest {
	return oneOf(h, slices.DeleteFunc(slices.Clone(h.guests), func(g *guest) bool { return g.root == nil || !g.root.isUsable() })...)
}

func (h *cloudHistory) rebuildInstance() bool {
	g := h.someGuestWithRoot()
	if g == nil {
		return false
	}
	h.removeRoot(g, instances.Active, "rebuilding")
	h.launch(g, "rebuild", 0)
	return true
}

func (h *cloudHistory) toggleShelved() bool {
	if at := slices.IndexFunc(h.guests, func(g *guest) bool { return g.isShelved }); at >= 0 {
		g := h.guests[at]
		g.isShelved = false
		h.launch(g, "unshelve", g.root.number())
		return true
	}
	g := h.someGuestWithRoot()
	if g != nil {
		h.removeRoot(g, instances.Offloaded, "")
	}
	return g != nil
}

// stageOf returns what the operator is told about the replication of a guest's own disks.
func (h *cloudHistory) stageOf(g *guest) string {
	var report struct{ Instances []client.InstanceDisks }
	h.mustCall(operator, "GET /v1/clusters/"+g.backend.cluster()+"/disks", &report)
	for _, in := range report.Instances {
		if in.ID == g.id {
			return in.Stage
		}
	}
	return ""
}

// followSwitch starts the guests at the active site. The owner deletes one whose disk has stayed behind, and the
// operator accepts a blocked disk.
func (h *cloudHistory) followSwitch() {
	h.pass(2 * interval)
	h.lookAtClusters()
	for _, g := range h.guests {
		if g.root == nil || !g.root.isUsable() {
			continue
		}
		if stage := h.stageOf(g); stage == "" || stage == client.DisksLeftBehind {
			h.removeRoot(g, instances.Deleted, "")
			continue
		}

		var report client.DiskReport
		h.mustCall(operator, "GET /v1/protection/volumes/"+g.root.ID, &report)
		if report.Status == "error" {
			h.mustRun("volume accept %s --yes", g.root.ID)
		}
		h.cloud.nova.Edit(g.id, func(server *novatest.Guest) { server.Host = h.centreInUse(g.backend) })
	}
}
