package fsm

// DamageRisk describes the replicas that a forced failover promotes, although replication can have damaged
// them since their last verification. The former primary may then have the only intact copies. The zero
// value means that no such risk is known.
type DamageRisk struct {
	// Volumes is an upper bound. It includes the volumes that were never compared, and those that stay behind.
	Volumes uint64 `cbor:"1,keyasint,omitempty" json:"volumes,omitempty"`
	// VerifiedAt is the oldest of their last full passes, or 0 if one has had none. Passes over the
	// changes are more recent, but the log does not record them.
	VerifiedAt Time `cbor:"2,keyasint,omitempty" json:"verified_at,omitempty"`
}

// DamageRiskOf returns the risk of a failover that has not switched yet. It looks at every volume, unless
// the cluster's driver has never reported such a risk.
func (s *State) DamageRiskOf(f *Failover) DamageRisk {
	var risk DamageRisk
	if f.Mode != Forced || !s.ClusterVerification(f.Cluster).AtRisk {
		return risk
	}
	for v := range s.PromotedVolumes(f.Cluster, f.Group) {
		stored, _ := deref(s.verifications.Get(v.ID))
		if stored.NotAtRisk || !v.HasTenantData() || v.Site == f.Target || !s.Promotes(f, &v) {
			continue
		}
		verifiedAt := stored.lastVerifiedAt(f.Target)
		if risk.Volumes == 0 || verifiedAt < risk.VerifiedAt {
			risk.VerifiedAt = verifiedAt
		}
		risk.Volumes++
	}
	return risk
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
