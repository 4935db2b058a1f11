package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/scripts/internal/history"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/evidence"
	"github.com/lockstep-storage/lockstep/scripts/test/core/chaos/lab"
)

// convergeWithin is how long the deployment may take after the last fault to end every
// failover and every operation, and to tell every member the site.
const convergeWithin = 90 * time.Second

// finish waits until the deployment has converged, then records its final state.
func (w *world) finish(ctx context.Context, all []*host) {
	began := time.Now()
	final := &w.seen.Final
	if err := w.converge(ctx); err != nil {
		final.Converged = err.Error()
	}
	final.Took = time.Since(began)
	w.say("converged after %v %s", final.Took.Round(10*time.Millisecond), final.Converged)
	if err := w.look(ctx, final); err != nil {
		final.Converged += " look: " + err.Error()
	}
	w.resolve()
	for _, h := range all {
		h.readAll(ctx)
	}
}

// converge waits for the deployment to converge. If a failover has left the gates closed,
// it first opens them with another one, as an operator would.
func (w *world) converge(ctx context.Context) error {
	for _, n := range w.lab.Nodes {
		n.Signal(syscall.SIGCONT, lab.Agent|lab.Drivers)
		if err := n.Start(ctx); err != nil {
			return err
		}
	}
	if err := await(ctx, convergeWithin, w.ended); err != nil {
		return err
	}
	cl, err := w.all.Cluster(ctx, lab.Cluster)
	if err != nil {
		return err
	}
	if cl.Held {
		f, err := w.settle(ctx, cl.ActiveBackendID, client.Forced, convergeWithin)
		w.seen.Final.Reopened = fmt.Sprintf("%s: %s %s", f.ID, f.Phase, f.Error)
		if err != nil {
			return fmt.Errorf("open the gates: %w", err)
		}
	}
	if cl.Frozen {
		if err := w.all.Thaw(ctx, client.Subject{Cluster: lab.Cluster}); err != nil {
			return fmt.Errorf("thaw: %w", err)
		}
	}
	return await(ctx, convergeWithin, w.settled)
}

// ended returns nil once no failover is unfinished.
func (w *world) ended(ctx context.Context) error {
	cl, err := w.all.Cluster(ctx, lab.Cluster)
	if err != nil {
		return err
	}
	if cl.Failover != "" {
		return fmt.Errorf("failover %s is unfinished", cl.Failover)
	}
	return nil
}

// settled returns nil once every member has been told the site, every node knows it, and
// no volume is changing.
func (w *world) settled(ctx context.Context) error {
	cl, err := w.all.Cluster(ctx, lab.Cluster)
	if err != nil {
		return err
	}
	for _, m := range cl.Members {
		if m.State != client.StateCurrent {
			return fmt.Errorf("%s is %s: %s", m.Host, m.State, m.Reported.Error)
		}
	}
	for i := range w.nodes {
		if v := w.view(ctx, i); v.Ready != "" || v.Epoch != cl.Epoch {
			return fmt.Errorf("%s is at epoch %d, not %d: %s", v.Node, v.Epoch, cl.Epoch, v.Ready)
		}
	}
	for v, err := range w.all.Volumes(ctx) {
		if err != nil {
			return err
		}
		switch fsm.VolumeStatus(v.Status) { //nolint:exhaustive // the other statuses are final
		case fsm.StatusCreating, fsm.StatusDeleting, fsm.StatusExtending:
			return fmt.Errorf("volume %s is %s", v.ID, v.Status)
		}
	}
	return nil
}

// view returns the cluster as the node with index i knows it.
func (w *world) view(ctx context.Context, i int) evidence.NodeView {
	v := evidence.NodeView{Node: w.lab.Nodes[i].Name}
	if err := w.nodes[i].Ready(ctx); err != nil {
		v.Ready = err.Error()
	}
	all, _, err := w.stale(ctx, i)
	if err != nil {
		v.Ready += " " + err.Error()
	}
	for _, cl := range all {
		v.Epoch, v.Site = cl.Epoch, cl.ActiveBackendID
	}
	return v
}

// look records the final state of the deployment.
func (w *world) look(ctx context.Context, final *evidence.Final) (err error) {
	if final.Cluster, err = w.all.Cluster(ctx, lab.Cluster); err != nil {
		return err
	}
	for i := range w.nodes {
		final.Nodes = append(final.Nodes, w.view(ctx, i))
	}
	for f, err := range w.all.Failovers(ctx, "") {
		if err != nil {
			return err
		}
		final.Failovers = append(final.Failovers, f)
	}
	for v, err := range w.all.Volumes(ctx) {
		if err != nil {
			return err
		}
		final.Volumes = append(final.Volumes, v)
		final.Files = append(final.Files, w.file(v.ID))
	}
	for s, err := range w.all.Snapshots(ctx) {
		if err != nil {
			return err
		}
		final.Snapshots = append(final.Snapshots, s)
	}
	return nil
}

// file describes the file of a volume at the active site.
func (w *world) file(volume string) evidence.File {
	fi, err := os.Stat(filepath.Join(w.lab.SiteDir(w.seen.Final.Cluster.ActiveBackendID), "volumes", "volume-"+volume))
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			w.say("%v", err)
		}
		return evidence.File{Volume: volume, Bytes: -1}
	}
	return evidence.File{Volume: volume, Bytes: fi.Size()}
}

// resolve finds the object of each request that got no answer. A request without an object
// had no visible effect.
func (w *world) resolve() {
	ids := map[string]string{}
	for _, f := range w.seen.Final.Failovers {
		ids[f.Reason] = f.ID
	}
	for _, v := range w.seen.Final.Volumes {
		ids[v.Name] = v.ID
	}
	for _, s := range w.seen.Final.Snapshots {
		ids[s.Name] = s.ID
	}
	var known []history.Operation
	for i, op := range w.seen.Operations {
		name, unknown := w.named[i]
		if !unknown {
			known = append(known, op)
			continue
		}
		if id, found := ids[name]; found {
			op.Request.ID = id
			known = append(known, op)
		}
	}
	w.seen.Operations = known
}

// readAll reads every slot at the active site.
func (h *host) readAll(ctx context.Context) {
	if !h.attach(ctx) {
		return
	}
	for _, v := range h.volumes {
		for number := range slots {
			if err := h.use(ctx, slot{v, number}, false); err != nil {
				h.w.assert("data", "volume "+v, "slot %d cannot be read at %s: %v", number, h.site, err)
			}
		}
	}
}
