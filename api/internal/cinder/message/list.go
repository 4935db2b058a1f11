package message

import (
	"iter"
	"slices"

	"github.com/lockstep-storage/lockstep/api/internal/cinder/kit"
	"github.com/lockstep-storage/lockstep/fsm"
)

// listedMessages returns the source of a list's rows: failures, notes, warnings about groups, and the outcomes
// of failovers, newest first. Messages about retained volumes precede them.
func listedMessages(x *kit.Exchange, p kit.Page) func(before uint64) iter.Seq[message] {
	return func(before uint64) iter.Seq[message] {
		var marker message
		if before != 0 { // the messages about one failover share a number, which therefore is no position
			marker, _ = messageWith(x.State, p.Marker)
		}
		warnings := slices.Concat(retentionMessages(x.State, p.Filters["project_id"]), groupMessages(x.State))
		warnings = slices.DeleteFunc(warnings, func(m message) bool { return before != 0 && m.Number >= before })
		outcomes := newSwitchHistory(x.State).messagesAfter(marker, candidateVolumes(x, p))
		stored := mergeNewestFirst(failureMessages(x.State, before), noteMessages(x.State, before))
		return mergeNewestFirst(outcomes, mergeNewestFirst(stored, slices.Values(warnings)))
	}
}

// candidateVolumes narrows the volumes to those that a list can be about. It ends with the request.
func candidateVolumes(x *kit.Exchange, p kit.Page) volumeSource {
	return func(before uint64) iter.Seq[fsm.Volume] {
		volumes := x.State.Volumes(before)
		if project, ok := p.Filters["project_id"]; ok {
			volumes = x.State.VolumesWith(fsm.ByProject, project, before)
		}
		return func(yield func(fsm.Volume) bool) {
			volumes(func(v fsm.Volume) bool { return x.Context().Err() == nil && yield(v) })
		}
	}
}

func failureMessages(state *fsm.State, before uint64) iter.Seq[message] {
	return func(yield func(message) bool) {
		for f := range state.Failures(before) {
			if isShown(state, &f) && !yield(messageOf(state, f)) {
				return
			}
		}
	}
}

// isShown reports whether a failure has a message. To its owner, a retained volume no longer exists.
func isShown(state *fsm.State, f *fsm.Failure) bool {
	v, _ := state.Volume(f.VolumeID)
	return !f.Dismissed && !v.Retained()
}

// mergeNewestFirst merges two sequences whose numbers descend.
func mergeNewestFirst(one, other iter.Seq[message]) iter.Seq[message] {
	return func(yield func(message) bool) {
		next, stop := iter.Pull(other)
		defer stop()
		pending, more := next()
		for m := range one {
			for more && pending.Number > m.Number {
				if !yield(pending) {
					return
				}
				pending, more = next()
			}
			if !yield(m) {
				return
			}
		}
		for more && yield(pending) {
			pending, more = next()
		}
	}
}
