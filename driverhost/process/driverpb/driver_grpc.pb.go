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

// Code generated by protoc-gen-go-grpc. DO NOT EDIT.
// versions:
// - protoc-gen-go-grpc v1.6.2
// - protoc             (unknown)
// source: driver.proto

package driverpb

import (
	context "context"
	grpc "google.golang.org/grpc"
	codes "google.golang.org/grpc/codes"
	status "google.golang.org/grpc/status"
)

// This is a compile-time assertion to ensure that this generated file
// is compatible with the grpc package it is being compiled against.
// Requires gRPC-Go v1.64.0 or later.
const _ = grpc.SupportPackageIsVersion9

const (
	Driver_Open_FullMethodName                 = "/lockstep.driver.v1.Driver/Open"
	Driver_Renew_FullMethodName                = "/lockstep.driver.v1.Driver/Renew"
	Driver_Cancel_FullMethodName               = "/lockstep.driver.v1.Driver/Cancel"
	Driver_Close_FullMethodName                = "/lockstep.driver.v1.Driver/Close"
	Driver_Sites_FullMethodName                = "/lockstep.driver.v1.Driver/Sites"
	Driver_WantedLocks_FullMethodName          = "/lockstep.driver.v1.Driver/WantedLocks"
	Driver_GrantLock_FullMethodName            = "/lockstep.driver.v1.Driver/GrantLock"
	Driver_Stats_FullMethodName                = "/lockstep.driver.v1.Driver/Stats"
	Driver_FreezeBackend_FullMethodName        = "/lockstep.driver.v1.Driver/FreezeBackend"
	Driver_ThawBackend_FullMethodName          = "/lockstep.driver.v1.Driver/ThawBackend"
	Driver_CreateVolume_FullMethodName         = "/lockstep.driver.v1.Driver/CreateVolume"
	Driver_DeleteVolume_FullMethodName         = "/lockstep.driver.v1.Driver/DeleteVolume"
	Driver_ExtendVolume_FullMethodName         = "/lockstep.driver.v1.Driver/ExtendVolume"
	Driver_CreateSnapshot_FullMethodName       = "/lockstep.driver.v1.Driver/CreateSnapshot"
	Driver_DeleteSnapshot_FullMethodName       = "/lockstep.driver.v1.Driver/DeleteSnapshot"
	Driver_Failover_FullMethodName             = "/lockstep.driver.v1.Driver/Failover"
	Driver_FailoverCompleted_FullMethodName    = "/lockstep.driver.v1.Driver/FailoverCompleted"
	Driver_Demote_FullMethodName               = "/lockstep.driver.v1.Driver/Demote"
	Driver_CreateVolumeFrom_FullMethodName     = "/lockstep.driver.v1.Driver/CreateVolumeFrom"
	Driver_ManageVolume_FullMethodName         = "/lockstep.driver.v1.Driver/ManageVolume"
	Driver_UnmanageVolume_FullMethodName       = "/lockstep.driver.v1.Driver/UnmanageVolume"
	Driver_ManageableVolumes_FullMethodName    = "/lockstep.driver.v1.Driver/ManageableVolumes"
	Driver_RetypeVolume_FullMethodName         = "/lockstep.driver.v1.Driver/RetypeVolume"
	Driver_InitializeConnection_FullMethodName = "/lockstep.driver.v1.Driver/InitializeConnection"
	Driver_TerminateConnection_FullMethodName  = "/lockstep.driver.v1.Driver/TerminateConnection"
	Driver_CloseSite_FullMethodName            = "/lockstep.driver.v1.Driver/CloseSite"
	Driver_ResyncSite_FullMethodName           = "/lockstep.driver.v1.Driver/ResyncSite"
)

// DriverClient is the client API for Driver service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Driver is a storage driver of one service.
type DriverClient interface {
	// Open is the first call, and the agent makes it once. It must work while the
	// site in use is lost, because services must be able to start during a disaster.
	// So must a Failover that follows: it may need only its target.
	Open(ctx context.Context, in *OpenRequest, opts ...grpc.CallOption) (*OpenResponse, error)
	// Renew moves the deadline, several times during a lease. It also announces a
	// change of the agent's log level.
	Renew(ctx context.Context, in *RenewRequest, opts ...grpc.CallOption) (*Done, error)
	// Cancel says that a call is no longer wanted. The driver should end the call as
	// soon as it can, and start nothing more on the storage. It must still answer the
	// call, which counts as running until then. An unknown call is not an error.
	Cancel(ctx context.Context, in *CancelRequest, opts ...grpc.CallOption) (*Done, error)
	// Close ends everything that the driver has started. The process exits
	// afterwards.
	Close(ctx context.Context, in *CloseRequest, opts ...grpc.CallOption) (*Done, error)
	// Sites reports every configured site. It only reads, needs no lease, and may
	// come at any time: before Open, with other options, and in a process
	// without any Open. If a site does not answer, Sites must report it with an error
	// within 2 seconds. A lost site must not hide the other sites, nor keep a service
	// from starting during a disaster. The call ends when gRPC cancels it.
	Sites(ctx context.Context, in *SitesRequest, opts ...grpc.CallOption) (*SitesResponse, error)
	// WantedLocks and GrantLock give a driver locks that exclude the other members of its
	// cluster. A driver that needs none answers WantedLocks with the gRPC status
	// UNIMPLEMENTED. Both calls need no lease, and may come before Open has returned.
	//
	// WantedLocks answers as soon as the driver wants other locks than in the version that
	// the agent knows. A lock that is missing in the answer is released. All locks are
	// released when the driver's processes have ended. With a lock, that is kill_after
	// after the deadline at the latest.
	WantedLocks(ctx context.Context, in *WantedLocksRequest, opts ...grpc.CallOption) (*WantedLocksResponse, error)
	GrantLock(ctx context.Context, in *GrantLockRequest, opts ...grpc.CallOption) (*Done, error)
	// Stats measures the backend from this service's point of view.
	Stats(ctx context.Context, in *BackendRequest, opts ...grpc.CallOption) (*StatsResponse, error)
	// FreezeBackend tells the storage that its management is frozen, and ThawBackend
	// that it no longer is. Only one member of a cluster gets the call.
	FreezeBackend(ctx context.Context, in *BackendRequest, opts ...grpc.CallOption) (*Done, error)
	ThawBackend(ctx context.Context, in *BackendRequest, opts ...grpc.CallOption) (*Done, error)
	CreateVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
	DeleteVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*Done, error)
	ExtendVolume(ctx context.Context, in *ExtendVolumeRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
	CreateSnapshot(ctx context.Context, in *SnapshotRequest, opts ...grpc.CallOption) (*SnapshotResponse, error)
	DeleteSnapshot(ctx context.Context, in *SnapshotRequest, opts ...grpc.CallOption) (*Done, error)
	// Failover makes a site the one that accepts writes. Only one member of a cluster
	// gets the call at a time. The call must be idempotent for each failover and
	// volume.
	//
	// A volume counts as promoted only if the driver has proven that it can be written
	// at the target. Some storage reports a promotion as done while the volume is still
	// read-only. Such a volume has failed, or the call returns retry_after.
	//
	// A forced failover may lose an extension. The driver grows a promoted volume that is
	// smaller than its size_gib, and never shrinks one.
	//
	// INVALID_REPLICATION_TARGET and UNABLE_TO_FAIL_OVER guarantee that nothing is
	// promoted, or that the driver has undone everything. NOT_BEGUN guarantees the
	// same for this call alone. After any other failure the outcome is unknown, and
	// the call is repeated, perhaps by another member. A successful call may report
	// that single volumes failed.
	Failover(ctx context.Context, in *FailoverRequest, opts ...grpc.CallOption) (*FailoverResponse, error)
	// FailoverCompleted tells the driver the active site. Every member gets this call
	// after a failover, after each start, and again after Stats has reported a
	// problem. Success means that the driver reaches the site and, if the storage
	// allows it, has written to the site. A full site that still serves existing
	// volumes counts as success, and Stats reports the lack of space.
	FailoverCompleted(ctx context.Context, in *FailoverCompletedRequest, opts ...grpc.CallOption) (*Done, error)
	// Demote makes the active site reject writes, and calls with a lower token. It
	// then copies the remaining data to the target. If the failover is refused after
	// that, Failover is called with the same token from target to from, to reopen the
	// old site.
	Demote(ctx context.Context, in *DemoteRequest, opts ...grpc.CallOption) (*Done, error)
	// CreateVolumeFrom creates a copy of another volume or of a snapshot. The source
	// is never larger than the new volume.
	CreateVolumeFrom(ctx context.Context, in *CopyRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
	// ManageVolume turns the data that the reference names into a volume, without a
	// copy. It fails for an unknown or forbidden reference, and changes nothing. It
	// succeeds if the reference already belongs to this volume.
	//
	// UnmanageVolume releases a volume so that it can be adopted again. It succeeds
	// if the volume does not exist. ManageableVolumes lists what could be adopted at
	// the active site, in pages, and changes nothing.
	ManageVolume(ctx context.Context, in *ManageVolumeRequest, opts ...grpc.CallOption) (*ManageVolumeResponse, error)
	UnmanageVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*Done, error)
	ManageableVolumes(ctx context.Context, in *ManageableVolumesRequest, opts ...grpc.CallOption) (*ManageableVolumesResponse, error)
	// RetypeVolume gives a volume and its snapshots the properties of another volume
	// type. Without the capability, a volume may still change to a type that differs only
	// in name and extra specs.
	RetypeVolume(ctx context.Context, in *RetypeVolumeRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
	// InitializeConnection gives a consumer access to a volume at the active site, and
	// returns how to reach it. The call includes any export that the volume needs. The
	// agent repeats it after a switch, because the volume is then at another site.
	//
	// TerminateConnection takes that access away. It succeeds if the consumer has no access.
	InitializeConnection(ctx context.Context, in *ConnectionRequest, opts ...grpc.CallOption) (*ConnectionResponse, error)
	TerminateConnection(ctx context.Context, in *ConnectionRequest, opts ...grpc.CallOption) (*Done, error)
	// CloseSite makes a site reject writes that is no longer the active one. The agent
	// repeats the call while a lost site is away, because that site still accepts writes
	// when it returns. The driver changes no data there.
	CloseSite(ctx context.Context, in *SiteRequest, opts ...grpc.CallOption) (*Done, error)
	// ResyncSite makes a closed site follow the active one again. Data that only the
	// closed site has is lost, so the agent makes this call only after an operator has
	// asked for it. Each call starts or continues the work, and reports what is left.
	//
	// The operator has not given up the volumes in SiteRequest.others. The closed site
	// must keep those whose site it is, as they are, until a failover leads back to it.
	ResyncSite(ctx context.Context, in *SiteRequest, opts ...grpc.CallOption) (*ResyncResponse, error)
}

type driverClient struct {
	cc grpc.ClientConnInterface
}

func NewDriverClient(cc grpc.ClientConnInterface) DriverClient {
	return &driverClient{cc}
}

func (c *driverClient) Open(ctx context.Context, in *OpenRequest, opts ...grpc.CallOption) (*OpenResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(OpenResponse)
	err := c.cc.Invoke(ctx, Driver_Open_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) Renew(ctx context.Context, in *RenewRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_Renew_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) Cancel(ctx context.Context, in *CancelRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_Cancel_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) Close(ctx context.Context, in *CloseRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_Close_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) Sites(ctx context.Context, in *SitesRequest, opts ...grpc.CallOption) (*SitesResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(SitesResponse)
	err := c.cc.Invoke(ctx, Driver_Sites_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) WantedLocks(ctx context.Context, in *WantedLocksRequest, opts ...grpc.CallOption) (*WantedLocksResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(WantedLocksResponse)
	err := c.cc.Invoke(ctx, Driver_WantedLocks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) GrantLock(ctx context.Context, in *GrantLockRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_GrantLock_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) Stats(ctx context.Context, in *BackendRequest, opts ...grpc.CallOption) (*StatsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(StatsResponse)
	err := c.cc.Invoke(ctx, Driver_Stats_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) FreezeBackend(ctx context.Context, in *BackendRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_FreezeBackend_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) ThawBackend(ctx context.Context, in *BackendRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_ThawBackend_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) CreateVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Driver_CreateVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) DeleteVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_DeleteVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) ExtendVolume(ctx context.Context, in *ExtendVolumeRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Driver_ExtendVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) CreateSnapshot(ctx context.Context, in *SnapshotRequest, opts ...grpc.CallOption) (*SnapshotResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(SnapshotResponse)
	err := c.cc.Invoke(ctx, Driver_CreateSnapshot_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) DeleteSnapshot(ctx context.Context, in *SnapshotRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_DeleteSnapshot_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) Failover(ctx context.Context, in *FailoverRequest, opts ...grpc.CallOption) (*FailoverResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(FailoverResponse)
	err := c.cc.Invoke(ctx, Driver_Failover_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) FailoverCompleted(ctx context.Context, in *FailoverCompletedRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_FailoverCompleted_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) Demote(ctx context.Context, in *DemoteRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_Demote_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) CreateVolumeFrom(ctx context.Context, in *CopyRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Driver_CreateVolumeFrom_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) ManageVolume(ctx context.Context, in *ManageVolumeRequest, opts ...grpc.CallOption) (*ManageVolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ManageVolumeResponse)
	err := c.cc.Invoke(ctx, Driver_ManageVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) UnmanageVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_UnmanageVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) ManageableVolumes(ctx context.Context, in *ManageableVolumesRequest, opts ...grpc.CallOption) (*ManageableVolumesResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ManageableVolumesResponse)
	err := c.cc.Invoke(ctx, Driver_ManageableVolumes_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) RetypeVolume(ctx context.Context, in *RetypeVolumeRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Driver_RetypeVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) InitializeConnection(ctx context.Context, in *ConnectionRequest, opts ...grpc.CallOption) (*ConnectionResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ConnectionResponse)
	err := c.cc.Invoke(ctx, Driver_InitializeConnection_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) TerminateConnection(ctx context.Context, in *ConnectionRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_TerminateConnection_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) CloseSite(ctx context.Context, in *SiteRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Driver_CloseSite_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *driverClient) ResyncSite(ctx context.Context, in *SiteRequest, opts ...grpc.CallOption) (*ResyncResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ResyncResponse)
	err := c.cc.Invoke(ctx, Driver_ResyncSite_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// DriverServer is the server API for Driver service.
// All implementations must embed UnimplementedDriverServer
// for forward compatibility.
//
// Driver is a storage driver of one service.
type DriverServer interface {
	// Open is the first call, and the agent makes it once. It must work while the
	// site in use is lost, because services must be able to start during a disaster.
	// So must a Failover that follows: it may need only its target.
	Open(context.Context, *OpenRequest) (*OpenResponse, error)
	// Renew moves the deadline, several times during a lease. It also announces a
	// change of the agent's log level.
	Renew(context.Context, *RenewRequest) (*Done, error)
	// Cancel says that a call is no longer wanted. The driver should end the call as
	// soon as it can, and start nothing more on the storage. It must still answer the
	// call, which counts as running until then. An unknown call is not an error.
	Cancel(context.Context, *CancelRequest) (*Done, error)
	// Close ends everything that the driver has started. The process exits
	// afterwards.
	Close(context.Context, *CloseRequest) (*Done, error)
	// Sites reports every configured site. It only reads, needs no lease, and may
	// come at any time: before Open, with other options, and in a process
	// without any Open. If a site does not answer, Sites must report it with an error
	// within 2 seconds. A lost site must not hide the other sites, nor keep a service
	// from starting during a disaster. The call ends when gRPC cancels it.
	Sites(context.Context, *SitesRequest) (*SitesResponse, error)
	// WantedLocks and GrantLock give a driver locks that exclude the other members of its
	// cluster. A driver that needs none answers WantedLocks with the gRPC status
	// UNIMPLEMENTED. Both calls need no lease, and may come before Open has returned.
	//
	// WantedLocks answers as soon as the driver wants other locks than in the version that
	// the agent knows. A lock that is missing in the answer is released. All locks are
	// released when the driver's processes have ended. With a lock, that is kill_after
	// after the deadline at the latest.
	WantedLocks(context.Context, *WantedLocksRequest) (*WantedLocksResponse, error)
	GrantLock(context.Context, *GrantLockRequest) (*Done, error)
	// Stats measures the backend from this service's point of view.
	Stats(context.Context, *BackendRequest) (*StatsResponse, error)
	// FreezeBackend tells the storage that its management is frozen, and ThawBackend
	// that it no longer is. Only one member of a cluster gets the call.
	FreezeBackend(context.Context, *BackendRequest) (*Done, error)
	ThawBackend(context.Context, *BackendRequest) (*Done, error)
	CreateVolume(context.Context, *VolumeRequest) (*VolumeResponse, error)
	DeleteVolume(context.Context, *VolumeRequest) (*Done, error)
	ExtendVolume(context.Context, *ExtendVolumeRequest) (*VolumeResponse, error)
	CreateSnapshot(context.Context, *SnapshotRequest) (*SnapshotResponse, error)
	DeleteSnapshot(context.Context, *SnapshotRequest) (*Done, error)
	// Failover makes a site the one that accepts writes. Only one member of a cluster
	// gets the call at a time. The call must be idempotent for each failover and
	// volume.
	//
	// A volume counts as promoted only if the driver has proven that it can be written
	// at the target. Some storage reports a promotion as done while the volume is still
	// read-only. Such a volume has failed, or the call returns retry_after.
	//
	// A forced failover may lose an extension. The driver grows a promoted volume that is
	// smaller than its size_gib, and never shrinks one.
	//
	// INVALID_REPLICATION_TARGET and UNABLE_TO_FAIL_OVER guarantee that nothing is
	// promoted, or that the driver has undone everything. NOT_BEGUN guarantees the
	// same for this call alone. After any other failure the outcome is unknown, and
	// the call is repeated, perhaps by another member. A successful call may report
	// that single volumes failed.
	Failover(context.Context, *FailoverRequest) (*FailoverResponse, error)
	// FailoverCompleted tells the driver the active site. Every member gets this call
	// after a failover, after each start, and again after Stats has reported a
	// problem. Success means that the driver reaches the site and, if the storage
	// allows it, has written to the site. A full site that still serves existing
	// volumes counts as success, and Stats reports the lack of space.
	FailoverCompleted(context.Context, *FailoverCompletedRequest) (*Done, error)
	// Demote makes the active site reject writes, and calls with a lower token. It
	// then copies the remaining data to the target. If the failover is refused after
	// that, Failover is called with the same token from target to from, to reopen the
	// old site.
	Demote(context.Context, *DemoteRequest) (*Done, error)
	// CreateVolumeFrom creates a copy of another volume or of a snapshot. The source
	// is never larger than the new volume.
	CreateVolumeFrom(context.Context, *CopyRequest) (*VolumeResponse, error)
	// ManageVolume turns the data that the reference names into a volume, without a
	// copy. It fails for an unknown or forbidden reference, and changes nothing. It
	// succeeds if the reference already belongs to this volume.
	//
	// UnmanageVolume releases a volume so that it can be adopted again. It succeeds
	// if the volume does not exist. ManageableVolumes lists what could be adopted at
	// the active site, in pages, and changes nothing.
	ManageVolume(context.Context, *ManageVolumeRequest) (*ManageVolumeResponse, error)
	UnmanageVolume(context.Context, *VolumeRequest) (*Done, error)
	ManageableVolumes(context.Context, *ManageableVolumesRequest) (*ManageableVolumesResponse, error)
	// RetypeVolume gives a volume and its snapshots the properties of another volume
	// type. Without the capability, a volume may still change to a type that differs only
	// in name and extra specs.
	RetypeVolume(context.Context, *RetypeVolumeRequest) (*VolumeResponse, error)
	// InitializeConnection gives a consumer access to a volume at the active site, and
	// returns how to reach it. The call includes any export that the volume needs. The
	// agent repeats it after a switch, because the volume is then at another site.
	//
	// TerminateConnection takes that access away. It succeeds if the consumer has no access.
	InitializeConnection(context.Context, *ConnectionRequest) (*ConnectionResponse, error)
	TerminateConnection(context.Context, *ConnectionRequest) (*Done, error)
	// CloseSite makes a site reject writes that is no longer the active one. The agent
	// repeats the call while a lost site is away, because that site still accepts writes
	// when it returns. The driver changes no data there.
	CloseSite(context.Context, *SiteRequest) (*Done, error)
	// ResyncSite makes a closed site follow the active one again. Data that only the
	// closed site has is lost, so the agent makes this call only after an operator has
	// asked for it. Each call starts or continues the work, and reports what is left.
	//
	// The operator has not given up the volumes in SiteRequest.others. The closed site
	// must keep those whose site it is, as they are, until a failover leads back to it.
	ResyncSite(context.Context, *SiteRequest) (*ResyncResponse, error)
	mustEmbedUnimplementedDriverServer()
}

// UnimplementedDriverServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedDriverServer struct{}

func (UnimplementedDriverServer) Open(context.Context, *OpenRequest) (*OpenResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Open not implemented")
}
func (UnimplementedDriverServer) Renew(context.Context, *RenewRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method Renew not implemented")
}
func (UnimplementedDriverServer) Cancel(context.Context, *CancelRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method Cancel not implemented")
}
func (UnimplementedDriverServer) Close(context.Context, *CloseRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method Close not implemented")
}
func (UnimplementedDriverServer) Sites(context.Context, *SitesRequest) (*SitesResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Sites not implemented")
}
func (UnimplementedDriverServer) WantedLocks(context.Context, *WantedLocksRequest) (*WantedLocksResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method WantedLocks not implemented")
}
func (UnimplementedDriverServer) GrantLock(context.Context, *GrantLockRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method GrantLock not implemented")
}
func (UnimplementedDriverServer) Stats(context.Context, *BackendRequest) (*StatsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Stats not implemented")
}
func (UnimplementedDriverServer) FreezeBackend(context.Context, *BackendRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method FreezeBackend not implemented")
}
func (UnimplementedDriverServer) ThawBackend(context.Context, *BackendRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method ThawBackend not implemented")
}
func (UnimplementedDriverServer) CreateVolume(context.Context, *VolumeRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method CreateVolume not implemented")
}
func (UnimplementedDriverServer) DeleteVolume(context.Context, *VolumeRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method DeleteVolume not implemented")
}
func (UnimplementedDriverServer) ExtendVolume(context.Context, *ExtendVolumeRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ExtendVolume not implemented")
}
func (UnimplementedDriverServer) CreateSnapshot(context.Context, *SnapshotRequest) (*SnapshotResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method CreateSnapshot not implemented")
}
func (UnimplementedDriverServer) DeleteSnapshot(context.Context, *SnapshotRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method DeleteSnapshot not implemented")
}
func (UnimplementedDriverServer) Failover(context.Context, *FailoverRequest) (*FailoverResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Failover not implemented")
}
func (UnimplementedDriverServer) FailoverCompleted(context.Context, *FailoverCompletedRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method FailoverCompleted not implemented")
}
func (UnimplementedDriverServer) Demote(context.Context, *DemoteRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method Demote not implemented")
}
func (UnimplementedDriverServer) CreateVolumeFrom(context.Context, *CopyRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method CreateVolumeFrom not implemented")
}
func (UnimplementedDriverServer) ManageVolume(context.Context, *ManageVolumeRequest) (*ManageVolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ManageVolume not implemented")
}
func (UnimplementedDriverServer) UnmanageVolume(context.Context, *VolumeRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method UnmanageVolume not implemented")
}
func (UnimplementedDriverServer) ManageableVolumes(context.Context, *ManageableVolumesRequest) (*ManageableVolumesResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ManageableVolumes not implemented")
}
func (UnimplementedDriverServer) RetypeVolume(context.Context, *RetypeVolumeRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method RetypeVolume not implemented")
}
func (UnimplementedDriverServer) InitializeConnection(context.Context, *ConnectionRequest) (*ConnectionResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method InitializeConnection not implemented")
}
func (UnimplementedDriverServer) TerminateConnection(context.Context, *ConnectionRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method TerminateConnection not implemented")
}
func (UnimplementedDriverServer) CloseSite(context.Context, *SiteRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method CloseSite not implemented")
}
func (UnimplementedDriverServer) ResyncSite(context.Context, *SiteRequest) (*ResyncResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ResyncSite not implemented")
}
func (UnimplementedDriverServer) mustEmbedUnimplementedDriverServer() {}
func (UnimplementedDriverServer) testEmbeddedByValue()                {}

// UnsafeDriverServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to DriverServer will
// result in compilation errors.
type UnsafeDriverServer interface {
	mustEmbedUnimplementedDriverServer()
}

func RegisterDriverServer(s grpc.ServiceRegistrar, srv DriverServer) {
	// If the following call panics, it indicates UnimplementedDriverServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Driver_ServiceDesc, srv)
}

func _Driver_Open_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(OpenRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).Open(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_Open_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).Open(ctx, req.(*OpenRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_Renew_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(RenewRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).Renew(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_Renew_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).Renew(ctx, req.(*RenewRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_Cancel_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(CancelRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).Cancel(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_Cancel_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).Cancel(ctx, req.(*CancelRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_Close_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(CloseRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).Close(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_Close_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).Close(ctx, req.(*CloseRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_Sites_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SitesRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).Sites(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_Sites_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).Sites(ctx, req.(*SitesRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_WantedLocks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(WantedLocksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).WantedLocks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_WantedLocks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).WantedLocks(ctx, req.(*WantedLocksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_GrantLock_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(GrantLockRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).GrantLock(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_GrantLock_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).GrantLock(ctx, req.(*GrantLockRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_Stats_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BackendRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).Stats(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_Stats_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).Stats(ctx, req.(*BackendRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_FreezeBackend_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BackendRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).FreezeBackend(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_FreezeBackend_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).FreezeBackend(ctx, req.(*BackendRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_ThawBackend_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BackendRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).ThawBackend(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_ThawBackend_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).ThawBackend(ctx, req.(*BackendRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_CreateVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(VolumeRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).CreateVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_CreateVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).CreateVolume(ctx, req.(*VolumeRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_DeleteVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(VolumeRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).DeleteVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_DeleteVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).DeleteVolume(ctx, req.(*VolumeRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_ExtendVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ExtendVolumeRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).ExtendVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_ExtendVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).ExtendVolume(ctx, req.(*ExtendVolumeRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_CreateSnapshot_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SnapshotRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).CreateSnapshot(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_CreateSnapshot_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).CreateSnapshot(ctx, req.(*SnapshotRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_DeleteSnapshot_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SnapshotRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).DeleteSnapshot(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_DeleteSnapshot_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).DeleteSnapshot(ctx, req.(*SnapshotRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_Failover_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(FailoverRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).Failover(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_Failover_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).Failover(ctx, req.(*FailoverRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_FailoverCompleted_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(FailoverCompletedRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).FailoverCompleted(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_FailoverCompleted_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).FailoverCompleted(ctx, req.(*FailoverCompletedRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_Demote_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DemoteRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).Demote(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_Demote_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).Demote(ctx, req.(*DemoteRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_CreateVolumeFrom_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(CopyRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).CreateVolumeFrom(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_CreateVolumeFrom_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).CreateVolumeFrom(ctx, req.(*CopyRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_ManageVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ManageVolumeRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).ManageVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_ManageVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).ManageVolume(ctx, req.(*ManageVolumeRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_UnmanageVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(VolumeRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).UnmanageVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_UnmanageVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).UnmanageVolume(ctx, req.(*VolumeRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_ManageableVolumes_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ManageableVolumesRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).ManageableVolumes(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_ManageableVolumes_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).ManageableVolumes(ctx, req.(*ManageableVolumesRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_RetypeVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(RetypeVolumeRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).RetypeVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_RetypeVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).RetypeVolume(ctx, req.(*RetypeVolumeRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_InitializeConnection_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ConnectionRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).InitializeConnection(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_InitializeConnection_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).InitializeConnection(ctx, req.(*ConnectionRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_TerminateConnection_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ConnectionRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).TerminateConnection(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_TerminateConnection_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).TerminateConnection(ctx, req.(*ConnectionRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_CloseSite_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SiteRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).CloseSite(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_CloseSite_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).CloseSite(ctx, req.(*SiteRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Driver_ResyncSite_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SiteRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DriverServer).ResyncSite(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Driver_ResyncSite_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DriverServer).ResyncSite(ctx, req.(*SiteRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Driver_ServiceDesc is the grpc.ServiceDesc for Driver service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Driver_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Driver",
	HandlerType: (*DriverServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "Open",
			Handler:    _Driver_Open_Handler,
		},
		{
			MethodName: "Renew",
			Handler:    _Driver_Renew_Handler,
		},
		{
			MethodName: "Cancel",
			Handler:    _Driver_Cancel_Handler,
		},
		{
			MethodName: "Close",
			Handler:    _Driver_Close_Handler,
		},
		{
			MethodName: "Sites",
			Handler:    _Driver_Sites_Handler,
		},
		{
			MethodName: "WantedLocks",
			Handler:    _Driver_WantedLocks_Handler,
		},
		{
			MethodName: "GrantLock",
			Handler:    _Driver_GrantLock_Handler,
		},
		{
			MethodName: "Stats",
			Handler:    _Driver_Stats_Handler,
		},
		{
			MethodName: "FreezeBackend",
			Handler:    _Driver_FreezeBackend_Handler,
		},
		{
			MethodName: "ThawBackend",
			Handler:    _Driver_ThawBackend_Handler,
		},
		{
			MethodName: "CreateVolume",
			Handler:    _Driver_CreateVolume_Handler,
		},
		{
			MethodName: "DeleteVolume",
			Handler:    _Driver_DeleteVolume_Handler,
		},
		{
			MethodName: "ExtendVolume",
			Handler:    _Driver_ExtendVolume_Handler,
		},
		{
			MethodName: "CreateSnapshot",
			Handler:    _Driver_CreateSnapshot_Handler,
		},
		{
			MethodName: "DeleteSnapshot",
			Handler:    _Driver_DeleteSnapshot_Handler,
		},
		{
			MethodName: "Failover",
			Handler:    _Driver_Failover_Handler,
		},
		{
			MethodName: "FailoverCompleted",
			Handler:    _Driver_FailoverCompleted_Handler,
		},
		{
			MethodName: "Demote",
			Handler:    _Driver_Demote_Handler,
		},
		{
			MethodName: "CreateVolumeFrom",
			Handler:    _Driver_CreateVolumeFrom_Handler,
		},
		{
			MethodName: "ManageVolume",
			Handler:    _Driver_ManageVolume_Handler,
		},
		{
			MethodName: "UnmanageVolume",
			Handler:    _Driver_UnmanageVolume_Handler,
		},
		{
			MethodName: "ManageableVolumes",
			Handler:    _Driver_ManageableVolumes_Handler,
		},
		{
			MethodName: "RetypeVolume",
			Handler:    _Driver_RetypeVolume_Handler,
		},
		{
			MethodName: "InitializeConnection",
			Handler:    _Driver_InitializeConnection_Handler,
		},
		{
			MethodName: "TerminateConnection",
			Handler:    _Driver_TerminateConnection_Handler,
		},
		{
			MethodName: "CloseSite",
			Handler:    _Driver_CloseSite_Handler,
		},
		{
			MethodName: "ResyncSite",
			Handler:    _Driver_ResyncSite_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Inventory_Find_FullMethodName    = "/lockstep.driver.v1.Inventory/Find"
	Inventory_Discard_FullMethodName = "/lockstep.driver.v1.Inventory/Discard"
)

// InventoryClient is the client API for Inventory service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Inventory has the calls about what the sites hold. The process serves it beside Driver. The
// agent makes a call only if OpenResponse.capabilities has it.
type InventoryClient interface {
	// Find says where the storage has volumes, snapshots and groups. It changes nothing. The
	// agent asks after a restore or an adoption, when its records may be older than the
	// storage. After a failover it asks for the snapshots alone.
	Find(ctx context.Context, in *FindRequest, opts ...grpc.CallOption) (*FindResponse, error)
	// Discard deletes what the driver has set aside at a site, because an operator has given
	// it up. It succeeds and deletes nothing if the mark is not the present one.
	Discard(ctx context.Context, in *DiscardRequest, opts ...grpc.CallOption) (*Done, error)
}

type inventoryClient struct {
	cc grpc.ClientConnInterface
}

func NewInventoryClient(cc grpc.ClientConnInterface) InventoryClient {
	return &inventoryClient{cc}
}

func (c *inventoryClient) Find(ctx context.Context, in *FindRequest, opts ...grpc.CallOption) (*FindResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(FindResponse)
	err := c.cc.Invoke(ctx, Inventory_Find_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *inventoryClient) Discard(ctx context.Context, in *DiscardRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Inventory_Discard_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// InventoryServer is the server API for Inventory service.
// All implementations must embed UnimplementedInventoryServer
// for forward compatibility.
//
// Inventory has the calls about what the sites hold. The process serves it beside Driver. The
// agent makes a call only if OpenResponse.capabilities has it.
type InventoryServer interface {
	// Find says where the storage has volumes, snapshots and groups. It changes nothing. The
	// agent asks after a restore or an adoption, when its records may be older than the
	// storage. After a failover it asks for the snapshots alone.
	Find(context.Context, *FindRequest) (*FindResponse, error)
	// Discard deletes what the driver has set aside at a site, because an operator has given
	// it up. It succeeds and deletes nothing if the mark is not the present one.
	Discard(context.Context, *DiscardRequest) (*Done, error)
	mustEmbedUnimplementedInventoryServer()
}

// UnimplementedInventoryServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedInventoryServer struct{}

func (UnimplementedInventoryServer) Find(context.Context, *FindRequest) (*FindResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Find not implemented")
}
func (UnimplementedInventoryServer) Discard(context.Context, *DiscardRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method Discard not implemented")
}
func (UnimplementedInventoryServer) mustEmbedUnimplementedInventoryServer() {}
func (UnimplementedInventoryServer) testEmbeddedByValue()                   {}

// UnsafeInventoryServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to InventoryServer will
// result in compilation errors.
type UnsafeInventoryServer interface {
	mustEmbedUnimplementedInventoryServer()
}

func RegisterInventoryServer(s grpc.ServiceRegistrar, srv InventoryServer) {
	// If the following call panics, it indicates UnimplementedInventoryServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Inventory_ServiceDesc, srv)
}

func _Inventory_Find_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(FindRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(InventoryServer).Find(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Inventory_Find_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(InventoryServer).Find(ctx, req.(*FindRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Inventory_Discard_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DiscardRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(InventoryServer).Discard(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Inventory_Discard_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(InventoryServer).Discard(ctx, req.(*DiscardRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Inventory_ServiceDesc is the grpc.ServiceDesc for Inventory service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Inventory_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Inventory",
	HandlerType: (*InventoryServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "Find",
			Handler:    _Inventory_Find_Handler,
		},
		{
			MethodName: "Discard",
			Handler:    _Inventory_Discard_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Upkeep_Tend_FullMethodName    = "/lockstep.driver.v1.Upkeep/Tend"
	Upkeep_Prepare_FullMethodName = "/lockstep.driver.v1.Upkeep/Prepare"
)

// UpkeepClient is the client API for Upkeep service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Upkeep is served beside Driver, too.
type UpkeepClient interface {
	// Tend lets a driver do what it does periodically. The agent makes the call every few
	// seconds while the member may work at the active site. A failover waits for its end.
	Tend(ctx context.Context, in *TendRequest, opts ...grpc.CallOption) (*Done, error)
	// Prepare does what it can for a planned failover while the active site still serves, so that
	// Demote has less to do. It must close nothing, and leave the token as it is: the call has that
	// of the present epoch. It is cancelled after about two seconds, and the drain waits for its
	// end. An error is only logged. The failover may never begin, or another member may execute it.
	Prepare(ctx context.Context, in *DemoteRequest, opts ...grpc.CallOption) (*Done, error)
}

type upkeepClient struct {
	cc grpc.ClientConnInterface
}

func NewUpkeepClient(cc grpc.ClientConnInterface) UpkeepClient {
	return &upkeepClient{cc}
}

func (c *upkeepClient) Tend(ctx context.Context, in *TendRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Upkeep_Tend_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *upkeepClient) Prepare(ctx context.Context, in *DemoteRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Upkeep_Prepare_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// UpkeepServer is the server API for Upkeep service.
// All implementations must embed UnimplementedUpkeepServer
// for forward compatibility.
//
// Upkeep is served beside Driver, too.
type UpkeepServer interface {
	// Tend lets a driver do what it does periodically. The agent makes the call every few
	// seconds while the member may work at the active site. A failover waits for its end.
	Tend(context.Context, *TendRequest) (*Done, error)
	// Prepare does what it can for a planned failover while the active site still serves, so that
	// Demote has less to do. It must close nothing, and leave the token as it is: the call has that
	// of the present epoch. It is cancelled after about two seconds, and the drain waits for its
	// end. An error is only logged. The failover may never begin, or another member may execute it.
	Prepare(context.Context, *DemoteRequest) (*Done, error)
	mustEmbedUnimplementedUpkeepServer()
}

// UnimplementedUpkeepServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedUpkeepServer struct{}

func (UnimplementedUpkeepServer) Tend(context.Context, *TendRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method Tend not implemented")
}
func (UnimplementedUpkeepServer) Prepare(context.Context, *DemoteRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method Prepare not implemented")
}
func (UnimplementedUpkeepServer) mustEmbedUnimplementedUpkeepServer() {}
func (UnimplementedUpkeepServer) testEmbeddedByValue()                {}

// UnsafeUpkeepServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to UpkeepServer will
// result in compilation errors.
type UnsafeUpkeepServer interface {
	mustEmbedUnimplementedUpkeepServer()
}

func RegisterUpkeepServer(s grpc.ServiceRegistrar, srv UpkeepServer) {
	// If the following call panics, it indicates UnimplementedUpkeepServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Upkeep_ServiceDesc, srv)
}

func _Upkeep_Tend_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(TendRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(UpkeepServer).Tend(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Upkeep_Tend_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(UpkeepServer).Tend(ctx, req.(*TendRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Upkeep_Prepare_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DemoteRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(UpkeepServer).Prepare(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Upkeep_Prepare_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(UpkeepServer).Prepare(ctx, req.(*DemoteRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Upkeep_ServiceDesc is the grpc.ServiceDesc for Upkeep service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Upkeep_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Upkeep",
	HandlerType: (*UpkeepServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "Tend",
			Handler:    _Upkeep_Tend_Handler,
		},
		{
			MethodName: "Prepare",
			Handler:    _Upkeep_Prepare_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Groups_ChangeGroup_FullMethodName = "/lockstep.driver.v1.Groups/ChangeGroup"
)

// GroupsClient is the client API for Groups service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Groups is served beside Driver, too.
type GroupsClient interface {
	// ChangeGroup changes the storage's record of a group. The calls for one group do not overlap.
	ChangeGroup(ctx context.Context, in *ChangeGroupRequest, opts ...grpc.CallOption) (*GroupResponse, error)
}

type groupsClient struct {
	cc grpc.ClientConnInterface
}

func NewGroupsClient(cc grpc.ClientConnInterface) GroupsClient {
	return &groupsClient{cc}
}

func (c *groupsClient) ChangeGroup(ctx context.Context, in *ChangeGroupRequest, opts ...grpc.CallOption) (*GroupResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(GroupResponse)
	err := c.cc.Invoke(ctx, Groups_ChangeGroup_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// GroupsServer is the server API for Groups service.
// All implementations must embed UnimplementedGroupsServer
// for forward compatibility.
//
// Groups is served beside Driver, too.
type GroupsServer interface {
	// ChangeGroup changes the storage's record of a group. The calls for one group do not overlap.
	ChangeGroup(context.Context, *ChangeGroupRequest) (*GroupResponse, error)
	mustEmbedUnimplementedGroupsServer()
}

// UnimplementedGroupsServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedGroupsServer struct{}

func (UnimplementedGroupsServer) ChangeGroup(context.Context, *ChangeGroupRequest) (*GroupResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ChangeGroup not implemented")
}
func (UnimplementedGroupsServer) mustEmbedUnimplementedGroupsServer() {}
func (UnimplementedGroupsServer) testEmbeddedByValue()                {}

// UnsafeGroupsServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to GroupsServer will
// result in compilation errors.
type UnsafeGroupsServer interface {
	mustEmbedUnimplementedGroupsServer()
}

func RegisterGroupsServer(s grpc.ServiceRegistrar, srv GroupsServer) {
	// If the following call panics, it indicates UnimplementedGroupsServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Groups_ServiceDesc, srv)
}

func _Groups_ChangeGroup_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ChangeGroupRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(GroupsServer).ChangeGroup(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Groups_ChangeGroup_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(GroupsServer).ChangeGroup(ctx, req.(*ChangeGroupRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Groups_ServiceDesc is the grpc.ServiceDesc for Groups service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Groups_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Groups",
	HandlerType: (*GroupsServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "ChangeGroup",
			Handler:    _Groups_ChangeGroup_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Images_WriteImage_FullMethodName = "/lockstep.driver.v1.Images/WriteImage"
	Images_ReadImage_FullMethodName  = "/lockstep.driver.v1.Images/ReadImage"
	Images_CloneImage_FullMethodName = "/lockstep.driver.v1.Images/CloneImage"
)

// ImagesClient is the client API for Images service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Images is served beside Driver, too. The driver gets or fills a local file with the raw bytes
// of a disk. It must never guess another format from them, because a user has chosen them. A
// copy may take hours, but must end soon after Cancel: a failover waits for it.
type ImagesClient interface {
	// WriteImage gives a volume the bytes of the file, and zeros after them. Unless replace is set,
	// it creates the volume. If that exists, it may be what an interrupted call has left, so the
	// driver must not take it for complete.
	WriteImage(ctx context.Context, in *ImageRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
	// ReadImage copies a volume into the empty file. It may skip zeros, also those at the end.
	ReadImage(ctx context.Context, in *ImageRequest, opts ...grpc.CallOption) (*Done, error)
	// CloneImage is like WriteImage, but copies a raw image inside the storage. If it can use none
	// of the locations, it changes nothing and fails with UNSUPPORTED. The agent then downloads
	// the image.
	CloneImage(ctx context.Context, in *ImageRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
}

type imagesClient struct {
	cc grpc.ClientConnInterface
}

func NewImagesClient(cc grpc.ClientConnInterface) ImagesClient {
	return &imagesClient{cc}
}

func (c *imagesClient) WriteImage(ctx context.Context, in *ImageRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Images_WriteImage_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *imagesClient) ReadImage(ctx context.Context, in *ImageRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Images_ReadImage_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *imagesClient) CloneImage(ctx context.Context, in *ImageRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Images_CloneImage_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// ImagesServer is the server API for Images service.
// All implementations must embed UnimplementedImagesServer
// for forward compatibility.
//
// Images is served beside Driver, too. The driver gets or fills a local file with the raw bytes
// of a disk. It must never guess another format from them, because a user has chosen them. A
// copy may take hours, but must end soon after Cancel: a failover waits for it.
type ImagesServer interface {
	// WriteImage gives a volume the bytes of the file, and zeros after them. Unless replace is set,
	// it creates the volume. If that exists, it may be what an interrupted call has left, so the
	// driver must not take it for complete.
	WriteImage(context.Context, *ImageRequest) (*VolumeResponse, error)
	// ReadImage copies a volume into the empty file. It may skip zeros, also those at the end.
	ReadImage(context.Context, *ImageRequest) (*Done, error)
	// CloneImage is like WriteImage, but copies a raw image inside the storage. If it can use none
	// of the locations, it changes nothing and fails with UNSUPPORTED. The agent then downloads
	// the image.
	CloneImage(context.Context, *ImageRequest) (*VolumeResponse, error)
	mustEmbedUnimplementedImagesServer()
}

// UnimplementedImagesServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedImagesServer struct{}

func (UnimplementedImagesServer) WriteImage(context.Context, *ImageRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method WriteImage not implemented")
}
func (UnimplementedImagesServer) ReadImage(context.Context, *ImageRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method ReadImage not implemented")
}
func (UnimplementedImagesServer) CloneImage(context.Context, *ImageRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method CloneImage not implemented")
}
func (UnimplementedImagesServer) mustEmbedUnimplementedImagesServer() {}
func (UnimplementedImagesServer) testEmbeddedByValue()                {}

// UnsafeImagesServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to ImagesServer will
// result in compilation errors.
type UnsafeImagesServer interface {
	mustEmbedUnimplementedImagesServer()
}

func RegisterImagesServer(s grpc.ServiceRegistrar, srv ImagesServer) {
	// If the following call panics, it indicates UnimplementedImagesServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Images_ServiceDesc, srv)
}

func _Images_WriteImage_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ImageRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(ImagesServer).WriteImage(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Images_WriteImage_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(ImagesServer).WriteImage(ctx, req.(*ImageRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Images_ReadImage_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ImageRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(ImagesServer).ReadImage(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Images_ReadImage_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(ImagesServer).ReadImage(ctx, req.(*ImageRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Images_CloneImage_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ImageRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(ImagesServer).CloneImage(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Images_CloneImage_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(ImagesServer).CloneImage(ctx, req.(*ImageRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Images_ServiceDesc is the grpc.ServiceDesc for Images service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Images_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Images",
	HandlerType: (*ImagesServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "WriteImage",
			Handler:    _Images_WriteImage_Handler,
		},
		{
			MethodName: "ReadImage",
			Handler:    _Images_ReadImage_Handler,
		},
		{
			MethodName: "CloneImage",
			Handler:    _Images_CloneImage_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Snapshots_RevertVolume_FullMethodName        = "/lockstep.driver.v1.Snapshots/RevertVolume"
	Snapshots_ManageSnapshot_FullMethodName      = "/lockstep.driver.v1.Snapshots/ManageSnapshot"
	Snapshots_UnmanageSnapshot_FullMethodName    = "/lockstep.driver.v1.Snapshots/UnmanageSnapshot"
	Snapshots_ManageableSnapshots_FullMethodName = "/lockstep.driver.v1.Snapshots/ManageableSnapshots"
	Snapshots_CreateGroupSnapshot_FullMethodName = "/lockstep.driver.v1.Snapshots/CreateGroupSnapshot"
	Snapshots_DeleteGroupSnapshot_FullMethodName = "/lockstep.driver.v1.Snapshots/DeleteGroupSnapshot"
)

// SnapshotsClient is the client API for Snapshots service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Snapshots is served beside Driver, too.
type SnapshotsClient interface {
	// RevertVolume gives a volume the content of its latest snapshot, which stays. Both have the
	// same size, and no server uses the volume.
	RevertVolume(ctx context.Context, in *SnapshotRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
	// These three are like their namesakes for volumes. ManageSnapshot adopts only a snapshot of
	// the volume that the request names.
	ManageSnapshot(ctx context.Context, in *ManageSnapshotRequest, opts ...grpc.CallOption) (*ManageSnapshotResponse, error)
	UnmanageSnapshot(ctx context.Context, in *SnapshotRequest, opts ...grpc.CallOption) (*Done, error)
	ManageableSnapshots(ctx context.Context, in *ManageableSnapshotsRequest, opts ...grpc.CallOption) (*ManageableSnapshotsResponse, error)
	// CreateGroupSnapshot takes all snapshots at one point in time. Each can be the source of a
	// volume. DeleteGroupSnapshot deletes those that exist. After UNSUPPORTED, the agent handles
	// one snapshot after the other, unless they must be consistent.
	CreateGroupSnapshot(ctx context.Context, in *GroupSnapshotRequest, opts ...grpc.CallOption) (*GroupSnapshotResponse, error)
	DeleteGroupSnapshot(ctx context.Context, in *GroupSnapshotRequest, opts ...grpc.CallOption) (*Done, error)
}

type snapshotsClient struct {
	cc grpc.ClientConnInterface
}

func NewSnapshotsClient(cc grpc.ClientConnInterface) SnapshotsClient {
	return &snapshotsClient{cc}
}

func (c *snapshotsClient) RevertVolume(ctx context.Context, in *SnapshotRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Snapshots_RevertVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *snapshotsClient) ManageSnapshot(ctx context.Context, in *ManageSnapshotRequest, opts ...grpc.CallOption) (*ManageSnapshotResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ManageSnapshotResponse)
	err := c.cc.Invoke(ctx, Snapshots_ManageSnapshot_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *snapshotsClient) UnmanageSnapshot(ctx context.Context, in *SnapshotRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Snapshots_UnmanageSnapshot_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *snapshotsClient) ManageableSnapshots(ctx context.Context, in *ManageableSnapshotsRequest, opts ...grpc.CallOption) (*ManageableSnapshotsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ManageableSnapshotsResponse)
	err := c.cc.Invoke(ctx, Snapshots_ManageableSnapshots_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *snapshotsClient) CreateGroupSnapshot(ctx context.Context, in *GroupSnapshotRequest, opts ...grpc.CallOption) (*GroupSnapshotResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(GroupSnapshotResponse)
	err := c.cc.Invoke(ctx, Snapshots_CreateGroupSnapshot_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *snapshotsClient) DeleteGroupSnapshot(ctx context.Context, in *GroupSnapshotRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Snapshots_DeleteGroupSnapshot_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// SnapshotsServer is the server API for Snapshots service.
// All implementations must embed UnimplementedSnapshotsServer
// for forward compatibility.
//
// Snapshots is served beside Driver, too.
type SnapshotsServer interface {
	// RevertVolume gives a volume the content of its latest snapshot, which stays. Both have the
	// same size, and no server uses the volume.
	RevertVolume(context.Context, *SnapshotRequest) (*VolumeResponse, error)
	// These three are like their namesakes for volumes. ManageSnapshot adopts only a snapshot of
	// the volume that the request names.
	ManageSnapshot(context.Context, *ManageSnapshotRequest) (*ManageSnapshotResponse, error)
	UnmanageSnapshot(context.Context, *SnapshotRequest) (*Done, error)
	ManageableSnapshots(context.Context, *ManageableSnapshotsRequest) (*ManageableSnapshotsResponse, error)
	// CreateGroupSnapshot takes all snapshots at one point in time. Each can be the source of a
	// volume. DeleteGroupSnapshot deletes those that exist. After UNSUPPORTED, the agent handles
	// one snapshot after the other, unless they must be consistent.
	CreateGroupSnapshot(context.Context, *GroupSnapshotRequest) (*GroupSnapshotResponse, error)
	DeleteGroupSnapshot(context.Context, *GroupSnapshotRequest) (*Done, error)
	mustEmbedUnimplementedSnapshotsServer()
}

// UnimplementedSnapshotsServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedSnapshotsServer struct{}

func (UnimplementedSnapshotsServer) RevertVolume(context.Context, *SnapshotRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method RevertVolume not implemented")
}
func (UnimplementedSnapshotsServer) ManageSnapshot(context.Context, *ManageSnapshotRequest) (*ManageSnapshotResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ManageSnapshot not implemented")
}
func (UnimplementedSnapshotsServer) UnmanageSnapshot(context.Context, *SnapshotRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method UnmanageSnapshot not implemented")
}
func (UnimplementedSnapshotsServer) ManageableSnapshots(context.Context, *ManageableSnapshotsRequest) (*ManageableSnapshotsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ManageableSnapshots not implemented")
}
func (UnimplementedSnapshotsServer) CreateGroupSnapshot(context.Context, *GroupSnapshotRequest) (*GroupSnapshotResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method CreateGroupSnapshot not implemented")
}
func (UnimplementedSnapshotsServer) DeleteGroupSnapshot(context.Context, *GroupSnapshotRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method DeleteGroupSnapshot not implemented")
}
func (UnimplementedSnapshotsServer) mustEmbedUnimplementedSnapshotsServer() {}
func (UnimplementedSnapshotsServer) testEmbeddedByValue()                   {}

// UnsafeSnapshotsServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to SnapshotsServer will
// result in compilation errors.
type UnsafeSnapshotsServer interface {
	mustEmbedUnimplementedSnapshotsServer()
}

func RegisterSnapshotsServer(s grpc.ServiceRegistrar, srv SnapshotsServer) {
	// If the following call panics, it indicates UnimplementedSnapshotsServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Snapshots_ServiceDesc, srv)
}

func _Snapshots_RevertVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SnapshotRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(SnapshotsServer).RevertVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Snapshots_RevertVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(SnapshotsServer).RevertVolume(ctx, req.(*SnapshotRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Snapshots_ManageSnapshot_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ManageSnapshotRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(SnapshotsServer).ManageSnapshot(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Snapshots_ManageSnapshot_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(SnapshotsServer).ManageSnapshot(ctx, req.(*ManageSnapshotRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Snapshots_UnmanageSnapshot_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(SnapshotRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(SnapshotsServer).UnmanageSnapshot(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Snapshots_UnmanageSnapshot_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(SnapshotsServer).UnmanageSnapshot(ctx, req.(*SnapshotRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Snapshots_ManageableSnapshots_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(ManageableSnapshotsRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(SnapshotsServer).ManageableSnapshots(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Snapshots_ManageableSnapshots_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(SnapshotsServer).ManageableSnapshots(ctx, req.(*ManageableSnapshotsRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Snapshots_CreateGroupSnapshot_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(GroupSnapshotRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(SnapshotsServer).CreateGroupSnapshot(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Snapshots_CreateGroupSnapshot_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(SnapshotsServer).CreateGroupSnapshot(ctx, req.(*GroupSnapshotRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Snapshots_DeleteGroupSnapshot_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(GroupSnapshotRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(SnapshotsServer).DeleteGroupSnapshot(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Snapshots_DeleteGroupSnapshot_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(SnapshotsServer).DeleteGroupSnapshot(ctx, req.(*GroupSnapshotRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Snapshots_ServiceDesc is the grpc.ServiceDesc for Snapshots service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Snapshots_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Snapshots",
	HandlerType: (*SnapshotsServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "RevertVolume",
			Handler:    _Snapshots_RevertVolume_Handler,
		},
		{
			MethodName: "ManageSnapshot",
			Handler:    _Snapshots_ManageSnapshot_Handler,
		},
		{
			MethodName: "UnmanageSnapshot",
			Handler:    _Snapshots_UnmanageSnapshot_Handler,
		},
		{
			MethodName: "ManageableSnapshots",
			Handler:    _Snapshots_ManageableSnapshots_Handler,
		},
		{
			MethodName: "CreateGroupSnapshot",
			Handler:    _Snapshots_CreateGroupSnapshot_Handler,
		},
		{
			MethodName: "DeleteGroupSnapshot",
			Handler:    _Snapshots_DeleteGroupSnapshot_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Connections_DisconnectVolume_FullMethodName = "/lockstep.driver.v1.Connections/DisconnectVolume"
)

// ConnectionsClient is the client API for Connections service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Connections is served beside Driver, too.
type ConnectionsClient interface {
	// DisconnectVolume takes the access to a volume away from every consumer, even from those that
	// the agent does not know. An administrator asks for that if a connector is lost.
	DisconnectVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*Done, error)
}

type connectionsClient struct {
	cc grpc.ClientConnInterface
}

func NewConnectionsClient(cc grpc.ClientConnInterface) ConnectionsClient {
	return &connectionsClient{cc}
}

func (c *connectionsClient) DisconnectVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Connections_DisconnectVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// ConnectionsServer is the server API for Connections service.
// All implementations must embed UnimplementedConnectionsServer
// for forward compatibility.
//
// Connections is served beside Driver, too.
type ConnectionsServer interface {
	// DisconnectVolume takes the access to a volume away from every consumer, even from those that
	// the agent does not know. An administrator asks for that if a connector is lost.
	DisconnectVolume(context.Context, *VolumeRequest) (*Done, error)
	mustEmbedUnimplementedConnectionsServer()
}

// UnimplementedConnectionsServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedConnectionsServer struct{}

func (UnimplementedConnectionsServer) DisconnectVolume(context.Context, *VolumeRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method DisconnectVolume not implemented")
}
func (UnimplementedConnectionsServer) mustEmbedUnimplementedConnectionsServer() {}
func (UnimplementedConnectionsServer) testEmbeddedByValue()                     {}

// UnsafeConnectionsServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to ConnectionsServer will
// result in compilation errors.
type UnsafeConnectionsServer interface {
	mustEmbedUnimplementedConnectionsServer()
}

func RegisterConnectionsServer(s grpc.ServiceRegistrar, srv ConnectionsServer) {
	// If the following call panics, it indicates UnimplementedConnectionsServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Connections_ServiceDesc, srv)
}

func _Connections_DisconnectVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(VolumeRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(ConnectionsServer).DisconnectVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Connections_DisconnectVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(ConnectionsServer).DisconnectVolume(ctx, req.(*VolumeRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Connections_ServiceDesc is the grpc.ServiceDesc for Connections service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Connections_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Connections",
	HandlerType: (*ConnectionsServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "DisconnectVolume",
			Handler:    _Connections_DisconnectVolume_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Imports_Inherit_FullMethodName = "/lockstep.driver.v1.Imports/Inherit"
)

// ImportsClient is the client API for Imports service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Imports is served beside Driver, too.
type ImportsClient interface {
	// Inherit checks volumes and snapshots that Cinder has made, and adds to each replicated
	// volume what a failover needs to promote it. Servers use the volumes meanwhile, and Cinder may
	// get them back, so it changes neither names nor data. The driver has been told the active site.
	Inherit(ctx context.Context, in *InheritRequest, opts ...grpc.CallOption) (*InheritResponse, error)
}

type importsClient struct {
	cc grpc.ClientConnInterface
}

func NewImportsClient(cc grpc.ClientConnInterface) ImportsClient {
	return &importsClient{cc}
}

func (c *importsClient) Inherit(ctx context.Context, in *InheritRequest, opts ...grpc.CallOption) (*InheritResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(InheritResponse)
	err := c.cc.Invoke(ctx, Imports_Inherit_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// ImportsServer is the server API for Imports service.
// All implementations must embed UnimplementedImportsServer
// for forward compatibility.
//
// Imports is served beside Driver, too.
type ImportsServer interface {
	// Inherit checks volumes and snapshots that Cinder has made, and adds to each replicated
	// volume what a failover needs to promote it. Servers use the volumes meanwhile, and Cinder may
	// get them back, so it changes neither names nor data. The driver has been told the active site.
	Inherit(context.Context, *InheritRequest) (*InheritResponse, error)
	mustEmbedUnimplementedImportsServer()
}

// UnimplementedImportsServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedImportsServer struct{}

func (UnimplementedImportsServer) Inherit(context.Context, *InheritRequest) (*InheritResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Inherit not implemented")
}
func (UnimplementedImportsServer) mustEmbedUnimplementedImportsServer() {}
func (UnimplementedImportsServer) testEmbeddedByValue()                 {}

// UnsafeImportsServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to ImportsServer will
// result in compilation errors.
type UnsafeImportsServer interface {
	mustEmbedUnimplementedImportsServer()
}

func RegisterImportsServer(s grpc.ServiceRegistrar, srv ImportsServer) {
	// If the following call panics, it indicates UnimplementedImportsServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Imports_ServiceDesc, srv)
}

func _Imports_Inherit_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(InheritRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(ImportsServer).Inherit(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Imports_Inherit_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(ImportsServer).Inherit(ctx, req.(*InheritRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Imports_ServiceDesc is the grpc.ServiceDesc for Imports service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Imports_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Imports",
	HandlerType: (*ImportsServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "Inherit",
			Handler:    _Imports_Inherit_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Previews_Preview_FullMethodName = "/lockstep.driver.v1.Previews/Preview"
)

// PreviewsClient is the client API for Previews service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Previews is served beside Driver, too. Like Sites, its call goes to a process that opens no
// driver and has no lease.
type PreviewsClient interface {
	// Preview returns the flaws that Inherit would find, as far as reading can tell. Cinder still
	// owns the storage, so it must change nothing there. It fails if the driver could not open. After
	// that check, UNSUPPORTED says that only an open driver can look at the storage.
	Preview(ctx context.Context, in *PreviewRequest, opts ...grpc.CallOption) (*InheritResponse, error)
}

type previewsClient struct {
	cc grpc.ClientConnInterface
}

func NewPreviewsClient(cc grpc.ClientConnInterface) PreviewsClient {
	return &previewsClient{cc}
}

func (c *previewsClient) Preview(ctx context.Context, in *PreviewRequest, opts ...grpc.CallOption) (*InheritResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(InheritResponse)
	err := c.cc.Invoke(ctx, Previews_Preview_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// PreviewsServer is the server API for Previews service.
// All implementations must embed UnimplementedPreviewsServer
// for forward compatibility.
//
// Previews is served beside Driver, too. Like Sites, its call goes to a process that opens no
// driver and has no lease.
type PreviewsServer interface {
	// Preview returns the flaws that Inherit would find, as far as reading can tell. Cinder still
	// owns the storage, so it must change nothing there. It fails if the driver could not open. After
	// that check, UNSUPPORTED says that only an open driver can look at the storage.
	Preview(context.Context, *PreviewRequest) (*InheritResponse, error)
	mustEmbedUnimplementedPreviewsServer()
}

// UnimplementedPreviewsServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedPreviewsServer struct{}

func (UnimplementedPreviewsServer) Preview(context.Context, *PreviewRequest) (*InheritResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Preview not implemented")
}
func (UnimplementedPreviewsServer) mustEmbedUnimplementedPreviewsServer() {}
func (UnimplementedPreviewsServer) testEmbeddedByValue()                  {}

// UnsafePreviewsServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to PreviewsServer will
// result in compilation errors.
type UnsafePreviewsServer interface {
	mustEmbedUnimplementedPreviewsServer()
}

func RegisterPreviewsServer(s grpc.ServiceRegistrar, srv PreviewsServer) {
	// If the following call panics, it indicates UnimplementedPreviewsServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Previews_ServiceDesc, srv)
}

func _Previews_Preview_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PreviewRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(PreviewsServer).Preview(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Previews_Preview_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(PreviewsServer).Preview(ctx, req.(*PreviewRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Previews_ServiceDesc is the grpc.ServiceDesc for Previews service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Previews_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Previews",
	HandlerType: (*PreviewsServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "Preview",
			Handler:    _Previews_Preview_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Drills_BeginDrill_FullMethodName   = "/lockstep.driver.v1.Drills/BeginDrill"
	Drills_ConnectDrill_FullMethodName = "/lockstep.driver.v1.Drills/ConnectDrill"
	Drills_EndDrill_FullMethodName     = "/lockstep.driver.v1.Drills/EndDrill"
)

// DrillsClient is the client API for Drills service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Drills is served beside Driver, too. Its calls change no data of a volume or a replica, cut off
// no server, and raise no token at the target. They must end soon after Cancel: a failover waits
// for them. A cluster has one drill at a time.
type DrillsClient interface {
	// BeginDrill makes a writable copy of each volume's replica at the target, named
	// drill-<id>-<volume id>, and compares some of it with the volume. A repeated call makes the
	// copies anew. It fails with NO_SPACE if they would take the reserve.
	BeginDrill(ctx context.Context, in *DrillRequest, opts ...grpc.CallOption) (*BeginDrillResponse, error)
	// ConnectDrill returns how to reach the copies.
	ConnectDrill(ctx context.Context, in *DrillRequest, opts ...grpc.CallOption) (*ConnectDrillResponse, error)
	// EndDrill removes all that any drill has left, at all sites, because a restored log may have
	// forgotten one. Its request has no volumes, and its target may be the active site by now. The
	// agent repeats it until it succeeds.
	EndDrill(ctx context.Context, in *DrillRequest, opts ...grpc.CallOption) (*Done, error)
}

type drillsClient struct {
	cc grpc.ClientConnInterface
}

func NewDrillsClient(cc grpc.ClientConnInterface) DrillsClient {
	return &drillsClient{cc}
}

func (c *drillsClient) BeginDrill(ctx context.Context, in *DrillRequest, opts ...grpc.CallOption) (*BeginDrillResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(BeginDrillResponse)
	err := c.cc.Invoke(ctx, Drills_BeginDrill_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *drillsClient) ConnectDrill(ctx context.Context, in *DrillRequest, opts ...grpc.CallOption) (*ConnectDrillResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ConnectDrillResponse)
	err := c.cc.Invoke(ctx, Drills_ConnectDrill_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *drillsClient) EndDrill(ctx context.Context, in *DrillRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Drills_EndDrill_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// DrillsServer is the server API for Drills service.
// All implementations must embed UnimplementedDrillsServer
// for forward compatibility.
//
// Drills is served beside Driver, too. Its calls change no data of a volume or a replica, cut off
// no server, and raise no token at the target. They must end soon after Cancel: a failover waits
// for them. A cluster has one drill at a time.
type DrillsServer interface {
	// BeginDrill makes a writable copy of each volume's replica at the target, named
	// drill-<id>-<volume id>, and compares some of it with the volume. A repeated call makes the
	// copies anew. It fails with NO_SPACE if they would take the reserve.
	BeginDrill(context.Context, *DrillRequest) (*BeginDrillResponse, error)
	// ConnectDrill returns how to reach the copies.
	ConnectDrill(context.Context, *DrillRequest) (*ConnectDrillResponse, error)
	// EndDrill removes all that any drill has left, at all sites, because a restored log may have
	// forgotten one. Its request has no volumes, and its target may be the active site by now. The
	// agent repeats it until it succeeds.
	EndDrill(context.Context, *DrillRequest) (*Done, error)
	mustEmbedUnimplementedDrillsServer()
}

// UnimplementedDrillsServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedDrillsServer struct{}

func (UnimplementedDrillsServer) BeginDrill(context.Context, *DrillRequest) (*BeginDrillResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method BeginDrill not implemented")
}
func (UnimplementedDrillsServer) ConnectDrill(context.Context, *DrillRequest) (*ConnectDrillResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ConnectDrill not implemented")
}
func (UnimplementedDrillsServer) EndDrill(context.Context, *DrillRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method EndDrill not implemented")
}
func (UnimplementedDrillsServer) mustEmbedUnimplementedDrillsServer() {}
func (UnimplementedDrillsServer) testEmbeddedByValue()                {}

// UnsafeDrillsServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to DrillsServer will
// result in compilation errors.
type UnsafeDrillsServer interface {
	mustEmbedUnimplementedDrillsServer()
}

func RegisterDrillsServer(s grpc.ServiceRegistrar, srv DrillsServer) {
	// If the following call panics, it indicates UnimplementedDrillsServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Drills_ServiceDesc, srv)
}

func _Drills_BeginDrill_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DrillRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DrillsServer).BeginDrill(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Drills_BeginDrill_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DrillsServer).BeginDrill(ctx, req.(*DrillRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Drills_ConnectDrill_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DrillRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DrillsServer).ConnectDrill(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Drills_ConnectDrill_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DrillsServer).ConnectDrill(ctx, req.(*DrillRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Drills_EndDrill_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DrillRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DrillsServer).EndDrill(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Drills_EndDrill_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DrillsServer).EndDrill(ctx, req.(*DrillRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Drills_ServiceDesc is the grpc.ServiceDesc for Drills service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Drills_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Drills",
	HandlerType: (*DrillsServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "BeginDrill",
			Handler:    _Drills_BeginDrill_Handler,
		},
		{
			MethodName: "ConnectDrill",
			Handler:    _Drills_ConnectDrill_Handler,
		},
		{
			MethodName: "EndDrill",
			Handler:    _Drills_EndDrill_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Disks_ListDisks_FullMethodName            = "/lockstep.driver.v1.Disks/ListDisks"
	Disks_InspectDisks_FullMethodName         = "/lockstep.driver.v1.Disks/InspectDisks"
	Disks_FlattenDisk_FullMethodName          = "/lockstep.driver.v1.Disks/FlattenDisk"
	Disks_ReplicateDisks_FullMethodName       = "/lockstep.driver.v1.Disks/ReplicateDisks"
	Disks_ReleaseDisks_FullMethodName         = "/lockstep.driver.v1.Disks/ReleaseDisks"
	Disks_QuarantineDisks_FullMethodName      = "/lockstep.driver.v1.Disks/QuarantineDisks"
	Disks_RemoveResizeSnapshot_FullMethodName = "/lockstep.driver.v1.Disks/RemoveResizeSnapshot"
	Disks_RetainDisk_FullMethodName           = "/lockstep.driver.v1.Disks/RetainDisk"
)

// DisksClient is the client API for Disks service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Disks is served beside Driver, too. It concerns the disks that Nova keeps itself, at the active site.
// The calls for failovers, old sites, drills and verification get each replicated disk as a Volume.
type DisksClient interface {
	// ListDisks returns the id, name, instance and replicated of all disks. It must be cheap.
	ListDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error)
	// InspectDisks returns all about the disks of one instance.
	InspectDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error)
	// FlattenDisk copies the data that one disk shares with its image, while the instance runs.
	FlattenDisk(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*Done, error)
	// ReplicateDisks enables the replication of the named disks, and gives each the label.
	ReplicateDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error)
	// ReleaseDisks ends the replication of an instance's disks, and changes no data at the active site.
	ReleaseDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*Done, error)
	// QuarantineDisks renames the replicated disks of an instance, so that Nova does not use them.
	QuarantineDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*Done, error)
	// RemoveResizeSnapshot removes the snapshot that Nova takes in a migration.
	RemoveResizeSnapshot(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error)
	// RetainDisk returns the disk that has the points of a named one, and recovers it if Nova has deleted it. It is optional.
	RetainDisk(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error)
}

type disksClient struct {
	cc grpc.ClientConnInterface
}

func NewDisksClient(cc grpc.ClientConnInterface) DisksClient {
	return &disksClient{cc}
}

func (c *disksClient) ListDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(DisksResponse)
	err := c.cc.Invoke(ctx, Disks_ListDisks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *disksClient) InspectDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(DisksResponse)
	err := c.cc.Invoke(ctx, Disks_InspectDisks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *disksClient) FlattenDisk(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Disks_FlattenDisk_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *disksClient) ReplicateDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(DisksResponse)
	err := c.cc.Invoke(ctx, Disks_ReplicateDisks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *disksClient) ReleaseDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Disks_ReleaseDisks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *disksClient) QuarantineDisks(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Disks_QuarantineDisks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *disksClient) RemoveResizeSnapshot(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(DisksResponse)
	err := c.cc.Invoke(ctx, Disks_RemoveResizeSnapshot_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *disksClient) RetainDisk(ctx context.Context, in *DisksRequest, opts ...grpc.CallOption) (*DisksResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(DisksResponse)
	err := c.cc.Invoke(ctx, Disks_RetainDisk_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// DisksServer is the server API for Disks service.
// All implementations must embed UnimplementedDisksServer
// for forward compatibility.
//
// Disks is served beside Driver, too. It concerns the disks that Nova keeps itself, at the active site.
// The calls for failovers, old sites, drills and verification get each replicated disk as a Volume.
type DisksServer interface {
	// ListDisks returns the id, name, instance and replicated of all disks. It must be cheap.
	ListDisks(context.Context, *DisksRequest) (*DisksResponse, error)
	// InspectDisks returns all about the disks of one instance.
	InspectDisks(context.Context, *DisksRequest) (*DisksResponse, error)
	// FlattenDisk copies the data that one disk shares with its image, while the instance runs.
	FlattenDisk(context.Context, *DisksRequest) (*Done, error)
	// ReplicateDisks enables the replication of the named disks, and gives each the label.
	ReplicateDisks(context.Context, *DisksRequest) (*DisksResponse, error)
	// ReleaseDisks ends the replication of an instance's disks, and changes no data at the active site.
	ReleaseDisks(context.Context, *DisksRequest) (*Done, error)
	// QuarantineDisks renames the replicated disks of an instance, so that Nova does not use them.
	QuarantineDisks(context.Context, *DisksRequest) (*Done, error)
	// RemoveResizeSnapshot removes the snapshot that Nova takes in a migration.
	RemoveResizeSnapshot(context.Context, *DisksRequest) (*DisksResponse, error)
	// RetainDisk returns the disk that has the points of a named one, and recovers it if Nova has deleted it. It is optional.
	RetainDisk(context.Context, *DisksRequest) (*DisksResponse, error)
	mustEmbedUnimplementedDisksServer()
}

// UnimplementedDisksServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedDisksServer struct{}

func (UnimplementedDisksServer) ListDisks(context.Context, *DisksRequest) (*DisksResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ListDisks not implemented")
}
func (UnimplementedDisksServer) InspectDisks(context.Context, *DisksRequest) (*DisksResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method InspectDisks not implemented")
}
func (UnimplementedDisksServer) FlattenDisk(context.Context, *DisksRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method FlattenDisk not implemented")
}
func (UnimplementedDisksServer) ReplicateDisks(context.Context, *DisksRequest) (*DisksResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ReplicateDisks not implemented")
}
func (UnimplementedDisksServer) ReleaseDisks(context.Context, *DisksRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method ReleaseDisks not implemented")
}
func (UnimplementedDisksServer) QuarantineDisks(context.Context, *DisksRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method QuarantineDisks not implemented")
}
func (UnimplementedDisksServer) RemoveResizeSnapshot(context.Context, *DisksRequest) (*DisksResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method RemoveResizeSnapshot not implemented")
}
func (UnimplementedDisksServer) RetainDisk(context.Context, *DisksRequest) (*DisksResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method RetainDisk not implemented")
}
func (UnimplementedDisksServer) mustEmbedUnimplementedDisksServer() {}
func (UnimplementedDisksServer) testEmbeddedByValue()               {}

// UnsafeDisksServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to DisksServer will
// result in compilation errors.
type UnsafeDisksServer interface {
	mustEmbedUnimplementedDisksServer()
}

func RegisterDisksServer(s grpc.ServiceRegistrar, srv DisksServer) {
	// If the following call panics, it indicates UnimplementedDisksServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Disks_ServiceDesc, srv)
}

func _Disks_ListDisks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DisksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DisksServer).ListDisks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Disks_ListDisks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DisksServer).ListDisks(ctx, req.(*DisksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Disks_InspectDisks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DisksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DisksServer).InspectDisks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Disks_InspectDisks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DisksServer).InspectDisks(ctx, req.(*DisksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Disks_FlattenDisk_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DisksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DisksServer).FlattenDisk(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Disks_FlattenDisk_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DisksServer).FlattenDisk(ctx, req.(*DisksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Disks_ReplicateDisks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DisksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DisksServer).ReplicateDisks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Disks_ReplicateDisks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DisksServer).ReplicateDisks(ctx, req.(*DisksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Disks_ReleaseDisks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DisksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DisksServer).ReleaseDisks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Disks_ReleaseDisks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DisksServer).ReleaseDisks(ctx, req.(*DisksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Disks_QuarantineDisks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DisksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DisksServer).QuarantineDisks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Disks_QuarantineDisks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DisksServer).QuarantineDisks(ctx, req.(*DisksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Disks_RemoveResizeSnapshot_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DisksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DisksServer).RemoveResizeSnapshot(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Disks_RemoveResizeSnapshot_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DisksServer).RemoveResizeSnapshot(ctx, req.(*DisksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Disks_RetainDisk_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(DisksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(DisksServer).RetainDisk(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Disks_RetainDisk_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(DisksServer).RetainDisk(ctx, req.(*DisksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Disks_ServiceDesc is the grpc.ServiceDesc for Disks service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Disks_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Disks",
	HandlerType: (*DisksServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "ListDisks",
			Handler:    _Disks_ListDisks_Handler,
		},
		{
			MethodName: "InspectDisks",
			Handler:    _Disks_InspectDisks_Handler,
		},
		{
			MethodName: "FlattenDisk",
			Handler:    _Disks_FlattenDisk_Handler,
		},
		{
			MethodName: "ReplicateDisks",
			Handler:    _Disks_ReplicateDisks_Handler,
		},
		{
			MethodName: "ReleaseDisks",
			Handler:    _Disks_ReleaseDisks_Handler,
		},
		{
			MethodName: "QuarantineDisks",
			Handler:    _Disks_QuarantineDisks_Handler,
		},
		{
			MethodName: "RemoveResizeSnapshot",
			Handler:    _Disks_RemoveResizeSnapshot_Handler,
		},
		{
			MethodName: "RetainDisk",
			Handler:    _Disks_RetainDisk_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Verification_VerifyReplica_FullMethodName = "/lockstep.driver.v1.Verification/VerifyReplica"
)

// VerificationClient is the client API for Verification service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Verification is served beside Driver, too.
type VerificationClient interface {
	// VerifyReplica compares a part of a volume with its replica, while servers write to the volume.
	// It compares at a point in time that both sites have, so a replica that is only behind does not
	// differ. It never changes the volume, and must end soon after Cancel.
	//
	// A pass over a volume is a series of calls. Any member may continue a pass, also days later, and
	// a pass over the changes may run between two calls of a full pass.
	//
	// A failure means that the driver cannot compare now. The agent repeats the call later. It counts
	// a failure neither as a difference nor as a verification.
	VerifyReplica(ctx context.Context, in *VerifyRequest, opts ...grpc.CallOption) (*VerifyResponse, error)
}

type verificationClient struct {
	cc grpc.ClientConnInterface
}

func NewVerificationClient(cc grpc.ClientConnInterface) VerificationClient {
	return &verificationClient{cc}
}

func (c *verificationClient) VerifyReplica(ctx context.Context, in *VerifyRequest, opts ...grpc.CallOption) (*VerifyResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VerifyResponse)
	err := c.cc.Invoke(ctx, Verification_VerifyReplica_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// VerificationServer is the server API for Verification service.
// All implementations must embed UnimplementedVerificationServer
// for forward compatibility.
//
// Verification is served beside Driver, too.
type VerificationServer interface {
	// VerifyReplica compares a part of a volume with its replica, while servers write to the volume.
	// It compares at a point in time that both sites have, so a replica that is only behind does not
	// differ. It never changes the volume, and must end soon after Cancel.
	//
	// A pass over a volume is a series of calls. Any member may continue a pass, also days later, and
	// a pass over the changes may run between two calls of a full pass.
	//
	// A failure means that the driver cannot compare now. The agent repeats the call later. It counts
	// a failure neither as a difference nor as a verification.
	VerifyReplica(context.Context, *VerifyRequest) (*VerifyResponse, error)
	mustEmbedUnimplementedVerificationServer()
}

// UnimplementedVerificationServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedVerificationServer struct{}

func (UnimplementedVerificationServer) VerifyReplica(context.Context, *VerifyRequest) (*VerifyResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method VerifyReplica not implemented")
}
func (UnimplementedVerificationServer) mustEmbedUnimplementedVerificationServer() {}
func (UnimplementedVerificationServer) testEmbeddedByValue()                      {}

// UnsafeVerificationServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to VerificationServer will
// result in compilation errors.
type UnsafeVerificationServer interface {
	mustEmbedUnimplementedVerificationServer()
}

func RegisterVerificationServer(s grpc.ServiceRegistrar, srv VerificationServer) {
	// If the following call panics, it indicates UnimplementedVerificationServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Verification_ServiceDesc, srv)
}

func _Verification_VerifyReplica_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(VerifyRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(VerificationServer).VerifyReplica(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Verification_VerifyReplica_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(VerificationServer).VerifyReplica(ctx, req.(*VerifyRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Verification_ServiceDesc is the grpc.ServiceDesc for Verification service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Verification_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Verification",
	HandlerType: (*VerificationServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "VerifyReplica",
			Handler:    _Verification_VerifyReplica_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Points_TakePoint_FullMethodName      = "/lockstep.driver.v1.Points/TakePoint"
	Points_CheckPoint_FullMethodName     = "/lockstep.driver.v1.Points/CheckPoint"
	Points_InspectPoint_FullMethodName   = "/lockstep.driver.v1.Points/InspectPoint"
	Points_ReturnToPoint_FullMethodName  = "/lockstep.driver.v1.Points/ReturnToPoint"
	Points_EstimateReturn_FullMethodName = "/lockstep.driver.v1.Points/EstimateReturn"
	Points_PrunePoints_FullMethodName    = "/lockstep.driver.v1.Points/PrunePoints"
	Points_CopyPoint_FullMethodName      = "/lockstep.driver.v1.Points/CopyPoint"
)

// PointsClient is the client API for Points service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Points is served beside Driver, too. A recovery point is a hidden snapshot of each of several volumes,
// all of one moment. A forced failover returns the volumes to it, because each replica ends at another moment.
//
// The snapshots replicate with their volumes, and survive a failover, a resync, an extension and an
// overwrite. No other call lists them or fails because of them. They are deleted with their volume, and
// when it stops replicating or is unmanaged.
type PointsClient interface {
	// TakePoint gives each volume a snapshot, such that together they are a state that a power loss could
	// have left. It may delay writes briefly. No write may fail because of it, even if the driver is killed.
	//
	// Unlike other calls, it is never repeated: after any failure the agent prunes what may be left, and
	// takes a point with another id. A retry_after says that such an attempt is likely to succeed.
	TakePoint(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*Done, error)
	// CheckPoint reports whether the target has all data of a point, and whether they equal the source's. It
	// does not wait for replication, and may repair the replicas. A failure means that the driver cannot tell now.
	CheckPoint(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*CheckPointResponse, error)
	// InspectPoint compares each volume with its snapshot in a point. It changes nothing.
	InspectPoint(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*InspectPointResponse, error)
	// ReturnToPoint gives each volume the data that it has in a point. A volume that has grown since keeps
	// its size, and reads zeros in the added part. The change replicates like a write, and all points stay.
	//
	// Before the driver changes a volume, it saves the present data as the point keep_as, unless the volume
	// has that point already. A call that finds no such point, and a server that has the volume open, fails
	// with BUSY. The call reports progress, and may be repeated with any of the volumes.
	//
	// It must not fill the storage: without the capacity, it fails before it changes a volume.
	ReturnToPoint(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*Done, error)
	// EstimateReturn says what a ReturnToPoint would take now from each limit of the capacity at the site. The
	// volumes there may still be replicas, so the request has no token. It changes nothing, takes no lock, and
	// skips a volume that lacks the point. It should end within a second. A driver may leave it unimplemented.
	EstimateReturn(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*EstimateReturnResponse, error)
	// PrunePoints removes points from volumes. It may leave one for a later call, and skips a volume that
	// does not exist. Most volumes have nothing to remove, and must then cost little.
	PrunePoints(ctx context.Context, in *PruneRequest, opts ...grpc.CallOption) (*Done, error)
	// CopyPoint creates a volume with the data that another volume has in a point. The new volume does not
	// depend on the point, and may be larger. An existing volume stays unchanged.
	CopyPoint(ctx context.Context, in *CopyPointRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
}

type pointsClient struct {
	cc grpc.ClientConnInterface
}

func NewPointsClient(cc grpc.ClientConnInterface) PointsClient {
	return &pointsClient{cc}
}

func (c *pointsClient) TakePoint(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Points_TakePoint_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *pointsClient) CheckPoint(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*CheckPointResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(CheckPointResponse)
	err := c.cc.Invoke(ctx, Points_CheckPoint_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *pointsClient) InspectPoint(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*InspectPointResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(InspectPointResponse)
	err := c.cc.Invoke(ctx, Points_InspectPoint_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *pointsClient) ReturnToPoint(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Points_ReturnToPoint_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *pointsClient) EstimateReturn(ctx context.Context, in *PointRequest, opts ...grpc.CallOption) (*EstimateReturnResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(EstimateReturnResponse)
	err := c.cc.Invoke(ctx, Points_EstimateReturn_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *pointsClient) PrunePoints(ctx context.Context, in *PruneRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Points_PrunePoints_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *pointsClient) CopyPoint(ctx context.Context, in *CopyPointRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Points_CopyPoint_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// PointsServer is the server API for Points service.
// All implementations must embed UnimplementedPointsServer
// for forward compatibility.
//
// Points is served beside Driver, too. A recovery point is a hidden snapshot of each of several volumes,
// all of one moment. A forced failover returns the volumes to it, because each replica ends at another moment.
//
// The snapshots replicate with their volumes, and survive a failover, a resync, an extension and an
// overwrite. No other call lists them or fails because of them. They are deleted with their volume, and
// when it stops replicating or is unmanaged.
type PointsServer interface {
	// TakePoint gives each volume a snapshot, such that together they are a state that a power loss could
	// have left. It may delay writes briefly. No write may fail because of it, even if the driver is killed.
	//
	// Unlike other calls, it is never repeated: after any failure the agent prunes what may be left, and
	// takes a point with another id. A retry_after says that such an attempt is likely to succeed.
	TakePoint(context.Context, *PointRequest) (*Done, error)
	// CheckPoint reports whether the target has all data of a point, and whether they equal the source's. It
	// does not wait for replication, and may repair the replicas. A failure means that the driver cannot tell now.
	CheckPoint(context.Context, *PointRequest) (*CheckPointResponse, error)
	// InspectPoint compares each volume with its snapshot in a point. It changes nothing.
	InspectPoint(context.Context, *PointRequest) (*InspectPointResponse, error)
	// ReturnToPoint gives each volume the data that it has in a point. A volume that has grown since keeps
	// its size, and reads zeros in the added part. The change replicates like a write, and all points stay.
	//
	// Before the driver changes a volume, it saves the present data as the point keep_as, unless the volume
	// has that point already. A call that finds no such point, and a server that has the volume open, fails
	// with BUSY. The call reports progress, and may be repeated with any of the volumes.
	//
	// It must not fill the storage: without the capacity, it fails before it changes a volume.
	ReturnToPoint(context.Context, *PointRequest) (*Done, error)
	// EstimateReturn says what a ReturnToPoint would take now from each limit of the capacity at the site. The
	// volumes there may still be replicas, so the request has no token. It changes nothing, takes no lock, and
	// skips a volume that lacks the point. It should end within a second. A driver may leave it unimplemented.
	EstimateReturn(context.Context, *PointRequest) (*EstimateReturnResponse, error)
	// PrunePoints removes points from volumes. It may leave one for a later call, and skips a volume that
	// does not exist. Most volumes have nothing to remove, and must then cost little.
	PrunePoints(context.Context, *PruneRequest) (*Done, error)
	// CopyPoint creates a volume with the data that another volume has in a point. The new volume does not
	// depend on the point, and may be larger. An existing volume stays unchanged.
	CopyPoint(context.Context, *CopyPointRequest) (*VolumeResponse, error)
	mustEmbedUnimplementedPointsServer()
}

// UnimplementedPointsServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedPointsServer struct{}

func (UnimplementedPointsServer) TakePoint(context.Context, *PointRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method TakePoint not implemented")
}
func (UnimplementedPointsServer) CheckPoint(context.Context, *PointRequest) (*CheckPointResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method CheckPoint not implemented")
}
func (UnimplementedPointsServer) InspectPoint(context.Context, *PointRequest) (*InspectPointResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method InspectPoint not implemented")
}
func (UnimplementedPointsServer) ReturnToPoint(context.Context, *PointRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method ReturnToPoint not implemented")
}
func (UnimplementedPointsServer) EstimateReturn(context.Context, *PointRequest) (*EstimateReturnResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method EstimateReturn not implemented")
}
func (UnimplementedPointsServer) PrunePoints(context.Context, *PruneRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method PrunePoints not implemented")
}
func (UnimplementedPointsServer) CopyPoint(context.Context, *CopyPointRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method CopyPoint not implemented")
}
func (UnimplementedPointsServer) mustEmbedUnimplementedPointsServer() {}
func (UnimplementedPointsServer) testEmbeddedByValue()                {}

// UnsafePointsServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to PointsServer will
// result in compilation errors.
type UnsafePointsServer interface {
	mustEmbedUnimplementedPointsServer()
}

func RegisterPointsServer(s grpc.ServiceRegistrar, srv PointsServer) {
	// If the following call panics, it indicates UnimplementedPointsServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Points_ServiceDesc, srv)
}

func _Points_TakePoint_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PointRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(PointsServer).TakePoint(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Points_TakePoint_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(PointsServer).TakePoint(ctx, req.(*PointRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Points_CheckPoint_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PointRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(PointsServer).CheckPoint(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Points_CheckPoint_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(PointsServer).CheckPoint(ctx, req.(*PointRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Points_InspectPoint_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PointRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(PointsServer).InspectPoint(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Points_InspectPoint_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(PointsServer).InspectPoint(ctx, req.(*PointRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Points_ReturnToPoint_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PointRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(PointsServer).ReturnToPoint(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Points_ReturnToPoint_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(PointsServer).ReturnToPoint(ctx, req.(*PointRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Points_EstimateReturn_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PointRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(PointsServer).EstimateReturn(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Points_EstimateReturn_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(PointsServer).EstimateReturn(ctx, req.(*PointRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Points_PrunePoints_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(PruneRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(PointsServer).PrunePoints(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Points_PrunePoints_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(PointsServer).PrunePoints(ctx, req.(*PruneRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Points_CopyPoint_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(CopyPointRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(PointsServer).CopyPoint(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Points_CopyPoint_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(PointsServer).CopyPoint(ctx, req.(*CopyPointRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Points_ServiceDesc is the grpc.ServiceDesc for Points service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Points_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Points",
	HandlerType: (*PointsServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "TakePoint",
			Handler:    _Points_TakePoint_Handler,
		},
		{
			MethodName: "CheckPoint",
			Handler:    _Points_CheckPoint_Handler,
		},
		{
			MethodName: "InspectPoint",
			Handler:    _Points_InspectPoint_Handler,
		},
		{
			MethodName: "ReturnToPoint",
			Handler:    _Points_ReturnToPoint_Handler,
		},
		{
			MethodName: "EstimateReturn",
			Handler:    _Points_EstimateReturn_Handler,
		},
		{
			MethodName: "PrunePoints",
			Handler:    _Points_PrunePoints_Handler,
		},
		{
			MethodName: "CopyPoint",
			Handler:    _Points_CopyPoint_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Copies_SettleVolume_FullMethodName   = "/lockstep.driver.v1.Copies/SettleVolume"
	Copies_LostWrites_FullMethodName     = "/lockstep.driver.v1.Copies/LostWrites"
	Copies_RescueVolume_FullMethodName   = "/lockstep.driver.v1.Copies/RescueVolume"
	Copies_RecordOwner_FullMethodName    = "/lockstep.driver.v1.Copies/RecordOwner"
	Copies_TransferVolume_FullMethodName = "/lockstep.driver.v1.Copies/TransferVolume"
)

// CopiesClient is the client API for Copies service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Copies is served beside Driver, too.
type CopiesClient interface {
	// SettleVolume opens a stray at its site, and nowhere else, because an operator has asked for
	// that. It brings the writes of the other site along. If both sites have writes of their own,
	// the volume keeps those of its site, and the other copy is set aside. It succeeds for a volume
	// that is no stray.
	SettleVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*Done, error)
	// LostWrites lists the copies at a site that may have writes which their volumes lack: all that
	// ResyncSite or Discard would delete there. It changes nothing, and fails while the site does
	// not answer, or has not been compared yet.
	LostWrites(ctx context.Context, in *LostWritesRequest, opts ...grpc.CallOption) (*LostWritesResponse, error)
	// RescueVolume is like CreateVolumeFrom, with a listed copy as its source. That copy stays as it
	// is. Any other reference fails with NOT_FOUND.
	RescueVolume(ctx context.Context, in *RescueRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
	// RecordOwner keeps the owner of a transferred volume at the storage, unless that has a later one.
	// Find returns it, also after a failover, but not for a copy of the volume. So a state backup from
	// before the transfer cannot give the data back. It succeeds if the volume is gone.
	RecordOwner(ctx context.Context, in *OwnerRequest, opts ...grpc.CallOption) (*Done, error)
	// TransferVolume gives a volume to the project in its details, and returns its new credentials. The
	// former project's credentials must no longer open it. It succeeds if the volume has that project already.
	TransferVolume(ctx context.Context, in *TransferRequest, opts ...grpc.CallOption) (*VolumeResponse, error)
}

type copiesClient struct {
	cc grpc.ClientConnInterface
}

func NewCopiesClient(cc grpc.ClientConnInterface) CopiesClient {
	return &copiesClient{cc}
}

func (c *copiesClient) SettleVolume(ctx context.Context, in *VolumeRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Copies_SettleVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *copiesClient) LostWrites(ctx context.Context, in *LostWritesRequest, opts ...grpc.CallOption) (*LostWritesResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(LostWritesResponse)
	err := c.cc.Invoke(ctx, Copies_LostWrites_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *copiesClient) RescueVolume(ctx context.Context, in *RescueRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Copies_RescueVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *copiesClient) RecordOwner(ctx context.Context, in *OwnerRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Copies_RecordOwner_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *copiesClient) TransferVolume(ctx context.Context, in *TransferRequest, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Copies_TransferVolume_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// CopiesServer is the server API for Copies service.
// All implementations must embed UnimplementedCopiesServer
// for forward compatibility.
//
// Copies is served beside Driver, too.
type CopiesServer interface {
	// SettleVolume opens a stray at its site, and nowhere else, because an operator has asked for
	// that. It brings the writes of the other site along. If both sites have writes of their own,
	// the volume keeps those of its site, and the other copy is set aside. It succeeds for a volume
	// that is no stray.
	SettleVolume(context.Context, *VolumeRequest) (*Done, error)
	// LostWrites lists the copies at a site that may have writes which their volumes lack: all that
	// ResyncSite or Discard would delete there. It changes nothing, and fails while the site does
	// not answer, or has not been compared yet.
	LostWrites(context.Context, *LostWritesRequest) (*LostWritesResponse, error)
	// RescueVolume is like CreateVolumeFrom, with a listed copy as its source. That copy stays as it
	// is. Any other reference fails with NOT_FOUND.
	RescueVolume(context.Context, *RescueRequest) (*VolumeResponse, error)
	// RecordOwner keeps the owner of a transferred volume at the storage, unless that has a later one.
	// Find returns it, also after a failover, but not for a copy of the volume. So a state backup from
	// before the transfer cannot give the data back. It succeeds if the volume is gone.
	RecordOwner(context.Context, *OwnerRequest) (*Done, error)
	// TransferVolume gives a volume to the project in its details, and returns its new credentials. The
	// former project's credentials must no longer open it. It succeeds if the volume has that project already.
	TransferVolume(context.Context, *TransferRequest) (*VolumeResponse, error)
	mustEmbedUnimplementedCopiesServer()
}

// UnimplementedCopiesServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedCopiesServer struct{}

func (UnimplementedCopiesServer) SettleVolume(context.Context, *VolumeRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method SettleVolume not implemented")
}
func (UnimplementedCopiesServer) LostWrites(context.Context, *LostWritesRequest) (*LostWritesResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method LostWrites not implemented")
}
func (UnimplementedCopiesServer) RescueVolume(context.Context, *RescueRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method RescueVolume not implemented")
}
func (UnimplementedCopiesServer) RecordOwner(context.Context, *OwnerRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method RecordOwner not implemented")
}
func (UnimplementedCopiesServer) TransferVolume(context.Context, *TransferRequest) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method TransferVolume not implemented")
}
func (UnimplementedCopiesServer) mustEmbedUnimplementedCopiesServer() {}
func (UnimplementedCopiesServer) testEmbeddedByValue()                {}

// UnsafeCopiesServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to CopiesServer will
// result in compilation errors.
type UnsafeCopiesServer interface {
	mustEmbedUnimplementedCopiesServer()
}

func RegisterCopiesServer(s grpc.ServiceRegistrar, srv CopiesServer) {
	// If the following call panics, it indicates UnimplementedCopiesServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Copies_ServiceDesc, srv)
}

func _Copies_SettleVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(VolumeRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(CopiesServer).SettleVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Copies_SettleVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(CopiesServer).SettleVolume(ctx, req.(*VolumeRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Copies_LostWrites_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(LostWritesRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(CopiesServer).LostWrites(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Copies_LostWrites_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(CopiesServer).LostWrites(ctx, req.(*LostWritesRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Copies_RescueVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(RescueRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(CopiesServer).RescueVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Copies_RescueVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(CopiesServer).RescueVolume(ctx, req.(*RescueRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Copies_RecordOwner_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(OwnerRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(CopiesServer).RecordOwner(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Copies_RecordOwner_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(CopiesServer).RecordOwner(ctx, req.(*OwnerRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Copies_TransferVolume_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(TransferRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(CopiesServer).TransferVolume(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Copies_TransferVolume_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(CopiesServer).TransferVolume(ctx, req.(*TransferRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Copies_ServiceDesc is the grpc.ServiceDesc for Copies service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Copies_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Copies",
	HandlerType: (*CopiesServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "SettleVolume",
			Handler:    _Copies_SettleVolume_Handler,
		},
		{
			MethodName: "LostWrites",
			Handler:    _Copies_LostWrites_Handler,
		},
		{
			MethodName: "RescueVolume",
			Handler:    _Copies_RescueVolume_Handler,
		},
		{
			MethodName: "RecordOwner",
			Handler:    _Copies_RecordOwner_Handler,
		},
		{
			MethodName: "TransferVolume",
			Handler:    _Copies_TransferVolume_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Records_NextSave_FullMethodName = "/lockstep.driver.v1.Records/NextSave"
)

// RecordsClient is the client API for Records service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Records is served beside Driver, too. It is for drivers that were written for Cinder's database.
// Others report their changes with the response of a call.
type RecordsClient interface {
	// NextSave answers as soon as the driver wants to change a record in the middle of a call. The
	// agent commits the change, and tells the result with its next request. So the change stays,
	// however the call ends. NextSave needs no lease. It may name a save again, until it has its result.
	NextSave(ctx context.Context, in *NextSaveRequest, opts ...grpc.CallOption) (*Save, error)
}

type recordsClient struct {
	cc grpc.ClientConnInterface
}

func NewRecordsClient(cc grpc.ClientConnInterface) RecordsClient {
	return &recordsClient{cc}
}

func (c *recordsClient) NextSave(ctx context.Context, in *NextSaveRequest, opts ...grpc.CallOption) (*Save, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Save)
	err := c.cc.Invoke(ctx, Records_NextSave_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// RecordsServer is the server API for Records service.
// All implementations must embed UnimplementedRecordsServer
// for forward compatibility.
//
// Records is served beside Driver, too. It is for drivers that were written for Cinder's database.
// Others report their changes with the response of a call.
type RecordsServer interface {
	// NextSave answers as soon as the driver wants to change a record in the middle of a call. The
	// agent commits the change, and tells the result with its next request. So the change stays,
	// however the call ends. NextSave needs no lease. It may name a save again, until it has its result.
	NextSave(context.Context, *NextSaveRequest) (*Save, error)
	mustEmbedUnimplementedRecordsServer()
}

// UnimplementedRecordsServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedRecordsServer struct{}

func (UnimplementedRecordsServer) NextSave(context.Context, *NextSaveRequest) (*Save, error) {
	return nil, status.Error(codes.Unimplemented, "method NextSave not implemented")
}
func (UnimplementedRecordsServer) mustEmbedUnimplementedRecordsServer() {}
func (UnimplementedRecordsServer) testEmbeddedByValue()                 {}

// UnsafeRecordsServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to RecordsServer will
// result in compilation errors.
type UnsafeRecordsServer interface {
	mustEmbedUnimplementedRecordsServer()
}

func RegisterRecordsServer(s grpc.ServiceRegistrar, srv RecordsServer) {
	// If the following call panics, it indicates UnimplementedRecordsServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Records_ServiceDesc, srv)
}

func _Records_NextSave_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(NextSaveRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(RecordsServer).NextSave(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Records_NextSave_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(RecordsServer).NextSave(ctx, req.(*NextSaveRequest))
	}
	return interceptor(ctx, in, info, handler)
}

// Records_ServiceDesc is the grpc.ServiceDesc for Records service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Records_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Records",
	HandlerType: (*RecordsServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "NextSave",
			Handler:    _Records_NextSave_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}

const (
	Blocks_OpenBlocks_FullMethodName     = "/lockstep.driver.v1.Blocks/OpenBlocks"
	Blocks_Extents_FullMethodName        = "/lockstep.driver.v1.Blocks/Extents"
	Blocks_ChangedExtents_FullMethodName = "/lockstep.driver.v1.Blocks/ChangedExtents"
	Blocks_ReadBlocks_FullMethodName     = "/lockstep.driver.v1.Blocks/ReadBlocks"
	Blocks_WriteBlocks_FullMethodName    = "/lockstep.driver.v1.Blocks/WriteBlocks"
	Blocks_ZeroBlocks_FullMethodName     = "/lockstep.driver.v1.Blocks/ZeroBlocks"
	Blocks_FlushBlocks_FullMethodName    = "/lockstep.driver.v1.Blocks/FlushBlocks"
	Blocks_CloseBlocks_FullMethodName    = "/lockstep.driver.v1.Blocks/CloseBlocks"
	Blocks_PublishBlocks_FullMethodName  = "/lockstep.driver.v1.Blocks/PublishBlocks"
)

// BlocksClient is the client API for Blocks service.
//
// For semantics around ctx use and closing/ending streaming RPCs, please refer to https://pkg.go.dev/google.golang.org/grpc/?tab=doc#ClientConn.NewStream.
//
// Blocks is served beside Driver, too. It reads and writes the bytes of a disk as a server sees
// them, and never guesses a format from them.
//
// Reads, writes and zeroings of one job may run concurrently, on ranges that do not overlap. Between
// calls, an open job sends no write to the storage, and is no obstacle to a failover. The agent opens
// it again after any interruption, perhaps on another member or at another site. So a process may
// forget a job when it is told a greater token, or after a day without a call. A call for a job that
// is not open fails with INVALID.
type BlocksClient interface {
	// OpenBlocks prepares the other calls of a job, and replaces what this process has open for it.
	OpenBlocks(ctx context.Context, in *BlocksJob, opts ...grpc.CallOption) (*OpenBlocksResponse, error)
	// Extents returns the parts of a range that may hold other bytes than zeros. ChangedExtents returns
	// those that may differ from what the job "since" has read. The whole range is always a right
	// answer. It has at most 256 MiB.
	Extents(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*ExtentsResponse, error)
	ChangedExtents(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*ExtentsResponse, error)
	// These two move at most 4 MiB, so their messages exceed gRPC's default limit.
	ReadBlocks(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*ReadBlocksResponse, error)
	WriteBlocks(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*Done, error)
	// ZeroBlocks makes at most 256 MiB read as zeros.
	ZeroBlocks(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*Done, error)
	// FlushBlocks makes the writes durable that have returned. It ignores the range.
	FlushBlocks(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*Done, error)
	// CloseBlocks removes all that the storage has for a job, also what another process has left. It
	// succeeds for a job that was never opened. With track, the driver may keep a mark for
	// ChangedExtents, in place of the volume's earlier one. Neither a mark nor the remains of a job
	// may hinder another call, and DeleteVolume removes both.
	CloseBlocks(ctx context.Context, in *BlocksJob, opts ...grpc.CallOption) (*Done, error)
	// PublishBlocks makes the flushed draft of a job the volume, and succeeds if it has done that before.
	// The job need not be open in this process.
	PublishBlocks(ctx context.Context, in *BlocksJob, opts ...grpc.CallOption) (*VolumeResponse, error)
}

type blocksClient struct {
	cc grpc.ClientConnInterface
}

func NewBlocksClient(cc grpc.ClientConnInterface) BlocksClient {
	return &blocksClient{cc}
}

func (c *blocksClient) OpenBlocks(ctx context.Context, in *BlocksJob, opts ...grpc.CallOption) (*OpenBlocksResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(OpenBlocksResponse)
	err := c.cc.Invoke(ctx, Blocks_OpenBlocks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *blocksClient) Extents(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*ExtentsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ExtentsResponse)
	err := c.cc.Invoke(ctx, Blocks_Extents_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *blocksClient) ChangedExtents(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*ExtentsResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ExtentsResponse)
	err := c.cc.Invoke(ctx, Blocks_ChangedExtents_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *blocksClient) ReadBlocks(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*ReadBlocksResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(ReadBlocksResponse)
	err := c.cc.Invoke(ctx, Blocks_ReadBlocks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *blocksClient) WriteBlocks(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Blocks_WriteBlocks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *blocksClient) ZeroBlocks(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Blocks_ZeroBlocks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *blocksClient) FlushBlocks(ctx context.Context, in *BlocksRequest, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Blocks_FlushBlocks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *blocksClient) CloseBlocks(ctx context.Context, in *BlocksJob, opts ...grpc.CallOption) (*Done, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(Done)
	err := c.cc.Invoke(ctx, Blocks_CloseBlocks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

func (c *blocksClient) PublishBlocks(ctx context.Context, in *BlocksJob, opts ...grpc.CallOption) (*VolumeResponse, error) {
	cOpts := append([]grpc.CallOption{grpc.StaticMethod()}, opts...)
	out := new(VolumeResponse)
	err := c.cc.Invoke(ctx, Blocks_PublishBlocks_FullMethodName, in, out, cOpts...)
	if err != nil {
		return nil, err
	}
	return out, nil
}

// BlocksServer is the server API for Blocks service.
// All implementations must embed UnimplementedBlocksServer
// for forward compatibility.
//
// Blocks is served beside Driver, too. It reads and writes the bytes of a disk as a server sees
// them, and never guesses a format from them.
//
// Reads, writes and zeroings of one job may run concurrently, on ranges that do not overlap. Between
// calls, an open job sends no write to the storage, and is no obstacle to a failover. The agent opens
// it again after any interruption, perhaps on another member or at another site. So a process may
// forget a job when it is told a greater token, or after a day without a call. A call for a job that
// is not open fails with INVALID.
type BlocksServer interface {
	// OpenBlocks prepares the other calls of a job, and replaces what this process has open for it.
	OpenBlocks(context.Context, *BlocksJob) (*OpenBlocksResponse, error)
	// Extents returns the parts of a range that may hold other bytes than zeros. ChangedExtents returns
	// those that may differ from what the job "since" has read. The whole range is always a right
	// answer. It has at most 256 MiB.
	Extents(context.Context, *BlocksRequest) (*ExtentsResponse, error)
	ChangedExtents(context.Context, *BlocksRequest) (*ExtentsResponse, error)
	// These two move at most 4 MiB, so their messages exceed gRPC's default limit.
	ReadBlocks(context.Context, *BlocksRequest) (*ReadBlocksResponse, error)
	WriteBlocks(context.Context, *BlocksRequest) (*Done, error)
	// ZeroBlocks makes at most 256 MiB read as zeros.
	ZeroBlocks(context.Context, *BlocksRequest) (*Done, error)
	// FlushBlocks makes the writes durable that have returned. It ignores the range.
	FlushBlocks(context.Context, *BlocksRequest) (*Done, error)
	// CloseBlocks removes all that the storage has for a job, also what another process has left. It
	// succeeds for a job that was never opened. With track, the driver may keep a mark for
	// ChangedExtents, in place of the volume's earlier one. Neither a mark nor the remains of a job
	// may hinder another call, and DeleteVolume removes both.
	CloseBlocks(context.Context, *BlocksJob) (*Done, error)
	// PublishBlocks makes the flushed draft of a job the volume, and succeeds if it has done that before.
	// The job need not be open in this process.
	PublishBlocks(context.Context, *BlocksJob) (*VolumeResponse, error)
	mustEmbedUnimplementedBlocksServer()
}

// UnimplementedBlocksServer must be embedded to have
// forward compatible implementations.
//
// NOTE: this should be embedded by value instead of pointer to avoid a nil
// pointer dereference when methods are called.
type UnimplementedBlocksServer struct{}

func (UnimplementedBlocksServer) OpenBlocks(context.Context, *BlocksJob) (*OpenBlocksResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method OpenBlocks not implemented")
}
func (UnimplementedBlocksServer) Extents(context.Context, *BlocksRequest) (*ExtentsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method Extents not implemented")
}
func (UnimplementedBlocksServer) ChangedExtents(context.Context, *BlocksRequest) (*ExtentsResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ChangedExtents not implemented")
}
func (UnimplementedBlocksServer) ReadBlocks(context.Context, *BlocksRequest) (*ReadBlocksResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method ReadBlocks not implemented")
}
func (UnimplementedBlocksServer) WriteBlocks(context.Context, *BlocksRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method WriteBlocks not implemented")
}
func (UnimplementedBlocksServer) ZeroBlocks(context.Context, *BlocksRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method ZeroBlocks not implemented")
}
func (UnimplementedBlocksServer) FlushBlocks(context.Context, *BlocksRequest) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method FlushBlocks not implemented")
}
func (UnimplementedBlocksServer) CloseBlocks(context.Context, *BlocksJob) (*Done, error) {
	return nil, status.Error(codes.Unimplemented, "method CloseBlocks not implemented")
}
func (UnimplementedBlocksServer) PublishBlocks(context.Context, *BlocksJob) (*VolumeResponse, error) {
	return nil, status.Error(codes.Unimplemented, "method PublishBlocks not implemented")
}
func (UnimplementedBlocksServer) mustEmbedUnimplementedBlocksServer() {}
func (UnimplementedBlocksServer) testEmbeddedByValue()                {}

// UnsafeBlocksServer may be embedded to opt out of forward compatibility for this service.
// Use of this interface is not recommended, as added methods to BlocksServer will
// result in compilation errors.
type UnsafeBlocksServer interface {
	mustEmbedUnimplementedBlocksServer()
}

func RegisterBlocksServer(s grpc.ServiceRegistrar, srv BlocksServer) {
	// If the following call panics, it indicates UnimplementedBlocksServer was
	// embedded by pointer and is nil.  This will cause panics if an
	// unimplemented method is ever invoked, so we test this at initialization
	// time to prevent it from happening at runtime later due to I/O.
	if t, ok := srv.(interface{ testEmbeddedByValue() }); ok {
		t.testEmbeddedByValue()
	}
	s.RegisterService(&Blocks_ServiceDesc, srv)
}

func _Blocks_OpenBlocks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksJob)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).OpenBlocks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_OpenBlocks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).OpenBlocks(ctx, req.(*BlocksJob))
	}
	return interceptor(ctx, in, info, handler)
}

func _Blocks_Extents_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).Extents(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_Extents_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).Extents(ctx, req.(*BlocksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Blocks_ChangedExtents_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).ChangedExtents(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_ChangedExtents_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).ChangedExtents(ctx, req.(*BlocksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Blocks_ReadBlocks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).ReadBlocks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_ReadBlocks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).ReadBlocks(ctx, req.(*BlocksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Blocks_WriteBlocks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).WriteBlocks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_WriteBlocks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).WriteBlocks(ctx, req.(*BlocksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Blocks_ZeroBlocks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).ZeroBlocks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_ZeroBlocks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).ZeroBlocks(ctx, req.(*BlocksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Blocks_FlushBlocks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksRequest)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).FlushBlocks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_FlushBlocks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).FlushBlocks(ctx, req.(*BlocksRequest))
	}
	return interceptor(ctx, in, info, handler)
}

func _Blocks_CloseBlocks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksJob)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).CloseBlocks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_CloseBlocks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).CloseBlocks(ctx, req.(*BlocksJob))
	}
	return interceptor(ctx, in, info, handler)
}

func _Blocks_PublishBlocks_Handler(srv interface{}, ctx context.Context, dec func(interface{}) error, interceptor grpc.UnaryServerInterceptor) (interface{}, error) {
	in := new(BlocksJob)
	if err := dec(in); err != nil {
		return nil, err
	}
	if interceptor == nil {
		return srv.(BlocksServer).PublishBlocks(ctx, in)
	}
	info := &grpc.UnaryServerInfo{
		Server:     srv,
		FullMethod: Blocks_PublishBlocks_FullMethodName,
	}
	handler := func(ctx context.Context, req interface{}) (interface{}, error) {
		return srv.(BlocksServer).PublishBlocks(ctx, req.(*BlocksJob))
	}
	return interceptor(ctx, in, info, handler)
}

// Blocks_ServiceDesc is the grpc.ServiceDesc for Blocks service.
// It's only intended for direct use with grpc.RegisterService,
// and not to be introspected or modified (even as a copy)
var Blocks_ServiceDesc = grpc.ServiceDesc{
	ServiceName: "lockstep.driver.v1.Blocks",
	HandlerType: (*BlocksServer)(nil),
	Methods: []grpc.MethodDesc{
		{
			MethodName: "OpenBlocks",
			Handler:    _Blocks_OpenBlocks_Handler,
		},
		{
			MethodName: "Extents",
			Handler:    _Blocks_Extents_Handler,
		},
		{
			MethodName: "ChangedExtents",
			Handler:    _Blocks_ChangedExtents_Handler,
		},
		{
			MethodName: "ReadBlocks",
			Handler:    _Blocks_ReadBlocks_Handler,
		},
		{
			MethodName: "WriteBlocks",
			Handler:    _Blocks_WriteBlocks_Handler,
		},
		{
			MethodName: "ZeroBlocks",
			Handler:    _Blocks_ZeroBlocks_Handler,
		},
		{
			MethodName: "FlushBlocks",
			Handler:    _Blocks_FlushBlocks_Handler,
		},
		{
			MethodName: "CloseBlocks",
			Handler:    _Blocks_CloseBlocks_Handler,
		},
		{
			MethodName: "PublishBlocks",
			Handler:    _Blocks_PublishBlocks_Handler,
		},
	},
	Streams:  []grpc.StreamDesc{},
	Metadata: "driver.proto",
}
