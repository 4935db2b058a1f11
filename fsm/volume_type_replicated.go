package fsm

import (
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Nova and most users name no volume type, so the default type decides whether their data survive a site loss.
// A type in use must not change, because a driver would look for replicas that its volumes lack. So the default
// becomes replicated by a copy.

// The replicated copy of the built-in default type. A new deployment creates it with this id.
const (
	ReplicatedDefaultName = "default-replicated"
	replicatedDefaultID   = "d3fa0170-0000-4000-8000-10c557e90002"
)

const (
	replicatedSuffix = "-replicated"
	specBackendName  = "volume_backend_name"
)

// UnreplicatedDefault returns the deployment's default type if it neither replicates nor opts out of
// protection, although a cluster has a replication target.
func (s *State) UnreplicatedDefault() (VolumeType, bool) {
	t := s.DeploymentDefault()
	return t, !t.Replicated() && !t.OptsOut() && s.hasAnyTarget()
}

// protectByDefault follows the registration of a deployment's first replication target. It leaves the default
// type alone if that has been used, chosen or imported.
func (s *State) protectByDefault(m Meta) {
	_, isChosen := s.defaults.Get(DefaultQuota)
	isNew := s.volumes.Len() == 0 && s.move.Phase == "" && !s.move.Imported
	if isNew && !isChosen && s.has(protectsByDefault) {
		_ = ReplicateDefaultType{CopyID: replicatedDefaultID}.apply(s, m) // after a refusal, the status advises the command
	}
}

// ReplicateDefaultType makes a replicated copy of the deployment's default type the default, unless that type is
// replicated already. The copy gets the extra specs, the encryption, the QoS, the projects, the quota limits and
// the backup schedules of the original. Existing volumes keep their type.
type ReplicateDefaultType struct {
	CopyID string `cbor:"1,keyasint"`
}

func (c ReplicateDefaultType) apply(s *State, m Meta) error {
	original := s.DeploymentDefault()
	if original.Replicated() {
		return nil
	}
	replicated := replicatedCopy(original, c.CopyID)
	schedules := s.schedulesForCopy(&original, &replicated)
	if err := s.checkReplicatedCopy(&original, &replicated, schedules); err != nil {
		return err
	}
	if err := (CreateVolumeType{Type: replicated}).apply(s, m); err != nil {
		return err
	}

	// New volumes get everything that the original type would have given them.
	if q, hasQoS := s.QoSOfType(original.ID); hasQoS {
		_ = AssociateQoS{ID: q.ID, TypeID: replicated.ID}.apply(s, m) // checked above
	}
	for _, project := range s.TypeProjects(original.ID) {
		s.putGrant(&TypeAccess{TypeID: replicated.ID, ProjectID: project})
	}
	for _, schedule := range schedules {
		s.putBackupSchedule(schedule, m)
	}
	s.copyLimits(original.Name, replicated.Name, m)
	return SetDeploymentDefault{TypeID: replicated.ID}.apply(s, m)
}

func replicatedCopy(original VolumeType, id string) VolumeType {
	t := VolumeType{ID: id, Name: original.Name + replicatedSuffix, Description: original.Description, Private: original.Private}
	if original.Name == DefaultTypeName {
		t.Name = ReplicatedDefaultName
	}
	specs := slices.DeleteFunc(slices.Clone(original.ExtraSpecs), func(spec KeyValue) bool { return spec.Key == SpecUnprotected })
	t.ExtraSpecs = setPairs(specs, []KeyValue{{Key: specReplicated, Value: "<is> True"}})
	if original.Encrypted() {
		t.Encryption = original.Encryption
		t.Encryption.ID = id
	}
	return t
}

// schedulesForCopy returns a schedule for the copy of a type in place of each that selects the original.
func (s *State) schedulesForCopy(original, replicated *VolumeType) (copies []BackupSchedule) {
	for schedule := range s.BackupSchedules() {
		if t, _ := s.TypeNamed(schedule.TypeID); t.ID == original.ID && schedule.VolumeID == "" {
			schedule.Name += replicatedSuffix
			schedule.TypeID = replicated.ID
			copies = append(copies, schedule)
		}
	}
	return copies
}

func (s *State) checkReplicatedCopy(original, replicated *VolumeType, schedules []BackupSchedule) error {
	if !s.canReplicate(original) {
		return refuseField(ErrConflict, DefaultTypeWithoutTarget, "volume_type", original.Name)
	}
	if _, taken := s.VolumeType(replicated.Name); taken {
		return refuseField(ErrExists, DefaultTypeCopyExists, "volume_type", replicated.Name)
	}
	if q, _ := s.QoSOfType(original.ID); len(q.Types) >= maxQoSTypes {
		return refuseField(ErrTooLarge, TooManyItems, "qos_associations", len(q.Types)+1, maxQoSTypes)
	}
	if s.backupSchedules.Len()+len(schedules) > maxBackupSchedules {
		return refuse(ErrTooLarge, TooManySchedules, maxBackupSchedules)
	}
	for _, schedule := range schedules {
		if err := checkName("name", schedule.Name); err != nil {
			return err
		}

		// A schedule expires the backups that have its name.
		if _, taken := s.BackupSchedule(schedule.Name); taken || s.hasBackupsOfSchedule(schedule.Name) {
			return refuseField(ErrExists, ScheduleCopyExists, "name", schedule.Name)
		}
	}
	return nil
}

// canReplicate reports whether a cluster with a replication target is of the backend that a type names, if any.
func (s *State) canReplicate(t *VolumeType) bool {
	at, namesBackend := findPair(t.ExtraSpecs, specBackendName)
	for cl := range tree.Values(s.clusters) {
		if s.hasTargets(cl.Name) && (!namesBackend || s.isOfBackend(cl.Name, t.ExtraSpecs[at].Value)) {
			return true
		}
	}
	return false
}

func (s *State) isOfBackend(cluster, backend string) bool {
	able, _ := s.Abilities(cluster)
	capability := KeyValue{Key: specBackendName, Value: backend}
	hasName := func(p Pool) bool { return slices.Contains(p.Capabilities, capability) }
	return strings.HasSuffix(cluster, "@"+backend) || slices.Contains(able.Capabilities, capability) || slices.ContainsFunc(able.Pools, hasName)
}

// copyLimits gives a volume type the quota limits of another.
func (s *State) copyLimits(from, to string, m Meta) {
	for _, q := range slices.Collect(s.Quotas()) {
		for _, noun := range []string{ResourceGigabytes, ResourceSnapshots, ResourceVolumes} {
			if most, isSet := q.Limit(noun + "_" + from); isSet {
				q.Limits = slices.Clone(q.Limits)
				q.set(Limit{Resource: noun + "_" + to, Max: most})
				q.UpdatedAt = m.At
				s.quotas.Set(q.ProjectID, &q)
			}
		}
	}
}
