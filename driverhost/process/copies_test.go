package process_test

import (
	"context"
	"errors"
	"io/fs"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

func lostCopies() []driverhost.LostCopy {
	return []driverhost.LostCopy{{Reference: "a", StorageID: "v", SizeGiB: 2, WrittenAt: time.Unix(1, 2)}, {Reference: "b", StorageID: "s", SizeGiB: 1}}
}

func (d *tested) SettleVolume(_ context.Context, req driverhost.VolumeRequest) error {
	d.note(said("settle", req))
	return nil
}

func (d *tested) LostWrites(_ context.Context, req driverhost.LostWritesRequest) ([]driverhost.LostCopy, error) {
	d.note(said("lost", req))
	return lostCopies(), nil
}

func (d *tested) RescueVolume(_ context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	if req.Reference != "a" {
		return driverhost.VolumeUpdate{}, fs.ErrNotExist
	}
	d.note(said("rescue", req))
	return driverhost.VolumeUpdate{ProviderLocation: new("rescued")}, nil
}

func TestCallsAboutCopiesReachTheDriver(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	p, _ := opened(t, config(dir, ""), leased(ample), nil)
	d, ok := p.(interface {
		driverhost.Settler
		driverhost.Rescuer
	})
	if !ok {
		t.Fatalf("%T lacks the calls", p)
	}
	settle := driverhost.VolumeRequest{Token: driverhost.Token{Epoch: 3, Claim: 9}, Volume: driverhost.Volume{ID: "v", Site: "site-b"}}
	if err := d.SettleVolume(t.Context(), settle); err != nil {
		t.Error(err)
	}
	list := driverhost.LostWritesRequest{BackendID: "default", After: "0", Limit: 7}
	if got, err := d.LostWrites(t.Context(), list); err != nil || said("", got) != said("", lostCopies()) {
		t.Errorf("list: %+v, %v", got, err)
	}
	rescue := driverhost.RescueRequest{Token: settle.Token, Volume: settle.Volume, BackendID: "default", Reference: "a"}
	if got, err := d.RescueVolume(t.Context(), rescue); err != nil || *got.ProviderLocation != "rescued" {
		t.Errorf("rescue: %+v, %v", got, err)
	}
	for _, want := range []string{said("settle", settle), said("lost", list), said("rescue", rescue)} {
		await(t, dir, want)
	}
	rescue.Reference = "other"
	if _, err := d.RescueVolume(t.Context(), rescue); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("rescue of another reference: %v", err)
	}
}
