package verify

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// optionalChecks are the checks of calls that a driver may leave out.
func (r *run) optionalChecks() []check {
	can := r.driver.Capabilities()
	return []check{
		{"a volume of a snapshot has its data, and may be larger", r.needs(can.Copy, "copy", r.copiesSnapshot)},
		{"a volume of a volume has its data, and may be larger", r.needs(can.Copy, "copy", r.withFirst(r.copiesVolume))},
		{"a volume is unmanaged and adopted again, each twice", r.needs(can.Manage, "manage", r.adopts)},
		{"an unknown reference is not adopted", r.needs(can.Manage, "manage", r.refusesReference)},
		{"a volume stops and starts replication, each twice", r.targeted(can.Retype, "retype", r.withFirst(r.retypes))},
		{"an owner is recorded twice, and then an earlier one", r.needs(can.Owners, "owners", r.withFirst(r.recordsOwners))},
		{"a server is connected and disconnected, each twice", r.needs(can.Connect, "connect", r.withFirst(r.connects))},
	}
}

// needs returns a check that is skipped if the driver lacks a capability.
//
//nolint:revive // the flag is what the driver can do
func (r *run) needs(can bool, capability string, run func(context.Context) error) func(context.Context) error {
	if can {
		return run
	}
	return func(context.Context) error { return skip("needs %s", capability) }
}

func (r *run) copiesSnapshot(ctx context.Context) error {
	if r.snapshot == nil {
		return skip("there is no snapshot")
	}
	return r.copies(ctx, driverhost.CopyRequest{Snapshot: r.snapshot}, r.snapshot.SizeGiB)
}

func (r *run) copiesVolume(ctx context.Context, v *driverhost.Volume) error {
	return r.copies(ctx, driverhost.CopyRequest{Source: v}, v.SizeGiB)
}

// copies creates a volume from a source of a given size. The source has the text that
// keepsData wrote.
func (r *run) copies(ctx context.Context, req driverhost.CopyRequest, size int64) error {
	v := r.newVolume(size + 1)
	req.Token = r.token
	err := twice(func() error {
		req.Volume = v
		update, err := r.driver.CreateVolumeFrom(ctx, req)
		if err == nil {
			r.keep(&v, update)
		}
		return err
	})
	if err != nil {
		return err
	}
	return ifReachable(errors.Join(r.holds(ctx, &v, created), r.measuresSize(ctx, &v)))
}

func (r *run) adopts(ctx context.Context) error {
	old := r.newVolume(1)
	if err := r.create(ctx, &old); err != nil {
		return err
	}
	known, err := r.manageable(ctx)
	if err != nil {
		return err
	}

	if err := twice(func() error {
		return r.driver.UnmanageVolume(ctx, driverhost.VolumeRequest{Token: r.token, Volume: old})
	}); err != nil {
		return err
	}
	r.volumes = slices.DeleteFunc(r.volumes, func(v driverhost.Volume) bool { return v.ID == old.ID })

	// Find the reference under which the driver now lists the volume.
	found, err := r.manageable(ctx)
	if err != nil {
		return err
	}
	found = slices.DeleteFunc(found, func(m driverhost.Manageable) bool {
		named := strings.Contains(m.Reference, old.ID) // some drivers list managed volumes, too
		before := slices.ContainsFunc(known, func(k driverhost.Manageable) bool { return k.Reference == m.Reference })
		return m.Unsafe != "" || before && !named
	})
	if len(found) != 1 {
		return fmt.Errorf("after one volume was unmanaged, %d more can be adopted", len(found))
	}

	v := r.newVolume(0)
	return twice(func() error {
		got, err := r.driver.ManageVolume(ctx, driverhost.ManageVolumeRequest{Token: r.token, Volume: v, Reference: found[0].Reference})
		if err != nil {
			return err
		}
		if got.SizeGiB != old.SizeGiB {
			return fmt.Errorf("the adopted volume has %d GiB, want %d", got.SizeGiB, old.SizeGiB)
		}
		v.SizeGiB = got.SizeGiB
		r.keep(&v, got.VolumeUpdate)
		return nil
	})
}

// manageable lists what could be adopted.
func (r *run) manageable(ctx context.Context) ([]driverhost.Manageable, error) {
	var known []driverhost.Volume
	if r.driver.Capabilities().Known {
		known = r.volumes
	}
	return paged(func(m driverhost.Manageable) string { return m.Reference }, func(after string, limit int) ([]driverhost.Manageable, error) {
		return r.driver.ManageableVolumes(ctx, driverhost.ManageableRequest{After: after, Limit: limit, Known: known})
	})
}

// paged reads a list in small pages, and checks their size and order.
func paged[T any](reference func(T) string, list func(after string, limit int) ([]T, error)) (all []T, err error) {
	const limit = 2
	for after := ""; ; {
		page, err := list(after, limit)
		if err != nil || len(page) == 0 {
			return all, err
		}
		if len(page) > limit {
			return nil, fmt.Errorf("a list of at most %d references has %d", limit, len(page))
		}
		for _, m := range page {
			if reference(m) <= after {
				return nil, fmt.Errorf("the list has %q after %q: it must be ordered by reference", reference(m), after)
			}
			after = reference(m)
		}
		all = append(all, page...)
	}
}

func (r *run) refusesReference(ctx context.Context) error {
	_, err := r.driver.ManageVolume(ctx, driverhost.ManageVolumeRequest{Token: r.token, Volume: r.newVolume(0), Reference: "no-such-" + uuid.NewString()})
	if err == nil || errors.Is(err, driverhost.ErrDriverLost) {
		return wantError(err, errors.New("a refusal"))
	}
	return nil
}

func (r *run) retypes(ctx context.Context, v *driverhost.Volume) error {
	for _, replicated := range []bool{false, true} {
		req := driverhost.RetypeVolumeRequest{Token: r.token, Volume: *v, Replicated: replicated, Type: driverhost.VolumeType{Name: "verify"}}
		if r.snapshot != nil {
			req.Snapshots = []driverhost.Snapshot{*r.snapshot}
		}
		err := twice(func() error {
			update, err := r.driver.RetypeVolume(ctx, req)
			if err == nil {
				r.keep(v, update)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("replicated %v: %w", replicated, err)
		}
		v.Replicated = replicated
	}
	return nil
}

func (r *run) connects(ctx context.Context, v *driverhost.Volume) error {
	req := r.connection(v)
	err := twice(func() error {
		info, err := r.initialize(ctx, &req)
		if err != nil {
			return err
		}
		return driverhost.CheckConnection(info)
	})
	return errors.Join(err, twice(func() error { return r.driver.TerminateConnection(ctx, req) }))
}

func (r *run) connection(v *driverhost.Volume) driverhost.ConnectionRequest {
	return driverhost.ConnectionRequest{
		Token: r.token, Volume: *v, AttachmentID: uuid.NewString(), Connector: json.RawMessage(connector),
	}
}

// connector describes a server, as os-brick does.
const connector = `{"host": "verify", "ip": "127.0.0.1", "initiator": "iqn.2024-01.example:verify", "platform": "x86_64", "os_type": "linux", "multipath": false}`

// initialize makes a connection, and notes in its request what an exporter reports.
func (r *run) initialize(ctx context.Context, req *driverhost.ConnectionRequest) (json.RawMessage, error) {
	exporter, ok := r.driver.(driverhost.Exporter)
	if !ok || !r.driver.Capabilities().Export {
		return r.driver.InitializeConnection(ctx, *req)
	}
	req.InitiatorData = r.initiatorData
	made, err := exporter.Export(ctx, *req)
	note(&req.Volume, made.VolumeUpdate)
	r.initiatorData = cmp.Or(made.InitiatorData, r.initiatorData)
	return made.Info, err
}

// connected makes a volume reachable for as long as use runs.
func (r *run) connected(ctx context.Context, v *driverhost.Volume, use func(info json.RawMessage) error) error {
	if !r.driver.Capabilities().Connect {
		info, err := json.Marshal(map[string]any{"driver_volume_type": "local", "data": map[string]string{"device_path": v.ProviderLocation}})
		if err != nil {
			return err
		}
		return use(info)
	}
	req := r.connection(v)
	info, err := r.initialize(ctx, &req)
	if err != nil {
		return err
	}
	err = use(info)
	if ended := r.driver.TerminateConnection(ctx, req); ended != nil {
		return ended
	}
	return err
}
