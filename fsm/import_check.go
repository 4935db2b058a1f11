package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// ImportCheck is the duty to compare the imported volumes of a cluster with its storage, and to make
// their replicas promotable. Its progress is in the log, so another member can continue it.
type ImportCheck struct {
	Cluster    string       `cbor:"1,keyasint"`
	Owner      string       `cbor:"2,keyasint,omitempty"` // the member that owes it; the first member if this one has left
	Round      uint64       `cbor:"3,keyasint"`           // see [Move]
	After      string       `cbor:"4,keyasint,omitempty"` // id of the last volume that is done
	Checked    uint64       `cbor:"5,keyasint,omitempty"` // volumes that are done
	Total      uint64       `cbor:"6,keyasint,omitempty"`
	OutOfReach uint64       `cbor:"7,keyasint,omitempty"` // of Checked: skipped, because Cinder's failover left them behind
	Findings   uint64       `cbor:"8,keyasint,omitempty"`
	Unchecked  string       `cbor:"9,keyasint,omitempty"`  // what the driver cannot check
	Error      string       `cbor:"10,keyasint,omitempty"` // why the last try failed
	OldSite    OldSiteState `cbor:"11,keyasint,omitempty"` // of the primary site, if Cinder has left it
	Done       bool         `cbor:"12,keyasint,omitempty"`
}

// FindingKind says what is wrong with a volume or a snapshot. It is empty if only a text says so.
type FindingKind string

// The kinds of findings.
const (
	FindingMissing      FindingKind = "missing"       // the storage lacks it
	FindingSize         FindingKind = "size"          // it has another size there
	FindingNotFollowing FindingKind = "not_following" // a failover would leave it behind
)

// Finding is a difference between an imported record and the storage.
type Finding struct {
	VolumeID   string      `cbor:"1,keyasint,omitempty"` // for a snapshot, the state sets it
	SnapshotID string      `cbor:"2,keyasint,omitempty"`
	Kind       FindingKind `cbor:"3,keyasint,omitempty"`
	Detail     string      `cbor:"4,keyasint,omitempty"`
}

func (f *Finding) key() string { return tree.ChildKey(f.VolumeID, f.SnapshotID) }

// maxFindings is how many findings the state keeps, and one entry accepts. It counts all.
const maxFindings = 10_000

// ImportChecks yields the checks of the present round, by cluster.
func (s *State) ImportChecks() iter.Seq[ImportCheck] { return tree.Values(s.checks) }

// Findings yields up to 10,000 findings of the present round, by volume.
func (s *State) Findings() iter.Seq[Finding] { return tree.Values(s.findings) }

func (s *State) forgetChecks() {
	s.checks = tree.New[string, *ImportCheck]()
	s.findings = tree.New[string, *Finding]()
}

// uncheckedCluster returns a cluster whose check has not ended, if there is one.
func (s *State) uncheckedCluster() string {
	for check := range s.ImportChecks() {
		if !check.Done {
			return check.Cluster
		}
	}
	return ""
}

// owedCheckOf returns a copy of the check that a member owes.
func (s *State) owedCheckOf(host string) (ImportCheck, bool) {
	cluster, _ := s.clusterOfService(host)
	check, ok := deref(s.checks.Get(cluster))
	return check, ok && !check.Done && s.memberOr(cluster, check.Owner) == host
}

// moveCheck hands a check to another member of its cluster.
func (s *State) moveCheck(from, to string) {
	if check, owed := s.owedCheckOf(from); owed {
		check.Owner = to
		s.checks.Set(check.Cluster, &check)
	}
}

// CheckBatch is the next part of an [ImportCheck]. It leaves out what the storage need not have or
// cannot reach, so it may be empty.
type CheckBatch struct {
	Site      string // that Cinder uses
	Volumes   []Volume
	Snapshots []Snapshot    // of these volumes
	Report    ReportChecked // to propose, with what the driver has found
}

// OwedCheck returns what a member must check next. The batch ends with the volume by which it
// reaches limit records.
func (s *State) OwedCheck(host string, limit int) (b CheckBatch, owed bool) {
	check, owed := s.owedCheckOf(host)
	if !owed {
		return b, false
	}
	cl, _ := s.Cluster(check.Cluster)
	b = s.batchAfter(&cl, check.After, limit)
	b.Report.Host = host
	b.Report.Round = check.Round
	return b, true
}

// PreviewCheck returns the batch after a volume that [FinishImport] would have a member check, or
// why the state would reject that command for this cluster.
func (s *State) PreviewCheck(cluster, after string, limit int) (CheckBatch, error) {
	if err := s.refuseUnlessImporting(); err != nil {
		return CheckBatch{}, err
	}
	b, imported := s.backends.Get(cluster)
	if !imported {
		return CheckBatch{}, clusterNotFound(cluster)
	}
	if err := s.checkBackend(b); err != nil {
		return CheckBatch{}, err
	}
	cl, _ := s.Cluster(cluster)
	cl.ActiveBackendID = b.Site
	return s.batchAfter(&cl, after, limit), nil
}

// batchAfter returns the cluster's volumes after an id, until it has looked at limit records.
func (s *State) batchAfter(cl *Cluster, after string, limit int) CheckBatch {
	b := CheckBatch{Site: cl.ActiveBackendID, Report: ReportChecked{After: after, Last: after, Done: true}}
	s.byCluster.Ascend(&record{cluster: cl.Name, id: after + "\x00"}, func(r *record) bool {
		if r.ClusterName() != cl.Name {
			return false
		}
		if limit <= 0 {
			b.Report.Done = false // this volume begins the next batch
			return false
		}
		limit -= b.addVolume(s, cl, new(r.unpack()))
		return true
	})
	return b
}

// addVolume adds a volume with its snapshots, and returns how many records it has looked at.
func (b *CheckBatch) addVolume(s *State, cl *Cluster, v *Volume) (records int) {
	b.Report.Last = v.ID
	b.Report.Checked++
	seen, lost := s.deriveIn(cl, v)
	if lost {
		b.Report.OutOfReach++
	}
	if lost || v.unmade() {
		return 1
	}
	b.Volumes = append(b.Volumes, seen)
	tree.EachChild(s.snapshotsOf, v.ID, func(key string, _ struct{}) bool {
		if sn, _ := s.Snapshot(key[len(v.ID)+1:]); sn.Whole {
			b.Snapshots = append(b.Snapshots, sn)
		}
		records++
		return true
	})
	return records + 1
}

// ReportChecked reports on a [CheckBatch]. The state rejects it unless the member still owes
// that batch, so nothing counts twice.
type ReportChecked struct {
	Host       string `cbor:"1,keyasint"`
	Round      uint64 `cbor:"2,keyasint"`
	After      string `cbor:"3,keyasint,omitempty"` // id of the volume before the batch
	Last       string `cbor:"4,keyasint,omitempty"` // id of its last volume
	Checked    uint64 `cbor:"5,keyasint,omitempty"`
	OutOfReach uint64 `cbor:"6,keyasint,omitempty"`
	Done       bool   `cbor:"7,keyasint,omitempty"` // it is the last batch

	Findings  []Finding    `cbor:"8,keyasint,omitempty" items:"2000"`
	Unchecked string       `cbor:"9,keyasint,omitempty" chars:"4096"`  // as in [ImportCheck]
	OldSite   OldSiteState `cbor:"10,keyasint,omitempty"`              // with Done; as in [FailoverCompleted]
	Error     string       `cbor:"11,keyasint,omitempty" chars:"4096"` // the batch was not checked: it passes to the next member
}

func (c ReportChecked) service() string { return c.Host }

func (c ReportChecked) apply(s *State, m Meta) error {
	check, owed := s.owedCheckOf(c.Host)
	if !owed || check.Round != c.Round || check.After != c.After {
		return overtaken()
	}

	check.Error = c.Error
	if c.Error != "" {
		check.Owner = s.memberAfter(check.Cluster, c.Host)
	} else {
		check.After = c.Last
		check.Done = c.Done
		check.OldSite = c.OldSite
		check.Unchecked = JoinUnchecked(check.Unchecked, c.Unchecked)
		check.Checked += c.Checked
		check.OutOfReach += c.OutOfReach
		for _, f := range c.Findings {
			s.addFinding(&check, f)
		}
	}

	s.checks.Set(check.Cluster, &check)
	s.touchCluster(check.Cluster, m)
	return nil
}

// JoinUnchecked adds what a batch could not check to the text of earlier batches. It skips repetitions, and
// adds nothing to a text that fills a screen.
func JoinUnchecked(earlier, more string) string {
	const (
		separator = "; "
		maxBytes  = 2000
	)
	joined := earlier
	for part := range strings.SplitSeq(more, separator) {
		if len(joined) < maxBytes && !strings.Contains(joined, part) {
			joined = strings.TrimPrefix(joined+separator+part, separator)
		}
	}
	return joined
}

// addFinding counts the first finding about a record of the check's cluster.
func (s *State) addFinding(check *ImportCheck, f Finding) {
	if sn, ok := s.snapshots.Get(f.SnapshotID); ok {
		f.VolumeID = sn.VolumeID
	}
	cluster, _ := s.clusterOfVolume(f.VolumeID)
	if _, repeated := s.findings.Get(f.key()); repeated || cluster != check.Cluster {
		return
	}
	check.Findings++
	if s.findings.Len() < maxFindings {
		s.findings.Set(f.key(), &f)
	}
}

// acceptFinding corrects a record by a finding. No replica of such a volume is known to be promotable,
// so it counts as unreplicated: a preflight names it, and a failover leaves it at its site.
func (s *State) acceptFinding(f Finding, m Meta) {
	v, seen, err := s.editVolume(f.VolumeID)
	if err != nil {
		return
	}

	if sn, ok := deref(s.snapshots.Get(f.SnapshotID)); ok {
		if f.Kind == FindingMissing || f.Kind == "" {
			sn.AbsentAt = append(slices.Clip(sn.AbsentAt), seen.Site)
			s.putSnapshot(&sn, m)
		}
		return
	}

	v.Replicated = false
	v.BackendID = seen.Site
	if f.Kind == FindingMissing {
		v.Status = StatusError
		v.Nominal = true
	}
	s.putVolume(v, m)

	for _, a := range s.Attachments(v.ID) {
		// The connection stays valid, because an unreplicated volume has no epoch. See [State.reach].
		a.SiteEpoch = 0
		a.Export.SiteEpoch = 0
		s.putAttachment(&a)
	}
}
