package fsm

import (
	"iter"
	"slices"
	"time"
)

// DamageRisk describes the replicas that a forced failover promotes, although replication can have damaged
// them since their last verification. The former primary may then have the only intact copies. The zero
// value means that no such risk is known.
type DamageRisk struct {
	// Volumes is an upper bound. It includes the volumes that were never compared, and those that stay behind.
	Volumes uint64 `cbor:"1,keyasint,omitempty" json:"volumes,omitempty"`
	// VerifiedAt is the oldest of their last full passes, or 0 if one has had none.
	VerifiedAt Time `cbor:"2,keyasint,omitempty" json:"verified_at,omitempty"`
}

// UnverifiedChanges says that a forced failover has promoted a volume that its [DamageRisk] counts.
type UnverifiedChanges struct {
	Failover   string `cbor:"1,keyasint,omitempty"`
	ComparedAt Time   `cbor:"2,keyasint,omitempty"` // what had arrived by then was found equal; 0: never
}

// idleMargin is how long before a comparison a volume's use must have ended, so that the comparison has
// certainly seen its last writes. It is far above the lag of any replica that counts as protected.
const idleMargin = 24 * time.Hour

// DamageRiskOf returns the risk of a failover that has not switched yet.
func (s *State) DamageRiskOf(f *Failover) DamageRisk {
	var risk DamageRisk
	for stored := range s.volumesAtRisk(f) {
		verifiedAt := stored.lastVerifiedAt(f.Target)
		if risk.Volumes == 0 || verifiedAt < risk.VerifiedAt {
			risk.VerifiedAt = verifiedAt
		}
		risk.Volumes++
	}
	return risk
}

// volumesAtRisk yields a copy of the verification record of each volume that a failover would promote with
// unverified changes. It looks at every volume, unless the cluster's driver reports no such risk.
func (s *State) volumesAtRisk(f *Failover) iter.Seq[volumeVerification] {
	return func(yield func(volumeVerification) bool) {
		cluster := s.ClusterVerification(f.Cluster)
		if f.Mode != Forced || (!cluster.AtRisk && !cluster.FirstCopyAtRisk) {
			return
		}

		for v := range s.PromotedVolumes(f.Cluster, f.Group) {
			stored, _ := deref(s.verifications.Get(v.ID))
			isAtRisk := (cluster.AtRisk && !stored.NotAtRisk) || (cluster.FirstCopyAtRisk && s.hasDoubtfulCopy(&v, f.Target))
			if !isAtRisk || !v.HasTenantData() || v.Site == f.Target || !s.Promotes(f, &v) {
				continue
			}

			stored.VolumeID = v.ID
			stored.Unverified = UnverifiedChanges{Failover: f.ID, ComparedAt: s.comparedAt(&v, f.Target)}
			if s.has(namesUnverified) && s.isIdleSince(&v, stored.Unverified.ComparedAt.add(-idleMargin)) { //mutant:used-volume-counts-as-verified
				continue
			}

			if !yield(stored) {
				return
			}
		}
	}
}

// hasDoubtfulCopy reports whether a replica may be a first copy of a volume with snapshots, and is not verified yet.
// A replica that is as old as its volume was copied before any snapshot.
func (s *State) hasDoubtfulCopy(v *Volume, site string) bool {
	if len(s.VolumeSnapshots(v.ID)) == 0 {
		return false
	}
	for status := range s.Verifications(v) {
		if status.Site == site {
			return status.VerifiedAt == 0 && status.Since > v.CreatedAt
		}
	}
	return false
}

// comparedAt returns when all data of a replica were last known to equal the volume, or 0.
func (s *State) comparedAt(v *Volume, site string) Time {
	for status := range s.Verifications(v) {
		if status.Site == site && status.VerifiedAt != 0 {
			return s.ChangesComparedAt(v, status)
		}
	}
	return 0
}

// isIdleSince reports whether no client and no operation can have written to a volume after a time. Each
// detach and each operation updates the record.
func (s *State) isIdleSince(v *Volume, since Time) bool {
	return v.Disk == nil && v.Status == StatusAvailable && max(v.CreatedAt, v.UpdatedAt) < since && len(s.Attachments(v.ID)) == 0
}

// recordDamageRisk gives a failover its risk at the switch, and notes the failover with each volume at risk.
// The switch voids the results of the verification, so these volumes could not be derived later.
func (s *State) recordDamageRisk(f *Failover) {
	f.DamageRisk = s.DamageRiskOf(f)
	if !s.has(namesUnverified) {
		return
	}
	for _, stored := range slices.Collect(s.volumesAtRisk(f)) {
		s.putVerification(&stored)
	}
}

// UnverifiedChangesOf reports whether a failover has promoted a volume with unverified changes. The state
// remembers only the last such failover of each volume.
func (s *State) UnverifiedChangesOf(volume, failover string) (UnverifiedChanges, bool) {
	stored, _ := deref(s.verifications.Get(volume))
	return stored.Unverified, stored.Unverified.Failover == failover
}

// UnverifiedVolumes yields the volumes that have [State.UnverifiedChangesOf] a failover, by id. It begins
// after the given id.
func (s *State) UnverifiedVolumes(failover, after string) iter.Seq2[string, UnverifiedChanges] {
	return func(yield func(string, UnverifiedChanges) bool) {
		s.verifications.Ascend(after, func(id string, stored *volumeVerification) bool {
			return id == after || stored.Unverified.Failover != failover || yield(id, stored.Unverified)
		})
	}
}

// lastVerifiedAt also counts a pass from before a switch, which is all that a pending volume has.
func (v *volumeVerification) lastVerifiedAt(site string) Time {
	for _, r := range v.Replicas {
		if r.Site == site {
			return r.VerifiedAt
		}
	}
	return 0
}
