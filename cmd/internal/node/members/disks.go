package members

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/driverhost"
)

// parallelMeasurements is how many instances' disks a dry run measures at once.
const parallelMeasurements = 8

// Disks returns which disks Nova keeps for some instances at the active site of a cluster.
func (m *Members) Disks(ctx context.Context, q api.DiskQuestion) (api.DiskAnswer, error) {
	return m.disks.askAny(ctx, q.Cluster, q)
}

func (m *Members) disksHere(ctx context.Context, q api.DiskQuestion) (api.DiskAnswer, error) {
	answer, err := describeDisks(ctx, m.hosts.Disks(q.Cluster, q.Epoch), q)
	if err != nil {
		return api.DiskAnswer{}, asRefusal(err)
	}
	return answer, nil
}

func describeDisks(ctx context.Context, storage driverhost.DiskReplicator, q api.DiskQuestion) (api.DiskAnswer, error) {
	listed, err := storage.ListDisks(ctx, driverhost.DisksRequest{})
	if err != nil {
		return api.DiskAnswer{}, err
	}

	disksOf := map[string][]driverhost.InstanceDisk{}
	for _, d := range listed.Disks {
		disksOf[d.Instance] = append(disksOf[d.Instance], d)
	}

	usages := make([]api.DiskUsage, len(q.Instances))
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(parallelMeasurements)
	for i, id := range q.Instances {
		usages[i].Disks = len(disksOf[id])
		if !q.Measure || !slices.ContainsFunc(disksOf[id], func(d driverhost.InstanceDisk) bool { return !d.Replicated }) {
			continue
		}

		calls.Go(func() error {
			found, err := storage.InspectDisks(ctx, driverhost.DisksRequest{Instance: id})
			for _, d := range found.Disks {
				usages[i].UsedBytes += d.UsedBytes
				usages[i].SharedBytes += d.SharedBytes
			}
			return err
		})
	}
	if err := calls.Wait(); err != nil {
		return api.DiskAnswer{}, err
	}

	answer := api.DiskAnswer{Instances: map[string]api.DiskUsage{}, Problem: listed.Problem}
	for i, id := range q.Instances {
		if usages[i].Disks > 0 {
			answer.Instances[id] = usages[i]
		}
	}
	return answer, nil
}
