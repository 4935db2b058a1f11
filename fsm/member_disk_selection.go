package fsm

import (
	"cmp"
	"slices"
	"strings"
)

// The rate at which a cluster flattens disks, in bytes per second.
const (
	DefaultFlattenRate = 64 << 20

	minFlattenRate = 1 << 20
	maxFlattenRate = 1 << 40
)

// DiskSelection says for which instances a cluster replicates the disks that Nova keeps itself. An
// instance is selected if it meets any of the three conditions. It never changes in place.
type DiskSelection struct {
	All      bool     `cbor:"1,keyasint,omitempty"`
	Projects []string `cbor:"2,keyasint,omitempty" items:"1000"` // ids
	Property string   `cbor:"3,keyasint,omitempty" chars:"511"`  // KEY=VALUE, in the instance's metadata

	Rate int64 `cbor:"4,keyasint,omitempty"` // see [DiskSelection.FlattenRate]
}

// SelectsAny reports whether any instance could be selected. The selection may be nil.
func (d *DiskSelection) SelectsAny() bool {
	return d != nil && (d.All || len(d.Projects) > 0 || d.Property != "")
}

// Selects reports whether an instance with a project and metadata is selected. The selection may be nil.
func (d *DiskSelection) Selects(project string, metadata map[string]string) bool {
	if d == nil {
		return false
	}
	key, wanted, _ := strings.Cut(d.Property, "=")
	value, hasKey := metadata[key]
	hasProperty := d.Property != "" && hasKey && strings.EqualFold(strings.TrimSpace(value), wanted)
	return d.All || slices.Contains(d.Projects, project) || hasProperty
}

// FlattenRate returns how many bytes the cluster may flatten in a second, on average. The selection may be nil.
func (d *DiskSelection) FlattenRate() int64 {
	if d == nil {
		return DefaultFlattenRate
	}
	return cmp.Or(d.Rate, DefaultFlattenRate)
}

// SelectDisks replaces the [DiskSelection] of a cluster. A member then starts the replication of the
// selected instances' disks, and stops that of all others.
type SelectDisks struct {
	Cluster   string        `cbor:"1,keyasint,omitempty"`
	Selection DiskSelection `cbor:"2,keyasint,omitzero"`
}

func (c SelectDisks) apply(s *State, m Meta) error {
	if err := c.Check(s); err != nil {
		return err
	}
	cl, _ := s.Cluster(c.Cluster)
	cl.Disks = &c.Selection
	s.putCluster(&cl, m)
	return nil
}

// Check returns why the state would refuse the command, for a dry run.
func (c SelectDisks) Check(s *State) error {
	if _, ok := s.clusters.Get(c.Cluster); !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	if err := c.Selection.check(); err != nil {
		return err
	}
	abilities, _ := s.Abilities(c.Cluster)
	switch {
	case !c.Selection.SelectsAny():
		return nil
	case !abilities.Disks:
		return refuseField(ErrConflict, CannotReplicateDisks, "cluster", c.Cluster)
	case !s.SitesHaveHosts(c.Cluster):
		return refuseField(ErrConflict, DisksNeedSiteHosts, "cluster", c.Cluster)
	}
	return nil
}

func (d *DiskSelection) check() error {
	if key, value, _ := strings.Cut(d.Property, "="); d.Property != "" && (key == "" || value == "") {
		return refuseField(ErrInvalid, RuleInvalid, "property", d.Property).allowing("KEY=VALUE")
	}
	if slices.Contains(d.Projects, "") {
		return refuseField(ErrInvalid, RuleInvalid, "projects", "").allowing("project IDs")
	}
	if d.Rate != 0 && (d.Rate < minFlattenRate || d.Rate > maxFlattenRate) {
		return refuseField(ErrInvalid, RuleInvalid, "rate", d.Rate).allowing("1 MiB/s to 1 TiB/s")
	}
	return nil
}
