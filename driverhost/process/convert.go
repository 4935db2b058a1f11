package process

import (
	"errors"
	"io/fs"
	"math"
	"strings"
	"syscall"
	"time"
	"unicode/utf8"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/process/driverpb"
)

// each converts every item of a list.
func each[A, B any](list []A, convert func(A) B) []B {
	if len(list) == 0 {
		return nil
	}
	out := make([]B, len(list))
	for i, item := range list {
		out[i] = convert(item)
	}
	return out
}

// eachValue converts every value of a map.
func eachValue[A, B any](items map[string]A, convert func(A) B) map[string]B {
	if len(items) == 0 {
		return nil
	}
	out := make(map[string]B, len(items))
	for key, item := range items {
		out[utf8Of(key)] = convert(item)
	}
	return out
}

// maxFailure bounds the text of an error, in bytes.
const maxFailure = 64 << 10

// codeError maps a code on the wire to the error that drivers wrap.
type codeError struct {
	code driverpb.Code
	err  error
}

func codeErrors() []codeError {
	return []codeError{
		{driverpb.Code_CODE_INVALID_REPLICATION_TARGET, driverhost.ErrInvalidReplicationTarget},
		{driverpb.Code_CODE_UNABLE_TO_FAIL_OVER, driverhost.ErrUnableToFailOver},
		{driverpb.Code_CODE_TARGET_UNREACHABLE, driverhost.ErrTargetUnreachable},
		{driverpb.Code_CODE_FENCED, driverhost.ErrFenced},
		{driverpb.Code_CODE_BUSY, driverhost.ErrBusy},
		{driverpb.Code_CODE_LEASE_ENDED, driverhost.ErrLeaseEnded},
		{driverpb.Code_CODE_NOT_BEGUN, driverhost.ErrNotBegun},
		{driverpb.Code_CODE_NOT_FOUND, fs.ErrNotExist},
		{driverpb.Code_CODE_EXISTS, fs.ErrExist},
		{driverpb.Code_CODE_NO_SPACE, syscall.ENOSPC},
		{driverpb.Code_CODE_UNSUPPORTED, errors.ErrUnsupported},
		{driverpb.Code_CODE_INVALID, fs.ErrInvalid},
	}
}

// failureOf converts an error for the wire. It returns nil for nil.
func failureOf(err error) *driverpb.Failure {
	if err == nil {
		return nil
	}
	pause, _ := driverhost.RetryDelay(err)
	f := &driverpb.Failure{Message: utf8Of(err.Error()), RetryAfter: int64(pause)}
	for _, c := range codeErrors() {
		if errors.Is(err, c.err) {
			f.Codes = append(f.Codes, c.code)
		}
	}
	return f
}

// failure is an error that a driver returned, on the agent's side.
type failure struct {
	message string
	causes  []error
}

// Error implements error.
func (f *failure) Error() string { return f.message }

// Unwrap returns the errors for the driver's codes.
func (f *failure) Unwrap() []error { return f.causes }

// errorOf is the inverse of failureOf. It ignores unknown codes, so that the outcome
// counts as unknown.
func errorOf(f *driverpb.Failure) error {
	if f == nil {
		return nil
	}

	message := f.GetMessage()
	out := &failure{message: message[:min(len(message), maxFailure)]}
	for _, code := range f.GetCodes() {
		for _, c := range codeErrors() {
			if c.code == code {
				out.causes = append(out.causes, c.err)
			}
		}
	}

	if strings.TrimSpace(out.message) == "" {
		out.message = "the driver gave no reason"
		if len(out.causes) > 0 {
			out.message = out.causes[0].Error()
		}
	}

	if pause := f.GetRetryAfter(); pause > 0 {
		return driverhost.RetryAfter(time.Duration(pause), out)
	}
	return out
}

// utf8Of replaces invalid UTF-8, which protobuf rejects. File names, for example, may
// contain it.
func utf8Of(text string) string {
	if utf8.ValidString(text) { // much faster than the repair
		return text
	}
	return strings.ToValidUTF8(text, string(utf8.RuneError))
}

func tokenToWire(t driverhost.Token) *driverpb.Token {
	return &driverpb.Token{Epoch: t.Epoch, Claim: t.Claim}
}

func tokenOf(t *driverpb.Token) driverhost.Token {
	return driverhost.Token{Epoch: t.GetEpoch(), Claim: t.GetClaim()}
}

// tokenIn returns the token of a request.
func tokenIn(req request) driverhost.Token { return tokenOf(req.GetCall().GetToken()) }

func volumeToWire(v driverhost.Volume) *driverpb.Volume {
	wire := new(driverpb.Volume)
	fillVolume(wire, v)
	return wire
}

func fillVolume(wire *driverpb.Volume, v driverhost.Volume) {
	*wire = driverpb.Volume{
		Id: utf8Of(v.ID), Name: utf8Of(v.Name), SizeGib: v.SizeGiB, Replicated: v.Replicated, ProviderId: utf8Of(v.ProviderID),
		ProviderLocation: utf8Of(v.ProviderLocation), ReplicationDriverData: utf8Of(v.ReplicationDriverData),
		Group: utf8Of(v.Group), Site: utf8Of(v.Site), Missed: v.Missed, Rewriting: v.Rewriting, Suspect: v.Suspect, NameId: utf8Of(v.NameID), Pool: utf8Of(v.Pool),
		Deleting: v.Deleting, Disk: v.Disk,
		Type: typeToWire(v.Type), Metadata: v.Metadata, Multiattach: v.Multiattach, Status: v.Status, Details: detailsToWire(v.Details),
	}
}

func typeToWire(t driverhost.VolumeType) *driverpb.VolumeType {
	if t.Name == "" {
		return nil
	}
	return &driverpb.VolumeType{Id: t.ID, Name: t.Name, ExtraSpecs: t.ExtraSpecs, Qos: t.QoS}
}

func typeOf(t *driverpb.VolumeType) driverhost.VolumeType {
	return driverhost.VolumeType{ID: t.GetId(), Name: t.GetName(), ExtraSpecs: t.GetExtraSpecs(), QoS: t.GetQos()}
}

func moveToWire(m driverhost.GroupMove) *driverpb.GroupMove {
	return &driverpb.GroupMove{Id: utf8Of(m.ID), From: utf8Of(m.From), Target: utf8Of(m.Target), Group: groupToWire(m.Group)}
}

func moveOf(m *driverpb.GroupMove) driverhost.GroupMove {
	return driverhost.GroupMove{ID: m.GetId(), From: m.GetFrom(), Target: m.GetTarget(), Group: groupOf(m.GetGroup())}
}

func volumeOf(v *driverpb.Volume) driverhost.Volume {
	return driverhost.Volume{
		ID: v.GetId(), Name: v.GetName(), SizeGiB: v.GetSizeGib(), Replicated: v.GetReplicated(), ProviderID: v.GetProviderId(),
		ProviderLocation: v.GetProviderLocation(), ReplicationDriverData: v.GetReplicationDriverData(),
		Group: v.GetGroup(), Site: v.GetSite(), Missed: v.GetMissed(), Rewriting: v.GetRewriting(), Suspect: v.GetSuspect(), NameID: v.GetNameId(), Pool: v.GetPool(),
		Deleting: v.GetDeleting(), Disk: v.GetDisk(),
		Type: typeOf(v.GetType()), Metadata: v.GetMetadata(), Multiattach: v.GetMultiattach(), Status: v.GetStatus(), Details: detailsOf(v.GetDetails()),
	}
}

func snapshotToWire(sn driverhost.Snapshot) *driverpb.Snapshot {
	return &driverpb.Snapshot{
		Id: sn.ID, Name: utf8Of(sn.Name), SizeGib: sn.SizeGiB, ProviderId: utf8Of(sn.ProviderID),
		ProviderLocation: utf8Of(sn.ProviderLocation), Volume: volumeToWire(sn.Volume), Details: detailsToWire(sn.Details),
	}
}

func snapshotOf(sn *driverpb.Snapshot) driverhost.Snapshot {
	return driverhost.Snapshot{
		ID: sn.GetId(), Name: sn.GetName(), SizeGiB: sn.GetSizeGib(), ProviderID: sn.GetProviderId(),
		ProviderLocation: sn.GetProviderLocation(), Volume: volumeOf(sn.GetVolume()), Details: detailsOf(sn.GetDetails()),
	}
}

func copyToWire(req driverhost.CopyRequest) *driverpb.CopyRequest {
	out := &driverpb.CopyRequest{Call: callWith(req.Token), Volume: volumeToWire(req.Volume)}
	if req.Source != nil {
		out.SourceVolume = volumeToWire(*req.Source)
	}
	if req.Snapshot != nil {
		out.SourceSnapshot = snapshotToWire(*req.Snapshot)
	}
	return out
}

func copyOf(req *driverpb.CopyRequest) driverhost.CopyRequest {
	out := driverhost.CopyRequest{Token: tokenIn(req), Volume: volumeOf(req.GetVolume())}
	if req.SourceVolume != nil {
		out.Source = new(volumeOf(req.GetSourceVolume()))
	}
	if req.SourceSnapshot != nil {
		out.Snapshot = new(snapshotOf(req.GetSourceSnapshot()))
	}
	return out
}

func connectionToWire(req driverhost.ConnectionRequest) *driverpb.ConnectionRequest {
	return &driverpb.ConnectionRequest{
		Call: callWith(req.Token), Volume: volumeToWire(req.Volume), AttachmentId: req.AttachmentID, Connector: req.Connector, ReadOnly: req.ReadOnly,
		InitiatorData: utf8Of(req.InitiatorData),
	}
}

func connectionOf(req *driverpb.ConnectionRequest) driverhost.ConnectionRequest {
	return driverhost.ConnectionRequest{
		Token: tokenIn(req), Volume: volumeOf(req.GetVolume()), AttachmentID: req.GetAttachmentId(), Connector: req.GetConnector(), ReadOnly: req.GetReadOnly(),
		InitiatorData: req.GetInitiatorData(),
	}
}

func siteToWire(req driverhost.SiteRequest) *driverpb.SiteRequest {
	return &driverpb.SiteRequest{
		Call: longCallWith(req.Token), BackendId: req.BackendID, ActiveBackendId: req.ActiveBackendID, Identity: req.Identity,
		Volumes: each(req.Volumes, volumeToWire), Others: each(req.Others, volumeToWire),
	}
}

func siteOf(req *driverpb.SiteRequest) driverhost.SiteRequest {
	return driverhost.SiteRequest{
		Token: tokenIn(req), BackendID: req.GetBackendId(), ActiveBackendID: req.GetActiveBackendId(), Identity: req.GetIdentity(),
		Volumes: each(req.GetVolumes(), volumeOf), Others: each(req.GetOthers(), volumeOf),
	}
}

// oldSites maps the states of an old site on the wire to those of drivers.
func oldSites() map[driverpb.OldSite]driverhost.OldSite {
	return map[driverpb.OldSite]driverhost.OldSite{
		driverpb.OldSite_OLD_SITE_FENCED:      driverhost.OldSiteFenced,
		driverpb.OldSite_OLD_SITE_UNREACHABLE: driverhost.OldSiteUnreachable,
		driverpb.OldSite_OLD_SITE_OPEN:        driverhost.OldSiteOpen,
	}
}

func oldSiteToWire(state driverhost.OldSite) driverpb.OldSite {
	for wire, s := range oldSites() {
		if s == state {
			return wire
		}
	}
	return driverpb.OldSite_OLD_SITE_UNSPECIFIED
}

func volumeRequestToWire(req driverhost.VolumeRequest) *driverpb.VolumeRequest {
	return &driverpb.VolumeRequest{Call: callWith(req.Token), Volume: volumeToWire(req.Volume)}
}

func volumeRequestOf(req *driverpb.VolumeRequest) driverhost.VolumeRequest {
	return driverhost.VolumeRequest{Token: tokenIn(req), Volume: volumeOf(req.GetVolume())}
}

func snapshotRequestToWire(req driverhost.SnapshotRequest) *driverpb.SnapshotRequest {
	return &driverpb.SnapshotRequest{Call: callWith(req.Token), Snapshot: snapshotToWire(req.Snapshot)}
}

func snapshotRequestOf(req *driverpb.SnapshotRequest) driverhost.SnapshotRequest {
	return driverhost.SnapshotRequest{Token: tokenIn(req), Snapshot: snapshotOf(req.GetSnapshot())}
}

// textToWire copies a text that may be absent.
func textToWire(text *string) *string {
	if text == nil {
		return nil
	}
	return new(utf8Of(*text))
}

func updateToWire(u driverhost.VolumeUpdate) *driverpb.VolumeUpdate {
	return &driverpb.VolumeUpdate{
		ProviderId: textToWire(u.ProviderID), ProviderLocation: textToWire(u.ProviderLocation),
		ReplicationExtendedStatus: textToWire(u.ReplicationExtendedStatus), ReplicationDriverData: textToWire(u.ReplicationDriverData),
		ProviderAuth: textToWire(u.ProviderAuth), ProviderData: textToWire(u.ProviderData), HasReplica: u.HasReplica,
	}
}

func updateOf(u *driverpb.VolumeUpdate) driverhost.VolumeUpdate {
	if u == nil {
		return driverhost.VolumeUpdate{}
	}
	return driverhost.VolumeUpdate{
		ProviderID: u.ProviderId, ProviderLocation: u.ProviderLocation,
		ReplicationExtendedStatus: u.ReplicationExtendedStatus, ReplicationDriverData: u.ReplicationDriverData,
		ProviderAuth: u.ProviderAuth, ProviderData: u.ProviderData, HasReplica: u.HasReplica,
	}
}

func snapshotUpdateToWire(u driverhost.SnapshotUpdate) *driverpb.SnapshotUpdate {
	return &driverpb.SnapshotUpdate{ProviderId: textToWire(u.ProviderID), ProviderLocation: textToWire(u.ProviderLocation)}
}

func snapshotUpdateOf(u *driverpb.SnapshotUpdate) driverhost.SnapshotUpdate {
	if u == nil {
		return driverhost.SnapshotUpdate{}
	}
	return driverhost.SnapshotUpdate{ProviderID: u.ProviderId, ProviderLocation: u.ProviderLocation}
}

func resultToWire(r driverhost.VolumeResult) *driverpb.VolumeResult {
	return &driverpb.VolumeResult{
		VolumeId: utf8Of(r.VolumeID), Failed: r.Failed, Error: utf8Of(r.Error), Update: updateToWire(r.VolumeUpdate),
		RolledBack: r.RolledBack, Pending: r.Pending, HasAllWrites: r.HasAllWrites,
	}
}

func resultOf(r *driverpb.VolumeResult) driverhost.VolumeResult {
	return driverhost.VolumeResult{
		VolumeID: r.GetVolumeId(), Failed: r.GetFailed(), Error: r.GetError(), VolumeUpdate: updateOf(r.GetUpdate()),
		RolledBack: r.GetRolledBack(), Pending: r.GetPending(), HasAllWrites: r.GetHasAllWrites(),
	}
}

func manageableToWire(m driverhost.Manageable) *driverpb.ManageableVolume {
	return &driverpb.ManageableVolume{Reference: utf8Of(m.Reference), SizeGib: m.SizeGiB, Unsafe: utf8Of(m.Unsafe)}
}

func manageableOf(m *driverpb.ManageableVolume) driverhost.Manageable {
	return driverhost.Manageable{Reference: m.GetReference(), SizeGiB: m.GetSizeGib(), Unsafe: m.GetUnsafe()}
}

func capabilitiesToWire(c driverhost.Capabilities) *driverpb.Capabilities {
	return &driverpb.Capabilities{
		Failover: c.Failover, ActiveActive: c.ActiveActive, Demote: c.Demote, Groups: c.Groups, Copy: c.Copy, Manage: c.Manage, Retype: c.Retype,
		Connect: c.Connect, Reprotect: c.Reprotect, Known: c.Known, Find: c.Find, Discard: c.Discard, Whole: c.Whole, Export: c.Export, Tend: c.Tend,
		KeepsGroups: c.KeepsGroups, Images: c.Images, CloneImage: c.CloneImage, Revert: c.Revert,
		ManageSnapshots: c.ManageSnapshots, GroupSnapshots: c.GroupSnapshots, Disconnect: c.Disconnect, Inherit: c.Inherit, NameId: c.NameID, Drill: c.Drill,
		Prepare: c.Prepare, Idles: c.Idles, Ancestry: c.Ancestry, Settle: c.Settle, Rescue: c.Rescue, Owners: c.Owners, Blocks: c.Blocks, Drafts: c.Drafts,
		Testify: c.Testify, ReportsReplicas: c.ReportsReplicas, Verify: c.Verify, DeleteById: c.DeleteByID, Disks: c.Disks,
		Points:   c.Points,
		Transfer: c.Transfer,
	}
}

func capabilitiesOf(c *driverpb.Capabilities) driverhost.Capabilities {
	return driverhost.Capabilities{
		Failover: c.GetFailover(), ActiveActive: c.GetActiveActive(), Demote: c.GetDemote(), Groups: c.GetGroups(),
		Copy: c.GetCopy(), Manage: c.GetManage(), Retype: c.GetRetype(), Connect: c.GetConnect(), Reprotect: c.GetReprotect(), Known: c.GetKnown(),
		Find: c.GetFind(), Discard: c.GetDiscard(), Whole: c.GetWhole(), Export: c.GetExport(), Tend: c.GetTend(), KeepsGroups: c.GetKeepsGroups(),
		Images: c.GetImages(), CloneImage: c.GetCloneImage(), Revert: c.GetRevert(),
		ManageSnapshots: c.GetManageSnapshots(), GroupSnapshots: c.GetGroupSnapshots(), Disconnect: c.GetDisconnect(),
		Inherit: c.GetInherit(), NameID: c.GetNameId(), Drill: c.GetDrill(), Prepare: c.GetPrepare(), Idles: c.GetIdles(),
		Ancestry: c.GetAncestry(), Settle: c.GetSettle(), Rescue: c.GetRescue(), Owners: c.GetOwners(), Blocks: c.GetBlocks(), Drafts: c.GetDrafts(),
		Testify: c.GetTestify(), ReportsReplicas: c.GetReportsReplicas(), Verify: c.GetVerify(), DeleteByID: c.GetDeleteById(), Disks: c.GetDisks(),
		Points:   c.GetPoints(),
		Transfer: c.GetTransfer(),
	}
}

func aboutToWire(a driverhost.About) *driverpb.About {
	return &driverpb.About{
		Name: utf8Of(a.Name), Version: utf8Of(a.Version), Vendor: utf8Of(a.Vendor), Protocol: utf8Of(a.Protocol),
		Targets: a.Targets, Concurrency: int32(min(max(a.Concurrency, 0), math.MaxInt32)),
	}
}

func aboutOf(a *driverpb.About) driverhost.About {
	return driverhost.About{
		Name: a.GetName(), Version: a.GetVersion(), Vendor: a.GetVendor(), Protocol: a.GetProtocol(),
		Targets: a.GetTargets(), Concurrency: int(a.GetConcurrency()),
	}
}

func nanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

func timeOf(nanos int64) time.Time {
	if nanos == 0 {
		return time.Time{}
	}
	return time.Unix(0, nanos)
}
