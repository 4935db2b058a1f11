package driverhost

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// ConnectionRequest names the consumer of a volume.
type ConnectionRequest struct {
	Token        Token
	Volume       Volume
	AttachmentID string          // UUID
	Connector    json.RawMessage // what the consumer says about itself: an object in Cinder's form
	ReadOnly     bool

	// InitiatorData is what an [Exporter] last reported for the connector's "initiator".
	InitiatorData string
}

// MaxConnection is the greatest length of connection info in bytes.
const MaxConnection = 64 << 10

// CheckConnection returns an error unless a driver's answer is connection info, as
// [Driver].InitializeConnection describes it.
func CheckConnection(info json.RawMessage) error {
	var content struct {
		Type string         `json:"driver_volume_type"`
		Data map[string]any `json:"data"`
	}
	if len(info) > MaxConnection {
		return fmt.Errorf("the driver returned connection info of %d bytes, more than %d", len(info), MaxConnection)
	}
	if err := json.Unmarshal(info, &content); err != nil || content.Type == "" || content.Data == nil {
		// The error does not quote the info, which may hold secrets.
		return errors.New("the driver returned connection info without driver_volume_type or data")
	}
	return nil
}

// Exporter is a driver with the capability Export: its storage changes with each connection, for
// example by a new password. The agent keeps its answer, and asks again only after a switch.
type Exporter interface {
	// Export is [Driver].InitializeConnection with more results. Even if it fails, the agent
	// keeps the update and the initiator's data.
	Export(ctx context.Context, req ConnectionRequest) (Export, error)
}

// Export is what a driver reports about a new connection.
type Export struct {
	VolumeUpdate

	Info          json.RawMessage // as of InitializeConnection
	InitiatorData string          // at most 2048 bytes, which the agent encrypts; empty if unchanged
}

// Disconnecter is a driver with the capability Disconnect.
type Disconnecter interface {
	// DisconnectVolume takes the access to a volume away from every consumer, even from those
	// that the agent does not know. An administrator asks for that if a connector is lost.
	DisconnectVolume(ctx context.Context, req VolumeRequest) error
}
