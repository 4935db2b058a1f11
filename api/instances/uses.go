package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/fsm"
)

// FindUses asks Nova which servers have the volumes whose use is in doubt. It omits a volume whose
// server does not answer or is changing its volumes, and returns the others with the first error.
func FindUses(ctx context.Context, nova Compute, state *fsm.State) ([]fsm.VolumeUse, error) {
	// Only a complete list proves that no server has a volume.
	listed, err := listServersAfresh(ctx, nova)
	if err != nil {
		return nil, fmt.Errorf("list servers: %w", err)
	}

	// Only the servers whose attachments the log must take cost a further request.
	found := usesFound{state: state, known: map[string]bool{}, servers: map[string][]fsm.ServerUse{}, unclear: map[string]bool{}}
	var holders []Server
	for _, s := range listed {
		switch {
		case s.State == Deleted:
		case s.State == unknown || s.State == "":
			return nil, fmt.Errorf("list servers: %w", ErrCellDown)
		case slices.ContainsFunc(s.Volumes, func(volume string) bool { return found.takesAttachment(&s, volume) }):
			holders = append(holders, s)
		default:
			found.add(&s, nil, nil)
		}
		found.known[s.ID] = true
	}
	forEachParallel(holders, func(s Server) {
		attachments, err := nova.Attachments(ctx, s.ID)
		found.add(&s, attachments, err)
	})

	// Report each doubt that Nova's answers settle.
	var uses []fsm.VolumeUse
	for doubt := range state.Doubts() {
		if !doubt.Use || found.unclear[doubt.VolumeID] {
			continue
		}
		if use, isConfirmed := found.useOf(doubt); isConfirmed {
			uses = append(uses, use)
		}
	}
	return uses, found.err
}

// usesFound collects Nova's answers for [FindUses].
type usesFound struct {
	state *fsm.State
	known map[string]bool // the servers that Nova has listed

	mu      sync.Mutex
	servers map[string][]fsm.ServerUse // by volume
	unclear map[string]bool            // by volume
	err     error
}

// takesAttachment reports whether the log must get the attachment that Nova has for a server and a volume.
//
// A recent record may be newer than Nova's database. Nova then overrules no attachment, owner or deletion,
// because the recovery of instances relies on those: see planner_log.go.
func (f *usesFound) takesAttachment(s *Server, volume string) bool {
	doubt, _ := f.state.Doubt(volume)
	if !doubt.Use || !doubt.Recent {
		return doubt.Use
	}
	v, _ := f.state.Volume(volume)
	isFree := v.Status == fsm.StatusAvailable && !v.Retained() && len(f.state.Attachments(volume)) == 0
	return isFree && v.ProjectID == s.Project
}

// add records the attachments of a server, or the error of the request for them.
func (f *usesFound) add(s *Server, attachments map[string]string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, volume := range s.Volumes {
		use := fsm.ServerUse{Instance: s.ID, ProjectID: s.Project}
		if f.takesAttachment(s, volume) {
			use.AttachmentID = attachments[volume]
			if use.AttachmentID == "" || err != nil {
				f.unclear[volume] = true
				cause := cmp.Or(err, errors.New("it names no attachment for volume "+volume))
				f.err = cmp.Or(f.err, fmt.Errorf("ask for the attachments of server %s: %w", s.ID, cause))
				continue
			}
		}
		f.servers[volume] = append(f.servers[volume], use)
	}
}

// useOf compares Nova's answers about a volume with its records. Nova cannot confirm a volume whose only
// client it does not list: that may be a deleted server, or no server at all.
func (f *usesFound) useOf(doubt fsm.Doubt) (use fsm.VolumeUse, isConfirmed bool) {
	volume := doubt.VolumeID
	use = fsm.VolumeUse{VolumeID: volume, Servers: f.servers[volume]}
	v, _ := f.state.Volume(volume)
	isTaken := len(use.Servers) > 0 && !v.Multiattach
	hasUnlistedClient := false
	restore, _ := f.state.Recovered()
	for _, a := range f.state.Attachments(volume) {
		isCurrent := slices.ContainsFunc(use.Servers, func(s fsm.ServerUse) bool { return s.AttachmentID == a.ID })

		// An attachment stays if its client may not be Nova, or if a move since the restore has created it.
		switch {
		case isCurrent || a.CreatedAt >= restore.At:
		case doubt.Recent: // see [usesFound.takesAttachment]
			hasUnlistedClient = hasUnlistedClient || !f.known[a.Instance]
		case f.known[a.Instance] || isTaken:
			use.Ended = append(use.Ended, a.ID)
		default:
			hasUnlistedClient = true
		}
	}
	return use, len(use.Servers) > 0 || !hasUnlistedClient
}
