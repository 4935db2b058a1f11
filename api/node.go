package api

import (
	"context"
	"net/http"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/cinder"
	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	v1 "github.com/lockstep-storage/lockstep/api/internal/v1"
	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// Node is everything that the API needs from its node.
type Node interface {
	State
	Proposer
	web.Node
	v1.Node
	PeerPort
}

// State is the part of a [Node] that reads the replicated state.
type State interface {
	View(fn func(*fsm.State)) (changed <-chan struct{})
	Clone() *fsm.State
	Linearize(ctx context.Context) error
}

// Proposer is the part of a [Node] that commits commands.
type Proposer interface {
	Propose(ctx context.Context, request string, cmd fsm.Command) (index uint64, err error)
}

// PeerPort answers requests from other nodes, which use a [PeerClient]. From is the
// caller's name: from its certificate, or its own claim if nodes have no certificates.
type PeerPort interface {
	Answer(ctx context.Context, from, method string, body []byte) ([]byte, error)
}

// Data that a [Node] and the functions of a [Config] return.
type (
	// Status is the condition of one node.
	Status = web.Status

	// Disk is the condition of the disk that holds the data directory.
	Disk = client.Disk

	// RefusedPeer is a node whose Raft messages this node rejected.
	RefusedPeer = client.RefusedPeer

	// Presence is the leader's knowledge of a service's lease.
	Presence = web.Presence

	// Peer is a node of the deployment as Raft and gossip see it.
	Peer = v1.Peer

	// Upgrade says which log format the deployment uses, and whether it can use a newer one.
	Upgrade = v1.Upgrade

	// NodeFormat says which log formats a node reads.
	NodeFormat = client.NodeFormat

	// Decision is a node's answer to a user who asked for a change, or whom the node
	// refused.
	Decision = web.Decision

	// Asked holds the fields of a request that say what the caller wants.
	Asked = web.Asked

	// Replication is a member's last measurement of one replication target.
	Replication = v1.Replication

	// BackupCatalogs reads the catalogs of backup stores.
	BackupCatalogs = v1.BackupCatalogs

	// LostCopy is a copy with data that only one site has.
	LostCopy = v1.LostCopy
	// DiskQuestion asks which disks Nova keeps for some instances.
	DiskQuestion = v1.DiskQuestion
	// DiskAnswer answers a DiskQuestion.
	DiskAnswer = v1.DiskAnswer
	// DiskUsage sums up the disks of one instance.
	DiskUsage = v1.DiskUsage

	// Existing is a volume on a cluster's storage that an operator could adopt.
	Existing = cinder.Existing
	// Connection names a server that uses a volume, or wants to.
	Connection = cinder.Connection
	// ExistingSnapshot is a snapshot on a cluster's storage that an operator could adopt.
	ExistingSnapshot = kit.ExistingSnapshot
)

// Sealer encrypts the secrets of imported records before they enter the log.
type Sealer = v1.Sealer

// NoMemberAnswers returns the error for a request that needs a driver while no member of its cluster can be
// asked. Its status is 503, because a client would take 404 for the answer about its record.
func NoMemberAnswers() error {
	return &web.Fault{
		Status: http.StatusServiceUnavailable, Code: "node_unreachable",
		Message: "No volume service of this backend is running. Try again later; an operator can find the cause with: lockstep status",
	}
}

// The image service.
type (
	// Glance is what the API asks of it, as the user of a request.
	Glance = kit.Glance
	// Image is Glance's record of an image.
	Image = kit.Image
	// GlanceRefusal is an answer of Glance that blames the request.
	GlanceRefusal = kit.GlanceRefusal
)

// Measurements converts what members have measured for the judgements of package preflight.
func Measurements(of []Replication) []preflight.Measurement { return v1.Measurements(of) }

// Failover returns a failover of a state, such as a saved one, in the form in which a node
// answers GET /v1/failovers/{id}.
func Failover(state *fsm.State, id string) ([]byte, error) { return v1.Failover(state, id) }

// FailoverRecord returns the facts of a failover that has ended, as JSON, or nil before the
// end. Every node and release writes the same bytes, so their hash can prove them.
func FailoverRecord(f *fsm.Failover) ([]byte, error) { return v1.Record(f) }

// RecordedFailover returns the failover of a record in the form of [Failover].
func RecordedFailover(record []byte) ([]byte, error) { return v1.Recorded(record) }

// RunRecord is [FailoverRecord] for a run.
func RunRecord(r *fsm.Run) ([]byte, error) { return v1.RunRecord(r) }

// RecordedRun returns the run of a record in the form in which a node answers GET /v1/runs/{id}.
func RecordedRun(record []byte) ([]byte, error) { return v1.RecordedRun(record) }

// Unmanaged returns the first of the volumes that a driver found and the log does not know,
// at most the given number.
func Unmanaged(state *fsm.State, found []Existing, most int) []Existing {
	return cinder.Unmanaged(state, found, most)
}

// The key service.
type (
	// Barbican is what the API asks of it.
	Barbican = kit.Barbican
	// BarbicanRefusal is an answer of Barbican that blames the request.
	BarbicanRefusal = kit.BarbicanRefusal
)
