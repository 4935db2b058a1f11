package main

import (
	"context"
	"encoding/json"
	"io"
	"iter"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

// calls has the methods of the client in 0.6.0, whose docs refer to the package as a whole. It only has to compile.
type calls interface {
	AbandonDrill(ctx context.Context, id string) (client.Run, error)
	AbortFailover(ctx context.Context, id string) (client.Failover, error)
	AddGuard(ctx context.Context, host string, as client.GuardRegistration) error
	AddPeer(ctx context.Context, address string) (id string, err error)
	Address() string
	AdoptBackupStore(ctx context.Context, store string) error
	AdoptCluster(ctx context.Context, cluster, confirm, shown string) error
	AllClusters(ctx context.Context, level client.Consistency) ([]client.Cluster, error)
	ArmAuto(ctx context.Context, name string) error
	Attachments(ctx context.Context) iter.Seq2[client.Attachment, error]
	AutoPolicies(ctx context.Context) ([]client.AutoPolicy, error)
	Autopilot(ctx context.Context) (client.Autopilot, error)
	BackupChain(ctx context.Context, id string) (client.BackupChain, error)
	BackupPlacements(ctx context.Context) ([]client.BackupPlacement, error)
	BackupSchedules(ctx context.Context) ([]client.BackupSchedule, error)
	BackupStores(ctx context.Context) ([]client.BackupStore, error)
	CancelDelayedChanges(ctx context.Context) error
	CancelExport(ctx context.Context) (client.Move, error)
	CancelRun(ctx context.Context, id string) (client.Run, error)
	Catalog(ctx context.Context, store string) ([]client.CatalogEntry, error)
	CheckCatalogEntry(ctx context.Context, store, backup, cluster string) (client.CatalogCheck, error)
	ClearImageCache(ctx context.Context) error
	Cluster(ctx context.Context, name string) (client.Cluster, error)
	Clusters(ctx context.Context) ([]client.ClusterSummary, error)
	Connection(ctx context.Context, attachment string) (json.RawMessage, error)
	CorrectReplication(ctx context.Context, correction client.ReplicationCorrection) error
	CreateSnapshot(ctx context.Context, volumeID, name string) (client.Snapshot, error)
	CreateVolume(ctx context.Context, r client.VolumeRequest) (client.Volume, error)
	CreateVolumeBackup(ctx context.Context, r client.VolumeBackupRequest) (id string, err error)
	CreateVolumeType(ctx context.Context, r client.VolumeTypeRequest) (client.VolumeType, error)
	DelayedChanges(ctx context.Context) ([]client.DelayedChange, error)
	DeleteBackupSchedule(ctx context.Context, name string) error
	DeleteSnapshot(ctx context.Context, id string) error
	DeleteVolume(ctx context.Context, id string) error
	DeleteVolumeBackup(ctx context.Context, id string) error
	DeletedBackups(ctx context.Context) ([]client.DeletedBackup, error)
	DeletedVolumes(ctx context.Context, project string) (client.DeletedVolumes, error)
	DemotePeer(ctx context.Context, id string) error
	DisableCluster(ctx context.Context, name, reason string) error
	DisableService(ctx context.Context, host, reason string) error
	DiscardAside(ctx context.Context, cluster, site, mark string) error
	DiskReplication(ctx context.Context, cluster string) (client.DiskReplication, error)
	Drills(ctx context.Context, cluster string) iter.Seq2[client.Run, error]
	EnableCluster(ctx context.Context, name string) error
	EnableService(ctx context.Context, host string) error
	EnforceGuard(ctx context.Context, host string) error
	EnsureVolumeType(ctx context.Context, name string, extraSpecs map[string]string) error
	Events(ctx context.Context, after uint64) iter.Seq2[client.Event, error]
	ExportConnections(ctx context.Context) iter.Seq2[client.ExportedConnection, error]
	ExportRecords(ctx context.Context) iter.Seq2[[]byte, error]
	ExtendVolume(ctx context.Context, id string, size int64) error
	Failover(ctx context.Context, id string) (client.Failover, error)
	Failovers(ctx context.Context, cluster string) iter.Seq2[client.Failover, error]
	Fallbacks(ctx context.Context, cluster string) ([]client.Fallback, error)
	FinalizeUpgrade(ctx context.Context, format uint8) (client.Upgrade, error)
	FindDrills(ctx context.Context, q client.DrillQuery) iter.Seq2[client.Run, error]
	FinishImport(ctx context.Context, want client.Tally) (client.Move, error)
	FollowFailover(ctx context.Context, id string) iter.Seq2[client.Failover, error]
	FollowRun(ctx context.Context, id string) iter.Seq2[client.Run, error]
	FollowServers(ctx context.Context, r client.FollowRequest, key string) (client.Run, error)
	ForcedDownHosts(ctx context.Context) ([]client.ForcedDownHost, error)
	ForgetGuard(ctx context.Context, host string) error
	ForgetSite(ctx context.Context, cluster, site string) error
	ForgetVolume(ctx context.Context, id, site string) error
	ForgetVolumeBackup(ctx context.Context, id string) error
	Freeze(ctx context.Context, s client.Subject) error
	Groups(ctx context.Context) iter.Seq2[client.Group, error]
	Guards(ctx context.Context) (client.Guards, error)
	HourlyLagHistory(ctx context.Context, cluster string) (client.LagHistory, error)
	ImageCache(ctx context.Context) ([]client.CachedImage, error)
	Import(ctx context.Context, batch client.ImportBatch) error
	ImportCatalogEntry(ctx context.Context, store, backup string) error
	ImportFindings(ctx context.Context) iter.Seq2[client.ImportFinding, error]
	Jobs(ctx context.Context) ([]client.Job, error)
	LagHistory(ctx context.Context, cluster string) (client.LagHistory, error)
	LogLevels(ctx context.Context, server string) ([]client.LogLevel, error)
	LostWrites(ctx context.Context, cluster, site string) (all []client.LostCopy, err error)
	LostWritesAt(ctx context.Context, cluster string, sites []string) (all []client.LostCopy, err error)
	ManageVolume(ctx context.Context, r client.ManageRequest) (client.Volume, error)
	ManageableVolumes(ctx context.Context, cluster string) iter.Seq2[client.ManageableVolume, error]
	MarkHostUp(ctx context.Context, host string) error
	MigrateVolume(ctx context.Context, id, cluster string) error
	Move(ctx context.Context) (client.Move, error)
	NameDisks(ctx context.Context, cluster string, volumes []client.FailedVolume)
	NameVolumes(ctx context.Context, volumes []client.FailedVolume)
	OpenImport(ctx context.Context, round uint64, acceptFindings bool) (client.Move, error)
	PauseAuto(ctx context.Context, name, duration string) error
	PauseForExport(ctx context.Context) (client.Move, error)
	Peers(ctx context.Context) ([]client.Peer, error)
	PlanBackupRescue(ctx context.Context, cluster string, r client.BackupRescue) ([]client.Fallback, error)
	PlanDisks(ctx context.Context, cluster string, s client.DiskSelection) (client.DiskPlan, error)
	PlanDisksWithCost(ctx context.Context, cluster string, s client.DiskSelection) (client.DiskPlan, error)
	PlanFailover(ctx context.Context, r client.FailoverRequest) (client.Plan, error)
	PlanRun(ctx context.Context, r client.RunRequest) (client.Plan, error)
	PlanServers(ctx context.Context, r client.FollowRequest, target, mode string) (client.ServerPlan, error)
	PreferAwake(ctx context.Context) []string
	PreviewImport(ctx context.Context, cluster, marker string) (client.ImportPreview, error)
	PromotePeer(ctx context.Context, id string) error
	Protection(ctx context.Context, q client.ProtectionQuery, wait time.Duration) (client.Protection, error)
	PurgeDeletedBackup(ctx context.Context, id string) error
	PurgeDeletedVolume(ctx context.Context, id string) error
	Quotas(ctx context.Context, project string) (map[string]client.Quota, error)
	ReadmitGuard(ctx context.Context, host string) error
	Ready(ctx context.Context) error
	RecordHashes(ctx context.Context) iter.Seq2[client.RecordHash, error]
	ReleaseGuard(ctx context.Context, host string) error
	ReleaseStorage(ctx context.Context, pause uint64) (client.Move, error)
	RemoveAuto(ctx context.Context, name string) error
	RemoveCluster(ctx context.Context, name string) error
	RemoveGuard(ctx context.Context, host string) error
	RemovePeer(ctx context.Context, id string) error
	RemoveService(ctx context.Context, host string) error
	RenameVolume(ctx context.Context, id, name string) error
	RenewCertificate(ctx context.Context, certificate []byte) error
	Reprotect(ctx context.Context, cluster, site, key string) (client.Cluster, error)
	RequestDrill(ctx context.Context, r client.DrillRequest, key string) (client.Run, error)
	RequestFailover(ctx context.Context, r client.FailoverRequest, key string) (client.Failover, error)
	RequestRun(ctx context.Context, r client.RunRequest, key string) (client.Failover, error)
	Rescue(ctx context.Context, cluster, site string, r client.RescueRequest) (id string, err error)
	RescueFallback(ctx context.Context, cluster string, f client.Fallback) (volume string, err error)
	ResetBackupStore(ctx context.Context, store string) error
	ResetQuota(ctx context.Context, project string) error
	RestoreCatalogEntry(ctx context.Context, store, backup, cluster string) (volume string, err error)
	RestoreDeletedBackup(ctx context.Context, id string) error
	RestoreDeletedVolume(ctx context.Context, id string) error
	RestoreSnapshot(ctx context.Context, backup io.Reader, deployment, reason string) error
	RestoreVolume(ctx context.Context, backup string, into client.VolumeRestore) (volume string, err error)
	Retention(ctx context.Context) (client.Retention, error)
	RetryRun(ctx context.Context, id string) (client.Run, error)
	RetypeVolume(ctx context.Context, id string, r client.Retype) error
	Run(ctx context.Context, id string) (client.Run, error)
	Runs(ctx context.Context, cluster string) iter.Seq2[client.Run, error]
	SaveSnapshot(ctx context.Context, w io.Writer) error
	SelectDisks(ctx context.Context, cluster string, s client.DiskSelection) (client.DiskReplication, error)
	Services(ctx context.Context) ([]client.Service, error)
	SetAuto(ctx context.Context, name string, t client.AutoTerms) error
	SetAutopilot(ctx context.Context, change client.AutopilotChange) (client.Autopilot, error)
	SetBackupSchedule(ctx context.Context, name string, settings client.BackupScheduleSettings) error
	SetDefaultQuota(ctx context.Context, limits map[string]int64) error
	SetLogLevel(ctx context.Context, level, server string) error
	SetPromise(ctx context.Context, cluster string, t client.Terms) (client.Cluster, error)
	SetQuota(ctx context.Context, project string, limits map[string]int64) error
	SetRetention(ctx context.Context, change client.Retention) (client.Retention, error)
	SetVerification(ctx context.Context, cluster string, change client.VerificationSettings) (client.Verification, error)
	SetVolumeKey(ctx context.Context, volume, key string) error
	Settle(ctx context.Context, cluster string, volumes []string) error
	SkipStep(ctx context.Context, id string) (client.Run, error)
	Snapshot(ctx context.Context, id string) (client.Snapshot, error)
	Snapshots(ctx context.Context) iter.Seq2[client.Snapshot, error]
	Stale() *client.Client
	StaleAttachments(ctx context.Context) iter.Seq2[client.Attachment, error]
	StartBackupRescue(ctx context.Context, cluster string, r client.BackupRescue) (volume string, err error)
	StartVerification(ctx context.Context, cluster string, r client.VerificationRequest) error
	Status(ctx context.Context) (client.Status, error)
	SteerJob(ctx context.Context, id string, change client.JobChange) error
	Thaw(ctx context.Context, s client.Subject) error
	TransferLeadership(ctx context.Context, id string) error
	Upgrade(ctx context.Context) (client.Upgrade, error)
	Verification(ctx context.Context, cluster, volume string) (client.Verification, error)
	Volume(ctx context.Context, id string) (client.Volume, error)
	VolumeBackup(ctx context.Context, id string) (client.VolumeBackup, error)
	VolumeBackups(ctx context.Context, f client.VolumeBackupFilter) iter.Seq2[client.VolumeBackup, error]
	VolumeProblem(ctx context.Context, id string) (client.VolumeProblem, error)
	VolumeProtections(ctx context.Context, q client.ProtectionQuery) (client.VolumeProtections, error)
	VolumeTypes(ctx context.Context) iter.Seq2[client.VolumeType, error]
	Volumes(ctx context.Context) iter.Seq2[client.Volume, error]
	VolumesOfAllProjects(ctx context.Context, f client.VolumeFilter) iter.Seq2[client.Volume, error]
	VolumesWith(ctx context.Context, f client.VolumeFilter) iter.Seq2[client.Volume, error]
	WaitFailover(ctx context.Context, id string, after uint64, wait time.Duration) (client.Failover, error)
	WholeProtection(ctx context.Context, q client.ProtectionQuery, wait time.Duration) (client.Protection, error)
}

var _ calls = (*client.Client)(nil)

var (
	_ func(error) bool = client.Passing
	_ func(error) bool = client.IdentityUnavailable
	_ error            = client.ErrWantsTLS
	_ error            = (*client.UnreachableError)(nil)
)
