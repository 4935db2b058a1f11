package fsm

import (
	"cmp"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm/internal/tree"
)

// BeginExport pauses the deployment, so that [State.Records] are final. The state rejects it while the storage is
// changing or its site is in doubt, because Cinder would not continue that work. Repeating it after [EndExport]
// reopens the drivers for another export.
type BeginExport struct {
	By string `cbor:"1,keyasint,omitempty"`
}

func (c BeginExport) apply(s *State, m Meta) error {
	switch {
	case s.move.Phase.inward():
		return refuse(ErrConflict, ExportOfAnImport)
	case s.move.Phase == MoveExporting:
		return nil
	}

	// Nothing may be unfinished: no failover, run, work at a site, operation or internal volume.
	if err := s.refuseFailovers(); err != nil {
		return err
	}
	if _, r, ok := s.liveRuns.Min(); ok {
		return r.conflictError()
	}
	for cl := range tree.Values(s.clusters) {
		if err := cmp.Or(s.refuseAhead(cl.Name), s.refuseUnsettled(&cl)); err != nil {
			return err
		}
	}
	if unfinished := s.operations.Len() + s.storageTransfers.Len(); unfinished > 0 {
		return refuse(ErrConflict, ExportBusy, unfinished)
	}
	if err := s.refuseInternalVolumes(); err != nil {
		return err
	}

	s.enterMovePhase(MoveExporting, c.By, m)
	return nil
}

// refuseUnsettled rejects the export of a cluster whose members have work to do at its sites. A
// site that does not answer is no reason: it may be lost for good.
func (s *State) refuseUnsettled(cl *Cluster) error {
	if cl.Held {
		return refuseField(ErrHeld, ClusterHeld, "cluster", cl.Name)
	}
	busy := cl.Survey.AskedIn != 0 || cl.FreezeOwner != ""
	for old := range s.OldSites(cl.Name) {
		busy = busy || old.State == OldSiteOpen || old.State == OldSiteResyncing
	}
	if busy && !s.Resting() && s.memberOr(cl.Name, "") != "" {
		return refuseField(ErrConflict, ExportUnsettled, "cluster", cl.Name)
	}
	return nil
}

// EndExport makes the drivers leave the storage to Cinder. Repeating it is harmless.
type EndExport struct {
	// Index is the [Move.Index] under which the records were read. The state rejects the command if
	// the deployment may have served since. Zero skips that check.
	Index uint64 `cbor:"1,keyasint,omitempty"`
}

func (c EndExport) apply(s *State, m Meta) error {
	mayHaveServedSince := c.Index != 0 && c.Index != s.move.Index
	if s.move.Phase == "" || s.move.Phase.inward() || mayHaveServedSince {
		return refuse(ErrConflict, ExportNotBegun)
	}
	began := s.move.Index
	s.enterMovePhase(MoveExported, s.move.By, m)
	s.move.Index = began
	return nil
}

// CancelExport lets a paused deployment serve again. Cinder may have used the storage meanwhile,
// so a [Survey] comes first. Repeating the command is harmless.
type CancelExport struct {
	By string `cbor:"1,keyasint,omitempty"`
}

func (c CancelExport) apply(s *State, m Meta) error {
	switch {
	case s.move.Phase.inward():
		return refuse(ErrConflict, ExportOfAnImport)
	case s.move.Phase == "":
		return nil
	}
	for _, cl := range slices.Collect(tree.Values(s.clusters)) {
		s.askSurvey(&cl, "", m.Index) // the epoch stays, so a deployment that has moved in since keeps the storage
		s.putCluster(&cl, m)
	}
	s.suspendExpiry(m)
	s.enterMovePhase("", c.By, m)
	return nil
}
