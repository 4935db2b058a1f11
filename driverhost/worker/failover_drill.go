package worker

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Drill names the work of one call in a drill.
type Drill struct {
	ID      string
	Cluster string
	Target  string
	Volumes []string // ids
	Within  time.Duration
	Points  map[string]string // as in [driverhost.DrillRequest]
}

const (
	// drillReserve is the share of a target that no drill takes.
	drillReserve = 0.05
	// drillAdmission is how long a call of a drill waits for an open gate, as after a crash of the driver.
	drillAdmission = time.Minute
	// drillTries bounds how often a call of a drill begins.
	drillTries = 3
)

// BeginDrill makes the driver copy and compare volumes, and returns a result for each.
func (h *Host) BeginDrill(ctx context.Context, d Drill) (copies []driverhost.DrillCopy, err error) {
	err = h.retryDrillCall(ctx, d, func(ctx context.Context, driver driverhost.Driller, req driverhost.DrillRequest) (err error) {
		copies, err = driver.BeginDrill(ctx, req)
		if err != nil {
			return err
		}
		return checkResultCount(len(copies), req)
	})
	return copies, err
}

// ConnectDrill returns the connection info of the copy of each volume. It may hold secrets.
func (h *Host) ConnectDrill(ctx context.Context, d Drill) (all []json.RawMessage, err error) {
	err = h.retryDrillCall(ctx, d, func(ctx context.Context, driver driverhost.Driller, req driverhost.DrillRequest) (err error) {
		all, err = driver.ConnectDrill(ctx, req)
		if err != nil {
			return err
		}
		for _, connection := range all {
			if err := driverhost.CheckConnection(connection); err != nil {
				return err
			}
		}
		return checkResultCount(len(all), req)
	})
	return all, err
}

// connectTestInstance is [Host.Connect] for the disk of a test instance.
// Only a call of the drill learns the volume's id.
func (h *Host) connectTestInstance(ctx context.Context, c *fsm.TwinCopy) (json.RawMessage, error) {
	drill := Drill{ID: c.Run.ID, Cluster: c.Run.Cluster, Target: c.Run.Target, Volumes: []string{c.Volume}}
	all, err := h.ConnectDrill(ctx, drill)
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// EndDrill makes the driver remove what drills have left.
func (h *Host) EndDrill(ctx context.Context, d Drill) error {
	return h.retryDrillCall(ctx, d, func(ctx context.Context, driver driverhost.Driller, req driverhost.DrillRequest) error {
		return driver.EndDrill(ctx, req)
	})
}

func checkResultCount(results int, req driverhost.DrillRequest) error {
	if results != len(req.Volumes) {
		return fmt.Errorf("the driver returned %d results for %d volumes", results, len(req.Volumes))
	}
	return nil
}

// drillCall calls one method of a [driverhost.Driller].
type drillCall func(context.Context, driverhost.Driller, driverhost.DrillRequest) error

// retryDrillCall makes one call through the gate. It repeats a call whose driver was lost, because that
// says nothing about the replicas.
func (h *Host) retryDrillCall(ctx context.Context, d Drill, call drillCall) error {
	w, err := h.workerIn(d.Cluster)
	if err != nil {
		return err
	}
	for range drillTries {
		err = w.requests.callDriller(ctx, d, call)
		if !errors.Is(err, driverhost.ErrDriverLost) && !errors.Is(err, fsm.ErrBehind) {
			break
		}
	}
	return err
}

func (rs *requestServer) callDriller(ctx context.Context, d Drill, call drillCall) error {
	waiting, cancel := context.WithTimeout(ctx, drillAdmission)
	defer cancel()
	rs.gate.await(waiting, fsm.CallVolume, func(*fsm.State) bool { return true })
	if err := rs.gate.admits(fsm.CallVolume); err != nil {
		return fmt.Errorf("%s does not serve: %w", rs.svc.Host, err)
	}

	return rs.requestCall(ctx, fsm.CallVolume, func(ctx context.Context, driver driverhost.Driver, token driverhost.Token) error {
		driller, ok := driver.(driverhost.Driller)
		if !ok || !driver.Capabilities().Drill {
			return fmt.Errorf("the driver of %s cannot drill: %w", rs.svc.Host, errors.ErrUnsupported)
		}
		if len(d.Points) > 0 && !driver.Capabilities().Points {
			return fmt.Errorf("the driver of %s cannot copy recovery points: %w", rs.svc.Host, errors.ErrUnsupported)
		}

		s := rs.cfg.State.Applied()
		req := driverhost.DrillRequest{Token: token, ID: d.ID, Target: d.Target, Within: d.Within, Reserve: drillReserve, Points: d.Points}
		for _, id := range d.Volumes {
			v, _ := s.Volume(id)
			v.ID = id // a copy outlives its volume
			req.Volumes = append(req.Volumes, volumeOf(v))
		}
		return call(ctx, driller, req)
	})
}
