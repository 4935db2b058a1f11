package raftnode

import (
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// refuseDelayed applies [fsm.State.RefuseDelayed] with this leader's clock.
func (n *Node) refuseDelayed(meta fsm.Meta, cmd fsm.Command) (err error) {
	n.View(func(s *fsm.State) { err = s.RefuseDelayed(meta, cmd, fsm.TimeOf(n.cfg.WallClock())) })
	return err
}

// restampIfDelayed returns the entry to submit after an attempt has failed with err. After a refusal
// for its age, the entry gets the leader's time, but only while its caller still waits.
func restampIfDelayed(ctx context.Context, entry []byte, err error) []byte {
	refusal, ok := errors.AsType[*fsm.Refusal](err)
	if !ok || refusal.Reason != fsm.RequestDelayed {
		return entry
	}
	// Read the deadline itself, because after a stall the context's timer may not have fired yet.
	if deadline, ok := ctx.Deadline(); ok && time.Now().After(deadline) {
		return entry
	}
	at, badTime := strconv.ParseInt(refusal.Value, 10, 64)
	meta, cmd, badEntry := fsm.Decode(entry)
	if badTime != nil || badEntry != nil {
		return entry
	}
	meta.At = fsm.Time(at)
	if next, err := fsm.Encode(meta, cmd); err == nil {
		return next
	}
	return entry
}
