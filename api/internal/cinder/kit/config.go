package kit

import (
	"context"
	"encoding/json"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/scheduler"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Config holds what the handlers need. A field is required unless it says otherwise.
type Config struct {
	Log hclog.Logger

	// Local returns the host of this node's service in a cluster, or "" without one.
	Local func(cluster string) string

	// Manageable lists the volumes that could be adopted at the current site of a
	// cluster or a standalone service: the first ones after a reference, and at most
	// limit.
	Manageable func(ctx context.Context, cluster, after string, limit int) ([]Existing, error)

	// ManageableSnapshots is like Manageable, for snapshots.
	ManageableSnapshots func(ctx context.Context, cluster, after string, limit int) ([]ExistingSnapshot, error)

	// Connect makes the driver of a cluster connect a server to a volume, and returns how
	// to reach it: an object with "driver_volume_type" and "data". It returns nothing for a
	// connection that ends.
	Connect func(ctx context.Context, cluster string, c Connection) (json.RawMessage, error)

	// Unseal decrypts the connection info that the state keeps. If nil, only drivers tell it.
	Unseal func(ctx context.Context, sealed string) (string, error)

	// Barbican has the keys. If nil, requests that need a key or a certificate are refused.
	Barbican Barbican

	// SkipSignatures lets a signed image pass like any other.
	SkipSignatures bool

	// Glance has the images. If nil, requests that name an image are refused.
	Glance Glance

	// NovaAttachment asks Nova, with a user's token, for the ID of the attachment by which a
	// server uses a volume. It returns "" without one. Nil means that there is no Nova.
	NovaAttachment func(ctx context.Context, token, server, volume string) (string, error)

	// Compute is Nova, with the node's own account. It may be nil.
	Compute instances.Compute

	// DefaultZone is the availability zone of a new volume or group for which nothing else
	// names one. Empty means any.
	DefaultZone string

	// ZoneFallback lets a request for an unknown zone count as one that names none.
	ZoneFallback bool

	// Placement has the filters and weighers.
	Placement *scheduler.Rules

	// ServerHost asks Nova for the host and the project of a server. They are empty for an unknown server.
	ServerHost func(ctx context.Context, id string) (host, project string, err error)

	// Space returns the size and the free space of the site in use in GiB, as this node's
	// service in a cluster last measured them. A value below zero is unknown.
	Space func(cluster string) (total, free float64)

	// LogLevel returns the log level of a node. It first changes the level to set, unless
	// set is [hclog.NoLevel].
	LogLevel func(ctx context.Context, node string, set hclog.Level) (hclog.Level, error)
}

// Connection names a server that uses a volume, or wants to.
type Connection struct {
	VolumeID     string          `json:"volume_id"`
	AttachmentID string          `json:"attachment_id"` // empty for clients that have no attachment yet
	Connector    json.RawMessage `json:"connector"`     // what the server says about itself: an object in Cinder's form
	ReadOnly     bool            `json:"read_only"`
	Ends         bool            `json:"ends"`          // the server no longer needs the connection
	All          bool            `json:"all,omitempty"` // with Ends and without a connector: no server keeps its access

	// Renews asks the driver although its last answer is kept, unless that would change the storage. With Ends,
	// it repeats the end of a connection only for a driver that such a request may have asked meanwhile.
	Renews bool `json:"renews,omitempty"`
}

// Existing is a volume on a cluster's storage that an operator could adopt.
type Existing struct {
	Reference string `json:"reference"`
	SizeGiB   int64  `json:"size_gib"`
	Unsafe    string `json:"unsafe,omitempty"` // why it must not be adopted; empty if it may be
}

// ExistingSnapshot is a snapshot on a cluster's storage that an operator could adopt.
type ExistingSnapshot struct {
	Reference string `json:"reference"`
	Source    string `json:"source"` // the name of its volume on the storage
	SizeGiB   int64  `json:"size_gib"`
	Unsafe    string `json:"unsafe,omitempty"` // why it must not be adopted; empty if it may be
}

// LocalFor returns the local service that should work on a volume, or "" if this node
// does not serve the volume's cluster.
func (c *Config) LocalFor(v *fsm.Volume) string {
	if v.Cluster == "" {
		return v.Host
	}
	return c.Local(v.Cluster)
}
