// Package members asks other nodes for what only they know, and answers their questions. Most
// questions go to the members of a cluster, because only their drivers reach its storage. A
// question needs no leader, and no node forwards one.
package members

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/seal"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// Deployment is what the questions need of a [raftnode.Process].
type Deployment interface {
	Applied() *fsm.State
	View(fn func(*fsm.State)) <-chan struct{}
	Peers() ([]raftnode.PeerStatus, error)
	MayAsk(node string) error
	SpeaksForUsers(node string) error
	Answer(ctx context.Context, from, method string, body []byte) ([]byte, error)
}

// Members is one node's end of the questions.
type Members struct {
	// CheckKeys may be replaced before the first question.
	CheckKeys KeyCheck

	node    string
	process Deployment
	hosts   *worker.Host
	peers   raftnode.Asker
	logger  hclog.Logger

	manageable  question[manageableQuestion, []api.Existing]
	snapshots   question[manageableQuestion, []api.ExistingSnapshot]
	lost        question[lostQuestion, []api.LostCopy]
	disks       question[api.DiskQuestion, api.DiskAnswer]
	preview     question[previewQuestion, fsm.ReportChecked]
	connect     question[connectQuestion, json.RawMessage]
	reaches     question[reachQuestion, struct{}]
	returns     question[preflight.ReturnScope, preflight.ReturnCapacity]
	prepare     question[worker.Preparation, struct{}]
	replication question[struct{}, measurements]
	lags        question[string, pastLags]
	logLevel    question[string, string]
	backupCheck question[string, string]
	volumeKeys  question[keysQuestion, preflight.KeyReport]
	handlers    map[string]handler       // by method
	timeouts    map[string]time.Duration // of the methods that have their own

	borrowed borrowed
	history  lagHistory
}

// New declares the questions. Nodes of different releases ask each other, so a method and its
// JSON must not change. The logger is the one whose level [Members.LogLevel] sets.
func New(node string, process Deployment, hosts *worker.Host, peers raftnode.Asker, keys *seal.Ring, logger hclog.Logger) *Members {
	m := &Members{node: node, process: process, hosts: hosts, peers: peers, logger: logger, handlers: map[string]handler{}}
	m.timeouts = map[string]time.Duration{}
	m.manageable = declare(m, "manageable", anyNode, m.manageableHere).withTimeout(client.ManageableTime)
	m.snapshots = declare(m, "manageable_snapshots", anyNode, m.snapshotsHere).withTimeout(client.ManageableTime)
	m.lost = declare(m, "lost_writes", anyNode, m.lostHere).withTimeout(client.LostWritesTime)
	m.disks = declare(m, "disks", anyNode, m.disksHere).withTimeout(client.ServerListTime)
	m.backupCheck = declare(m, "check_backup", anyNode, m.checkBackupHere)
	m.preview = declare(m, "preview_import", anyNode, m.previewHere).withTimeout(client.PreviewTime)
	m.connect = declare(m, "connect", forUsers, m.connectHere)
	m.reaches = declare(m, "reaches", anyNode, m.reachesHere)
	m.returns = declare(m, "estimate_returns", anyNode, m.returnsHere)
	m.prepare = declare(m, "prepare", forUsers, m.prepareHere)
	m.replication = declare(m, "replication", anyNode, m.replicationHere)
	m.lags = declare(m, "lags", anyNode, m.lagsHere)
	m.logLevel = declare(m, "log_level", forUsers, m.logLevelHere)
	m.volumeKeys = declare(m, "volume_keys", anyNode, m.volumeKeysHere)
	m.CheckKeys = withoutBarbican
	m.handlers[methodKeys] = handler{anyNode, func(_ context.Context, body []byte) ([]byte, error) { return keys.Answer(body) }}
	return m
}

// Answer implements [api.PeerPort]. It leaves the methods that it does not know to raftnode.
func (m *Members) Answer(ctx context.Context, from, method string, body []byte) ([]byte, error) {
	h, ok := m.handlers[method]
	if method == methodExtents || method == methodRead || method == methodSum {
		// These methods need the asking node's name, which a declared handler does not get.
		answer := func(ctx context.Context, body []byte) ([]byte, error) {
			return m.answerSourceRequest(ctx, from, method, body)
		}
		h = handler{anyNode, answer}
		ok = true
	}
	if !ok {
		return m.process.Answer(ctx, from, method, body)
	}
	if err := m.process.MayAsk(from); err != nil {
		return nil, err
	}
	if h.askers == forUsers { //mutant:demoted-node-hides-from-logs
		if err := m.process.SpeaksForUsers(from); err != nil {
			return nil, err
		}
	}
	return h.answer(ctx, body)
}

// others returns the other live nodes that have a service in the cluster.
func (m *Members) others(cluster string) ([]raftnode.PeerStatus, error) {
	peers, err := m.process.Peers()
	return slices.DeleteFunc(peers, func(p raftnode.PeerStatus) bool { return p.ID == m.node || !p.Alive || !m.serves(p.ID, cluster) }), err
}

// serves reports whether a node has a service in the cluster.
func (m *Members) serves(node, cluster string) (serves bool) {
	m.process.View(func(s *fsm.State) {
		for svc := range s.Members(cluster) {
			serves = serves || svc.Node == node
		}
	})
	return serves
}

// isStandby reports whether a node's service in the cluster is a standby.
func (m *Members) isStandby(node, cluster string) bool {
	for svc := range m.process.Applied().Members(cluster) {
		if svc.Node == node {
			return svc.IsStandby()
		}
	}
	return false
}

// Space returns the size and the free space of the site in use, in GiB, as this node's
// service in a cluster last measured them. A value below zero is unknown.
func (m *Members) Space(cluster string) (total, free float64) {
	host, _ := m.hosts.Serves(cluster)
	if s, ok := m.hosts.Stats()[host]; ok {
		return s.TotalCapacityGiB, s.FreeCapacityGiB
	}
	return -1, -1
}
