package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Quota holds the limits that were set for one project.
type Quota struct {
	ProjectID string  `cbor:"1,keyasint"`
	Limits    []Limit `cbor:"2,keyasint,omitempty" items:"1000"` // by resource
	UpdatedAt Time    `cbor:"3,keyasint,omitempty"`
}

// Limit is how much of a resource a project may have. A negative limit means unlimited.
type Limit struct {
	Resource string `cbor:"1,keyasint"`
	Max      int64  `cbor:"2,keyasint"`
}

// Limit returns the limit that was set for a resource.
func (q *Quota) Limit(resource string) (most int64, set bool) {
	for _, l := range q.Limits {
		if l.Resource == resource {
			return l.Max, true
		}
	}
	return 0, false
}

// The resources that quotas limit, with Cinder's names.
const (
	ResourceVolumes   = "volumes"
	ResourceSnapshots = "snapshots"
	ResourceGigabytes = "gigabytes"
	ResourcePerVolume = "per_volume_gigabytes"
	ResourceGroups    = "groups"

	ResourceBackups         = "backups"
	ResourceBackupGigabytes = "backup_gigabytes"
)

type quotaTable struct {
	quotas tree.Map[string, *Quota] // by project
	usage  tree.Map[string, Usage]  // by project
}

func (t *quotaTable) copyFrom(s *State) {
	t.quotas = tree.Copy(s.quotas)
	t.usage = tree.Copy(s.usage)
}

func (t *quotaTable) sections(*State) []section {
	return []section{sectionOf(14, t.quotas, func(v *Quota) { t.quotas.Set(v.ProjectID, v) })}
}

// Quotas yields the limits of every project that has its own, sorted by project.
func (s *State) Quotas() iter.Seq[Quota] { return tree.Values(s.quotas) }

// Quota returns the quota of a project.
func (s *State) Quota(project string) (Quota, bool) { return deref(s.quotas.Get(project)) }

// SetQuota sets limits of one project, or of all projects with [DefaultQuota]. Limits
// that it does not name stay unchanged. Without any limits, it removes the quota.
type SetQuota struct {
	ProjectID string  `cbor:"1,keyasint"`
	Limits    []Limit `cbor:"2,keyasint,omitempty" items:"1000"`
}

// maxLimits bounds the limits of one project.
const maxLimits = 1000

func (c SetQuota) apply(s *State, m Meta) error {
	if c.ProjectID != DefaultQuota {
		if err := checkName("project_id", c.ProjectID); err != nil {
			return err
		}
	}

	if len(c.Limits) == 0 {
		s.quotas.Delete(c.ProjectID)
		return nil
	}

	q := &Quota{ProjectID: c.ProjectID, UpdatedAt: m.At}
	if old, ok := s.quotas.Get(c.ProjectID); ok {
		q.Limits = append(q.Limits, old.Limits...)
	}
	for _, l := range c.Limits {
		q.set(l)
	}
	if len(q.Limits) > maxLimits {
		return refuseField(ErrTooLarge, TooManyItems, "quota_set", len(q.Limits), maxLimits)
	}

	s.quotas.Set(q.ProjectID, q)
	return nil
}

func (q *Quota) set(l Limit) {
	for i, old := range q.Limits {
		switch strings.Compare(old.Resource, l.Resource) {
		case 0:
			q.Limits[i] = l
			return
		case 1:
			q.Limits = append(q.Limits[:i], append([]Limit{l}, q.Limits[i:]...)...)
			return
		}
	}
	q.Limits = append(q.Limits, l)
}

// renameLimits moves the limits of a volume type to its new name, in every quota.
func (s *State) renameLimits(from, to string, m Meta) {
	for _, q := range slices.Collect(s.Quotas()) {
		for _, noun := range []string{ResourceGigabytes, ResourceSnapshots, ResourceVolumes} {
			old := noun + "_" + from
			if most, set := q.Limit(old); set {
				q.Limits = slices.DeleteFunc(slices.Clone(q.Limits), func(l Limit) bool { return l.Resource == old })
				q.set(Limit{Resource: noun + "_" + to, Max: most})
				q.UpdatedAt = m.At
				s.quotas.Set(q.ProjectID, &q)
			}
		}
	}
}

// DefaultLimit returns how much of a resource a project may have if no limit was set. The
// values are those of Cinder's default configuration.
func DefaultLimit(resource string) int64 {
	switch resource {
	case ResourceGigabytes, ResourceBackupGigabytes:
		return 1000
	case ResourceVolumes, ResourceSnapshots, ResourceGroups, ResourceBackups:
		return 10
	}
	return -1
}

// DefaultQuota takes the place of a project's name. Its limits hold for every project
// without limits of its own. No project can have this name.
const DefaultQuota = "/default"

// Limit returns how much of a resource a project may have. A negative limit means
// unlimited.
func (s *State) Limit(project, resource string) int64 {
	for _, of := range [...]string{project, DefaultQuota} {
		if q, ok := s.quotas.Get(of); ok {
			if most, set := q.Limit(resource); set {
				return most
			}
		}
	}
	return DefaultLimit(resource)
}

// Usage is how much of each resource a project has.
type Usage struct {
	Volumes   int64 `cbor:"1,keyasint,omitempty"`
	Snapshots int64 `cbor:"2,keyasint,omitempty"`
	Gigabytes int64 `cbor:"3,keyasint,omitempty"` // of volumes and snapshots together
	Groups    int64 `cbor:"4,keyasint,omitempty"`
}

func (u Usage) plus(d Usage) Usage {
	return Usage{Volumes: u.Volumes + d.Volumes, Snapshots: u.Snapshots + d.Snapshots, Gigabytes: u.Gigabytes + d.Gigabytes, Groups: u.Groups + d.Groups}
}

func (u Usage) negative() Usage {
	return Usage{Volumes: -u.Volumes, Snapshots: -u.Snapshots, Gigabytes: -u.Gigabytes, Groups: -u.Groups}
}

// Usage returns the usage of a project. The state updates it with every change, so
// reading it is fast.
func (s *State) Usage(project string) Usage {
	u, _ := s.usage.Get(project)
	return u
}

// UsageOfType returns a project's usage of a volume type. A snapshot counts for the type
// of its volume.
func (s *State) UsageOfType(project, volumeType string) Usage {
	return s.Usage(typeKey(project, volumeType))
}

// use adds d to the usage of a project, in total and for a volume type.
func (s *State) use(project, volumeType string, d Usage) {
	s.count(intern(project), d)
	s.count(typeKey(project, volumeType), d)
}

// typeKey returns the key that counts a project's usage of a volume type. No project can
// have this name.
func typeKey(project, volumeType string) string { return tree.ChildKey(project, "\x00"+volumeType) }

func (s *State) count(key string, d Usage) {
	u, _ := s.usage.Get(key)
	if u = u.plus(d); u == (Usage{}) {
		s.usage.Delete(key)
		return
	}
	s.usage.Set(key, u)
}

// typeOf returns the type of a snapshot, which is that of its volume.
func (s *State) typeOf(sn *Snapshot) string {
	if r, ok := s.volumes.Get(sn.VolumeID); ok {
		return r.volumeType
	}
	return ""
}

// eachUse calls fn with the usage of a volume and of each of its snapshots, and with the
// project that each counts for.
func (s *State) eachUse(v *Volume, fn func(project string, u Usage)) {
	fn(v.chargedProject(), Usage{Volumes: 1, Gigabytes: v.Size})
	ids, _ := s.snapshotsIn(v.ID)
	for _, id := range ids {
		if sn, ok := s.snapshots.Get(id); ok {
			fn(s.chargedForSnapshot(sn), Usage{Snapshots: 1, Gigabytes: sn.Size})
		}
	}
}

// checkQuota rejects usage that would exceed the quota of a volume's project. The same
// log entry checks and counts it, so two requests cannot both get the last gigabyte.
func (s *State) checkQuota(v *Volume, more Usage) error {
	if v.ProjectID == "" {
		return nil // the volume belongs to no project
	}
	size := more.Gigabytes
	if more.Volumes == 0 && more.Snapshots == 0 {
		size += v.Size // an extension: more is only the growth
	}
	if limit := s.Limit(v.ProjectID, ResourcePerVolume); more.Snapshots == 0 && limit >= 0 && size > limit {
		return overQuota(ResourcePerVolume, size, VolumeTooLarge, limit)
	}
	limits := [...]limited{
		{ResourceGigabytes, s.Usage(v.ProjectID).Gigabytes, more.Gigabytes},
		{ResourceGigabytes + "_" + v.VolumeType, s.UsageOfType(v.ProjectID, v.VolumeType).Gigabytes, more.Gigabytes},
		{ResourceSnapshots, s.Usage(v.ProjectID).Snapshots, more.Snapshots},
		{ResourceSnapshots + "_" + v.VolumeType, s.UsageOfType(v.ProjectID, v.VolumeType).Snapshots, more.Snapshots},
		{ResourceVolumes, s.Usage(v.ProjectID).Volumes, more.Volumes},
		{ResourceVolumes + "_" + v.VolumeType, s.UsageOfType(v.ProjectID, v.VolumeType).Volumes, more.Volumes},
	}
	return s.checkLimits(v.ProjectID, limits[:])
}

// checkQuotaOfAll is like [State.checkQuota] for volumes that do not count yet, with their snapshots.
func (s *State) checkQuotaOfAll(project string, volumes []Volume) error {
	var total Usage
	ofType := map[string]Usage{}
	var limits []limited
	for _, v := range volumes {
		if limit := s.Limit(project, ResourcePerVolume); limit >= 0 && v.Size > limit {
			return overQuota(ResourcePerVolume, v.Size, VolumeTooLarge, limit)
		}
		s.eachUse(&v, func(_ string, u Usage) {
			total = total.plus(u)
			ofType[v.VolumeType] = ofType[v.VolumeType].plus(u)
		})
		limits = append(limits, limitsOf("_"+v.VolumeType, s.UsageOfType(project, v.VolumeType), ofType[v.VolumeType])...)
	}
	return s.checkLimits(project, append(limitsOf("", s.Usage(project), total), limits...))
}

// limitsOf returns the resources of a usage. The suffix names a volume type, or is empty for the totals.
func limitsOf(suffix string, has, more Usage) []limited {
	return []limited{
		{ResourceGigabytes + suffix, has.Gigabytes, more.Gigabytes},
		{ResourceSnapshots + suffix, has.Snapshots, more.Snapshots},
		{ResourceVolumes + suffix, has.Volumes, more.Volumes},
	}
}

// checkTypeQuota returns the usage that a volume and its snapshots would add to a new
// type. It returns an error if that exceeds the type's quota.
func (s *State) checkTypeQuota(v *Volume, volumeType string) (more Usage, err error) {
	s.eachUse(v, func(project string, u Usage) {
		if project == v.ProjectID {
			more = more.plus(u)
		}
	})
	return more, s.checkLimits(v.ProjectID, limitsOf("_"+volumeType, s.UsageOfType(v.ProjectID, volumeType), more))
}

// limited is a resource, with the amount that a project has and the amount that it
// requests.
type limited struct {
	resource  string
	has, more int64
}

func (s *State) checkLimits(project string, all []limited) error {
	for _, r := range all {
		limit := s.Limit(project, r.resource)
		if limit < 0 || r.more <= 0 || r.has+r.more <= limit {
			continue
		}
		switch noun, _, _ := strings.Cut(r.resource, "_"); noun {
		case ResourceGigabytes:
			return overQuota(r.resource, r.more, GigabytesExceeded, limit, r.has)
		case ResourceSnapshots:
			return overQuota(r.resource, r.more, SnapshotsExceeded, limit)
		default:
			return overQuota(r.resource, r.more, VolumesExceeded, limit)
		}
	}
	return nil
}

// checkGroupQuota rejects a new group that would exceed the project's quota.
func (s *State) checkGroupQuota(project string) error {
	limit := s.Limit(project, ResourceGroups)
	if project == "" || limit < 0 || s.Usage(project).Groups < limit {
		return nil
	}
	return overQuota(ResourceGroups, 1, GroupsExceeded, limit)
}

func overQuota(resource string, asked int64, reason Reason, facts ...any) error {
	return refuseField(ErrOverQuota, reason, resource, asked, facts...)
}
