package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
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

	Abilities      *Abilities `cbor:"15,keyasint,omitempty" json:",omitempty" since:"3"` // nil until it has reported them
	AbilitiesIndex uint64     `cbor:"16,keyasint,omitempty" json:",omitempty" since:"3"` // log index of that report

	Offer Offer `cbor:"17,keyasint,omitzero" json:",omitzero" since:"3"` // see [AnnounceSteps]

	Space *Space `cbor:"18,keyasint,omitempty" json:",omitempty" since:"4"` // nil until it has measured

	Role Role `cbor:"19,keyasint,omitempty" json:",omitempty" since:"5"`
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

func clusterNameOf(cluster, host string) string {
	if cluster == "" {
		return host
	}
	return cluster
}

type serviceTable struct {
	services tree.Map[string, *Service] // by host
	members  tree.Map[string, string]   // cluster/host -> host
}

func (t *serviceTable) copyFrom(s *State) {
	t.services = tree.Copy(s.services)
	t.members = tree.Copy(s.members)
}

func (t *serviceTable) sections(s *State) []section {
	return []section{sectionOf(2, t.services, s.restoreService)}
}

// Service returns the service of a host.
func (s *State) Service(host string) (Service, bool) { return deref(s.services.Get(host)) }

// Services yields all services by host.
func (s *State) Services() iter.Seq[Service] { return tree.Values(s.services) }

// Members yields the services of a cluster by host. The host of a service outside
// clusters names a cluster with that one member.
func (s *State) Members(cluster string) iter.Seq[Service] {
	return func(yield func(Service) bool) {
		tree.EachChild(s.members, cluster, func(_, host string) bool {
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

	// AwaitImport makes the deployment begin with [MoveImporting]. It counts only in the log's first
	// registration.
	AwaitImport bool `cbor:"6,keyasint,omitempty" json:",omitempty" since:"3"`
}

func (c RegisterService) node() string { return c.Node }

func (c RegisterService) apply(s *State, m Meta) error {
	if err := c.check(s); err != nil {
		return err
	}

	svc := &Service{Host: intern(c.Host), Cluster: intern(c.Cluster), CreatedAt: m.At}
	if s.origin == 0 {
		s.firstRegistration(c, m)
		s.origin = c.Origin
	}

	// The first member creates the cluster.
	cl, ok := s.clusters.Get(svc.ClusterName())
	if !ok {
		cl = &Cluster{
			Name: svc.ClusterName(), Single: c.Cluster == "", Epoch: firstEpoch, Claim: uint64(s.origin), SiteEpoch: firstEpoch,
			ActiveBackendID: DefaultBackendID, ReplicationStatus: ReplicationEnabled, CreatedAt: m.At,
		}
		s.putCluster(cl, m)
	}

	// A known service keeps its record. A new one takes its availability and its role from the cluster.
	if old, ok := s.services.Get(c.Host); ok {
		svc = new(*old)
	} else {
		svc.Disabled, svc.DisabledReason = cl.disablesMembers()
		svc.Registered = m.Index
		if s.HasMemberInRole(cl.Name, RoleActive) {
			svc.Role = RoleStandby
		}
	}

	svc.Node = intern(c.Node)
	svc.Targets = slices.Compact(slices.Sorted(slices.Values(c.Targets))) //mutant:registration-rewrites-the-cluster
	isFirstTarget := len(svc.Targets) > 0 && !s.hasAnyTarget()
	s.putService(svc, m)
	if isFirstTarget {
		s.firstTarget(m)
	}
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
	s.members.Set(tree.ChildKey(v.ClusterName(), v.Host), v.Host)
}

// setMembers calls change with a copy of every member of a cluster, and stores the copies
// whose availability or role changed.
func (s *State) setMembers(cluster string, m Meta, change func(*Service)) {
	var hosts []string
	for v := range s.Members(cluster) {
		hosts = append(hosts, v.Host)
	}
	for _, host := range hosts {
		old, _ := s.services.Get(host)
		svc := new(*old)
		change(svc)
		if svc.Disabled != old.Disabled || svc.DisabledReason != old.DisabledReason || svc.Role != old.Role {
			s.putService(svc, m)
		}
	}
}

func serviceNotFound(host string) error {
	return refuseField(ErrNotFound, ServiceNotFound, "host", host)
}

// calledIn returns the cluster of a service whose driver was called in an epoch, unless that has ended.
func (s *State) calledIn(host string, epoch uint64) (string, error) {
	name, ok := s.clusterOfService(host)
	if !ok {
		return "", serviceNotFound(host)
	}
	if cl, ok := s.clusters.Get(name); !ok || cl.Epoch != epoch { //mutant:export-of-an-old-epoch,save-of-an-old-epoch
		return "", refuse(ErrStale, EpochNotCommitted, epoch)
	}
	return name, nil
}

// ofService is a command from the node of the service that it names.
type ofService interface {
	Command
	service() string
}

func (s *State) clusterOfService(host string) (string, bool) {
	if svc, ok := s.services.Get(host); ok {
		return svc.ClusterName(), true
	}
	return "", false
}

// allReport reports whether a condition holds for the report of every member, and there is a report. Members
// whose driver has not been told a site yet do not count.
func (s *State) allReport(cluster string, holds func(*Report) bool) bool {
	reported := false
	for svc := range s.Members(cluster) {
		if svc.Reported.Epoch > 0 && !holds(&svc.Reported) {
			return false
		}
		reported = reported || svc.Reported.Epoch > 0
	}
	return reported
}
