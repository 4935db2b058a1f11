package main

import (
	"context"
	"encoding/json"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process"
)

// This file uses the rest of what the driver contract of 0.6.0 describes. It only has to compile.

// defaults has the calls that the driver leaves to [driverhost.Defaults].
type defaults interface {
	FreezeBackend(ctx context.Context, token driverhost.Token) error
	ThawBackend(ctx context.Context, token driverhost.Token) error
	CreateVolumeFrom(ctx context.Context, req driverhost.CopyRequest) (driverhost.VolumeUpdate, error)
	ManageVolume(ctx context.Context, req driverhost.ManageVolumeRequest) (driverhost.ManagedVolume, error)
	UnmanageVolume(ctx context.Context, req driverhost.VolumeRequest) error
	ManageableVolumes(ctx context.Context, req driverhost.ManageableRequest) ([]driverhost.Manageable, error)
	RetypeVolume(ctx context.Context, req driverhost.RetypeVolumeRequest) (driverhost.VolumeUpdate, error)
	InitializeConnection(ctx context.Context, req driverhost.ConnectionRequest) (json.RawMessage, error)
	TerminateConnection(ctx context.Context, req driverhost.ConnectionRequest) error
	CloseSite(ctx context.Context, req driverhost.SiteRequest) error
	ResyncSite(ctx context.Context, req driverhost.SiteRequest) (driverhost.Resync, error)
}

var _ defaults = driverhost.Driver(nil)

// optional has the calls of a driver with every capability.
type optional interface {
	SumBlocks(ctx context.Context, req driverhost.BlocksRequest) (uint64, error)

	OpenBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.OpenedBlocks, error)
	Extents(ctx context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error)
	ChangedExtents(ctx context.Context, req driverhost.BlocksRequest) ([]driverhost.Extent, error)
	ReadBlocks(ctx context.Context, req driverhost.BlocksRequest, into []byte) error
	WriteBlocks(ctx context.Context, req driverhost.BlocksRequest, data []byte) error
	ZeroBlocks(ctx context.Context, req driverhost.BlocksRequest) error
	FlushBlocks(ctx context.Context, req driverhost.BlocksRequest) error
	CloseBlocks(ctx context.Context, req driverhost.BlocksJob) error

	Discard(ctx context.Context, req driverhost.DiscardRequest) error

	DisconnectVolume(ctx context.Context, req driverhost.VolumeRequest) error

	ListDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error)
	InspectDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error)
	FlattenDisk(ctx context.Context, req driverhost.DisksRequest) error
	ReplicateDisks(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error)
	ReleaseDisks(ctx context.Context, req driverhost.DisksRequest) error
	QuarantineDisks(ctx context.Context, req driverhost.DisksRequest) error
	RemoveResizeSnapshot(ctx context.Context, req driverhost.DisksRequest) (driverhost.DisksResult, error)

	PublishBlocks(ctx context.Context, req driverhost.BlocksJob) (driverhost.VolumeUpdate, error)

	BeginDrill(ctx context.Context, req driverhost.DrillRequest) ([]driverhost.DrillCopy, error)
	ConnectDrill(ctx context.Context, req driverhost.DrillRequest) ([]json.RawMessage, error)
	EndDrill(ctx context.Context, req driverhost.DrillRequest) error

	Export(ctx context.Context, req driverhost.ConnectionRequest) (driverhost.Export, error)

	Find(ctx context.Context, req driverhost.FindRequest) (driverhost.FindResult, error)

	ChangeGroup(ctx context.Context, req driverhost.ChangeGroupRequest) (driverhost.ChangedGroup, error)

	CreateGroupSnapshot(ctx context.Context, req driverhost.GroupSnapshotRequest) (map[string]driverhost.SnapshotUpdate, error)
	DeleteGroupSnapshot(ctx context.Context, req driverhost.GroupSnapshotRequest) error

	CloneImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error)

	WriteImage(ctx context.Context, req driverhost.ImageRequest) (driverhost.VolumeUpdate, error)
	ReadImage(ctx context.Context, req driverhost.ImageRequest) error

	Inherit(ctx context.Context, req driverhost.InheritRequest) ([]driverhost.Flaw, error)

	RecordOwner(ctx context.Context, req driverhost.OwnerRequest) error

	Prepare(ctx context.Context, req driverhost.DemoteRequest) error

	LostWrites(ctx context.Context, req driverhost.LostWritesRequest) ([]driverhost.LostCopy, error)
	RescueVolume(ctx context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error)

	RevertVolume(ctx context.Context, req driverhost.SnapshotRequest) (driverhost.VolumeUpdate, error)

	SettleVolume(ctx context.Context, req driverhost.VolumeRequest) error

	ManageSnapshot(ctx context.Context, req driverhost.ManageSnapshotRequest) (driverhost.ManagedSnapshot, error)
	UnmanageSnapshot(ctx context.Context, req driverhost.SnapshotRequest) error
	ManageableSnapshots(ctx context.Context, req driverhost.ManageableSnapshotsRequest) ([]driverhost.ManageableSnapshot, error)

	Tend(ctx context.Context, req driverhost.TendRequest) error

	VerifyReplica(ctx context.Context, req driverhost.VerifyRequest) (driverhost.VerifyResult, error)
}

var (
	_ driverhost.BlockChecksummer = optional(nil)
	_ driverhost.BlockDriver      = optional(nil)
	_ driverhost.Discarder        = optional(nil)
	_ driverhost.Disconnecter     = optional(nil)
	_ driverhost.DiskReplicator   = optional(nil)
	_ driverhost.Drafter          = optional(nil)
	_ driverhost.Driller          = optional(nil)
	_ driverhost.Exporter         = optional(nil)
	_ driverhost.Finder           = optional(nil)
	_ driverhost.GroupKeeper      = optional(nil)
	_ driverhost.GroupSnapshotter = optional(nil)
	_ driverhost.ImageCloner      = optional(nil)
	_ driverhost.ImageCopier      = optional(nil)
	_ driverhost.Inheritor        = optional(nil)
	_ driverhost.OwnerKeeper      = optional(nil)
	_ driverhost.Preparer         = optional(nil)
	_ driverhost.Rescuer          = optional(nil)
	_ driverhost.Reverter         = optional(nil)
	_ driverhost.Settler          = optional(nil)
	_ driverhost.SnapshotAdopter  = optional(nil)
	_ driverhost.Tender           = optional(nil)
	_ driverhost.Verifier         = optional(nil)
)

var _ = driverhost.Capabilities{
	Failover: true, ActiveActive: true, Demote: true, Groups: true, Copy: true, Manage: true, Retype: true,
	Connect: true, Reprotect: true, Known: true, Find: true, Discard: true, Whole: true, Export: true,
	Tend: true, KeepsGroups: true, Images: true, CloneImage: true, Revert: true, ManageSnapshots: true, GroupSnapshots: true,
	Disconnect: true, Inherit: true, NameID: true, Drill: true, Prepare: true, Idles: true, Ancestry: true,
	Settle: true, Rescue: true, Owners: true, Blocks: true, Drafts: true, Testify: true, ReportsReplicas: true,
	Verify: true, Disks: true, DeleteByID: true,
}

var _ = []error{
	driverhost.ErrBusy, driverhost.ErrFenced, driverhost.ErrLeaseEnded, driverhost.ErrTargetUnreachable,
}

var (
	_ func(context.Context) []string                         = driverhost.Awaited
	_ func(context.Context) (context.Context, func(), error) = driverhost.Background
	_ func() (time.Duration, error)                          = driverhost.BootTime
	_ func(context.Context) bool                             = driverhost.FirstTry
	_ func([]string, string, int) []string                   = driverhost.NamesAfter
	_ func(time.Duration, error) error                       = driverhost.RetryAfter
	_ func(error) (time.Duration, bool)                      = driverhost.RetryDelay

	_ func(driverhost.Volume) string        = driverhost.DrillRequest{}.NameOf
	_ func(need, free, total float64) error = driverhost.DrillRequest{}.Fits
	_ func(context.Context) error           = process.Program{Open: open, Sites: readSites, Preview: nil}.Serve
)

var _ = []any{
	driverhost.MaxBlocks, driverhost.MaxConnection, driverhost.MaxHeader, driverhost.OfferConsistentReplication, driverhost.SlowSite,
	driverhost.OldSiteOpen, driverhost.OldSiteUnreachable, driverhost.Token{Epoch: 1, Claim: 1},
	driverhost.ReplicaStats{}, driverhost.SetupFault{}, driverhost.JournalStats{}, driverhost.Stray{}, driverhost.Pool{},
}
