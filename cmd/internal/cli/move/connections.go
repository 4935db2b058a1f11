package move

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/ticks"
)

// driverPatience is how long an export waits for a driver that is starting.
const driverPatience = 15 * time.Second

var errUntold = errors.New("no driver tells the connection")

// awaitConnections returns the connection info of attachments, by id.
func (e *export) awaitConnections(ctx context.Context) (map[string]string, error) {
	stop := func(untold error) error { return untold }
	connections, err := e.readConnections(ctx, stop)
	for end := time.Now().Add(driverPatience); errors.Is(err, errUntold) && time.Now().Before(end); {
		_ = ticks.Sleep(ctx, retryEvery)
		connections, err = e.readConnections(ctx, stop)
	}
	switch {
	case !errors.Is(err, errUntold):
		return connections, err
	case !slices.Contains(e.drop, "connections"):
		return nil, fmt.Errorf("%w: start a member of its cluster, or add --drop connections", err)
	}
	return e.readConnections(ctx, func(untold error) error {
		e.app.Err.Say(untold.Error())
		return nil
	})
}

// readConnections lets failed decide whether to continue without a connection.
func (e *export) readConnections(ctx context.Context, failed func(error) error) (map[string]string, error) {
	connections := map[string]string{}
	shown, read := newProgress(e.app.Err), bar{label: "Reading connections"}
	for c, err := range e.ExportConnections(ctx) {
		if c.Problem != "" {
			err = failed(fmt.Errorf("%w of attachment %s (%s)", errUntold, c.AttachmentID, c.Problem))
		}
		if err != nil {
			return nil, err
		}
		connections[c.AttachmentID] = string(c.Info)
		read.done++
		shown.update(read)
	}
	shown.end(read)
	return connections, nil
}
