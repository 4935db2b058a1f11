// This file is the contract between a Lockstep agent and a storage driver that runs in its
// own process. A driver in Go only needs driverhost.Driver and process.Serve, which fulfil
// this contract. Drivers in other languages implement it themselves.
//
// # The process
//
// The agent starts one process for each service, and talks to it like
// github.com/hashicorp/go-plugin, with core protocol 1. The agent sets
// LOCKSTEP_DRIVER=serve in the environment. Without this variable, the process should
// explain that it is not meant to be run by hand, and exit. Otherwise it listens on a Unix
// socket in the directory PLUGIN_UNIX_SOCKET_DIR, and prints one line:
//
//   1|1|unix|<path of the socket>|grpc|<its certificate>
//
// The second number is the version of this contract. The certificate is DER in base64
// without padding. The process creates a new one at each start, for the name "localhost".
// It serves only TLS, and accepts only the client whose certificate is in
// PLUGIN_CLIENT_CERT, as PEM.
//
// The process also serves the standard grpc.health.v1.Health, with the service "plugin"
// SERVING. The agent logs what the process writes to standard error. If a line is a JSON
// object with "@level", "@message" and "@timestamp", the agent uses that level. It logs
// other lines at the level debug.
//
// The driver gets its options in Open, because they may hold secrets. The command line and
// the environment contain none of them. So that a crash writes none of them to the disk, the
// process sets its RLIMIT_CORE to 0.
//
// # The deadline
//
// A driver may work only while its service holds a lease. Every Call carries the end of the
// lease, and Renew moves it. The process must enforce the deadline by itself, because the
// agent may be stopped or dead:
//
//   - Right before each request that changes something on the storage, the process reads
//     CLOCK_BOOTTIME. It sends no request at or after the deadline.
//   - When the deadline passes, the process cancels every call in progress.
//   - At the deadline plus OpenRequest.kill_after, the process must be gone, whatever it is
//     doing. Let the kernel do this: timer_create(CLOCK_BOOTTIME) with SIGEV_SIGNAL and
//     SIGKILL, set again with each deadline. That works even if no thread can run.
//   - The process must end at once when the other end of its standard input closes, because
//     the agent is then dead. The agent never writes to it. With F_SETOWN, F_SETSIG
//     (SIGKILL) and O_ASYNC on standard input, the kernel does this too.
//   - Everything that the process has started must end with it. The agent makes the kernel
//     kill the process group when file descriptor 4 closes, even while the agent is
//     stopped. Only the process itself may hold that descriptor. It sets FD_CLOEXEC on it,
//     and a child that executes no program closes it. Before a child leaves the group
//     (setsid, setpgid), it sets PR_SET_PDEATHSIG to SIGKILL.
//
// A later deadline does not revive a lease that has ended: calls from before stay cancelled.
//
// A process with the capability idles clears the timer while it is idle, and then serves under
// the next lease. It is idle if it holds no lock, has no child process, does no work in the
// background, and runs no call with a deadline except Stats. It sets the timer again before it
// checks the deadline for new work.
//
// # The lock
//
// File descriptor 3 holds the lock on the service. The process keeps it open until it ends,
// and every process that it starts inherits it. The lock is therefore free only when no
// process is left that might work on the storage. Until then, the agent starts no other
// process for the service.
//
// # Calls
//
// Many calls run at the same time. A crash or a lost answer may repeat any call, which must
// therefore succeed if its result already exists. The driver reports an error as a Failure.
//
// If a call arrives at or after its deadline, the process does nothing and answers with the
// gRPC status DEADLINE_EXCEEDED. Call.long is the only exception. Any other status than OK does
// not say what was done, and makes the agent end the process.
//
// A failure with a retry_after asks for the same call again, after that time. The agent
// repeats the call for as long as it is still wanted. Use this for anything that the storage
// needs time for, such as a demotion that has not arrived at the target yet.
//
// A message may name every volume of the backend. Many gRPC libraries reject messages of
// more than 4 MiB unless you raise that limit.
//
// # Progress
//
// The agent's timeouts count from the last progress of a call, or from its start if the driver
// reports none. A driver reports progress with its answer to Renew, in Done.progressed. Only a
// finished unit of work counts, such as a volume, a client or a block. Waiting and retrying do
// not count, because a hung call must time out.
//
// # Versions
//
// This contract only grows. A new call comes with a capability, and the agent does not make
// it without that. An older agent ignores fields that it does not know, and so must a
// driver.

// Code generated by protoc-gen-go. DO NOT EDIT.
// versions:
// 	protoc-gen-go v1.36.12
// 	protoc        (unknown)
// source: driver.proto

package driverpb

import (
	protoreflect "google.golang.org/protobuf/reflect/protoreflect"
	protoimpl "google.golang.org/protobuf/runtime/protoimpl"
	reflect "reflect"
	sync "sync"
	unsafe "unsafe"
)

const (
	// Verify that this generated code is sufficiently up-to-date.
	_ = protoimpl.EnforceVersion(20 - protoimpl.MinVersion)
	// Verify that runtime/protoimpl is sufficiently up-to-date.
	_ = protoimpl.EnforceVersion(protoimpl.MaxVersion - 20)
)

// Code is the meaning of a failure. CODE_UNSPECIFIED means that the outcome is unknown.
type Code int32

const (
	Code_CODE_UNSPECIFIED Code = 0
	// The backend has no such target, or cannot fail over to it from the active site.
	// Nothing is promoted.
	Code_CODE_INVALID_REPLICATION_TARGET Code = 1
	// The storage refuses the failover. Nothing is promoted, or the driver has undone
	// everything.
	Code_CODE_UNABLE_TO_FAIL_OVER Code = 2
	// This member cannot reach the target, though another one may. It implies
	// CODE_NOT_BEGUN.
	Code_CODE_TARGET_UNREACHABLE Code = 3
	// The storage has seen a greater token.
	Code_CODE_FENCED Code = 4
	// The current use of the volume forbids the call.
	Code_CODE_BUSY Code = 5
	// The call was cancelled because the lease had ended.
	Code_CODE_LEASE_ENDED Code = 6
	// The call changed nothing that could hinder the active site, or let another site
	// serve.
	Code_CODE_NOT_BEGUN Code = 7
	// The call names something that the storage does not have. Deletions succeed instead.
	Code_CODE_NOT_FOUND Code = 8
	// Something else has the name already.
	Code_CODE_EXISTS Code = 9
	// The storage has no space left for the call.
	Code_CODE_NO_SPACE Code = 10
	// The storage cannot do this.
	Code_CODE_UNSUPPORTED Code = 11
	// The request is invalid for this storage. Repeating it cannot help.
	Code_CODE_INVALID Code = 12
)

// Enum value maps for Code.
var (
	Code_name = map[int32]string{
		0:  "CODE_UNSPECIFIED",
		1:  "CODE_INVALID_REPLICATION_TARGET",
		2:  "CODE_UNABLE_TO_FAIL_OVER",
		3:  "CODE_TARGET_UNREACHABLE",
		4:  "CODE_FENCED",
		5:  "CODE_BUSY",
		6:  "CODE_LEASE_ENDED",
		7:  "CODE_NOT_BEGUN",
		8:  "CODE_NOT_FOUND",
		9:  "CODE_EXISTS",
		10: "CODE_NO_SPACE",
		11: "CODE_UNSUPPORTED",
		12: "CODE_INVALID",
	}
	Code_value = map[string]int32{
		"CODE_UNSPECIFIED":                0,
		"CODE_INVALID_REPLICATION_TARGET": 1,
		"CODE_UNABLE_TO_FAIL_OVER":        2,
		"CODE_TARGET_UNREACHABLE":         3,
		"CODE_FENCED":                     4,
		"CODE_BUSY":                       5,
		"CODE_LEASE_ENDED":                6,
		"CODE_NOT_BEGUN":                  7,
		"CODE_NOT_FOUND":                  8,
		"CODE_EXISTS":                     9,
		"CODE_NO_SPACE":                   10,
		"CODE_UNSUPPORTED":                11,
		"CODE_INVALID":                    12,
	}
)

func (x Code) Enum() *Code {
	p := new(Code)
	*p = x
	return p
}

func (x Code) String() string {
	return protoimpl.X.EnumStringOf(x.Descriptor(), protoreflect.EnumNumber(x))
}

func (Code) Descriptor() protoreflect.EnumDescriptor {
	return file_driver_proto_enumTypes[0].Descriptor()
}

func (Code) Type() protoreflect.EnumType {
	return &file_driver_proto_enumTypes[0]
}

func (x Code) Number() protoreflect.EnumNumber {
	return protoreflect.EnumNumber(x)
}

// Deprecated: Use Code.Descriptor instead.
func (Code) EnumDescriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{0}
}

type ReplicaState int32

const (
	ReplicaState_REPLICA_STATE_UNSPECIFIED ReplicaState = 0 // treated as syncing, like any unknown value
	ReplicaState_REPLICA_STATE_REPLICATING ReplicaState = 1 // the replica is complete, and receives new writes
	ReplicaState_REPLICA_STATE_SYNCING     ReplicaState = 2 // the first copy is incomplete, or the replica is not measured yet
	ReplicaState_REPLICA_STATE_BROKEN      ReplicaState = 3 // the replica receives no writes until it is repaired
)

// Enum value maps for ReplicaState.
var (
	ReplicaState_name = map[int32]string{
		0: "REPLICA_STATE_UNSPECIFIED",
		1: "REPLICA_STATE_REPLICATING",
		2: "REPLICA_STATE_SYNCING",
		3: "REPLICA_STATE_BROKEN",
	}
	ReplicaState_value = map[string]int32{
		"REPLICA_STATE_UNSPECIFIED": 0,
		"REPLICA_STATE_REPLICATING": 1,
		"REPLICA_STATE_SYNCING":     2,
		"REPLICA_STATE_BROKEN":      3,
	}
)

func (x ReplicaState) Enum() *ReplicaState {
	p := new(ReplicaState)
	*p = x
	return p
}

func (x ReplicaState) String() string {
	return protoimpl.X.EnumStringOf(x.Descriptor(), protoreflect.EnumNumber(x))
}

func (ReplicaState) Descriptor() protoreflect.EnumDescriptor {
	return file_driver_proto_enumTypes[1].Descriptor()
}

func (ReplicaState) Type() protoreflect.EnumType {
	return &file_driver_proto_enumTypes[1]
}

func (x ReplicaState) Number() protoreflect.EnumNumber {
	return protoreflect.EnumNumber(x)
}

// Deprecated: Use ReplicaState.Descriptor instead.
func (ReplicaState) EnumDescriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{1}
}

// OldSite is what a failover knows about the site that was active before.
type OldSite int32

const (
	OldSite_OLD_SITE_UNSPECIFIED OldSite = 0 // the driver does not know
	OldSite_OLD_SITE_FENCED      OldSite = 1 // it rejects writes
	OldSite_OLD_SITE_UNREACHABLE OldSite = 2 // it may accept writes when it returns
	OldSite_OLD_SITE_OPEN        OldSite = 3 // it accepts writes
)

// Enum value maps for OldSite.
var (
	OldSite_name = map[int32]string{
		0: "OLD_SITE_UNSPECIFIED",
		1: "OLD_SITE_FENCED",
		2: "OLD_SITE_UNREACHABLE",
		3: "OLD_SITE_OPEN",
	}
	OldSite_value = map[string]int32{
		"OLD_SITE_UNSPECIFIED": 0,
		"OLD_SITE_FENCED":      1,
		"OLD_SITE_UNREACHABLE": 2,
		"OLD_SITE_OPEN":        3,
	}
)

func (x OldSite) Enum() *OldSite {
	p := new(OldSite)
	*p = x
	return p
}

func (x OldSite) String() string {
	return protoimpl.X.EnumStringOf(x.Descriptor(), protoreflect.EnumNumber(x))
}

func (OldSite) Descriptor() protoreflect.EnumDescriptor {
	return file_driver_proto_enumTypes[2].Descriptor()
}

func (OldSite) Type() protoreflect.EnumType {
	return &file_driver_proto_enumTypes[2]
}

func (x OldSite) Number() protoreflect.EnumNumber {
	return protoreflect.EnumNumber(x)
}

// Deprecated: Use OldSite.Descriptor instead.
func (OldSite) EnumDescriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{2}
}

type TendRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	Call  *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	// The first calls to a process name the volumes that servers use, some at a time. The driver
	// restores their exports, if a restart of the node can lose them.
	InUse []*Volume `protobuf:"bytes,2,rep,name=in_use,json=inUse,proto3" json:"in_use,omitempty"`
	// The longest replication lag that the cluster tolerates, in nanoseconds: its RPO target, or else
	// 5 minutes. A driver that replicates at intervals chooses them to meet it. Older agents send 0.
	RpoTarget     int64 `protobuf:"varint,3,opt,name=rpo_target,json=rpoTarget,proto3" json:"rpo_target,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *TendRequest) Reset() {
	*x = TendRequest{}
	mi := &file_driver_proto_msgTypes[0]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *TendRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*TendRequest) ProtoMessage() {}

func (x *TendRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[0]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use TendRequest.ProtoReflect.Descriptor instead.
func (*TendRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{0}
}

func (x *TendRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *TendRequest) GetInUse() []*Volume {
	if x != nil {
		return x.InUse
	}
	return nil
}

func (x *TendRequest) GetRpoTarget() int64 {
	if x != nil {
		return x.RpoTarget
	}
	return 0
}

// Group describes a group that the storage keeps.
type Group struct {
	state             protoimpl.MessageState `protogen:"open.v1"`
	Id                string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"` // UUID
	Name              string                 `protobuf:"bytes,2,opt,name=name,proto3" json:"name,omitempty"`
	Description       string                 `protobuf:"bytes,3,opt,name=description,proto3" json:"description,omitempty"`
	ProjectId         string                 `protobuf:"bytes,4,opt,name=project_id,json=projectId,proto3" json:"project_id,omitempty"`
	UserId            string                 `protobuf:"bytes,5,opt,name=user_id,json=userId,proto3" json:"user_id,omitempty"`
	CreatedAt         int64                  `protobuf:"varint,6,opt,name=created_at,json=createdAt,proto3" json:"created_at,omitempty"`                        // nanoseconds since 1970, UTC
	Status            string                 `protobuf:"bytes,7,opt,name=status,proto3" json:"status,omitempty"`                                                // Cinder's status, such as "creating"
	ReplicationStatus string                 `protobuf:"bytes,8,opt,name=replication_status,json=replicationStatus,proto3" json:"replication_status,omitempty"` // such as "enabled" or "failed-over"
	Type              *VolumeType            `protobuf:"bytes,9,opt,name=type,proto3" json:"type,omitempty"`                                                    // the group type, with its specs
	VolumeTypes       []*VolumeType          `protobuf:"bytes,10,rep,name=volume_types,json=volumeTypes,proto3" json:"volume_types,omitempty"`
	ProviderData      string                 `protobuf:"bytes,11,opt,name=provider_data,json=providerData,proto3" json:"provider_data,omitempty"` // last value that the driver reported
	unknownFields     protoimpl.UnknownFields
	sizeCache         protoimpl.SizeCache
}

func (x *Group) Reset() {
	*x = Group{}
	mi := &file_driver_proto_msgTypes[1]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Group) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Group) ProtoMessage() {}

func (x *Group) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[1]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Group.ProtoReflect.Descriptor instead.
func (*Group) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{1}
}

func (x *Group) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *Group) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *Group) GetDescription() string {
	if x != nil {
		return x.Description
	}
	return ""
}

func (x *Group) GetProjectId() string {
	if x != nil {
		return x.ProjectId
	}
	return ""
}

func (x *Group) GetUserId() string {
	if x != nil {
		return x.UserId
	}
	return ""
}

func (x *Group) GetCreatedAt() int64 {
	if x != nil {
		return x.CreatedAt
	}
	return 0
}

func (x *Group) GetStatus() string {
	if x != nil {
		return x.Status
	}
	return ""
}

func (x *Group) GetReplicationStatus() string {
	if x != nil {
		return x.ReplicationStatus
	}
	return ""
}

func (x *Group) GetType() *VolumeType {
	if x != nil {
		return x.Type
	}
	return nil
}

func (x *Group) GetVolumeTypes() []*VolumeType {
	if x != nil {
		return x.VolumeTypes
	}
	return nil
}

func (x *Group) GetProviderData() string {
	if x != nil {
		return x.ProviderData
	}
	return ""
}

type ChangeGroupRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	Call  *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	// "create"; "update" if volumes join or leave; "replicate" if a user has enabled its
	// replication; "delete" once its volumes are deleted.
	Change        string    `protobuf:"bytes,2,opt,name=change,proto3" json:"change,omitempty"`
	Group         *Group    `protobuf:"bytes,3,opt,name=group,proto3" json:"group,omitempty"`
	Volumes       []*Volume `protobuf:"bytes,4,rep,name=volumes,proto3" json:"volumes,omitempty"` // its volumes after the change
	Added         []string  `protobuf:"bytes,5,rep,name=added,proto3" json:"added,omitempty"`     // ids of those that join
	Removed       []*Volume `protobuf:"bytes,6,rep,name=removed,proto3" json:"removed,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ChangeGroupRequest) Reset() {
	*x = ChangeGroupRequest{}
	mi := &file_driver_proto_msgTypes[2]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ChangeGroupRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ChangeGroupRequest) ProtoMessage() {}

func (x *ChangeGroupRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[2]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ChangeGroupRequest.ProtoReflect.Descriptor instead.
func (*ChangeGroupRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{2}
}

func (x *ChangeGroupRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *ChangeGroupRequest) GetChange() string {
	if x != nil {
		return x.Change
	}
	return ""
}

func (x *ChangeGroupRequest) GetGroup() *Group {
	if x != nil {
		return x.Group
	}
	return nil
}

func (x *ChangeGroupRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *ChangeGroupRequest) GetAdded() []string {
	if x != nil {
		return x.Added
	}
	return nil
}

func (x *ChangeGroupRequest) GetRemoved() []*Volume {
	if x != nil {
		return x.Removed
	}
	return nil
}

type GroupResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"`
	ProviderData  *string                `protobuf:"bytes,2,opt,name=provider_data,json=providerData,proto3,oneof" json:"provider_data,omitempty"` // whatever the driver keeps with the group; if absent, the recorded value stays
	Replicating   bool                   `protobuf:"varint,3,opt,name=replicating,proto3" json:"replicating,omitempty"`                            // the storage has enabled the group's replication
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GroupResponse) Reset() {
	*x = GroupResponse{}
	mi := &file_driver_proto_msgTypes[3]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GroupResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GroupResponse) ProtoMessage() {}

func (x *GroupResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[3]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GroupResponse.ProtoReflect.Descriptor instead.
func (*GroupResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{3}
}

func (x *GroupResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *GroupResponse) GetProviderData() string {
	if x != nil && x.ProviderData != nil {
		return *x.ProviderData
	}
	return ""
}

func (x *GroupResponse) GetReplicating() bool {
	if x != nil {
		return x.Replicating
	}
	return false
}

// Image describes an image of the cloud's image service. That of an upload has the first three fields.
type Image struct {
	state           protoimpl.MessageState `protogen:"open.v1"`
	Id              string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`                                                  // UUID
	DiskFormat      string                 `protobuf:"bytes,2,opt,name=disk_format,json=diskFormat,proto3" json:"disk_format,omitempty"`                // such as "raw" or "qcow2"
	ContainerFormat string                 `protobuf:"bytes,3,opt,name=container_format,json=containerFormat,proto3" json:"container_format,omitempty"` // such as "bare"
	Size            int64                  `protobuf:"varint,4,opt,name=size,proto3" json:"size,omitempty"`                                             // in bytes, as the service stores it
	HashAlgorithm   string                 `protobuf:"bytes,5,opt,name=hash_algorithm,json=hashAlgorithm,proto3" json:"hash_algorithm,omitempty"`       // such as "sha512"; empty if the service has no hash
	Hash            string                 `protobuf:"bytes,6,opt,name=hash,proto3" json:"hash,omitempty"`                                              // in hexadecimal
	Checksum        string                 `protobuf:"bytes,7,opt,name=checksum,proto3" json:"checksum,omitempty"`                                      // MD5 in hexadecimal; may be empty
	unknownFields   protoimpl.UnknownFields
	sizeCache       protoimpl.SizeCache
}

func (x *Image) Reset() {
	*x = Image{}
	mi := &file_driver_proto_msgTypes[4]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Image) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Image) ProtoMessage() {}

func (x *Image) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[4]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Image.ProtoReflect.Descriptor instead.
func (*Image) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{4}
}

func (x *Image) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *Image) GetDiskFormat() string {
	if x != nil {
		return x.DiskFormat
	}
	return ""
}

func (x *Image) GetContainerFormat() string {
	if x != nil {
		return x.ContainerFormat
	}
	return ""
}

func (x *Image) GetSize() int64 {
	if x != nil {
		return x.Size
	}
	return 0
}

func (x *Image) GetHashAlgorithm() string {
	if x != nil {
		return x.HashAlgorithm
	}
	return ""
}

func (x *Image) GetHash() string {
	if x != nil {
		return x.Hash
	}
	return ""
}

func (x *Image) GetChecksum() string {
	if x != nil {
		return x.Checksum
	}
	return ""
}

type ImageRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`
	Image         *Image                 `protobuf:"bytes,3,opt,name=image,proto3" json:"image,omitempty"`
	Replace       bool                   `protobuf:"varint,4,opt,name=replace,proto3" json:"replace,omitempty"`    // the volume exists: it keeps its snapshots, and none of its bytes
	Path          string                 `protobuf:"bytes,5,opt,name=path,proto3" json:"path,omitempty"`           // absolute; the file is raw whatever the image's format, and not larger than the volume
	Locations     []string               `protobuf:"bytes,6,rep,name=locations,proto3" json:"locations,omitempty"` // in place of path for CloneImage: URLs, which may hold secrets
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ImageRequest) Reset() {
	*x = ImageRequest{}
	mi := &file_driver_proto_msgTypes[5]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ImageRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ImageRequest) ProtoMessage() {}

func (x *ImageRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[5]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ImageRequest.ProtoReflect.Descriptor instead.
func (*ImageRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{5}
}

func (x *ImageRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *ImageRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *ImageRequest) GetImage() *Image {
	if x != nil {
		return x.Image
	}
	return nil
}

func (x *ImageRequest) GetReplace() bool {
	if x != nil {
		return x.Replace
	}
	return false
}

func (x *ImageRequest) GetPath() string {
	if x != nil {
		return x.Path
	}
	return ""
}

func (x *ImageRequest) GetLocations() []string {
	if x != nil {
		return x.Locations
	}
	return nil
}

type ManageSnapshotRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Snapshot      *Snapshot              `protobuf:"bytes,2,opt,name=snapshot,proto3" json:"snapshot,omitempty"`   // its size is unknown
	Reference     string                 `protobuf:"bytes,3,opt,name=reference,proto3" json:"reference,omitempty"` // the storage's name for it
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageSnapshotRequest) Reset() {
	*x = ManageSnapshotRequest{}
	mi := &file_driver_proto_msgTypes[6]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageSnapshotRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageSnapshotRequest) ProtoMessage() {}

func (x *ManageSnapshotRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[6]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageSnapshotRequest.ProtoReflect.Descriptor instead.
func (*ManageSnapshotRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{6}
}

func (x *ManageSnapshotRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *ManageSnapshotRequest) GetSnapshot() *Snapshot {
	if x != nil {
		return x.Snapshot
	}
	return nil
}

func (x *ManageSnapshotRequest) GetReference() string {
	if x != nil {
		return x.Reference
	}
	return ""
}

type ManageSnapshotResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Update        *SnapshotUpdate        `protobuf:"bytes,2,opt,name=update,proto3" json:"update,omitempty"`
	SizeGib       int64                  `protobuf:"varint,3,opt,name=size_gib,json=sizeGib,proto3" json:"size_gib,omitempty"` // 1 or more
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageSnapshotResponse) Reset() {
	*x = ManageSnapshotResponse{}
	mi := &file_driver_proto_msgTypes[7]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageSnapshotResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageSnapshotResponse) ProtoMessage() {}

func (x *ManageSnapshotResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[7]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageSnapshotResponse.ProtoReflect.Descriptor instead.
func (*ManageSnapshotResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{7}
}

func (x *ManageSnapshotResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ManageSnapshotResponse) GetUpdate() *SnapshotUpdate {
	if x != nil {
		return x.Update
	}
	return nil
}

func (x *ManageSnapshotResponse) GetSizeGib() int64 {
	if x != nil {
		return x.SizeGib
	}
	return 0
}

// ManageableSnapshotsRequest is like ManageableVolumesRequest.
type ManageableSnapshotsRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	After         string                 `protobuf:"bytes,2,opt,name=after,proto3" json:"after,omitempty"`
	Limit         int64                  `protobuf:"varint,3,opt,name=limit,proto3" json:"limit,omitempty"`
	Known         []*Snapshot            `protobuf:"bytes,4,rep,name=known,proto3" json:"known,omitempty"` // only with the capability known
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageableSnapshotsRequest) Reset() {
	*x = ManageableSnapshotsRequest{}
	mi := &file_driver_proto_msgTypes[8]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageableSnapshotsRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageableSnapshotsRequest) ProtoMessage() {}

func (x *ManageableSnapshotsRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[8]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageableSnapshotsRequest.ProtoReflect.Descriptor instead.
func (*ManageableSnapshotsRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{8}
}

func (x *ManageableSnapshotsRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *ManageableSnapshotsRequest) GetAfter() string {
	if x != nil {
		return x.After
	}
	return ""
}

func (x *ManageableSnapshotsRequest) GetLimit() int64 {
	if x != nil {
		return x.Limit
	}
	return 0
}

func (x *ManageableSnapshotsRequest) GetKnown() []*Snapshot {
	if x != nil {
		return x.Known
	}
	return nil
}

type ManageableSnapshotsResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"`     // absent: done
	Snapshots     []*ManageableSnapshot  `protobuf:"bytes,2,rep,name=snapshots,proto3" json:"snapshots,omitempty"` // ordered by reference; empty at the end of the list
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageableSnapshotsResponse) Reset() {
	*x = ManageableSnapshotsResponse{}
	mi := &file_driver_proto_msgTypes[9]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageableSnapshotsResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageableSnapshotsResponse) ProtoMessage() {}

func (x *ManageableSnapshotsResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[9]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageableSnapshotsResponse.ProtoReflect.Descriptor instead.
func (*ManageableSnapshotsResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{9}
}

func (x *ManageableSnapshotsResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ManageableSnapshotsResponse) GetSnapshots() []*ManageableSnapshot {
	if x != nil {
		return x.Snapshots
	}
	return nil
}

type ManageableSnapshot struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Reference     string                 `protobuf:"bytes,1,opt,name=reference,proto3" json:"reference,omitempty"`
	Source        string                 `protobuf:"bytes,2,opt,name=source,proto3" json:"source,omitempty"` // the storage's name for its volume
	SizeGib       int64                  `protobuf:"varint,3,opt,name=size_gib,json=sizeGib,proto3" json:"size_gib,omitempty"`
	Unsafe        string                 `protobuf:"bytes,4,opt,name=unsafe,proto3" json:"unsafe,omitempty"` // why it must not be adopted, for people; empty if it may be
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageableSnapshot) Reset() {
	*x = ManageableSnapshot{}
	mi := &file_driver_proto_msgTypes[10]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageableSnapshot) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageableSnapshot) ProtoMessage() {}

func (x *ManageableSnapshot) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[10]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageableSnapshot.ProtoReflect.Descriptor instead.
func (*ManageableSnapshot) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{10}
}

func (x *ManageableSnapshot) GetReference() string {
	if x != nil {
		return x.Reference
	}
	return ""
}

func (x *ManageableSnapshot) GetSource() string {
	if x != nil {
		return x.Source
	}
	return ""
}

func (x *ManageableSnapshot) GetSizeGib() int64 {
	if x != nil {
		return x.SizeGib
	}
	return 0
}

func (x *ManageableSnapshot) GetUnsafe() string {
	if x != nil {
		return x.Unsafe
	}
	return ""
}

type GroupSnapshotRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Id            string                 `protobuf:"bytes,2,opt,name=id,proto3" json:"id,omitempty"`       // UUID
	Name          string                 `protobuf:"bytes,3,opt,name=name,proto3" json:"name,omitempty"`   // display name; may be empty or ambiguous
	Group         *Group                 `protobuf:"bytes,4,opt,name=group,proto3" json:"group,omitempty"` // even if the storage does not keep it
	Snapshots     []*Snapshot            `protobuf:"bytes,5,rep,name=snapshots,proto3" json:"snapshots,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GroupSnapshotRequest) Reset() {
	*x = GroupSnapshotRequest{}
	mi := &file_driver_proto_msgTypes[11]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GroupSnapshotRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GroupSnapshotRequest) ProtoMessage() {}

func (x *GroupSnapshotRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[11]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GroupSnapshotRequest.ProtoReflect.Descriptor instead.
func (*GroupSnapshotRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{11}
}

func (x *GroupSnapshotRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *GroupSnapshotRequest) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *GroupSnapshotRequest) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *GroupSnapshotRequest) GetGroup() *Group {
	if x != nil {
		return x.Group
	}
	return nil
}

func (x *GroupSnapshotRequest) GetSnapshots() []*Snapshot {
	if x != nil {
		return x.Snapshots
	}
	return nil
}

type GroupSnapshotResponse struct {
	state         protoimpl.MessageState     `protogen:"open.v1"`
	Failure       *Failure                   `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"`                                                                           // absent: done
	Updates       map[string]*SnapshotUpdate `protobuf:"bytes,2,rep,name=updates,proto3" json:"updates,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"` // by the id of the snapshot; may omit empty ones
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GroupSnapshotResponse) Reset() {
	*x = GroupSnapshotResponse{}
	mi := &file_driver_proto_msgTypes[12]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GroupSnapshotResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GroupSnapshotResponse) ProtoMessage() {}

func (x *GroupSnapshotResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[12]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GroupSnapshotResponse.ProtoReflect.Descriptor instead.
func (*GroupSnapshotResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{12}
}

func (x *GroupSnapshotResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *GroupSnapshotResponse) GetUpdates() map[string]*SnapshotUpdate {
	if x != nil {
		return x.Updates
	}
	return nil
}

// InheritRequest has some of the imported records. The volumes are described as in a call for
// one, and are at the active site or at that of their group.
type InheritRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volumes       []*Volume              `protobuf:"bytes,2,rep,name=volumes,proto3" json:"volumes,omitempty"`
	Snapshots     []*Snapshot            `protobuf:"bytes,3,rep,name=snapshots,proto3" json:"snapshots,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *InheritRequest) Reset() {
	*x = InheritRequest{}
	mi := &file_driver_proto_msgTypes[13]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *InheritRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*InheritRequest) ProtoMessage() {}

func (x *InheritRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[13]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use InheritRequest.ProtoReflect.Descriptor instead.
func (*InheritRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{13}
}

func (x *InheritRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *InheritRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *InheritRequest) GetSnapshots() []*Snapshot {
	if x != nil {
		return x.Snapshots
	}
	return nil
}

type InheritResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Flaws         []*Flaw                `protobuf:"bytes,2,rep,name=flaws,proto3" json:"flaws,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *InheritResponse) Reset() {
	*x = InheritResponse{}
	mi := &file_driver_proto_msgTypes[14]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *InheritResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*InheritResponse) ProtoMessage() {}

func (x *InheritResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[14]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use InheritResponse.ProtoReflect.Descriptor instead.
func (*InheritResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{14}
}

func (x *InheritResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *InheritResponse) GetFlaws() []*Flaw {
	if x != nil {
		return x.Flaws
	}
	return nil
}

type PreviewRequest struct {
	state           protoimpl.MessageState `protogen:"open.v1"`
	Options         []byte                 `protobuf:"bytes,1,opt,name=options,proto3" json:"options,omitempty"`                                          // as in OpenRequest
	ActiveBackendId string                 `protobuf:"bytes,2,opt,name=active_backend_id,json=activeBackendId,proto3" json:"active_backend_id,omitempty"` // the site that Cinder uses
	Shared          bool                   `protobuf:"varint,3,opt,name=shared,proto3" json:"shared,omitempty"`                                           // several members would open the driver
	Volumes         []*Volume              `protobuf:"bytes,4,rep,name=volumes,proto3" json:"volumes,omitempty"`                                          // without details; may be empty
	Snapshots       []*Snapshot            `protobuf:"bytes,5,rep,name=snapshots,proto3" json:"snapshots,omitempty"`
	unknownFields   protoimpl.UnknownFields
	sizeCache       protoimpl.SizeCache
}

func (x *PreviewRequest) Reset() {
	*x = PreviewRequest{}
	mi := &file_driver_proto_msgTypes[15]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PreviewRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PreviewRequest) ProtoMessage() {}

func (x *PreviewRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[15]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PreviewRequest.ProtoReflect.Descriptor instead.
func (*PreviewRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{15}
}

func (x *PreviewRequest) GetOptions() []byte {
	if x != nil {
		return x.Options
	}
	return nil
}

func (x *PreviewRequest) GetActiveBackendId() string {
	if x != nil {
		return x.ActiveBackendId
	}
	return ""
}

func (x *PreviewRequest) GetShared() bool {
	if x != nil {
		return x.Shared
	}
	return false
}

func (x *PreviewRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *PreviewRequest) GetSnapshots() []*Snapshot {
	if x != nil {
		return x.Snapshots
	}
	return nil
}

// Flaw says that the storage does not confirm an imported record.
type Flaw struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Id      string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`           // of a volume or a snapshot of the request
	Problem string                 `protobuf:"bytes,2,opt,name=problem,proto3" json:"problem,omitempty"` // what is wrong and how to mend it, for people; the agent keeps 255 bytes
	// "missing" if its site has no usable data; "size" if they have another size; "not-following"
	// if a failover would leave it behind. "unchecked" says that the driver cannot check what the
	// problem names: it needs no id, and stops no import. Any other kind counts as "missing".
	Kind          string `protobuf:"bytes,3,opt,name=kind,proto3" json:"kind,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Flaw) Reset() {
	*x = Flaw{}
	mi := &file_driver_proto_msgTypes[16]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Flaw) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Flaw) ProtoMessage() {}

func (x *Flaw) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[16]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Flaw.ProtoReflect.Descriptor instead.
func (*Flaw) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{16}
}

func (x *Flaw) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *Flaw) GetProblem() string {
	if x != nil {
		return x.Problem
	}
	return ""
}

func (x *Flaw) GetKind() string {
	if x != nil {
		return x.Kind
	}
	return ""
}

type DrillRequest struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Call    *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Id      string                 `protobuf:"bytes,2,opt,name=id,proto3" json:"id,omitempty"`             // UUID of the drill
	Target  string                 `protobuf:"bytes,3,opt,name=target,proto3" json:"target,omitempty"`     // the site that gets the copies
	Volumes []*Volume              `protobuf:"bytes,4,rep,name=volumes,proto3" json:"volumes,omitempty"`   // some of the drill's volumes
	Within  int64                  `protobuf:"varint,5,opt,name=within,proto3" json:"within,omitempty"`    // nanoseconds for which the call may wait for replication
	Reserve float64                `protobuf:"fixed64,6,opt,name=reserve,proto3" json:"reserve,omitempty"` // share of the target's capacity that must stay free, from 0 to 1
	// By volume id, the recovery point whose data a copy must have in place of the replica's. Only a driver
	// with the capability points gets any. The target has confirmed them, so the call need not wait for replication.
	Points        map[string]string `protobuf:"bytes,7,rep,name=points,proto3" json:"points,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DrillRequest) Reset() {
	*x = DrillRequest{}
	mi := &file_driver_proto_msgTypes[17]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DrillRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DrillRequest) ProtoMessage() {}

func (x *DrillRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[17]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DrillRequest.ProtoReflect.Descriptor instead.
func (*DrillRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{17}
}

func (x *DrillRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *DrillRequest) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *DrillRequest) GetTarget() string {
	if x != nil {
		return x.Target
	}
	return ""
}

func (x *DrillRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *DrillRequest) GetWithin() int64 {
	if x != nil {
		return x.Within
	}
	return 0
}

func (x *DrillRequest) GetReserve() float64 {
	if x != nil {
		return x.Reserve
	}
	return 0
}

func (x *DrillRequest) GetPoints() map[string]string {
	if x != nil {
		return x.Points
	}
	return nil
}

type BeginDrillResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // of the whole call
	Copies        []*DrillCopy           `protobuf:"bytes,2,rep,name=copies,proto3" json:"copies,omitempty"`   // one for each volume, in their order
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *BeginDrillResponse) Reset() {
	*x = BeginDrillResponse{}
	mi := &file_driver_proto_msgTypes[18]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *BeginDrillResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*BeginDrillResponse) ProtoMessage() {}

func (x *BeginDrillResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[18]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use BeginDrillResponse.ProtoReflect.Descriptor instead.
func (*BeginDrillResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{18}
}

func (x *BeginDrillResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *BeginDrillResponse) GetCopies() []*DrillCopy {
	if x != nil {
		return x.Copies
	}
	return nil
}

// DrillCopy is what a drill has found out about one volume.
type DrillCopy struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Follows       bool                   `protobuf:"varint,1,opt,name=follows,proto3" json:"follows,omitempty"`   // a forced failover would promote the replica, whatever it holds
	Location      string                 `protobuf:"bytes,2,opt,name=location,proto3" json:"location,omitempty"`  // where the copy is, for the report: no secrets; empty without a copy
	Writable      bool                   `protobuf:"varint,3,opt,name=writable,proto3" json:"writable,omitempty"` // the copy has taken a write
	Equal         bool                   `protobuf:"varint,4,opt,name=equal,proto3" json:"equal,omitempty"`       // it has the volume's bytes, as far as they were compared
	Compared      int64                  `protobuf:"varint,5,opt,name=compared,proto3" json:"compared,omitempty"` // bytes
	Age           int64                  `protobuf:"varint,6,opt,name=age,proto3" json:"age,omitempty"`           // nanoseconds that the replica was behind, at most; negative if unknown
	Problem       string                 `protobuf:"bytes,7,opt,name=problem,proto3" json:"problem,omitempty"`    // what is wrong and how to mend it; the agent keeps 255 bytes
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DrillCopy) Reset() {
	*x = DrillCopy{}
	mi := &file_driver_proto_msgTypes[19]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DrillCopy) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DrillCopy) ProtoMessage() {}

func (x *DrillCopy) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[19]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DrillCopy.ProtoReflect.Descriptor instead.
func (*DrillCopy) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{19}
}

func (x *DrillCopy) GetFollows() bool {
	if x != nil {
		return x.Follows
	}
	return false
}

func (x *DrillCopy) GetLocation() string {
	if x != nil {
		return x.Location
	}
	return ""
}

func (x *DrillCopy) GetWritable() bool {
	if x != nil {
		return x.Writable
	}
	return false
}

func (x *DrillCopy) GetEqual() bool {
	if x != nil {
		return x.Equal
	}
	return false
}

func (x *DrillCopy) GetCompared() int64 {
	if x != nil {
		return x.Compared
	}
	return 0
}

func (x *DrillCopy) GetAge() int64 {
	if x != nil {
		return x.Age
	}
	return 0
}

func (x *DrillCopy) GetProblem() string {
	if x != nil {
		return x.Problem
	}
	return ""
}

type ConnectDrillResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"`
	Connections   [][]byte               `protobuf:"bytes,2,rep,name=connections,proto3" json:"connections,omitempty"` // one for each volume, in their order, as in ConnectionResponse
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ConnectDrillResponse) Reset() {
	*x = ConnectDrillResponse{}
	mi := &file_driver_proto_msgTypes[20]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ConnectDrillResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ConnectDrillResponse) ProtoMessage() {}

func (x *ConnectDrillResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[20]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ConnectDrillResponse.ProtoReflect.Descriptor instead.
func (*ConnectDrillResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{20}
}

func (x *ConnectDrillResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ConnectDrillResponse) GetConnections() [][]byte {
	if x != nil {
		return x.Connections
	}
	return nil
}

type DisksRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Instance      string                 `protobuf:"bytes,2,opt,name=instance,proto3" json:"instance,omitempty"`                                 // UUID; empty for ListDisks
	Names         []string               `protobuf:"bytes,3,rep,name=names,proto3" json:"names,omitempty"`                                       // one for FlattenDisk, and all of the instance for ReplicateDisks
	Label         string                 `protobuf:"bytes,4,opt,name=label,proto3" json:"label,omitempty"`                                       // for ReplicateDisks: a replica that has it also has all earlier writes
	Rollback      string                 `protobuf:"bytes,5,opt,name=rollback,proto3" json:"rollback,omitempty"`                                 // for ReplicateDisks: changes whenever Nova has rolled the root disk back
	TargetFollows bool                   `protobuf:"varint,6,opt,name=target_follows,json=targetFollows,proto3" json:"target_follows,omitempty"` // the other site needs no resync, so the driver may check and change it
	Points        []string               `protobuf:"bytes,7,rep,name=points,proto3" json:"points,omitempty"`                                     // for RetainDisk
	RetainAs      string                 `protobuf:"bytes,8,opt,name=retain_as,json=retainAs,proto3" json:"retain_as,omitempty"`                 // for RetainDisk: the instance under whose UUID to recover the disk; empty: do not
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DisksRequest) Reset() {
	*x = DisksRequest{}
	mi := &file_driver_proto_msgTypes[21]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DisksRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DisksRequest) ProtoMessage() {}

func (x *DisksRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[21]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DisksRequest.ProtoReflect.Descriptor instead.
func (*DisksRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{21}
}

func (x *DisksRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *DisksRequest) GetInstance() string {
	if x != nil {
		return x.Instance
	}
	return ""
}

func (x *DisksRequest) GetNames() []string {
	if x != nil {
		return x.Names
	}
	return nil
}

func (x *DisksRequest) GetLabel() string {
	if x != nil {
		return x.Label
	}
	return ""
}

func (x *DisksRequest) GetRollback() string {
	if x != nil {
		return x.Rollback
	}
	return ""
}

func (x *DisksRequest) GetTargetFollows() bool {
	if x != nil {
		return x.TargetFollows
	}
	return false
}

func (x *DisksRequest) GetPoints() []string {
	if x != nil {
		return x.Points
	}
	return nil
}

func (x *DisksRequest) GetRetainAs() string {
	if x != nil {
		return x.RetainAs
	}
	return ""
}

type DisksResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"`
	Disks         []*Disk                `protobuf:"bytes,2,rep,name=disks,proto3" json:"disks,omitempty"`
	Problem       string                 `protobuf:"bytes,3,opt,name=problem,proto3" json:"problem,omitempty"`          // why no further disk should be replicated, with the remedy
	Recoverable   bool                   `protobuf:"varint,4,opt,name=recoverable,proto3" json:"recoverable,omitempty"` // a disk that Nova deletes can be restored
	Arrived       bool                   `protobuf:"varint,5,opt,name=arrived,proto3" json:"arrived,omitempty"`         // the replicas have what the call has changed
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DisksResponse) Reset() {
	*x = DisksResponse{}
	mi := &file_driver_proto_msgTypes[22]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DisksResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DisksResponse) ProtoMessage() {}

func (x *DisksResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[22]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DisksResponse.ProtoReflect.Descriptor instead.
func (*DisksResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{22}
}

func (x *DisksResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *DisksResponse) GetDisks() []*Disk {
	if x != nil {
		return x.Disks
	}
	return nil
}

func (x *DisksResponse) GetProblem() string {
	if x != nil {
		return x.Problem
	}
	return ""
}

func (x *DisksResponse) GetRecoverable() bool {
	if x != nil {
		return x.Recoverable
	}
	return false
}

func (x *DisksResponse) GetArrived() bool {
	if x != nil {
		return x.Arrived
	}
	return false
}

// Disk is a disk of an instance.
type Disk struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"` // a UUID that depends only on the name
	Name          string                 `protobuf:"bytes,2,opt,name=name,proto3" json:"name,omitempty"`
	Instance      string                 `protobuf:"bytes,3,opt,name=instance,proto3" json:"instance,omitempty"`
	Replicated    bool                   `protobuf:"varint,4,opt,name=replicated,proto3" json:"replicated,omitempty"`
	Writable      bool                   `protobuf:"varint,5,opt,name=writable,proto3" json:"writable,omitempty"`
	Label         string                 `protobuf:"bytes,6,opt,name=label,proto3" json:"label,omitempty"`
	Size          int64                  `protobuf:"varint,7,opt,name=size,proto3" json:"size,omitempty"`                                  // bytes
	UsedBytes     int64                  `protobuf:"varint,8,opt,name=used_bytes,json=usedBytes,proto3" json:"used_bytes,omitempty"`       // only if it is not replicated: what its replica would take
	SharedBytes   int64                  `protobuf:"varint,9,opt,name=shared_bytes,json=sharedBytes,proto3" json:"shared_bytes,omitempty"` // what FlattenDisk must copy; at least 1 if that call is needed
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Disk) Reset() {
	*x = Disk{}
	mi := &file_driver_proto_msgTypes[23]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Disk) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Disk) ProtoMessage() {}

func (x *Disk) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[23]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Disk.ProtoReflect.Descriptor instead.
func (*Disk) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{23}
}

func (x *Disk) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *Disk) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *Disk) GetInstance() string {
	if x != nil {
		return x.Instance
	}
	return ""
}

func (x *Disk) GetReplicated() bool {
	if x != nil {
		return x.Replicated
	}
	return false
}

func (x *Disk) GetWritable() bool {
	if x != nil {
		return x.Writable
	}
	return false
}

func (x *Disk) GetLabel() string {
	if x != nil {
		return x.Label
	}
	return ""
}

func (x *Disk) GetSize() int64 {
	if x != nil {
		return x.Size
	}
	return 0
}

func (x *Disk) GetUsedBytes() int64 {
	if x != nil {
		return x.UsedBytes
	}
	return 0
}

func (x *Disk) GetSharedBytes() int64 {
	if x != nil {
		return x.SharedBytes
	}
	return 0
}

type VerifyRequest struct {
	state     protoimpl.MessageState `protogen:"open.v1"`
	Call      *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume    *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`       // its site has the source
	Target    string                 `protobuf:"bytes,3,opt,name=target,proto3" json:"target,omitempty"`       // the site that has the replica
	Snapshots []*Snapshot            `protobuf:"bytes,4,rep,name=snapshots,proto3" json:"snapshots,omitempty"` // the volume's snapshots that the agent knows
	// Compare every allocated byte. Otherwise the driver compares only what has changed since it last
	// found the replica equal. The driver remembers that point itself.
	Full     bool  `protobuf:"varint,5,opt,name=full,proto3" json:"full,omitempty"`
	Offset   int64 `protobuf:"varint,6,opt,name=offset,proto3" json:"offset,omitempty"`                     // where this call continues the pass: the last VerifyResponse.next, or 0 to begin
	MaxBytes int64 `protobuf:"varint,7,opt,name=max_bytes,json=maxBytes,proto3" json:"max_bytes,omitempty"` // the call returns after about this much work
	// The driver may overwrite the parts of the replica that differ. The replica must stay usable for
	// a forced failover at all times.
	Repair bool `protobuf:"varint,8,opt,name=repair,proto3" json:"repair,omitempty"`
	// An operator says that the volume has the right data. The driver then also repairs a former primary
	// that it would otherwise keep, because that may be the intact copy.
	TrustVolume bool `protobuf:"varint,9,opt,name=trust_volume,json=trustVolume,proto3" json:"trust_volume,omitempty"`
	// One of the frequent passes over the changes, whose cost should follow the changes. The driver may rely on
	// the storage's own record of writes, and may leave the snapshots out.
	Quick bool `protobuf:"varint,10,opt,name=quick,proto3" json:"quick,omitempty"`
	// Unix nanoseconds, or 0. Set in a quick pass while the first full pass is outstanding: the driver may leave
	// data to that pass if they were written before this time, and were never compared.
	SkipBefore    int64 `protobuf:"varint,11,opt,name=skip_before,json=skipBefore,proto3" json:"skip_before,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *VerifyRequest) Reset() {
	*x = VerifyRequest{}
	mi := &file_driver_proto_msgTypes[24]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *VerifyRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*VerifyRequest) ProtoMessage() {}

func (x *VerifyRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[24]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use VerifyRequest.ProtoReflect.Descriptor instead.
func (*VerifyRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{24}
}

func (x *VerifyRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *VerifyRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *VerifyRequest) GetTarget() string {
	if x != nil {
		return x.Target
	}
	return ""
}

func (x *VerifyRequest) GetSnapshots() []*Snapshot {
	if x != nil {
		return x.Snapshots
	}
	return nil
}

func (x *VerifyRequest) GetFull() bool {
	if x != nil {
		return x.Full
	}
	return false
}

func (x *VerifyRequest) GetOffset() int64 {
	if x != nil {
		return x.Offset
	}
	return 0
}

func (x *VerifyRequest) GetMaxBytes() int64 {
	if x != nil {
		return x.MaxBytes
	}
	return 0
}

func (x *VerifyRequest) GetRepair() bool {
	if x != nil {
		return x.Repair
	}
	return false
}

func (x *VerifyRequest) GetTrustVolume() bool {
	if x != nil {
		return x.TrustVolume
	}
	return false
}

func (x *VerifyRequest) GetQuick() bool {
	if x != nil {
		return x.Quick
	}
	return false
}

func (x *VerifyRequest) GetSkipBefore() int64 {
	if x != nil {
		return x.SkipBefore
	}
	return 0
}

type VerifyResponse struct {
	state               protoimpl.MessageState `protogen:"open.v1"`
	Failure             *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"`                                                     // absent: compared
	Next                int64                  `protobuf:"varint,2,opt,name=next,proto3" json:"next,omitempty"`                                                          // the offset of the next call; only the driver interprets it
	Done                bool                   `protobuf:"varint,3,opt,name=done,proto3" json:"done,omitempty"`                                                          // the pass has ended
	Work                int64                  `protobuf:"varint,4,opt,name=work,proto3" json:"work,omitempty"`                                                          // bytes read at each site, plus a charge for metadata requests; counts against the rate
	Allocated           int64                  `protobuf:"varint,5,opt,name=allocated,proto3" json:"allocated,omitempty"`                                                // allocated bytes of the volume
	Repaired            int64                  `protobuf:"varint,6,opt,name=repaired,proto3" json:"repaired,omitempty"`                                                  // bytes of the replica that differed, and that this call has repaired
	Problem             string                 `protobuf:"bytes,7,opt,name=problem,proto3" json:"problem,omitempty"`                                                     // set if the replica still differs: what is wrong and how to fix it; the agent keeps 255 bytes
	Incomplete          bool                   `protobuf:"varint,8,opt,name=incomplete,proto3" json:"incomplete,omitempty"`                                              // some of the range could not be compared now, so the pass does not count as a verification
	ChangedSnapshots    []string               `protobuf:"bytes,9,rep,name=changed_snapshots,json=changedSnapshots,proto3" json:"changed_snapshots,omitempty"`           // ids of snapshots whose replicas have other bytes, and cannot be repaired; each full pass names them again
	AtRisk              bool                   `protobuf:"varint,10,opt,name=at_risk,json=atRisk,proto3" json:"at_risk,omitempty"`                                       // replication can damage changed data: the agent compares changes first, and more often
	UncomparedSnapshots []string               `protobuf:"bytes,11,rep,name=uncompared_snapshots,json=uncomparedSnapshots,proto3" json:"uncompared_snapshots,omitempty"` // ids of requested snapshots that the pass ends without; unless it is quick, all others are equal or changed
	unknownFields       protoimpl.UnknownFields
	sizeCache           protoimpl.SizeCache
}

func (x *VerifyResponse) Reset() {
	*x = VerifyResponse{}
	mi := &file_driver_proto_msgTypes[25]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *VerifyResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*VerifyResponse) ProtoMessage() {}

func (x *VerifyResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[25]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use VerifyResponse.ProtoReflect.Descriptor instead.
func (*VerifyResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{25}
}

func (x *VerifyResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *VerifyResponse) GetNext() int64 {
	if x != nil {
		return x.Next
	}
	return 0
}

func (x *VerifyResponse) GetDone() bool {
	if x != nil {
		return x.Done
	}
	return false
}

func (x *VerifyResponse) GetWork() int64 {
	if x != nil {
		return x.Work
	}
	return 0
}

func (x *VerifyResponse) GetAllocated() int64 {
	if x != nil {
		return x.Allocated
	}
	return 0
}

func (x *VerifyResponse) GetRepaired() int64 {
	if x != nil {
		return x.Repaired
	}
	return 0
}

func (x *VerifyResponse) GetProblem() string {
	if x != nil {
		return x.Problem
	}
	return ""
}

func (x *VerifyResponse) GetIncomplete() bool {
	if x != nil {
		return x.Incomplete
	}
	return false
}

func (x *VerifyResponse) GetChangedSnapshots() []string {
	if x != nil {
		return x.ChangedSnapshots
	}
	return nil
}

func (x *VerifyResponse) GetAtRisk() bool {
	if x != nil {
		return x.AtRisk
	}
	return false
}

func (x *VerifyResponse) GetUncomparedSnapshots() []string {
	if x != nil {
		return x.UncomparedSnapshots
	}
	return nil
}

// PointRequest names a recovery point of some volumes. The executor of a forced failover calls InspectPoint
// and ReturnToPoint right after Failover, with the same token. The driver has not been told the new site
// then, so each call must use the site of its request.
type PointRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Id            string                 `protobuf:"bytes,2,opt,name=id,proto3" json:"id,omitempty"`                       // at most 64 lower-case letters, digits and hyphens
	Site          string                 `protobuf:"bytes,3,opt,name=site,proto3" json:"site,omitempty"`                   // where the volumes are open for writes
	Volumes       []*Volume              `protobuf:"bytes,4,rep,name=volumes,proto3" json:"volumes,omitempty"`             // all are replicated; they may be Nova's disks
	Target        string                 `protobuf:"bytes,5,opt,name=target,proto3" json:"target,omitempty"`               // for CheckPoint: the site that has the replicas
	KeepAs        string                 `protobuf:"bytes,6,opt,name=keep_as,json=keepAs,proto3" json:"keep_as,omitempty"` // for ReturnToPoint: an id that begins with "kept-"
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PointRequest) Reset() {
	*x = PointRequest{}
	mi := &file_driver_proto_msgTypes[26]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PointRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PointRequest) ProtoMessage() {}

func (x *PointRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[26]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PointRequest.ProtoReflect.Descriptor instead.
func (*PointRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{26}
}

func (x *PointRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *PointRequest) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *PointRequest) GetSite() string {
	if x != nil {
		return x.Site
	}
	return ""
}

func (x *PointRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *PointRequest) GetTarget() string {
	if x != nil {
		return x.Target
	}
	return ""
}

func (x *PointRequest) GetKeepAs() string {
	if x != nil {
		return x.KeepAs
	}
	return ""
}

type CheckPointResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: checked
	Usable        bool                   `protobuf:"varint,2,opt,name=usable,proto3" json:"usable,omitempty"`  // a forced failover could return all volumes to the point, whenever it happens
	Problem       string                 `protobuf:"bytes,3,opt,name=problem,proto3" json:"problem,omitempty"` // set if the point will never be usable, for example because a replica's snapshot differs
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *CheckPointResponse) Reset() {
	*x = CheckPointResponse{}
	mi := &file_driver_proto_msgTypes[27]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *CheckPointResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*CheckPointResponse) ProtoMessage() {}

func (x *CheckPointResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[27]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use CheckPointResponse.ProtoReflect.Descriptor instead.
func (*CheckPointResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{27}
}

func (x *CheckPointResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *CheckPointResponse) GetUsable() bool {
	if x != nil {
		return x.Usable
	}
	return false
}

func (x *CheckPointResponse) GetProblem() string {
	if x != nil {
		return x.Problem
	}
	return ""
}

type InspectPointResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Volumes       []*PointVolume         `protobuf:"bytes,2,rep,name=volumes,proto3" json:"volumes,omitempty"` // one for each volume, in their order
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *InspectPointResponse) Reset() {
	*x = InspectPointResponse{}
	mi := &file_driver_proto_msgTypes[28]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *InspectPointResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*InspectPointResponse) ProtoMessage() {}

func (x *InspectPointResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[28]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use InspectPointResponse.ProtoReflect.Descriptor instead.
func (*InspectPointResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{28}
}

func (x *InspectPointResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *InspectPointResponse) GetVolumes() []*PointVolume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

// PointVolume says how one volume relates to a point.
type PointVolume struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Missing bool                   `protobuf:"varint,1,opt,name=missing,proto3" json:"missing,omitempty"` // the volume lacks the point
	// False only if the volume certainly has the point's data. It is also true after a write that
	// the storage has acknowledged, but not yet applied.
	Changed bool `protobuf:"varint,2,opt,name=changed,proto3" json:"changed,omitempty"`
	// The volume's writer has gone without closing it, as when a guest has crashed. Nothing writes to the
	// volume, and it can get no point until a client opens it again. Only a driver that cannot take a point of
	// such a volume sets it, together with changed.
	Abandoned     bool `protobuf:"varint,3,opt,name=abandoned,proto3" json:"abandoned,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PointVolume) Reset() {
	*x = PointVolume{}
	mi := &file_driver_proto_msgTypes[29]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PointVolume) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PointVolume) ProtoMessage() {}

func (x *PointVolume) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[29]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PointVolume.ProtoReflect.Descriptor instead.
func (*PointVolume) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{29}
}

func (x *PointVolume) GetMissing() bool {
	if x != nil {
		return x.Missing
	}
	return false
}

func (x *PointVolume) GetChanged() bool {
	if x != nil {
		return x.Changed
	}
	return false
}

func (x *PointVolume) GetAbandoned() bool {
	if x != nil {
		return x.Abandoned
	}
	return false
}

type EstimateReturnResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Demands       []*ReturnDemand        `protobuf:"bytes,2,rep,name=demands,proto3" json:"demands,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *EstimateReturnResponse) Reset() {
	*x = EstimateReturnResponse{}
	mi := &file_driver_proto_msgTypes[30]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *EstimateReturnResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*EstimateReturnResponse) ProtoMessage() {}

func (x *EstimateReturnResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[30]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use EstimateReturnResponse.ProtoReflect.Descriptor instead.
func (*EstimateReturnResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{30}
}

func (x *EstimateReturnResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *EstimateReturnResponse) GetDemands() []*ReturnDemand {
	if x != nil {
		return x.Demands
	}
	return nil
}

// ReturnDemand is what a return to a point takes from one limit of a site's capacity.
type ReturnDemand struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Limit         string                 `protobuf:"bytes,1,opt,name=limit,proto3" json:"limit,omitempty"`      // such as "the quota of pool volumes"; the agent adds up the demands with the same name
	Objects       bool                   `protobuf:"varint,2,opt,name=objects,proto3" json:"objects,omitempty"` // the amounts count objects, and not bytes
	Needed        uint64                 `protobuf:"varint,3,opt,name=needed,proto3" json:"needed,omitempty"`
	Free          uint64                 `protobuf:"varint,4,opt,name=free,proto3" json:"free,omitempty"`
	Total         uint64                 `protobuf:"varint,5,opt,name=total,proto3" json:"total,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ReturnDemand) Reset() {
	*x = ReturnDemand{}
	mi := &file_driver_proto_msgTypes[31]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ReturnDemand) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ReturnDemand) ProtoMessage() {}

func (x *ReturnDemand) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[31]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ReturnDemand.ProtoReflect.Descriptor instead.
func (*ReturnDemand) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{31}
}

func (x *ReturnDemand) GetLimit() string {
	if x != nil {
		return x.Limit
	}
	return ""
}

func (x *ReturnDemand) GetObjects() bool {
	if x != nil {
		return x.Objects
	}
	return false
}

func (x *ReturnDemand) GetNeeded() uint64 {
	if x != nil {
		return x.Needed
	}
	return 0
}

func (x *ReturnDemand) GetFree() uint64 {
	if x != nil {
		return x.Free
	}
	return 0
}

func (x *ReturnDemand) GetTotal() uint64 {
	if x != nil {
		return x.Total
	}
	return 0
}

type PruneRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Site          string                 `protobuf:"bytes,2,opt,name=site,proto3" json:"site,omitempty"` // where the volumes are open for writes
	Volumes       []*PrunedVolume        `protobuf:"bytes,3,rep,name=volumes,proto3" json:"volumes,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PruneRequest) Reset() {
	*x = PruneRequest{}
	mi := &file_driver_proto_msgTypes[32]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PruneRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PruneRequest) ProtoMessage() {}

func (x *PruneRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[32]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PruneRequest.ProtoReflect.Descriptor instead.
func (*PruneRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{32}
}

func (x *PruneRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *PruneRequest) GetSite() string {
	if x != nil {
		return x.Site
	}
	return ""
}

func (x *PruneRequest) GetVolumes() []*PrunedVolume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

// PrunedVolume says which points of a volume stay. A point whose id begins with "kept-" is removed only if
// discard names it, because the agent's state may be older than the storage. Any other stays only if keep names it.
type PrunedVolume struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Volume        *Volume                `protobuf:"bytes,1,opt,name=volume,proto3" json:"volume,omitempty"`
	Keep          []string               `protobuf:"bytes,2,rep,name=keep,proto3" json:"keep,omitempty"`
	Discard       []string               `protobuf:"bytes,3,rep,name=discard,proto3" json:"discard,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PrunedVolume) Reset() {
	*x = PrunedVolume{}
	mi := &file_driver_proto_msgTypes[33]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PrunedVolume) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PrunedVolume) ProtoMessage() {}

func (x *PrunedVolume) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[33]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PrunedVolume.ProtoReflect.Descriptor instead.
func (*PrunedVolume) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{33}
}

func (x *PrunedVolume) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *PrunedVolume) GetKeep() []string {
	if x != nil {
		return x.Keep
	}
	return nil
}

func (x *PrunedVolume) GetDiscard() []string {
	if x != nil {
		return x.Discard
	}
	return nil
}

type CopyPointRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"` // the new one
	Source        *Volume                `protobuf:"bytes,3,opt,name=source,proto3" json:"source,omitempty"` // at the same site; it may be a disk of Nova
	Point         string                 `protobuf:"bytes,4,opt,name=point,proto3" json:"point,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *CopyPointRequest) Reset() {
	*x = CopyPointRequest{}
	mi := &file_driver_proto_msgTypes[34]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *CopyPointRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*CopyPointRequest) ProtoMessage() {}

func (x *CopyPointRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[34]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use CopyPointRequest.ProtoReflect.Descriptor instead.
func (*CopyPointRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{34}
}

func (x *CopyPointRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *CopyPointRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *CopyPointRequest) GetSource() *Volume {
	if x != nil {
		return x.Source
	}
	return nil
}

func (x *CopyPointRequest) GetPoint() string {
	if x != nil {
		return x.Point
	}
	return ""
}

type TransferRequest struct {
	state           protoimpl.MessageState `protogen:"open.v1"`
	Call            *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume          *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"` // always with details
	FormerProjectId string                 `protobuf:"bytes,3,opt,name=former_project_id,json=formerProjectId,proto3" json:"former_project_id,omitempty"`
	FormerUserId    string                 `protobuf:"bytes,4,opt,name=former_user_id,json=formerUserId,proto3" json:"former_user_id,omitempty"`
	unknownFields   protoimpl.UnknownFields
	sizeCache       protoimpl.SizeCache
}

func (x *TransferRequest) Reset() {
	*x = TransferRequest{}
	mi := &file_driver_proto_msgTypes[35]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *TransferRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*TransferRequest) ProtoMessage() {}

func (x *TransferRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[35]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use TransferRequest.ProtoReflect.Descriptor instead.
func (*TransferRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{35}
}

func (x *TransferRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *TransferRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *TransferRequest) GetFormerProjectId() string {
	if x != nil {
		return x.FormerProjectId
	}
	return ""
}

func (x *TransferRequest) GetFormerUserId() string {
	if x != nil {
		return x.FormerUserId
	}
	return ""
}

type Owner struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	ProjectId     string                 `protobuf:"bytes,1,opt,name=project_id,json=projectId,proto3" json:"project_id,omitempty"`
	UserId        string                 `protobuf:"bytes,2,opt,name=user_id,json=userId,proto3" json:"user_id,omitempty"`
	Since         int64                  `protobuf:"varint,3,opt,name=since,proto3" json:"since,omitempty"` // greater than 0, and grows with each transfer
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Owner) Reset() {
	*x = Owner{}
	mi := &file_driver_proto_msgTypes[36]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Owner) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Owner) ProtoMessage() {}

func (x *Owner) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[36]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Owner.ProtoReflect.Descriptor instead.
func (*Owner) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{36}
}

func (x *Owner) GetProjectId() string {
	if x != nil {
		return x.ProjectId
	}
	return ""
}

func (x *Owner) GetUserId() string {
	if x != nil {
		return x.UserId
	}
	return ""
}

func (x *Owner) GetSince() int64 {
	if x != nil {
		return x.Since
	}
	return 0
}

type OwnerRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`
	Owner         *Owner                 `protobuf:"bytes,3,opt,name=owner,proto3" json:"owner,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *OwnerRequest) Reset() {
	*x = OwnerRequest{}
	mi := &file_driver_proto_msgTypes[37]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *OwnerRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*OwnerRequest) ProtoMessage() {}

func (x *OwnerRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[37]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use OwnerRequest.ProtoReflect.Descriptor instead.
func (*OwnerRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{37}
}

func (x *OwnerRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *OwnerRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *OwnerRequest) GetOwner() *Owner {
	if x != nil {
		return x.Owner
	}
	return nil
}

// Stray is a replicated volume that the storage has open elsewhere than the driver was told, or
// nowhere. The agent ignores one that it does not know, or that a failover has left behind.
type Stray struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	StorageId     string                 `protobuf:"bytes,1,opt,name=storage_id,json=storageId,proto3" json:"storage_id,omitempty"` // the volume's name_id, or else its id
	OpenAt        string                 `protobuf:"bytes,2,opt,name=open_at,json=openAt,proto3" json:"open_at,omitempty"`          // the other site that accepts writes to it; empty if none that answers does
	Twice         bool                   `protobuf:"varint,3,opt,name=twice,proto3" json:"twice,omitempty"`                         // its own site accepts writes, too
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Stray) Reset() {
	*x = Stray{}
	mi := &file_driver_proto_msgTypes[38]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Stray) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Stray) ProtoMessage() {}

func (x *Stray) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[38]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Stray.ProtoReflect.Descriptor instead.
func (*Stray) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{38}
}

func (x *Stray) GetStorageId() string {
	if x != nil {
		return x.StorageId
	}
	return ""
}

func (x *Stray) GetOpenAt() string {
	if x != nil {
		return x.OpenAt
	}
	return ""
}

func (x *Stray) GetTwice() bool {
	if x != nil {
		return x.Twice
	}
	return false
}

// LostWritesRequest asks for a page, like ManageableVolumesRequest.
type LostWritesRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	BackendId     string                 `protobuf:"bytes,2,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"` // may be the active site, which a group has left
	After         string                 `protobuf:"bytes,3,opt,name=after,proto3" json:"after,omitempty"`
	Limit         int64                  `protobuf:"varint,4,opt,name=limit,proto3" json:"limit,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *LostWritesRequest) Reset() {
	*x = LostWritesRequest{}
	mi := &file_driver_proto_msgTypes[39]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *LostWritesRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*LostWritesRequest) ProtoMessage() {}

func (x *LostWritesRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[39]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use LostWritesRequest.ProtoReflect.Descriptor instead.
func (*LostWritesRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{39}
}

func (x *LostWritesRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *LostWritesRequest) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *LostWritesRequest) GetAfter() string {
	if x != nil {
		return x.After
	}
	return ""
}

func (x *LostWritesRequest) GetLimit() int64 {
	if x != nil {
		return x.Limit
	}
	return 0
}

type LostWritesResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Copies        []*LostCopy            `protobuf:"bytes,2,rep,name=copies,proto3" json:"copies,omitempty"`   // ordered by reference; empty at the end of the list
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *LostWritesResponse) Reset() {
	*x = LostWritesResponse{}
	mi := &file_driver_proto_msgTypes[40]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *LostWritesResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*LostWritesResponse) ProtoMessage() {}

func (x *LostWritesResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[40]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use LostWritesResponse.ProtoReflect.Descriptor instead.
func (*LostWritesResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{40}
}

func (x *LostWritesResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *LostWritesResponse) GetCopies() []*LostCopy {
	if x != nil {
		return x.Copies
	}
	return nil
}

// LostCopy is a copy of a volume or a snapshot with data that only its site has.
type LostCopy struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Reference     string                 `protobuf:"bytes,1,opt,name=reference,proto3" json:"reference,omitempty"`                   // the driver's name for it: unique at the site, of at most 255 bytes
	StorageId     string                 `protobuf:"bytes,2,opt,name=storage_id,json=storageId,proto3" json:"storage_id,omitempty"`  // as in Stray, or the id of the snapshot
	SizeGib       int64                  `protobuf:"varint,3,opt,name=size_gib,json=sizeGib,proto3" json:"size_gib,omitempty"`       // 1 or more
	WrittenAt     int64                  `protobuf:"varint,4,opt,name=written_at,json=writtenAt,proto3" json:"written_at,omitempty"` // of its last write, roughly: nanoseconds since 1970, UTC; 0 if unknown
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *LostCopy) Reset() {
	*x = LostCopy{}
	mi := &file_driver_proto_msgTypes[41]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *LostCopy) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*LostCopy) ProtoMessage() {}

func (x *LostCopy) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[41]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use LostCopy.ProtoReflect.Descriptor instead.
func (*LostCopy) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{41}
}

func (x *LostCopy) GetReference() string {
	if x != nil {
		return x.Reference
	}
	return ""
}

func (x *LostCopy) GetStorageId() string {
	if x != nil {
		return x.StorageId
	}
	return ""
}

func (x *LostCopy) GetSizeGib() int64 {
	if x != nil {
		return x.SizeGib
	}
	return 0
}

func (x *LostCopy) GetWrittenAt() int64 {
	if x != nil {
		return x.WrittenAt
	}
	return 0
}

type RescueRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`                        // the new one; not smaller than the copy
	BackendId     string                 `protobuf:"bytes,3,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"` // the site of the copy
	Reference     string                 `protobuf:"bytes,4,opt,name=reference,proto3" json:"reference,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *RescueRequest) Reset() {
	*x = RescueRequest{}
	mi := &file_driver_proto_msgTypes[42]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *RescueRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*RescueRequest) ProtoMessage() {}

func (x *RescueRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[42]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use RescueRequest.ProtoReflect.Descriptor instead.
func (*RescueRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{42}
}

func (x *RescueRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *RescueRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *RescueRequest) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *RescueRequest) GetReference() string {
	if x != nil {
		return x.Reference
	}
	return ""
}

type NextSaveRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	Id    uint64                 `protobuf:"varint,1,opt,name=id,proto3" json:"id,omitempty"` // of the save whose result this is; 0 at first
	// Absent: committed. UNSUPPORTED until log format 4 is finalized; FENCED after a switch.
	Failure       *Failure  `protobuf:"bytes,2,opt,name=failure,proto3" json:"failure,omitempty"`
	Snapshot      *Snapshot `protobuf:"bytes,3,opt,name=snapshot,proto3" json:"snapshot,omitempty"`      // as it is now, if the save names one; a save without changes costs no commit
	Assistable    bool      `protobuf:"varint,4,opt,name=assistable,proto3" json:"assistable,omitempty"` // it is being created or deleted on its own, so await_assist has an effect
	Assist        string    `protobuf:"bytes,5,opt,name=assist,proto3" json:"assist,omitempty"`          // how far Nova is with that: empty, "awaited", "done" or "failed"
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *NextSaveRequest) Reset() {
	*x = NextSaveRequest{}
	mi := &file_driver_proto_msgTypes[43]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *NextSaveRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*NextSaveRequest) ProtoMessage() {}

func (x *NextSaveRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[43]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use NextSaveRequest.ProtoReflect.Descriptor instead.
func (*NextSaveRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{43}
}

func (x *NextSaveRequest) GetId() uint64 {
	if x != nil {
		return x.Id
	}
	return 0
}

func (x *NextSaveRequest) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *NextSaveRequest) GetSnapshot() *Snapshot {
	if x != nil {
		return x.Snapshot
	}
	return nil
}

func (x *NextSaveRequest) GetAssistable() bool {
	if x != nil {
		return x.Assistable
	}
	return false
}

func (x *NextSaveRequest) GetAssist() string {
	if x != nil {
		return x.Assist
	}
	return ""
}

// Save names one record of the driver's backend. Absent fields stay as they are.
type Save struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            uint64                 `protobuf:"varint,1,opt,name=id,proto3" json:"id,omitempty"`      // 1 or more, and never used again; 0 if the driver is closing
	Token         *Token                 `protobuf:"bytes,2,opt,name=token,proto3" json:"token,omitempty"` // of the call in which the driver saves
	VolumeId      string                 `protobuf:"bytes,3,opt,name=volume_id,json=volumeId,proto3" json:"volume_id,omitempty"`
	SnapshotId    string                 `protobuf:"bytes,4,opt,name=snapshot_id,json=snapshotId,proto3" json:"snapshot_id,omitempty"`
	GroupId       string                 `protobuf:"bytes,5,opt,name=group_id,json=groupId,proto3" json:"group_id,omitempty"`
	AttachmentId  string                 `protobuf:"bytes,6,opt,name=attachment_id,json=attachmentId,proto3" json:"attachment_id,omitempty"`
	Name          *string                `protobuf:"bytes,7,opt,name=name,proto3,oneof" json:"name,omitempty"` // not of an attachment, like the next one; at most 255 characters
	Description   *string                `protobuf:"bytes,8,opt,name=description,proto3,oneof" json:"description,omitempty"`
	Update        *VolumeUpdate          `protobuf:"bytes,9,opt,name=update,proto3" json:"update,omitempty"`                                     // of a volume, or the first two fields of a snapshot
	Metadata      *PairChanges           `protobuf:"bytes,10,opt,name=metadata,proto3" json:"metadata,omitempty"`                                // of a volume or a snapshot
	AdminMetadata *PairChanges           `protobuf:"bytes,11,opt,name=admin_metadata,json=adminMetadata,proto3" json:"admin_metadata,omitempty"` // of a volume, like the next one
	Bootable      *bool                  `protobuf:"varint,12,opt,name=bootable,proto3,oneof" json:"bootable,omitempty"`
	Info          []byte                 `protobuf:"bytes,13,opt,name=info,proto3" json:"info,omitempty"` // as in Attachment, like the next two
	Connector     []byte                 `protobuf:"bytes,14,opt,name=connector,proto3" json:"connector,omitempty"`
	Mountpoint    *string                `protobuf:"bytes,15,opt,name=mountpoint,proto3,oneof" json:"mountpoint,omitempty"`
	// The driver is about to ask Nova for an assisted snapshot. From now on, the agent takes
	// os-update_snapshot_status for this snapshot as Nova's report.
	AwaitAssist   bool `protobuf:"varint,16,opt,name=await_assist,json=awaitAssist,proto3" json:"await_assist,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Save) Reset() {
	*x = Save{}
	mi := &file_driver_proto_msgTypes[44]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Save) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Save) ProtoMessage() {}

func (x *Save) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[44]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Save.ProtoReflect.Descriptor instead.
func (*Save) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{44}
}

func (x *Save) GetId() uint64 {
	if x != nil {
		return x.Id
	}
	return 0
}

func (x *Save) GetToken() *Token {
	if x != nil {
		return x.Token
	}
	return nil
}

func (x *Save) GetVolumeId() string {
	if x != nil {
		return x.VolumeId
	}
	return ""
}

func (x *Save) GetSnapshotId() string {
	if x != nil {
		return x.SnapshotId
	}
	return ""
}

func (x *Save) GetGroupId() string {
	if x != nil {
		return x.GroupId
	}
	return ""
}

func (x *Save) GetAttachmentId() string {
	if x != nil {
		return x.AttachmentId
	}
	return ""
}

func (x *Save) GetName() string {
	if x != nil && x.Name != nil {
		return *x.Name
	}
	return ""
}

func (x *Save) GetDescription() string {
	if x != nil && x.Description != nil {
		return *x.Description
	}
	return ""
}

func (x *Save) GetUpdate() *VolumeUpdate {
	if x != nil {
		return x.Update
	}
	return nil
}

func (x *Save) GetMetadata() *PairChanges {
	if x != nil {
		return x.Metadata
	}
	return nil
}

func (x *Save) GetAdminMetadata() *PairChanges {
	if x != nil {
		return x.AdminMetadata
	}
	return nil
}

func (x *Save) GetBootable() bool {
	if x != nil && x.Bootable != nil {
		return *x.Bootable
	}
	return false
}

func (x *Save) GetInfo() []byte {
	if x != nil {
		return x.Info
	}
	return nil
}

func (x *Save) GetConnector() []byte {
	if x != nil {
		return x.Connector
	}
	return nil
}

func (x *Save) GetMountpoint() string {
	if x != nil && x.Mountpoint != nil {
		return *x.Mountpoint
	}
	return ""
}

func (x *Save) GetAwaitAssist() bool {
	if x != nil {
		return x.AwaitAssist
	}
	return false
}

// PairChanges change some keys of metadata, which have at most 128 keys. Keys and values have at
// most 255 characters.
type PairChanges struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Set           map[string]string      `protobuf:"bytes,1,rep,name=set,proto3" json:"set,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"`
	Drop          []string               `protobuf:"bytes,2,rep,name=drop,proto3" json:"drop,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *PairChanges) Reset() {
	*x = PairChanges{}
	mi := &file_driver_proto_msgTypes[45]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *PairChanges) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*PairChanges) ProtoMessage() {}

func (x *PairChanges) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[45]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use PairChanges.ProtoReflect.Descriptor instead.
func (*PairChanges) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{45}
}

func (x *PairChanges) GetSet() map[string]string {
	if x != nil {
		return x.Set
	}
	return nil
}

func (x *PairChanges) GetDrop() []string {
	if x != nil {
		return x.Drop
	}
	return nil
}

// Capabilities are the optional calls that a driver supports.
type Capabilities struct {
	state        protoimpl.MessageState `protogen:"open.v1"`
	Failover     bool                   `protobuf:"varint,1,opt,name=failover,proto3" json:"failover,omitempty"`                             // Failover: the backend may have replication targets
	ActiveActive bool                   `protobuf:"varint,2,opt,name=active_active,json=activeActive,proto3" json:"active_active,omitempty"` // FailoverCompleted: the backend may have them in a cluster, too
	Demote       bool                   `protobuf:"varint,3,opt,name=demote,proto3" json:"demote,omitempty"`                                 // Demote: planned failovers lose no data
	// Failover and Demote honour groups: a replication group can fail over alone. The driver
	// closes what the group leaves, also when a lost site returns. CloseSite is not called,
	// because the other volumes stay at that site.
	Groups          bool `protobuf:"varint,4,opt,name=groups,proto3" json:"groups,omitempty"`
	Copy            bool `protobuf:"varint,5,opt,name=copy,proto3" json:"copy,omitempty"`                                               // CreateVolumeFrom
	Manage          bool `protobuf:"varint,6,opt,name=manage,proto3" json:"manage,omitempty"`                                           // ManageVolume, UnmanageVolume and ManageableVolumes
	Retype          bool `protobuf:"varint,7,opt,name=retype,proto3" json:"retype,omitempty"`                                           // RetypeVolume
	Connect         bool `protobuf:"varint,8,opt,name=connect,proto3" json:"connect,omitempty"`                                         // InitializeConnection and TerminateConnection; without them, a volume is reached at its provider_location
	Reprotect       bool `protobuf:"varint,9,opt,name=reprotect,proto3" json:"reprotect,omitempty"`                                     // CloseSite and ResyncSite; without them, the storage does both by itself
	Known           bool `protobuf:"varint,10,opt,name=known,proto3" json:"known,omitempty"`                                            // ManageableVolumes needs the known volumes
	Find            bool `protobuf:"varint,11,opt,name=find,proto3" json:"find,omitempty"`                                              // Find; without it, a restore cannot be checked against the storage
	Discard         bool `protobuf:"varint,12,opt,name=discard,proto3" json:"discard,omitempty"`                                        // Discard: the driver sets data aside before replication overwrites them
	Whole           bool `protobuf:"varint,13,opt,name=whole,proto3" json:"whole,omitempty"`                                            // volumes and snapshots come with details, also in the lists of Failover, Demote and ManageableVolumes
	Export          bool `protobuf:"varint,14,opt,name=export,proto3" json:"export,omitempty"`                                          // InitializeConnection changes the storage each time: the agent keeps its answer until a switch
	Tend            bool `protobuf:"varint,15,opt,name=tend,proto3" json:"tend,omitempty"`                                              // Tend
	KeepsGroups     bool `protobuf:"varint,16,opt,name=keeps_groups,json=keepsGroups,proto3" json:"keeps_groups,omitempty"`             // ChangeGroup: the storage has a record of each group
	Images          bool `protobuf:"varint,17,opt,name=images,proto3" json:"images,omitempty"`                                          // WriteImage and ReadImage
	CloneImage      bool `protobuf:"varint,18,opt,name=clone_image,json=cloneImage,proto3" json:"clone_image,omitempty"`                // CloneImage
	Revert          bool `protobuf:"varint,19,opt,name=revert,proto3" json:"revert,omitempty"`                                          // RevertVolume
	ManageSnapshots bool `protobuf:"varint,20,opt,name=manage_snapshots,json=manageSnapshots,proto3" json:"manage_snapshots,omitempty"` // ManageSnapshot, UnmanageSnapshot and ManageableSnapshots
	GroupSnapshots  bool `protobuf:"varint,21,opt,name=group_snapshots,json=groupSnapshots,proto3" json:"group_snapshots,omitempty"`    // CreateGroupSnapshot and DeleteGroupSnapshot
	Disconnect      bool `protobuf:"varint,22,opt,name=disconnect,proto3" json:"disconnect,omitempty"`                                  // DisconnectVolume
	Inherit         bool `protobuf:"varint,23,opt,name=inherit,proto3" json:"inherit,omitempty"`                                        // Inherit
	NameId          bool `protobuf:"varint,24,opt,name=name_id,json=nameId,proto3" json:"name_id,omitempty"`                            // every call honours Volume.name_id; without it, the driver serves no backend that has such a volume
	Drill           bool `protobuf:"varint,25,opt,name=drill,proto3" json:"drill,omitempty"`                                            // BeginDrill, ConnectDrill and EndDrill
	Prepare         bool `protobuf:"varint,26,opt,name=prepare,proto3" json:"prepare,omitempty"`                                        // Prepare
	Idles           bool `protobuf:"varint,27,opt,name=idles,proto3" json:"idles,omitempty"`                                            // the process outlives its lease while it is idle; only if OpenRequest.may_idle is set
	Ancestry        bool `protobuf:"varint,28,opt,name=ancestry,proto3" json:"ancestry,omitempty"`                                      // replication overwrites only a known ancestor of its source, and a planned failover promotes only what is known to equal it
	Settle          bool `protobuf:"varint,29,opt,name=settle,proto3" json:"settle,omitempty"`                                          // SettleVolume; Stats reports a stray within 45 seconds, and InitializeConnection refuses a copy that accepts no writes
	Rescue          bool `protobuf:"varint,30,opt,name=rescue,proto3" json:"rescue,omitempty"`                                          // LostWrites and RescueVolume
	Owners          bool `protobuf:"varint,31,opt,name=owners,proto3" json:"owners,omitempty"`                                          // RecordOwner; needs find
	Saves           bool `protobuf:"varint,32,opt,name=saves,proto3" json:"saves,omitempty"`                                            // NextSave
	Blocks          bool `protobuf:"varint,33,opt,name=blocks,proto3" json:"blocks,omitempty"`                                          // the service Blocks
	Drafts          bool `protobuf:"varint,34,opt,name=drafts,proto3" json:"drafts,omitempty"`                                          // BlocksJob.draft and PublishBlocks; needs blocks
	Testify         bool `protobuf:"varint,35,opt,name=testify,proto3" json:"testify,omitempty"`                                        // Site.silent and Site.pulse, for automatic failovers
	ReportsReplicas bool `protobuf:"varint,36,opt,name=reports_replicas,json=reportsReplicas,proto3" json:"reports_replicas,omitempty"` // VolumeUpdate.has_replica
	Verify          bool `protobuf:"varint,37,opt,name=verify,proto3" json:"verify,omitempty"`                                          // VerifyReplica
	DeleteById      bool `protobuf:"varint,41,opt,name=delete_by_id,json=deleteById,proto3" json:"delete_by_id,omitempty"`              // DeleteSnapshot needs no provider fields of the snapshot; the agent repeats it for one that a failover may have brought back
	Disks           bool `protobuf:"varint,42,opt,name=disks,proto3" json:"disks,omitempty"`                                            // the service Disks
	Points          bool `protobuf:"varint,50,opt,name=points,proto3" json:"points,omitempty"`                                          // the service Points
	Transfer        bool `protobuf:"varint,51,opt,name=transfer,proto3" json:"transfer,omitempty"`                                      // TransferVolume
	unknownFields   protoimpl.UnknownFields
	sizeCache       protoimpl.SizeCache
}

func (x *Capabilities) Reset() {
	*x = Capabilities{}
	mi := &file_driver_proto_msgTypes[46]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Capabilities) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Capabilities) ProtoMessage() {}

func (x *Capabilities) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[46]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Capabilities.ProtoReflect.Descriptor instead.
func (*Capabilities) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{46}
}

func (x *Capabilities) GetFailover() bool {
	if x != nil {
		return x.Failover
	}
	return false
}

func (x *Capabilities) GetActiveActive() bool {
	if x != nil {
		return x.ActiveActive
	}
	return false
}

func (x *Capabilities) GetDemote() bool {
	if x != nil {
		return x.Demote
	}
	return false
}

func (x *Capabilities) GetGroups() bool {
	if x != nil {
		return x.Groups
	}
	return false
}

func (x *Capabilities) GetCopy() bool {
	if x != nil {
		return x.Copy
	}
	return false
}

func (x *Capabilities) GetManage() bool {
	if x != nil {
		return x.Manage
	}
	return false
}

func (x *Capabilities) GetRetype() bool {
	if x != nil {
		return x.Retype
	}
	return false
}

func (x *Capabilities) GetConnect() bool {
	if x != nil {
		return x.Connect
	}
	return false
}

func (x *Capabilities) GetReprotect() bool {
	if x != nil {
		return x.Reprotect
	}
	return false
}

func (x *Capabilities) GetKnown() bool {
	if x != nil {
		return x.Known
	}
	return false
}

func (x *Capabilities) GetFind() bool {
	if x != nil {
		return x.Find
	}
	return false
}

func (x *Capabilities) GetDiscard() bool {
	if x != nil {
		return x.Discard
	}
	return false
}

func (x *Capabilities) GetWhole() bool {
	if x != nil {
		return x.Whole
	}
	return false
}

func (x *Capabilities) GetExport() bool {
	if x != nil {
		return x.Export
	}
	return false
}

func (x *Capabilities) GetTend() bool {
	if x != nil {
		return x.Tend
	}
	return false
}

func (x *Capabilities) GetKeepsGroups() bool {
	if x != nil {
		return x.KeepsGroups
	}
	return false
}

func (x *Capabilities) GetImages() bool {
	if x != nil {
		return x.Images
	}
	return false
}

func (x *Capabilities) GetCloneImage() bool {
	if x != nil {
		return x.CloneImage
	}
	return false
}

func (x *Capabilities) GetRevert() bool {
	if x != nil {
		return x.Revert
	}
	return false
}

func (x *Capabilities) GetManageSnapshots() bool {
	if x != nil {
		return x.ManageSnapshots
	}
	return false
}

func (x *Capabilities) GetGroupSnapshots() bool {
	if x != nil {
		return x.GroupSnapshots
	}
	return false
}

func (x *Capabilities) GetDisconnect() bool {
	if x != nil {
		return x.Disconnect
	}
	return false
}

func (x *Capabilities) GetInherit() bool {
	if x != nil {
		return x.Inherit
	}
	return false
}

func (x *Capabilities) GetNameId() bool {
	if x != nil {
		return x.NameId
	}
	return false
}

func (x *Capabilities) GetDrill() bool {
	if x != nil {
		return x.Drill
	}
	return false
}

func (x *Capabilities) GetPrepare() bool {
	if x != nil {
		return x.Prepare
	}
	return false
}

func (x *Capabilities) GetIdles() bool {
	if x != nil {
		return x.Idles
	}
	return false
}

func (x *Capabilities) GetAncestry() bool {
	if x != nil {
		return x.Ancestry
	}
	return false
}

func (x *Capabilities) GetSettle() bool {
	if x != nil {
		return x.Settle
	}
	return false
}

func (x *Capabilities) GetRescue() bool {
	if x != nil {
		return x.Rescue
	}
	return false
}

func (x *Capabilities) GetOwners() bool {
	if x != nil {
		return x.Owners
	}
	return false
}

func (x *Capabilities) GetSaves() bool {
	if x != nil {
		return x.Saves
	}
	return false
}

func (x *Capabilities) GetBlocks() bool {
	if x != nil {
		return x.Blocks
	}
	return false
}

func (x *Capabilities) GetDrafts() bool {
	if x != nil {
		return x.Drafts
	}
	return false
}

func (x *Capabilities) GetTestify() bool {
	if x != nil {
		return x.Testify
	}
	return false
}

func (x *Capabilities) GetReportsReplicas() bool {
	if x != nil {
		return x.ReportsReplicas
	}
	return false
}

func (x *Capabilities) GetVerify() bool {
	if x != nil {
		return x.Verify
	}
	return false
}

func (x *Capabilities) GetDeleteById() bool {
	if x != nil {
		return x.DeleteById
	}
	return false
}

func (x *Capabilities) GetDisks() bool {
	if x != nil {
		return x.Disks
	}
	return false
}

func (x *Capabilities) GetPoints() bool {
	if x != nil {
		return x.Points
	}
	return false
}

func (x *Capabilities) GetTransfer() bool {
	if x != nil {
		return x.Transfer
	}
	return false
}

// Token is the fencing token of a call. Tokens are ordered by epoch, then by claim.
// Storage that can remember a token rejects calls with a lower token than it has seen,
// with the code FENCED.
type Token struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Epoch         uint64                 `protobuf:"varint,1,opt,name=epoch,proto3" json:"epoch,omitempty"` // epoch of the cluster; 1 or more
	Claim         uint64                 `protobuf:"varint,2,opt,name=claim,proto3" json:"claim,omitempty"` // identifies the claim that led to the epoch; before the first failover, a number that identifies the log
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Token) Reset() {
	*x = Token{}
	mi := &file_driver_proto_msgTypes[47]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Token) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Token) ProtoMessage() {}

func (x *Token) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[47]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Token.ProtoReflect.Descriptor instead.
func (*Token) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{47}
}

func (x *Token) GetEpoch() uint64 {
	if x != nil {
		return x.Epoch
	}
	return 0
}

func (x *Token) GetClaim() uint64 {
	if x != nil {
		return x.Claim
	}
	return 0
}

// Call is part of every request that may take long or change something.
type Call struct {
	state    protoimpl.MessageState `protogen:"open.v1"`
	Id       uint64                 `protobuf:"varint,1,opt,name=id,proto3" json:"id,omitempty"`             // unique among the calls of this process; 1 or more
	Deadline int64                  `protobuf:"varint,2,opt,name=deadline,proto3" json:"deadline,omitempty"` // end of the lease: CLOCK_BOOTTIME in nanoseconds; greater than 0
	Token    *Token                 `protobuf:"bytes,3,opt,name=token,proto3" json:"token,omitempty"`        // zero in calls that change nothing
	// The request lists volumes. With a million, it can take longer than a lease to arrive and
	// to be decoded. The process may start such a call after the deadline above, if it has had a
	// lease without a gap since before that deadline. The call then runs until the current lease
	// ends. A process that ignores this field cannot fail over so many volumes.
	Long bool `protobuf:"varint,4,opt,name=long,proto3" json:"long,omitempty"`
	// No member has made this call for a volume or a snapshot before. The driver need not look
	// for what a lost call has left.
	First bool `protobuf:"varint,5,opt,name=first,proto3" json:"first,omitempty"`
	// Names the call in Done.progressed. Unlike id, it stays the same when the agent repeats the
	// call after a retry_after. It is 0 from an agent that ignores progress.
	ProgressId    uint64 `protobuf:"varint,6,opt,name=progress_id,json=progressId,proto3" json:"progress_id,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Call) Reset() {
	*x = Call{}
	mi := &file_driver_proto_msgTypes[48]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Call) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Call) ProtoMessage() {}

func (x *Call) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[48]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Call.ProtoReflect.Descriptor instead.
func (*Call) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{48}
}

func (x *Call) GetId() uint64 {
	if x != nil {
		return x.Id
	}
	return 0
}

func (x *Call) GetDeadline() int64 {
	if x != nil {
		return x.Deadline
	}
	return 0
}

func (x *Call) GetToken() *Token {
	if x != nil {
		return x.Token
	}
	return nil
}

func (x *Call) GetLong() bool {
	if x != nil {
		return x.Long
	}
	return false
}

func (x *Call) GetFirst() bool {
	if x != nil {
		return x.First
	}
	return false
}

func (x *Call) GetProgressId() uint64 {
	if x != nil {
		return x.ProgressId
	}
	return 0
}

// Failure says that a call did not succeed, and why.
type Failure struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Codes         []Code                 `protobuf:"varint,1,rep,packed,name=codes,proto3,enum=lockstep.driver.v1.Code" json:"codes,omitempty"` // usually one
	Message       string                 `protobuf:"bytes,2,opt,name=message,proto3" json:"message,omitempty"`                                  // for people: UTF-8 without secrets; the agent reads only the first 64 KiB
	RetryAfter    int64                  `protobuf:"varint,3,opt,name=retry_after,json=retryAfter,proto3" json:"retry_after,omitempty"`         // repeat the call after this time in nanoseconds; 0: do not
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Failure) Reset() {
	*x = Failure{}
	mi := &file_driver_proto_msgTypes[49]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Failure) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Failure) ProtoMessage() {}

func (x *Failure) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[49]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Failure.ProtoReflect.Descriptor instead.
func (*Failure) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{49}
}

func (x *Failure) GetCodes() []Code {
	if x != nil {
		return x.Codes
	}
	return nil
}

func (x *Failure) GetMessage() string {
	if x != nil {
		return x.Message
	}
	return ""
}

func (x *Failure) GetRetryAfter() int64 {
	if x != nil {
		return x.RetryAfter
	}
	return 0
}

// VolumeType describes the type of a volume.
type VolumeType struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"` // UUID; empty for the default type
	Name          string                 `protobuf:"bytes,2,opt,name=name,proto3" json:"name,omitempty"`
	ExtraSpecs    map[string]string      `protobuf:"bytes,3,rep,name=extra_specs,json=extraSpecs,proto3" json:"extra_specs,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"` // what the type asks of the storage, in Cinder's terms
	Qos           map[string]string      `protobuf:"bytes,4,rep,name=qos,proto3" json:"qos,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"`                                 // the QoS specs that the storage enforces, not the server
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *VolumeType) Reset() {
	*x = VolumeType{}
	mi := &file_driver_proto_msgTypes[50]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *VolumeType) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*VolumeType) ProtoMessage() {}

func (x *VolumeType) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[50]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use VolumeType.ProtoReflect.Descriptor instead.
func (*VolumeType) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{50}
}

func (x *VolumeType) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *VolumeType) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *VolumeType) GetExtraSpecs() map[string]string {
	if x != nil {
		return x.ExtraSpecs
	}
	return nil
}

func (x *VolumeType) GetQos() map[string]string {
	if x != nil {
		return x.Qos
	}
	return nil
}

// Volume describes a volume to a driver.
type Volume struct {
	state                 protoimpl.MessageState `protogen:"open.v1"`
	Id                    string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`                                   // UUID
	Name                  string                 `protobuf:"bytes,2,opt,name=name,proto3" json:"name,omitempty"`                               // display name; may be empty or ambiguous
	SizeGib               int64                  `protobuf:"varint,3,opt,name=size_gib,json=sizeGib,proto3" json:"size_gib,omitempty"`         // 1 or more
	Replicated            bool                   `protobuf:"varint,4,opt,name=replicated,proto3" json:"replicated,omitempty"`                  // the volume type has replication_enabled
	ProviderId            string                 `protobuf:"bytes,5,opt,name=provider_id,json=providerId,proto3" json:"provider_id,omitempty"` // last value that the driver reported, like the next two
	ProviderLocation      string                 `protobuf:"bytes,6,opt,name=provider_location,json=providerLocation,proto3" json:"provider_location,omitempty"`
	ReplicationDriverData string                 `protobuf:"bytes,7,opt,name=replication_driver_data,json=replicationDriverData,proto3" json:"replication_driver_data,omitempty"`
	Group                 string                 `protobuf:"bytes,8,opt,name=group,proto3" json:"group,omitempty"`     // replication group with which it fails over; empty if it follows the backend
	Site                  string                 `protobuf:"bytes,9,opt,name=site,proto3" json:"site,omitempty"`       // where its newest data are: the active site of the backend or its group, unless it was left behind
	Missed                bool                   `protobuf:"varint,14,opt,name=missed,proto3" json:"missed,omitempty"` // it is replicated and has missed a failover: every copy but that at its site is older
	// A reimage or a revert of it has not ended, and is repeated after a failover. Only then may a
	// replica be promoted that has a part of the new content.
	Rewriting bool `protobuf:"varint,16,opt,name=rewriting,proto3" json:"rewriting,omitempty"`
	// The UUID in the storage's name for it, if that is not its id. Only a volume that Cinder has
	// migrated has one. Results still name the id.
	NameId string `protobuf:"bytes,17,opt,name=name_id,json=nameId,proto3" json:"name_id,omitempty"`
	// A drill or a verification has found its replica at the target of this failover faulty. With the
	// capability ancestry, a planned failover compares all of it, and mends it or refuses.
	Suspect bool `protobuf:"varint,18,opt,name=suspect,proto3" json:"suspect,omitempty"`
	// The pool in which it was placed: one of StatsResponse.pools. If it is empty, the driver chooses,
	// or knows it from an earlier call.
	Pool string `protobuf:"bytes,19,opt,name=pool,proto3" json:"pool,omitempty"`
	// Its deletion has not ended, and is repeated after a failover. The storage may lack it already,
	// which must not stop a planned failover.
	Deleting bool `protobuf:"varint,20,opt,name=deleting,proto3" json:"deleting,omitempty"`
	// It is no volume, but the disk of an instance that Nova keeps under name. The driver must not change
	// its name or size. Nova may have deleted or replaced it. Only a driver with the capability disks gets one.
	Disk bool `protobuf:"varint,21,opt,name=disk,proto3" json:"disk,omitempty"`
	// Lists of volumes omit the following fields.
	Type          *VolumeType       `protobuf:"bytes,10,opt,name=type,proto3" json:"type,omitempty"`
	Metadata      map[string]string `protobuf:"bytes,11,rep,name=metadata,proto3" json:"metadata,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"` // set by users
	Multiattach   bool              `protobuf:"varint,12,opt,name=multiattach,proto3" json:"multiattach,omitempty"`                                                                    // several servers may use the volume at a time
	Status        string            `protobuf:"bytes,13,opt,name=status,proto3" json:"status,omitempty"`                                                                               // Cinder's status, such as "available" or "in-use"
	Details       *Details          `protobuf:"bytes,15,opt,name=details,proto3" json:"details,omitempty"`                                                                             // only with the capability whole
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Volume) Reset() {
	*x = Volume{}
	mi := &file_driver_proto_msgTypes[51]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Volume) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Volume) ProtoMessage() {}

func (x *Volume) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[51]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Volume.ProtoReflect.Descriptor instead.
func (*Volume) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{51}
}

func (x *Volume) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *Volume) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *Volume) GetSizeGib() int64 {
	if x != nil {
		return x.SizeGib
	}
	return 0
}

func (x *Volume) GetReplicated() bool {
	if x != nil {
		return x.Replicated
	}
	return false
}

func (x *Volume) GetProviderId() string {
	if x != nil {
		return x.ProviderId
	}
	return ""
}

func (x *Volume) GetProviderLocation() string {
	if x != nil {
		return x.ProviderLocation
	}
	return ""
}

func (x *Volume) GetReplicationDriverData() string {
	if x != nil {
		return x.ReplicationDriverData
	}
	return ""
}

func (x *Volume) GetGroup() string {
	if x != nil {
		return x.Group
	}
	return ""
}

func (x *Volume) GetSite() string {
	if x != nil {
		return x.Site
	}
	return ""
}

func (x *Volume) GetMissed() bool {
	if x != nil {
		return x.Missed
	}
	return false
}

func (x *Volume) GetRewriting() bool {
	if x != nil {
		return x.Rewriting
	}
	return false
}

func (x *Volume) GetNameId() string {
	if x != nil {
		return x.NameId
	}
	return ""
}

func (x *Volume) GetSuspect() bool {
	if x != nil {
		return x.Suspect
	}
	return false
}

func (x *Volume) GetPool() string {
	if x != nil {
		return x.Pool
	}
	return ""
}

func (x *Volume) GetDeleting() bool {
	if x != nil {
		return x.Deleting
	}
	return false
}

func (x *Volume) GetDisk() bool {
	if x != nil {
		return x.Disk
	}
	return false
}

func (x *Volume) GetType() *VolumeType {
	if x != nil {
		return x.Type
	}
	return nil
}

func (x *Volume) GetMetadata() map[string]string {
	if x != nil {
		return x.Metadata
	}
	return nil
}

func (x *Volume) GetMultiattach() bool {
	if x != nil {
		return x.Multiattach
	}
	return false
}

func (x *Volume) GetStatus() string {
	if x != nil {
		return x.Status
	}
	return ""
}

func (x *Volume) GetDetails() *Details {
	if x != nil {
		return x.Details
	}
	return nil
}

// Details are the rest of the record of a volume. A snapshot has the first seven fields.
type Details struct {
	state                     protoimpl.MessageState `protogen:"open.v1"`
	ProjectId                 string                 `protobuf:"bytes,1,opt,name=project_id,json=projectId,proto3" json:"project_id,omitempty"`
	UserId                    string                 `protobuf:"bytes,2,opt,name=user_id,json=userId,proto3" json:"user_id,omitempty"`
	Description               string                 `protobuf:"bytes,3,opt,name=description,proto3" json:"description,omitempty"`
	CreatedAt                 int64                  `protobuf:"varint,4,opt,name=created_at,json=createdAt,proto3" json:"created_at,omitempty"`                                                       // nanoseconds since 1970, UTC
	UpdatedAt                 int64                  `protobuf:"varint,5,opt,name=updated_at,json=updatedAt,proto3" json:"updated_at,omitempty"`                                                       // 0 if never
	Status                    string                 `protobuf:"bytes,6,opt,name=status,proto3" json:"status,omitempty"`                                                                               // as users see it during the call, such as "extending"
	Metadata                  map[string]string      `protobuf:"bytes,7,rep,name=metadata,proto3" json:"metadata,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"` // only of a snapshot
	ReplicationStatus         string                 `protobuf:"bytes,8,opt,name=replication_status,json=replicationStatus,proto3" json:"replication_status,omitempty"`                                // such as "enabled" or "failed-over"; empty until it is created
	ReplicationExtendedStatus string                 `protobuf:"bytes,9,opt,name=replication_extended_status,json=replicationExtendedStatus,proto3" json:"replication_extended_status,omitempty"`      // last value that the driver reported, like the next two
	ProviderAuth              string                 `protobuf:"bytes,10,opt,name=provider_auth,json=providerAuth,proto3" json:"provider_auth,omitempty"`
	ProviderData              string                 `protobuf:"bytes,11,opt,name=provider_data,json=providerData,proto3" json:"provider_data,omitempty"`
	AdminMetadata             map[string]string      `protobuf:"bytes,12,rep,name=admin_metadata,json=adminMetadata,proto3" json:"admin_metadata,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"`
	Bootable                  bool                   `protobuf:"varint,13,opt,name=bootable,proto3" json:"bootable,omitempty"`
	SnapshotId                string                 `protobuf:"bytes,14,opt,name=snapshot_id,json=snapshotId,proto3" json:"snapshot_id,omitempty"`               // of which it is a copy
	SourceVolumeId            string                 `protobuf:"bytes,15,opt,name=source_volume_id,json=sourceVolumeId,proto3" json:"source_volume_id,omitempty"` // of which it is a copy
	Attachments               []*Attachment          `protobuf:"bytes,16,rep,name=attachments,proto3" json:"attachments,omitempty"`                               // TerminateConnection includes the one that ends
	Group                     *Group                 `protobuf:"bytes,17,opt,name=group,proto3" json:"group,omitempty"`                                           // absent unless it is in a group that the storage keeps
	unknownFields             protoimpl.UnknownFields
	sizeCache                 protoimpl.SizeCache
}

func (x *Details) Reset() {
	*x = Details{}
	mi := &file_driver_proto_msgTypes[52]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Details) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Details) ProtoMessage() {}

func (x *Details) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[52]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Details.ProtoReflect.Descriptor instead.
func (*Details) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{52}
}

func (x *Details) GetProjectId() string {
	if x != nil {
		return x.ProjectId
	}
	return ""
}

func (x *Details) GetUserId() string {
	if x != nil {
		return x.UserId
	}
	return ""
}

func (x *Details) GetDescription() string {
	if x != nil {
		return x.Description
	}
	return ""
}

func (x *Details) GetCreatedAt() int64 {
	if x != nil {
		return x.CreatedAt
	}
	return 0
}

func (x *Details) GetUpdatedAt() int64 {
	if x != nil {
		return x.UpdatedAt
	}
	return 0
}

func (x *Details) GetStatus() string {
	if x != nil {
		return x.Status
	}
	return ""
}

func (x *Details) GetMetadata() map[string]string {
	if x != nil {
		return x.Metadata
	}
	return nil
}

func (x *Details) GetReplicationStatus() string {
	if x != nil {
		return x.ReplicationStatus
	}
	return ""
}

func (x *Details) GetReplicationExtendedStatus() string {
	if x != nil {
		return x.ReplicationExtendedStatus
	}
	return ""
}

func (x *Details) GetProviderAuth() string {
	if x != nil {
		return x.ProviderAuth
	}
	return ""
}

func (x *Details) GetProviderData() string {
	if x != nil {
		return x.ProviderData
	}
	return ""
}

func (x *Details) GetAdminMetadata() map[string]string {
	if x != nil {
		return x.AdminMetadata
	}
	return nil
}

func (x *Details) GetBootable() bool {
	if x != nil {
		return x.Bootable
	}
	return false
}

func (x *Details) GetSnapshotId() string {
	if x != nil {
		return x.SnapshotId
	}
	return ""
}

func (x *Details) GetSourceVolumeId() string {
	if x != nil {
		return x.SourceVolumeId
	}
	return ""
}

func (x *Details) GetAttachments() []*Attachment {
	if x != nil {
		return x.Attachments
	}
	return nil
}

func (x *Details) GetGroup() *Group {
	if x != nil {
		return x.Group
	}
	return nil
}

// Attachment is the use of a volume by one server.
type Attachment struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`
	Instance      string                 `protobuf:"bytes,2,opt,name=instance,proto3" json:"instance,omitempty"` // UUID of the server
	Host          string                 `protobuf:"bytes,3,opt,name=host,proto3" json:"host,omitempty"`         // on which the server runs
	Status        string                 `protobuf:"bytes,4,opt,name=status,proto3" json:"status,omitempty"`     // reserved, attaching or attached
	Mode          string                 `protobuf:"bytes,5,opt,name=mode,proto3" json:"mode,omitempty"`         // rw or ro; empty if the client named none
	Mountpoint    string                 `protobuf:"bytes,6,opt,name=mountpoint,proto3" json:"mountpoint,omitempty"`
	Connector     []byte                 `protobuf:"bytes,7,opt,name=connector,proto3" json:"connector,omitempty"`                   // as in ConnectionRequest; empty until the client has given one
	Info          []byte                 `protobuf:"bytes,8,opt,name=info,proto3" json:"info,omitempty"`                             // as in ConnectionResponse, if the agent keeps it
	CreatedAt     int64                  `protobuf:"varint,9,opt,name=created_at,json=createdAt,proto3" json:"created_at,omitempty"` // as in Details, like the next two
	UpdatedAt     int64                  `protobuf:"varint,10,opt,name=updated_at,json=updatedAt,proto3" json:"updated_at,omitempty"`
	AttachedAt    int64                  `protobuf:"varint,11,opt,name=attached_at,json=attachedAt,proto3" json:"attached_at,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Attachment) Reset() {
	*x = Attachment{}
	mi := &file_driver_proto_msgTypes[53]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Attachment) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Attachment) ProtoMessage() {}

func (x *Attachment) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[53]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Attachment.ProtoReflect.Descriptor instead.
func (*Attachment) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{53}
}

func (x *Attachment) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *Attachment) GetInstance() string {
	if x != nil {
		return x.Instance
	}
	return ""
}

func (x *Attachment) GetHost() string {
	if x != nil {
		return x.Host
	}
	return ""
}

func (x *Attachment) GetStatus() string {
	if x != nil {
		return x.Status
	}
	return ""
}

func (x *Attachment) GetMode() string {
	if x != nil {
		return x.Mode
	}
	return ""
}

func (x *Attachment) GetMountpoint() string {
	if x != nil {
		return x.Mountpoint
	}
	return ""
}

func (x *Attachment) GetConnector() []byte {
	if x != nil {
		return x.Connector
	}
	return nil
}

func (x *Attachment) GetInfo() []byte {
	if x != nil {
		return x.Info
	}
	return nil
}

func (x *Attachment) GetCreatedAt() int64 {
	if x != nil {
		return x.CreatedAt
	}
	return 0
}

func (x *Attachment) GetUpdatedAt() int64 {
	if x != nil {
		return x.UpdatedAt
	}
	return 0
}

func (x *Attachment) GetAttachedAt() int64 {
	if x != nil {
		return x.AttachedAt
	}
	return 0
}

// VolumeUpdate is what a driver reports about a volume. An absent field keeps the recorded
// value, and an empty string clears it. If a field is too long, the operation fails. In the
// result of a failover, only that volume counts as failed.
type VolumeUpdate struct {
	state                     protoimpl.MessageState `protogen:"open.v1"`
	ProviderId                *string                `protobuf:"bytes,1,opt,name=provider_id,json=providerId,proto3,oneof" json:"provider_id,omitempty"` // at most 255 characters, the others 4096 each
	ProviderLocation          *string                `protobuf:"bytes,2,opt,name=provider_location,json=providerLocation,proto3,oneof" json:"provider_location,omitempty"`
	ReplicationExtendedStatus *string                `protobuf:"bytes,3,opt,name=replication_extended_status,json=replicationExtendedStatus,proto3,oneof" json:"replication_extended_status,omitempty"`
	ReplicationDriverData     *string                `protobuf:"bytes,4,opt,name=replication_driver_data,json=replicationDriverData,proto3,oneof" json:"replication_driver_data,omitempty"`
	ProviderAuth              *string                `protobuf:"bytes,5,opt,name=provider_auth,json=providerAuth,proto3,oneof" json:"provider_auth,omitempty"` // credentials of at most 2048 bytes, which the agent encrypts
	ProviderData              *string                `protobuf:"bytes,6,opt,name=provider_data,json=providerData,proto3,oneof" json:"provider_data,omitempty"` // whatever else the driver keeps with the volume
	// Whether a failover can promote a volume that the call has created, adopted or retyped.
	// If it is absent, the driver has done as the request asked.
	HasReplica    *bool `protobuf:"varint,7,opt,name=has_replica,json=hasReplica,proto3,oneof" json:"has_replica,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *VolumeUpdate) Reset() {
	*x = VolumeUpdate{}
	mi := &file_driver_proto_msgTypes[54]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *VolumeUpdate) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*VolumeUpdate) ProtoMessage() {}

func (x *VolumeUpdate) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[54]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use VolumeUpdate.ProtoReflect.Descriptor instead.
func (*VolumeUpdate) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{54}
}

func (x *VolumeUpdate) GetProviderId() string {
	if x != nil && x.ProviderId != nil {
		return *x.ProviderId
	}
	return ""
}

func (x *VolumeUpdate) GetProviderLocation() string {
	if x != nil && x.ProviderLocation != nil {
		return *x.ProviderLocation
	}
	return ""
}

func (x *VolumeUpdate) GetReplicationExtendedStatus() string {
	if x != nil && x.ReplicationExtendedStatus != nil {
		return *x.ReplicationExtendedStatus
	}
	return ""
}

func (x *VolumeUpdate) GetReplicationDriverData() string {
	if x != nil && x.ReplicationDriverData != nil {
		return *x.ReplicationDriverData
	}
	return ""
}

func (x *VolumeUpdate) GetProviderAuth() string {
	if x != nil && x.ProviderAuth != nil {
		return *x.ProviderAuth
	}
	return ""
}

func (x *VolumeUpdate) GetProviderData() string {
	if x != nil && x.ProviderData != nil {
		return *x.ProviderData
	}
	return ""
}

func (x *VolumeUpdate) GetHasReplica() bool {
	if x != nil && x.HasReplica != nil {
		return *x.HasReplica
	}
	return false
}

// Snapshot describes a snapshot to a driver.
type Snapshot struct {
	state            protoimpl.MessageState `protogen:"open.v1"`
	Id               string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`                                   // UUID
	Name             string                 `protobuf:"bytes,2,opt,name=name,proto3" json:"name,omitempty"`                               // display name; may be empty or ambiguous
	SizeGib          int64                  `protobuf:"varint,3,opt,name=size_gib,json=sizeGib,proto3" json:"size_gib,omitempty"`         // size of the volume when the snapshot was taken
	ProviderId       string                 `protobuf:"bytes,4,opt,name=provider_id,json=providerId,proto3" json:"provider_id,omitempty"` // last value that the driver reported, like the next one
	ProviderLocation string                 `protobuf:"bytes,5,opt,name=provider_location,json=providerLocation,proto3" json:"provider_location,omitempty"`
	Volume           *Volume                `protobuf:"bytes,6,opt,name=volume,proto3" json:"volume,omitempty"`
	Details          *Details               `protobuf:"bytes,7,opt,name=details,proto3" json:"details,omitempty"` // only with the capability whole
	unknownFields    protoimpl.UnknownFields
	sizeCache        protoimpl.SizeCache
}

func (x *Snapshot) Reset() {
	*x = Snapshot{}
	mi := &file_driver_proto_msgTypes[55]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Snapshot) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Snapshot) ProtoMessage() {}

func (x *Snapshot) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[55]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Snapshot.ProtoReflect.Descriptor instead.
func (*Snapshot) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{55}
}

func (x *Snapshot) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *Snapshot) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *Snapshot) GetSizeGib() int64 {
	if x != nil {
		return x.SizeGib
	}
	return 0
}

func (x *Snapshot) GetProviderId() string {
	if x != nil {
		return x.ProviderId
	}
	return ""
}

func (x *Snapshot) GetProviderLocation() string {
	if x != nil {
		return x.ProviderLocation
	}
	return ""
}

func (x *Snapshot) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *Snapshot) GetDetails() *Details {
	if x != nil {
		return x.Details
	}
	return nil
}

// SnapshotUpdate is what a driver reports about a snapshot, like VolumeUpdate.
type SnapshotUpdate struct {
	state            protoimpl.MessageState `protogen:"open.v1"`
	ProviderId       *string                `protobuf:"bytes,1,opt,name=provider_id,json=providerId,proto3,oneof" json:"provider_id,omitempty"`
	ProviderLocation *string                `protobuf:"bytes,2,opt,name=provider_location,json=providerLocation,proto3,oneof" json:"provider_location,omitempty"`
	unknownFields    protoimpl.UnknownFields
	sizeCache        protoimpl.SizeCache
}

func (x *SnapshotUpdate) Reset() {
	*x = SnapshotUpdate{}
	mi := &file_driver_proto_msgTypes[56]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *SnapshotUpdate) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*SnapshotUpdate) ProtoMessage() {}

func (x *SnapshotUpdate) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[56]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use SnapshotUpdate.ProtoReflect.Descriptor instead.
func (*SnapshotUpdate) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{56}
}

func (x *SnapshotUpdate) GetProviderId() string {
	if x != nil && x.ProviderId != nil {
		return *x.ProviderId
	}
	return ""
}

func (x *SnapshotUpdate) GetProviderLocation() string {
	if x != nil && x.ProviderLocation != nil {
		return *x.ProviderLocation
	}
	return ""
}

type OpenRequest struct {
	state           protoimpl.MessageState `protogen:"open.v1"`
	Call            *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Node            string                 `protobuf:"bytes,2,opt,name=node,proto3" json:"node,omitempty"`                                                // name of this node
	Host            string                 `protobuf:"bytes,3,opt,name=host,proto3" json:"host,omitempty"`                                                // name of the service: node@backend
	Cluster         string                 `protobuf:"bytes,4,opt,name=cluster,proto3" json:"cluster,omitempty"`                                          // cluster of the service; empty outside clusters
	ActiveBackendId string                 `protobuf:"bytes,5,opt,name=active_backend_id,json=activeBackendId,proto3" json:"active_backend_id,omitempty"` // the committed site; "default" is the primary
	Options         []byte                 `protobuf:"bytes,6,opt,name=options,proto3" json:"options,omitempty"`                                          // the backend's options in the agent's configuration, as a JSON object; may hold secrets
	KillAfter       int64                  `protobuf:"varint,7,opt,name=kill_after,json=killAfter,proto3" json:"kill_after,omitempty"`                    // how long the process may live after a deadline, in nanoseconds; greater than 0
	LogLevel        string                 `protobuf:"bytes,8,opt,name=log_level,json=logLevel,proto3" json:"log_level,omitempty"`                        // trace, debug, info, warn or error
	// Identities maps each backend id to the identity of the storage that the
	// cluster's site is bound to. The driver must not use other storage at such a
	// site, and must never initialise the site again.
	Identities    map[string]string `protobuf:"bytes,9,rep,name=identities,proto3" json:"identities,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"`
	Used          bool              `protobuf:"varint,10,opt,name=used,proto3" json:"used,omitempty"`                      // the backend has volumes
	Directory     string            `protobuf:"bytes,11,opt,name=directory,proto3" json:"directory,omitempty"`             // for small files of the driver's own, which last as long as the node's data; the driver creates it
	MayIdle       bool              `protobuf:"varint,12,opt,name=may_idle,json=mayIdle,proto3" json:"may_idle,omitempty"` // the agent knows the capability idles
	MaySave       bool              `protobuf:"varint,13,opt,name=may_save,json=maySave,proto3" json:"may_save,omitempty"` // the agent calls NextSave, if the driver has the capability saves
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *OpenRequest) Reset() {
	*x = OpenRequest{}
	mi := &file_driver_proto_msgTypes[57]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *OpenRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*OpenRequest) ProtoMessage() {}

func (x *OpenRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[57]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use OpenRequest.ProtoReflect.Descriptor instead.
func (*OpenRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{57}
}

func (x *OpenRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *OpenRequest) GetNode() string {
	if x != nil {
		return x.Node
	}
	return ""
}

func (x *OpenRequest) GetHost() string {
	if x != nil {
		return x.Host
	}
	return ""
}

func (x *OpenRequest) GetCluster() string {
	if x != nil {
		return x.Cluster
	}
	return ""
}

func (x *OpenRequest) GetActiveBackendId() string {
	if x != nil {
		return x.ActiveBackendId
	}
	return ""
}

func (x *OpenRequest) GetOptions() []byte {
	if x != nil {
		return x.Options
	}
	return nil
}

func (x *OpenRequest) GetKillAfter() int64 {
	if x != nil {
		return x.KillAfter
	}
	return 0
}

func (x *OpenRequest) GetLogLevel() string {
	if x != nil {
		return x.LogLevel
	}
	return ""
}

func (x *OpenRequest) GetIdentities() map[string]string {
	if x != nil {
		return x.Identities
	}
	return nil
}

func (x *OpenRequest) GetUsed() bool {
	if x != nil {
		return x.Used
	}
	return false
}

func (x *OpenRequest) GetDirectory() string {
	if x != nil {
		return x.Directory
	}
	return ""
}

func (x *OpenRequest) GetMayIdle() bool {
	if x != nil {
		return x.MayIdle
	}
	return false
}

func (x *OpenRequest) GetMaySave() bool {
	if x != nil {
		return x.MaySave
	}
	return false
}

type OpenResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: the driver is open
	Capabilities  *Capabilities          `protobuf:"bytes,2,opt,name=capabilities,proto3" json:"capabilities,omitempty"`
	About         *About                 `protobuf:"bytes,3,opt,name=about,proto3" json:"about,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *OpenResponse) Reset() {
	*x = OpenResponse{}
	mi := &file_driver_proto_msgTypes[58]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *OpenResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*OpenResponse) ProtoMessage() {}

func (x *OpenResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[58]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use OpenResponse.ProtoReflect.Descriptor instead.
func (*OpenResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{58}
}

func (x *OpenResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *OpenResponse) GetCapabilities() *Capabilities {
	if x != nil {
		return x.Capabilities
	}
	return nil
}

func (x *OpenResponse) GetAbout() *About {
	if x != nil {
		return x.About
	}
	return nil
}

// About describes a driver.
type About struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Name          string                 `protobuf:"bytes,1,opt,name=name,proto3" json:"name,omitempty"`                // for people, such as "rbd"
	Version       string                 `protobuf:"bytes,2,opt,name=version,proto3" json:"version,omitempty"`          // for people
	Vendor        string                 `protobuf:"bytes,3,opt,name=vendor,proto3" json:"vendor,omitempty"`            // Cinder's vendor_name
	Protocol      string                 `protobuf:"bytes,4,opt,name=protocol,proto3" json:"protocol,omitempty"`        // Cinder's storage_protocol, such as "ceph" or "iSCSI"
	Targets       []string               `protobuf:"bytes,5,rep,name=targets,proto3" json:"targets,omitempty"`          // replication targets that the options name; the agent refuses to start if the configuration names others; empty: not known
	Concurrency   int32                  `protobuf:"varint,6,opt,name=concurrency,proto3" json:"concurrency,omitempty"` // greatest number of volume calls that should run at a time; 0: the driver does not mind
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *About) Reset() {
	*x = About{}
	mi := &file_driver_proto_msgTypes[59]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *About) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*About) ProtoMessage() {}

func (x *About) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[59]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use About.ProtoReflect.Descriptor instead.
func (*About) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{59}
}

func (x *About) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *About) GetVersion() string {
	if x != nil {
		return x.Version
	}
	return ""
}

func (x *About) GetVendor() string {
	if x != nil {
		return x.Vendor
	}
	return ""
}

func (x *About) GetProtocol() string {
	if x != nil {
		return x.Protocol
	}
	return ""
}

func (x *About) GetTargets() []string {
	if x != nil {
		return x.Targets
	}
	return nil
}

func (x *About) GetConcurrency() int32 {
	if x != nil {
		return x.Concurrency
	}
	return 0
}

type RenewRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Deadline      int64                  `protobuf:"varint,1,opt,name=deadline,proto3" json:"deadline,omitempty"`                // as in Call; never earlier than a previous one
	LogLevel      string                 `protobuf:"bytes,2,opt,name=log_level,json=logLevel,proto3" json:"log_level,omitempty"` // as in OpenRequest; empty: unchanged
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *RenewRequest) Reset() {
	*x = RenewRequest{}
	mi := &file_driver_proto_msgTypes[60]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *RenewRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*RenewRequest) ProtoMessage() {}

func (x *RenewRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[60]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use RenewRequest.ProtoReflect.Descriptor instead.
func (*RenewRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{60}
}

func (x *RenewRequest) GetDeadline() int64 {
	if x != nil {
		return x.Deadline
	}
	return 0
}

func (x *RenewRequest) GetLogLevel() string {
	if x != nil {
		return x.LogLevel
	}
	return ""
}

type CancelRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            uint64                 `protobuf:"varint,1,opt,name=id,proto3" json:"id,omitempty"` // id of the call
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *CancelRequest) Reset() {
	*x = CancelRequest{}
	mi := &file_driver_proto_msgTypes[61]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *CancelRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*CancelRequest) ProtoMessage() {}

func (x *CancelRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[61]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use CancelRequest.ProtoReflect.Descriptor instead.
func (*CancelRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{61}
}

func (x *CancelRequest) GetId() uint64 {
	if x != nil {
		return x.Id
	}
	return 0
}

type CloseRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *CloseRequest) Reset() {
	*x = CloseRequest{}
	mi := &file_driver_proto_msgTypes[62]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *CloseRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*CloseRequest) ProtoMessage() {}

func (x *CloseRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[62]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use CloseRequest.ProtoReflect.Descriptor instead.
func (*CloseRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{62}
}

type WantedLocksRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Version       uint64                 `protobuf:"varint,1,opt,name=version,proto3" json:"version,omitempty"` // of the last answer; 0 at first, when the driver wants no lock
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *WantedLocksRequest) Reset() {
	*x = WantedLocksRequest{}
	mi := &file_driver_proto_msgTypes[63]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *WantedLocksRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*WantedLocksRequest) ProtoMessage() {}

func (x *WantedLocksRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[63]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use WantedLocksRequest.ProtoReflect.Descriptor instead.
func (*WantedLocksRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{63}
}

func (x *WantedLocksRequest) GetVersion() uint64 {
	if x != nil {
		return x.Version
	}
	return 0
}

type WantedLocksResponse struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Version uint64                 `protobuf:"varint,1,opt,name=version,proto3" json:"version,omitempty"` // grows with each change of the locks
	// Locks are the names of the locks that the driver holds or waits for, by an id that it
	// never uses again. There are at most 64, and a name has at most 255 characters.
	Locks         map[uint64]string `protobuf:"bytes,2,rep,name=locks,proto3" json:"locks,omitempty" protobuf_key:"varint,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *WantedLocksResponse) Reset() {
	*x = WantedLocksResponse{}
	mi := &file_driver_proto_msgTypes[64]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *WantedLocksResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*WantedLocksResponse) ProtoMessage() {}

func (x *WantedLocksResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[64]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use WantedLocksResponse.ProtoReflect.Descriptor instead.
func (*WantedLocksResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{64}
}

func (x *WantedLocksResponse) GetVersion() uint64 {
	if x != nil {
		return x.Version
	}
	return 0
}

func (x *WantedLocksResponse) GetLocks() map[uint64]string {
	if x != nil {
		return x.Locks
	}
	return nil
}

type GrantLockRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            uint64                 `protobuf:"varint,1,opt,name=id,proto3" json:"id,omitempty"`          // as in WantedLocksResponse; an unknown one is not an error
	Failure       *Failure               `protobuf:"bytes,2,opt,name=failure,proto3" json:"failure,omitempty"` // why the driver cannot get the lock; absent: it holds it
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GrantLockRequest) Reset() {
	*x = GrantLockRequest{}
	mi := &file_driver_proto_msgTypes[65]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GrantLockRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GrantLockRequest) ProtoMessage() {}

func (x *GrantLockRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[65]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GrantLockRequest.ProtoReflect.Descriptor instead.
func (*GrantLockRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{65}
}

func (x *GrantLockRequest) GetId() uint64 {
	if x != nil {
		return x.Id
	}
	return 0
}

func (x *GrantLockRequest) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

// Done is the response of a call that returns nothing else.
type Done struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Failure *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	// Only for Renew: the Call.progress_id of each call that has advanced since the previous
	// Renew, even if the call has returned meanwhile.
	Progressed    []uint64 `protobuf:"varint,2,rep,packed,name=progressed,proto3" json:"progressed,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Done) Reset() {
	*x = Done{}
	mi := &file_driver_proto_msgTypes[66]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Done) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Done) ProtoMessage() {}

func (x *Done) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[66]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Done.ProtoReflect.Descriptor instead.
func (*Done) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{66}
}

func (x *Done) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *Done) GetProgressed() []uint64 {
	if x != nil {
		return x.Progressed
	}
	return nil
}

// BackendRequest is a request about the backend as a whole.
type BackendRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *BackendRequest) Reset() {
	*x = BackendRequest{}
	mi := &file_driver_proto_msgTypes[67]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *BackendRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*BackendRequest) ProtoMessage() {}

func (x *BackendRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[67]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use BackendRequest.ProtoReflect.Descriptor instead.
func (*BackendRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{67}
}

func (x *BackendRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

type VolumeRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *VolumeRequest) Reset() {
	*x = VolumeRequest{}
	mi := &file_driver_proto_msgTypes[68]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *VolumeRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*VolumeRequest) ProtoMessage() {}

func (x *VolumeRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[68]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use VolumeRequest.ProtoReflect.Descriptor instead.
func (*VolumeRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{68}
}

func (x *VolumeRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *VolumeRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

type VolumeResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Update        *VolumeUpdate          `protobuf:"bytes,2,opt,name=update,proto3" json:"update,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *VolumeResponse) Reset() {
	*x = VolumeResponse{}
	mi := &file_driver_proto_msgTypes[69]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *VolumeResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*VolumeResponse) ProtoMessage() {}

func (x *VolumeResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[69]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use VolumeResponse.ProtoReflect.Descriptor instead.
func (*VolumeResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{69}
}

func (x *VolumeResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *VolumeResponse) GetUpdate() *VolumeUpdate {
	if x != nil {
		return x.Update
	}
	return nil
}

// CopyRequest names either a volume or a snapshot as its source.
type CopyRequest struct {
	state          protoimpl.MessageState `protogen:"open.v1"`
	Call           *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume         *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`
	SourceVolume   *Volume                `protobuf:"bytes,3,opt,name=source_volume,json=sourceVolume,proto3" json:"source_volume,omitempty"`
	SourceSnapshot *Snapshot              `protobuf:"bytes,4,opt,name=source_snapshot,json=sourceSnapshot,proto3" json:"source_snapshot,omitempty"`
	unknownFields  protoimpl.UnknownFields
	sizeCache      protoimpl.SizeCache
}

func (x *CopyRequest) Reset() {
	*x = CopyRequest{}
	mi := &file_driver_proto_msgTypes[70]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *CopyRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*CopyRequest) ProtoMessage() {}

func (x *CopyRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[70]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use CopyRequest.ProtoReflect.Descriptor instead.
func (*CopyRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{70}
}

func (x *CopyRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *CopyRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *CopyRequest) GetSourceVolume() *Volume {
	if x != nil {
		return x.SourceVolume
	}
	return nil
}

func (x *CopyRequest) GetSourceSnapshot() *Snapshot {
	if x != nil {
		return x.SourceSnapshot
	}
	return nil
}

type ExtendVolumeRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`
	NewSizeGib    int64                  `protobuf:"varint,3,opt,name=new_size_gib,json=newSizeGib,proto3" json:"new_size_gib,omitempty"` // greater than volume.size_gib
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ExtendVolumeRequest) Reset() {
	*x = ExtendVolumeRequest{}
	mi := &file_driver_proto_msgTypes[71]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ExtendVolumeRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ExtendVolumeRequest) ProtoMessage() {}

func (x *ExtendVolumeRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[71]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ExtendVolumeRequest.ProtoReflect.Descriptor instead.
func (*ExtendVolumeRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{71}
}

func (x *ExtendVolumeRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *ExtendVolumeRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *ExtendVolumeRequest) GetNewSizeGib() int64 {
	if x != nil {
		return x.NewSizeGib
	}
	return 0
}

type SnapshotRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Snapshot      *Snapshot              `protobuf:"bytes,2,opt,name=snapshot,proto3" json:"snapshot,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *SnapshotRequest) Reset() {
	*x = SnapshotRequest{}
	mi := &file_driver_proto_msgTypes[72]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *SnapshotRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*SnapshotRequest) ProtoMessage() {}

func (x *SnapshotRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[72]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use SnapshotRequest.ProtoReflect.Descriptor instead.
func (*SnapshotRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{72}
}

func (x *SnapshotRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *SnapshotRequest) GetSnapshot() *Snapshot {
	if x != nil {
		return x.Snapshot
	}
	return nil
}

type SnapshotResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Update        *SnapshotUpdate        `protobuf:"bytes,2,opt,name=update,proto3" json:"update,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *SnapshotResponse) Reset() {
	*x = SnapshotResponse{}
	mi := &file_driver_proto_msgTypes[73]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *SnapshotResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*SnapshotResponse) ProtoMessage() {}

func (x *SnapshotResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[73]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use SnapshotResponse.ProtoReflect.Descriptor instead.
func (*SnapshotResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{73}
}

func (x *SnapshotResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *SnapshotResponse) GetUpdate() *SnapshotUpdate {
	if x != nil {
		return x.Update
	}
	return nil
}

type ManageVolumeRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`       // its size is unknown
	Reference     string                 `protobuf:"bytes,3,opt,name=reference,proto3" json:"reference,omitempty"` // the storage's name for the data
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageVolumeRequest) Reset() {
	*x = ManageVolumeRequest{}
	mi := &file_driver_proto_msgTypes[74]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageVolumeRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageVolumeRequest) ProtoMessage() {}

func (x *ManageVolumeRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[74]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageVolumeRequest.ProtoReflect.Descriptor instead.
func (*ManageVolumeRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{74}
}

func (x *ManageVolumeRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *ManageVolumeRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *ManageVolumeRequest) GetReference() string {
	if x != nil {
		return x.Reference
	}
	return ""
}

type ManageVolumeResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Update        *VolumeUpdate          `protobuf:"bytes,2,opt,name=update,proto3" json:"update,omitempty"`
	SizeGib       int64                  `protobuf:"varint,3,opt,name=size_gib,json=sizeGib,proto3" json:"size_gib,omitempty"` // 1 or more
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageVolumeResponse) Reset() {
	*x = ManageVolumeResponse{}
	mi := &file_driver_proto_msgTypes[75]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageVolumeResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageVolumeResponse) ProtoMessage() {}

func (x *ManageVolumeResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[75]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageVolumeResponse.ProtoReflect.Descriptor instead.
func (*ManageVolumeResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{75}
}

func (x *ManageVolumeResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ManageVolumeResponse) GetUpdate() *VolumeUpdate {
	if x != nil {
		return x.Update
	}
	return nil
}

func (x *ManageVolumeResponse) GetSizeGib() int64 {
	if x != nil {
		return x.SizeGib
	}
	return 0
}

type ManageableVolumesRequest struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	Call  *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	After string                 `protobuf:"bytes,2,opt,name=after,proto3" json:"after,omitempty"`  // return only references that follow this one in the order of their bytes
	Limit int64                  `protobuf:"varint,3,opt,name=limit,proto3" json:"limit,omitempty"` // return at most so many; 1 or more
	// Known are the volumes of the backend, which the driver leaves out of the list. The agent
	// recognises them by itself if the reference of a volume's data is "volume-" and the
	// volume's id. Drivers with other references declare the capability known.
	Known         []*Volume `protobuf:"bytes,4,rep,name=known,proto3" json:"known,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageableVolumesRequest) Reset() {
	*x = ManageableVolumesRequest{}
	mi := &file_driver_proto_msgTypes[76]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageableVolumesRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageableVolumesRequest) ProtoMessage() {}

func (x *ManageableVolumesRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[76]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageableVolumesRequest.ProtoReflect.Descriptor instead.
func (*ManageableVolumesRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{76}
}

func (x *ManageableVolumesRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *ManageableVolumesRequest) GetAfter() string {
	if x != nil {
		return x.After
	}
	return ""
}

func (x *ManageableVolumesRequest) GetLimit() int64 {
	if x != nil {
		return x.Limit
	}
	return 0
}

func (x *ManageableVolumesRequest) GetKnown() []*Volume {
	if x != nil {
		return x.Known
	}
	return nil
}

type ManageableVolumesResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Volumes       []*ManageableVolume    `protobuf:"bytes,2,rep,name=volumes,proto3" json:"volumes,omitempty"` // ordered by reference; empty at the end of the list
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageableVolumesResponse) Reset() {
	*x = ManageableVolumesResponse{}
	mi := &file_driver_proto_msgTypes[77]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageableVolumesResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageableVolumesResponse) ProtoMessage() {}

func (x *ManageableVolumesResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[77]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageableVolumesResponse.ProtoReflect.Descriptor instead.
func (*ManageableVolumesResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{77}
}

func (x *ManageableVolumesResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ManageableVolumesResponse) GetVolumes() []*ManageableVolume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

// ManageableVolume is data on the storage that could be adopted as a volume.
type ManageableVolume struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Reference     string                 `protobuf:"bytes,1,opt,name=reference,proto3" json:"reference,omitempty"`
	SizeGib       int64                  `protobuf:"varint,2,opt,name=size_gib,json=sizeGib,proto3" json:"size_gib,omitempty"` // size of the resulting volume
	Unsafe        string                 `protobuf:"bytes,3,opt,name=unsafe,proto3" json:"unsafe,omitempty"`                   // why it must not be adopted, for people; empty if it may be
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ManageableVolume) Reset() {
	*x = ManageableVolume{}
	mi := &file_driver_proto_msgTypes[78]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ManageableVolume) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ManageableVolume) ProtoMessage() {}

func (x *ManageableVolume) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[78]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ManageableVolume.ProtoReflect.Descriptor instead.
func (*ManageableVolume) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{78}
}

func (x *ManageableVolume) GetReference() string {
	if x != nil {
		return x.Reference
	}
	return ""
}

func (x *ManageableVolume) GetSizeGib() int64 {
	if x != nil {
		return x.SizeGib
	}
	return 0
}

func (x *ManageableVolume) GetUnsafe() string {
	if x != nil {
		return x.Unsafe
	}
	return ""
}

type RetypeVolumeRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`          // before the change
	Replicated    bool                   `protobuf:"varint,3,opt,name=replicated,proto3" json:"replicated,omitempty"` // after the change
	Type          *VolumeType            `protobuf:"bytes,4,opt,name=type,proto3" json:"type,omitempty"`              // after the change
	Snapshots     []*Snapshot            `protobuf:"bytes,5,rep,name=snapshots,proto3" json:"snapshots,omitempty"`    // its snapshots; the driver skips those that do not exist
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *RetypeVolumeRequest) Reset() {
	*x = RetypeVolumeRequest{}
	mi := &file_driver_proto_msgTypes[79]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *RetypeVolumeRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*RetypeVolumeRequest) ProtoMessage() {}

func (x *RetypeVolumeRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[79]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use RetypeVolumeRequest.ProtoReflect.Descriptor instead.
func (*RetypeVolumeRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{79}
}

func (x *RetypeVolumeRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *RetypeVolumeRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *RetypeVolumeRequest) GetReplicated() bool {
	if x != nil {
		return x.Replicated
	}
	return false
}

func (x *RetypeVolumeRequest) GetType() *VolumeType {
	if x != nil {
		return x.Type
	}
	return nil
}

func (x *RetypeVolumeRequest) GetSnapshots() []*Snapshot {
	if x != nil {
		return x.Snapshots
	}
	return nil
}

// ConnectionRequest names the consumer of a volume.
type ConnectionRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Volume        *Volume                `protobuf:"bytes,2,opt,name=volume,proto3" json:"volume,omitempty"`
	AttachmentId  string                 `protobuf:"bytes,3,opt,name=attachment_id,json=attachmentId,proto3" json:"attachment_id,omitempty"` // UUID
	Connector     []byte                 `protobuf:"bytes,4,opt,name=connector,proto3" json:"connector,omitempty"`                           // what the consumer says about itself, as a JSON object in Cinder's form
	ReadOnly      bool                   `protobuf:"varint,5,opt,name=read_only,json=readOnly,proto3" json:"read_only,omitempty"`
	InitiatorData string                 `protobuf:"bytes,6,opt,name=initiator_data,json=initiatorData,proto3" json:"initiator_data,omitempty"` // with the capability export: what the driver last reported for the connector's "initiator"
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ConnectionRequest) Reset() {
	*x = ConnectionRequest{}
	mi := &file_driver_proto_msgTypes[80]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ConnectionRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ConnectionRequest) ProtoMessage() {}

func (x *ConnectionRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[80]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ConnectionRequest.ProtoReflect.Descriptor instead.
func (*ConnectionRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{80}
}

func (x *ConnectionRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *ConnectionRequest) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *ConnectionRequest) GetAttachmentId() string {
	if x != nil {
		return x.AttachmentId
	}
	return ""
}

func (x *ConnectionRequest) GetConnector() []byte {
	if x != nil {
		return x.Connector
	}
	return nil
}

func (x *ConnectionRequest) GetReadOnly() bool {
	if x != nil {
		return x.ReadOnly
	}
	return false
}

func (x *ConnectionRequest) GetInitiatorData() string {
	if x != nil {
		return x.InitiatorData
	}
	return ""
}

type ConnectionResponse struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Failure *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	// Info is how the consumer reaches the volume: a JSON object in Cinder's form, with
	// "driver_volume_type" and "data", of at most 64 KiB. It may hold secrets.
	Info []byte `protobuf:"bytes,2,opt,name=info,proto3" json:"info,omitempty"`
	// With the capability export, the agent keeps these even if the call has failed.
	Update        *VolumeUpdate `protobuf:"bytes,3,opt,name=update,proto3" json:"update,omitempty"`
	InitiatorData string        `protobuf:"bytes,4,opt,name=initiator_data,json=initiatorData,proto3" json:"initiator_data,omitempty"` // at most 2048 bytes, which the agent encrypts; empty: unchanged
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ConnectionResponse) Reset() {
	*x = ConnectionResponse{}
	mi := &file_driver_proto_msgTypes[81]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ConnectionResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ConnectionResponse) ProtoMessage() {}

func (x *ConnectionResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[81]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ConnectionResponse.ProtoReflect.Descriptor instead.
func (*ConnectionResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{81}
}

func (x *ConnectionResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ConnectionResponse) GetInfo() []byte {
	if x != nil {
		return x.Info
	}
	return nil
}

func (x *ConnectionResponse) GetUpdate() *VolumeUpdate {
	if x != nil {
		return x.Update
	}
	return nil
}

func (x *ConnectionResponse) GetInitiatorData() string {
	if x != nil {
		return x.InitiatorData
	}
	return ""
}

// SiteRequest names a site that is not the active one.
type SiteRequest struct {
	state           protoimpl.MessageState `protogen:"open.v1"`
	Call            *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	BackendId       string                 `protobuf:"bytes,2,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"`
	ActiveBackendId string                 `protobuf:"bytes,3,opt,name=active_backend_id,json=activeBackendId,proto3" json:"active_backend_id,omitempty"`
	Identity        string                 `protobuf:"bytes,4,opt,name=identity,proto3" json:"identity,omitempty"` // identity of the storage that the site is bound to; the driver rejects any other; empty if the site is not bound
	Volumes         []*Volume              `protobuf:"bytes,5,rep,name=volumes,proto3" json:"volumes,omitempty"`   // the replicated volumes that follow the active site
	// The other volumes of the backend: those without replication, and those that have missed
	// a failover. A resync must keep their data. The site may have been lost while one of them
	// became replicated.
	Others        []*Volume `protobuf:"bytes,6,rep,name=others,proto3" json:"others,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *SiteRequest) Reset() {
	*x = SiteRequest{}
	mi := &file_driver_proto_msgTypes[82]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *SiteRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*SiteRequest) ProtoMessage() {}

func (x *SiteRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[82]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use SiteRequest.ProtoReflect.Descriptor instead.
func (*SiteRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{82}
}

func (x *SiteRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *SiteRequest) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *SiteRequest) GetActiveBackendId() string {
	if x != nil {
		return x.ActiveBackendId
	}
	return ""
}

func (x *SiteRequest) GetIdentity() string {
	if x != nil {
		return x.Identity
	}
	return ""
}

func (x *SiteRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *SiteRequest) GetOthers() []*Volume {
	if x != nil {
		return x.Others
	}
	return nil
}

type ResyncResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: the work has begun, or continues
	Left          uint64                 `protobuf:"varint,2,opt,name=left,proto3" json:"left,omitempty"`      // volumes that do not follow the active site yet; 0: all do
	Note          string                 `protobuf:"bytes,3,opt,name=note,proto3" json:"note,omitempty"`       // what the driver is waiting for, for people; may be empty
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ResyncResponse) Reset() {
	*x = ResyncResponse{}
	mi := &file_driver_proto_msgTypes[83]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ResyncResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ResyncResponse) ProtoMessage() {}

func (x *ResyncResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[83]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ResyncResponse.ProtoReflect.Descriptor instead.
func (*ResyncResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{83}
}

func (x *ResyncResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ResyncResponse) GetLeft() uint64 {
	if x != nil {
		return x.Left
	}
	return 0
}

func (x *ResyncResponse) GetNote() string {
	if x != nil {
		return x.Note
	}
	return ""
}

type SitesRequest struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Options []byte                 `protobuf:"bytes,1,opt,name=options,proto3" json:"options,omitempty"` // as in OpenRequest
	// A failover cannot do without these sites. Each gets 15 seconds to answer instead of 2.
	Awaited       []string `protobuf:"bytes,2,rep,name=awaited,proto3" json:"awaited,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *SitesRequest) Reset() {
	*x = SitesRequest{}
	mi := &file_driver_proto_msgTypes[84]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *SitesRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*SitesRequest) ProtoMessage() {}

func (x *SitesRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[84]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use SitesRequest.ProtoReflect.Descriptor instead.
func (*SitesRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{84}
}

func (x *SitesRequest) GetOptions() []byte {
	if x != nil {
		return x.Options
	}
	return nil
}

func (x *SitesRequest) GetAwaited() []string {
	if x != nil {
		return x.Awaited
	}
	return nil
}

type SitesResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Sites         []*Site                `protobuf:"bytes,2,rep,name=sites,proto3" json:"sites,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *SitesResponse) Reset() {
	*x = SitesResponse{}
	mi := &file_driver_proto_msgTypes[85]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *SitesResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*SitesResponse) ProtoMessage() {}

func (x *SitesResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[85]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use SitesResponse.ProtoReflect.Descriptor instead.
func (*SitesResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{85}
}

func (x *SitesResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *SitesResponse) GetSites() []*Site {
	if x != nil {
		return x.Sites
	}
	return nil
}

// Site is a driver's view of one of its sites.
type Site struct {
	state     protoimpl.MessageState `protogen:"open.v1"`
	BackendId string                 `protobuf:"bytes,1,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"`
	// Identity identifies the storage behind the site: 1 to 128 bytes of printable
	// UTF-8. It must stay the same while the storage keeps its data, and be the same
	// for every member. No other site of any cluster may have it. It is empty if the
	// site is unreachable or not set up yet.
	Identity string `protobuf:"bytes,2,opt,name=identity,proto3" json:"identity,omitempty"`
	Token    *Token `protobuf:"bytes,3,opt,name=token,proto3" json:"token,omitempty"`               // greatest token that the site has seen, including tokens of replication groups
	InUse    bool   `protobuf:"varint,4,opt,name=in_use,json=inUse,proto3" json:"in_use,omitempty"` // the storage accepts writes at this site
	Since    *Token `protobuf:"bytes,5,opt,name=since,proto3" json:"since,omitempty"`               // token with which the site was last opened for writes
	Volumes  uint64 `protobuf:"varint,6,opt,name=volumes,proto3" json:"volumes,omitempty"`          // number of volumes at the site
	Error    string `protobuf:"bytes,7,opt,name=error,proto3" json:"error,omitempty"`               // why the site cannot be reached or, if identity is set, cannot be written, for people; empty if neither
	Aside    *Aside `protobuf:"bytes,8,opt,name=aside,proto3" json:"aside,omitempty"`
	// Only with the capability testify.
	Silent        bool   `protobuf:"varint,9,opt,name=silent,proto3" json:"silent,omitempty"`                            // the storage has given no answer at all; a refusal or a late answer is no silence
	Pulse         string `protobuf:"bytes,10,opt,name=pulse,proto3" json:"pulse,omitempty"`                              // read at this site; takes a new value whenever replication has contact with another, also while idle
	PulseEvery    int64  `protobuf:"varint,11,opt,name=pulse_every,json=pulseEvery,proto3" json:"pulse_every,omitempty"` // the usual time between two values, in nanoseconds
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Site) Reset() {
	*x = Site{}
	mi := &file_driver_proto_msgTypes[86]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Site) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Site) ProtoMessage() {}

func (x *Site) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[86]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Site.ProtoReflect.Descriptor instead.
func (*Site) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{86}
}

func (x *Site) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *Site) GetIdentity() string {
	if x != nil {
		return x.Identity
	}
	return ""
}

func (x *Site) GetToken() *Token {
	if x != nil {
		return x.Token
	}
	return nil
}

func (x *Site) GetInUse() bool {
	if x != nil {
		return x.InUse
	}
	return false
}

func (x *Site) GetSince() *Token {
	if x != nil {
		return x.Since
	}
	return nil
}

func (x *Site) GetVolumes() uint64 {
	if x != nil {
		return x.Volumes
	}
	return 0
}

func (x *Site) GetError() string {
	if x != nil {
		return x.Error
	}
	return ""
}

func (x *Site) GetAside() *Aside {
	if x != nil {
		return x.Aside
	}
	return nil
}

func (x *Site) GetSilent() bool {
	if x != nil {
		return x.Silent
	}
	return false
}

func (x *Site) GetPulse() string {
	if x != nil {
		return x.Pulse
	}
	return ""
}

func (x *Site) GetPulseEvery() int64 {
	if x != nil {
		return x.PulseEvery
	}
	return 0
}

// Aside describes data that only one site had when replication was about to overwrite them.
type Aside struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Copies        uint64                 `protobuf:"varint,1,opt,name=copies,proto3" json:"copies,omitempty"` // of volumes and snapshots; 0: nothing is set aside
	Mark          string                 `protobuf:"bytes,2,opt,name=mark,proto3" json:"mark,omitempty"`      // changes whenever the copies do; at most 255 characters
	Where         string                 `protobuf:"bytes,3,opt,name=where,proto3" json:"where,omitempty"`    // how an operator gets at them, for people
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Aside) Reset() {
	*x = Aside{}
	mi := &file_driver_proto_msgTypes[87]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Aside) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Aside) ProtoMessage() {}

func (x *Aside) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[87]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Aside.ProtoReflect.Descriptor instead.
func (*Aside) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{87}
}

func (x *Aside) GetCopies() uint64 {
	if x != nil {
		return x.Copies
	}
	return 0
}

func (x *Aside) GetMark() string {
	if x != nil {
		return x.Mark
	}
	return ""
}

func (x *Aside) GetWhere() string {
	if x != nil {
		return x.Where
	}
	return ""
}

type DiscardRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	BackendId     string                 `protobuf:"bytes,2,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"`
	Mark          string                 `protobuf:"bytes,3,opt,name=mark,proto3" json:"mark,omitempty"` // of the Aside that the operator has given up
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DiscardRequest) Reset() {
	*x = DiscardRequest{}
	mi := &file_driver_proto_msgTypes[88]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DiscardRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DiscardRequest) ProtoMessage() {}

func (x *DiscardRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[88]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DiscardRequest.ProtoReflect.Descriptor instead.
func (*DiscardRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{88}
}

func (x *DiscardRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *DiscardRequest) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *DiscardRequest) GetMark() string {
	if x != nil {
		return x.Mark
	}
	return ""
}

// FindRequest has what the agent's records say. Any of it may be out of date.
type FindRequest struct {
	state           protoimpl.MessageState `protogen:"open.v1"`
	Call            *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	ActiveBackendId string                 `protobuf:"bytes,2,opt,name=active_backend_id,json=activeBackendId,proto3" json:"active_backend_id,omitempty"` // this is certain
	Volumes         []*Volume              `protobuf:"bytes,3,rep,name=volumes,proto3" json:"volumes,omitempty"`
	Snapshots       []*Snapshot            `protobuf:"bytes,4,rep,name=snapshots,proto3" json:"snapshots,omitempty"` // look for each at the site of its volume
	Groups          []*GroupSite           `protobuf:"bytes,5,rep,name=groups,proto3" json:"groups,omitempty"`
	unknownFields   protoimpl.UnknownFields
	sizeCache       protoimpl.SizeCache
}

func (x *FindRequest) Reset() {
	*x = FindRequest{}
	mi := &file_driver_proto_msgTypes[89]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *FindRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*FindRequest) ProtoMessage() {}

func (x *FindRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[89]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use FindRequest.ProtoReflect.Descriptor instead.
func (*FindRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{89}
}

func (x *FindRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *FindRequest) GetActiveBackendId() string {
	if x != nil {
		return x.ActiveBackendId
	}
	return ""
}

func (x *FindRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *FindRequest) GetSnapshots() []*Snapshot {
	if x != nil {
		return x.Snapshots
	}
	return nil
}

func (x *FindRequest) GetGroups() []*GroupSite {
	if x != nil {
		return x.Groups
	}
	return nil
}

// FindResponse may omit what the driver cannot judge. Its record then stays as it is.
type FindResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"`     // absent: done
	Unreached     []string               `protobuf:"bytes,2,rep,name=unreached,proto3" json:"unreached,omitempty"` // sites that did not answer
	Volumes       []*FoundVolume         `protobuf:"bytes,3,rep,name=volumes,proto3" json:"volumes,omitempty"`
	Snapshots     []*FoundSnapshot       `protobuf:"bytes,4,rep,name=snapshots,proto3" json:"snapshots,omitempty"`
	Groups        []*GroupSite           `protobuf:"bytes,5,rep,name=groups,proto3" json:"groups,omitempty"` // where each is open; the site is empty if none of those that answer
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *FindResponse) Reset() {
	*x = FindResponse{}
	mi := &file_driver_proto_msgTypes[90]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *FindResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*FindResponse) ProtoMessage() {}

func (x *FindResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[90]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use FindResponse.ProtoReflect.Descriptor instead.
func (*FindResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{90}
}

func (x *FindResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *FindResponse) GetUnreached() []string {
	if x != nil {
		return x.Unreached
	}
	return nil
}

func (x *FindResponse) GetVolumes() []*FoundVolume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *FindResponse) GetSnapshots() []*FoundSnapshot {
	if x != nil {
		return x.Snapshots
	}
	return nil
}

func (x *FindResponse) GetGroups() []*GroupSite {
	if x != nil {
		return x.Groups
	}
	return nil
}

type GroupSite struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`
	Site          string                 `protobuf:"bytes,2,opt,name=site,proto3" json:"site,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GroupSite) Reset() {
	*x = GroupSite{}
	mi := &file_driver_proto_msgTypes[91]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GroupSite) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GroupSite) ProtoMessage() {}

func (x *GroupSite) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[91]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GroupSite.ProtoReflect.Descriptor instead.
func (*GroupSite) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{91}
}

func (x *GroupSite) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *GroupSite) GetSite() string {
	if x != nil {
		return x.Site
	}
	return ""
}

type FoundVolume struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`
	Site          string                 `protobuf:"bytes,2,opt,name=site,proto3" json:"site,omitempty"`                       // where its newest data are; empty if at none of the sites that answer
	Closed        bool                   `protobuf:"varint,3,opt,name=closed,proto3" json:"closed,omitempty"`                  // only a failover to that site makes it writable
	SizeGib       int64                  `protobuf:"varint,4,opt,name=size_gib,json=sizeGib,proto3" json:"size_gib,omitempty"` // 0: unknown
	Replicated    *bool                  `protobuf:"varint,5,opt,name=replicated,proto3,oneof" json:"replicated,omitempty"`    // absent: unknown
	Update        *VolumeUpdate          `protobuf:"bytes,6,opt,name=update,proto3" json:"update,omitempty"`                   // as for a volume at that site
	Owner         *Owner                 `protobuf:"bytes,7,opt,name=owner,proto3" json:"owner,omitempty"`                     // absent unless RecordOwner has kept one
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *FoundVolume) Reset() {
	*x = FoundVolume{}
	mi := &file_driver_proto_msgTypes[92]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *FoundVolume) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*FoundVolume) ProtoMessage() {}

func (x *FoundVolume) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[92]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use FoundVolume.ProtoReflect.Descriptor instead.
func (*FoundVolume) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{92}
}

func (x *FoundVolume) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *FoundVolume) GetSite() string {
	if x != nil {
		return x.Site
	}
	return ""
}

func (x *FoundVolume) GetClosed() bool {
	if x != nil {
		return x.Closed
	}
	return false
}

func (x *FoundVolume) GetSizeGib() int64 {
	if x != nil {
		return x.SizeGib
	}
	return 0
}

func (x *FoundVolume) GetReplicated() bool {
	if x != nil && x.Replicated != nil {
		return *x.Replicated
	}
	return false
}

func (x *FoundVolume) GetUpdate() *VolumeUpdate {
	if x != nil {
		return x.Update
	}
	return nil
}

func (x *FoundVolume) GetOwner() *Owner {
	if x != nil {
		return x.Owner
	}
	return nil
}

type FoundSnapshot struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`
	Absent        bool                   `protobuf:"varint,2,opt,name=absent,proto3" json:"absent,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *FoundSnapshot) Reset() {
	*x = FoundSnapshot{}
	mi := &file_driver_proto_msgTypes[93]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *FoundSnapshot) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*FoundSnapshot) ProtoMessage() {}

func (x *FoundSnapshot) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[93]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use FoundSnapshot.ProtoReflect.Descriptor instead.
func (*FoundSnapshot) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{93}
}

func (x *FoundSnapshot) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *FoundSnapshot) GetAbsent() bool {
	if x != nil {
		return x.Absent
	}
	return false
}

// StatsResponse is a measurement. Even if the active site has a problem, it has the targets
// that the driver could measure.
type StatsResponse struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// Problem is why the active site is unusable or limited, for example because it has no
	// free space. The member is then shown as error and gets no new volumes.
	Problem                *Failure       `protobuf:"bytes,1,opt,name=problem,proto3" json:"problem,omitempty"`
	At                     int64          `protobuf:"varint,2,opt,name=at,proto3" json:"at,omitempty"`                                                        // time of the measurement: nanoseconds since 1970, UTC; 0 if there was none
	TotalCapacityGib       float64        `protobuf:"fixed64,3,opt,name=total_capacity_gib,json=totalCapacityGib,proto3" json:"total_capacity_gib,omitempty"` // less than 0: unknown, like the next one
	FreeCapacityGib        float64        `protobuf:"fixed64,4,opt,name=free_capacity_gib,json=freeCapacityGib,proto3" json:"free_capacity_gib,omitempty"`
	Targets                []*TargetStats `protobuf:"bytes,5,rep,name=targets,proto3" json:"targets,omitempty"`                                                                 // one for each replication target
	ProvisionedCapacityGib float64        `protobuf:"fixed64,6,opt,name=provisioned_capacity_gib,json=provisionedCapacityGib,proto3" json:"provisioned_capacity_gib,omitempty"` // sum of the sizes of all volumes; 0: unknown
	Thin                   bool           `protobuf:"varint,7,opt,name=thin,proto3" json:"thin,omitempty"`                                                                      // volumes take up only the space that was written
	// What extra specs are matched against: Cinder's capabilities, such as volume_backend_name or
	// QoS_support. A colon joins nested keys. Each change is a log entry, so leave out measurements.
	Offers map[string]*Offer `protobuf:"bytes,8,rep,name=offers,proto3" json:"offers,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"`
	// For each replication group that is at another site, one for each site that must follow it.
	Groups []*TargetStats `protobuf:"bytes,9,rep,name=groups,proto3" json:"groups,omitempty"`
	Strays []*Stray       `protobuf:"bytes,10,rep,name=strays,proto3" json:"strays,omitempty"` // with the capability settle
	// The parts of the backend that volumes are placed in. Without any, the backend is one pool whose
	// space limits nothing until its configuration says so.
	Pools []*Pool `protobuf:"bytes,11,rep,name=pools,proto3" json:"pools,omitempty"`
	// One for each replicated volume and each of its targets, including the volumes of groups. Empty if
	// the driver does not measure single volumes. Otherwise lag and last_sync of a TargetStats cover only
	// the replicating ones, unhealthy counts the broken ones, and healthy is false only if the link as a
	// whole fails.
	Replicas    []*ReplicaStats `protobuf:"bytes,12,rep,name=replicas,proto3" json:"replicas,omitempty"`
	SetupFaults []*SetupFault   `protobuf:"bytes,13,rep,name=setup_faults,json=setupFaults,proto3" json:"setup_faults,omitempty"` // of all sites that the driver reaches
	Journals    []*JournalStats `protobuf:"bytes,14,rep,name=journals,proto3" json:"journals,omitempty"`                          // for each site whose volumes keep unreplicated writes in journals
	// The storage ids of volumes that cannot be read at the active site, as far as the driver has
	// noticed. A policy does not try to complete their failover.
	Unreadable []string `protobuf:"bytes,20,rep,name=unreadable,proto3" json:"unreadable,omitempty"`
	// Some volumes have, or will have, VerifyResponse.at_risk. A forced failover then warns of the risk
	// even if no replica has been compared yet.
	AtRisk bool `protobuf:"varint,30,opt,name=at_risk,json=atRisk,proto3" json:"at_risk,omitempty"`
	// The first copy of a volume that has snapshots can be damaged. A forced failover then names such a
	// volume, unless its replica has been verified.
	FirstCopyAtRisk bool `protobuf:"varint,31,opt,name=first_copy_at_risk,json=firstCopyAtRisk,proto3" json:"first_copy_at_risk,omitempty"`
	// Why a driver with the capability points can take no recovery points, and what to do. It is usually empty.
	NoPoints string `protobuf:"bytes,32,opt,name=no_points,json=noPoints,proto3" json:"no_points,omitempty"`
	// How many snapshots the storage takes for one volume of a recovery point. 0 means 1. Each counts
	// towards the cluster's snapshot rate.
	PointSnapshots uint32 `protobuf:"varint,33,opt,name=point_snapshots,json=pointSnapshots,proto3" json:"point_snapshots,omitempty"`
	// The number of removed snapshots whose space the storage has yet to reclaim, at the site that has the
	// most. The agent takes recovery points more slowly while it is high.
	TrimBacklog   uint64 `protobuf:"varint,34,opt,name=trim_backlog,json=trimBacklog,proto3" json:"trim_backlog,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *StatsResponse) Reset() {
	*x = StatsResponse{}
	mi := &file_driver_proto_msgTypes[94]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *StatsResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*StatsResponse) ProtoMessage() {}

func (x *StatsResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[94]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use StatsResponse.ProtoReflect.Descriptor instead.
func (*StatsResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{94}
}

func (x *StatsResponse) GetProblem() *Failure {
	if x != nil {
		return x.Problem
	}
	return nil
}

func (x *StatsResponse) GetAt() int64 {
	if x != nil {
		return x.At
	}
	return 0
}

func (x *StatsResponse) GetTotalCapacityGib() float64 {
	if x != nil {
		return x.TotalCapacityGib
	}
	return 0
}

func (x *StatsResponse) GetFreeCapacityGib() float64 {
	if x != nil {
		return x.FreeCapacityGib
	}
	return 0
}

func (x *StatsResponse) GetTargets() []*TargetStats {
	if x != nil {
		return x.Targets
	}
	return nil
}

func (x *StatsResponse) GetProvisionedCapacityGib() float64 {
	if x != nil {
		return x.ProvisionedCapacityGib
	}
	return 0
}

func (x *StatsResponse) GetThin() bool {
	if x != nil {
		return x.Thin
	}
	return false
}

func (x *StatsResponse) GetOffers() map[string]*Offer {
	if x != nil {
		return x.Offers
	}
	return nil
}

func (x *StatsResponse) GetGroups() []*TargetStats {
	if x != nil {
		return x.Groups
	}
	return nil
}

func (x *StatsResponse) GetStrays() []*Stray {
	if x != nil {
		return x.Strays
	}
	return nil
}

func (x *StatsResponse) GetPools() []*Pool {
	if x != nil {
		return x.Pools
	}
	return nil
}

func (x *StatsResponse) GetReplicas() []*ReplicaStats {
	if x != nil {
		return x.Replicas
	}
	return nil
}

func (x *StatsResponse) GetSetupFaults() []*SetupFault {
	if x != nil {
		return x.SetupFaults
	}
	return nil
}

func (x *StatsResponse) GetJournals() []*JournalStats {
	if x != nil {
		return x.Journals
	}
	return nil
}

func (x *StatsResponse) GetUnreadable() []string {
	if x != nil {
		return x.Unreadable
	}
	return nil
}

func (x *StatsResponse) GetAtRisk() bool {
	if x != nil {
		return x.AtRisk
	}
	return false
}

func (x *StatsResponse) GetFirstCopyAtRisk() bool {
	if x != nil {
		return x.FirstCopyAtRisk
	}
	return false
}

func (x *StatsResponse) GetNoPoints() string {
	if x != nil {
		return x.NoPoints
	}
	return ""
}

func (x *StatsResponse) GetPointSnapshots() uint32 {
	if x != nil {
		return x.PointSnapshots
	}
	return 0
}

func (x *StatsResponse) GetTrimBacklog() uint64 {
	if x != nil {
		return x.TrimBacklog
	}
	return 0
}

// JournalStats is the space that replication journals take at one site. A journal keeps each write
// until the replica has it. The agent estimates from these figures when a link outage fills the pool.
type JournalStats struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	BackendId     string                 `protobuf:"bytes,1,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"`
	Bytes         uint64                 `protobuf:"varint,2,opt,name=bytes,proto3" json:"bytes,omitempty"`                          // of all journals; may be an estimate
	FreeBytes     uint64                 `protobuf:"varint,3,opt,name=free_bytes,json=freeBytes,proto3" json:"free_bytes,omitempty"` // that the pool of the journals can still store
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *JournalStats) Reset() {
	*x = JournalStats{}
	mi := &file_driver_proto_msgTypes[95]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *JournalStats) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*JournalStats) ProtoMessage() {}

func (x *JournalStats) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[95]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use JournalStats.ProtoReflect.Descriptor instead.
func (*JournalStats) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{95}
}

func (x *JournalStats) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *JournalStats) GetBytes() uint64 {
	if x != nil {
		return x.Bytes
	}
	return 0
}

func (x *JournalStats) GetFreeBytes() uint64 {
	if x != nil {
		return x.FreeBytes
	}
	return 0
}

// ReplicaStats describes the replica of one volume at one replication target.
type ReplicaStats struct {
	state     protoimpl.MessageState `protogen:"open.v1"`
	StorageId string                 `protobuf:"bytes,1,opt,name=storage_id,json=storageId,proto3" json:"storage_id,omitempty"` // the volume's name_id, or else its id
	BackendId string                 `protobuf:"bytes,2,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"` // the site that holds the replica
	State     ReplicaState           `protobuf:"varint,3,opt,name=state,proto3,enum=lockstep.driver.v1.ReplicaState" json:"state,omitempty"`
	// The replica has every write that was acknowledged before this time: nanoseconds since 1970, UTC,
	// on the clock of StatsResponse.at; 0 if unknown.
	RecoveryPoint int64  `protobuf:"varint,4,opt,name=recovery_point,json=recoveryPoint,proto3" json:"recovery_point,omitempty"`
	Error         string `protobuf:"bytes,5,opt,name=error,proto3" json:"error,omitempty"` // why the replica is broken, for people
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ReplicaStats) Reset() {
	*x = ReplicaStats{}
	mi := &file_driver_proto_msgTypes[96]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ReplicaStats) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ReplicaStats) ProtoMessage() {}

func (x *ReplicaStats) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[96]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ReplicaStats.ProtoReflect.Descriptor instead.
func (*ReplicaStats) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{96}
}

func (x *ReplicaStats) GetStorageId() string {
	if x != nil {
		return x.StorageId
	}
	return ""
}

func (x *ReplicaStats) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *ReplicaStats) GetState() ReplicaState {
	if x != nil {
		return x.State
	}
	return ReplicaState_REPLICA_STATE_UNSPECIFIED
}

func (x *ReplicaStats) GetRecoveryPoint() int64 {
	if x != nil {
		return x.RecoveryPoint
	}
	return 0
}

func (x *ReplicaStats) GetError() string {
	if x != nil {
		return x.Error
	}
	return ""
}

// SetupFault is a problem of the storage's configuration or capacity that prevents replication to a site,
// or soon will. A driver also reports faults of the active site, which must receive writes after a failover.
type SetupFault struct {
	state protoimpl.MessageState `protogen:"open.v1"`
	// "pool_mode", "peer", "mirror_daemon", "schedule", "mirror_stalled", "pool_full" (no failover can lead
	// to the site), "pool_nearly_full" (only a warning), or one of the driver's own.
	Code          string `protobuf:"bytes,1,opt,name=code,proto3" json:"code,omitempty"`
	BackendId     string `protobuf:"bytes,2,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"` // the site that cannot receive, or whose setting is wrong
	Message       string `protobuf:"bytes,3,opt,name=message,proto3" json:"message,omitempty"`                      // what is wrong, as a phrase without a final period
	Remedy        string `protobuf:"bytes,4,opt,name=remedy,proto3" json:"remedy,omitempty"`                        // what the operator should do, such as a command
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *SetupFault) Reset() {
	*x = SetupFault{}
	mi := &file_driver_proto_msgTypes[97]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *SetupFault) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*SetupFault) ProtoMessage() {}

func (x *SetupFault) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[97]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use SetupFault.ProtoReflect.Descriptor instead.
func (*SetupFault) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{97}
}

func (x *SetupFault) GetCode() string {
	if x != nil {
		return x.Code
	}
	return ""
}

func (x *SetupFault) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *SetupFault) GetMessage() string {
	if x != nil {
		return x.Message
	}
	return ""
}

func (x *SetupFault) GetRemedy() string {
	if x != nil {
		return x.Remedy
	}
	return ""
}

// Pool has what Cinder's scheduler reads, by Cinder's names.
type Pool struct {
	state                    protoimpl.MessageState `protogen:"open.v1"`
	Name                     string                 `protobuf:"bytes,1,opt,name=name,proto3" json:"name,omitempty"`                                                     // empty if the backend has no other
	TotalCapacityGib         float64                `protobuf:"fixed64,2,opt,name=total_capacity_gib,json=totalCapacityGib,proto3" json:"total_capacity_gib,omitempty"` // less than 0: unknown, like the next two; may be infinite, like the next one
	FreeCapacityGib          float64                `protobuf:"fixed64,3,opt,name=free_capacity_gib,json=freeCapacityGib,proto3" json:"free_capacity_gib,omitempty"`
	ProvisionedCapacityGib   float64                `protobuf:"fixed64,4,opt,name=provisioned_capacity_gib,json=provisionedCapacityGib,proto3" json:"provisioned_capacity_gib,omitempty"`
	Thin                     bool                   `protobuf:"varint,5,opt,name=thin,proto3" json:"thin,omitempty"`
	ReservedPercentage       int64                  `protobuf:"varint,6,opt,name=reserved_percentage,json=reservedPercentage,proto3" json:"reserved_percentage,omitempty"`
	MaxOverSubscriptionRatio string                 `protobuf:"bytes,7,opt,name=max_over_subscription_ratio,json=maxOverSubscriptionRatio,proto3" json:"max_over_subscription_ratio,omitempty"` // a number or "auto"; empty: 20
	FilterFunction           string                 `protobuf:"bytes,8,opt,name=filter_function,json=filterFunction,proto3" json:"filter_function,omitempty"`
	GoodnessFunction         string                 `protobuf:"bytes,9,opt,name=goodness_function,json=goodnessFunction,proto3" json:"goodness_function,omitempty"`
	Offers                   map[string]*Offer      `protobuf:"bytes,10,rep,name=offers,proto3" json:"offers,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"`   // of a pool with a name, in place of StatsResponse.offers
	Figures                  map[string]string      `protobuf:"bytes,11,rep,name=figures,proto3" json:"figures,omitempty" protobuf_key:"bytes,1,opt,name=key" protobuf_val:"bytes,2,opt,name=value"` // further measurements, which functions read as capabilities.NAME
	unknownFields            protoimpl.UnknownFields
	sizeCache                protoimpl.SizeCache
}

func (x *Pool) Reset() {
	*x = Pool{}
	mi := &file_driver_proto_msgTypes[98]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Pool) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Pool) ProtoMessage() {}

func (x *Pool) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[98]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Pool.ProtoReflect.Descriptor instead.
func (*Pool) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{98}
}

func (x *Pool) GetName() string {
	if x != nil {
		return x.Name
	}
	return ""
}

func (x *Pool) GetTotalCapacityGib() float64 {
	if x != nil {
		return x.TotalCapacityGib
	}
	return 0
}

func (x *Pool) GetFreeCapacityGib() float64 {
	if x != nil {
		return x.FreeCapacityGib
	}
	return 0
}

func (x *Pool) GetProvisionedCapacityGib() float64 {
	if x != nil {
		return x.ProvisionedCapacityGib
	}
	return 0
}

func (x *Pool) GetThin() bool {
	if x != nil {
		return x.Thin
	}
	return false
}

func (x *Pool) GetReservedPercentage() int64 {
	if x != nil {
		return x.ReservedPercentage
	}
	return 0
}

func (x *Pool) GetMaxOverSubscriptionRatio() string {
	if x != nil {
		return x.MaxOverSubscriptionRatio
	}
	return ""
}

func (x *Pool) GetFilterFunction() string {
	if x != nil {
		return x.FilterFunction
	}
	return ""
}

func (x *Pool) GetGoodnessFunction() string {
	if x != nil {
		return x.GoodnessFunction
	}
	return ""
}

func (x *Pool) GetOffers() map[string]*Offer {
	if x != nil {
		return x.Offers
	}
	return nil
}

func (x *Pool) GetFigures() map[string]string {
	if x != nil {
		return x.Figures
	}
	return nil
}

type Offer struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Values        []string               `protobuf:"bytes,1,rep,name=values,proto3" json:"values,omitempty"` // a spec must match one; booleans are "True" or "False"
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Offer) Reset() {
	*x = Offer{}
	mi := &file_driver_proto_msgTypes[99]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Offer) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Offer) ProtoMessage() {}

func (x *Offer) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[99]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Offer.ProtoReflect.Descriptor instead.
func (*Offer) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{99}
}

func (x *Offer) GetValues() []string {
	if x != nil {
		return x.Values
	}
	return nil
}

type TargetStats struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	BackendId     string                 `protobuf:"bytes,1,opt,name=backend_id,json=backendId,proto3" json:"backend_id,omitempty"`
	Healthy       bool                   `protobuf:"varint,2,opt,name=healthy,proto3" json:"healthy,omitempty"`                         // the target follows the active site
	LastSync      int64                  `protobuf:"varint,3,opt,name=last_sync,json=lastSync,proto3" json:"last_sync,omitempty"`       // last time at which the target had all data: nanoseconds since 1970, UTC; 0 if never
	Lag           int64                  `protobuf:"varint,4,opt,name=lag,proto3" json:"lag,omitempty"`                                 // age in nanoseconds of the oldest write that the target may lack; negative if unknown
	Error         string                 `protobuf:"bytes,5,opt,name=error,proto3" json:"error,omitempty"`                              // why the target is not healthy, for people
	Unknown       bool                   `protobuf:"varint,6,opt,name=unknown,proto3" json:"unknown,omitempty"`                         // the driver could not find out whether the target is healthy
	ObservedAt    int64                  `protobuf:"varint,7,opt,name=observed_at,json=observedAt,proto3" json:"observed_at,omitempty"` // when the storage last reported the health: nanoseconds since 1970, UTC; 0: at the time of the measurement
	Volumes       uint64                 `protobuf:"varint,8,opt,name=volumes,proto3" json:"volumes,omitempty"`                         // number of replicated volumes; 0: not counted
	Unhealthy     uint64                 `protobuf:"varint,9,opt,name=unhealthy,proto3" json:"unhealthy,omitempty"`                     // number of those that do not follow
	Group         string                 `protobuf:"bytes,10,opt,name=group,proto3" json:"group,omitempty"`                             // only in StatsResponse.groups
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *TargetStats) Reset() {
	*x = TargetStats{}
	mi := &file_driver_proto_msgTypes[100]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *TargetStats) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*TargetStats) ProtoMessage() {}

func (x *TargetStats) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[100]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use TargetStats.ProtoReflect.Descriptor instead.
func (*TargetStats) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{100}
}

func (x *TargetStats) GetBackendId() string {
	if x != nil {
		return x.BackendId
	}
	return ""
}

func (x *TargetStats) GetHealthy() bool {
	if x != nil {
		return x.Healthy
	}
	return false
}

func (x *TargetStats) GetLastSync() int64 {
	if x != nil {
		return x.LastSync
	}
	return 0
}

func (x *TargetStats) GetLag() int64 {
	if x != nil {
		return x.Lag
	}
	return 0
}

func (x *TargetStats) GetError() string {
	if x != nil {
		return x.Error
	}
	return ""
}

func (x *TargetStats) GetUnknown() bool {
	if x != nil {
		return x.Unknown
	}
	return false
}

func (x *TargetStats) GetObservedAt() int64 {
	if x != nil {
		return x.ObservedAt
	}
	return 0
}

func (x *TargetStats) GetVolumes() uint64 {
	if x != nil {
		return x.Volumes
	}
	return 0
}

func (x *TargetStats) GetUnhealthy() uint64 {
	if x != nil {
		return x.Unhealthy
	}
	return 0
}

func (x *TargetStats) GetGroup() string {
	if x != nil {
		return x.Group
	}
	return ""
}

// FailoverRequest requests the promotion of a site.
type FailoverRequest struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Call    *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`        // its token is that of the epoch after the failover
	Id      string                 `protobuf:"bytes,2,opt,name=id,proto3" json:"id,omitempty"`            // id of the failover
	From    string                 `protobuf:"bytes,3,opt,name=from,proto3" json:"from,omitempty"`        // active site before the failover
	Target  string                 `protobuf:"bytes,4,opt,name=target,proto3" json:"target,omitempty"`    // the site to promote; "default" is the primary
	Planned bool                   `protobuf:"varint,5,opt,name=planned,proto3" json:"planned,omitempty"` // no data may be lost: refuse the failover if it would lose any
	Volumes []*Volume              `protobuf:"bytes,6,rep,name=volumes,proto3" json:"volumes,omitempty"`  // the replicated volumes of the backend, or of the group; one that has missed a failover is at the target already
	Group   string                 `protobuf:"bytes,7,opt,name=group,proto3" json:"group,omitempty"`      // the replication group that fails over alone: no other site may change; empty: the whole backend fails over
	Groups  []*GroupMove           `protobuf:"bytes,8,rep,name=groups,proto3" json:"groups,omitempty"`    // the replication groups to move: only group, or all groups of the backend
	// Identity identifies the storage that the target is bound to. It is empty if the
	// target is not bound. If the target has another identity, the driver returns
	// INVALID_REPLICATION_TARGET before it changes anything there.
	Identity string `protobuf:"bytes,9,opt,name=identity,proto3" json:"identity,omitempty"`
	// The other volumes of the backend, or of the group: those without replication, and those
	// that have missed a failover and are not at the target. The site of each must keep its
	// data. A copy at another site is older: it must not be promoted, nor replicated to that site.
	Others []*Volume `protobuf:"bytes,10,rep,name=others,proto3" json:"others,omitempty"`
	// The call completes an earlier failover, whose result had pending volumes. It is forced, from
	// equals target, and volumes has only those that are not open there yet. The driver closes each
	// at its site if that answers, promotes it, and reports the state of that site in old_site.
	// Servers use the other volumes meanwhile, and must not be disturbed.
	Completes     bool `protobuf:"varint,11,opt,name=completes,proto3" json:"completes,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *FailoverRequest) Reset() {
	*x = FailoverRequest{}
	mi := &file_driver_proto_msgTypes[101]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *FailoverRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*FailoverRequest) ProtoMessage() {}

func (x *FailoverRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[101]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use FailoverRequest.ProtoReflect.Descriptor instead.
func (*FailoverRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{101}
}

func (x *FailoverRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *FailoverRequest) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *FailoverRequest) GetFrom() string {
	if x != nil {
		return x.From
	}
	return ""
}

func (x *FailoverRequest) GetTarget() string {
	if x != nil {
		return x.Target
	}
	return ""
}

func (x *FailoverRequest) GetPlanned() bool {
	if x != nil {
		return x.Planned
	}
	return false
}

func (x *FailoverRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *FailoverRequest) GetGroup() string {
	if x != nil {
		return x.Group
	}
	return ""
}

func (x *FailoverRequest) GetGroups() []*GroupMove {
	if x != nil {
		return x.Groups
	}
	return nil
}

func (x *FailoverRequest) GetIdentity() string {
	if x != nil {
		return x.Identity
	}
	return ""
}

func (x *FailoverRequest) GetOthers() []*Volume {
	if x != nil {
		return x.Others
	}
	return nil
}

func (x *FailoverRequest) GetCompletes() bool {
	if x != nil {
		return x.Completes
	}
	return false
}

// GroupMove is the move of one replication group in a failover.
type GroupMove struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Id            string                 `protobuf:"bytes,1,opt,name=id,proto3" json:"id,omitempty"`
	From          string                 `protobuf:"bytes,2,opt,name=from,proto3" json:"from,omitempty"`     // active site of the group
	Target        string                 `protobuf:"bytes,3,opt,name=target,proto3" json:"target,omitempty"` // may equal from
	Group         *Group                 `protobuf:"bytes,4,opt,name=group,proto3" json:"group,omitempty"`   // absent unless the storage keeps it
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *GroupMove) Reset() {
	*x = GroupMove{}
	mi := &file_driver_proto_msgTypes[102]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *GroupMove) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*GroupMove) ProtoMessage() {}

func (x *GroupMove) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[102]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use GroupMove.ProtoReflect.Descriptor instead.
func (*GroupMove) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{102}
}

func (x *GroupMove) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *GroupMove) GetFrom() string {
	if x != nil {
		return x.From
	}
	return ""
}

func (x *GroupMove) GetTarget() string {
	if x != nil {
		return x.Target
	}
	return ""
}

func (x *GroupMove) GetGroup() *Group {
	if x != nil {
		return x.Group
	}
	return nil
}

type FailoverResponse struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Failure *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Volumes []*VolumeResult        `protobuf:"bytes,2,rep,name=volumes,proto3" json:"volumes,omitempty"` // may omit volumes that need no update
	OldSite OldSite                `protobuf:"varint,3,opt,name=old_site,json=oldSite,proto3,enum=lockstep.driver.v1.OldSite" json:"old_site,omitempty"`
	// The ids of snapshots that have other bytes at the target than they had at the old site.
	ChangedSnapshots []string `protobuf:"bytes,4,rep,name=changed_snapshots,json=changedSnapshots,proto3" json:"changed_snapshots,omitempty"`
	unknownFields    protoimpl.UnknownFields
	sizeCache        protoimpl.SizeCache
}

func (x *FailoverResponse) Reset() {
	*x = FailoverResponse{}
	mi := &file_driver_proto_msgTypes[103]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *FailoverResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*FailoverResponse) ProtoMessage() {}

func (x *FailoverResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[103]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use FailoverResponse.ProtoReflect.Descriptor instead.
func (*FailoverResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{103}
}

func (x *FailoverResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *FailoverResponse) GetVolumes() []*VolumeResult {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *FailoverResponse) GetOldSite() OldSite {
	if x != nil {
		return x.OldSite
	}
	return OldSite_OLD_SITE_UNSPECIFIED
}

func (x *FailoverResponse) GetChangedSnapshots() []string {
	if x != nil {
		return x.ChangedSnapshots
	}
	return nil
}

// VolumeResult is the outcome of a failover for one volume.
type VolumeResult struct {
	state    protoimpl.MessageState `protogen:"open.v1"`
	VolumeId string                 `protobuf:"bytes,1,opt,name=volume_id,json=volumeId,proto3" json:"volume_id,omitempty"`
	Failed   bool                   `protobuf:"varint,2,opt,name=failed,proto3" json:"failed,omitempty"` // the volume was not promoted
	Error    string                 `protobuf:"bytes,3,opt,name=error,proto3" json:"error,omitempty"`    // why it was not promoted, for people
	Update   *VolumeUpdate          `protobuf:"bytes,4,opt,name=update,proto3" json:"update,omitempty"`
	// The volume was promoted with complete data that are older than its last
	// ReplicaStats.recovery_point, by an unknown time.
	RolledBack bool `protobuf:"varint,5,opt,name=rolled_back,json=rolledBack,proto3" json:"rolled_back,omitempty"`
	// With failed, in a forced failover: the replica cannot be read now, and a later call may promote
	// it. See FailoverRequest.completes.
	Pending bool `protobuf:"varint,8,opt,name=pending,proto3" json:"pending,omitempty"`
	// In a forced failover: the old site has stopped its writers, and the replica has every write which
	// that site acknowledged. If all disks of an instance have that, they need no recovery point.
	HasAllWrites  bool `protobuf:"varint,9,opt,name=has_all_writes,json=hasAllWrites,proto3" json:"has_all_writes,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *VolumeResult) Reset() {
	*x = VolumeResult{}
	mi := &file_driver_proto_msgTypes[104]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *VolumeResult) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*VolumeResult) ProtoMessage() {}

func (x *VolumeResult) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[104]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use VolumeResult.ProtoReflect.Descriptor instead.
func (*VolumeResult) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{104}
}

func (x *VolumeResult) GetVolumeId() string {
	if x != nil {
		return x.VolumeId
	}
	return ""
}

func (x *VolumeResult) GetFailed() bool {
	if x != nil {
		return x.Failed
	}
	return false
}

func (x *VolumeResult) GetError() string {
	if x != nil {
		return x.Error
	}
	return ""
}

func (x *VolumeResult) GetUpdate() *VolumeUpdate {
	if x != nil {
		return x.Update
	}
	return nil
}

func (x *VolumeResult) GetRolledBack() bool {
	if x != nil {
		return x.RolledBack
	}
	return false
}

func (x *VolumeResult) GetPending() bool {
	if x != nil {
		return x.Pending
	}
	return false
}

func (x *VolumeResult) GetHasAllWrites() bool {
	if x != nil {
		return x.HasAllWrites
	}
	return false
}

type FailoverCompletedRequest struct {
	state           protoimpl.MessageState `protogen:"open.v1"`
	Call            *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	ActiveBackendId string                 `protobuf:"bytes,2,opt,name=active_backend_id,json=activeBackendId,proto3" json:"active_backend_id,omitempty"` // never empty: "default" after a failback
	Identity        string                 `protobuf:"bytes,3,opt,name=identity,proto3" json:"identity,omitempty"`                                        // identity of the storage that the site is bound to; the driver rejects any other; empty if the site is not bound
	// The replication groups whose committed site is not the backend's. Replication must flow only
	// from a committed site, because another one may be open after a failover that has failed.
	Groups []*GroupSite `protobuf:"bytes,4,rep,name=groups,proto3" json:"groups,omitempty"`
	// The sites come from an import, so no call of Failover has led there. A driver that keeps its
	// own record of the open site corrects it. It promotes nothing.
	Inherited     bool `protobuf:"varint,5,opt,name=inherited,proto3" json:"inherited,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *FailoverCompletedRequest) Reset() {
	*x = FailoverCompletedRequest{}
	mi := &file_driver_proto_msgTypes[105]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *FailoverCompletedRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*FailoverCompletedRequest) ProtoMessage() {}

func (x *FailoverCompletedRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[105]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use FailoverCompletedRequest.ProtoReflect.Descriptor instead.
func (*FailoverCompletedRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{105}
}

func (x *FailoverCompletedRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *FailoverCompletedRequest) GetActiveBackendId() string {
	if x != nil {
		return x.ActiveBackendId
	}
	return ""
}

func (x *FailoverCompletedRequest) GetIdentity() string {
	if x != nil {
		return x.Identity
	}
	return ""
}

func (x *FailoverCompletedRequest) GetGroups() []*GroupSite {
	if x != nil {
		return x.Groups
	}
	return nil
}

func (x *FailoverCompletedRequest) GetInherited() bool {
	if x != nil {
		return x.Inherited
	}
	return false
}

// DemoteRequest requests that the active site be closed for writes.
type DemoteRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Id            string                 `protobuf:"bytes,2,opt,name=id,proto3" json:"id,omitempty"`         // id of the failover
	From          string                 `protobuf:"bytes,3,opt,name=from,proto3" json:"from,omitempty"`     // active site
	Target        string                 `protobuf:"bytes,4,opt,name=target,proto3" json:"target,omitempty"` // site that becomes active next
	Volumes       []*Volume              `protobuf:"bytes,5,rep,name=volumes,proto3" json:"volumes,omitempty"`
	Group         string                 `protobuf:"bytes,6,opt,name=group,proto3" json:"group,omitempty"` // as in FailoverRequest
	Groups        []*GroupMove           `protobuf:"bytes,7,rep,name=groups,proto3" json:"groups,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *DemoteRequest) Reset() {
	*x = DemoteRequest{}
	mi := &file_driver_proto_msgTypes[106]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *DemoteRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*DemoteRequest) ProtoMessage() {}

func (x *DemoteRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[106]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use DemoteRequest.ProtoReflect.Descriptor instead.
func (*DemoteRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{106}
}

func (x *DemoteRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *DemoteRequest) GetId() string {
	if x != nil {
		return x.Id
	}
	return ""
}

func (x *DemoteRequest) GetFrom() string {
	if x != nil {
		return x.From
	}
	return ""
}

func (x *DemoteRequest) GetTarget() string {
	if x != nil {
		return x.Target
	}
	return ""
}

func (x *DemoteRequest) GetVolumes() []*Volume {
	if x != nil {
		return x.Volumes
	}
	return nil
}

func (x *DemoteRequest) GetGroup() string {
	if x != nil {
		return x.Group
	}
	return ""
}

func (x *DemoteRequest) GetGroups() []*GroupMove {
	if x != nil {
		return x.Groups
	}
	return nil
}

type BlocksJob struct {
	state    protoimpl.MessageState `protogen:"open.v1"`
	Call     *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"`
	Job      string                 `protobuf:"bytes,2,opt,name=job,proto3" json:"job,omitempty"` // UUID
	Volume   *Volume                `protobuf:"bytes,3,opt,name=volume,proto3" json:"volume,omitempty"`
	Snapshot *Snapshot              `protobuf:"bytes,4,opt,name=snapshot,proto3" json:"snapshot,omitempty"` // if present, read it in place of the volume
	Write    bool                   `protobuf:"varint,5,opt,name=write,proto3" json:"write,omitempty"`      // no server uses the volume
	Freeze   bool                   `protobuf:"varint,6,opt,name=freeze,proto3" json:"freeze,omitempty"`    // a server may write: read the volume as it was when the job was first opened
	// The job was open before. If the active site lacks its whole frozen copy, OpenBlocks fails with
	// NOT_FOUND, and makes no new one.
	Resume bool   `protobuf:"varint,7,opt,name=resume,proto3" json:"resume,omitempty"`
	Track  bool   `protobuf:"varint,8,opt,name=track,proto3" json:"track,omitempty"` // a later job may name this one as since
	Since  string `protobuf:"bytes,9,opt,name=since,proto3" json:"since,omitempty"`  // an earlier job on this volume; the driver may have forgotten it
	Note   string `protobuf:"bytes,10,opt,name=note,proto3" json:"note,omitempty"`   // the last one that OpenBlocks has returned
	// With write: the job gives all its bytes to a volume that need not exist yet. No replica may pass
	// for whole with a part of them. The draft may begin with any bytes.
	Draft         bool `protobuf:"varint,11,opt,name=draft,proto3" json:"draft,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *BlocksJob) Reset() {
	*x = BlocksJob{}
	mi := &file_driver_proto_msgTypes[107]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *BlocksJob) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*BlocksJob) ProtoMessage() {}

func (x *BlocksJob) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[107]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use BlocksJob.ProtoReflect.Descriptor instead.
func (*BlocksJob) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{107}
}

func (x *BlocksJob) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *BlocksJob) GetJob() string {
	if x != nil {
		return x.Job
	}
	return ""
}

func (x *BlocksJob) GetVolume() *Volume {
	if x != nil {
		return x.Volume
	}
	return nil
}

func (x *BlocksJob) GetSnapshot() *Snapshot {
	if x != nil {
		return x.Snapshot
	}
	return nil
}

func (x *BlocksJob) GetWrite() bool {
	if x != nil {
		return x.Write
	}
	return false
}

func (x *BlocksJob) GetFreeze() bool {
	if x != nil {
		return x.Freeze
	}
	return false
}

func (x *BlocksJob) GetResume() bool {
	if x != nil {
		return x.Resume
	}
	return false
}

func (x *BlocksJob) GetTrack() bool {
	if x != nil {
		return x.Track
	}
	return false
}

func (x *BlocksJob) GetSince() string {
	if x != nil {
		return x.Since
	}
	return ""
}

func (x *BlocksJob) GetNote() string {
	if x != nil {
		return x.Note
	}
	return ""
}

func (x *BlocksJob) GetDraft() bool {
	if x != nil {
		return x.Draft
	}
	return false
}

type OpenBlocksResponse struct {
	state   protoimpl.MessageState `protogen:"open.v1"`
	Failure *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Size    int64                  `protobuf:"varint,2,opt,name=size,proto3" json:"size,omitempty"`      // in bytes
	// What another process must know to continue or close the job, in at most 16 KiB. It enters the
	// log, so it holds no secret.
	Note string `protobuf:"bytes,3,opt,name=note,proto3" json:"note,omitempty"`
	// The job is not open yet. The agent commits the note and repeats the call, up to 16 times. So a
	// driver can record an attachment before it makes it.
	Again         bool `protobuf:"varint,4,opt,name=again,proto3" json:"again,omitempty"`
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *OpenBlocksResponse) Reset() {
	*x = OpenBlocksResponse{}
	mi := &file_driver_proto_msgTypes[108]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *OpenBlocksResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*OpenBlocksResponse) ProtoMessage() {}

func (x *OpenBlocksResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[108]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use OpenBlocksResponse.ProtoReflect.Descriptor instead.
func (*OpenBlocksResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{108}
}

func (x *OpenBlocksResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *OpenBlocksResponse) GetSize() int64 {
	if x != nil {
		return x.Size
	}
	return 0
}

func (x *OpenBlocksResponse) GetNote() string {
	if x != nil {
		return x.Note
	}
	return ""
}

func (x *OpenBlocksResponse) GetAgain() bool {
	if x != nil {
		return x.Again
	}
	return false
}

// BlocksRequest names a range of an open job. It lies within the size, and need not be aligned.
type BlocksRequest struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Call          *Call                  `protobuf:"bytes,1,opt,name=call,proto3" json:"call,omitempty"` // has the token with which the job was opened
	Job           string                 `protobuf:"bytes,2,opt,name=job,proto3" json:"job,omitempty"`
	Offset        int64                  `protobuf:"varint,3,opt,name=offset,proto3" json:"offset,omitempty"` // in bytes, like the length
	Length        int64                  `protobuf:"varint,4,opt,name=length,proto3" json:"length,omitempty"`
	Data          []byte                 `protobuf:"bytes,5,opt,name=data,proto3" json:"data,omitempty"` // for WriteBlocks: the whole range
	Sum           bool                   `protobuf:"varint,6,opt,name=sum,proto3" json:"sum,omitempty"`  // for ReadBlocks: the sum would do; a driver may ignore this
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *BlocksRequest) Reset() {
	*x = BlocksRequest{}
	mi := &file_driver_proto_msgTypes[109]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *BlocksRequest) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*BlocksRequest) ProtoMessage() {}

func (x *BlocksRequest) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[109]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use BlocksRequest.ProtoReflect.Descriptor instead.
func (*BlocksRequest) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{109}
}

func (x *BlocksRequest) GetCall() *Call {
	if x != nil {
		return x.Call
	}
	return nil
}

func (x *BlocksRequest) GetJob() string {
	if x != nil {
		return x.Job
	}
	return ""
}

func (x *BlocksRequest) GetOffset() int64 {
	if x != nil {
		return x.Offset
	}
	return 0
}

func (x *BlocksRequest) GetLength() int64 {
	if x != nil {
		return x.Length
	}
	return 0
}

func (x *BlocksRequest) GetData() []byte {
	if x != nil {
		return x.Data
	}
	return nil
}

func (x *BlocksRequest) GetSum() bool {
	if x != nil {
		return x.Sum
	}
	return false
}

type Extent struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Offset        int64                  `protobuf:"varint,1,opt,name=offset,proto3" json:"offset,omitempty"` // in bytes from the start of the disk
	Length        int64                  `protobuf:"varint,2,opt,name=length,proto3" json:"length,omitempty"` // 1 or more
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *Extent) Reset() {
	*x = Extent{}
	mi := &file_driver_proto_msgTypes[110]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *Extent) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*Extent) ProtoMessage() {}

func (x *Extent) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[110]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use Extent.ProtoReflect.Descriptor instead.
func (*Extent) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{110}
}

func (x *Extent) GetOffset() int64 {
	if x != nil {
		return x.Offset
	}
	return 0
}

func (x *Extent) GetLength() int64 {
	if x != nil {
		return x.Length
	}
	return 0
}

type ExtentsResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Extents       []*Extent              `protobuf:"bytes,2,rep,name=extents,proto3" json:"extents,omitempty"` // within the range, in order and without overlaps
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ExtentsResponse) Reset() {
	*x = ExtentsResponse{}
	mi := &file_driver_proto_msgTypes[111]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ExtentsResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ExtentsResponse) ProtoMessage() {}

func (x *ExtentsResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[111]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ExtentsResponse.ProtoReflect.Descriptor instead.
func (*ExtentsResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{111}
}

func (x *ExtentsResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ExtentsResponse) GetExtents() []*Extent {
	if x != nil {
		return x.Extents
	}
	return nil
}

type ReadBlocksResponse struct {
	state         protoimpl.MessageState `protogen:"open.v1"`
	Failure       *Failure               `protobuf:"bytes,1,opt,name=failure,proto3" json:"failure,omitempty"` // absent: done
	Data          []byte                 `protobuf:"bytes,2,opt,name=data,proto3" json:"data,omitempty"`       // the whole range
	Sum           []byte                 `protobuf:"bytes,3,opt,name=sum,proto3" json:"sum,omitempty"`         // in place of the data, if asked for: their XXH64 with the seed 0, big-endian
	unknownFields protoimpl.UnknownFields
	sizeCache     protoimpl.SizeCache
}

func (x *ReadBlocksResponse) Reset() {
	*x = ReadBlocksResponse{}
	mi := &file_driver_proto_msgTypes[112]
	ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
	ms.StoreMessageInfo(mi)
}

func (x *ReadBlocksResponse) String() string {
	return protoimpl.X.MessageStringOf(x)
}

func (*ReadBlocksResponse) ProtoMessage() {}

func (x *ReadBlocksResponse) ProtoReflect() protoreflect.Message {
	mi := &file_driver_proto_msgTypes[112]
	if x != nil {
		ms := protoimpl.X.MessageStateOf(protoimpl.Pointer(x))
		if ms.LoadMessageInfo() == nil {
			ms.StoreMessageInfo(mi)
		}
		return ms
	}
	return mi.MessageOf(x)
}

// Deprecated: Use ReadBlocksResponse.ProtoReflect.Descriptor instead.
func (*ReadBlocksResponse) Descriptor() ([]byte, []int) {
	return file_driver_proto_rawDescGZIP(), []int{112}
}

func (x *ReadBlocksResponse) GetFailure() *Failure {
	if x != nil {
		return x.Failure
	}
	return nil
}

func (x *ReadBlocksResponse) GetData() []byte {
	if x != nil {
		return x.Data
	}
	return nil
}

func (x *ReadBlocksResponse) GetSum() []byte {
	if x != nil {
		return x.Sum
	}
	return nil
}

var File_driver_proto protoreflect.FileDescriptor

const file_driver_proto_rawDesc = "" +
	"\n" +
	"\fdriver.proto\x12\x12lockstep.driver.v1\"\x8d\x01\n" +
	"\vTendRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x121\n" +
	"\x06in_use\x18\x02 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\x05inUse\x12\x1d\n" +
	"\n" +
	"rpo_target\x18\x03 \x01(\x03R\trpoTarget\"\x87\x03\n" +
	"\x05Group\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x12\n" +
	"\x04name\x18\x02 \x01(\tR\x04name\x12 \n" +
	"\vdescription\x18\x03 \x01(\tR\vdescription\x12\x1d\n" +
	"\n" +
	"project_id\x18\x04 \x01(\tR\tprojectId\x12\x17\n" +
	"\auser_id\x18\x05 \x01(\tR\x06userId\x12\x1d\n" +
	"\n" +
	"created_at\x18\x06 \x01(\x03R\tcreatedAt\x12\x16\n" +
	"\x06status\x18\a \x01(\tR\x06status\x12-\n" +
	"\x12replication_status\x18\b \x01(\tR\x11replicationStatus\x122\n" +
	"\x04type\x18\t \x01(\v2\x1e.lockstep.driver.v1.VolumeTypeR\x04type\x12A\n" +
	"\fvolume_types\x18\n" +
	" \x03(\v2\x1e.lockstep.driver.v1.VolumeTypeR\vvolumeTypes\x12#\n" +
	"\rprovider_data\x18\v \x01(\tR\fproviderData\"\x8d\x02\n" +
	"\x12ChangeGroupRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x16\n" +
	"\x06change\x18\x02 \x01(\tR\x06change\x12/\n" +
	"\x05group\x18\x03 \x01(\v2\x19.lockstep.driver.v1.GroupR\x05group\x124\n" +
	"\avolumes\x18\x04 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x12\x14\n" +
	"\x05added\x18\x05 \x03(\tR\x05added\x124\n" +
	"\aremoved\x18\x06 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\aremoved\"\xa4\x01\n" +
	"\rGroupResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12(\n" +
	"\rprovider_data\x18\x02 \x01(\tH\x00R\fproviderData\x88\x01\x01\x12 \n" +
	"\vreplicating\x18\x03 \x01(\bR\vreplicatingB\x10\n" +
	"\x0e_provider_data\"\xce\x01\n" +
	"\x05Image\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x1f\n" +
	"\vdisk_format\x18\x02 \x01(\tR\n" +
	"diskFormat\x12)\n" +
	"\x10container_format\x18\x03 \x01(\tR\x0fcontainerFormat\x12\x12\n" +
	"\x04size\x18\x04 \x01(\x03R\x04size\x12%\n" +
	"\x0ehash_algorithm\x18\x05 \x01(\tR\rhashAlgorithm\x12\x12\n" +
	"\x04hash\x18\x06 \x01(\tR\x04hash\x12\x1a\n" +
	"\bchecksum\x18\a \x01(\tR\bchecksum\"\xed\x01\n" +
	"\fImageRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12/\n" +
	"\x05image\x18\x03 \x01(\v2\x19.lockstep.driver.v1.ImageR\x05image\x12\x18\n" +
	"\areplace\x18\x04 \x01(\bR\areplace\x12\x12\n" +
	"\x04path\x18\x05 \x01(\tR\x04path\x12\x1c\n" +
	"\tlocations\x18\x06 \x03(\tR\tlocations\"\x9d\x01\n" +
	"\x15ManageSnapshotRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x128\n" +
	"\bsnapshot\x18\x02 \x01(\v2\x1c.lockstep.driver.v1.SnapshotR\bsnapshot\x12\x1c\n" +
	"\treference\x18\x03 \x01(\tR\treference\"\xa6\x01\n" +
	"\x16ManageSnapshotResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12:\n" +
	"\x06update\x18\x02 \x01(\v2\".lockstep.driver.v1.SnapshotUpdateR\x06update\x12\x19\n" +
	"\bsize_gib\x18\x03 \x01(\x03R\asizeGib\"\xaa\x01\n" +
	"\x1aManageableSnapshotsRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x14\n" +
	"\x05after\x18\x02 \x01(\tR\x05after\x12\x14\n" +
	"\x05limit\x18\x03 \x01(\x03R\x05limit\x122\n" +
	"\x05known\x18\x04 \x03(\v2\x1c.lockstep.driver.v1.SnapshotR\x05known\"\x9a\x01\n" +
	"\x1bManageableSnapshotsResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12D\n" +
	"\tsnapshots\x18\x02 \x03(\v2&.lockstep.driver.v1.ManageableSnapshotR\tsnapshots\"}\n" +
	"\x12ManageableSnapshot\x12\x1c\n" +
	"\treference\x18\x01 \x01(\tR\treference\x12\x16\n" +
	"\x06source\x18\x02 \x01(\tR\x06source\x12\x19\n" +
	"\bsize_gib\x18\x03 \x01(\x03R\asizeGib\x12\x16\n" +
	"\x06unsafe\x18\x04 \x01(\tR\x06unsafe\"\xd5\x01\n" +
	"\x14GroupSnapshotRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x0e\n" +
	"\x02id\x18\x02 \x01(\tR\x02id\x12\x12\n" +
	"\x04name\x18\x03 \x01(\tR\x04name\x12/\n" +
	"\x05group\x18\x04 \x01(\v2\x19.lockstep.driver.v1.GroupR\x05group\x12:\n" +
	"\tsnapshots\x18\x05 \x03(\v2\x1c.lockstep.driver.v1.SnapshotR\tsnapshots\"\x80\x02\n" +
	"\x15GroupSnapshotResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12P\n" +
	"\aupdates\x18\x02 \x03(\v26.lockstep.driver.v1.GroupSnapshotResponse.UpdatesEntryR\aupdates\x1a^\n" +
	"\fUpdatesEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x128\n" +
	"\x05value\x18\x02 \x01(\v2\".lockstep.driver.v1.SnapshotUpdateR\x05value:\x028\x01\"\xb0\x01\n" +
	"\x0eInheritRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x124\n" +
	"\avolumes\x18\x02 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x12:\n" +
	"\tsnapshots\x18\x03 \x03(\v2\x1c.lockstep.driver.v1.SnapshotR\tsnapshots\"x\n" +
	"\x0fInheritResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12.\n" +
	"\x05flaws\x18\x02 \x03(\v2\x18.lockstep.driver.v1.FlawR\x05flaws\"\xe0\x01\n" +
	"\x0ePreviewRequest\x12\x18\n" +
	"\aoptions\x18\x01 \x01(\fR\aoptions\x12*\n" +
	"\x11active_backend_id\x18\x02 \x01(\tR\x0factiveBackendId\x12\x16\n" +
	"\x06shared\x18\x03 \x01(\bR\x06shared\x124\n" +
	"\avolumes\x18\x04 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x12:\n" +
	"\tsnapshots\x18\x05 \x03(\v2\x1c.lockstep.driver.v1.SnapshotR\tsnapshots\"D\n" +
	"\x04Flaw\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x18\n" +
	"\aproblem\x18\x02 \x01(\tR\aproblem\x12\x12\n" +
	"\x04kind\x18\x03 \x01(\tR\x04kind\"\xcd\x02\n" +
	"\fDrillRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x0e\n" +
	"\x02id\x18\x02 \x01(\tR\x02id\x12\x16\n" +
	"\x06target\x18\x03 \x01(\tR\x06target\x124\n" +
	"\avolumes\x18\x04 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x12\x16\n" +
	"\x06within\x18\x05 \x01(\x03R\x06within\x12\x18\n" +
	"\areserve\x18\x06 \x01(\x01R\areserve\x12D\n" +
	"\x06points\x18\a \x03(\v2,.lockstep.driver.v1.DrillRequest.PointsEntryR\x06points\x1a9\n" +
	"\vPointsEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\"\x82\x01\n" +
	"\x12BeginDrillResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x125\n" +
	"\x06copies\x18\x02 \x03(\v2\x1d.lockstep.driver.v1.DrillCopyR\x06copies\"\xbb\x01\n" +
	"\tDrillCopy\x12\x18\n" +
	"\afollows\x18\x01 \x01(\bR\afollows\x12\x1a\n" +
	"\blocation\x18\x02 \x01(\tR\blocation\x12\x1a\n" +
	"\bwritable\x18\x03 \x01(\bR\bwritable\x12\x14\n" +
	"\x05equal\x18\x04 \x01(\bR\x05equal\x12\x1a\n" +
	"\bcompared\x18\x05 \x01(\x03R\bcompared\x12\x10\n" +
	"\x03age\x18\x06 \x01(\x03R\x03age\x12\x18\n" +
	"\aproblem\x18\a \x01(\tR\aproblem\"o\n" +
	"\x14ConnectDrillResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12 \n" +
	"\vconnections\x18\x02 \x03(\fR\vconnections\"\xfc\x01\n" +
	"\fDisksRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x1a\n" +
	"\binstance\x18\x02 \x01(\tR\binstance\x12\x14\n" +
	"\x05names\x18\x03 \x03(\tR\x05names\x12\x14\n" +
	"\x05label\x18\x04 \x01(\tR\x05label\x12\x1a\n" +
	"\brollback\x18\x05 \x01(\tR\brollback\x12%\n" +
	"\x0etarget_follows\x18\x06 \x01(\bR\rtargetFollows\x12\x16\n" +
	"\x06points\x18\a \x03(\tR\x06points\x12\x1b\n" +
	"\tretain_as\x18\b \x01(\tR\bretainAs\"\xcc\x01\n" +
	"\rDisksResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12.\n" +
	"\x05disks\x18\x02 \x03(\v2\x18.lockstep.driver.v1.DiskR\x05disks\x12\x18\n" +
	"\aproblem\x18\x03 \x01(\tR\aproblem\x12 \n" +
	"\vrecoverable\x18\x04 \x01(\bR\vrecoverable\x12\x18\n" +
	"\aarrived\x18\x05 \x01(\bR\aarrived\"\xee\x01\n" +
	"\x04Disk\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x12\n" +
	"\x04name\x18\x02 \x01(\tR\x04name\x12\x1a\n" +
	"\binstance\x18\x03 \x01(\tR\binstance\x12\x1e\n" +
	"\n" +
	"replicated\x18\x04 \x01(\bR\n" +
	"replicated\x12\x1a\n" +
	"\bwritable\x18\x05 \x01(\bR\bwritable\x12\x14\n" +
	"\x05label\x18\x06 \x01(\tR\x05label\x12\x12\n" +
	"\x04size\x18\a \x01(\x03R\x04size\x12\x1d\n" +
	"\n" +
	"used_bytes\x18\b \x01(\x03R\tusedBytes\x12!\n" +
	"\fshared_bytes\x18\t \x01(\x03R\vsharedBytes\"\x80\x03\n" +
	"\rVerifyRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12\x16\n" +
	"\x06target\x18\x03 \x01(\tR\x06target\x12:\n" +
	"\tsnapshots\x18\x04 \x03(\v2\x1c.lockstep.driver.v1.SnapshotR\tsnapshots\x12\x12\n" +
	"\x04full\x18\x05 \x01(\bR\x04full\x12\x16\n" +
	"\x06offset\x18\x06 \x01(\x03R\x06offset\x12\x1b\n" +
	"\tmax_bytes\x18\a \x01(\x03R\bmaxBytes\x12\x16\n" +
	"\x06repair\x18\b \x01(\bR\x06repair\x12!\n" +
	"\ftrust_volume\x18\t \x01(\bR\vtrustVolume\x12\x14\n" +
	"\x05quick\x18\n" +
	" \x01(\bR\x05quick\x12\x1f\n" +
	"\vskip_before\x18\v \x01(\x03R\n" +
	"skipBefore\"\xf0\x02\n" +
	"\x0eVerifyResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12\x12\n" +
	"\x04next\x18\x02 \x01(\x03R\x04next\x12\x12\n" +
	"\x04done\x18\x03 \x01(\bR\x04done\x12\x12\n" +
	"\x04work\x18\x04 \x01(\x03R\x04work\x12\x1c\n" +
	"\tallocated\x18\x05 \x01(\x03R\tallocated\x12\x1a\n" +
	"\brepaired\x18\x06 \x01(\x03R\brepaired\x12\x18\n" +
	"\aproblem\x18\a \x01(\tR\aproblem\x12\x1e\n" +
	"\n" +
	"incomplete\x18\b \x01(\bR\n" +
	"incomplete\x12+\n" +
	"\x11changed_snapshots\x18\t \x03(\tR\x10changedSnapshots\x12\x17\n" +
	"\aat_risk\x18\n" +
	" \x01(\bR\x06atRisk\x121\n" +
	"\x14uncompared_snapshots\x18\v \x03(\tR\x13uncomparedSnapshots\"\xc7\x01\n" +
	"\fPointRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x0e\n" +
	"\x02id\x18\x02 \x01(\tR\x02id\x12\x12\n" +
	"\x04site\x18\x03 \x01(\tR\x04site\x124\n" +
	"\avolumes\x18\x04 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x12\x16\n" +
	"\x06target\x18\x05 \x01(\tR\x06target\x12\x17\n" +
	"\akeep_as\x18\x06 \x01(\tR\x06keepAs\"}\n" +
	"\x12CheckPointResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12\x16\n" +
	"\x06usable\x18\x02 \x01(\bR\x06usable\x12\x18\n" +
	"\aproblem\x18\x03 \x01(\tR\aproblem\"\x88\x01\n" +
	"\x14InspectPointResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x129\n" +
	"\avolumes\x18\x02 \x03(\v2\x1f.lockstep.driver.v1.PointVolumeR\avolumes\"_\n" +
	"\vPointVolume\x12\x18\n" +
	"\amissing\x18\x01 \x01(\bR\amissing\x12\x18\n" +
	"\achanged\x18\x02 \x01(\bR\achanged\x12\x1c\n" +
	"\tabandoned\x18\x03 \x01(\bR\tabandoned\"\x8b\x01\n" +
	"\x16EstimateReturnResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12:\n" +
	"\ademands\x18\x02 \x03(\v2 .lockstep.driver.v1.ReturnDemandR\ademands\"\x80\x01\n" +
	"\fReturnDemand\x12\x14\n" +
	"\x05limit\x18\x01 \x01(\tR\x05limit\x12\x18\n" +
	"\aobjects\x18\x02 \x01(\bR\aobjects\x12\x16\n" +
	"\x06needed\x18\x03 \x01(\x04R\x06needed\x12\x12\n" +
	"\x04free\x18\x04 \x01(\x04R\x04free\x12\x14\n" +
	"\x05total\x18\x05 \x01(\x04R\x05total\"\x8c\x01\n" +
	"\fPruneRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x12\n" +
	"\x04site\x18\x02 \x01(\tR\x04site\x12:\n" +
	"\avolumes\x18\x03 \x03(\v2 .lockstep.driver.v1.PrunedVolumeR\avolumes\"p\n" +
	"\fPrunedVolume\x122\n" +
	"\x06volume\x18\x01 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12\x12\n" +
	"\x04keep\x18\x02 \x03(\tR\x04keep\x12\x18\n" +
	"\adiscard\x18\x03 \x03(\tR\adiscard\"\xbe\x01\n" +
	"\x10CopyPointRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x122\n" +
	"\x06source\x18\x03 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06source\x12\x14\n" +
	"\x05point\x18\x04 \x01(\tR\x05point\"\xc5\x01\n" +
	"\x0fTransferRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12*\n" +
	"\x11former_project_id\x18\x03 \x01(\tR\x0fformerProjectId\x12$\n" +
	"\x0eformer_user_id\x18\x04 \x01(\tR\fformerUserId\"U\n" +
	"\x05Owner\x12\x1d\n" +
	"\n" +
	"project_id\x18\x01 \x01(\tR\tprojectId\x12\x17\n" +
	"\auser_id\x18\x02 \x01(\tR\x06userId\x12\x14\n" +
	"\x05since\x18\x03 \x01(\x03R\x05since\"\xa1\x01\n" +
	"\fOwnerRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12/\n" +
	"\x05owner\x18\x03 \x01(\v2\x19.lockstep.driver.v1.OwnerR\x05owner\"U\n" +
	"\x05Stray\x12\x1d\n" +
	"\n" +
	"storage_id\x18\x01 \x01(\tR\tstorageId\x12\x17\n" +
	"\aopen_at\x18\x02 \x01(\tR\x06openAt\x12\x14\n" +
	"\x05twice\x18\x03 \x01(\bR\x05twice\"\x8c\x01\n" +
	"\x11LostWritesRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x02 \x01(\tR\tbackendId\x12\x14\n" +
	"\x05after\x18\x03 \x01(\tR\x05after\x12\x14\n" +
	"\x05limit\x18\x04 \x01(\x03R\x05limit\"\x81\x01\n" +
	"\x12LostWritesResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x124\n" +
	"\x06copies\x18\x02 \x03(\v2\x1c.lockstep.driver.v1.LostCopyR\x06copies\"\x81\x01\n" +
	"\bLostCopy\x12\x1c\n" +
	"\treference\x18\x01 \x01(\tR\treference\x12\x1d\n" +
	"\n" +
	"storage_id\x18\x02 \x01(\tR\tstorageId\x12\x19\n" +
	"\bsize_gib\x18\x03 \x01(\x03R\asizeGib\x12\x1d\n" +
	"\n" +
	"written_at\x18\x04 \x01(\x03R\twrittenAt\"\xae\x01\n" +
	"\rRescueRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x03 \x01(\tR\tbackendId\x12\x1c\n" +
	"\treference\x18\x04 \x01(\tR\treference\"\xca\x01\n" +
	"\x0fNextSaveRequest\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\x04R\x02id\x125\n" +
	"\afailure\x18\x02 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x128\n" +
	"\bsnapshot\x18\x03 \x01(\v2\x1c.lockstep.driver.v1.SnapshotR\bsnapshot\x12\x1e\n" +
	"\n" +
	"assistable\x18\x04 \x01(\bR\n" +
	"assistable\x12\x16\n" +
	"\x06assist\x18\x05 \x01(\tR\x06assist\"\x94\x05\n" +
	"\x04Save\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\x04R\x02id\x12/\n" +
	"\x05token\x18\x02 \x01(\v2\x19.lockstep.driver.v1.TokenR\x05token\x12\x1b\n" +
	"\tvolume_id\x18\x03 \x01(\tR\bvolumeId\x12\x1f\n" +
	"\vsnapshot_id\x18\x04 \x01(\tR\n" +
	"snapshotId\x12\x19\n" +
	"\bgroup_id\x18\x05 \x01(\tR\agroupId\x12#\n" +
	"\rattachment_id\x18\x06 \x01(\tR\fattachmentId\x12\x17\n" +
	"\x04name\x18\a \x01(\tH\x00R\x04name\x88\x01\x01\x12%\n" +
	"\vdescription\x18\b \x01(\tH\x01R\vdescription\x88\x01\x01\x128\n" +
	"\x06update\x18\t \x01(\v2 .lockstep.driver.v1.VolumeUpdateR\x06update\x12;\n" +
	"\bmetadata\x18\n" +
	" \x01(\v2\x1f.lockstep.driver.v1.PairChangesR\bmetadata\x12F\n" +
	"\x0eadmin_metadata\x18\v \x01(\v2\x1f.lockstep.driver.v1.PairChangesR\radminMetadata\x12\x1f\n" +
	"\bbootable\x18\f \x01(\bH\x02R\bbootable\x88\x01\x01\x12\x12\n" +
	"\x04info\x18\r \x01(\fR\x04info\x12\x1c\n" +
	"\tconnector\x18\x0e \x01(\fR\tconnector\x12#\n" +
	"\n" +
	"mountpoint\x18\x0f \x01(\tH\x03R\n" +
	"mountpoint\x88\x01\x01\x12!\n" +
	"\fawait_assist\x18\x10 \x01(\bR\vawaitAssistB\a\n" +
	"\x05_nameB\x0e\n" +
	"\f_descriptionB\v\n" +
	"\t_bootableB\r\n" +
	"\v_mountpoint\"\x95\x01\n" +
	"\vPairChanges\x12:\n" +
	"\x03set\x18\x01 \x03(\v2(.lockstep.driver.v1.PairChanges.SetEntryR\x03set\x12\x12\n" +
	"\x04drop\x18\x02 \x03(\tR\x04drop\x1a6\n" +
	"\bSetEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\"\xd5\b\n" +
	"\fCapabilities\x12\x1a\n" +
	"\bfailover\x18\x01 \x01(\bR\bfailover\x12#\n" +
	"\ractive_active\x18\x02 \x01(\bR\factiveActive\x12\x16\n" +
	"\x06demote\x18\x03 \x01(\bR\x06demote\x12\x16\n" +
	"\x06groups\x18\x04 \x01(\bR\x06groups\x12\x12\n" +
	"\x04copy\x18\x05 \x01(\bR\x04copy\x12\x16\n" +
	"\x06manage\x18\x06 \x01(\bR\x06manage\x12\x16\n" +
	"\x06retype\x18\a \x01(\bR\x06retype\x12\x18\n" +
	"\aconnect\x18\b \x01(\bR\aconnect\x12\x1c\n" +
	"\treprotect\x18\t \x01(\bR\treprotect\x12\x14\n" +
	"\x05known\x18\n" +
	" \x01(\bR\x05known\x12\x12\n" +
	"\x04find\x18\v \x01(\bR\x04find\x12\x18\n" +
	"\adiscard\x18\f \x01(\bR\adiscard\x12\x14\n" +
	"\x05whole\x18\r \x01(\bR\x05whole\x12\x16\n" +
	"\x06export\x18\x0e \x01(\bR\x06export\x12\x12\n" +
	"\x04tend\x18\x0f \x01(\bR\x04tend\x12!\n" +
	"\fkeeps_groups\x18\x10 \x01(\bR\vkeepsGroups\x12\x16\n" +
	"\x06images\x18\x11 \x01(\bR\x06images\x12\x1f\n" +
	"\vclone_image\x18\x12 \x01(\bR\n" +
	"cloneImage\x12\x16\n" +
	"\x06revert\x18\x13 \x01(\bR\x06revert\x12)\n" +
	"\x10manage_snapshots\x18\x14 \x01(\bR\x0fmanageSnapshots\x12'\n" +
	"\x0fgroup_snapshots\x18\x15 \x01(\bR\x0egroupSnapshots\x12\x1e\n" +
	"\n" +
	"disconnect\x18\x16 \x01(\bR\n" +
	"disconnect\x12\x18\n" +
	"\ainherit\x18\x17 \x01(\bR\ainherit\x12\x17\n" +
	"\aname_id\x18\x18 \x01(\bR\x06nameId\x12\x14\n" +
	"\x05drill\x18\x19 \x01(\bR\x05drill\x12\x18\n" +
	"\aprepare\x18\x1a \x01(\bR\aprepare\x12\x14\n" +
	"\x05idles\x18\x1b \x01(\bR\x05idles\x12\x1a\n" +
	"\bancestry\x18\x1c \x01(\bR\bancestry\x12\x16\n" +
	"\x06settle\x18\x1d \x01(\bR\x06settle\x12\x16\n" +
	"\x06rescue\x18\x1e \x01(\bR\x06rescue\x12\x16\n" +
	"\x06owners\x18\x1f \x01(\bR\x06owners\x12\x14\n" +
	"\x05saves\x18  \x01(\bR\x05saves\x12\x16\n" +
	"\x06blocks\x18! \x01(\bR\x06blocks\x12\x16\n" +
	"\x06drafts\x18\" \x01(\bR\x06drafts\x12\x18\n" +
	"\atestify\x18# \x01(\bR\atestify\x12)\n" +
	"\x10reports_replicas\x18$ \x01(\bR\x0freportsReplicas\x12\x16\n" +
	"\x06verify\x18% \x01(\bR\x06verify\x12 \n" +
	"\fdelete_by_id\x18) \x01(\bR\n" +
	"deleteById\x12\x14\n" +
	"\x05disks\x18* \x01(\bR\x05disks\x12\x16\n" +
	"\x06points\x182 \x01(\bR\x06points\x12\x1a\n" +
	"\btransfer\x183 \x01(\bR\btransfer\"3\n" +
	"\x05Token\x12\x14\n" +
	"\x05epoch\x18\x01 \x01(\x04R\x05epoch\x12\x14\n" +
	"\x05claim\x18\x02 \x01(\x04R\x05claim\"\xae\x01\n" +
	"\x04Call\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\x04R\x02id\x12\x1a\n" +
	"\bdeadline\x18\x02 \x01(\x03R\bdeadline\x12/\n" +
	"\x05token\x18\x03 \x01(\v2\x19.lockstep.driver.v1.TokenR\x05token\x12\x12\n" +
	"\x04long\x18\x04 \x01(\bR\x04long\x12\x14\n" +
	"\x05first\x18\x05 \x01(\bR\x05first\x12\x1f\n" +
	"\vprogress_id\x18\x06 \x01(\x04R\n" +
	"progressId\"t\n" +
	"\aFailure\x12.\n" +
	"\x05codes\x18\x01 \x03(\x0e2\x18.lockstep.driver.v1.CodeR\x05codes\x12\x18\n" +
	"\amessage\x18\x02 \x01(\tR\amessage\x12\x1f\n" +
	"\vretry_after\x18\x03 \x01(\x03R\n" +
	"retryAfter\"\xb3\x02\n" +
	"\n" +
	"VolumeType\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x12\n" +
	"\x04name\x18\x02 \x01(\tR\x04name\x12O\n" +
	"\vextra_specs\x18\x03 \x03(\v2..lockstep.driver.v1.VolumeType.ExtraSpecsEntryR\n" +
	"extraSpecs\x129\n" +
	"\x03qos\x18\x04 \x03(\v2'.lockstep.driver.v1.VolumeType.QosEntryR\x03qos\x1a=\n" +
	"\x0fExtraSpecsEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\x1a6\n" +
	"\bQosEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\"\xec\x05\n" +
	"\x06Volume\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x12\n" +
	"\x04name\x18\x02 \x01(\tR\x04name\x12\x19\n" +
	"\bsize_gib\x18\x03 \x01(\x03R\asizeGib\x12\x1e\n" +
	"\n" +
	"replicated\x18\x04 \x01(\bR\n" +
	"replicated\x12\x1f\n" +
	"\vprovider_id\x18\x05 \x01(\tR\n" +
	"providerId\x12+\n" +
	"\x11provider_location\x18\x06 \x01(\tR\x10providerLocation\x126\n" +
	"\x17replication_driver_data\x18\a \x01(\tR\x15replicationDriverData\x12\x14\n" +
	"\x05group\x18\b \x01(\tR\x05group\x12\x12\n" +
	"\x04site\x18\t \x01(\tR\x04site\x12\x16\n" +
	"\x06missed\x18\x0e \x01(\bR\x06missed\x12\x1c\n" +
	"\trewriting\x18\x10 \x01(\bR\trewriting\x12\x17\n" +
	"\aname_id\x18\x11 \x01(\tR\x06nameId\x12\x18\n" +
	"\asuspect\x18\x12 \x01(\bR\asuspect\x12\x12\n" +
	"\x04pool\x18\x13 \x01(\tR\x04pool\x12\x1a\n" +
	"\bdeleting\x18\x14 \x01(\bR\bdeleting\x12\x12\n" +
	"\x04disk\x18\x15 \x01(\bR\x04disk\x122\n" +
	"\x04type\x18\n" +
	" \x01(\v2\x1e.lockstep.driver.v1.VolumeTypeR\x04type\x12D\n" +
	"\bmetadata\x18\v \x03(\v2(.lockstep.driver.v1.Volume.MetadataEntryR\bmetadata\x12 \n" +
	"\vmultiattach\x18\f \x01(\bR\vmultiattach\x12\x16\n" +
	"\x06status\x18\r \x01(\tR\x06status\x125\n" +
	"\adetails\x18\x0f \x01(\v2\x1b.lockstep.driver.v1.DetailsR\adetails\x1a;\n" +
	"\rMetadataEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\"\xe9\x06\n" +
	"\aDetails\x12\x1d\n" +
	"\n" +
	"project_id\x18\x01 \x01(\tR\tprojectId\x12\x17\n" +
	"\auser_id\x18\x02 \x01(\tR\x06userId\x12 \n" +
	"\vdescription\x18\x03 \x01(\tR\vdescription\x12\x1d\n" +
	"\n" +
	"created_at\x18\x04 \x01(\x03R\tcreatedAt\x12\x1d\n" +
	"\n" +
	"updated_at\x18\x05 \x01(\x03R\tupdatedAt\x12\x16\n" +
	"\x06status\x18\x06 \x01(\tR\x06status\x12E\n" +
	"\bmetadata\x18\a \x03(\v2).lockstep.driver.v1.Details.MetadataEntryR\bmetadata\x12-\n" +
	"\x12replication_status\x18\b \x01(\tR\x11replicationStatus\x12>\n" +
	"\x1breplication_extended_status\x18\t \x01(\tR\x19replicationExtendedStatus\x12#\n" +
	"\rprovider_auth\x18\n" +
	" \x01(\tR\fproviderAuth\x12#\n" +
	"\rprovider_data\x18\v \x01(\tR\fproviderData\x12U\n" +
	"\x0eadmin_metadata\x18\f \x03(\v2..lockstep.driver.v1.Details.AdminMetadataEntryR\radminMetadata\x12\x1a\n" +
	"\bbootable\x18\r \x01(\bR\bbootable\x12\x1f\n" +
	"\vsnapshot_id\x18\x0e \x01(\tR\n" +
	"snapshotId\x12(\n" +
	"\x10source_volume_id\x18\x0f \x01(\tR\x0esourceVolumeId\x12@\n" +
	"\vattachments\x18\x10 \x03(\v2\x1e.lockstep.driver.v1.AttachmentR\vattachments\x12/\n" +
	"\x05group\x18\x11 \x01(\v2\x19.lockstep.driver.v1.GroupR\x05group\x1a;\n" +
	"\rMetadataEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\x1a@\n" +
	"\x12AdminMetadataEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\"\xa9\x02\n" +
	"\n" +
	"Attachment\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x1a\n" +
	"\binstance\x18\x02 \x01(\tR\binstance\x12\x12\n" +
	"\x04host\x18\x03 \x01(\tR\x04host\x12\x16\n" +
	"\x06status\x18\x04 \x01(\tR\x06status\x12\x12\n" +
	"\x04mode\x18\x05 \x01(\tR\x04mode\x12\x1e\n" +
	"\n" +
	"mountpoint\x18\x06 \x01(\tR\n" +
	"mountpoint\x12\x1c\n" +
	"\tconnector\x18\a \x01(\fR\tconnector\x12\x12\n" +
	"\x04info\x18\b \x01(\fR\x04info\x12\x1d\n" +
	"\n" +
	"created_at\x18\t \x01(\x03R\tcreatedAt\x12\x1d\n" +
	"\n" +
	"updated_at\x18\n" +
	" \x01(\x03R\tupdatedAt\x12\x1f\n" +
	"\vattached_at\x18\v \x01(\x03R\n" +
	"attachedAt\"\xf8\x03\n" +
	"\fVolumeUpdate\x12$\n" +
	"\vprovider_id\x18\x01 \x01(\tH\x00R\n" +
	"providerId\x88\x01\x01\x120\n" +
	"\x11provider_location\x18\x02 \x01(\tH\x01R\x10providerLocation\x88\x01\x01\x12C\n" +
	"\x1breplication_extended_status\x18\x03 \x01(\tH\x02R\x19replicationExtendedStatus\x88\x01\x01\x12;\n" +
	"\x17replication_driver_data\x18\x04 \x01(\tH\x03R\x15replicationDriverData\x88\x01\x01\x12(\n" +
	"\rprovider_auth\x18\x05 \x01(\tH\x04R\fproviderAuth\x88\x01\x01\x12(\n" +
	"\rprovider_data\x18\x06 \x01(\tH\x05R\fproviderData\x88\x01\x01\x12$\n" +
	"\vhas_replica\x18\a \x01(\bH\x06R\n" +
	"hasReplica\x88\x01\x01B\x0e\n" +
	"\f_provider_idB\x14\n" +
	"\x12_provider_locationB\x1e\n" +
	"\x1c_replication_extended_statusB\x1a\n" +
	"\x18_replication_driver_dataB\x10\n" +
	"\x0e_provider_authB\x10\n" +
	"\x0e_provider_dataB\x0e\n" +
	"\f_has_replica\"\x82\x02\n" +
	"\bSnapshot\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x12\n" +
	"\x04name\x18\x02 \x01(\tR\x04name\x12\x19\n" +
	"\bsize_gib\x18\x03 \x01(\x03R\asizeGib\x12\x1f\n" +
	"\vprovider_id\x18\x04 \x01(\tR\n" +
	"providerId\x12+\n" +
	"\x11provider_location\x18\x05 \x01(\tR\x10providerLocation\x122\n" +
	"\x06volume\x18\x06 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x125\n" +
	"\adetails\x18\a \x01(\v2\x1b.lockstep.driver.v1.DetailsR\adetails\"\x8e\x01\n" +
	"\x0eSnapshotUpdate\x12$\n" +
	"\vprovider_id\x18\x01 \x01(\tH\x00R\n" +
	"providerId\x88\x01\x01\x120\n" +
	"\x11provider_location\x18\x02 \x01(\tH\x01R\x10providerLocation\x88\x01\x01B\x0e\n" +
	"\f_provider_idB\x14\n" +
	"\x12_provider_location\"\xf7\x03\n" +
	"\vOpenRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x12\n" +
	"\x04node\x18\x02 \x01(\tR\x04node\x12\x12\n" +
	"\x04host\x18\x03 \x01(\tR\x04host\x12\x18\n" +
	"\acluster\x18\x04 \x01(\tR\acluster\x12*\n" +
	"\x11active_backend_id\x18\x05 \x01(\tR\x0factiveBackendId\x12\x18\n" +
	"\aoptions\x18\x06 \x01(\fR\aoptions\x12\x1d\n" +
	"\n" +
	"kill_after\x18\a \x01(\x03R\tkillAfter\x12\x1b\n" +
	"\tlog_level\x18\b \x01(\tR\blogLevel\x12O\n" +
	"\n" +
	"identities\x18\t \x03(\v2/.lockstep.driver.v1.OpenRequest.IdentitiesEntryR\n" +
	"identities\x12\x12\n" +
	"\x04used\x18\n" +
	" \x01(\bR\x04used\x12\x1c\n" +
	"\tdirectory\x18\v \x01(\tR\tdirectory\x12\x19\n" +
	"\bmay_idle\x18\f \x01(\bR\amayIdle\x12\x19\n" +
	"\bmay_save\x18\r \x01(\bR\amaySave\x1a=\n" +
	"\x0fIdentitiesEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\"\xbc\x01\n" +
	"\fOpenResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12D\n" +
	"\fcapabilities\x18\x02 \x01(\v2 .lockstep.driver.v1.CapabilitiesR\fcapabilities\x12/\n" +
	"\x05about\x18\x03 \x01(\v2\x19.lockstep.driver.v1.AboutR\x05about\"\xa5\x01\n" +
	"\x05About\x12\x12\n" +
	"\x04name\x18\x01 \x01(\tR\x04name\x12\x18\n" +
	"\aversion\x18\x02 \x01(\tR\aversion\x12\x16\n" +
	"\x06vendor\x18\x03 \x01(\tR\x06vendor\x12\x1a\n" +
	"\bprotocol\x18\x04 \x01(\tR\bprotocol\x12\x18\n" +
	"\atargets\x18\x05 \x03(\tR\atargets\x12 \n" +
	"\vconcurrency\x18\x06 \x01(\x05R\vconcurrency\"G\n" +
	"\fRenewRequest\x12\x1a\n" +
	"\bdeadline\x18\x01 \x01(\x03R\bdeadline\x12\x1b\n" +
	"\tlog_level\x18\x02 \x01(\tR\blogLevel\"\x1f\n" +
	"\rCancelRequest\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\x04R\x02id\"\x0e\n" +
	"\fCloseRequest\".\n" +
	"\x12WantedLocksRequest\x12\x18\n" +
	"\aversion\x18\x01 \x01(\x04R\aversion\"\xb3\x01\n" +
	"\x13WantedLocksResponse\x12\x18\n" +
	"\aversion\x18\x01 \x01(\x04R\aversion\x12H\n" +
	"\x05locks\x18\x02 \x03(\v22.lockstep.driver.v1.WantedLocksResponse.LocksEntryR\x05locks\x1a8\n" +
	"\n" +
	"LocksEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\x04R\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\"Y\n" +
	"\x10GrantLockRequest\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\x04R\x02id\x125\n" +
	"\afailure\x18\x02 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\"]\n" +
	"\x04Done\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12\x1e\n" +
	"\n" +
	"progressed\x18\x02 \x03(\x04R\n" +
	"progressed\">\n" +
	"\x0eBackendRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\"q\n" +
	"\rVolumeRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\"\x81\x01\n" +
	"\x0eVolumeResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x128\n" +
	"\x06update\x18\x02 \x01(\v2 .lockstep.driver.v1.VolumeUpdateR\x06update\"\xf7\x01\n" +
	"\vCopyRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12?\n" +
	"\rsource_volume\x18\x03 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\fsourceVolume\x12E\n" +
	"\x0fsource_snapshot\x18\x04 \x01(\v2\x1c.lockstep.driver.v1.SnapshotR\x0esourceSnapshot\"\x99\x01\n" +
	"\x13ExtendVolumeRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12 \n" +
	"\fnew_size_gib\x18\x03 \x01(\x03R\n" +
	"newSizeGib\"y\n" +
	"\x0fSnapshotRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x128\n" +
	"\bsnapshot\x18\x02 \x01(\v2\x1c.lockstep.driver.v1.SnapshotR\bsnapshot\"\x85\x01\n" +
	"\x10SnapshotResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12:\n" +
	"\x06update\x18\x02 \x01(\v2\".lockstep.driver.v1.SnapshotUpdateR\x06update\"\x95\x01\n" +
	"\x13ManageVolumeRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12\x1c\n" +
	"\treference\x18\x03 \x01(\tR\treference\"\xa2\x01\n" +
	"\x14ManageVolumeResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x128\n" +
	"\x06update\x18\x02 \x01(\v2 .lockstep.driver.v1.VolumeUpdateR\x06update\x12\x19\n" +
	"\bsize_gib\x18\x03 \x01(\x03R\asizeGib\"\xa6\x01\n" +
	"\x18ManageableVolumesRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x14\n" +
	"\x05after\x18\x02 \x01(\tR\x05after\x12\x14\n" +
	"\x05limit\x18\x03 \x01(\x03R\x05limit\x120\n" +
	"\x05known\x18\x04 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\x05known\"\x92\x01\n" +
	"\x19ManageableVolumesResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12>\n" +
	"\avolumes\x18\x02 \x03(\v2$.lockstep.driver.v1.ManageableVolumeR\avolumes\"c\n" +
	"\x10ManageableVolume\x12\x1c\n" +
	"\treference\x18\x01 \x01(\tR\treference\x12\x19\n" +
	"\bsize_gib\x18\x02 \x01(\x03R\asizeGib\x12\x16\n" +
	"\x06unsafe\x18\x03 \x01(\tR\x06unsafe\"\x87\x02\n" +
	"\x13RetypeVolumeRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12\x1e\n" +
	"\n" +
	"replicated\x18\x03 \x01(\bR\n" +
	"replicated\x122\n" +
	"\x04type\x18\x04 \x01(\v2\x1e.lockstep.driver.v1.VolumeTypeR\x04type\x12:\n" +
	"\tsnapshots\x18\x05 \x03(\v2\x1c.lockstep.driver.v1.SnapshotR\tsnapshots\"\xfc\x01\n" +
	"\x11ConnectionRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x122\n" +
	"\x06volume\x18\x02 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x12#\n" +
	"\rattachment_id\x18\x03 \x01(\tR\fattachmentId\x12\x1c\n" +
	"\tconnector\x18\x04 \x01(\fR\tconnector\x12\x1b\n" +
	"\tread_only\x18\x05 \x01(\bR\breadOnly\x12%\n" +
	"\x0einitiator_data\x18\x06 \x01(\tR\rinitiatorData\"\xc0\x01\n" +
	"\x12ConnectionResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12\x12\n" +
	"\x04info\x18\x02 \x01(\fR\x04info\x128\n" +
	"\x06update\x18\x03 \x01(\v2 .lockstep.driver.v1.VolumeUpdateR\x06update\x12%\n" +
	"\x0einitiator_data\x18\x04 \x01(\tR\rinitiatorData\"\x8c\x02\n" +
	"\vSiteRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x02 \x01(\tR\tbackendId\x12*\n" +
	"\x11active_backend_id\x18\x03 \x01(\tR\x0factiveBackendId\x12\x1a\n" +
	"\bidentity\x18\x04 \x01(\tR\bidentity\x124\n" +
	"\avolumes\x18\x05 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x122\n" +
	"\x06others\x18\x06 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\x06others\"o\n" +
	"\x0eResyncResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12\x12\n" +
	"\x04left\x18\x02 \x01(\x04R\x04left\x12\x12\n" +
	"\x04note\x18\x03 \x01(\tR\x04note\"B\n" +
	"\fSitesRequest\x12\x18\n" +
	"\aoptions\x18\x01 \x01(\fR\aoptions\x12\x18\n" +
	"\aawaited\x18\x02 \x03(\tR\aawaited\"v\n" +
	"\rSitesResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12.\n" +
	"\x05sites\x18\x02 \x03(\v2\x18.lockstep.driver.v1.SiteR\x05sites\"\xea\x02\n" +
	"\x04Site\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x01 \x01(\tR\tbackendId\x12\x1a\n" +
	"\bidentity\x18\x02 \x01(\tR\bidentity\x12/\n" +
	"\x05token\x18\x03 \x01(\v2\x19.lockstep.driver.v1.TokenR\x05token\x12\x15\n" +
	"\x06in_use\x18\x04 \x01(\bR\x05inUse\x12/\n" +
	"\x05since\x18\x05 \x01(\v2\x19.lockstep.driver.v1.TokenR\x05since\x12\x18\n" +
	"\avolumes\x18\x06 \x01(\x04R\avolumes\x12\x14\n" +
	"\x05error\x18\a \x01(\tR\x05error\x12/\n" +
	"\x05aside\x18\b \x01(\v2\x19.lockstep.driver.v1.AsideR\x05aside\x12\x16\n" +
	"\x06silent\x18\t \x01(\bR\x06silent\x12\x14\n" +
	"\x05pulse\x18\n" +
	" \x01(\tR\x05pulse\x12\x1f\n" +
	"\vpulse_every\x18\v \x01(\x03R\n" +
	"pulseEvery\"I\n" +
	"\x05Aside\x12\x16\n" +
	"\x06copies\x18\x01 \x01(\x04R\x06copies\x12\x12\n" +
	"\x04mark\x18\x02 \x01(\tR\x04mark\x12\x14\n" +
	"\x05where\x18\x03 \x01(\tR\x05where\"q\n" +
	"\x0eDiscardRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x02 \x01(\tR\tbackendId\x12\x12\n" +
	"\x04mark\x18\x03 \x01(\tR\x04mark\"\x90\x02\n" +
	"\vFindRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12*\n" +
	"\x11active_backend_id\x18\x02 \x01(\tR\x0factiveBackendId\x124\n" +
	"\avolumes\x18\x03 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x12:\n" +
	"\tsnapshots\x18\x04 \x03(\v2\x1c.lockstep.driver.v1.SnapshotR\tsnapshots\x125\n" +
	"\x06groups\x18\x05 \x03(\v2\x1d.lockstep.driver.v1.GroupSiteR\x06groups\"\x96\x02\n" +
	"\fFindResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12\x1c\n" +
	"\tunreached\x18\x02 \x03(\tR\tunreached\x129\n" +
	"\avolumes\x18\x03 \x03(\v2\x1f.lockstep.driver.v1.FoundVolumeR\avolumes\x12?\n" +
	"\tsnapshots\x18\x04 \x03(\v2!.lockstep.driver.v1.FoundSnapshotR\tsnapshots\x125\n" +
	"\x06groups\x18\x05 \x03(\v2\x1d.lockstep.driver.v1.GroupSiteR\x06groups\"/\n" +
	"\tGroupSite\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x12\n" +
	"\x04site\x18\x02 \x01(\tR\x04site\"\x83\x02\n" +
	"\vFoundVolume\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x12\n" +
	"\x04site\x18\x02 \x01(\tR\x04site\x12\x16\n" +
	"\x06closed\x18\x03 \x01(\bR\x06closed\x12\x19\n" +
	"\bsize_gib\x18\x04 \x01(\x03R\asizeGib\x12#\n" +
	"\n" +
	"replicated\x18\x05 \x01(\bH\x00R\n" +
	"replicated\x88\x01\x01\x128\n" +
	"\x06update\x18\x06 \x01(\v2 .lockstep.driver.v1.VolumeUpdateR\x06update\x12/\n" +
	"\x05owner\x18\a \x01(\v2\x19.lockstep.driver.v1.OwnerR\x05ownerB\r\n" +
	"\v_replicated\"7\n" +
	"\rFoundSnapshot\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x16\n" +
	"\x06absent\x18\x02 \x01(\bR\x06absent\"\x80\b\n" +
	"\rStatsResponse\x125\n" +
	"\aproblem\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\aproblem\x12\x0e\n" +
	"\x02at\x18\x02 \x01(\x03R\x02at\x12,\n" +
	"\x12total_capacity_gib\x18\x03 \x01(\x01R\x10totalCapacityGib\x12*\n" +
	"\x11free_capacity_gib\x18\x04 \x01(\x01R\x0ffreeCapacityGib\x129\n" +
	"\atargets\x18\x05 \x03(\v2\x1f.lockstep.driver.v1.TargetStatsR\atargets\x128\n" +
	"\x18provisioned_capacity_gib\x18\x06 \x01(\x01R\x16provisionedCapacityGib\x12\x12\n" +
	"\x04thin\x18\a \x01(\bR\x04thin\x12E\n" +
	"\x06offers\x18\b \x03(\v2-.lockstep.driver.v1.StatsResponse.OffersEntryR\x06offers\x127\n" +
	"\x06groups\x18\t \x03(\v2\x1f.lockstep.driver.v1.TargetStatsR\x06groups\x121\n" +
	"\x06strays\x18\n" +
	" \x03(\v2\x19.lockstep.driver.v1.StrayR\x06strays\x12.\n" +
	"\x05pools\x18\v \x03(\v2\x18.lockstep.driver.v1.PoolR\x05pools\x12<\n" +
	"\breplicas\x18\f \x03(\v2 .lockstep.driver.v1.ReplicaStatsR\breplicas\x12A\n" +
	"\fsetup_faults\x18\r \x03(\v2\x1e.lockstep.driver.v1.SetupFaultR\vsetupFaults\x12<\n" +
	"\bjournals\x18\x0e \x03(\v2 .lockstep.driver.v1.JournalStatsR\bjournals\x12\x1e\n" +
	"\n" +
	"unreadable\x18\x14 \x03(\tR\n" +
	"unreadable\x12\x17\n" +
	"\aat_risk\x18\x1e \x01(\bR\x06atRisk\x12+\n" +
	"\x12first_copy_at_risk\x18\x1f \x01(\bR\x0ffirstCopyAtRisk\x12\x1b\n" +
	"\tno_points\x18  \x01(\tR\bnoPoints\x12'\n" +
	"\x0fpoint_snapshots\x18! \x01(\rR\x0epointSnapshots\x12!\n" +
	"\ftrim_backlog\x18\" \x01(\x04R\vtrimBacklog\x1aT\n" +
	"\vOffersEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12/\n" +
	"\x05value\x18\x02 \x01(\v2\x19.lockstep.driver.v1.OfferR\x05value:\x028\x01\"b\n" +
	"\fJournalStats\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x01 \x01(\tR\tbackendId\x12\x14\n" +
	"\x05bytes\x18\x02 \x01(\x04R\x05bytes\x12\x1d\n" +
	"\n" +
	"free_bytes\x18\x03 \x01(\x04R\tfreeBytes\"\xc1\x01\n" +
	"\fReplicaStats\x12\x1d\n" +
	"\n" +
	"storage_id\x18\x01 \x01(\tR\tstorageId\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x02 \x01(\tR\tbackendId\x126\n" +
	"\x05state\x18\x03 \x01(\x0e2 .lockstep.driver.v1.ReplicaStateR\x05state\x12%\n" +
	"\x0erecovery_point\x18\x04 \x01(\x03R\rrecoveryPoint\x12\x14\n" +
	"\x05error\x18\x05 \x01(\tR\x05error\"q\n" +
	"\n" +
	"SetupFault\x12\x12\n" +
	"\x04code\x18\x01 \x01(\tR\x04code\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x02 \x01(\tR\tbackendId\x12\x18\n" +
	"\amessage\x18\x03 \x01(\tR\amessage\x12\x16\n" +
	"\x06remedy\x18\x04 \x01(\tR\x06remedy\"\x99\x05\n" +
	"\x04Pool\x12\x12\n" +
	"\x04name\x18\x01 \x01(\tR\x04name\x12,\n" +
	"\x12total_capacity_gib\x18\x02 \x01(\x01R\x10totalCapacityGib\x12*\n" +
	"\x11free_capacity_gib\x18\x03 \x01(\x01R\x0ffreeCapacityGib\x128\n" +
	"\x18provisioned_capacity_gib\x18\x04 \x01(\x01R\x16provisionedCapacityGib\x12\x12\n" +
	"\x04thin\x18\x05 \x01(\bR\x04thin\x12/\n" +
	"\x13reserved_percentage\x18\x06 \x01(\x03R\x12reservedPercentage\x12=\n" +
	"\x1bmax_over_subscription_ratio\x18\a \x01(\tR\x18maxOverSubscriptionRatio\x12'\n" +
	"\x0ffilter_function\x18\b \x01(\tR\x0efilterFunction\x12+\n" +
	"\x11goodness_function\x18\t \x01(\tR\x10goodnessFunction\x12<\n" +
	"\x06offers\x18\n" +
	" \x03(\v2$.lockstep.driver.v1.Pool.OffersEntryR\x06offers\x12?\n" +
	"\afigures\x18\v \x03(\v2%.lockstep.driver.v1.Pool.FiguresEntryR\afigures\x1aT\n" +
	"\vOffersEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12/\n" +
	"\x05value\x18\x02 \x01(\v2\x19.lockstep.driver.v1.OfferR\x05value:\x028\x01\x1a:\n" +
	"\fFiguresEntry\x12\x10\n" +
	"\x03key\x18\x01 \x01(\tR\x03key\x12\x14\n" +
	"\x05value\x18\x02 \x01(\tR\x05value:\x028\x01\"\x1f\n" +
	"\x05Offer\x12\x16\n" +
	"\x06values\x18\x01 \x03(\tR\x06values\"\x94\x02\n" +
	"\vTargetStats\x12\x1d\n" +
	"\n" +
	"backend_id\x18\x01 \x01(\tR\tbackendId\x12\x18\n" +
	"\ahealthy\x18\x02 \x01(\bR\ahealthy\x12\x1b\n" +
	"\tlast_sync\x18\x03 \x01(\x03R\blastSync\x12\x10\n" +
	"\x03lag\x18\x04 \x01(\x03R\x03lag\x12\x14\n" +
	"\x05error\x18\x05 \x01(\tR\x05error\x12\x18\n" +
	"\aunknown\x18\x06 \x01(\bR\aunknown\x12\x1f\n" +
	"\vobserved_at\x18\a \x01(\x03R\n" +
	"observedAt\x12\x18\n" +
	"\avolumes\x18\b \x01(\x04R\avolumes\x12\x1c\n" +
	"\tunhealthy\x18\t \x01(\x04R\tunhealthy\x12\x14\n" +
	"\x05group\x18\n" +
	" \x01(\tR\x05group\"\x86\x03\n" +
	"\x0fFailoverRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x0e\n" +
	"\x02id\x18\x02 \x01(\tR\x02id\x12\x12\n" +
	"\x04from\x18\x03 \x01(\tR\x04from\x12\x16\n" +
	"\x06target\x18\x04 \x01(\tR\x06target\x12\x18\n" +
	"\aplanned\x18\x05 \x01(\bR\aplanned\x124\n" +
	"\avolumes\x18\x06 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x12\x14\n" +
	"\x05group\x18\a \x01(\tR\x05group\x125\n" +
	"\x06groups\x18\b \x03(\v2\x1d.lockstep.driver.v1.GroupMoveR\x06groups\x12\x1a\n" +
	"\bidentity\x18\t \x01(\tR\bidentity\x122\n" +
	"\x06others\x18\n" +
	" \x03(\v2\x1a.lockstep.driver.v1.VolumeR\x06others\x12\x1c\n" +
	"\tcompletes\x18\v \x01(\bR\tcompletes\"x\n" +
	"\tGroupMove\x12\x0e\n" +
	"\x02id\x18\x01 \x01(\tR\x02id\x12\x12\n" +
	"\x04from\x18\x02 \x01(\tR\x04from\x12\x16\n" +
	"\x06target\x18\x03 \x01(\tR\x06target\x12/\n" +
	"\x05group\x18\x04 \x01(\v2\x19.lockstep.driver.v1.GroupR\x05group\"\xea\x01\n" +
	"\x10FailoverResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12:\n" +
	"\avolumes\x18\x02 \x03(\v2 .lockstep.driver.v1.VolumeResultR\avolumes\x126\n" +
	"\bold_site\x18\x03 \x01(\x0e2\x1b.lockstep.driver.v1.OldSiteR\aoldSite\x12+\n" +
	"\x11changed_snapshots\x18\x04 \x03(\tR\x10changedSnapshots\"\xf4\x01\n" +
	"\fVolumeResult\x12\x1b\n" +
	"\tvolume_id\x18\x01 \x01(\tR\bvolumeId\x12\x16\n" +
	"\x06failed\x18\x02 \x01(\bR\x06failed\x12\x14\n" +
	"\x05error\x18\x03 \x01(\tR\x05error\x128\n" +
	"\x06update\x18\x04 \x01(\v2 .lockstep.driver.v1.VolumeUpdateR\x06update\x12\x1f\n" +
	"\vrolled_back\x18\x05 \x01(\bR\n" +
	"rolledBack\x12\x18\n" +
	"\apending\x18\b \x01(\bR\apending\x12$\n" +
	"\x0ehas_all_writes\x18\t \x01(\bR\fhasAllWrites\"\xe5\x01\n" +
	"\x18FailoverCompletedRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12*\n" +
	"\x11active_backend_id\x18\x02 \x01(\tR\x0factiveBackendId\x12\x1a\n" +
	"\bidentity\x18\x03 \x01(\tR\bidentity\x125\n" +
	"\x06groups\x18\x04 \x03(\v2\x1d.lockstep.driver.v1.GroupSiteR\x06groups\x12\x1c\n" +
	"\tinherited\x18\x05 \x01(\bR\tinherited\"\xfc\x01\n" +
	"\rDemoteRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x0e\n" +
	"\x02id\x18\x02 \x01(\tR\x02id\x12\x12\n" +
	"\x04from\x18\x03 \x01(\tR\x04from\x12\x16\n" +
	"\x06target\x18\x04 \x01(\tR\x06target\x124\n" +
	"\avolumes\x18\x05 \x03(\v2\x1a.lockstep.driver.v1.VolumeR\avolumes\x12\x14\n" +
	"\x05group\x18\x06 \x01(\tR\x05group\x125\n" +
	"\x06groups\x18\a \x03(\v2\x1d.lockstep.driver.v1.GroupMoveR\x06groups\"\xd5\x02\n" +
	"\tBlocksJob\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x10\n" +
	"\x03job\x18\x02 \x01(\tR\x03job\x122\n" +
	"\x06volume\x18\x03 \x01(\v2\x1a.lockstep.driver.v1.VolumeR\x06volume\x128\n" +
	"\bsnapshot\x18\x04 \x01(\v2\x1c.lockstep.driver.v1.SnapshotR\bsnapshot\x12\x14\n" +
	"\x05write\x18\x05 \x01(\bR\x05write\x12\x16\n" +
	"\x06freeze\x18\x06 \x01(\bR\x06freeze\x12\x16\n" +
	"\x06resume\x18\a \x01(\bR\x06resume\x12\x14\n" +
	"\x05track\x18\b \x01(\bR\x05track\x12\x14\n" +
	"\x05since\x18\t \x01(\tR\x05since\x12\x12\n" +
	"\x04note\x18\n" +
	" \x01(\tR\x04note\x12\x14\n" +
	"\x05draft\x18\v \x01(\bR\x05draft\"\x89\x01\n" +
	"\x12OpenBlocksResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12\x12\n" +
	"\x04size\x18\x02 \x01(\x03R\x04size\x12\x12\n" +
	"\x04note\x18\x03 \x01(\tR\x04note\x12\x14\n" +
	"\x05again\x18\x04 \x01(\bR\x05again\"\xa5\x01\n" +
	"\rBlocksRequest\x12,\n" +
	"\x04call\x18\x01 \x01(\v2\x18.lockstep.driver.v1.CallR\x04call\x12\x10\n" +
	"\x03job\x18\x02 \x01(\tR\x03job\x12\x16\n" +
	"\x06offset\x18\x03 \x01(\x03R\x06offset\x12\x16\n" +
	"\x06length\x18\x04 \x01(\x03R\x06length\x12\x12\n" +
	"\x04data\x18\x05 \x01(\fR\x04data\x12\x10\n" +
	"\x03sum\x18\x06 \x01(\bR\x03sum\"8\n" +
	"\x06Extent\x12\x16\n" +
	"\x06offset\x18\x01 \x01(\x03R\x06offset\x12\x16\n" +
	"\x06length\x18\x02 \x01(\x03R\x06length\"~\n" +
	"\x0fExtentsResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x124\n" +
	"\aextents\x18\x02 \x03(\v2\x1a.lockstep.driver.v1.ExtentR\aextents\"q\n" +
	"\x12ReadBlocksResponse\x125\n" +
	"\afailure\x18\x01 \x01(\v2\x1b.lockstep.driver.v1.FailureR\afailure\x12\x12\n" +
	"\x04data\x18\x02 \x01(\fR\x04data\x12\x10\n" +
	"\x03sum\x18\x03 \x01(\fR\x03sum*\xa6\x02\n" +
	"\x04Code\x12\x14\n" +
	"\x10CODE_UNSPECIFIED\x10\x00\x12#\n" +
	"\x1fCODE_INVALID_REPLICATION_TARGET\x10\x01\x12\x1c\n" +
	"\x18CODE_UNABLE_TO_FAIL_OVER\x10\x02\x12\x1b\n" +
	"\x17CODE_TARGET_UNREACHABLE\x10\x03\x12\x0f\n" +
	"\vCODE_FENCED\x10\x04\x12\r\n" +
	"\tCODE_BUSY\x10\x05\x12\x14\n" +
	"\x10CODE_LEASE_ENDED\x10\x06\x12\x12\n" +
	"\x0eCODE_NOT_BEGUN\x10\a\x12\x12\n" +
	"\x0eCODE_NOT_FOUND\x10\b\x12\x0f\n" +
	"\vCODE_EXISTS\x10\t\x12\x11\n" +
	"\rCODE_NO_SPACE\x10\n" +
	"\x12\x14\n" +
	"\x10CODE_UNSUPPORTED\x10\v\x12\x10\n" +
	"\fCODE_INVALID\x10\f*\x81\x01\n" +
	"\fReplicaState\x12\x1d\n" +
	"\x19REPLICA_STATE_UNSPECIFIED\x10\x00\x12\x1d\n" +
	"\x19REPLICA_STATE_REPLICATING\x10\x01\x12\x19\n" +
	"\x15REPLICA_STATE_SYNCING\x10\x02\x12\x18\n" +
	"\x14REPLICA_STATE_BROKEN\x10\x03*e\n" +
	"\aOldSite\x12\x18\n" +
	"\x14OLD_SITE_UNSPECIFIED\x10\x00\x12\x13\n" +
	"\x0fOLD_SITE_FENCED\x10\x01\x12\x18\n" +
	"\x14OLD_SITE_UNREACHABLE\x10\x02\x12\x11\n" +
	"\rOLD_SITE_OPEN\x10\x032\xe9\x11\n" +
	"\x06Driver\x12I\n" +
	"\x04Open\x12\x1f.lockstep.driver.v1.OpenRequest\x1a .lockstep.driver.v1.OpenResponse\x12C\n" +
	"\x05Renew\x12 .lockstep.driver.v1.RenewRequest\x1a\x18.lockstep.driver.v1.Done\x12E\n" +
	"\x06Cancel\x12!.lockstep.driver.v1.CancelRequest\x1a\x18.lockstep.driver.v1.Done\x12C\n" +
	"\x05Close\x12 .lockstep.driver.v1.CloseRequest\x1a\x18.lockstep.driver.v1.Done\x12L\n" +
	"\x05Sites\x12 .lockstep.driver.v1.SitesRequest\x1a!.lockstep.driver.v1.SitesResponse\x12^\n" +
	"\vWantedLocks\x12&.lockstep.driver.v1.WantedLocksRequest\x1a'.lockstep.driver.v1.WantedLocksResponse\x12K\n" +
	"\tGrantLock\x12$.lockstep.driver.v1.GrantLockRequest\x1a\x18.lockstep.driver.v1.Done\x12N\n" +
	"\x05Stats\x12\".lockstep.driver.v1.BackendRequest\x1a!.lockstep.driver.v1.StatsResponse\x12M\n" +
	"\rFreezeBackend\x12\".lockstep.driver.v1.BackendRequest\x1a\x18.lockstep.driver.v1.Done\x12K\n" +
	"\vThawBackend\x12\".lockstep.driver.v1.BackendRequest\x1a\x18.lockstep.driver.v1.Done\x12U\n" +
	"\fCreateVolume\x12!.lockstep.driver.v1.VolumeRequest\x1a\".lockstep.driver.v1.VolumeResponse\x12K\n" +
	"\fDeleteVolume\x12!.lockstep.driver.v1.VolumeRequest\x1a\x18.lockstep.driver.v1.Done\x12[\n" +
	"\fExtendVolume\x12'.lockstep.driver.v1.ExtendVolumeRequest\x1a\".lockstep.driver.v1.VolumeResponse\x12[\n" +
	"\x0eCreateSnapshot\x12#.lockstep.driver.v1.SnapshotRequest\x1a$.lockstep.driver.v1.SnapshotResponse\x12O\n" +
	"\x0eDeleteSnapshot\x12#.lockstep.driver.v1.SnapshotRequest\x1a\x18.lockstep.driver.v1.Done\x12U\n" +
	"\bFailover\x12#.lockstep.driver.v1.FailoverRequest\x1a$.lockstep.driver.v1.FailoverResponse\x12[\n" +
	"\x11FailoverCompleted\x12,.lockstep.driver.v1.FailoverCompletedRequest\x1a\x18.lockstep.driver.v1.Done\x12E\n" +
	"\x06Demote\x12!.lockstep.driver.v1.DemoteRequest\x1a\x18.lockstep.driver.v1.Done\x12W\n" +
	"\x10CreateVolumeFrom\x12\x1f.lockstep.driver.v1.CopyRequest\x1a\".lockstep.driver.v1.VolumeResponse\x12a\n" +
	"\fManageVolume\x12'.lockstep.driver.v1.ManageVolumeRequest\x1a(.lockstep.driver.v1.ManageVolumeResponse\x12M\n" +
	"\x0eUnmanageVolume\x12!.lockstep.driver.v1.VolumeRequest\x1a\x18.lockstep.driver.v1.Done\x12p\n" +
	"\x11ManageableVolumes\x12,.lockstep.driver.v1.ManageableVolumesRequest\x1a-.lockstep.driver.v1.ManageableVolumesResponse\x12[\n" +
	"\fRetypeVolume\x12'.lockstep.driver.v1.RetypeVolumeRequest\x1a\".lockstep.driver.v1.VolumeResponse\x12e\n" +
	"\x14InitializeConnection\x12%.lockstep.driver.v1.ConnectionRequest\x1a&.lockstep.driver.v1.ConnectionResponse\x12V\n" +
	"\x13TerminateConnection\x12%.lockstep.driver.v1.ConnectionRequest\x1a\x18.lockstep.driver.v1.Done\x12F\n" +
	"\tCloseSite\x12\x1f.lockstep.driver.v1.SiteRequest\x1a\x18.lockstep.driver.v1.Done\x12Q\n" +
	"\n" +
	"ResyncSite\x12\x1f.lockstep.driver.v1.SiteRequest\x1a\".lockstep.driver.v1.ResyncResponse2\x9f\x01\n" +
	"\tInventory\x12I\n" +
	"\x04Find\x12\x1f.lockstep.driver.v1.FindRequest\x1a .lockstep.driver.v1.FindResponse\x12G\n" +
	"\aDiscard\x12\".lockstep.driver.v1.DiscardRequest\x1a\x18.lockstep.driver.v1.Done2\x93\x01\n" +
	"\x06Upkeep\x12A\n" +
	"\x04Tend\x12\x1f.lockstep.driver.v1.TendRequest\x1a\x18.lockstep.driver.v1.Done\x12F\n" +
	"\aPrepare\x12!.lockstep.driver.v1.DemoteRequest\x1a\x18.lockstep.driver.v1.Done2b\n" +
	"\x06Groups\x12X\n" +
	"\vChangeGroup\x12&.lockstep.driver.v1.ChangeGroupRequest\x1a!.lockstep.driver.v1.GroupResponse2\xf9\x01\n" +
	"\x06Images\x12R\n" +
	"\n" +
	"WriteImage\x12 .lockstep.driver.v1.ImageRequest\x1a\".lockstep.driver.v1.VolumeResponse\x12G\n" +
	"\tReadImage\x12 .lockstep.driver.v1.ImageRequest\x1a\x18.lockstep.driver.v1.Done\x12R\n" +
	"\n" +
	"CloneImage\x12 .lockstep.driver.v1.ImageRequest\x1a\".lockstep.driver.v1.VolumeResponse2\xdf\x04\n" +
	"\tSnapshots\x12W\n" +
	"\fRevertVolume\x12#.lockstep.driver.v1.SnapshotRequest\x1a\".lockstep.driver.v1.VolumeResponse\x12g\n" +
	"\x0eManageSnapshot\x12).lockstep.driver.v1.ManageSnapshotRequest\x1a*.lockstep.driver.v1.ManageSnapshotResponse\x12Q\n" +
	"\x10UnmanageSnapshot\x12#.lockstep.driver.v1.SnapshotRequest\x1a\x18.lockstep.driver.v1.Done\x12v\n" +
	"\x13ManageableSnapshots\x12..lockstep.driver.v1.ManageableSnapshotsRequest\x1a/.lockstep.driver.v1.ManageableSnapshotsResponse\x12j\n" +
	"\x13CreateGroupSnapshot\x12(.lockstep.driver.v1.GroupSnapshotRequest\x1a).lockstep.driver.v1.GroupSnapshotResponse\x12Y\n" +
	"\x13DeleteGroupSnapshot\x12(.lockstep.driver.v1.GroupSnapshotRequest\x1a\x18.lockstep.driver.v1.Done2^\n" +
	"\vConnections\x12O\n" +
	"\x10DisconnectVolume\x12!.lockstep.driver.v1.VolumeRequest\x1a\x18.lockstep.driver.v1.Done2]\n" +
	"\aImports\x12R\n" +
	"\aInherit\x12\".lockstep.driver.v1.InheritRequest\x1a#.lockstep.driver.v1.InheritResponse2^\n" +
	"\bPreviews\x12R\n" +
	"\aPreview\x12\".lockstep.driver.v1.PreviewRequest\x1a#.lockstep.driver.v1.InheritResponse2\x84\x02\n" +
	"\x06Drills\x12V\n" +
	"\n" +
	"BeginDrill\x12 .lockstep.driver.v1.DrillRequest\x1a&.lockstep.driver.v1.BeginDrillResponse\x12Z\n" +
	"\fConnectDrill\x12 .lockstep.driver.v1.DrillRequest\x1a(.lockstep.driver.v1.ConnectDrillResponse\x12F\n" +
	"\bEndDrill\x12 .lockstep.driver.v1.DrillRequest\x1a\x18.lockstep.driver.v1.Done2\x9b\x05\n" +
	"\x05Disks\x12P\n" +
	"\tListDisks\x12 .lockstep.driver.v1.DisksRequest\x1a!.lockstep.driver.v1.DisksResponse\x12S\n" +
	"\fInspectDisks\x12 .lockstep.driver.v1.DisksRequest\x1a!.lockstep.driver.v1.DisksResponse\x12I\n" +
	"\vFlattenDisk\x12 .lockstep.driver.v1.DisksRequest\x1a\x18.lockstep.driver.v1.Done\x12U\n" +
	"\x0eReplicateDisks\x12 .lockstep.driver.v1.DisksRequest\x1a!.lockstep.driver.v1.DisksResponse\x12J\n" +
	"\fReleaseDisks\x12 .lockstep.driver.v1.DisksRequest\x1a\x18.lockstep.driver.v1.Done\x12M\n" +
	"\x0fQuarantineDisks\x12 .lockstep.driver.v1.DisksRequest\x1a\x18.lockstep.driver.v1.Done\x12[\n" +
	"\x14RemoveResizeSnapshot\x12 .lockstep.driver.v1.DisksRequest\x1a!.lockstep.driver.v1.DisksResponse\x12Q\n" +
	"\n" +
	"RetainDisk\x12 .lockstep.driver.v1.DisksRequest\x1a!.lockstep.driver.v1.DisksResponse2f\n" +
	"\fVerification\x12V\n" +
	"\rVerifyReplica\x12!.lockstep.driver.v1.VerifyRequest\x1a\".lockstep.driver.v1.VerifyResponse2\xd4\x04\n" +
	"\x06Points\x12G\n" +
	"\tTakePoint\x12 .lockstep.driver.v1.PointRequest\x1a\x18.lockstep.driver.v1.Done\x12V\n" +
	"\n" +
	"CheckPoint\x12 .lockstep.driver.v1.PointRequest\x1a&.lockstep.driver.v1.CheckPointResponse\x12Z\n" +
	"\fInspectPoint\x12 .lockstep.driver.v1.PointRequest\x1a(.lockstep.driver.v1.InspectPointResponse\x12K\n" +
	"\rReturnToPoint\x12 .lockstep.driver.v1.PointRequest\x1a\x18.lockstep.driver.v1.Done\x12^\n" +
	"\x0eEstimateReturn\x12 .lockstep.driver.v1.PointRequest\x1a*.lockstep.driver.v1.EstimateReturnResponse\x12I\n" +
	"\vPrunePoints\x12 .lockstep.driver.v1.PruneRequest\x1a\x18.lockstep.driver.v1.Done\x12U\n" +
	"\tCopyPoint\x12$.lockstep.driver.v1.CopyPointRequest\x1a\".lockstep.driver.v1.VolumeResponse2\xaf\x03\n" +
	"\x06Copies\x12K\n" +
	"\fSettleVolume\x12!.lockstep.driver.v1.VolumeRequest\x1a\x18.lockstep.driver.v1.Done\x12[\n" +
	"\n" +
	"LostWrites\x12%.lockstep.driver.v1.LostWritesRequest\x1a&.lockstep.driver.v1.LostWritesResponse\x12U\n" +
	"\fRescueVolume\x12!.lockstep.driver.v1.RescueRequest\x1a\".lockstep.driver.v1.VolumeResponse\x12I\n" +
	"\vRecordOwner\x12 .lockstep.driver.v1.OwnerRequest\x1a\x18.lockstep.driver.v1.Done\x12Y\n" +
	"\x0eTransferVolume\x12#.lockstep.driver.v1.TransferRequest\x1a\".lockstep.driver.v1.VolumeResponse2T\n" +
	"\aRecords\x12I\n" +
	"\bNextSave\x12#.lockstep.driver.v1.NextSaveRequest\x1a\x18.lockstep.driver.v1.Save2\xe2\x05\n" +
	"\x06Blocks\x12S\n" +
	"\n" +
	"OpenBlocks\x12\x1d.lockstep.driver.v1.BlocksJob\x1a&.lockstep.driver.v1.OpenBlocksResponse\x12Q\n" +
	"\aExtents\x12!.lockstep.driver.v1.BlocksRequest\x1a#.lockstep.driver.v1.ExtentsResponse\x12X\n" +
	"\x0eChangedExtents\x12!.lockstep.driver.v1.BlocksRequest\x1a#.lockstep.driver.v1.ExtentsResponse\x12W\n" +
	"\n" +
	"ReadBlocks\x12!.lockstep.driver.v1.BlocksRequest\x1a&.lockstep.driver.v1.ReadBlocksResponse\x12J\n" +
	"\vWriteBlocks\x12!.lockstep.driver.v1.BlocksRequest\x1a\x18.lockstep.driver.v1.Done\x12I\n" +
	"\n" +
	"ZeroBlocks\x12!.lockstep.driver.v1.BlocksRequest\x1a\x18.lockstep.driver.v1.Done\x12J\n" +
	"\vFlushBlocks\x12!.lockstep.driver.v1.BlocksRequest\x1a\x18.lockstep.driver.v1.Done\x12F\n" +
	"\vCloseBlocks\x12\x1d.lockstep.driver.v1.BlocksJob\x1a\x18.lockstep.driver.v1.Done\x12R\n" +
	"\rPublishBlocks\x12\x1d.lockstep.driver.v1.BlocksJob\x1a\".lockstep.driver.v1.VolumeResponseBBZ@github.com/lockstep-storage/lockstep/driverhost/process/driverpbb\x06proto3"

var (
	file_driver_proto_rawDescOnce sync.Once
	file_driver_proto_rawDescData []byte
)

func file_driver_proto_rawDescGZIP() []byte {
	file_driver_proto_rawDescOnce.Do(func() {
		file_driver_proto_rawDescData = protoimpl.X.CompressGZIP(unsafe.Slice(unsafe.StringData(file_driver_proto_rawDesc), len(file_driver_proto_rawDesc)))
	})
	return file_driver_proto_rawDescData
}

var file_driver_proto_enumTypes = make([]protoimpl.EnumInfo, 3)
var file_driver_proto_msgTypes = make([]protoimpl.MessageInfo, 126)
var file_driver_proto_goTypes = []any{
	(Code)(0),                           // 0: lockstep.driver.v1.Code
	(ReplicaState)(0),                   // 1: lockstep.driver.v1.ReplicaState
	(OldSite)(0),                        // 2: lockstep.driver.v1.OldSite
	(*TendRequest)(nil),                 // 3: lockstep.driver.v1.TendRequest
	(*Group)(nil),                       // 4: lockstep.driver.v1.Group
	(*ChangeGroupRequest)(nil),          // 5: lockstep.driver.v1.ChangeGroupRequest
	(*GroupResponse)(nil),               // 6: lockstep.driver.v1.GroupResponse
	(*Image)(nil),                       // 7: lockstep.driver.v1.Image
	(*ImageRequest)(nil),                // 8: lockstep.driver.v1.ImageRequest
	(*ManageSnapshotRequest)(nil),       // 9: lockstep.driver.v1.ManageSnapshotRequest
	(*ManageSnapshotResponse)(nil),      // 10: lockstep.driver.v1.ManageSnapshotResponse
	(*ManageableSnapshotsRequest)(nil),  // 11: lockstep.driver.v1.ManageableSnapshotsRequest
	(*ManageableSnapshotsResponse)(nil), // 12: lockstep.driver.v1.ManageableSnapshotsResponse
	(*ManageableSnapshot)(nil),          // 13: lockstep.driver.v1.ManageableSnapshot
	(*GroupSnapshotRequest)(nil),        // 14: lockstep.driver.v1.GroupSnapshotRequest
	(*GroupSnapshotResponse)(nil),       // 15: lockstep.driver.v1.GroupSnapshotResponse
	(*InheritRequest)(nil),              // 16: lockstep.driver.v1.InheritRequest
	(*InheritResponse)(nil),             // 17: lockstep.driver.v1.InheritResponse
	(*PreviewRequest)(nil),              // 18: lockstep.driver.v1.PreviewRequest
	(*Flaw)(nil),                        // 19: lockstep.driver.v1.Flaw
	(*DrillRequest)(nil),                // 20: lockstep.driver.v1.DrillRequest
	(*BeginDrillResponse)(nil),          // 21: lockstep.driver.v1.BeginDrillResponse
	(*DrillCopy)(nil),                   // 22: lockstep.driver.v1.DrillCopy
	(*ConnectDrillResponse)(nil),        // 23: lockstep.driver.v1.ConnectDrillResponse
	(*DisksRequest)(nil),                // 24: lockstep.driver.v1.DisksRequest
	(*DisksResponse)(nil),               // 25: lockstep.driver.v1.DisksResponse
	(*Disk)(nil),                        // 26: lockstep.driver.v1.Disk
	(*VerifyRequest)(nil),               // 27: lockstep.driver.v1.VerifyRequest
	(*VerifyResponse)(nil),              // 28: lockstep.driver.v1.VerifyResponse
	(*PointRequest)(nil),                // 29: lockstep.driver.v1.PointRequest
	(*CheckPointResponse)(nil),          // 30: lockstep.driver.v1.CheckPointResponse
	(*InspectPointResponse)(nil),        // 31: lockstep.driver.v1.InspectPointResponse
	(*PointVolume)(nil),                 // 32: lockstep.driver.v1.PointVolume
	(*EstimateReturnResponse)(nil),      // 33: lockstep.driver.v1.EstimateReturnResponse
	(*ReturnDemand)(nil),                // 34: lockstep.driver.v1.ReturnDemand
	(*PruneRequest)(nil),                // 35: lockstep.driver.v1.PruneRequest
	(*PrunedVolume)(nil),                // 36: lockstep.driver.v1.PrunedVolume
	(*CopyPointRequest)(nil),            // 37: lockstep.driver.v1.CopyPointRequest
	(*TransferRequest)(nil),             // 38: lockstep.driver.v1.TransferRequest
	(*Owner)(nil),                       // 39: lockstep.driver.v1.Owner
	(*OwnerRequest)(nil),                // 40: lockstep.driver.v1.OwnerRequest
	(*Stray)(nil),                       // 41: lockstep.driver.v1.Stray
	(*LostWritesRequest)(nil),           // 42: lockstep.driver.v1.LostWritesRequest
	(*LostWritesResponse)(nil),          // 43: lockstep.driver.v1.LostWritesResponse
	(*LostCopy)(nil),                    // 44: lockstep.driver.v1.LostCopy
	(*RescueRequest)(nil),               // 45: lockstep.driver.v1.RescueRequest
	(*NextSaveRequest)(nil),             // 46: lockstep.driver.v1.NextSaveRequest
	(*Save)(nil),                        // 47: lockstep.driver.v1.Save
	(*PairChanges)(nil),                 // 48: lockstep.driver.v1.PairChanges
	(*Capabilities)(nil),                // 49: lockstep.driver.v1.Capabilities
	(*Token)(nil),                       // 50: lockstep.driver.v1.Token
	(*Call)(nil),                        // 51: lockstep.driver.v1.Call
	(*Failure)(nil),                     // 52: lockstep.driver.v1.Failure
	(*VolumeType)(nil),                  // 53: lockstep.driver.v1.VolumeType
	(*Volume)(nil),                      // 54: lockstep.driver.v1.Volume
	(*Details)(nil),                     // 55: lockstep.driver.v1.Details
	(*Attachment)(nil),                  // 56: lockstep.driver.v1.Attachment
	(*VolumeUpdate)(nil),                // 57: lockstep.driver.v1.VolumeUpdate
	(*Snapshot)(nil),                    // 58: lockstep.driver.v1.Snapshot
	(*SnapshotUpdate)(nil),              // 59: lockstep.driver.v1.SnapshotUpdate
	(*OpenRequest)(nil),                 // 60: lockstep.driver.v1.OpenRequest
	(*OpenResponse)(nil),                // 61: lockstep.driver.v1.OpenResponse
	(*About)(nil),                       // 62: lockstep.driver.v1.About
	(*RenewRequest)(nil),                // 63: lockstep.driver.v1.RenewRequest
	(*CancelRequest)(nil),               // 64: lockstep.driver.v1.CancelRequest
	(*CloseRequest)(nil),                // 65: lockstep.driver.v1.CloseRequest
	(*WantedLocksRequest)(nil),          // 66: lockstep.driver.v1.WantedLocksRequest
	(*WantedLocksResponse)(nil),         // 67: lockstep.driver.v1.WantedLocksResponse
	(*GrantLockRequest)(nil),            // 68: lockstep.driver.v1.GrantLockRequest
	(*Done)(nil),                        // 69: lockstep.driver.v1.Done
	(*BackendRequest)(nil),              // 70: lockstep.driver.v1.BackendRequest
	(*VolumeRequest)(nil),               // 71: lockstep.driver.v1.VolumeRequest
	(*VolumeResponse)(nil),              // 72: lockstep.driver.v1.VolumeResponse
	(*CopyRequest)(nil),                 // 73: lockstep.driver.v1.CopyRequest
	(*ExtendVolumeRequest)(nil),         // 74: lockstep.driver.v1.ExtendVolumeRequest
	(*SnapshotRequest)(nil),             // 75: lockstep.driver.v1.SnapshotRequest
	(*SnapshotResponse)(nil),            // 76: lockstep.driver.v1.SnapshotResponse
	(*ManageVolumeRequest)(nil),         // 77: lockstep.driver.v1.ManageVolumeRequest
	(*ManageVolumeResponse)(nil),        // 78: lockstep.driver.v1.ManageVolumeResponse
	(*ManageableVolumesRequest)(nil),    // 79: lockstep.driver.v1.ManageableVolumesRequest
	(*ManageableVolumesResponse)(nil),   // 80: lockstep.driver.v1.ManageableVolumesResponse
	(*ManageableVolume)(nil),            // 81: lockstep.driver.v1.ManageableVolume
	(*RetypeVolumeRequest)(nil),         // 82: lockstep.driver.v1.RetypeVolumeRequest
	(*ConnectionRequest)(nil),           // 83: lockstep.driver.v1.ConnectionRequest
	(*ConnectionResponse)(nil),          // 84: lockstep.driver.v1.ConnectionResponse
	(*SiteRequest)(nil),                 // 85: lockstep.driver.v1.SiteRequest
	(*ResyncResponse)(nil),              // 86: lockstep.driver.v1.ResyncResponse
	(*SitesRequest)(nil),                // 87: lockstep.driver.v1.SitesRequest
	(*SitesResponse)(nil),               // 88: lockstep.driver.v1.SitesResponse
	(*Site)(nil),                        // 89: lockstep.driver.v1.Site
	(*Aside)(nil),                       // 90: lockstep.driver.v1.Aside
	(*DiscardRequest)(nil),              // 91: lockstep.driver.v1.DiscardRequest
	(*FindRequest)(nil),                 // 92: lockstep.driver.v1.FindRequest
	(*FindResponse)(nil),                // 93: lockstep.driver.v1.FindResponse
	(*GroupSite)(nil),                   // 94: lockstep.driver.v1.GroupSite
	(*FoundVolume)(nil),                 // 95: lockstep.driver.v1.FoundVolume
	(*FoundSnapshot)(nil),               // 96: lockstep.driver.v1.FoundSnapshot
	(*StatsResponse)(nil),               // 97: lockstep.driver.v1.StatsResponse
	(*JournalStats)(nil),                // 98: lockstep.driver.v1.JournalStats
	(*ReplicaStats)(nil),                // 99: lockstep.driver.v1.ReplicaStats
	(*SetupFault)(nil),                  // 100: lockstep.driver.v1.SetupFault
	(*Pool)(nil),                        // 101: lockstep.driver.v1.Pool
	(*Offer)(nil),                       // 102: lockstep.driver.v1.Offer
	(*TargetStats)(nil),                 // 103: lockstep.driver.v1.TargetStats
	(*FailoverRequest)(nil),             // 104: lockstep.driver.v1.FailoverRequest
	(*GroupMove)(nil),                   // 105: lockstep.driver.v1.GroupMove
	(*FailoverResponse)(nil),            // 106: lockstep.driver.v1.FailoverResponse
	(*VolumeResult)(nil),                // 107: lockstep.driver.v1.VolumeResult
	(*FailoverCompletedRequest)(nil),    // 108: lockstep.driver.v1.FailoverCompletedRequest
	(*DemoteRequest)(nil),               // 109: lockstep.driver.v1.DemoteRequest
	(*BlocksJob)(nil),                   // 110: lockstep.driver.v1.BlocksJob
	(*OpenBlocksResponse)(nil),          // 111: lockstep.driver.v1.OpenBlocksResponse
	(*BlocksRequest)(nil),               // 112: lockstep.driver.v1.BlocksRequest
	(*Extent)(nil),                      // 113: lockstep.driver.v1.Extent
	(*ExtentsResponse)(nil),             // 114: lockstep.driver.v1.ExtentsResponse
	(*ReadBlocksResponse)(nil),          // 115: lockstep.driver.v1.ReadBlocksResponse
	nil,                                 // 116: lockstep.driver.v1.GroupSnapshotResponse.UpdatesEntry
	nil,                                 // 117: lockstep.driver.v1.DrillRequest.PointsEntry
	nil,                                 // 118: lockstep.driver.v1.PairChanges.SetEntry
	nil,                                 // 119: lockstep.driver.v1.VolumeType.ExtraSpecsEntry
	nil,                                 // 120: lockstep.driver.v1.VolumeType.QosEntry
	nil,                                 // 121: lockstep.driver.v1.Volume.MetadataEntry
	nil,                                 // 122: lockstep.driver.v1.Details.MetadataEntry
	nil,                                 // 123: lockstep.driver.v1.Details.AdminMetadataEntry
	nil,                                 // 124: lockstep.driver.v1.OpenRequest.IdentitiesEntry
	nil,                                 // 125: lockstep.driver.v1.WantedLocksResponse.LocksEntry
	nil,                                 // 126: lockstep.driver.v1.StatsResponse.OffersEntry
	nil,                                 // 127: lockstep.driver.v1.Pool.OffersEntry
	nil,                                 // 128: lockstep.driver.v1.Pool.FiguresEntry
}
var file_driver_proto_depIdxs = []int32{
	51,  // 0: lockstep.driver.v1.TendRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 1: lockstep.driver.v1.TendRequest.in_use:type_name -> lockstep.driver.v1.Volume
	53,  // 2: lockstep.driver.v1.Group.type:type_name -> lockstep.driver.v1.VolumeType
	53,  // 3: lockstep.driver.v1.Group.volume_types:type_name -> lockstep.driver.v1.VolumeType
	51,  // 4: lockstep.driver.v1.ChangeGroupRequest.call:type_name -> lockstep.driver.v1.Call
	4,   // 5: lockstep.driver.v1.ChangeGroupRequest.group:type_name -> lockstep.driver.v1.Group
	54,  // 6: lockstep.driver.v1.ChangeGroupRequest.volumes:type_name -> lockstep.driver.v1.Volume
	54,  // 7: lockstep.driver.v1.ChangeGroupRequest.removed:type_name -> lockstep.driver.v1.Volume
	52,  // 8: lockstep.driver.v1.GroupResponse.failure:type_name -> lockstep.driver.v1.Failure
	51,  // 9: lockstep.driver.v1.ImageRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 10: lockstep.driver.v1.ImageRequest.volume:type_name -> lockstep.driver.v1.Volume
	7,   // 11: lockstep.driver.v1.ImageRequest.image:type_name -> lockstep.driver.v1.Image
	51,  // 12: lockstep.driver.v1.ManageSnapshotRequest.call:type_name -> lockstep.driver.v1.Call
	58,  // 13: lockstep.driver.v1.ManageSnapshotRequest.snapshot:type_name -> lockstep.driver.v1.Snapshot
	52,  // 14: lockstep.driver.v1.ManageSnapshotResponse.failure:type_name -> lockstep.driver.v1.Failure
	59,  // 15: lockstep.driver.v1.ManageSnapshotResponse.update:type_name -> lockstep.driver.v1.SnapshotUpdate
	51,  // 16: lockstep.driver.v1.ManageableSnapshotsRequest.call:type_name -> lockstep.driver.v1.Call
	58,  // 17: lockstep.driver.v1.ManageableSnapshotsRequest.known:type_name -> lockstep.driver.v1.Snapshot
	52,  // 18: lockstep.driver.v1.ManageableSnapshotsResponse.failure:type_name -> lockstep.driver.v1.Failure
	13,  // 19: lockstep.driver.v1.ManageableSnapshotsResponse.snapshots:type_name -> lockstep.driver.v1.ManageableSnapshot
	51,  // 20: lockstep.driver.v1.GroupSnapshotRequest.call:type_name -> lockstep.driver.v1.Call
	4,   // 21: lockstep.driver.v1.GroupSnapshotRequest.group:type_name -> lockstep.driver.v1.Group
	58,  // 22: lockstep.driver.v1.GroupSnapshotRequest.snapshots:type_name -> lockstep.driver.v1.Snapshot
	52,  // 23: lockstep.driver.v1.GroupSnapshotResponse.failure:type_name -> lockstep.driver.v1.Failure
	116, // 24: lockstep.driver.v1.GroupSnapshotResponse.updates:type_name -> lockstep.driver.v1.GroupSnapshotResponse.UpdatesEntry
	51,  // 25: lockstep.driver.v1.InheritRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 26: lockstep.driver.v1.InheritRequest.volumes:type_name -> lockstep.driver.v1.Volume
	58,  // 27: lockstep.driver.v1.InheritRequest.snapshots:type_name -> lockstep.driver.v1.Snapshot
	52,  // 28: lockstep.driver.v1.InheritResponse.failure:type_name -> lockstep.driver.v1.Failure
	19,  // 29: lockstep.driver.v1.InheritResponse.flaws:type_name -> lockstep.driver.v1.Flaw
	54,  // 30: lockstep.driver.v1.PreviewRequest.volumes:type_name -> lockstep.driver.v1.Volume
	58,  // 31: lockstep.driver.v1.PreviewRequest.snapshots:type_name -> lockstep.driver.v1.Snapshot
	51,  // 32: lockstep.driver.v1.DrillRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 33: lockstep.driver.v1.DrillRequest.volumes:type_name -> lockstep.driver.v1.Volume
	117, // 34: lockstep.driver.v1.DrillRequest.points:type_name -> lockstep.driver.v1.DrillRequest.PointsEntry
	52,  // 35: lockstep.driver.v1.BeginDrillResponse.failure:type_name -> lockstep.driver.v1.Failure
	22,  // 36: lockstep.driver.v1.BeginDrillResponse.copies:type_name -> lockstep.driver.v1.DrillCopy
	52,  // 37: lockstep.driver.v1.ConnectDrillResponse.failure:type_name -> lockstep.driver.v1.Failure
	51,  // 38: lockstep.driver.v1.DisksRequest.call:type_name -> lockstep.driver.v1.Call
	52,  // 39: lockstep.driver.v1.DisksResponse.failure:type_name -> lockstep.driver.v1.Failure
	26,  // 40: lockstep.driver.v1.DisksResponse.disks:type_name -> lockstep.driver.v1.Disk
	51,  // 41: lockstep.driver.v1.VerifyRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 42: lockstep.driver.v1.VerifyRequest.volume:type_name -> lockstep.driver.v1.Volume
	58,  // 43: lockstep.driver.v1.VerifyRequest.snapshots:type_name -> lockstep.driver.v1.Snapshot
	52,  // 44: lockstep.driver.v1.VerifyResponse.failure:type_name -> lockstep.driver.v1.Failure
	51,  // 45: lockstep.driver.v1.PointRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 46: lockstep.driver.v1.PointRequest.volumes:type_name -> lockstep.driver.v1.Volume
	52,  // 47: lockstep.driver.v1.CheckPointResponse.failure:type_name -> lockstep.driver.v1.Failure
	52,  // 48: lockstep.driver.v1.InspectPointResponse.failure:type_name -> lockstep.driver.v1.Failure
	32,  // 49: lockstep.driver.v1.InspectPointResponse.volumes:type_name -> lockstep.driver.v1.PointVolume
	52,  // 50: lockstep.driver.v1.EstimateReturnResponse.failure:type_name -> lockstep.driver.v1.Failure
	34,  // 51: lockstep.driver.v1.EstimateReturnResponse.demands:type_name -> lockstep.driver.v1.ReturnDemand
	51,  // 52: lockstep.driver.v1.PruneRequest.call:type_name -> lockstep.driver.v1.Call
	36,  // 53: lockstep.driver.v1.PruneRequest.volumes:type_name -> lockstep.driver.v1.PrunedVolume
	54,  // 54: lockstep.driver.v1.PrunedVolume.volume:type_name -> lockstep.driver.v1.Volume
	51,  // 55: lockstep.driver.v1.CopyPointRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 56: lockstep.driver.v1.CopyPointRequest.volume:type_name -> lockstep.driver.v1.Volume
	54,  // 57: lockstep.driver.v1.CopyPointRequest.source:type_name -> lockstep.driver.v1.Volume
	51,  // 58: lockstep.driver.v1.TransferRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 59: lockstep.driver.v1.TransferRequest.volume:type_name -> lockstep.driver.v1.Volume
	51,  // 60: lockstep.driver.v1.OwnerRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 61: lockstep.driver.v1.OwnerRequest.volume:type_name -> lockstep.driver.v1.Volume
	39,  // 62: lockstep.driver.v1.OwnerRequest.owner:type_name -> lockstep.driver.v1.Owner
	51,  // 63: lockstep.driver.v1.LostWritesRequest.call:type_name -> lockstep.driver.v1.Call
	52,  // 64: lockstep.driver.v1.LostWritesResponse.failure:type_name -> lockstep.driver.v1.Failure
	44,  // 65: lockstep.driver.v1.LostWritesResponse.copies:type_name -> lockstep.driver.v1.LostCopy
	51,  // 66: lockstep.driver.v1.RescueRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 67: lockstep.driver.v1.RescueRequest.volume:type_name -> lockstep.driver.v1.Volume
	52,  // 68: lockstep.driver.v1.NextSaveRequest.failure:type_name -> lockstep.driver.v1.Failure
	58,  // 69: lockstep.driver.v1.NextSaveRequest.snapshot:type_name -> lockstep.driver.v1.Snapshot
	50,  // 70: lockstep.driver.v1.Save.token:type_name -> lockstep.driver.v1.Token
	57,  // 71: lockstep.driver.v1.Save.update:type_name -> lockstep.driver.v1.VolumeUpdate
	48,  // 72: lockstep.driver.v1.Save.metadata:type_name -> lockstep.driver.v1.PairChanges
	48,  // 73: lockstep.driver.v1.Save.admin_metadata:type_name -> lockstep.driver.v1.PairChanges
	118, // 74: lockstep.driver.v1.PairChanges.set:type_name -> lockstep.driver.v1.PairChanges.SetEntry
	50,  // 75: lockstep.driver.v1.Call.token:type_name -> lockstep.driver.v1.Token
	0,   // 76: lockstep.driver.v1.Failure.codes:type_name -> lockstep.driver.v1.Code
	119, // 77: lockstep.driver.v1.VolumeType.extra_specs:type_name -> lockstep.driver.v1.VolumeType.ExtraSpecsEntry
	120, // 78: lockstep.driver.v1.VolumeType.qos:type_name -> lockstep.driver.v1.VolumeType.QosEntry
	53,  // 79: lockstep.driver.v1.Volume.type:type_name -> lockstep.driver.v1.VolumeType
	121, // 80: lockstep.driver.v1.Volume.metadata:type_name -> lockstep.driver.v1.Volume.MetadataEntry
	55,  // 81: lockstep.driver.v1.Volume.details:type_name -> lockstep.driver.v1.Details
	122, // 82: lockstep.driver.v1.Details.metadata:type_name -> lockstep.driver.v1.Details.MetadataEntry
	123, // 83: lockstep.driver.v1.Details.admin_metadata:type_name -> lockstep.driver.v1.Details.AdminMetadataEntry
	56,  // 84: lockstep.driver.v1.Details.attachments:type_name -> lockstep.driver.v1.Attachment
	4,   // 85: lockstep.driver.v1.Details.group:type_name -> lockstep.driver.v1.Group
	54,  // 86: lockstep.driver.v1.Snapshot.volume:type_name -> lockstep.driver.v1.Volume
	55,  // 87: lockstep.driver.v1.Snapshot.details:type_name -> lockstep.driver.v1.Details
	51,  // 88: lockstep.driver.v1.OpenRequest.call:type_name -> lockstep.driver.v1.Call
	124, // 89: lockstep.driver.v1.OpenRequest.identities:type_name -> lockstep.driver.v1.OpenRequest.IdentitiesEntry
	52,  // 90: lockstep.driver.v1.OpenResponse.failure:type_name -> lockstep.driver.v1.Failure
	49,  // 91: lockstep.driver.v1.OpenResponse.capabilities:type_name -> lockstep.driver.v1.Capabilities
	62,  // 92: lockstep.driver.v1.OpenResponse.about:type_name -> lockstep.driver.v1.About
	125, // 93: lockstep.driver.v1.WantedLocksResponse.locks:type_name -> lockstep.driver.v1.WantedLocksResponse.LocksEntry
	52,  // 94: lockstep.driver.v1.GrantLockRequest.failure:type_name -> lockstep.driver.v1.Failure
	52,  // 95: lockstep.driver.v1.Done.failure:type_name -> lockstep.driver.v1.Failure
	51,  // 96: lockstep.driver.v1.BackendRequest.call:type_name -> lockstep.driver.v1.Call
	51,  // 97: lockstep.driver.v1.VolumeRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 98: lockstep.driver.v1.VolumeRequest.volume:type_name -> lockstep.driver.v1.Volume
	52,  // 99: lockstep.driver.v1.VolumeResponse.failure:type_name -> lockstep.driver.v1.Failure
	57,  // 100: lockstep.driver.v1.VolumeResponse.update:type_name -> lockstep.driver.v1.VolumeUpdate
	51,  // 101: lockstep.driver.v1.CopyRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 102: lockstep.driver.v1.CopyRequest.volume:type_name -> lockstep.driver.v1.Volume
	54,  // 103: lockstep.driver.v1.CopyRequest.source_volume:type_name -> lockstep.driver.v1.Volume
	58,  // 104: lockstep.driver.v1.CopyRequest.source_snapshot:type_name -> lockstep.driver.v1.Snapshot
	51,  // 105: lockstep.driver.v1.ExtendVolumeRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 106: lockstep.driver.v1.ExtendVolumeRequest.volume:type_name -> lockstep.driver.v1.Volume
	51,  // 107: lockstep.driver.v1.SnapshotRequest.call:type_name -> lockstep.driver.v1.Call
	58,  // 108: lockstep.driver.v1.SnapshotRequest.snapshot:type_name -> lockstep.driver.v1.Snapshot
	52,  // 109: lockstep.driver.v1.SnapshotResponse.failure:type_name -> lockstep.driver.v1.Failure
	59,  // 110: lockstep.driver.v1.SnapshotResponse.update:type_name -> lockstep.driver.v1.SnapshotUpdate
	51,  // 111: lockstep.driver.v1.ManageVolumeRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 112: lockstep.driver.v1.ManageVolumeRequest.volume:type_name -> lockstep.driver.v1.Volume
	52,  // 113: lockstep.driver.v1.ManageVolumeResponse.failure:type_name -> lockstep.driver.v1.Failure
	57,  // 114: lockstep.driver.v1.ManageVolumeResponse.update:type_name -> lockstep.driver.v1.VolumeUpdate
	51,  // 115: lockstep.driver.v1.ManageableVolumesRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 116: lockstep.driver.v1.ManageableVolumesRequest.known:type_name -> lockstep.driver.v1.Volume
	52,  // 117: lockstep.driver.v1.ManageableVolumesResponse.failure:type_name -> lockstep.driver.v1.Failure
	81,  // 118: lockstep.driver.v1.ManageableVolumesResponse.volumes:type_name -> lockstep.driver.v1.ManageableVolume
	51,  // 119: lockstep.driver.v1.RetypeVolumeRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 120: lockstep.driver.v1.RetypeVolumeRequest.volume:type_name -> lockstep.driver.v1.Volume
	53,  // 121: lockstep.driver.v1.RetypeVolumeRequest.type:type_name -> lockstep.driver.v1.VolumeType
	58,  // 122: lockstep.driver.v1.RetypeVolumeRequest.snapshots:type_name -> lockstep.driver.v1.Snapshot
	51,  // 123: lockstep.driver.v1.ConnectionRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 124: lockstep.driver.v1.ConnectionRequest.volume:type_name -> lockstep.driver.v1.Volume
	52,  // 125: lockstep.driver.v1.ConnectionResponse.failure:type_name -> lockstep.driver.v1.Failure
	57,  // 126: lockstep.driver.v1.ConnectionResponse.update:type_name -> lockstep.driver.v1.VolumeUpdate
	51,  // 127: lockstep.driver.v1.SiteRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 128: lockstep.driver.v1.SiteRequest.volumes:type_name -> lockstep.driver.v1.Volume
	54,  // 129: lockstep.driver.v1.SiteRequest.others:type_name -> lockstep.driver.v1.Volume
	52,  // 130: lockstep.driver.v1.ResyncResponse.failure:type_name -> lockstep.driver.v1.Failure
	52,  // 131: lockstep.driver.v1.SitesResponse.failure:type_name -> lockstep.driver.v1.Failure
	89,  // 132: lockstep.driver.v1.SitesResponse.sites:type_name -> lockstep.driver.v1.Site
	50,  // 133: lockstep.driver.v1.Site.token:type_name -> lockstep.driver.v1.Token
	50,  // 134: lockstep.driver.v1.Site.since:type_name -> lockstep.driver.v1.Token
	90,  // 135: lockstep.driver.v1.Site.aside:type_name -> lockstep.driver.v1.Aside
	51,  // 136: lockstep.driver.v1.DiscardRequest.call:type_name -> lockstep.driver.v1.Call
	51,  // 137: lockstep.driver.v1.FindRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 138: lockstep.driver.v1.FindRequest.volumes:type_name -> lockstep.driver.v1.Volume
	58,  // 139: lockstep.driver.v1.FindRequest.snapshots:type_name -> lockstep.driver.v1.Snapshot
	94,  // 140: lockstep.driver.v1.FindRequest.groups:type_name -> lockstep.driver.v1.GroupSite
	52,  // 141: lockstep.driver.v1.FindResponse.failure:type_name -> lockstep.driver.v1.Failure
	95,  // 142: lockstep.driver.v1.FindResponse.volumes:type_name -> lockstep.driver.v1.FoundVolume
	96,  // 143: lockstep.driver.v1.FindResponse.snapshots:type_name -> lockstep.driver.v1.FoundSnapshot
	94,  // 144: lockstep.driver.v1.FindResponse.groups:type_name -> lockstep.driver.v1.GroupSite
	57,  // 145: lockstep.driver.v1.FoundVolume.update:type_name -> lockstep.driver.v1.VolumeUpdate
	39,  // 146: lockstep.driver.v1.FoundVolume.owner:type_name -> lockstep.driver.v1.Owner
	52,  // 147: lockstep.driver.v1.StatsResponse.problem:type_name -> lockstep.driver.v1.Failure
	103, // 148: lockstep.driver.v1.StatsResponse.targets:type_name -> lockstep.driver.v1.TargetStats
	126, // 149: lockstep.driver.v1.StatsResponse.offers:type_name -> lockstep.driver.v1.StatsResponse.OffersEntry
	103, // 150: lockstep.driver.v1.StatsResponse.groups:type_name -> lockstep.driver.v1.TargetStats
	41,  // 151: lockstep.driver.v1.StatsResponse.strays:type_name -> lockstep.driver.v1.Stray
	101, // 152: lockstep.driver.v1.StatsResponse.pools:type_name -> lockstep.driver.v1.Pool
	99,  // 153: lockstep.driver.v1.StatsResponse.replicas:type_name -> lockstep.driver.v1.ReplicaStats
	100, // 154: lockstep.driver.v1.StatsResponse.setup_faults:type_name -> lockstep.driver.v1.SetupFault
	98,  // 155: lockstep.driver.v1.StatsResponse.journals:type_name -> lockstep.driver.v1.JournalStats
	1,   // 156: lockstep.driver.v1.ReplicaStats.state:type_name -> lockstep.driver.v1.ReplicaState
	127, // 157: lockstep.driver.v1.Pool.offers:type_name -> lockstep.driver.v1.Pool.OffersEntry
	128, // 158: lockstep.driver.v1.Pool.figures:type_name -> lockstep.driver.v1.Pool.FiguresEntry
	51,  // 159: lockstep.driver.v1.FailoverRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 160: lockstep.driver.v1.FailoverRequest.volumes:type_name -> lockstep.driver.v1.Volume
	105, // 161: lockstep.driver.v1.FailoverRequest.groups:type_name -> lockstep.driver.v1.GroupMove
	54,  // 162: lockstep.driver.v1.FailoverRequest.others:type_name -> lockstep.driver.v1.Volume
	4,   // 163: lockstep.driver.v1.GroupMove.group:type_name -> lockstep.driver.v1.Group
	52,  // 164: lockstep.driver.v1.FailoverResponse.failure:type_name -> lockstep.driver.v1.Failure
	107, // 165: lockstep.driver.v1.FailoverResponse.volumes:type_name -> lockstep.driver.v1.VolumeResult
	2,   // 166: lockstep.driver.v1.FailoverResponse.old_site:type_name -> lockstep.driver.v1.OldSite
	57,  // 167: lockstep.driver.v1.VolumeResult.update:type_name -> lockstep.driver.v1.VolumeUpdate
	51,  // 168: lockstep.driver.v1.FailoverCompletedRequest.call:type_name -> lockstep.driver.v1.Call
	94,  // 169: lockstep.driver.v1.FailoverCompletedRequest.groups:type_name -> lockstep.driver.v1.GroupSite
	51,  // 170: lockstep.driver.v1.DemoteRequest.call:type_name -> lockstep.driver.v1.Call
	54,  // 171: lockstep.driver.v1.DemoteRequest.volumes:type_name -> lockstep.driver.v1.Volume
	105, // 172: lockstep.driver.v1.DemoteRequest.groups:type_name -> lockstep.driver.v1.GroupMove
	51,  // 173: lockstep.driver.v1.BlocksJob.call:type_name -> lockstep.driver.v1.Call
	54,  // 174: lockstep.driver.v1.BlocksJob.volume:type_name -> lockstep.driver.v1.Volume
	58,  // 175: lockstep.driver.v1.BlocksJob.snapshot:type_name -> lockstep.driver.v1.Snapshot
	52,  // 176: lockstep.driver.v1.OpenBlocksResponse.failure:type_name -> lockstep.driver.v1.Failure
	51,  // 177: lockstep.driver.v1.BlocksRequest.call:type_name -> lockstep.driver.v1.Call
	52,  // 178: lockstep.driver.v1.ExtentsResponse.failure:type_name -> lockstep.driver.v1.Failure
	113, // 179: lockstep.driver.v1.ExtentsResponse.extents:type_name -> lockstep.driver.v1.Extent
	52,  // 180: lockstep.driver.v1.ReadBlocksResponse.failure:type_name -> lockstep.driver.v1.Failure
	59,  // 181: lockstep.driver.v1.GroupSnapshotResponse.UpdatesEntry.value:type_name -> lockstep.driver.v1.SnapshotUpdate
	102, // 182: lockstep.driver.v1.StatsResponse.OffersEntry.value:type_name -> lockstep.driver.v1.Offer
	102, // 183: lockstep.driver.v1.Pool.OffersEntry.value:type_name -> lockstep.driver.v1.Offer
	60,  // 184: lockstep.driver.v1.Driver.Open:input_type -> lockstep.driver.v1.OpenRequest
	63,  // 185: lockstep.driver.v1.Driver.Renew:input_type -> lockstep.driver.v1.RenewRequest
	64,  // 186: lockstep.driver.v1.Driver.Cancel:input_type -> lockstep.driver.v1.CancelRequest
	65,  // 187: lockstep.driver.v1.Driver.Close:input_type -> lockstep.driver.v1.CloseRequest
	87,  // 188: lockstep.driver.v1.Driver.Sites:input_type -> lockstep.driver.v1.SitesRequest
	66,  // 189: lockstep.driver.v1.Driver.WantedLocks:input_type -> lockstep.driver.v1.WantedLocksRequest
	68,  // 190: lockstep.driver.v1.Driver.GrantLock:input_type -> lockstep.driver.v1.GrantLockRequest
	70,  // 191: lockstep.driver.v1.Driver.Stats:input_type -> lockstep.driver.v1.BackendRequest
	70,  // 192: lockstep.driver.v1.Driver.FreezeBackend:input_type -> lockstep.driver.v1.BackendRequest
	70,  // 193: lockstep.driver.v1.Driver.ThawBackend:input_type -> lockstep.driver.v1.BackendRequest
	71,  // 194: lockstep.driver.v1.Driver.CreateVolume:input_type -> lockstep.driver.v1.VolumeRequest
	71,  // 195: lockstep.driver.v1.Driver.DeleteVolume:input_type -> lockstep.driver.v1.VolumeRequest
	74,  // 196: lockstep.driver.v1.Driver.ExtendVolume:input_type -> lockstep.driver.v1.ExtendVolumeRequest
	75,  // 197: lockstep.driver.v1.Driver.CreateSnapshot:input_type -> lockstep.driver.v1.SnapshotRequest
	75,  // 198: lockstep.driver.v1.Driver.DeleteSnapshot:input_type -> lockstep.driver.v1.SnapshotRequest
	104, // 199: lockstep.driver.v1.Driver.Failover:input_type -> lockstep.driver.v1.FailoverRequest
	108, // 200: lockstep.driver.v1.Driver.FailoverCompleted:input_type -> lockstep.driver.v1.FailoverCompletedRequest
	109, // 201: lockstep.driver.v1.Driver.Demote:input_type -> lockstep.driver.v1.DemoteRequest
	73,  // 202: lockstep.driver.v1.Driver.CreateVolumeFrom:input_type -> lockstep.driver.v1.CopyRequest
	77,  // 203: lockstep.driver.v1.Driver.ManageVolume:input_type -> lockstep.driver.v1.ManageVolumeRequest
	71,  // 204: lockstep.driver.v1.Driver.UnmanageVolume:input_type -> lockstep.driver.v1.VolumeRequest
	79,  // 205: lockstep.driver.v1.Driver.ManageableVolumes:input_type -> lockstep.driver.v1.ManageableVolumesRequest
	82,  // 206: lockstep.driver.v1.Driver.RetypeVolume:input_type -> lockstep.driver.v1.RetypeVolumeRequest
	83,  // 207: lockstep.driver.v1.Driver.InitializeConnection:input_type -> lockstep.driver.v1.ConnectionRequest
	83,  // 208: lockstep.driver.v1.Driver.TerminateConnection:input_type -> lockstep.driver.v1.ConnectionRequest
	85,  // 209: lockstep.driver.v1.Driver.CloseSite:input_type -> lockstep.driver.v1.SiteRequest
	85,  // 210: lockstep.driver.v1.Driver.ResyncSite:input_type -> lockstep.driver.v1.SiteRequest
	92,  // 211: lockstep.driver.v1.Inventory.Find:input_type -> lockstep.driver.v1.FindRequest
	91,  // 212: lockstep.driver.v1.Inventory.Discard:input_type -> lockstep.driver.v1.DiscardRequest
	3,   // 213: lockstep.driver.v1.Upkeep.Tend:input_type -> lockstep.driver.v1.TendRequest
	109, // 214: lockstep.driver.v1.Upkeep.Prepare:input_type -> lockstep.driver.v1.DemoteRequest
	5,   // 215: lockstep.driver.v1.Groups.ChangeGroup:input_type -> lockstep.driver.v1.ChangeGroupRequest
	8,   // 216: lockstep.driver.v1.Images.WriteImage:input_type -> lockstep.driver.v1.ImageRequest
	8,   // 217: lockstep.driver.v1.Images.ReadImage:input_type -> lockstep.driver.v1.ImageRequest
	8,   // 218: lockstep.driver.v1.Images.CloneImage:input_type -> lockstep.driver.v1.ImageRequest
	75,  // 219: lockstep.driver.v1.Snapshots.RevertVolume:input_type -> lockstep.driver.v1.SnapshotRequest
	9,   // 220: lockstep.driver.v1.Snapshots.ManageSnapshot:input_type -> lockstep.driver.v1.ManageSnapshotRequest
	75,  // 221: lockstep.driver.v1.Snapshots.UnmanageSnapshot:input_type -> lockstep.driver.v1.SnapshotRequest
	11,  // 222: lockstep.driver.v1.Snapshots.ManageableSnapshots:input_type -> lockstep.driver.v1.ManageableSnapshotsRequest
	14,  // 223: lockstep.driver.v1.Snapshots.CreateGroupSnapshot:input_type -> lockstep.driver.v1.GroupSnapshotRequest
	14,  // 224: lockstep.driver.v1.Snapshots.DeleteGroupSnapshot:input_type -> lockstep.driver.v1.GroupSnapshotRequest
	71,  // 225: lockstep.driver.v1.Connections.DisconnectVolume:input_type -> lockstep.driver.v1.VolumeRequest
	16,  // 226: lockstep.driver.v1.Imports.Inherit:input_type -> lockstep.driver.v1.InheritRequest
	18,  // 227: lockstep.driver.v1.Previews.Preview:input_type -> lockstep.driver.v1.PreviewRequest
	20,  // 228: lockstep.driver.v1.Drills.BeginDrill:input_type -> lockstep.driver.v1.DrillRequest
	20,  // 229: lockstep.driver.v1.Drills.ConnectDrill:input_type -> lockstep.driver.v1.DrillRequest
	20,  // 230: lockstep.driver.v1.Drills.EndDrill:input_type -> lockstep.driver.v1.DrillRequest
	24,  // 231: lockstep.driver.v1.Disks.ListDisks:input_type -> lockstep.driver.v1.DisksRequest
	24,  // 232: lockstep.driver.v1.Disks.InspectDisks:input_type -> lockstep.driver.v1.DisksRequest
	24,  // 233: lockstep.driver.v1.Disks.FlattenDisk:input_type -> lockstep.driver.v1.DisksRequest
	24,  // 234: lockstep.driver.v1.Disks.ReplicateDisks:input_type -> lockstep.driver.v1.DisksRequest
	24,  // 235: lockstep.driver.v1.Disks.ReleaseDisks:input_type -> lockstep.driver.v1.DisksRequest
	24,  // 236: lockstep.driver.v1.Disks.QuarantineDisks:input_type -> lockstep.driver.v1.DisksRequest
	24,  // 237: lockstep.driver.v1.Disks.RemoveResizeSnapshot:input_type -> lockstep.driver.v1.DisksRequest
	24,  // 238: lockstep.driver.v1.Disks.RetainDisk:input_type -> lockstep.driver.v1.DisksRequest
	27,  // 239: lockstep.driver.v1.Verification.VerifyReplica:input_type -> lockstep.driver.v1.VerifyRequest
	29,  // 240: lockstep.driver.v1.Points.TakePoint:input_type -> lockstep.driver.v1.PointRequest
	29,  // 241: lockstep.driver.v1.Points.CheckPoint:input_type -> lockstep.driver.v1.PointRequest
	29,  // 242: lockstep.driver.v1.Points.InspectPoint:input_type -> lockstep.driver.v1.PointRequest
	29,  // 243: lockstep.driver.v1.Points.ReturnToPoint:input_type -> lockstep.driver.v1.PointRequest
	29,  // 244: lockstep.driver.v1.Points.EstimateReturn:input_type -> lockstep.driver.v1.PointRequest
	35,  // 245: lockstep.driver.v1.Points.PrunePoints:input_type -> lockstep.driver.v1.PruneRequest
	37,  // 246: lockstep.driver.v1.Points.CopyPoint:input_type -> lockstep.driver.v1.CopyPointRequest
	71,  // 247: lockstep.driver.v1.Copies.SettleVolume:input_type -> lockstep.driver.v1.VolumeRequest
	42,  // 248: lockstep.driver.v1.Copies.LostWrites:input_type -> lockstep.driver.v1.LostWritesRequest
	45,  // 249: lockstep.driver.v1.Copies.RescueVolume:input_type -> lockstep.driver.v1.RescueRequest
	40,  // 250: lockstep.driver.v1.Copies.RecordOwner:input_type -> lockstep.driver.v1.OwnerRequest
	38,  // 251: lockstep.driver.v1.Copies.TransferVolume:input_type -> lockstep.driver.v1.TransferRequest
	46,  // 252: lockstep.driver.v1.Records.NextSave:input_type -> lockstep.driver.v1.NextSaveRequest
	110, // 253: lockstep.driver.v1.Blocks.OpenBlocks:input_type -> lockstep.driver.v1.BlocksJob
	112, // 254: lockstep.driver.v1.Blocks.Extents:input_type -> lockstep.driver.v1.BlocksRequest
	112, // 255: lockstep.driver.v1.Blocks.ChangedExtents:input_type -> lockstep.driver.v1.BlocksRequest
	112, // 256: lockstep.driver.v1.Blocks.ReadBlocks:input_type -> lockstep.driver.v1.BlocksRequest
	112, // 257: lockstep.driver.v1.Blocks.WriteBlocks:input_type -> lockstep.driver.v1.BlocksRequest
	112, // 258: lockstep.driver.v1.Blocks.ZeroBlocks:input_type -> lockstep.driver.v1.BlocksRequest
	112, // 259: lockstep.driver.v1.Blocks.FlushBlocks:input_type -> lockstep.driver.v1.BlocksRequest
	110, // 260: lockstep.driver.v1.Blocks.CloseBlocks:input_type -> lockstep.driver.v1.BlocksJob
	110, // 261: lockstep.driver.v1.Blocks.PublishBlocks:input_type -> lockstep.driver.v1.BlocksJob
	61,  // 262: lockstep.driver.v1.Driver.Open:output_type -> lockstep.driver.v1.OpenResponse
	69,  // 263: lockstep.driver.v1.Driver.Renew:output_type -> lockstep.driver.v1.Done
	69,  // 264: lockstep.driver.v1.Driver.Cancel:output_type -> lockstep.driver.v1.Done
	69,  // 265: lockstep.driver.v1.Driver.Close:output_type -> lockstep.driver.v1.Done
	88,  // 266: lockstep.driver.v1.Driver.Sites:output_type -> lockstep.driver.v1.SitesResponse
	67,  // 267: lockstep.driver.v1.Driver.WantedLocks:output_type -> lockstep.driver.v1.WantedLocksResponse
	69,  // 268: lockstep.driver.v1.Driver.GrantLock:output_type -> lockstep.driver.v1.Done
	97,  // 269: lockstep.driver.v1.Driver.Stats:output_type -> lockstep.driver.v1.StatsResponse
	69,  // 270: lockstep.driver.v1.Driver.FreezeBackend:output_type -> lockstep.driver.v1.Done
	69,  // 271: lockstep.driver.v1.Driver.ThawBackend:output_type -> lockstep.driver.v1.Done
	72,  // 272: lockstep.driver.v1.Driver.CreateVolume:output_type -> lockstep.driver.v1.VolumeResponse
	69,  // 273: lockstep.driver.v1.Driver.DeleteVolume:output_type -> lockstep.driver.v1.Done
	72,  // 274: lockstep.driver.v1.Driver.ExtendVolume:output_type -> lockstep.driver.v1.VolumeResponse
	76,  // 275: lockstep.driver.v1.Driver.CreateSnapshot:output_type -> lockstep.driver.v1.SnapshotResponse
	69,  // 276: lockstep.driver.v1.Driver.DeleteSnapshot:output_type -> lockstep.driver.v1.Done
	106, // 277: lockstep.driver.v1.Driver.Failover:output_type -> lockstep.driver.v1.FailoverResponse
	69,  // 278: lockstep.driver.v1.Driver.FailoverCompleted:output_type -> lockstep.driver.v1.Done
	69,  // 279: lockstep.driver.v1.Driver.Demote:output_type -> lockstep.driver.v1.Done
	72,  // 280: lockstep.driver.v1.Driver.CreateVolumeFrom:output_type -> lockstep.driver.v1.VolumeResponse
	78,  // 281: lockstep.driver.v1.Driver.ManageVolume:output_type -> lockstep.driver.v1.ManageVolumeResponse
	69,  // 282: lockstep.driver.v1.Driver.UnmanageVolume:output_type -> lockstep.driver.v1.Done
	80,  // 283: lockstep.driver.v1.Driver.ManageableVolumes:output_type -> lockstep.driver.v1.ManageableVolumesResponse
	72,  // 284: lockstep.driver.v1.Driver.RetypeVolume:output_type -> lockstep.driver.v1.VolumeResponse
	84,  // 285: lockstep.driver.v1.Driver.InitializeConnection:output_type -> lockstep.driver.v1.ConnectionResponse
	69,  // 286: lockstep.driver.v1.Driver.TerminateConnection:output_type -> lockstep.driver.v1.Done
	69,  // 287: lockstep.driver.v1.Driver.CloseSite:output_type -> lockstep.driver.v1.Done
	86,  // 288: lockstep.driver.v1.Driver.ResyncSite:output_type -> lockstep.driver.v1.ResyncResponse
	93,  // 289: lockstep.driver.v1.Inventory.Find:output_type -> lockstep.driver.v1.FindResponse
	69,  // 290: lockstep.driver.v1.Inventory.Discard:output_type -> lockstep.driver.v1.Done
	69,  // 291: lockstep.driver.v1.Upkeep.Tend:output_type -> lockstep.driver.v1.Done
	69,  // 292: lockstep.driver.v1.Upkeep.Prepare:output_type -> lockstep.driver.v1.Done
	6,   // 293: lockstep.driver.v1.Groups.ChangeGroup:output_type -> lockstep.driver.v1.GroupResponse
	72,  // 294: lockstep.driver.v1.Images.WriteImage:output_type -> lockstep.driver.v1.VolumeResponse
	69,  // 295: lockstep.driver.v1.Images.ReadImage:output_type -> lockstep.driver.v1.Done
	72,  // 296: lockstep.driver.v1.Images.CloneImage:output_type -> lockstep.driver.v1.VolumeResponse
	72,  // 297: lockstep.driver.v1.Snapshots.RevertVolume:output_type -> lockstep.driver.v1.VolumeResponse
	10,  // 298: lockstep.driver.v1.Snapshots.ManageSnapshot:output_type -> lockstep.driver.v1.ManageSnapshotResponse
	69,  // 299: lockstep.driver.v1.Snapshots.UnmanageSnapshot:output_type -> lockstep.driver.v1.Done
	12,  // 300: lockstep.driver.v1.Snapshots.ManageableSnapshots:output_type -> lockstep.driver.v1.ManageableSnapshotsResponse
	15,  // 301: lockstep.driver.v1.Snapshots.CreateGroupSnapshot:output_type -> lockstep.driver.v1.GroupSnapshotResponse
	69,  // 302: lockstep.driver.v1.Snapshots.DeleteGroupSnapshot:output_type -> lockstep.driver.v1.Done
	69,  // 303: lockstep.driver.v1.Connections.DisconnectVolume:output_type -> lockstep.driver.v1.Done
	17,  // 304: lockstep.driver.v1.Imports.Inherit:output_type -> lockstep.driver.v1.InheritResponse
	17,  // 305: lockstep.driver.v1.Previews.Preview:output_type -> lockstep.driver.v1.InheritResponse
	21,  // 306: lockstep.driver.v1.Drills.BeginDrill:output_type -> lockstep.driver.v1.BeginDrillResponse
	23,  // 307: lockstep.driver.v1.Drills.ConnectDrill:output_type -> lockstep.driver.v1.ConnectDrillResponse
	69,  // 308: lockstep.driver.v1.Drills.EndDrill:output_type -> lockstep.driver.v1.Done
	25,  // 309: lockstep.driver.v1.Disks.ListDisks:output_type -> lockstep.driver.v1.DisksResponse
	25,  // 310: lockstep.driver.v1.Disks.InspectDisks:output_type -> lockstep.driver.v1.DisksResponse
	69,  // 311: lockstep.driver.v1.Disks.FlattenDisk:output_type -> lockstep.driver.v1.Done
	25,  // 312: lockstep.driver.v1.Disks.ReplicateDisks:output_type -> lockstep.driver.v1.DisksResponse
	69,  // 313: lockstep.driver.v1.Disks.ReleaseDisks:output_type -> lockstep.driver.v1.Done
	69,  // 314: lockstep.driver.v1.Disks.QuarantineDisks:output_type -> lockstep.driver.v1.Done
	25,  // 315: lockstep.driver.v1.Disks.RemoveResizeSnapshot:output_type -> lockstep.driver.v1.DisksResponse
	25,  // 316: lockstep.driver.v1.Disks.RetainDisk:output_type -> lockstep.driver.v1.DisksResponse
	28,  // 317: lockstep.driver.v1.Verification.VerifyReplica:output_type -> lockstep.driver.v1.VerifyResponse
	69,  // 318: lockstep.driver.v1.Points.TakePoint:output_type -> lockstep.driver.v1.Done
	30,  // 319: lockstep.driver.v1.Points.CheckPoint:output_type -> lockstep.driver.v1.CheckPointResponse
	31,  // 320: lockstep.driver.v1.Points.InspectPoint:output_type -> lockstep.driver.v1.InspectPointResponse
	69,  // 321: lockstep.driver.v1.Points.ReturnToPoint:output_type -> lockstep.driver.v1.Done
	33,  // 322: lockstep.driver.v1.Points.EstimateReturn:output_type -> lockstep.driver.v1.EstimateReturnResponse
	69,  // 323: lockstep.driver.v1.Points.PrunePoints:output_type -> lockstep.driver.v1.Done
	72,  // 324: lockstep.driver.v1.Points.CopyPoint:output_type -> lockstep.driver.v1.VolumeResponse
	69,  // 325: lockstep.driver.v1.Copies.SettleVolume:output_type -> lockstep.driver.v1.Done
	43,  // 326: lockstep.driver.v1.Copies.LostWrites:output_type -> lockstep.driver.v1.LostWritesResponse
	72,  // 327: lockstep.driver.v1.Copies.RescueVolume:output_type -> lockstep.driver.v1.VolumeResponse
	69,  // 328: lockstep.driver.v1.Copies.RecordOwner:output_type -> lockstep.driver.v1.Done
	72,  // 329: lockstep.driver.v1.Copies.TransferVolume:output_type -> lockstep.driver.v1.VolumeResponse
	47,  // 330: lockstep.driver.v1.Records.NextSave:output_type -> lockstep.driver.v1.Save
	111, // 331: lockstep.driver.v1.Blocks.OpenBlocks:output_type -> lockstep.driver.v1.OpenBlocksResponse
	114, // 332: lockstep.driver.v1.Blocks.Extents:output_type -> lockstep.driver.v1.ExtentsResponse
	114, // 333: lockstep.driver.v1.Blocks.ChangedExtents:output_type -> lockstep.driver.v1.ExtentsResponse
	115, // 334: lockstep.driver.v1.Blocks.ReadBlocks:output_type -> lockstep.driver.v1.ReadBlocksResponse
	69,  // 335: lockstep.driver.v1.Blocks.WriteBlocks:output_type -> lockstep.driver.v1.Done
	69,  // 336: lockstep.driver.v1.Blocks.ZeroBlocks:output_type -> lockstep.driver.v1.Done
	69,  // 337: lockstep.driver.v1.Blocks.FlushBlocks:output_type -> lockstep.driver.v1.Done
	69,  // 338: lockstep.driver.v1.Blocks.CloseBlocks:output_type -> lockstep.driver.v1.Done
	72,  // 339: lockstep.driver.v1.Blocks.PublishBlocks:output_type -> lockstep.driver.v1.VolumeResponse
	262, // [262:340] is the sub-list for method output_type
	184, // [184:262] is the sub-list for method input_type
	184, // [184:184] is the sub-list for extension type_name
	184, // [184:184] is the sub-list for extension extendee
	0,   // [0:184] is the sub-list for field type_name
}

func init() { file_driver_proto_init() }
func file_driver_proto_init() {
	if File_driver_proto != nil {
		return
	}
	file_driver_proto_msgTypes[3].OneofWrappers = []any{}
	file_driver_proto_msgTypes[44].OneofWrappers = []any{}
	file_driver_proto_msgTypes[54].OneofWrappers = []any{}
	file_driver_proto_msgTypes[56].OneofWrappers = []any{}
	file_driver_proto_msgTypes[92].OneofWrappers = []any{}
	type x struct{}
	out := protoimpl.TypeBuilder{
		File: protoimpl.DescBuilder{
			GoPackagePath: reflect.TypeOf(x{}).PkgPath(),
			RawDescriptor: unsafe.Slice(unsafe.StringData(file_driver_proto_rawDesc), len(file_driver_proto_rawDesc)),
			NumEnums:      3,
			NumMessages:   126,
			NumExtensions: 0,
			NumServices:   16,
		},
		GoTypes:           file_driver_proto_goTypes,
		DependencyIndexes: file_driver_proto_depIdxs,
		EnumInfos:         file_driver_proto_enumTypes,
		MessageInfos:      file_driver_proto_msgTypes,
	}.Build()
	File_driver_proto = out.File
	file_driver_proto_goTypes = nil
	file_driver_proto_depIdxs = nil
}
