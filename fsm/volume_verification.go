package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// Passes, findings and requests are ordered by log indexes, because they come from several nodes, whose
// clocks may differ. A pass answers only the findings and the requests from before it began.

// MaxVerified is how many volumes one command about verification may name.
const MaxVerified = 1000

// VerificationPass is a comparison of all allocated bytes of a replica. The zero value is no pass.
type VerificationPass struct {
	BeganIn uint64 `cbor:"1,keyasint,omitempty"` // the last log index that the member had applied when it began
	Offset  int64  `cbor:"2,keyasint,omitempty"` // where the driver continues
	Flawed  bool   `cbor:"3,keyasint,omitempty"` // a part differed or could not be compared, so the pass verifies nothing
}

// ReplicaVerification is what the background verification knows about the replica of a volume at one site.
type ReplicaVerification struct {
	Site      string `cbor:"1,keyasint"`
	SiteEpoch uint64 `cbor:"2,keyasint,omitempty"` // of the volume's own site; a switch voids the record
	Allocated int64  `cbor:"3,keyasint,omitempty"` // bytes, as last measured

	VerifiedAt Time             `cbor:"4,keyasint,omitempty"` // end of the last full pass that left no difference; 0: never
	EndedPass  uint64           `cbor:"5,keyasint,omitempty"` // BeganIn of the last full pass that has ended, whatever it found
	Pass       VerificationPass `cbor:"6,keyasint,omitzero"`  // the one in progress

	// Error says why the last attempt at a full pass has not verified the replica, unless it found a difference.
	Error string `cbor:"7,keyasint,omitempty"`

	RepairedIn uint64 `cbor:"8,keyasint,omitempty"` // log index of the last report of a repair
	Repaired   int64  `cbor:"9,keyasint,omitempty"` // bytes, since the last request before RepairedIn
}

// volumeVerification is the stored record of one volume.
type volumeVerification struct {
	VolumeID    string                `cbor:"1,keyasint"`
	Since       Time                  `cbor:"2,keyasint,omitempty"` // when it got new replicas, as by a retype or a migration
	RequestedIn uint64                `cbor:"3,keyasint,omitempty"`
	Replicas    []ReplicaVerification `cbor:"4,keyasint,omitempty"`
	TrustedIn   uint64                `cbor:"5,keyasint,omitempty"` // log index of the last request with TrustVolumes

	// NotAtRisk says that the driver has compared the volume, and has not reported [VerificationReport].AtRisk.
	NotAtRisk bool `cbor:"6,keyasint,omitempty"`

	Unverified UnverifiedChanges `cbor:"20,keyasint,omitzero" json:",omitzero" since:"7"`
}

type verificationTable struct {
	verifications tree.Map[string, *volumeVerification]
}

func (t *verificationTable) copyFrom(s *State) { t.verifications = tree.Copy(s.verifications) }

func (t *verificationTable) sections(s *State) []section {
	return []section{sectionOf(71, t.verifications, s.putVerification)}
}

func (s *State) putVerification(v *volumeVerification) { s.verifications.Set(v.VolumeID, v) }

// restartVerification forgets what is known about the replicas of a volume, because it has new ones.
func (s *State) restartVerification(volume string, m Meta) {
	if s.has(verifiesReplicas) {
		s.putVerification(&volumeVerification{VolumeID: volume, Since: m.At})
	}
}

// VerificationStatus is a [ReplicaVerification] together with what follows from other records.
type VerificationStatus struct {
	ReplicaVerification

	Since       Time   // from when the replica could have been verified; the first period counts from then
	RequestedIn uint64 // log index of the last request that covers the volume
	Faulty      bool   // there is a [Suspect] about the replica

	// MayRepair is false if a forced failover has promoted the volume from a faulty replica. This
	// replica may then be the last good copy, unless it has equalled the volume since.
	MayRepair bool
	// Trusted is true from a request with TrustVolumes until the end of the full pass that answers it.
	Trusted bool
}

// Requested reports whether an operator waits for a full pass.
func (v *VerificationStatus) Requested() bool { return v.RequestedIn > v.EndedPass }

// RepairedSinceRequest reports whether the replica was repaired after an operator's last request.
func (v *VerificationStatus) RepairedSinceRequest() bool {
	return v.RequestedIn != 0 && v.RepairedIn > v.RequestedIn
}

// OverdueAt returns when the replica will have gone without a verification for a whole period.
func (v *VerificationStatus) OverdueAt(p VerificationPolicy) Time {
	return max(v.VerifiedAt, v.Since).add(p.Period)
}

// Verifications yields the status of each replica of a volume, as [State.Volume] returns it. It leaves
// out a former primary until that is reprotected.
func (s *State) Verifications(v *Volume) iter.Seq[VerificationStatus] {
	return s.verificationsAt(v, s.replicaSites(v.ClusterName()))
}

// ClusterVerifications yields the volumes of a cluster that have replicas, by id, each with its
// [State.Verifications]. Both are valid until the next volume.
func (s *State) ClusterVerifications(cluster string) iter.Seq2[*Volume, []VerificationStatus] {
	return func(yield func(*Volume, []VerificationStatus) bool) {
		sites := s.replicaSites(cluster)
		var v Volume // allocated once
		var replicas []VerificationStatus
		for v = range s.ReplicatedVolumes(cluster) {
			replicas = slices.AppendSeq(replicas[:0], s.verificationsAt(&v, sites))
			if len(replicas) > 0 && !yield(&v, replicas) {
				return
			}
		}
	}
}

func (s *State) verificationsAt(v *Volume, sites []string) iter.Seq[VerificationStatus] {
	return func(yield func(VerificationStatus) bool) {
		cl, placed := s.clusters.Get(v.ClusterName())
		isUsers := v.HasTenantData() || v.Retained()
		if !placed || !v.Follows() || !isUsers {
			return
		}

		source := cl.siteOf(s.replicaGroup(v))
		cluster := s.ClusterVerification(cl.Name)
		stored, _ := deref(s.verifications.Get(v.ID))

		// The volume itself may be the faulty copy: if there is a finding about it, or if it is blocked and no
		// operator has trusted it since.
		_, sourceFaulty := s.suspects.Get(tree.ChildKey(v.ID, v.Site))
		if block, isBlocked := s.Divergence(v.ID, v.Site); isBlocked && stored.TrustedIn < block.Index {
			sourceFaulty = true
		}

		for _, site := range sites {
			if site == v.Site {
				continue
			}

			status := VerificationStatus{
				ReplicaVerification: stored.replica(site, source.epoch),
				Since:               max(v.CreatedAt, stored.Since, source.at, cluster.Since),
				RequestedIn:         stored.RequestedIn,
			}
			if s.createdIn(v.Index) < cluster.RequestedIn {
				status.RequestedIn = max(status.RequestedIn, cluster.RequestedIn)
			}
			_, status.Faulty = s.suspects.Get(tree.ChildKey(v.ID, site))
			status.MayRepair = !sourceFaulty || status.VerifiedAt != 0 //mutant:repair-from-a-faulty-volume
			status.Trusted = stored.TrustedIn > status.EndedPass

			if !yield(status) {
				return
			}
		}
	}
}

// replica returns the record of a site. One from before a switch keeps only what is still true.
func (v *volumeVerification) replica(site string, siteEpoch uint64) ReplicaVerification {
	current := ReplicaVerification{Site: site, SiteEpoch: siteEpoch}
	for _, r := range v.Replicas {
		if r.Site == site && r.SiteEpoch == siteEpoch {
			return r
		}
		if r.SiteEpoch != siteEpoch {
			current.Allocated = r.Allocated
			current.EndedPass = max(current.EndedPass, r.EndedPass) // a request that was answered stays so
		}
	}
	return current
}

// VerificationReport is what a member has found out about one replica since its last report.
type VerificationReport struct {
	VolumeID  string `cbor:"1,keyasint"`
	Site      string `cbor:"2,keyasint"`
	Allocated int64  `cbor:"3,keyasint,omitempty"`

	Pass  VerificationPass `cbor:"4,keyasint,omitzero"`  // zero leaves the recorded one as it is
	Ended bool             `cbor:"5,keyasint,omitempty"` // Pass has ended

	Repaired int64  `cbor:"6,keyasint,omitempty"` // bytes
	Problem  string `cbor:"7,keyasint,omitempty"` // set if the replica still differs
	Error    string `cbor:"8,keyasint,omitempty"` // see [ReplicaVerification].Error

	AtRisk bool `cbor:"9,keyasint,omitempty"` // with a Pass: replication can damage the volume's changed data
}

// ReportVerification records the results of comparisons. It is [ErrStale] after a switch, and skips
// replicas that no longer exist.
type ReportVerification struct {
	Host    string               `cbor:"1,keyasint"`
	Epoch   uint64               `cbor:"2,keyasint"` // under which the member has compared
	Reports []VerificationReport `cbor:"3,keyasint,omitempty" items:"1000"`
}

func (c ReportVerification) service() string { return c.Host }

func (c ReportVerification) apply(s *State, m Meta) error {
	cl, err := s.clusterInEpoch(c.Host, c.Epoch)
	if err != nil {
		return err
	}
	sites := s.replicaSites(cl.Name)
	for _, report := range c.Reports {
		v, _ := s.Volume(report.VolumeID)
		if v.ClusterName() != cl.Name {
			continue
		}
		for status := range s.verificationsAt(&v, sites) {
			if status.Site == report.Site {
				s.recordVerification(cl.Name, status, report, m)
			}
		}
	}
	return nil
}

// clusterInEpoch returns the cluster of a member, unless it has left the epoch of the member's report.
func (s *State) clusterInEpoch(host string, epoch uint64) (*Cluster, error) {
	svc, ok := s.services.Get(host)
	if !ok {
		return nil, serviceNotFound(host)
	}
	cl, ok := s.clusters.Get(svc.ClusterName())
	if !ok || cl.Epoch != epoch {
		return nil, refuse(ErrStale, EpochNotCommitted, epoch)
	}
	return cl, nil
}

func (s *State) recordVerification(cluster string, status VerificationStatus, report VerificationReport, m Meta) {
	r := status.ReplicaVerification
	r.Allocated = max(report.Allocated, 0)
	if report.Pass.BeganIn != 0 {
		r.Pass = report.Pass
		r.Error = ""
	}
	r.Error = cmp.Or(report.Error, r.Error)

	if report.Problem != "" {
		s.noteDifference(report.VolumeID, report.Site, report.Problem, m)
	}

	// A pass that ends without a flaw clears the findings from before it began.
	repaired := report.Repaired > 0
	if report.Ended {
		r.EndedPass = report.Pass.BeganIn
		r.Pass = VerificationPass{}
	}
	if report.Ended && !report.Pass.Flawed {
		r.VerifiedAt = m.At
		cleared := s.clearSuspectBefore(report.VolumeID, report.Site, report.Pass.BeganIn)
		repaired = repaired || cleared // the storage has repaired it by other means
		s.clearChangedSnapshotsBefore(report.VolumeID, report.Site, report.Pass.BeganIn)
	}

	if repaired {
		if !status.RepairedSinceRequest() {
			r.Repaired = 0
		}
		r.Repaired += max(report.Repaired, 0)
		r.RepairedIn = m.Index
		s.editClusterVerification(cluster, func(v *ClusterVerification) {
			v.Repairs++
			v.RepairedBytes += max(report.Repaired, 0)
		})
	}

	if report.AtRisk {
		s.editClusterVerification(cluster, func(v *ClusterVerification) { v.AtRisk = true })
	}

	stored, _ := deref(s.verifications.Get(report.VolumeID))
	stored.VolumeID = report.VolumeID
	if report.Pass.BeganIn != 0 {
		stored.NotAtRisk = !report.AtRisk
	}
	others := slices.DeleteFunc(slices.Clone(stored.Replicas), func(old ReplicaVerification) bool { return old.Site == r.Site })
	stored.Replicas = append(others, r)
	s.putVerification(&stored)
}

// RequestVerification asks for a full pass over the replicas of some volumes, or of all volumes of a
// cluster if it names none. These passes come before the periodic ones.
type RequestVerification struct {
	Cluster string   `cbor:"1,keyasint"`
	Volumes []string `cbor:"2,keyasint,omitempty" items:"1000"`

	// TrustVolumes is an operator's word that the named volumes have the right data, although a
	// failover has promoted them from faulty or unverified replicas. Their replicas may then be repaired.
	TrustVolumes bool `cbor:"3,keyasint,omitempty"`
}

func (c RequestVerification) apply(s *State, m Meta) error {
	if err := c.check(s); err != nil {
		return err
	}

	s.editClusterVerification(c.Cluster, func(v *ClusterVerification) {
		v.LastRequestIn = m.Index
		if len(c.Volumes) == 0 {
			v.RequestedIn = m.Index
		}
	})

	for _, id := range c.Volumes {
		stored, _ := deref(s.verifications.Get(id))
		stored.VolumeID = id
		stored.RequestedIn = m.Index
		if v, _ := s.Volume(id); c.TrustVolumes {
			stored.TrustedIn = m.Index
			s.suspects.Delete(tree.ChildKey(id, v.Site))
		}
		s.putVerification(&stored)
	}
	return nil
}

func (c RequestVerification) check(s *State) error {
	if _, ok := s.clusters.Get(c.Cluster); !ok {
		return refuseField(ErrNotFound, ClusterOrHostNotFound, "cluster", c.Cluster)
	}
	if can, _ := s.Abilities(c.Cluster); !can.Verify {
		return refuseField(ErrConflict, CannotVerify, "cluster", c.Cluster)
	}
	if s.ClusterVerification(c.Cluster).Policy.Off {
		return refuseField(ErrConflict, VerificationOff, "cluster", c.Cluster)
	}
	for _, id := range c.Volumes {
		if err := c.checkVolume(s, id); err != nil {
			return err
		}
	}
	return nil
}

func (c RequestVerification) checkVolume(s *State, id string) error {
	v, ok := s.Volume(id)
	if !ok {
		return noVolume(id)
	}
	if v.ClusterName() != c.Cluster || len(slices.Collect(s.Verifications(&v))) == 0 {
		return refuseField(ErrConflict, NoReplicaToVerify, "volume_id", id, c.Cluster)
	}
	return nil
}
