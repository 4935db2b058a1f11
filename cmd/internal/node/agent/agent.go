// Package agent runs a node. It starts raftnode, the workers and api, and stops them in
// reverse order.
package agent

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/audit"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/auto"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/members"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/notify"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/schedules"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/seal"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/tracing"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/webhook"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// Run runs the node that cfg describes until ctx ends or a part of the node fails. The
// release is the version of the build.
func Run(ctx context.Context, cfg config.Config, release string, drivers Drivers, logger hclog.Logger) error {
	// Read the files that the configuration names, and bind the API's port. A mistake there ends the start
	// before the node opens its Raft log.
	secure, err := openSecurity(cfg, logger)
	if err != nil {
		return err
	}
	accounts, err := openUsers(cfg, logger.Named("files"))
	if err != nil {
		return err
	}
	limits, err := openConnections(logger)
	if err != nil {
		return err
	}
	endpoints, err := openNetwork(ctx, cfg, secure, logger)
	if err != nil {
		return err
	}
	listener, err := endpoints.own.ListenAPI(ctx)
	if err != nil {
		return fmt.Errorf("api: listen on %s: %w", cfg.API.Listen, err)
	}
	defer func() { _ = listener.Close() }() // the server closes it, too, if it was started

	// Open the data directory. From here on, every error must close the process.
	logger.Info("starting", "version", release, "node", cfg.Node, "deployment", cfg.Deployment, "data_dir", cfg.DataDir,
		"api", listener.Addr(), "raft", endpoints.own.Raft, "gossip", endpoints.own.Gossip)
	alarm := newLostEntriesAlarm(cfg, release, logger)
	process, err := openNode(ctx, cfg, release, endpoints, secure, limits, alarm, logger)
	if err != nil {
		return err
	}

	// Prepare what depends on the replicated state: the node's records, and the drivers with their leases.
	// No driver is opened yet.
	accounts.cloud.keepKeys(process.Applied, logger)
	accounts.cloud.keepInventory(cfg.DataDir, process.Applied, logger)
	reporting := newRecords(cfg, release, process, endpoints.peers, accounts.cloud, logger)
	serviceLeases := newLeases(cfg, process)
	reporting.lostEntries = alarm
	driverConfig := accounts.cloud.forDrivers(cfg, members.SourcePeers{Process: process, Peers: endpoints.peers}, logger)
	hosts, err := newHosts(cfg, process, serviceLeases, drivers, driverConfig, reporting, logger)
	if err != nil {
		return errors.Join(err, process.Close())
	}

	// Connect the API with Raft and the drivers.
	node := &apiNode{
		Process: process, hosts: hosts, peers: endpoints.peers,
		members: members.New(cfg.Node, process, hosts, endpoints.peers, reporting.keys, logger),
	}
	reporting.snapshots.isCaughtUp = node.caughtUp.Load
	node.upkeep = members.NewUpkeep(node.members, ownUpkeep(secure, reporting, accounts))
	node.guards = newGuardVoter(cfg.Node, process, logger)
	node.sessions = node.members.OpenSessions(cfg.DataDir)
	server, err := newServer(cfg, release, node, secure, accounts, limits, reporting, logger) //nolint:contextcheck // requests bring their own contexts
	if err != nil {
		return errors.Join(err, process.Close())
	}

	// List the parts. They start together, and stop in the reverse order of this list.
	parts := firstParts(cfg, node, logger)
	parts.add("inventory", accounts.cloud.runInventory(cfg, logger))
	if accounts.tokens != nil {
		parts.add("revocations", shareRevocations(accounts.tokens, node, logger))
	}
	parts.add("names", endpoints.remember(cfg, process))
	reporting.addTo(parts, secure) // so they end after the API
	parts.add("api", func(ctx context.Context) error {
		return server.Serve(ctx, secure.listener(limits.listener(listener, process, cfg.API.Proxies())))
	})
	secure.addTo(parts, append(secure.sources(process), accounts.sources...), logger)
	parts.add("events", newObserver(process, node.members, reporting.webhooks, logger).Run)
	addLastParts(parts, cfg, node, serviceLeases, accounts, logger)
	return runParts(ctx, parts, process)
}

func runParts(ctx context.Context, parts *lifecycle, process *raftnode.Process) error {
	if err := parts.run(ctx); !errors.Is(err, errAbandoned) {
		return err
	}
	return process.Failure() // the process must exit without waiting for anything else
}

// firstParts returns the parts that outlive all others.
func firstParts(cfg config.Config, node *apiNode, logger hclog.Logger) *lifecycle {
	parts := &lifecycle{logger: logger, abandon: node.Failed()}
	parts.add("systemd", newSystemd(node.ready, logger).run) // ends last: the watchdog also guards the stop
	parts.add("heap", paceCollector)
	parts.add("raft", node.Run)
	parts.add("catching up", node.awaitCatchUp)
	parts.add("directories", checkDirectories(cfg, logger))
	parts.add("upkeep", node.upkeep.Run)
	parts.add("sessions", node.sessions.Run)
	parts.add("lag history", func(ctx context.Context) error { return node.members.KeepLags(ctx, cfg.DataDir) })
	parts.add("lag samples", node.members.SampleLags)
	return parts
}

// addLastParts adds the parts that end before all others.
func addLastParts(parts *lifecycle, cfg config.Config, node *apiNode, serviceLeases leases, accounts *users, logger hclog.Logger) {
	// The parts that call other OpenStack services.
	if keeper := accounts.cloud.keys; keeper != nil {
		node.members.CheckKeys = keeper.Check
		parts.add("barbican", keeper.Run)
		parts.add("spare keys", func(ctx context.Context) error { return keeper.KeepSpares(ctx, node.Process) })
		parts.add("purged keys", func(ctx context.Context) error { return keeper.DeletePurgedKeys(ctx, node.Process) })
	}
	if nova := accounts.cloud.nova; nova != nil {
		isolator := &openstack.StandbyIsolator{
			Nova: nova, Leads: node.Leads, State: node.Applied, Logger: logger.Named("nova"),
		}
		parts.add("aggregates", isolator.Run)
		copier := &openstack.ShelvedImageCopier{Nova: nova, Leads: node.Leads, State: node.Applied, Logger: logger.Named("glance")}
		parts.add("shelved images", copier.Run)
		parts.add("restored volumes", confirmUses(node.Process, accounts.cloud.compute(), logger.Named("nova")))
	}
	if nova, canLock := accounts.cloud.compute().(instances.Locker); canLock && len(cfg.Backends) > 0 {
		sweeper := &instances.LockSweeper{Nova: nova, Log: node.Process, Logger: logger.Named("nova")}
		parts.add("restore locks", sweeper.Run)
	}
	if monitor := accounts.cloud.catalog; monitor != nil {
		parts.add("catalog", monitor.Run)
	}
	parts.add("keystone", accounts.monitorKeystone)
	parts.add("nova", openstack.NewSender(accounts.cloud.nova, serverEvents{node.Process}, logger.Named("nova")).Run)

	// The drivers, and the parts that use them. Those come later in the list, so they stop first.
	parts.add("drivers", func(ctx context.Context) error {
		node.hosts.Run(ctx)
		serviceLeases.giveBack(context.WithoutCancel(ctx), cfg, logger) // the steps have ended before
		return nil
	})
	parts.add("steps", newRunners(cfg, node, serviceLeases, accounts.cloud.compute(), logger.Named("steps")).run)
	parts.add("disks", trackDisks(cfg, node, accounts.cloud.compute(), logger.Named("disks")))
	policies := &auto.Monitor{Raft: node.Process, Hosts: node.hosts, Compute: accounts.cloud.compute(), Logger: logger.Named("auto")}
	policies.FetchReports = node.members.ServeProbeReports(policies.Reports)
	parts.add("auto", policies.Run)
	parts.add("guards", node.guards.Run)
	scheduleRunner := &schedules.Runner{Log: node.Process, Now: time.Now, CheckBackup: node.members.CheckBackup, Logger: logger.Named("schedules")}
	parts.add("schedules", scheduleRunner.Run)

	// This part stops first. The leader hands over while the rest of the node still works.
	parts.add("leadership", func(ctx context.Context) error {
		<-ctx.Done()
		node.Leave(ctx) //mutant:stopped-leader-leads-on
		return nil
	})
}

// openNode opens the data directory, and returns the Raft process without starting it.
func openNode(
	ctx context.Context, cfg config.Config, release string,
	endpoints network, secure *security, limits *connections, alarm *lostEntriesAlarm, logger hclog.Logger,
) (*raftnode.Process, error) {
	place := raftnode.Place{
		Dir:           cfg.DataDir,
		LogStore:      cfg.Raft.LogStore,
		Raft:          endpoints.own.Raft,
		RaftAddr:      cfg.Raft.Advertise,
		Gossip:        endpoints.own.Gossip,
		GossipAdv:     endpoints.own.GossipAdvertise,
		API:           cfg.API.Endpoint().Address(),
		Seeds:         cfg.Gossip.Join,
		Names:         endpoints.names,
		Certificates:  secure.forRaft(),
		GossipKeys:    secure.gossipKeys,
		Limits:        limits.forRaft(),
		GossipRefused: limits.refusal(portGossip),
	}
	process, err := raftnode.Open(ctx, place, raftnode.Config{
		ID:            cfg.Node,
		Deployment:    cfg.Deployment,
		Release:       release,
		Timing:        cfg.Raft.Timing,
		Lease:         cfg.Lease.Timing(),
		Limits:        cfg.Failover.Limits(),
		Site:          cfg.Site,
		VoterLimit:    cfg.Voters,
		ReplaceAfter:  cfg.ReplaceVoter,
		RemoveAfter:   cfg.RemoveNode,
		FinalizeAfter: cfg.FinalizeAfter,
		Expect:        cfg.BootstrapExpect,
		Asker:         endpoints.peers,
		Logger:        logger,
		ShownKey:      secure.shownKey(),
		OnLostEntries: alarm.raise,
	})
	if err != nil {
		return nil, err
	}

	if secure.certificates != nil {
		secure.certificates.RefuseRevoked(process.IsRevoked)
	}
	if err := secure.firstKey.Store(cfg.DataDir); err != nil { // only now is the directory known to be this node's
		return nil, errors.Join(fmt.Errorf("store %s: %w", seal.FirstFile, err), process.Close())
	}
	return process, nil
}

// newHosts prepares the drivers of all backends. It opens none of them, because a driver
// runs only while its service holds a lease.
func newHosts(
	cfg config.Config, process *raftnode.Process, serviceLeases leases, drivers Drivers,
	fromCloud worker.Config, reporting records, logger hclog.Logger,
) (*worker.Host, error) {
	stores, err := openStores(cfg.Deployment, cfg.VolumeBackups)
	if err != nil {
		return nil, err
	}

	var services []worker.Service
	for _, backend := range cfg.Backends {
		driver, err := drivers(cfg, backend)
		if err != nil {
			return nil, fmt.Errorf("backend %s: %w", backend.Name, err)
		}
		services = append(services, worker.Service{
			Host:         backend.Host(cfg.Node),
			Node:         cfg.Node,
			Cluster:      backend.Cluster,
			Targets:      driver.Targets,
			Zones:        zones(backend),
			Open:         driver.Open,
			Sites:        driver.Sites,
			Preview:      driver.Preview,
			Lease:        serviceLeases[backend.Name],
			ComputeHosts: backend.ComputeHosts,
			DriverEnded:  driverEnded(cfg, backend.Name),
			Pools: driverhost.PoolSettings{
				Reserved: int64(backend.Reserved), Ratio: backend.Ratio, Filter: backend.Filter, Goodness: backend.Goodness,
			},
			Functions:   cfg.Placement.Has(scheduler.DriverFilter) || cfg.Placement.Has(scheduler.GoodnessWeigher),
			ContactFile: driverFile(cfg, backend.Name, ".contact"),
			ImageCache:  fsm.ImageCache{Images: backend.ImageCache.Images, GiB: int64(backend.ImageCache.Size)},
			Probe:       program.ReplicationProbe(backend.ReplicationProbe, backend.Name),
		})
	}

	return worker.New(worker.Config{
		State:         process,
		Proposer:      process,
		Services:      services,
		Logger:        logger.Named("driverhost"),
		OnCall:        reporting.noteCall,
		Sealer:        reporting.keys,
		AwaitImport:   cfg.AwaitImport,
		Backups:       stores,
		Images:        fromCloud.Images,
		SourcePeers:   fromCloud.SourcePeers,
		Key:           fromCloud.Key,
		CheckSpareKey: fromCloud.CheckSpareKey,
	})
}

// records holds the parts that record or report what the node does, apart from the Raft log.
type records struct {
	decisions *audit.Log
	snapshots *snapshots
	calls     *prometheus.HistogramVec // to drivers
	webhooks  *webhook.Webhooks
	traces    *tracing.Tracing
	keys      *seal.Ring
	servers   *serverCheck
	compute   *computeHostMonitor
	notices   *notify.Sender

	lostEntries *lostEntriesAlarm
}

func (r records) addTo(parts *lifecycle, secure *security) {
	parts.add("audit", r.decisions.Run)
	parts.add("snapshots", func(ctx context.Context) error { return r.snapshots.Run(ctx, secure.keepSpare) })
	parts.add("traces", r.traces.Run)
	parts.add("keys", r.keys.Run)
	parts.add("servers", r.servers.Run)
	parts.add("compute hosts", r.compute.Run)
	parts.add("notifications", r.notices.Run)
}

func newRecords(
	cfg config.Config, release string, process *raftnode.Process, peers *api.PeerClient, cloudClients cloud, logger hclog.Logger,
) records {
	return records{
		decisions: newAudit(cfg, process, logger),
		snapshots: newSnapshots(cfg, release, process.Applied, logger),
		calls:     newDriverCalls(),
		webhooks:  webhook.New(cfg, process, logger),
		traces:    tracing.New(cfg, release, process, logger),
		keys:      seal.New(cfg.DataDir, members.KeyHolders(process, peers), logger.Named("keys")),
		servers:   &serverCheck{node: cfg.Node, nova: cloudClients.compute(), state: process.Applied, logger: logger.Named("servers")},
		compute:   &computeHostMonitor{nova: cloudClients.compute(), logger: logger.Named("nova")},
		notices:   notify.New(cfg, process, logger.Named("notifications")),
	}
}

// newRegistry collects the metrics of the Go runtime and of the node's parts.
func newRegistry(
	hosts *worker.Host, secure *security, accounts *users, limits *connections, reporting records,
) *prometheus.Registry {
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		&driverCollector{hosts: hosts},
		secure,
		limits.refused,
		reporting.decisions.Dropped(),
		reporting.decisions.Chained(),
		reporting.snapshots.saved,
		reporting.snapshots.interval,
		reporting.calls,
		reporting.servers,
	)
	registry.MustRegister(reporting.lostEntries.metric(), inventoryCollector{accounts.cloud.inventory})
	registry.MustRegister(reporting.webhooks.Metrics()...)
	registry.MustRegister(reporting.notices.Metrics()...)
	return registry
}

// newServer connects the API with the other parts of the node.
func newServer(
	cfg config.Config, release string, node *apiNode,
	secure *security, accounts *users, limits *connections, reporting records, logger hclog.Logger,
) (*api.Server, error) {
	hosts := node.hosts
	ask := node.members
	registry := newRegistry(hosts, secure, accounts, limits, reporting)
	glance, barbican, attachment := accounts.cloud.forAPI()

	return api.New(api.Config{
		// This node.
		Node:        node,
		Logger:      logger,
		Deployment:  cfg.Deployment,
		Version:     release,
		Ready:       node.ready,
		ServesUsers: node.servesUsers,
		Metrics:     registry,
		Peers:       node.peers,
		AnswerGuard: node.guards.Answer,
		GuardIsDown: node.guards.IsDown,

		// Its drivers and backup stores.
		Local: func(cluster string) string {
			host, _ := hosts.Serves(cluster)
			return host
		},
		BackupCatalogs: hosts,
		Placement:      &cfg.Placement,

		// Requests that may need an answer from another member.
		PeerTimeout:         ask.Timeout,
		Prepare:             ask.Prepare,
		CheckBackup:         ask.CheckBackup,
		Manageable:          ask.Manageable,
		ManageableSnapshots: ask.ManageableSnapshots,
		Connect:             ask.Connect,
		Reaches:             ask.Reaches,
		Replication:         ask.Replication,
		Recalled:            ask.Recalled,
		Lags:                ask.Lags,
		HourlyLags:          ask.HourlyLags,
		Space:               ask.Space,
		LogLevel:            ask.LogLevel,
		LostWrites:          ask.LostWrites,
		EstimateReturns:     ask.EstimateReturns,
		Disks:               ask.Disks,
		PreviewImport:       ask.PreviewImport,
		VolumeKeys:          ask.VolumeKeys,

		// Security and limits.
		Audit:            reporting.decisions.Record,
		Keys:             reporting.keys.IDs,
		Sealer:           reporting.keys,
		Certificates:     secure.forAPI(),
		RenewCertificate: secure.renewer(),
		Sessions:         node.sessions,
		Authenticator:    accounts.authenticator,
		Admin:            accounts.admin,
		Policies:         accounts.policies.Load,
		Proxies:          cfg.API.Proxies(),
		WritesPerSecond:  cfg.Limits.WritesPerSecond,
		WriteBurst:       cfg.Limits.WriteBurst,
		Connections:      limits.api.Total,

		// The other OpenStack services.
		Glance:                glance,
		Barbican:              barbican,
		NovaAttachment:        attachment,
		Compute:               accounts.cloud.compute(),
		DefaultZone:           cfg.OpenStack.DefaultZone,
		ZoneFallback:          cfg.OpenStack.ZoneFallback,
		SkipSignatures:        !cfg.OpenStack.VerifySignatures,
		LastServerPlan:        reporting.servers.lastPlan,
		LastUnselectedServers: reporting.servers.lastUnselected,
	})
}
