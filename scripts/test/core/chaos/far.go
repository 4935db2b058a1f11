package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"time"

	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// moveApart puts each node at a site of its own for the rest of the run. A round trip takes 100 to
// 200 ms, and each way loses one packet in a hundred.
func (w *world) moveApart() {
	var all []int
	for _, n := range w.lab.Nodes {
		all = append(all, n.ID)
	}
	w.lab.Network.Break(lab.Rule{From: all, To: all, Delay: 50 * time.Millisecond, Loss: 0.01})
}

// calmFor is how long far nodes are watched before the first fault.
const calmFor = time.Minute

// stayCalm returns an error if an election or the end of a lease comes without a fault.
func stayCalm(ctx context.Context, w *world) error {
	before, err := w.upsets()
	if err != nil {
		return err
	}
	wait(ctx, calmFor)
	after, err := w.upsets()
	if err == nil && after != before {
		return fmt.Errorf("%d elections and %d expired leases without a fault: see the logs of the nodes", after.elections-before.elections, after.leases-before.leases)
	}
	return err
}

type upsets struct{ elections, leases int }

func (w *world) upsets() (all upsets, err error) {
	for _, n := range w.lab.Nodes {
		log, err := os.ReadFile(n.Log())
		if err != nil {
			return all, err
		}
		all.elections += bytes.Count(log, []byte("coordinator: leading"))
		all.leases += bytes.Count(log, []byte("lease expired"))
	}
	if all.elections == 0 {
		return all, fmt.Errorf("no log in %s names an election, not even the first", w.options.Dir)
	}
	return all, nil
}
