package worker

import (
	"context"
	"errors"
	"slices"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// previewAtOnce is how many records one preview has. Each costs the start of a process.
const previewAtOnce = 1000

// PreviewImport returns what the check of an import would report about the volumes after one, as
// this node's service in a cluster sees them. It commits nothing.
func (h *Host) PreviewImport(ctx context.Context, cluster, after string) (fsm.ReportChecked, error) {
	w, err := h.workerIn(cluster)
	if err != nil {
		return fsm.ReportChecked{}, err
	}
	d := describer{State: w.cfg.State.Applied()}
	batch, err := d.PreviewCheck(cluster, after, previewAtOnce)
	if err != nil {
		return fsm.ReportChecked{}, err
	}

	// A driver without a preview is treated like one whose preview is unsupported.
	records := d.inherited(batch)
	var flaws []driverhost.Flaw
	err = errors.ErrUnsupported
	if w.svc.Preview != nil {
		shared := len(slices.Collect(d.Members(cluster))) > 1 && !w.allowsStandbys()
		flaws, err = w.svc.Preview(ctx, driverhost.PreviewRequest{
			ActiveBackendID: batch.Site, Shared: shared, Volumes: records.Volumes, Snapshots: records.Snapshots,
		})
	}
	if errors.Is(err, errors.ErrUnsupported) {
		return fsm.ReportChecked{Done: true, Unchecked: "the storage, which this driver reaches only after Cinder has stopped"}, nil
	}

	if err == nil {
		err = noteFlaws(&batch.Report, records, flaws)
	}
	for i, f := range batch.Report.Findings {
		if sn, ok := d.Snapshot(f.SnapshotID); ok {
			batch.Report.Findings[i].VolumeID = sn.VolumeID
		}
	}
	return batch.Report, err
}
