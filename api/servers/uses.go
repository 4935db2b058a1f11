package servers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// FindUses asks Nova which servers have the volumes whose use is in doubt. It omits a volume whose
// server does not answer or is changing its volumes, and returns the others with the first error.
func FindUses(ctx context.Context, nova Compute, state *fsm.State) ([]fsm.VolumeUse, error) {
	isInDoubt := func(volume string) bool {
		doubt, _ := state.Doubt(volume)
		return doubt.Use
	}

	// Only a complete list proves that no server has a volume.
	listed, _, err := nova.Servers(ctx, time.Time{})
	if err != nil {
		return nil, fmt.Errorf("list servers: %w", err)
	}
	found := usesFound{known: map[string]bool{}, servers: map[string][]fsm.ServerUse{}, unclear: map[string]bool{}}
	var holders []Server
	for _, s := range listed {
		switch {
		case s.State == Deleted:
		case s.State == unknown || s.State == "":
			return nil, fmt.Errorf("list servers: %w", ErrCellDown)
		case slices.ContainsFunc(s.Volumes, isInDoubt):
			holders = append(holders, s)
		}
		found.known[s.ID] = true
	}
	forEachParallel(holders, func(s Server) {
		attachments, err := nova.Attachments(ctx, s.ID)
		found.add(&s, attachments, err)
	})

	var uses []fsm.VolumeUse
	for doubt := range state.Doubts() {
		if !doubt.Use || found.unclear[doubt.VolumeID] {
			continue
		}
		if use, isConfirmed := found.useOf(state, doubt.VolumeID); isConfirmed {
			uses = append(uses, use)
		}
	}
	return uses, found.err
}

// usesFound collects Nova's answers for [FindUses].
type usesFound struct {
	known map[string]bool // the servers that Nova has listed

	mu      sync.Mutex
	servers map[string][]fsm.ServerUse // by volume
	unclear map[string]bool            // by volume
	err     error
}

// add records the attachments of a server, or the error of the request for them.
func (f *usesFound) add(s *Server, attachments map[string]string, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, volume := range s.Volumes {
		if id := attachments[volume]; id != "" && err == nil {
			f.servers[volume] = append(f.servers[volume], fsm.ServerUse{Instance: s.ID, ProjectID: s.Project, AttachmentID: id})
			continue
		}
		f.unclear[volume] = true
		cause := cmp.Or(err, errors.New("it names no attachment for volume "+volume))
		f.err = cmp.Or(f.err, fmt.Errorf("ask for the attachments of server %s: %w", s.ID, cause))
	}
}

// useOf compares Nova's answers about a volume with its records. Nova cannot confirm a volume whose only
// client it does not list: that may be a deleted server, or no server at all.
func (f *usesFound) useOf(state *fsm.State, volume string) (use fsm.VolumeUse, isConfirmed bool) {
	use = fsm.VolumeUse{VolumeID: volume, Servers: f.servers[volume]}
	v, _ := state.Volume(volume)
	isTaken := len(use.Servers) > 0 && !v.Multiattach
	hasUnlistedClient := false
	restore, _ := state.Recovered()
	for _, a := range state.Attachments(volume) {
		isCurrent := slices.ContainsFunc(use.Servers, func(s fsm.ServerUse) bool { return s.AttachmentID == a.ID })

		// An attachment stays if its client may not be Nova, or if a move since the restore has created it.
		switch {
		case isCurrent || a.CreatedAt >= restore.At:
		case f.known[a.Instance] || isTaken:
			use.Ended = append(use.Ended, a.ID)
		default:
			hasUnlistedClient = true
		}
	}
	return use, len(use.Servers) > 0 || !hasUnlistedClient
}
