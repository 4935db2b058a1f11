package v1

import (
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// replicaCounts returns the zero value for a nil report.
func (t viewContext) replicaCounts(report *preflight.ReplicaReport) client.ReplicaCounts {
	if report == nil {
		return client.ReplicaCounts{}
	}
	counts := client.ReplicaCounts{Replicating: report.Replicating, Syncing: report.Syncing, Broken: report.Broken}
	if report.Broken > 0 && len(report.Worst) > 0 {
		counts.FirstBroken = report.Worst[0].VolumeID
		counts.FirstBrokenDisk = explain.DiskName(t.State, counts.FirstBroken)
		counts.Error = report.Worst[0].Error
	}
	return counts
}

func (t viewContext) setupFaults(cluster string) []client.SetupFault {
	var all []client.SetupFault
	for _, f := range t.measured(cluster).SetupFaults() {
		all = append(all, client.SetupFault(f))
	}
	return all
}

func (t viewContext) journals(cluster string) []client.Journals {
	var all []client.Journals
	for _, j := range t.measured(cluster).Journals() {
		all = append(all, client.Journals{
			BackendID:        j.BackendID,
			Bytes:            j.Bytes,
			FreeBytes:        j.FreeBytes,
			SecondsUntilFull: uint64(j.UntilFull.Seconds()),
		})
	}
	return all
}
