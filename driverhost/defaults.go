package driverhost

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
)

// Defaults implements the calls that a driver may leave out. It has no capabilities, and
// does nothing when the backend is frozen or thawed. A driver that embeds it overrides
// Capabilities together with the calls that it supports.
type Defaults struct{ defaults }

type defaults struct{}

func (defaults) About() About                               { return About{} }
func (defaults) Capabilities() Capabilities                 { return Capabilities{} }
func (defaults) FreezeBackend(context.Context, Token) error { return nil }
func (defaults) ThawBackend(context.Context, Token) error   { return nil }

func (defaults) Failover(context.Context, FailoverRequest) (FailoverResult, error) {
	return FailoverResult{}, fmt.Errorf("%w: %w", ErrUnableToFailOver, errors.ErrUnsupported)
}

func (defaults) FailoverCompleted(context.Context, FailoverCompletedRequest) error {
	return errors.ErrUnsupported
}

func (defaults) Demote(context.Context, DemoteRequest) error { return errors.ErrUnsupported }

func (defaults) CreateVolumeFrom(context.Context, CopyRequest) (VolumeUpdate, error) {
	return VolumeUpdate{}, errors.ErrUnsupported
}

func (defaults) ManageVolume(context.Context, ManageVolumeRequest) (ManagedVolume, error) {
	return ManagedVolume{}, errors.ErrUnsupported
}

func (defaults) UnmanageVolume(context.Context, VolumeRequest) error { return errors.ErrUnsupported }

func (defaults) ManageableVolumes(context.Context, ManageableRequest) ([]Manageable, error) {
	return nil, errors.ErrUnsupported
}

func (defaults) RetypeVolume(context.Context, RetypeVolumeRequest) (VolumeUpdate, error) {
	return VolumeUpdate{}, errors.ErrUnsupported
}

func (defaults) InitializeConnection(context.Context, ConnectionRequest) (json.RawMessage, error) {
	return nil, errors.ErrUnsupported
}

func (defaults) TerminateConnection(context.Context, ConnectionRequest) error {
	return errors.ErrUnsupported
}

func (defaults) CloseSite(context.Context, SiteRequest) error { return errors.ErrUnsupported }

func (defaults) ResyncSite(context.Context, SiteRequest) (Resync, error) {
	return Resync{}, errors.ErrUnsupported
}
