package client

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"
)

// Status is the condition of one node.
type Status struct {
	Node                string   `json:"node" see:"all"`
	Deployment          string   `json:"deployment" see:"all"`
	Version             string   `json:"version" see:"censored"`
	Leader              string   `json:"leader" see:"all"` // empty if unknown
	Leading             bool     `json:"leading" see:"all"`
	LastContact         string   `json:"last_contact,omitempty" see:"all" schema:"duration"` // time since the node heard from a leader; empty if unknown
	Term                uint64   `json:"term" see:"all"`
	AppliedIndex        uint64   `json:"applied_index" see:"all"`
	CommitIndex         uint64   `json:"commit_index" see:"all"`
	Ready               bool     `json:"ready" see:"all"`
	NotReady            string   `json:"not_ready" see:"censored"`                               // why the node is not ready; empty if it is
	NotStarted          string   `json:"not_started,omitempty" see:"censored" schema:"required"` // why the deployment has not started; empty once this node has joined it
	Expelled            bool     `json:"expelled" see:"all"`                                     // the other nodes reject this one, which will stop soon
	Clusters            int      `json:"clusters" see:"all"`
	Services            int      `json:"services" see:"all"`
	Volumes             int      `json:"volumes" see:"all"`
	UnfinishedFailovers []string `json:"unfinished_failovers" see:"all" schema:"uuid"`
	FailureTolerance    int      `json:"failure_tolerance" see:"all" schema:"signed,minimum=-1"` // how many more voters may be lost; -1: too many are lost already
	Disk                Disk     `json:"disk,omitzero" see:"all" schema:"required"`
	Keys                []string `json:"keys,omitempty" see:"all"`                     // ids of the node's keys for the secrets of drivers
	Move                string   `json:"move,omitempty" see:"all" schema:"move_phase"` // MoveImporting, MoveChecking or MovePaused; empty while the deployment serves

	// AwaitedNodes is how many more nodes with bootstrap_expect must start before the deployment does.
	// It is nil without NotStarted.
	AwaitedNodes *int `json:"awaited_nodes,omitempty" see:"all" schema:"signed"`

	// RequestsExpireIn is how long a failover or run may still begin after its caller has given up.
	// It is empty if requests do not expire.
	RequestsExpireIn string `json:"requests_expire_in,omitempty" see:"all" schema:"duration"`

	Recovered Recovery `json:"recovered,omitzero" see:"all"` // zero if the deployment was never recovered
	Quorum    Quorum   `json:"quorum,omitzero" see:"all"`    // zero if the node's release does not report it

	Notifications *Notifications `json:"notifications,omitempty" see:"all"`                  // nil while they are off
	Auto          []AutoPolicy   `json:"auto,omitempty" see:"all" schema:"required"`         // the policies for automatic failovers, without checks and history
	StalledJobs   int            `json:"stalled_jobs,omitempty" see:"all" schema:"required"` // jobs that wait for a store or a service

	UnavailableStores []string `json:"unavailable_stores,omitempty" see:"all"` // backup stores that some member cannot use

	// UnreplicatedDefaultType names the default volume type, if it neither replicates nor opts out although a cluster
	// has a replication target.
	UnreplicatedDefaultType string `json:"unreplicated_default_type,omitempty" see:"censored"`

	UnconfirmedVolumes int `json:"unconfirmed_volumes,omitempty" see:"all"` // volumes that are closed since a state restore or a quorum recovery

	// UntransferredVolumes cannot be attached, because the storage has failed to give them to their new projects.
	UntransferredVolumes BlockedVolumes `json:"untransferred_volumes,omitzero" see:"all"`

	Retention RetentionStatus `json:"retention,omitzero" see:"all"`

	Guards GuardCounts `json:"guards,omitzero" see:"all"`

	RefusedPeers []RefusedPeer `json:"refused_peers,omitempty" see:"all" schema:"required"` // since the node has started
}

// RefusedPeer is a node whose Raft messages this node rejected. It posed as another
// node, is not a voter or sent an impossible term.
type RefusedPeer struct {
	Node   string    `json:"node" see:"all"`
	Reason string    `json:"reason" see:"censored"` // of the latest rejection
	Count  uint64    `json:"count" see:"all"`
	At     time.Time `json:"at" see:"all"` // of the latest rejection
}

// Quorum counts the voters, as one node sees them. It needs no leader.
type Quorum struct {
	Voters int `json:"voters" see:"all"`
	Able   int `json:"able" see:"all"`   // voters that can vote
	Needed int `json:"needed" see:"all"` // votes that elect a leader
}

// Recovery is an operator's decision to continue the deployment from one copy of its
// state, because most voters were lost or a backup was restored.
type Recovery struct {
	Incarnation uint64    `json:"incarnation" see:"all"` // grows with each recovery
	Node        string    `json:"node" see:"all"`        // the node that had the copy
	At          time.Time `json:"at" see:"all"`
	By          string    `json:"by" see:"all"` // empty if unknown
	Reason      string    `json:"reason" see:"censored"`
	Backup      bool      `json:"backup" see:"all"` // the copy was a backup
}

// Disk is the condition of the disk that holds a node's data directory.
type Disk struct {
	Dir          string    `json:"dir" see:"censored"`
	StalledSince time.Time `json:"stalled_since,omitzero" see:"all"` // start of the current stall; zero if the disk responds
	FreeBytes    uint64    `json:"free_bytes" see:"all"`
	ReserveBytes uint64    `json:"reserve_bytes" see:"all"` // below this much free space the node rejects new data
}

// Status returns the status of the first node that answers.
func (c *Client) Status(ctx context.Context) (Status, error) {
	return ask[Status](ctx, c, request{method: http.MethodGet, path: "/v1/status"})
}

// Peer is one node of the deployment.
type Peer struct {
	Naming // for Site, if that is "default"

	ID          string `json:"id" see:"all"`
	Raft        string `json:"raft" see:"all"`       // address in the Raft configuration
	Dialled     string `json:"dialled" see:"all"`    // the newest address that the peer has proved, and that the answering node dials
	Error       string `json:"error" see:"censored"` // why the peer does not answer that node; empty if it does
	API         string `json:"api" see:"all"`
	Gossip      string `json:"gossip" see:"all"`
	Suffrage    string `json:"suffrage" see:"all" enum:"voter,nonvoter"`
	NoVote      string `json:"no_vote" see:"censored"` // why it does not vote; empty for a voter
	Site        string `json:"site" see:"all"`         // where it stands; empty if that is not configured
	Leader      bool   `json:"leader" see:"all"`
	Alive       bool   `json:"alive" see:"all"`
	LastContact string `json:"last_contact" see:"all" schema:"duration"` // time since then; empty if unknown
	LastTerm    uint64 `json:"last_term" see:"all"`                      // of the last entry in its log
	LastIndex   uint64 `json:"last_index" see:"all"`                     // index of that entry, which may be uncommitted
	Version     string `json:"version" see:"censored"`
	Format      uint8  `json:"format" see:"all"` // newest log format that the node can read

	// Vote says whether a voter can vote. It cannot if it does not answer, has lost its data directory, or runs a
	// release that is too old. It is empty for a non-voter, and if the answering node's release does not report it.
	Vote string `json:"vote,omitempty" see:"all" enum:"able,silent,emptied,incompatible"`

	// SlowSync is how long a sync of the node's disk takes. It is empty below 100ms.
	SlowSync string `json:"slow_sync,omitempty" see:"all" schema:"duration"`

	// Upkeep is what the node last said of itself, some seconds ago if it is alive. It is nil if the node has not told
	// it.
	Upkeep *Upkeep `json:"upkeep,omitempty" see:"all"`
}

// PeerList has the nodes of the deployment.
type PeerList struct {
	Peers []Peer `json:"peers" see:"all"`
}

// Peers returns the nodes of the deployment.
func (c *Client) Peers(ctx context.Context) ([]Peer, error) {
	list, err := ask[PeerList](ctx, c, request{method: http.MethodGet, path: "/v1/peers"})
	return list.Peers, err
}

// PeerRevocation says which certificates of a node to revoke.
//
//openapi:request peer_revoke
type PeerRevocation struct {
	Key string `json:"key,omitempty" request:"maxLength=64,pattern=^[0-9a-f]{64}$"` // the SHA-256 of a SubjectPublicKeyInfo, in hex; default: all keys that the node has used
}

// RevokePeer makes all nodes refuse the certificates of a node that have a key: the SHA-256 of its
// SubjectPublicKeyInfo, in hex. An empty key stands for all that the node has used.
func (c *Client) RevokePeer(ctx context.Context, id, key string) error {
	body := PeerRevocation{Key: key}
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/peers/" + segment(id) + "/revoke", body: body}, nil)
}

// RemovePeer removes a permanently lost node from the deployment, and revokes its certificates.
// Delete its services first.
func (c *Client) RemovePeer(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/peers/" + segment(id)}, nil)
}

// searchTime is how long the leader may look for a node, and wait until it is a member.
const searchTime = 20 * time.Second

// AddedPeer names a node that has become a member.
type AddedPeer struct {
	ID string `json:"id" see:"all"`
}

// PeerAddress says where the leader looks for a node.
//
//openapi:request peer_add
type PeerAddress struct {
	Address string `json:"address" request:"required,minLength=1"` // the host:port at which the node gossips
}

// AddPeer lets the leader look for a node at its gossip address, a host:port. It returns the
// node's ID once the node is a member, which it may have been before.
func (c *Client) AddPeer(ctx context.Context, address string) (id string, err error) {
	added, err := ask[AddedPeer](ctx, c, request{method: http.MethodPost, path: "/v1/peers", body: PeerAddress{Address: address}, wait: searchTime})
	return added.ID, err
}

// PromotePeer lets a node vote, before nodes of which no operator has said anything. The
// leader gives it a vote as soon as it keeps up.
func (c *Client) PromotePeer(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/peers/" + segment(id) + "/promote"}, nil)
}

// DemotePeer takes the vote of a node until [Client.PromotePeer] returns it. Other operators
// see [Options].Reason with the node.
func (c *Client) DemotePeer(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/peers/" + segment(id) + "/demote"}, nil)
}

// TransferLeadership makes a voter the leader. It returns once that node leads.
func (c *Client) TransferLeadership(ctx context.Context, id string) error {
	return c.do(ctx, request{method: http.MethodPost, path: "/v1/peers/" + segment(id) + "/lead"}, nil)
}

// RemoveService deletes a service that has no lease and no dependents.
func (c *Client) RemoveService(ctx context.Context, host string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/services/" + segment(host)}, nil)
}

// RemoveCluster deletes a cluster that has no services and no volumes.
func (c *Client) RemoveCluster(ctx context.Context, name string) error {
	return c.do(ctx, request{method: http.MethodDelete, path: "/v1/clusters/" + segment(name)}, nil)
}

// Cluster is the detailed state of a cluster or of a standalone service.
//
//openapi:name cluster_truth
type Cluster struct {
	Naming

	Error    string        `json:"error" see:"censored"` // why the storage is unusable until an operator decides
	Shown    string        `json:"shown" see:"censored"` // what an adoption must repeat: the site in use, the epoch and the claim of a storage that is ahead of the log
	Sites    []StorageSite `json:"sites" see:"all"`
	OldSites []OldSite     `json:"old_sites" see:"all"` // sites that failovers have left, and that do not follow the active one yet
	Volumes  uint64        `json:"volumes" see:"all"`   // volumes in the replicated state

	Move string `json:"move,omitempty" see:"all" schema:"move_phase"` // as in [Status]

	// SiteUnknown says that an [Adoption] must name the active site, because the storage does not tell it.
	SiteUnknown bool `json:"site_unknown,omitempty" see:"all"`

	// OutOfReach is how many volumes failovers have left at other sites.
	OutOfReach uint64 `json:"out_of_reach" see:"all"`

	Disks           uint64 `json:"disks,omitempty" see:"all"`              // those of Volumes that Nova keeps itself
	DisksOutOfReach uint64 `json:"disks_out_of_reach,omitempty" see:"all"` // likewise of OutOfReach
	// Pending has the volumes that are out of reach, and that a repeated forced failover can still promote.
	Pending []PendingVolumes `json:"pending,omitempty" see:"all"`

	// Blocked are the volumes that wait for an operator's consent since a failover.
	Blocked BlockedVolumes `json:"blocked,omitzero" see:"all"`
	// Rescuable is how many of those are unreplicated, have a restorable backup, and are not rescued yet.
	Rescuable int `json:"rescuable,omitempty" see:"all"`

	ChangedSnapshotCount int `json:"changed_snapshot_count,omitempty" see:"all"` // snapshots that replication has damaged; the cluster's verification lists them

	// Groups are the replication groups that work at another site.
	Groups []GroupSite `json:"groups" see:"all"`

	// HeldGroup is set if the cluster is held only because the failover of this group has failed. A failover of that
	// group alone ends the hold.
	HeldGroup GroupSite `json:"held_group,omitzero" see:"all"`

	// HeldTarget is the target of the failover that has left the cluster held, if that was forced.
	HeldTarget string `json:"held_target,omitempty" see:"all"`

	Name              string          `json:"name" see:"all"`
	Binary            string          `json:"binary" see:"all" enum:"cinder-volume"`
	Single            bool            `json:"single,omitempty" see:"all"` // a standalone service
	Epoch             uint64          `json:"epoch" see:"all"`
	ActiveBackendID   string          `json:"active_backend_id" see:"all"` // never empty
	ReplicationStatus string          `json:"replication_status" see:"all" schema:"replication_status"`
	Frozen            bool            `json:"frozen" see:"all"`
	Disabled          bool            `json:"disabled" see:"all"`
	DisabledReason    string          `json:"disabled_reason" see:"censored"`
	Targets           []string        `json:"targets" see:"all"`                               // the replication targets
	NotReady          []string        `json:"not_ready" see:"all"`                             // targets that were not ready when a member last looked
	Unreached         []string        `json:"unreached,omitempty" see:"all" schema:"required"` // sites that no live member has found, while the storage is ahead of the log
	Held              bool            `json:"held" see:"all"`                                  // a failed failover may have promoted another site, so gates are closed until another one succeeds
	Failover          string          `json:"failover" see:"all"`                              // ID of the unfinished failover
	Members           []ClusterMember `json:"members" see:"all"`
	Index             uint64          `json:"index" see:"all"`

	// Replication is what the answering node's member last measured. It is empty if that
	// node has no member in the cluster.
	Replication []Replication `json:"replication" see:"all"`

	// LastFailover is the ID of the latest failover, which may have ended.
	LastFailover string `json:"last_failover,omitempty" see:"all"`

	// Outlook has an entry for each site, the primary first. It comes only with outlook=true in the query.
	Outlook []Outlook `json:"outlook,omitempty" see:"all"`

	// Situation comes with Outlook, and is opaque. See [HeaderSituation].
	Situation string `json:"situation,omitempty" see:"all"`

	Run  *Run `json:"run,omitempty" see:"all"`  // the newest one, without its servers
	Nova bool `json:"nova,omitempty" see:"all"` // a member can make servers follow

	SiteHosts    bool   `json:"site_hosts,omitempty" see:"all"`    // with Nova: its sites have compute hosts of their own
	PreviousSite string `json:"previous_site,omitempty" see:"all"` // with Nova: the site that it has left last, if the history tells

	Promise *Promise `json:"promise,omitempty" see:"all"` // nil if it has neither a promise nor a drill
	Drill   *Run     `json:"drill,omitempty" see:"all"`   // the newest one, without its volumes

	Cleaning []Run `json:"cleaning,omitempty" see:"all"` // earlier drills that still cannot clean up

	MissingSteps []string `json:"missing_steps,omitempty" see:"censored"` // a clause for each program that some node cannot start

	Strays           *Strays            `json:"strays,omitempty" see:"all"`            // volumes that someone has switched at the storage; it names the first 1000
	GroupReplication []GroupReplication `json:"group_replication,omitempty" see:"all"` // how each site follows each of Groups
	SetupFaults      []SetupFault       `json:"setup_faults,omitempty" see:"all"`
	Journals         []Journals         `json:"journals,omitempty" see:"all"`

	StaleAttachments int `json:"stale_attachments,omitempty" see:"all"` // of servers, that lead to a former primary; counted only with Outlook and Nova
	StaleDisks       int `json:"stale_disks,omitempty" see:"all"`       // Nova's own disks whose server is at a former primary; counted likewise

	Coverage     *Coverage        `json:"coverage,omitempty" see:"all"`      // nil without a leader, while a large deployment counts anew after a change, and without Outlook
	LastFinished *FailoverSummary `json:"last_finished,omitempty" see:"all"` // the newest failover of the whole cluster that has ended; only with Outlook
}

// Replication is a member's last measurement of one replication target.
type Replication struct {
	BackendID string `json:"backend_id" see:"all"`
	Reachable bool   `json:"reachable" see:"all"`
	Healthy   bool   `json:"healthy" see:"all"`               // the target follows the site in use
	Lag       string `json:"lag" see:"all"`                   // age of the oldest write that the target may lack; empty if unknown
	Error     string `json:"error" see:"censored"`            // why the target is not healthy
	SeenBy    string `json:"seen_by" see:"all"`               // the member
	Age       string `json:"age" see:"all" schema:"duration"` // time since the measurement

	Untold bool `json:"health_unknown,omitempty" see:"all"` // the driver cannot tell whether the target follows

	// If a forced failover would return a disk to a recovery point, Lag counts from the oldest such point, and
	// ReplicaLag is the lag of the replicas themselves. Otherwise it is empty.
	ReplicaLag string `json:"replica_lag,omitempty" see:"all" schema:"duration"`

	// Replicas is zero unless the driver measures single volumes. Lag covers only the replicating ones.
	Replicas ReplicaCounts `json:"replicas,omitzero" see:"all"`

	// Past is the longest lag in each of the last minutes, up to an hour, the newest last. It
	// is empty for a minute in which the lag was unknown. Lists leave it out.
	Past []string `json:"past,omitempty" see:"all" schema:"duration"`
}

// Outside reports whether the member's node is not one of the peers, as after a recovery. It
// can return only with an emptied data directory.
func (m ClusterMember) Outside(peers []Peer) bool {
	return len(peers) > 0 && !slices.ContainsFunc(peers, func(p Peer) bool { return p.ID == m.Node })
}

// Stranded returns the groups that work at a site which the cluster's members do not reach.
func (c Cluster) Stranded() []GroupSite {
	return slices.DeleteFunc(slices.Clone(c.Groups), func(g GroupSite) bool {
		return !slices.ContainsFunc(c.Replication, func(r Replication) bool { return r.BackendID == g.Site && !r.Reachable })
	})
}

// Unrecorded reports whether the storage has volumes, and a log that is behind it is empty. A
// backup must then bring their records back before an operator adopts the storage.
func (c Cluster) Unrecorded() bool {
	return c.Shown != "" && c.Volumes == 0 && slices.ContainsFunc(c.Sites, func(s StorageSite) bool { return s.Volumes > 0 })
}

// Settled reports whether every member follows the committed site or is a standby, and no
// failover is in progress.
func (c Cluster) Settled() bool {
	for _, m := range c.Members {
		if m.State != StateCurrent && m.State != StateStandby {
			return false
		}
	}
	return c.Failover == "" && len(c.Members) > 0
}

// Down reports whether no member works, although nothing is under way that will change it. It
// is false if no leader has answered, because then the members are unknown.
func (c Cluster) Down() bool {
	for _, m := range c.Members {
		if m.Up == nil || m.State == StateCurrent || m.State == StateUnknown {
			return false
		}
	}
	return c.Failover == "" && !c.Held && c.Error == "" && len(c.Members) > 0
}

// primary is the id of every cluster's primary site.
const primary = "default"

// Way returns a site to which the cluster could fail over when a member last looked, or "".
// If the site in use is lost, no other one follows it any more, so one that a member reaches
// is the second choice.
func (c Cluster) Way() string {
	others := slices.DeleteFunc(append(slices.Clone(c.Targets), primary), func(site string) bool { return site == c.ActiveBackendID })
	for _, site := range others {
		if !slices.Contains(c.NotReady, site) {
			return site
		}
	}
	for _, r := range c.Replication {
		if r.Reachable && slices.Contains(others, r.BackendID) {
			return r.BackendID
		}
	}
	return ""
}

// ClusterMember compares the committed site with the one that a member has reported.
//
//openapi:name member
type ClusterMember struct {
	Host           string `json:"host" see:"all"`
	Node           string `json:"node" see:"all"`
	Up             *bool  `json:"up" see:"all"` // nil if no leader answered
	Disabled       bool   `json:"disabled" see:"all"`
	DisabledReason string `json:"disabled_reason" see:"censored"`
	Committed      Site   `json:"committed" see:"all"`
	Reported       Report `json:"reported" see:"all"`
	State          string `json:"state" see:"all" schema:"member_state"`
	Error          string `json:"error" see:"censored"`            // why the member cannot work; empty if it can
	Age            string `json:"age" see:"all" schema:"duration"` // time since the report
}

// States of a cluster member.
//
//openapi:enum member_state
const (
	StateCurrent = "current" // its driver knows the committed site
	StateBehind  = "behind"  // its driver does not know the committed site yet
	StateError   = "error"   // its driver fails to open or rejects the committed site
	StateDown    = "down"    // it has no lease
	StateUnknown = "unknown" // no leader can say whether it has a lease
	StateStandby = "standby" // up, and opens its driver only if the active member fails
	StateStuck   = "stuck"   // its driver's processes cannot be killed: power off its node, then remove it
)

// Site identifies the backend in use in one epoch of a cluster.
type Site struct {
	Epoch           uint64 `json:"epoch" see:"all"`
	ActiveBackendID string `json:"active_backend_id" see:"all"`
}

// Report is the site that a member last reported for its driver.
type Report struct {
	Epoch           uint64    `json:"epoch" see:"all"`
	ActiveBackendID string    `json:"active_backend_id" see:"all"`
	Error           string    `json:"error" see:"censored"`
	At              time.Time `json:"at,omitzero" see:"all" schema:"nullable"`
}

// Cluster returns the state of a cluster by name, or of a standalone service by host.
func (c *Client) Cluster(ctx context.Context, name string) (Cluster, error) {
	return ask[Cluster](ctx, c, request{method: http.MethodGet, path: "/v1/clusters/" + segment(name), query: url.Values{"outlook": {"true"}}})
}

// Consistency says how fresh an answer must be.
type Consistency string

// Consistency levels.
const (
	Linearizable Consistency = "linearizable" // up to date; needs a leader
	Stale        Consistency = "stale"        // the answering node's local state, which may be old
)

// ClusterList has all clusters and standalone services.
type ClusterList struct {
	Clusters []Cluster `json:"clusters" see:"all"`
}

// AllClusters returns the state of all clusters and standalone services.
func (c *Client) AllClusters(ctx context.Context, level Consistency) ([]Cluster, error) {
	query := url.Values{"consistency": {string(level)}, "outlook": {"true"}}
	list, err := ask[ClusterList](ctx, c, request{method: http.MethodGet, path: "/v1/clusters", query: query})
	return list.Clusters, err
}

// Ready returns nil if the answering node has caught up and its drivers know the
// committed sites. Otherwise the error says what is missing. Use a client with a single
// address.
func (c *Client) Ready(ctx context.Context) error {
	once := c.withPatience(-1)
	return once.do(ctx, request{method: http.MethodGet, path: "/readyz"}, nil)
}

// withPatience returns a client for the same nodes with a different [Options].Patience.
func (c *Client) withPatience(d time.Duration) *Client {
	opts := c.opts
	opts.Patience = d
	return &Client{addrs: c.addrs, opts: opts}
}
