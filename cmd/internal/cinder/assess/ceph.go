package assess

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/cinderconf"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/cinderoptions"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// cephRequest is the input of rbdassess.py.
type cephRequest struct {
	Pool    string       `json:"pool"`
	Active  cephSite     `json:"active"`
	Targets []cephSite   `json:"targets,omitempty"`
	Volumes []cephVolume `json:"volumes,omitempty"`
}

type cephSite struct {
	ID      string `json:"id"`
	Cluster string `json:"cluster"`
	Conf    string `json:"conf"`
	User    string `json:"user"`
	Keyring string `json:"keyring"`
}

type cephVolume struct {
	ID         string   `json:"id"`
	Image      string   `json:"image"`
	SizeGiB    int64    `json:"size_gib"`
	Replicated bool     `json:"replicated"`
	Snapshots  []string `json:"snapshots,omitempty"`
}

// cephResult is its output.
type cephResult struct {
	Flaws      []string              `json:"flaws"`      // at the active site
	Unreadable int                   `json:"unreadable"` // images there
	Targets    map[string]cephTarget `json:"targets"`
}

type cephTarget struct {
	Error    string        `json:"error"`
	Replicas []cephReplica `json:"replicas"`
}

type cephReplica struct {
	ID         string   `json:"id"`
	LagSeconds *float64 `json:"lag_seconds"` // nil if unknown
	Broken     bool     `json:"broken"`
	Detail     string   `json:"detail"`

	FromJournal bool `json:"from_journal"` // then the lag is an upper bound, with a margin
}

// readCeph checks the images of a backend, and measures their replicas.
func (a *assessment) readCeph(ctx context.Context, b *backend) error {
	request, err := a.newCephRequest(b)
	if err != nil {
		return err
	}
	input, err := json.Marshal(request)
	if err != nil {
		return err
	}
	a.Progress(fmt.Sprintf("Reading %s of %s from Ceph, and waiting up to 75 s for replicas that are behind",
		explain.Count(len(request.Volumes), "image"), b.Cinder))
	var result cephResult
	decode := func(output io.Reader) error { return json.NewDecoder(output).Decode(&result) }
	if err := a.Python.runScript(ctx, cephReader, nil, input, decode); err != nil {
		return err
	}

	for _, v := range request.Volumes {
		b.images[v.ID] = request.Pool + "/" + v.Image
	}
	b.flaws = result.Flaws
	b.unchecked = ""
	if result.Unreadable > 0 {
		b.unchecked = explain.Count(result.Unreadable, "image") + " could not be read"
	}
	for _, site := range b.targets() {
		b.addCephTarget(site, result.Targets[site], a.MaxLoss)
	}
	return nil
}

func (a *assessment) newCephRequest(b *backend) (cephRequest, error) {
	ceph, err := cinderconf.ReadCeph(a.Files, b.section)
	if err != nil {
		return cephRequest{}, err
	}
	request := cephRequest{Pool: ceph.Pool}
	for _, id := range b.sites {
		settings, known := ceph.Sites[id]
		if !known {
			return request, fmt.Errorf("[%s] has no replication_device for site %s: pass the files that Cinder runs with", b.section, id)
		}
		site := cephSite{
			ID: id, Cluster: settings.Cluster, Conf: settings.Conf, User: cmp.Or(a.CephUser, settings.User), Keyring: a.CephKeyrings[id],
		}
		if id == b.Site {
			request.Active = site
		} else {
			request.Targets = append(request.Targets, site)
		}
	}

	// Ask about the records that the preview of an import checks.
	var batch fsm.CheckBatch
	for !batch.Report.Done {
		batch, err = a.state.PreviewCheck(b.Cluster, batch.Report.Last, fsm.MaxImportBatch)
		if err != nil {
			return request, err
		}
		request.Volumes = append(request.Volumes, cephVolumesOf(&batch, &ceph)...)
	}
	return request, nil
}

func cephVolumesOf(batch *fsm.CheckBatch, ceph *cinderoptions.Layout) []cephVolume {
	snapshots := map[string][]string{}
	for _, s := range batch.Snapshots {
		snapshots[s.VolumeID] = append(snapshots[s.VolumeID], strings.Replace(ceph.SnapshotTemplate, "%s", s.ID, 1))
	}
	var volumes []cephVolume
	for _, v := range batch.Volumes {
		image := strings.Replace(ceph.VolumeTemplate, "%s", cmp.Or(v.NameID, v.ID), 1)
		volumes = append(volumes, cephVolume{ID: v.ID, Image: image, SizeGiB: v.Size, Replicated: v.Replicated, Snapshots: snapshots[v.ID]})
	}
	return volumes
}

func (b *backend) addCephTarget(site string, target cephTarget, maxLoss time.Duration) {
	// This machine may lack a route or a key, so a site that cannot be read is not known to be down.
	if target.Error != "" {
		b.unmeasured[site] = target.Error
		b.unchecked = target.Error
		return
	}
	report := newReplicaReport(b.evidence.Now, target.Replicas, maxLoss)
	b.evidence.Measured = append(b.evidence.Measured, preflight.Measurement{
		BackendID: site, At: report.At, Reachable: true, Healthy: true, Lag: report.Lag, Replicas: report,
	})

	if site == fsm.DefaultBackendID {
		return // the cutover does not need the replicas at a former primary
	}
	for _, replica := range report.Worst[:report.Broken] {
		b.flaws = append(b.flaws, fmt.Sprintf("the replica of volume %s at %s: %s", replica.VolumeID, site, replica.Error))
	}
	if report.Syncing > 0 {
		b.unchecked = fmt.Sprintf("%s at %s could not be measured", explain.Count(report.Syncing, "replica"), site)
	}
}

func newReplicaReport(at time.Time, replicas []cephReplica, maxLoss time.Duration) *preflight.ReplicaReport {
	report := &preflight.ReplicaReport{At: at, Lag: -1, WorstLag: -1}
	var broken, syncing, replicating []preflight.Replica
	for _, r := range replicas {
		switch {
		case r.Broken:
			broken = append(broken, preflight.Replica{VolumeID: r.ID, Problem: fsm.RecoveryBroken, Error: r.Detail})
		case r.LagSeconds == nil:
			syncing = append(syncing, preflight.Replica{VolumeID: r.ID, Problem: fsm.RecoverySyncing, Error: r.Detail})
		case r.FromJournal && roundLag(*r.LagSeconds) > maxLoss:
			detail := fmt.Sprintf("the lag is at most %s, and a Ceph journal cannot show whether it is within %s: raise --rpo",
				explain.Span(roundLag(*r.LagSeconds)), explain.Span(maxLoss))
			syncing = append(syncing, preflight.Replica{VolumeID: r.ID, Problem: fsm.RecoverySyncing, Error: detail})
		default:
			lag := roundLag(*r.LagSeconds)
			report.Lag = max(report.Lag, lag)
			replicating = append(replicating, preflight.Replica{VolumeID: r.ID, RecoveryPoint: at.Add(-lag)})
		}
	}

	slices.SortFunc(replicating, func(x, y preflight.Replica) int { return x.RecoveryPoint.Compare(y.RecoveryPoint) })
	report.Broken = len(broken)
	report.Syncing = len(syncing)
	report.Replicating = len(replicating)
	report.Worst = slices.Concat(broken, syncing, replicating)
	return report
}
