package sim

import (
	"context"
	"fmt"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// contents is what the volumes of an array hold. Array.mu guards it.
type contents struct {
	data      map[string]string // by name on the storage: the volume as which it was created
	destroyed map[string]bool   // data that was deleted
}

// nameOf returns the name of a volume on the storage, which it keeps when it is released.
func nameOf(volume string) string { return "volume-" + volume }

// holds returns the data of a volume.
func (a *Array) holds(volume string) string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.contents.data[nameOf(volume)]
}

// isDestroyed reports whether data was deleted.
func (a *Array) isDestroyed(data string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.contents.destroyed[data]
}

func (d *driver) CreateVolume(ctx context.Context, req driverhost.VolumeRequest) (driverhost.VolumeUpdate, error) {
	return driverhost.VolumeUpdate{ProviderID: new(d.host)}, d.volume(ctx, "creation", req.Token, req.Volume, func(c *contents) error {
		if name := nameOf(req.Volume.ID); c.data[name] == "" {
			c.data[name] = req.Volume.ID
		}
		return nil
	})
}

func (d *driver) DeleteVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	return d.volume(ctx, "deletion", req.Token, req.Volume, func(c *contents) error {
		name := nameOf(req.Volume.ID)
		c.destroyed[c.data[name]] = true
		delete(c.data, name)
		return nil
	})
}

// UnmanageVolume implements [driverhost.Driver].
func (d *driver) UnmanageVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	return d.volume(ctx, "release", req.Token, req.Volume, nil)
}

// ManageVolume implements [driverhost.Driver].
func (d *driver) ManageVolume(ctx context.Context, req driverhost.ManageVolumeRequest) (driverhost.ManagedVolume, error) {
	return driverhost.ManagedVolume{SizeGiB: 1}, d.volume(ctx, "adoption", req.Token, req.Volume, func(c *contents) error {
		name := nameOf(req.Volume.ID)
		switch data := c.data[req.Reference]; {
		case data != "":
			delete(c.data, req.Reference)
			c.data[name] = data
		case c.data[name] == "":
			return fmt.Errorf("%w: no data is named %q", errRefused, req.Reference)
		}
		return nil
	})
}

// RetypeVolume implements [driverhost.Driver].
func (d *driver) RetypeVolume(ctx context.Context, req driverhost.RetypeVolumeRequest) (driverhost.VolumeUpdate, error) {
	return driverhost.VolumeUpdate{}, d.volume(ctx, "retype", req.Token, req.Volume, nil)
}

// volume makes an ordinary volume call. Its effect on the data may be nil. A call that fails
// may have had it all the same.
func (d *driver) volume(ctx context.Context, what string, token driverhost.Token, v driverhost.Volume, effect func(*contents) error) error {
	wait, answer := d.array.mood(d.host)
	c := &call{kind: volumeCall, epoch: token.Epoch, claim: token.Claim, group: v.Group, site: v.Site, work: what + " of " + v.ID}
	g, err := d.begin(ctx, c)
	if err != nil {
		return err
	}
	defer d.array.leave(c)
	if err := d.work(ctx, g, wait); err != nil {
		return err
	}
	if effect != nil {
		d.array.mu.Lock()
		defer d.array.mu.Unlock()
		if d.array.fences(c) {
			return driverhost.ErrFenced
		}
		if err := effect(&d.array.contents); err != nil {
			return err
		}
	}
	return answer
}
