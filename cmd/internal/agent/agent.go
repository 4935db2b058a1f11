// Package agent runs a node. It starts raftnode, driverhost and api, and stops them in
// reverse order.
package agent

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/cmd/internal/audit"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/seal"
	"github.com/lockstep-storage/lockstep/cmd/internal/tracing"
	"github.com/lockstep-storage/lockstep/cmd/internal/webhook"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// Run runs the node that cfg describes until ctx ends or a part of the node fails. The
// release is the version of the build.
func Run(ctx context.Context, cfg config.Config, release string, drivers Drivers, logger hclog.Logger) error {
	secure, err := openSecurity(cfg, logger)
	if err != nil {
		return err
	}
	known, err := openUsers(cfg.Auth, logger.Named("files"))
	if err != nil {
		return err
	}
	bounded, err := openConnections(logger)
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", cfg.API.Listen)
	if err != nil {
		return fmt.Errorf("api: listen on %s: %w", cfg.API.Listen, err)
	}
	defer func() { _ = listener.Close() }() // the server closes it, too, if it was started

	logger.Info("starting", "version", release, "node", cfg.Node, "deployment", cfg.Deployment, "data_dir", cfg.DataDir,
		"api", listener.Addr(), "raft", cfg.Raft.Listen, "gossip", cfg.Gossip.Listen)
	peers := api.NewPeerClient(cfg.Deployment, cfg.Node, secure.forAPI())
	process, err := openNode(ctx, cfg, release, peers, secure, bounded, logger)
	if err != nil {
		return err
	}
	parts := &lifecycle{logger: logger, abandon: process.Failed()}
	kept := newRecords(cfg, release, process, peers, logger)
	hosts, err := newHosts(cfg, process, drivers, kept, logger)
	if err != nil {
		return errors.Join(err, process.Close())
	}
	node := newAPINode(cfg, &adoption{process: process, hosts: hosts, peers: peers}, kept.keys, logger)
	server, err := newServer(cfg, release, node, secure, known, bounded, kept, logger) //nolint:contextcheck // requests bring their own contexts
	if err != nil {
		return errors.Join(err, process.Close())
	}
	parts.add("systemd", newSystemd(node.ready, logger).run) // ends last: the watchdog also guards the stop
	parts.add("heap", paceCollector)
	parts.add("raft", process.Run)
	kept.addTo(parts) // so they end after the API
	parts.add("api", func(ctx context.Context) error {
		return server.Serve(ctx, secure.listener(bounded.listener(listener, process)))
	})
	secure.addTo(parts, append(secure.sources(process), known.sources...), logger)
	parts.add("events", newObserver(node.adopts, kept.webhooks, logger).Run)
	parts.add("drivers", func(ctx context.Context) error { hosts.Run(ctx); return nil })
	parts.add("leadership", func(ctx context.Context) error {
		<-ctx.Done()
		process.Leave(ctx) //mutant:stopped-leader-leads-on
		return nil
	})
	if err := parts.run(ctx); !errors.Is(err, errAbandoned) {
		return err
	}
	return process.Failure() // the process must exit without waiting for anything else
}

// requestTimeout is how long a request waits for a leader before the API answers with
// 503. It is long enough for several elections, and shorter than most clients' timeouts.
const requestTimeout = 10 * time.Second

func openNode(ctx context.Context, cfg config.Config, release string, peers raftnode.Asker, secure *security, bounded *connections, logger hclog.Logger) (*raftnode.Process, error) {
	return raftnode.Open(ctx, raftnode.Place{
		Dir: cfg.DataDir, LogStore: cfg.Raft.LogStore,
		Raft: cfg.Raft.Listen, RaftAddr: cfg.Raft.Advertise,
		Gossip: cfg.Gossip.Listen, GossipAdv: cfg.Gossip.Advertise,
		API: cfg.API.Endpoint().Address(), Seeds: cfg.Gossip.Join,
		Certificates: secure.forRaft(), GossipKeys: secure.gossipKeys, Limits: bounded.forRaft(),
		GossipRefused: bounded.refusal(portGossip),
	}, raftnode.Config{
		ID: cfg.Node, Deployment: cfg.Deployment, Release: release,
		Timing: cfg.Raft.Timing, Lease: cfg.Lease.Timing(), Limits: cfg.Failover.Limits(),
		Site: cfg.Site, VoterLimit: cfg.Voters, ReplaceAfter: cfg.ReplaceVoter, RemoveAfter: cfg.RemoveNode, FinalizeAfter: cfg.FinalizeAfter, Expect: cfg.BootstrapExpect,
		Asker: peers, Logger: logger,
	})
}

// newHosts prepares the drivers of all backends. It opens none of them, because a driver
// runs only while its service holds a lease.
func newHosts(cfg config.Config, process *raftnode.Process, drivers Drivers, kept records, logger hclog.Logger) (*driverhost.Host, error) {
	var services []driverhost.Service
	for _, backend := range cfg.Backends {
		driver, err := drivers(cfg, backend)
		if err != nil {
			return nil, fmt.Errorf("backend %s: %w", backend.Name, err)
		}
		host := backend.Host(cfg.Node)
		services = append(services, driverhost.Service{
			Host: host, Node: cfg.Node, Cluster: backend.Cluster, Targets: driver.Targets,
			Open: driver.Open, Sites: driver.Sites, Lease: process.NewLease(host, backend.Cluster),
		})
	}
	return driverhost.New(driverhost.Config{State: process, Proposer: process, Services: services, Logger: logger.Named("driverhost"), OnCall: kept.noteCall, Sealer: kept.keys})
}

// records is what the node keeps and tells about itself beside its log.
type records struct {
	decisions *audit.Log
	snapshots *snapshots
	calls     *prometheus.HistogramVec // to drivers
	webhooks  *webhook.Webhooks
	traces    *tracing.Tracing
	keys      *seal.Ring
}

func (r records) addTo(parts *lifecycle) {
	parts.add("audit", r.decisions.Run)
	parts.add("snapshots", r.snapshots.Run)
	parts.add("traces", r.traces.Run)
	parts.add("keys", r.keys.Run)
}

func newRecords(cfg config.Config, release string, process *raftnode.Process, peers *api.PeerClient, logger hclog.Logger) records {
	return records{
		newAudit(cfg, process, logger), newSnapshots(cfg, release, process.Applied, logger), newDriverCalls(),
		webhook.New(cfg, process, logger), tracing.New(cfg, release, process, logger), newKeys(cfg, process, peers, logger),
	}
}

func newServer(cfg config.Config, release string, node *apiNode, secure *security, known *users, bounded *connections, kept records, logger hclog.Logger) (*api.Server, error) {
	hosts, adopts := node.hosts, node.adopts
	registry := prometheus.NewRegistry()
	registry.MustRegister(
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		&driverCollector{hosts: hosts}, secure, bounded.refused, kept.decisions.Dropped(), kept.decisions.Chained(), kept.snapshots.saved, kept.snapshots.interval, kept.calls,
	)
	registry.MustRegister(kept.webhooks.Metrics()...)
	return api.New(api.Config{
		Node: node, Logger: logger, Deployment: cfg.Deployment, Version: release,
		Local: func(cluster string) string {
			host, _ := hosts.Serves(cluster)
			return host
		},
		Manageable: adopts.manageable, Connect: adopts.connect, Reaches: adopts.reaches, Replication: adopts.replication, Space: adopts.space, LogLevel: node.logs.of, Audit: kept.decisions.Record,
		Keys: node.keys.IDs, Ready: node.ready, Metrics: registry, RequestTimeout: requestTimeout, Certificates: secure.forAPI(), Peers: adopts.peers,
		WritesPerSecond: cfg.Limits.WritesPerSecond, WriteBurst: cfg.Limits.WriteBurst, Connections: bounded.api.Total,
		Authenticator: known.authenticator, Admin: known.admin, Policies: known.policies.Load,
	})
}

// apiNode adapts a node to the interfaces of package api.
type apiNode struct {
	*raftnode.Process
	hosts  *driverhost.Host
	adopts *adoption
	logs   *logLevels
	keys   *seal.Ring
}

func newAPINode(cfg config.Config, adopts *adoption, keys *seal.Ring, logger hclog.Logger) *apiNode {
	logs := &logLevels{node: cfg.Node, logger: logger, nodes: adopts.process, peers: adopts.peers}
	return &apiNode{Process: adopts.process, hosts: adopts.hosts, adopts: adopts, logs: logs, keys: keys}
}

// Answer implements [api.PeerPort].
func (n *apiNode) Answer(ctx context.Context, from, method string, body []byte) ([]byte, error) {
	if err := n.MayAsk(from); err != nil && slices.Contains([]string{methodManageable, methodConnect, methodReaches, methodReplication, methodLogLevel, methodKeys}, method) {
		return nil, err
	}
	if method == methodConnect || method == methodLogLevel { // a user wants these changes //mutant:demoted-node-hides-from-logs
		if err := n.SpeaksForUsers(from); err != nil {
			return nil, err
		}
	}
	switch method {
	case methodManageable:
		return answering(ctx, body, n.adopts.here)
	case methodConnect:
		return answering(ctx, body, n.adopts.connectHere)
	case methodReaches:
		return n.adopts.answerReaches(ctx, body)
	case methodReplication:
		return n.adopts.answerReplication()
	case methodLogLevel:
		return n.logs.answer(body)
	case methodKeys:
		return n.keys.Answer(body)
	}
	return n.Process.Answer(ctx, from, method, body)
}

var _ api.Node = (*apiNode)(nil)

// ready returns why this node should get no requests, or nil. For example, it knows no
// leader, its disk hangs, or its drivers are not ready.
func (n *apiNode) ready() error {
	if disk := n.Process.Status().Disk; !disk.StalledSince.IsZero() {
		return fmt.Errorf("the disk under %s has not answered for %v", disk.Dir, time.Since(disk.StalledSince).Round(time.Millisecond))
	}
	if err := n.Expelled(); err != nil {
		return err
	}
	if n.Process.Status().Leader == "" {
		return fsm.ErrNoLeader
	}
	if err := n.Lags(); err != nil {
		return err
	}
	err := n.hosts.Ready()
	if refused := n.LeaseRefused(); err != nil && refused != nil {
		return fmt.Errorf("%w: %s", err, explain.Error(refused))
	}
	return err
}

// Status implements [api.Node].
func (n *apiNode) Status() api.Status {
	s := n.Process.Status()
	refused := make([]api.RefusedPeer, len(s.Refused))
	for i, p := range s.Refused {
		refused[i] = api.RefusedPeer(p)
	}
	return api.Status{
		Node: s.Node, Deployment: s.Deployment, Leader: s.Leader, Term: s.Term,
		AppliedIndex: s.AppliedIndex, CommitIndex: s.CommitIndex, Ready: n.ready() == nil, LastContact: s.LastContact,
		Disk:    api.Disk{Dir: s.Disk.Dir, StalledSince: s.Disk.StalledSince, FreeBytes: s.Disk.Free, ReserveBytes: s.Disk.Reserve},
		Refused: refused, Expelled: n.Expelled() != nil, Tolerance: s.Tolerance, NotStarted: s.NotStarted,
	}
}

// Peers implements [api.Node].
func (n *apiNode) Peers(context.Context) ([]api.Peer, error) {
	seen, err := n.Process.Peers()
	if err != nil {
		return nil, err
	}
	peers := make([]api.Peer, len(seen))
	for i, p := range seen {
		peers[i] = api.Peer{
			ID: p.ID, Raft: p.Raft, Dialled: p.Dialled, Failure: p.Failure, LastContact: p.LastContact, API: p.API, Gossip: p.Gossip, Site: p.Site, Voter: p.Voter, NoVote: p.NoVote, Leader: p.Leader, Alive: p.Alive,
			LastTerm: p.End.Term, LastIndex: p.End.Index, Release: p.Release, Format: uint8(p.Format), //nolint:gosec // formats are small
		}
	}
	return peers, nil
}

// Upgrade implements [api.Node].
func (n *apiNode) Upgrade(context.Context) (api.Upgrade, error) {
	u, err := n.Process.Upgrade()
	nodes := make([]api.NodeFormat, len(u.Nodes))
	for i, node := range u.Nodes {
		nodes[i] = api.NodeFormat(node)
	}
	return api.Upgrade{Finalized: u.Finalized, Next: u.Next, Due: u.Due, Nodes: nodes}, err
}

// Presence implements [api.Node].
func (n *apiNode) Presence(ctx context.Context) (map[string]api.Presence, error) {
	seen, err := n.Process.Presence(ctx)
	if err != nil {
		return nil, err
	}
	all := make(map[string]api.Presence, len(seen))
	for host, p := range seen {
		all[host] = api.Presence(p)
	}
	return all, nil
}
