package fsm

import (
	"cmp"
	"slices"
)

// DefaultZone is the availability zone of a backend that names none.
const DefaultZone = "nova"

// MaxCapabilities is how many capabilities a member may report. Each text has up to 255 characters.
const MaxCapabilities = 512

// Abilities says what a member offers. It is in the log so that all nodes place volumes alike.
type Abilities struct {
	Capabilities []KeyValue `cbor:"1,keyasint,omitempty" items:"512"` // by Cinder's names; a key may have several values
	Zones        []KeyValue `cbor:"2,keyasint,omitempty"`             // by backend id; other sites have that of the primary

	// The optional calls of its driver.
	Images          bool `cbor:"3,keyasint,omitempty"`
	Revert          bool `cbor:"4,keyasint,omitempty"`
	ManageSnapshots bool `cbor:"5,keyasint,omitempty"`
	GroupSnapshots  bool `cbor:"6,keyasint,omitempty"` // crash-consistent across the volumes
	Drill           bool `cbor:"7,keyasint,omitempty"`

	Ancestry bool `cbor:"8,keyasint,omitempty" json:",omitempty" since:"4"` // it can tell whether a replica equals or precedes its source
	Owners   bool `cbor:"9,keyasint,omitempty" json:",omitempty" since:"4"` // the storage keeps the owner of a volume

	// ComputeHosts has, by backend id, the zones and aggregates of Nova that are at a site. A key may have several values.
	ComputeHosts []KeyValue `cbor:"10,keyasint,omitempty" json:",omitempty" since:"4"`

	// Pools is empty if the backend is one pool without settings.
	Pools []Pool `cbor:"11,keyasint,omitempty" json:",omitempty" since:"4" items:"256"`

	Blocks bool          `cbor:"12,keyasint,omitempty" json:",omitempty" since:"4"` // its driver reads and writes the bytes of volumes
	Stores []BackupStore `cbor:"13,keyasint,omitempty" json:",omitempty" since:"4"`

	NameID     bool       `cbor:"14,keyasint,omitempty" json:",omitempty" since:"4"` // its driver finds a volume that has migrated
	ImageCache ImageCache `cbor:"15,keyasint,omitzero" json:",omitzero" since:"4"`

	// Testify means that its driver reports unreachable sites and replication heartbeats.
	Testify bool `cbor:"16,keyasint,omitempty" json:",omitempty" since:"4"`

	ReportsReplicas bool `cbor:"17,keyasint,omitempty" json:",omitempty" since:"5"` // its driver says whether a new volume has a replica

	Verify bool `cbor:"18,keyasint,omitempty" json:",omitempty" since:"6"` // its driver compares replicas in the background
	Disks  bool `cbor:"19,keyasint,omitempty" json:",omitempty" since:"6"` // its driver replicates the disks that Nova keeps itself

	AtRisk bool `cbor:"30,keyasint,omitempty" json:",omitempty" since:"7"` // replication can damage the changed data of some volumes

	FirstCopyAtRisk bool `cbor:"31,keyasint,omitempty" json:",omitempty" since:"7"` // replication can damage the first copy of a volume with snapshots

	Points   bool   `cbor:"40,keyasint,omitempty" json:",omitempty" since:"7"`              // its driver has recovery points
	NoPoints string `cbor:"41,keyasint,omitempty" json:",omitempty" since:"7" chars:"1024"` // why it cannot take any at present

	// Transfers means that its driver must be told a volume's new owner, see [StorageTransfer].
	Transfers bool `cbor:"35,keyasint,omitempty" json:",omitempty" since:"7"`
}

// ImageCache bounds the volumes in which a cluster keeps images at each site. A new volume is then a
// copy of one. The node that takes the request still asks Glance whether the user may read the image.
type ImageCache struct {
	Images int   `cbor:"1,keyasint,omitempty"` // 0: the cluster keeps none
	GiB    int64 `cbor:"2,keyasint,omitempty"` // 0: any number

	SkipsRaw bool `cbor:"3,keyasint,omitempty"` // its driver clones raw images by itself
}

// BackupStore is a place for backups of volumes that a member is configured with.
type BackupStore struct {
	Name    string   `cbor:"1,keyasint"`
	Service string   `cbor:"2,keyasint"`           // the class of Cinder's driver whose format it has
	Site    string   `cbor:"3,keyasint,omitempty"` // where the store is located; need not be a site of a cluster
	For     []string `cbor:"4,keyasint,omitempty"` // the sites whose volumes it takes

	// Location is its path or URL, which only operators may see.
	Location string `cbor:"5,keyasint,omitempty" json:",omitempty" since:"5"`

	// Zone is the availability zone by which a request can choose the store. No cluster need be in it.
	Zone string `cbor:"9,keyasint,omitempty" json:",omitempty" since:"5"`

	// ServiceAccount takes the scheduled backups if each project has an account, in which its members can delete.
	ServiceAccount string `cbor:"10,keyasint,omitempty" json:",omitempty" since:"7"`
}

func (st BackupStore) equal(other BackupStore) bool {
	return st.Name == other.Name && st.Service == other.Service && st.Site == other.Site && slices.Equal(st.For, other.For) &&
		st.Zone == other.Zone && st.Location == other.Location && st.ServiceAccount == other.ServiceAccount
}

// Equal reports whether two reports say the same. Either may be nil.
func (a *Abilities) Equal(b *Abilities) bool {
	if a == nil || b == nil {
		return a == b
	}

	return slices.Equal(a.Capabilities, b.Capabilities) &&
		slices.Equal(a.Zones, b.Zones) &&
		a.Images == b.Images &&
		a.Revert == b.Revert &&
		a.ManageSnapshots == b.ManageSnapshots &&
		a.GroupSnapshots == b.GroupSnapshots &&
		a.Drill == b.Drill &&
		a.Ancestry == b.Ancestry &&
		a.Owners == b.Owners &&
		slices.Equal(a.ComputeHosts, b.ComputeHosts) &&
		slices.EqualFunc(a.Pools, b.Pools, Pool.equal) &&
		a.Blocks == b.Blocks &&
		slices.EqualFunc(a.Stores, b.Stores, BackupStore.equal) &&
		a.NameID == b.NameID &&
		a.Testify == b.Testify &&
		a.ReportsReplicas == b.ReportsReplicas &&
		a.ImageCache == b.ImageCache &&
		a.Verify == b.Verify &&
		a.Disks == b.Disks &&
		a.AtRisk == b.AtRisk &&
		a.FirstCopyAtRisk == b.FirstCopyAtRisk &&
		a.Points == b.Points &&
		a.NoPoints == b.NoPoints &&
		a.Transfers == b.Transfers
}

// ReportAbilities replaces what a member offers. Repeating the command is harmless.
type ReportAbilities struct {
	Host      string    `cbor:"1,keyasint"`
	Abilities Abilities `cbor:"2,keyasint"`
}

func (c ReportAbilities) service() string { return c.Host }

func (c ReportAbilities) apply(s *State, m Meta) error {
	svc, ok := s.Service(c.Host)
	if !ok {
		return serviceNotFound(c.Host)
	}
	if !svc.Abilities.Equal(&c.Abilities) {
		before, hadReport := s.Abilities(svc.ClusterName())
		svc.Abilities = &c.Abilities
		svc.AbilitiesIndex = m.Index
		s.putService(&svc, m)
		if hadReport {
			s.abilitiesChanged(svc.ClusterName(), &before, m)
		}
	}

	if c.Abilities.Verify {
		s.beginVerification(svc.ClusterName(), m)
	}
	if c.Abilities.AtRisk {
		s.editClusterVerification(svc.ClusterName(), func(v *ClusterVerification) { v.AtRisk = true })
	}
	if c.Abilities.FirstCopyAtRisk {
		s.editClusterVerification(svc.ClusterName(), func(v *ClusterVerification) { v.FirstCopyAtRisk = true })
	}
	return nil
}

// Abilities returns what a cluster offers, if a member has reported it. The newest report gives the
// capabilities, pools, stores and zones, so a lost member cannot keep old ones. An optional call must be in every
// report, because any member may have to make that call.
func (s *State) Abilities(cluster string) (all Abilities, reported bool) {
	var newest uint64
	for svc := range s.Members(cluster) {
		a := svc.Abilities
		if a == nil {
			continue
		}
		if !reported {
			all = *a
			reported = true
		}

		if svc.AbilitiesIndex > newest {
			newest = svc.AbilitiesIndex
			all.Capabilities = a.Capabilities
			all.Zones = a.Zones
			all.ComputeHosts = a.ComputeHosts
			all.Pools = a.Pools
			all.Stores = a.Stores
			all.ImageCache = a.ImageCache
		}
		all.mergeOptionalCalls(a)
	}
	return all, reported
}

// mergeOptionalCalls combines the optional driver calls of a with those of another member.
func (a *Abilities) mergeOptionalCalls(other *Abilities) {
	// The cluster offers these only if every member does.
	a.Testify = a.Testify && other.Testify
	a.Disks = a.Disks && other.Disks
	a.Points = a.Points && other.Points
	a.NoPoints = cmp.Or(a.NoPoints, other.NoPoints)
	a.ReportsReplicas = a.ReportsReplicas && other.ReportsReplicas
	a.Images = a.Images && other.Images
	a.Revert = a.Revert && other.Revert
	a.NameID = a.NameID && other.NameID
	a.ManageSnapshots = a.ManageSnapshots && other.ManageSnapshots
	a.GroupSnapshots = a.GroupSnapshots && other.GroupSnapshots
	a.Ancestry = a.Ancestry && other.Ancestry
	a.Owners = a.Owners && other.Owners
	a.Blocks = a.Blocks && other.Blocks

	// One member is enough for these, because such work goes only to members that support it.
	a.Drill = a.Drill || other.Drill
	a.Verify = a.Verify || other.Verify

	// This is a requirement: if one driver must be told about transfers, the cluster must make the call.
	a.Transfers = a.Transfers || other.Transfers
}

// Zone returns the availability zone of a cluster's site, or of its active site if site is empty.
func (s *State) Zone(cluster, site string) string {
	if cl, ok := s.clusters.Get(cluster); ok && site == "" {
		site = cl.ActiveBackendID
	}
	offered, _ := s.Abilities(cluster)
	for _, wanted := range [...]string{site, DefaultBackendID} {
		for _, zone := range offered.Zones {
			if zone.Key == wanted && zone.Value != "" {
				return zone.Value
			}
		}
	}
	return DefaultZone
}

// ComputeHosts returns the zones and aggregates of Nova that a cluster's configuration puts at a site.
func (s *State) ComputeHosts(cluster, site string) (names []string) {
	offered, _ := s.Abilities(cluster)
	for _, at := range offered.ComputeHosts {
		if at.Key == site {
			names = append(names, at.Value)
		}
	}
	return names
}

// SitesHaveHosts reports whether a cluster's configuration gives its sites different compute hosts.
func (s *State) SitesHaveHosts(cluster string) bool {
	primary := s.ComputeHosts(cluster, DefaultBackendID)
	return slices.ContainsFunc(s.Targets(cluster), func(site string) bool {
		if len(primary) == 0 {
			return s.Zone(cluster, site) != s.Zone(cluster, DefaultBackendID)
		}
		return !slices.Equal(s.ComputeHosts(cluster, site), primary)
	})
}
