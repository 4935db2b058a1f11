package driverhost

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Driller is a driver with the capability Drill. Its calls change no data of a volume or a replica,
// disconnect no instance, and raise no token at the target. A failover waits for their end, so they
// must return soon after their context ends. A cluster has one drill at a time.
type Driller interface {
	// BeginDrill makes a writable copy of each volume's replica at req.Target, and compares some
	// of it with the volume. It returns one result for each volume, in their order. A repeated
	// call makes the copies anew. An error is about the whole call, as that of [DrillRequest.Fits].
	BeginDrill(ctx context.Context, req DrillRequest) ([]DrillCopy, error)

	// ConnectDrill returns the connection info of each volume's copy, in their order, and in the
	// form of [Driver].InitializeConnection. It fails if a copy does not exist.
	ConnectDrill(ctx context.Context, req DrillRequest) ([]json.RawMessage, error)

	// EndDrill removes all that any drill has left, at all sites, because a restored log may have
	// forgotten one. Its request has no volumes, and its target may be the active site by now. The
	// agent repeats it until it succeeds.
	EndDrill(ctx context.Context, req DrillRequest) error
}

// DrillRequest are the parameters of the calls of a drill.
type DrillRequest struct {
	Token   Token
	ID      string        // UUID of the drill
	Target  string        // the site that gets the copies
	Volumes []Volume      // some of the drill's volumes; each has a Site other than Target
	Within  time.Duration // how long the call may wait for replication
	Reserve float64       // share of the target's capacity that must stay free, from 0 to 1

	// Points has, by volume ID, the recovery point whose data a copy must have in place of the replica's. Only a
	// [PointKeeper] gets any. The target has confirmed them, so the call need not wait for replication.
	Points map[string]string
}

// NameOf returns the name for the copy of a volume.
func (r DrillRequest) NameOf(v Volume) string { return "drill-" + r.ID + "-" + v.ID }

// Fits returns an error that wraps [syscall.ENOSPC] if copies would take the reserve of the target.
func (r DrillRequest) Fits(needGiB, freeGiB, totalGiB float64) error {
	reserve := r.Reserve * totalGiB
	if freeGiB-needGiB < reserve { //mutant:drill-fills-the-target
		return fmt.Errorf("%w: the copies need %.1f GiB at site %s, which has %.1f GiB free "+
			"and keeps %.1f GiB for replication: add space, or drill fewer volumes with --sample",
			syscall.ENOSPC, needGiB, r.Target, freeGiB, reserve)
	}
	return nil
}

// DrillCopy is what a drill has found out about one volume.
type DrillCopy struct {
	Follows  bool          // a forced failover would promote the replica, whatever it holds
	Location string        // of the copy, for people and without secrets; empty without a copy
	Writable bool          // the copy has taken a write
	Equal    bool          // it has the volume's bytes, as far as they were compared
	Compared int64         // bytes
	Age      time.Duration // how far the replica was behind, at most; negative if unknown
	Problem  string        // what is wrong and how to fix it; the agent keeps 255 bytes
}

// Drill names the work of one call in a drill.
type Drill struct {
	ID      string
	Cluster string
	Target  string
	Volumes []string // ids
	Within  time.Duration
	Points  map[string]string // as in [DrillRequest]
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
func (h *Host) BeginDrill(ctx context.Context, d Drill) (copies []DrillCopy, err error) {
	err = h.retryDrillCall(ctx, d, func(ctx context.Context, driver Driller, req DrillRequest) (err error) {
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
	err = h.retryDrillCall(ctx, d, func(ctx context.Context, driver Driller, req DrillRequest) (err error) {
		all, err = driver.ConnectDrill(ctx, req)
		if err != nil {
			return err
		}
		for _, connection := range all {
			if err := CheckConnection(connection); err != nil {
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
	return h.retryDrillCall(ctx, d, func(ctx context.Context, driver Driller, req DrillRequest) error {
		return driver.EndDrill(ctx, req)
	})
}

func checkResultCount(results int, req DrillRequest) error {
	if results != len(req.Volumes) {
		return fmt.Errorf("the driver returned %d results for %d volumes", results, len(req.Volumes))
	}
	return nil
}

// drillCall calls one method of a [Driller].
type drillCall func(context.Context, Driller, DrillRequest) error

// retryDrillCall makes one call through the gate. It repeats a call whose driver was lost, because that
// says nothing about the replicas.
func (h *Host) retryDrillCall(ctx context.Context, d Drill, call drillCall) error {
	w, err := h.workerIn(d.Cluster)
	if err != nil {
		return err
	}
	for range drillTries {
		err = w.requests.callDriller(ctx, d, call)
		if !errors.Is(err, ErrDriverLost) && !errors.Is(err, fsm.ErrBehind) {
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
	return rs.requestCall(ctx, fsm.CallVolume, func(ctx context.Context, driver Driver, token Token) error {
		driller, ok := driver.(Driller)
		if !ok || !driver.Capabilities().Drill {
			return fmt.Errorf("the driver of %s cannot drill: %w", rs.svc.Host, errors.ErrUnsupported)
		}
		if len(d.Points) > 0 && !driver.Capabilities().Points {
			return fmt.Errorf("the driver of %s cannot copy recovery points: %w", rs.svc.Host, errors.ErrUnsupported)
		}
		s := rs.cfg.State.Applied()
		req := DrillRequest{Token: token, ID: d.ID, Target: d.Target, Within: d.Within, Reserve: drillReserve, Points: d.Points}
		for _, id := range d.Volumes {
			v, _ := s.Volume(id)
			v.ID = id // a copy outlives its volume
			req.Volumes = append(req.Volumes, volumeOf(v))
		}
		return call(ctx, driller, req)
	})
}
