package instances

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/lockstep-storage/lockstep/fsm"
)

// After a state restore, the log may be wrong about which servers use a volume: see [fsm.Doubt]. This file gets
// the answer from Nova.

// ErrUsesUnclear means that Nova has listed its servers, but has not told the attachments of one.
var ErrUsesUnclear = errors.New("the use of a volume is unclear")

// FindUses asks Nova which servers have the volumes whose use is in doubt. It omits a volume if the request for its
// server fails, or if two lists disagree about it. It returns the other volumes with the first error.
func FindUses(ctx context.Context, nova Compute, state *fsm.State) ([]fsm.VolumeUse, error) {
	listed, disputed, err := listServersTwice(ctx, nova)
	if err != nil {
		return nil, fmt.Errorf("list servers: %w", err)
	}

	// Record what the list shows. Only a server whose attachment id the log needs costs a further request.
	found := usesFound{
		state:   state,
		known:   map[string]bool{},
		servers: map[string][]fsm.ServerUse{},
		unclear: disputed,
	}
	var toAsk []Server
	for _, s := range listed {
		needsAttachmentID := func(volume string) bool { return found.takesAttachment(&s, volume) }
		switch {
		case s.State == Deleted: // it uses no volume
		case s.State == unknown || s.State == "":
			return nil, fmt.Errorf("list servers: %w", ErrCellDown)
		case slices.ContainsFunc(s.Volumes, needsAttachmentID):
			toAsk = append(toAsk, s)
		default:
			found.add(&s, nil, nil)
		}
		found.known[s.ID] = true
	}

	forEachParallel(toAsk, func(s Server) {
		attachments, err := nova.Attachments(ctx, s.ID)
		found.add(&s, attachments, err)
	})

	// Report each volume in doubt for which Nova has given a clear answer.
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

// SoftDeletedLister is a [Compute] that can list the servers which their owners can still restore.
type SoftDeletedLister interface {
	// SoftDeletedServers lists those of all projects. [Compute.Servers] has them only among the changes.
	SoftDeletedServers(ctx context.Context) ([]Server, error)
}

// listServersTwice returns the servers that either of two lists has, and the volumes whose servers differ between
// them. Nova omits the servers or the volumes of a cell whose query fails, so one list proves no volume to be free.
func listServersTwice(ctx context.Context, nova Compute) (all []Server, disputed map[string]bool, err error) {
	first, err := listWithSoftDeleted(ctx, nova)
	if err != nil {
		return nil, nil, err
	}
	second, err := listWithSoftDeleted(ctx, nova)
	if err != nil {
		return nil, nil, err
	}

	merged := maps.Clone(first)
	maps.Copy(merged, second)
	disputed = map[string]bool{}
	for _, id := range slices.Sorted(maps.Keys(merged)) {
		all = append(all, merged[id])
		before := first[id].Volumes
		after := second[id].Volumes
		for _, volume := range slices.Concat(before, after) {
			if !slices.Contains(before, volume) || !slices.Contains(after, volume) {
				disputed[volume] = true
			}
		}
	}
	return all, disputed, nil
}

// listWithSoftDeleted returns all servers that may have a volume, by id.
func listWithSoftDeleted(ctx context.Context, nova Compute) (map[string]Server, error) {
	listed, err := listServersAfresh(ctx, nova)
	if lister, ok := nova.(SoftDeletedLister); ok && err == nil {
		var restorable []Server
		restorable, err = lister.SoftDeletedServers(ctx)
		listed = slices.Concat(listed, restorable)
	}
	byID := make(map[string]Server, len(listed))
	for _, s := range listed {
		byID[s.ID] = s
	}
	return byID, err
}

// usesFound collects Nova's answers for [FindUses].
type usesFound struct {
	state *fsm.State
	known map[string]bool // the servers that Nova has listed

	mu      sync.Mutex
	servers map[string][]fsm.ServerUse // by volume
	unclear map[string]bool            // the volumes without a clear answer
	err     error                      // of the first request that has failed
}

// takesAttachment reports whether the log must get the attachment that Nova has for a server and a volume.
//
// If the volume's records are recent, they may be newer than Nova's database. Nova's answer then overrules no
// attachment, owner or deletion, because instance recovery relies on those: see planner_log.go.
func (f *usesFound) takesAttachment(s *Server, volume string) bool {
	doubt, _ := f.state.Doubt(volume)
	if !doubt.Use {
		return false
	}
	if !doubt.Recent {
		return true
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
				f.err = cmp.Or(f.err, fmt.Errorf("%w: ask for the attachments of server %s: %w", ErrUsesUnclear, s.ID, cause))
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
	restore, _ := f.state.Recovered()

	// Find the attachments that have ended, and whether any other one may belong to a client outside Nova.
	hasUnlistedClient := false
	for _, a := range f.state.Attachments(volume) {
		isCurrent := slices.ContainsFunc(use.Servers, func(s fsm.ServerUse) bool { return s.AttachmentID == a.ID })
		isNewerThanRestore := a.CreatedAt >= restore.At
		if isCurrent || isNewerThanRestore {
			continue
		}

		switch {
		case doubt.Recent: // Nova ends no attachment, see [usesFound.takesAttachment]
			hasUnlistedClient = hasUnlistedClient || !f.known[a.Instance]
		case f.known[a.Instance] || isTaken:
			use.Ended = append(use.Ended, a.ID)
		default:
			hasUnlistedClient = true
		}
	}
	return use, len(use.Servers) > 0 || !hasUnlistedClient
}
