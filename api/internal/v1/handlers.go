// Package v1 is Lockstep's own API, under /v1: failovers, the committed site of every
// cluster beside what its members report, the nodes, and a stream of all changes. It answers
// with the types of package client.
package v1

import (
	"context"
	"embed"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

//go:embed schemas/*.json
var schemaFiles embed.FS

// Node is what the handlers need from the node.
type Node interface {
	// View calls fn with the state, and returns a channel that closes at the next change.
	View(fn func(*fsm.State)) (changed <-chan struct{})

	// These three are as in [web.Node].
	Known() *fsm.State
	Clone() *fsm.State
	Presence(ctx context.Context) (map[string]web.Presence, error)

	Peers(ctx context.Context) ([]Peer, error)

	// AddPeer looks for a new node at its gossip address. It returns the name of the node once
	// that is a member.
	AddPeer(ctx context.Context, address string) (id string, err error)

	// RemovePeer removes a node from the Raft configuration. Delete its services first. The
	// log keeps the ID of the request, also with the next methods that have one.
	RemovePeer(ctx context.Context, request, id string) error

	// SetVote records whether an operator wants a node to vote.
	SetVote(ctx context.Context, request string, wish fsm.SetVote) error

	// TransferLeadership returns once the node leads.
	TransferLeadership(ctx context.Context, id string) error

	// RemoveService deletes a service that has no lease and no dependents.
	RemoveService(ctx context.Context, request, host string) error

	// ConfiguredAutopilot returns the rules for votes and members in the configuration of the
	// leading node, and the name of that node. All of the rules are set.
	ConfiguredAutopilot(ctx context.Context) (node string, rules fsm.Autopilot, err error)

	// Upgrade returns which log formats the nodes read.
	Upgrade(ctx context.Context) (Upgrade, error)

	// FinalizeFormat lets the deployment use a log format, if all nodes read it.
	FinalizeFormat(ctx context.Context, format uint8) error
}

// Config holds what the handlers need. All fields but Version, Sealer, Compute and
// RenewCertificate are required.
type Config struct {
	Node       Node
	Log        hclog.Logger
	Deployment string
	Version    string
	Timeout    time.Duration // of the part of a blocking read that does not wait

	Sealer  Sealer
	Compute instances.Compute

	// ConnectionInfo returns the connection of an attachment as Cinder's API shows it, or nil.
	ConnectionInfo func(x *web.Exchange, a *fsm.Attachment) (map[string]any, error)

	// Ready returns why the node is not ready.
	Ready func() error

	// RenewCertificate checks a certificate in PEM, and makes it the node's. It is nil without TLS.
	RenewCertificate func(certificate []byte) error

	// GuardIsDown reports whether a compute host's guard has stopped renewing its lease here. It may be nil.
	GuardIsDown func(host string) bool

	// Keys returns the ids of the node's keys for the secrets of drivers.
	Keys func() []string

	// Replication returns what a member of a cluster last measured of its replication
	// targets, preferably the member on this node.
	Replication func(cluster string) []Replication

	// Lags returns, by site, the lag in each minute of the last day, the newest last.
	Lags func(cluster string, now time.Time) map[string][]preflight.LagStep

	// HourlyLags is like Lags for each hour.
	HourlyLags func(cluster string, now time.Time) map[string][]preflight.LagStep

	// Measured returns the measurements of [web.Exchange.Evidence].
	Measured func(cluster string) []preflight.Measurement

	// KnownNodes returns the nodes of [web.Exchange.Evidence].
	KnownNodes func(context.Context) []preflight.Node

	// LastServerPlan returns the last forecast for the instances in a forced failover, or an empty one.
	LastServerPlan func(cl *fsm.Cluster, target string) instances.Plan
	// LastUnselectedServers returns the ids of the instances that had only unrecorded disks of Nova at that time.
	LastUnselectedServers func() []string

	// CheckBackup has a member of a cluster check that a volume backup's chain and key exist. It returns the
	// backup's fault, or "". An error means that no member could tell.
	CheckBackup func(ctx context.Context, cluster, id string) (fault string, err error)

	// CheckKey returns why the nodes cannot read a key in Barbican.
	CheckKey func(ctx context.Context, id string) error

	// RestoreForOwner calls commit with the key for a volume into which an operator restores a backup.
	RestoreForOwner func(ctx context.Context, b *fsm.VolumeBackup, v *fsm.Volume, commit func(key string) error) error

	// PreviewImport returns what the check of an import would report about the volumes after one.
	PreviewImport func(ctx context.Context, cluster, after string) (fsm.ReportChecked, error)

	// BackupCatalogs is nil for a node without stores.
	BackupCatalogs BackupCatalogs

	// LostWrites returns the first copies after a reference that only one site has.
	LostWrites func(ctx context.Context, cluster, site, after string, limit int) ([]LostCopy, error)

	// EstimateReturns asks a member what capacity the returns to recovery points need. It may be nil.
	EstimateReturns func(ctx context.Context, scope preflight.ReturnScope) (preflight.ReturnCapacity, error)

	// Disks asks a member of a cluster about the disks that Nova keeps itself.
	Disks func(ctx context.Context, q DiskQuestion) (DiskAnswer, error)
}

// Handlers answer the requests of /v1.
type Handlers struct {
	Config

	schemas *web.Schemas
	streams atomic.Int64

	// ownersTurn admits one owner's protection query at a time, because each can look at all volumes.
	ownersTurn chan struct{}

	lastCount atomic.Pointer[lastCount]
	recount   chan struct{} // a request has found lastCount outdated
}

// compiledSchemas compiles the schemas once for all servers of a process.
//
//nolint:gochecknoglobals // a table of constants, which Go cannot have
var compiledSchemas = sync.OnceValues(func() (*web.Schemas, error) { return web.CompileSchemas(nil, Schemas()) })

// New returns the handlers. An error means a bug in the schemas of request bodies.
func New(cfg Config) (*Handlers, error) {
	schemas, err := compiledSchemas()
	if err != nil {
		return nil, fmt.Errorf("schemas of /v1: %w", err)
	}
	return &Handlers{Config: cfg, schemas: schemas, ownersTurn: make(chan struct{}, 1), recount: make(chan struct{}, 1)}, nil
}

// Schemas returns the JSON Schemas of the request bodies.
func Schemas() fs.FS {
	dir, err := fs.Sub(schemaFiles, "schemas")
	if err != nil {
		panic(err) // the name is valid
	}
	return dir
}

// Streams returns the number of event streams that are open.
func (h *Handlers) Streams() int64 { return h.streams.Load() }

// Routes returns the routes of /v1.
func (h *Handlers) Routes() []web.Route {
	const get, post, put, del, gone = http.MethodGet, http.MethodPost, http.MethodPut, http.MethodDelete, http.StatusNoContent
	routes := slices.Concat([]web.Route{
		{Method: get, Path: "/v1/status", Access: web.Needs("lockstep:status"), Handle: h.showStatus},
		{Method: get, Path: "/v1/failovers", Access: web.Needs("lockstep:failovers:get"), Handle: h.listFailovers},
		{Method: post, Path: "/v1/failovers", Access: web.Needs("lockstep:failovers:create"), Handle: h.requestFailover},
		{Method: get, Path: "/v1/failovers/:id", Access: web.Needs("lockstep:failovers:get"), Waits: true, Handle: h.showFailover},
		{Method: get, Path: "/v1/failovers/:id/unverified-volumes", Access: web.Needs("lockstep:failovers:get"), Handle: h.listUnverified},
		{Method: post, Path: "/v1/failovers/:id/abort", Access: web.Needs("lockstep:failovers:abort"), Handle: h.abortFailover},
		{Method: get, Path: "/v1/clusters", Access: web.Needs("lockstep:clusters:get"), Handle: shown(h.allClusters)},
		{Method: get, Path: "/v1/clusters/:name", Access: web.Needs("lockstep:clusters:get"), Handle: shown(h.namedCluster)},
		{Method: get, Path: "/v1/clusters/:name/lag", Access: web.Needs("lockstep:clusters:get"), Handle: shown(h.showLag)},
		{Method: get, Path: "/v1/protection", Access: web.Needs("lockstep:clusters:get", "volume:get_all", "lockstep:servers:get"), Waits: true, Handle: shown(h.showProtection)},
		{Method: get, Path: "/v1/protection/volumes", Access: web.Needs("volume:get_all"), Handle: shown(h.listProtection)},
		{Method: post, Path: "/v1/clusters/:name/adopt", Access: web.Needs("lockstep:clusters:adopt"), Handle: h.adoptCluster},
		{Method: post, Path: "/v1/clusters/:name/reprotect", Access: web.Needs("lockstep:clusters:reprotect"), Handle: h.reprotect},
		{Method: put, Path: "/v1/clusters/:name/primary-site", Access: web.Needs("lockstep:sites:name"), Handle: h.namePrimary},
		{Method: post, Path: "/v1/clusters/:name/settle", Access: web.Needs("lockstep:clusters:settle"), Done: gone, Handle: h.settle},
		{Method: get, Path: "/v1/clusters/:name/sites/:site/lost-writes", Access: web.Needs("lockstep:lost_writes:get"), Waits: true, Handle: shown(h.listLostWrites)},
		{Method: post, Path: "/v1/clusters/:name/sites/:site/lost-writes", Access: web.Needs("lockstep:lost_writes:rescue"), Handle: h.rescue},
		{Method: post, Path: "/v1/clusters/:name/sites/:site/rescues", Access: web.Needs("lockstep:lost_writes:rescue"), Handle: h.rescueMany},
		{Method: get, Path: "/v1/clusters/:name/rescues", Access: web.Needs("lockstep:lost_writes:get"), Handle: shown(listRescues)},
		{Method: get, Path: "/v1/clusters/:name/fallbacks", Access: web.Needs("lockstep:lost_writes:get"), Waits: true, Handle: shown(h.listFallbacks)},
		{Method: post, Path: "/v1/clusters/:name/fallbacks", Access: web.Needs("lockstep:lost_writes:rescue"), Handle: h.rescueFallback},
		{Method: get, Path: "/v1/backup-schedules", Access: web.Needs("lockstep:jobs:get"), Handle: shown(listBackupSchedules)},
		{Method: put, Path: "/v1/backup-schedules/:name", Access: web.Needs("lockstep:backups:schedule"), Done: gone, Handle: h.setBackupSchedule},
		{Method: del, Path: "/v1/backup-schedules/:name", Access: web.Needs("lockstep:backups:schedule"), Done: gone, Handle: deleteBackupSchedule},
		{Method: get, Path: "/v1/default-type", Access: web.Needs("lockstep:clusters:get"), Handle: shown(showDefaultType)},
		{Method: put, Path: "/v1/default-type", Access: web.Needs("volume_extension:type_update"), Done: gone, Handle: h.setDefaultType},
		{Method: del, Path: "/v1/backup-schedules/:name/followed/:id", Access: web.Needs("lockstep:backups:schedule"), Done: gone, Handle: unfollowVolume},
		{Method: get, Path: "/v1/volumes/:id/block", Access: web.Needs("lockstep:lost_writes:get"), Handle: shown(showBlock)},
		{Method: post, Path: "/v1/volumes/:id/accept", Access: web.Needs("lockstep:volumes:accept"), Done: gone, Handle: h.acceptVolume},
		{Method: put, Path: "/v1/volumes/:id/key", Access: web.Needs("lockstep:volumes:set_key"), Done: gone, Handle: h.setVolumeKey},
		{Method: get, Path: "/v1/jobs", Access: web.Needs("lockstep:jobs:get"), Handle: shown(listJobs)},
		{Method: http.MethodPut, Path: "/v1/jobs/:id", Access: web.Needs("lockstep:jobs:update"), Handle: h.steerJob},
		{Method: get, Path: "/v1/image-cache", Access: web.Needs("lockstep:jobs:get"), Handle: shown(listImageCache)},
		{Method: http.MethodDelete, Path: "/v1/image-cache", Access: web.Needs("lockstep:jobs:update"), Handle: clearImageCache},
		{Method: get, Path: "/v1/volume-backups/:id", Access: web.Needs("lockstep:jobs:get"), Handle: shown(showChain)},
		{Method: http.MethodDelete, Path: "/v1/volume-backups/:id", Access: web.Needs("lockstep:backups:forget"), Handle: h.forgetBackup},
		{Method: del, Path: "/v1/clusters/:name", Access: web.Needs("lockstep:clusters:remove"), Done: gone, Handle: h.removeCluster},
		{Method: del, Path: "/v1/clusters/:name/sites/:site", Access: web.Needs("lockstep:sites:forget"), Done: gone, Handle: h.forgetSite},
		{Method: del, Path: "/v1/services/:host", Access: web.Needs("lockstep:services:remove"), Handle: h.removeService},
		{Method: get, Path: "/v1/volumes/:id", Access: web.Needs("volume:get"), Handle: h.showVolume},
		{Method: del, Path: "/v1/volumes/:id/sites/:site", Access: web.Needs("lockstep:volumes:forget"), Done: gone, Handle: h.forgetVolume},
		{Method: get, Path: "/v1/attachments", Access: web.Needs("lockstep:attachments:get"), Handle: h.listAttachments},
		{Method: get, Path: "/v1/peers", Access: web.Needs("lockstep:peers:get"), Handle: h.listPeers},
		{Method: post, Path: "/v1/peers", Access: web.Needs("lockstep:peers:add"), Handle: h.addPeer},
		{Method: del, Path: "/v1/peers/:id", Access: web.Needs("lockstep:peers:remove"), Handle: h.removePeer},
		{Method: get, Path: "/v1/snapshot", Access: web.Needs("lockstep:snapshot"), Handle: h.saveSnapshot},
		{Method: post, Path: "/v1/peers/:id/revoke", Access: web.Needs("lockstep:peers:remove"), Done: gone, Handle: h.revokePeer},
		{Method: post, Path: "/v1/peers/:id/promote", Access: web.Needs("lockstep:peers:vote"), Done: gone, Handle: h.promotePeer},
		{Method: post, Path: "/v1/peers/:id/demote", Access: web.Needs("lockstep:peers:vote"), Done: gone, Handle: h.demotePeer},
		{Method: post, Path: "/v1/peers/:id/lead", Access: web.Needs("lockstep:peers:lead"), Done: gone, Handle: h.leadPeer},
		{Method: put, Path: "/v1/certificate", Access: web.Needs("lockstep:certificate:renew"), Local: true, Handle: h.renewCertificate},
		{Method: get, Path: "/v1/autopilot", Access: web.Needs("lockstep:autopilot:get"), Handle: h.showAutopilot},
		{Method: put, Path: "/v1/autopilot", Access: web.Needs("lockstep:autopilot:set"), Handle: h.setAutopilot},
		{Method: get, Path: "/v1/upgrade", Access: web.Needs("lockstep:upgrade:get"), Handle: h.showUpgrade},
		{Method: post, Path: "/v1/upgrade/finalize", Access: web.Needs("lockstep:upgrade:finalize"), Handle: h.finalizeUpgrade},
		{Method: get, Path: "/v1/unconfirmed-volumes", Access: web.Needs("lockstep:restore"), Handle: h.listUnconfirmed},
		{Method: post, Path: "/v1/unconfirmed-volumes/confirm", Access: web.Needs("lockstep:restore"), Done: gone, Handle: h.confirmVolumes},
		{Method: post, Path: "/v1/restores/:id/parts", Access: web.Needs("lockstep:restore"), Done: gone, Handle: h.takeBackupPart},
		{Method: post, Path: "/v1/restores/:id", Access: web.Needs("lockstep:restore"), Handle: h.restoreBackup},
		{Method: get, Path: "/v1/events", Access: web.Needs("lockstep:events"), Waits: true, Handle: h.streamEvents},
	}, h.runRoutes(), h.drillRoutes(), h.autoRoutes(), h.guardRoutes(), h.moveRoutes(), h.retentionRoutes(), h.verificationRoutes(), h.backupStoreRoutes(), h.diskRoutes(), h.pointRoutes(), h.ownRoutes(), h.reportRoutes())
	for i, rt := range routes {
		routes[i] = h.forOwners(rt)
	}
	return scoped(routes)
}

// viewContext is what views show: the replicated state, and the data beside it.
type viewContext struct {
	*fsm.State

	up   map[string]web.Presence
	live map[string]bool // nil if no leader answered
	now  time.Time

	replication func(cluster string) []Replication
	sees        func(project string) bool // nil: all
}

func (t viewContext) audience() drillAudience { return drillAudience{state: t.State, sees: t.sees} }

// fresh returns the context of a read. In a stale read without a leader, views show as
// unknown which services are up.
func (h *Handlers) fresh(x *web.Exchange) (viewContext, error) {
	x.AskPresence()
	if err := x.EnsureFresh(); err != nil {
		return viewContext{}, err
	}
	return h.withPresence(x)
}

// applied returns the context of an answer from the state that the exchange has. It
// tolerates a missing leader: a command is committed already, so an error would wrongly
// suggest that it failed.
func (h *Handlers) applied(x *web.Exchange) viewContext {
	t, _ := h.withPresence(x)
	return t
}

func (h *Handlers) withPresence(x *web.Exchange) (viewContext, error) {
	up, known, err := x.Presence()
	t := viewContext{State: x.State, up: up, now: time.Now(), replication: h.Replication, sees: x.Sees}
	if known {
		t.live = web.Live(up)
	}
	return t, err
}

// shown returns a handler that answers with what view returns.
func shown(view func(*web.Exchange) (any, error)) web.Handler {
	return func(x *web.Exchange) error { return x.Show(view) }
}

// commitChange commits the command of a request, and answers without content.
func commitChange(x *web.Exchange, subject string, cmd fsm.Command) error {
	if err := x.Commit(subject, cmd); err != nil {
		return err
	}
	x.WriteHeader(http.StatusNoContent)
	return nil
}
