package worker

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

const (
	tendTimeout   = 10 * time.Minute
	tendBatchSize = 50 // volumes; other calls get their turn in between
)

// periodicWork calls a [driverhost.Tender] at intervals.
type periodicWork struct {
	*member

	records *recordConverter
}

// run gives a driver turns for its periodic work until ctx ends.
func (pw *periodicWork) run(ctx context.Context, driver driverhost.Driver) {
	tender, ok := driver.(driverhost.Tender)
	if !ok || !driver.Capabilities().Tend {
		return
	}

	tick := time.NewTicker(pw.cfg.StatsEvery)
	defer tick.Stop()
	serving := func(s *fsm.State) bool { return s.Moving() == nil }
	var logged lastLogged
	pending := pw.attachedVolumeIDs() // each is passed to the driver once

	for receive(ctx, tick.C) {
		// The gate keeps periodic work away from the former primary during a failover.
		admitted, token, leave, err := pw.gate.enter(ctx, purpose{fsm.CallLook, serving})
		if err != nil {
			continue
		}

		batch := pending[:min(len(pending), tendBatchSize)]
		bounded, cancel := driverhost.WithProgressTimeout(admitted, tendTimeout)
		err = tender.Tend(bounded, driverhost.TendRequest{
			Token:     token,
			InUse:     pw.records.describer(bounded, driver).inUse(batch),
			RPOTarget: pw.rpoTarget(),
		})
		if admitted.Err() == nil { // an interrupted batch is repeated
			pending = pending[len(batch):]
			if err != nil && logged.changes(err.Error()) {
				pw.logger.Warn("periodic work of the driver failed", "error", err)
			}
		}
		cancel()
		leave()
	}
}

// rpoTarget returns the longest replication lag that the worker's cluster tolerates.
func (pw *periodicWork) rpoTarget() time.Duration {
	s := pw.cfg.State.Applied()
	cluster, _ := s.Cluster(pw.clusterName(s))
	return cmp.Or(cluster.Promise.MaxLoss, preflight.LongLag)
}

// attachedVolumeIDs returns the ids of the cluster's volumes that have attachments.
func (pw *periodicWork) attachedVolumeIDs() (ids []string) {
	s := pw.cfg.State.Applied()
	cluster := pw.clusterName(s)
	for a := range s.EveryAttachment(0) {
		if v, _ := s.Volume(a.VolumeID); v.ClusterName() == cluster {
			ids = append(ids, v.ID)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// inUse describes those of some volumes that are still in use at the active site.
func (d describer) inUse(ids []string) (volumes []driverhost.Volume) {
	for _, id := range ids {
		if v, _ := d.Volume(id); v.Status == fsm.StatusInUse {
			volumes = append(volumes, d.volume(v))
		}
	}
	return volumes
}
