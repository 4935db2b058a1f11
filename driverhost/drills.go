package driverhost

import (
	"context"
	"encoding/json"
	"fmt"
	"syscall"
	"time"
)

// Driller is a driver with the capability Drill. Its calls change no data of a volume or a replica,
// disconnect no instance, and raise no token at the target. A failover waits for their end, so they
// must return soon after their context ends. A cluster has one drill at a time.
type Driller interface {
	// BeginDrill makes a writable copy of each volume's replica at req.Target, and compares some
	// of it with the volume. It returns one result for each volume, in their order. A repeated
	// call makes the copies anew. An error is about the whole call, as that of [DrillRequest.Fits].
	BeginDrill(ctx context.Context, req DrillRequest) ([]DrillCopy, error)

	// ConnectDrill returns the connection info of each volume's copy, in their order, and in the
	// form of [Driver].InitializeConnection. It fails if a copy does not exist.
	ConnectDrill(ctx context.Context, req DrillRequest) ([]json.RawMessage, error)

	// EndDrill removes all that any drill has left, at all sites, because a restored log may have
	// forgotten one. Its request has no volumes, and its target may be the active site by now. The
	// agent repeats it until it succeeds.
	EndDrill(ctx context.Context, req DrillRequest) error
}

// DrillRequest are the parameters of the calls of a drill.
type DrillRequest struct {
	Token   Token
	ID      string        // UUID of the drill
	Target  string        // the site that gets the copies
	Volumes []Volume      // some of the drill's volumes; each has a Site other than Target
	Within  time.Duration // how long the call may wait for replication
	Reserve float64       // share of the target's capacity that must stay free, from 0 to 1

	// Points has, by volume ID, the recovery point whose data a copy must have in place of the replica's. Only a
	// [PointKeeper] gets any. The target has confirmed them, so the call need not wait for replication.
	Points map[string]string
}

// NameOf returns the name for the copy of a volume.
func (r DrillRequest) NameOf(v Volume) string { return "drill-" + r.ID + "-" + v.ID }

// Fits returns an error that wraps [syscall.ENOSPC] if copies would take the reserve of the target.
func (r DrillRequest) Fits(needGiB, freeGiB, totalGiB float64) error {
	reserve := r.Reserve * totalGiB
	if freeGiB-needGiB < reserve { //mutant:drill-fills-the-target
		return fmt.Errorf("%w: the copies need %.1f GiB at site %s, which has %.1f GiB free "+
			"and keeps %.1f GiB for replication: add space, or drill only a sample of the volumes",
			syscall.ENOSPC, needGiB, r.Target, freeGiB, reserve)
	}
	return nil
}

// DrillCopy is what a drill has found out about one volume.
type DrillCopy struct {
	Follows  bool          // a forced failover would promote the replica, whatever it holds
	Location string        // of the copy, for people and without secrets; empty without a copy
	Writable bool          // the copy has taken a write
	Equal    bool          // it has the volume's bytes, as far as they were compared
	Compared int64         // bytes
	Age      time.Duration // how far the replica was behind, at most; negative if unknown
	Problem  string        // what is wrong and how to fix it; the agent keeps 255 bytes
}
