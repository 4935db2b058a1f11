package process_test

import (
	"context"
	"reflect"
	"testing"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func disksResult() driverhost.DisksResult {
	disk := driverhost.InstanceDisk{
		ID: "d", Name: "i_disk", Instance: "i", Replicated: true, Writable: true, Label: "req-1 _disk", Size: 1, UsedBytes: 2, SharedBytes: 3,
	}
	return driverhost.DisksResult{Disks: []driverhost.InstanceDisk{disk}, Problem: "full", Recoverable: true, Arrived: true}
}

func (d *tested) ListDisks(_ context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	d.note(said("list-disks", req))
	return disksResult(), nil
}

func (d *tested) InspectDisks(_ context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	d.note(said("inspect-disks", req))
	return disksResult(), nil
}

func (d *tested) ReplicateDisks(_ context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	d.note(said("replicate-disks", req))
	return disksResult(), nil
}

func (d *tested) RemoveResizeSnapshot(_ context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error) {
	d.note(said("remove-resize-snapshot", req))
	return disksResult(), nil
}

func (d *tested) FlattenDisk(_ context.Context, req driverhost.DisksRequest) error {
	d.note(said("flatten-disk", req))
	return nil
}

func (d *tested) ReleaseDisks(_ context.Context, req driverhost.DisksRequest) error {
	d.note(said("release-disks", req))
	return nil
}

func (d *tested) QuarantineDisks(_ context.Context, req driverhost.DisksRequest) error {
	d.note(said("quarantine-disks", req))
	return nil
}

func TestCallsAboutDisksReachTheDriver(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, _ := opened(t, config(dir, ""), leased(ample), nil)
	replicator, ok := p.(driverhost.DiskReplicator)
	if !ok {
		t.Fatalf("%T lacks the calls", p)
	}
	req := driverhost.DisksRequest{
		Token: driverhost.Token{Epoch: 3, Claim: 9}, Instance: "i", Names: []string{"i_disk"}, Label: "req-1 _disk", Rollback: "req-0", TargetFollows: true,
	}
	for name, call := range map[string]func(context.Context, driverhost.DisksRequest) (driverhost.DisksResult, error){
		"list-disks": replicator.ListDisks, "inspect-disks": replicator.InspectDisks,
		"replicate-disks": replicator.ReplicateDisks, "remove-resize-snapshot": replicator.RemoveResizeSnapshot,
	} {
		if got, err := call(t.Context(), req); err != nil || !reflect.DeepEqual(got, disksResult()) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
		await(t, dir, said(name, req))
	}
	for name, call := range map[string]func(context.Context, driverhost.DisksRequest) error{
		"flatten-disk": replicator.FlattenDisk, "release-disks": replicator.ReleaseDisks, "quarantine-disks": replicator.QuarantineDisks,
	} {
		if err := call(t.Context(), req); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		await(t, dir, said(name, req))
	}
}
