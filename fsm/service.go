package fsm

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"
)

// Binary is the binary name that every service has in Cinder's API.
const Binary = "cinder-volume"

// Service is one volume service: a storage driver on a node.
type Service struct {
	Host           string         `cbor:"1,keyasint"` // node@backend
	Node           string         `cbor:"2,keyasint"`
	Cluster        string         `cbor:"3,keyasint,omitempty"` // name@backend; empty outside clusters
	Targets        []string       `cbor:"4,keyasint,omitempty"` // the replication targets in its configuration
	Disabled       bool           `cbor:"5,keyasint,omitempty"`
	DisabledReason string         `cbor:"6,keyasint,omitempty"`
	Reported       Report         `cbor:"7,keyasint,omitempty"` // the site that its driver was last told
	CreatedAt      Time           `cbor:"8,keyasint,omitempty"`
	UpdatedAt      Time           `cbor:"9,keyasint,omitempty"`
	Index          uint64         `cbor:"10,keyasint,omitempty"` // of its last change
	Sites          []SiteIdentity `cbor:"12,keyasint,omitempty"` // the storage that the service found at each site, by backend id
	Stuck          bool           `cbor:"11,keyasint,omitempty"` // its driver has processes that cannot be killed, see ReportStuck
	Error          string         `cbor:"13,keyasint,omitempty"` // why its driver does not work, see ReportServiceError
	Registered     uint64         `cbor:"14,keyasint,omitempty"` // log index of the registration that created it; 0 if df4a9ef did
}

// Report records which site a member's driver was last told, and its error.
type Report struct {
	Epoch           uint64 `cbor:"1,keyasint,omitempty"`
	ActiveBackendID string `cbor:"2,keyasint,omitempty"`
	Error           string `cbor:"3,keyasint,omitempty"` // why its driver refuses Epoch
	At              Time   `cbor:"4,keyasint,omitempty"`
	Serving         bool   `cbor:"5,keyasint,omitempty"` // the driver was told the site despite Error, and serves what it can
	Connects        bool   `cbor:"6,keyasint,omitempty"` // servers need the driver to connect them to its volumes
	ForcedOnly      bool   `cbor:"7,keyasint,omitempty"` // the driver cannot close the active site, which a planned failover needs
	Vendor          string `cbor:"8,keyasint,omitempty"` // of the storage, as the driver says
	Protocol        string `cbor:"9,keyasint,omitempty"` // by which servers reach volumes, such as "ceph"

	WholeOnly bool `cbor:"10,keyasint,omitempty" since:"2"` // the driver cannot fail over a replication group alone

	KeepsGroups bool `cbor:"11,keyasint,omitempty" json:",omitempty" since:"3"` // the storage has a record of each group
}

// ClusterName returns the name of the cluster whose state the service follows. Outside
// clusters that is its own host.
func (v *Service) ClusterName() string { return clusterNameOf(v.Cluster, v.Host) }

// Group returns the same name as [Service.ClusterName].
//
// Deprecated: Use [Service.ClusterName]. A [Group] is a group of volumes.
func (v *Service) Group() string { return v.ClusterName() }

func clusterNameOf(cluster, host string) string {
	if cluster == "" {
		return host
	}
	return cluster
}

// Service returns the service of a host.
func (s *State) Service(host string) (Service, bool) { return deref(s.services.Get(host)) }

// Services yields all services by host.
func (s *State) Services() iter.Seq[Service] { return values(&s.services) }

// Members yields the services of a cluster by host. The host of a service outside
// clusters names a cluster with that one member.
func (s *State) Members(cluster string) iter.Seq[Service] {
	return func(yield func(Service) bool) {
		eachChild(&s.members, cluster, func(_, host string) bool {
			v, ok := s.services.Get(host)
			return !ok || yield(*v)
		})
	}
}

// RegisterService records that a node hosts a service. It adds that member and leaves the
// cluster as it is (G11), but the first member creates the cluster. A new member is
// disabled if a failover or a freeze has disabled the others. Repeating the command is
// harmless. The host begins with the name of the node, so a node cannot take the service
// of another one. To move a service, delete it and register it on the other node.
//
// Origin is a random number that the node has drawn. The log keeps the origin of its
// first registration for good, and uses it as the claim of every cluster's first epoch. A
// storage that another log has used therefore shows a token that this log never issued.
type RegisterService struct {
	Host    string   `cbor:"1,keyasint"`
	Node    string   `cbor:"2,keyasint"`
	Cluster string   `cbor:"3,keyasint,omitempty"`
	Targets []string `cbor:"4,keyasint,omitempty"`
	Origin  uint32   `cbor:"5,keyasint,omitempty"`
}

func (c RegisterService) node() string { return c.Node }

func (c RegisterService) apply(s *State, m Meta) error {
	if err := c.check(s); err != nil {
		return err
	}
	svc := &Service{Host: intern(c.Host), Cluster: intern(c.Cluster), CreatedAt: m.At}
	if s.origin == 0 {
		s.origin = c.Origin
	}
	cl, ok := s.clusters.Get(svc.ClusterName())
	if !ok {
		cl = &Cluster{
			Name: svc.ClusterName(), Single: c.Cluster == "", Epoch: firstEpoch, Claim: uint64(s.origin), SiteEpoch: firstEpoch,
			ActiveBackendID: DefaultBackendID, ReplicationStatus: ReplicationEnabled, CreatedAt: m.At,
		}
		s.putCluster(cl, m)
	}
	if old, ok := s.services.Get(c.Host); ok {
		svc = new(*old)
	} else {
		svc.Disabled, svc.DisabledReason = cl.disablesMembers()
		svc.Registered = m.Index
	}
	svc.Node = intern(c.Node)
	svc.Targets = slices.Compact(slices.Sorted(slices.Values(c.Targets))) //mutant:registration-rewrites-the-cluster
	s.putService(svc, m)
	return nil
}

func (c RegisterService) check(s *State) error {
	for _, f := range [...][2]string{{"host", c.Host}, {"node", c.Node}} {
		if err := checkName(f[0], f[1]); err != nil {
			return err
		}
	}
	if node, backend, ok := strings.Cut(c.Host, "@"); !ok || node != c.Node || backend == "" { //mutant:service-of-another-node
		return refuseField(ErrInvalid, HostInvalid, "host", c.Host, c.Node)
	}
	if c.Cluster != "" {
		if err := checkName("cluster", c.Cluster); err != nil {
			return err
		}
	}
	if slices.Contains(c.Targets, DefaultBackendID) {
		return refuseField(ErrInvalid, TargetIsPrimary, "targets", DefaultBackendID)
	}
	if misplaced := s.Misplaced(c.Host, c.Cluster); misplaced != nil {
		return misplaced
	}
	name := clusterNameOf(c.Cluster, c.Host)
	if cl, ok := s.clusters.Get(name); ok && cl.Single != (c.Cluster == "") {
		return refuseField(ErrConflict, ClusterNameTaken, "cluster", name)
	}
	return nil
}

// Misplaced returns why a service may not serve if its configured cluster is not its
// registered one. Its driver would work on the registered cluster's volumes at the
// configured cluster's storage. The result is nil for a service that is registered as
// configured, or not registered.
func (s *State) Misplaced(host, configured string) *Refusal {
	svc, ok := s.services.Get(host)
	if !ok || svc.Cluster == configured {
		return nil
	}
	needed := s.removable(svc)
	reason := ServiceMisplaced
	if needed != nil {
		reason = ServiceMisplacedAndNeeded
	}
	return refuseField(ErrConflict, reason, "cluster", configured, host, svc.Cluster, svc.Node).because(needed)
}

// hasOther reports whether a cluster has a member besides host.
func (s *State) hasOther(cluster, host string) bool {
	for svc := range s.Members(cluster) {
		if svc.Host != host {
			return true
		}
	}
	return false
}

// SetServiceDisabled enables or disables one service at an operator's request. A service
// outside clusters is its own cluster, which changes with it.
type SetServiceDisabled struct {
	Host     string `cbor:"1,keyasint"`
	Disabled bool   `cbor:"2,keyasint,omitempty"`
	Reason   string `cbor:"3,keyasint,omitempty"`
}

func (c SetServiceDisabled) apply(s *State, m Meta) error {
	old, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	svc := new(*old)
	svc.Disabled = c.Disabled
	switch {
	case c.Disabled:
		svc.DisabledReason = c.Reason
	case ownReason(svc.DisabledReason): // an operator's reason stays visible, as in Cinder
		svc.DisabledReason = ""
	}
	s.putService(svc, m)
	if cl, ok := s.clusters.Get(svc.ClusterName()); ok && cl.Single {
		next := new(*cl)
		next.Disabled, next.DisabledReason = svc.Disabled, svc.DisabledReason
		s.putCluster(next, m)
	}
	return nil
}

func (s *State) putService(v *Service, m Meta) {
	v.UpdatedAt, v.Index = max(v.UpdatedAt, m.At), m.Index
	s.restoreService(v)
}

func (s *State) restoreService(v *Service) {
	s.services.Set(v.Host, v)
	s.members.Set(childKey(v.ClusterName(), v.Host), v.Host)
}

// setMembers calls change with a copy of every member of a cluster, and stores the copies
// whose availability changed.
func (s *State) setMembers(cluster string, m Meta, change func(*Service)) {
	var hosts []string
	for v := range s.Members(cluster) {
		hosts = append(hosts, v.Host)
	}
	for _, host := range hosts {
		old, _ := s.services.Get(host)
		svc := new(*old)
		change(svc)
		if svc.Disabled != old.Disabled || svc.DisabledReason != old.DisabledReason {
			s.putService(svc, m)
		}
	}
}

func serviceNotFound(host string) error {
	return refuseField(ErrNotFound, ServiceNotFound, "host", host)
}

// MaxServiceError is the maximum length of a service's error, in bytes.
const MaxServiceError = 1024

// ReportServiceError reports that a service has no driver that works on the storage, and
// why. An empty Error reports that a driver works again. Meanwhile the service executes
// no failover and gets no new volumes. Repeating the command is harmless.
//
// A driver that is open but cannot work with the active site reports that by
// [MemberSwitched] instead. It may be the driver that promotes another site.
type ReportServiceError struct {
	Host  string `cbor:"1,keyasint"`
	Error string `cbor:"2,keyasint,omitempty"`
}

func (c ReportServiceError) service() string { return c.Host }

func (c ReportServiceError) apply(s *State, m Meta) error {
	old, ok := s.services.Get(c.Host)
	switch {
	case !ok:
		return serviceNotFound(c.Host)
	case len(c.Error) > MaxServiceError || !utf8.ValidString(c.Error):
		return refuseField(ErrInvalid, ServiceErrorInvalid, "error", len(c.Error), MaxServiceError)
	case old.Error == c.Error:
		return nil
	}
	svc := new(*old)
	svc.Error = c.Error
	s.putService(svc, m)
	return nil
}

// Broken returns why the service has no working driver: it cannot be opened, or the
// remains of an old one cannot be killed. The result is nil for a service that may
// execute a failover.
func (v *Service) Broken() *Refusal { return cmp.Or(v.StuckReason(), driverError(v.Error)) }

// CannotWork returns why the service cannot work with its cluster's active site: it is
// broken, or its driver refuses that site. The result is nil for a service that may get
// new volumes once it is up.
func (v *Service) CannotWork(cl *Cluster) *Refusal {
	if v.Reported.Epoch == cl.Epoch {
		return cmp.Or(v.Broken(), driverError(v.Reported.Error)) //mutant:volumes-for-a-member-without-a-driver
	}
	return v.Broken()
}

// givesUp reports whether another member should do what the service owes. The service
// cannot work, and no driver call of it is running or can begin. A service that serves in
// spite of its error keeps its work, and so does a stuck one.
func (v *Service) givesUp(cl *Cluster) bool {
	return !v.Stuck && v.CannotWork(cl) != nil && (v.Error != "" || !v.Reported.Serving) //mutant:moved-while-served
}

// ReportStuck reports that a member cannot kill its driver's processes, or that they have
// ended after all. Stuck processes may work on the storage even after the lease has
// expired. Repeating the command is harmless.
//
// The state never treats such a member as gone or drained. No attempt of a failover
// begins, and the member keeps what it owes. Once its node is certainly powered off,
// deleting the service resolves this.
type ReportStuck struct {
	Host  string `cbor:"1,keyasint"`
	Stuck bool   `cbor:"2,keyasint,omitempty"`
}

func (c ReportStuck) service() string { return c.Host }

func (c ReportStuck) apply(s *State, m Meta) error {
	old, ok := s.services.Get(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	if old.Stuck == c.Stuck {
		return nil
	}
	svc := new(*old)
	svc.Stuck = c.Stuck
	s.putService(svc, m)
	return nil
}

// stuck returns the first member of a cluster whose driver processes cannot be killed.
func (s *State) stuck(cluster string) (Service, bool) {
	for svc := range s.Members(cluster) {
		if svc.Stuck {
			return svc, true
		}
	}
	return Service{}, false
}

// refuseStuck rejects a command that would let another member work on the storage.
func (s *State) refuseStuck(cluster string) error {
	svc, ok := s.stuck(cluster)
	if !ok {
		return nil
	}
	return svc.StuckReason()
}

// StuckReason says that the driver's processes cannot be killed. It returns nil for other
// members.
func (v *Service) StuckReason() *Refusal {
	if !v.Stuck {
		return nil
	}
	return refuseField(ErrConflict, ServiceStuck, "host", v.Host, v.Node)
}

// planStuck decides on a failover while a member is stuck. Decided is false if that does
// not matter now. The processes may still end, so planStuck waits as long as a member may
// take to drain. Then it gives up the failover (G5).
func (s *State) planStuck(f *Failover, o Observation) (cmd Command, decided bool) {
	svc, ok := s.stuck(f.Cluster)
	atWork := f.Phase == Promoting && f.ClaimIndex != 0 && !f.Ended && !o.LeaseExpired[f.Executor]
	if !ok || atWork || f.Phase == Switching {
		return nil, false
	}
	if o.lasted(f) < o.Limits.Drain {
		return nil, true
	}
	return GiveUp{Failover: f.ID, Attempt: f.Attempt, ClaimIndex: f.ClaimIndex, Term: o.Term, Error: svc.StuckReason()}, true
}
