package main

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
)

const (
	leasePath  = "/lease"
	renewEvery = 440 * time.Millisecond // a fifth of the lease of lockstep dev
)

// renewLease sends the messages that a member's lease needs, until ctx ends. Nothing depends on
// the answer, so it ignores errors.
func renewLease(ctx context.Context, r *raft.Raft, base int) {
	for tick := time.Tick(renewEvery); ctx.Err() == nil; <-tick {
		_, id := r.LeaderWithID()
		leader, unknown := strconv.Atoi(string(id))
		switch {
		case r.State() == raft.Leader:
			_ = r.VerifyLeader().Error()
		case unknown == nil:
			_ = call(ctx, http.MethodPost, fmt.Sprint("http://127.0.0.1:", base+leader, leasePath), nil)
		}
	}
}
