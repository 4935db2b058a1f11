package members

import (
	"context"
	"encoding/json"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

// connectQuestion asks a node to let its driver connect a server to a volume.
type connectQuestion struct {
	Cluster    string         `json:"cluster"`
	Connection api.Connection `json:"connection"`
}

// Connect makes the driver of some member connect a server to a volume. It returns how the
// server reaches the volume.
func (m *Members) Connect(ctx context.Context, cluster string, c api.Connection) (json.RawMessage, error) {
	return m.connect.askAny(ctx, cluster, connectQuestion{cluster, c})
}

func (m *Members) connectHere(ctx context.Context, q connectQuestion) (json.RawMessage, error) {
	info, err := m.hosts.Connect(ctx, q.Cluster, worker.Connection(q.Connection))
	if err != nil {
		return nil, asRefusal(err)
	}
	return info, nil
}
