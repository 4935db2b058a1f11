package fsm

import (
	"cmp"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// MaxImportBatch is how many records one [ImportRecords] may put, and how many it may drop.
const MaxImportBatch = 1000

// ImportSource names the dump from which records come.
type ImportSource struct {
	Cloud string `cbor:"1,keyasint,omitempty"` // the same in all dumps of one Cinder
	At    Time   `cbor:"2,keyasint,omitempty"`
}

// awaitImport makes a new deployment wait for an import. What users have made before the first
// member came counts as imported, so that the first pass drops it.
func (s *State) awaitImport(m Meta) {
	s.enterMovePhase(MoveImporting, "", m)
	for r := range s.Records(RecordKey{}) {
		s.move.Tally.count(r, 1)
	}
}

// refuseUnlessImporting rejects a step of an import unless the deployment waits for one.
func (s *State) refuseUnlessImporting() error {
	if s.move.Phase.inward() { //mutant:import-over-live-records
		return nil
	}
	return refuse(ErrConflict, ImportNotAwaited)
}

// ImportRecords drops records, and then puts others in place of those with the same keys. It owes
// no operation and ignores quotas. Batches may come in any order and more than once: references
// count only for the whole, see [CheckRecords]. Any record ends a check that [FinishImport] began.
//
// The state rejects the command once the deployment has served. Unless Replace is set, it also
// rejects a source that is older than the last one, or of another cloud.
type ImportRecords struct {
	Put     []Record     `cbor:"1,keyasint,omitempty" items:"1000"` // as [Arrange] leaves them, with sealed secrets
	Drop    []RecordKey  `cbor:"2,keyasint,omitempty" items:"1000"`
	Source  ImportSource `cbor:"3,keyasint,omitzero"`
	Replace bool         `cbor:"4,keyasint,omitempty"`
}

func (c ImportRecords) apply(s *State, m Meta) error {
	if err := cmp.Or(s.refuseUnlessImporting(), c.checkSource(s.move.Source)); err != nil {
		return err
	}
	for _, r := range c.Put {
		if err := r.checkRules(); err != nil {
			return r.Key().refusal(err)
		}
	}

	if len(c.Put)+len(c.Drop) > 0 {
		s.voidChecks(m)
	}
	s.move.Source = c.Source
	for _, key := range c.Drop {
		s.dropImported(key)
	}
	for _, r := range c.Put {
		s.putImported(r)
	}
	return nil
}

func (c ImportRecords) checkSource(last ImportSource) error {
	switch {
	case c.Replace || last == ImportSource{}:
		return nil
	case c.Source.Cloud != last.Cloud:
		return refuse(ErrConflict, ImportOfAnother)
	case c.Source.At < last.At:
		offered := c.Source.At.Time().Format(time.RFC3339)
		imported := last.At.Time().Format(time.RFC3339)
		return refuse(ErrConflict, ImportOutdated, offered, imported)
	}
	return nil
}

// putImported stores a record. No two records of a dump share a place in a list, or offer the
// same volume. So a conflicting record is from an earlier pass, and this pass replaces or drops it.
func (s *State) putImported(r Record) {
	key := r.Key()
	k := kindNamed(key.Kind)
	s.dropImported(key)
	if k.order != nil {
		place, _ := r.listPosition()
		if other, taken := k.order(s).Get(*place); taken {
			s.dropImported(RecordKey{key.Kind, other})
		}
	}
	if r.Transfer != nil {
		if other, taken := s.transferOf.Get(r.Transfer.VolumeID); taken {
			s.dropImported(RecordKey{RecordTransfer, other.ID})
		}
	}
	k.put(s, r)
	s.move.Tally.count(r, 1)
}

func (s *State) dropImported(key RecordKey) {
	k := kindNamed(key.Kind)
	if k == nil {
		return
	}
	if old, ok := k.get(s, key.ID); ok {
		s.move.Tally.count(old, -1)
		k.drop(s, old)
	}
}

// FinishImport commits the imported sites, and has a member of each cluster check the storage: see
// [ImportCheck]. Repeating it checks again. The state rejects it unless it has exactly the records
// that Tally counts, and a member for each of their clusters.
type FinishImport struct {
	Tally Tally  `cbor:"1,keyasint"`
	By    string `cbor:"2,keyasint,omitempty"`
}

func (c FinishImport) apply(s *State, m Meta) error {
	if err := s.refuseUnlessImporting(); err != nil {
		return err
	}
	if has := s.move.Tally; has != c.Tally { //mutant:incomplete-import-finished
		return refuse(ErrConflict, ImportDiffers, has.Records, has.Digest, c.Tally.Records, c.Tally.Digest)
	}
	if err := s.checkBackends(); err != nil {
		return err
	}

	// Give each cluster the site that Cinder uses, and begin a new round of checks.
	s.forgetChecks()
	for _, cl := range slices.Collect(tree.Values(s.clusters)) {
		b, imported := deref(s.backends.Get(cl.Name))
		cl.ActiveBackendID = cmp.Or(b.Site, DefaultBackendID)
		s.followSite(&cl, m)
		s.raiseEpochAboveStorage(&cl, m)
		if imported {
			s.checks.Set(cl.Name, &ImportCheck{
				Cluster: cl.Name,
				Owner:   s.memberOr(cl.Name, ""),
				Round:   m.Index,
				Total:   s.VolumesIn(cl.Name),
			})
		}
	}
	s.move.Round = m.Index
	s.enterMovePhase(MoveChecking, c.By, m)
	return nil
}

// checkBackends rejects an imported cluster or site that no member is configured with.
func (s *State) checkBackends() error {
	for b := range tree.Values(s.backends) {
		if err := s.checkBackend(&b); err != nil {
			return err
		}
	}
	return nil
}

func (s *State) checkBackend(b *Backend) error {
	if s.memberOr(b.Cluster, "") == "" {
		return refuseField(ErrConflict, ImportWithoutMember, "cluster", b.Cluster)
	}
	if sites := s.BackendIDs(b.Cluster); !slices.Contains(sites, b.Site) {
		return refuseField(ErrConflict, ImportSiteUnknown, "backend_id", b.Site, b.Cluster).allowing(sites...)
	}
	return nil
}

// raiseEpochAboveStorage stores a copy of a cluster with an epoch above all that its sites have seen, perhaps
// from a deployment that has rolled back to Cinder. [Cluster.SiteEpoch] stays the first epoch, which
// imported attachments name.
func (s *State) raiseEpochAboveStorage(cl *Cluster, m Meta) {
	highest := cl.Epoch
	for site := range s.Sites(cl.Name) {
		highest = max(highest, site.Seen.Epoch)
	}
	cl.beginEpoch(highest+1, m)
	s.putCluster(cl, m)
}

// raiseEpochIfStorageAhead raises the epoch again if a site first answers during the check, with a greater token.
func (s *State) raiseEpochIfStorageAhead(cluster string, m Meta) {
	cl, ok := s.clusters.Get(cluster)
	if !ok || s.move.Phase != MoveChecking || s.uncheckedCluster() == "" {
		return
	}
	if s.hasUnknownToken(cl) {
		s.raiseEpochAboveStorage(new(*cl), m)
	}
}

// OpenImport lets the deployment serve. The state rejects it until all checks of the round have
// ended, and if they have findings that Accept does not cover. Repeating it is harmless.
type OpenImport struct {
	Round  uint64 `cbor:"1,keyasint"` // see [Move]
	Accept bool   `cbor:"2,keyasint,omitempty"`
	By     string `cbor:"3,keyasint,omitempty"`
}

func (c OpenImport) apply(s *State, m Meta) error {
	if s.move.Imported && c.Round == s.move.Round {
		return nil
	}
	if err := cmp.Or(s.refuseUnlessImporting(), c.checkFindings(s), s.checkBackends()); err != nil {
		return err
	}

	// Correct the records by what only the storage and the drivers could tell.
	for f := range s.Findings() {
		s.acceptFinding(f, m)
	}
	for b := range tree.Values(s.backends) {
		s.openBackend(b, m)
	}
	for _, g := range slices.Collect(tree.Values(s.groups)) {
		g.Stored = s.allReport(g.Cluster, func(r *Report) bool { return r.KeepsGroups }) // no dump says that
		s.groups.Set(g.ID, &g)
	}

	// End the import.
	empty(&s.moveTable)
	s.move.Imported = true
	s.learnOwner(Owner{ID: allImported, Since: m.At})
	s.enterMovePhase("", c.By, m)
	return nil
}

func (c OpenImport) checkFindings(s *State) error {
	var found uint64
	for check := range s.ImportChecks() {
		found += check.Findings
	}
	switch {
	case s.move.Phase != MoveChecking || c.Round != s.move.Round:
		return refuse(ErrConflict, ImportChanged)
	case s.uncheckedCluster() != "": //mutant:import-opened-unchecked
		return refuseField(ErrConflict, ImportUnchecked, "cluster", s.uncheckedCluster())
	case found > maxFindings:
		return refuse(ErrConflict, ImportUnacceptable, found, maxFindings)
	case found > 0 && !c.Accept:
		return refuse(ErrConflict, ImportHasFindings, found)
	}
	return nil
}

// openBackend gives a cluster what operators had set in Cinder. If Cinder had failed over, the
// primary site is left as by a forced failover: it may have data that no other site has.
func (s *State) openBackend(b Backend, m Meta) {
	if b.Disabled || b.Enabled {
		cmd := SetClusterDisabled{Cluster: b.Cluster, Disabled: b.Disabled, Reason: b.DisabledReason}
		_ = cmd.apply(s, m) // the cluster exists
	}
	if cl, _ := s.Cluster(b.Cluster); b.Disabled && cl.Single {
		_ = SetServiceDisabled{Host: b.Cluster, Disabled: true, Reason: b.DisabledReason}.apply(s, m)
	}
	_ = SetFrozen{Cluster: b.Cluster, Frozen: b.Frozen}.apply(s, m) // it has a member
	if check, _ := deref(s.checks.Get(b.Cluster)); b.Site != DefaultBackendID {
		cindersFailover := &Failover{Cluster: b.Cluster, Executor: check.Owner}
		s.recordReportedOldSite(cindersFailover, DefaultBackendID, check.OldSite, m)
	}
}
