package file

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Stats measures the file system of the active site, and how closely every other site
// follows it. An error concerns the active site. Stats then still returns the targets,
// because that is when they matter.
func (d *Driver) Stats(ctx context.Context) (driverhost.Stats, error) {
	parts := d.committedParts()
	s := d.sites[parts[0].home]
	out := driverhost.Stats{At: time.Now(), Offers: map[string][]string{"thin_provisioning_support": {"True"}, "multiattach": {"True"}}}
	for _, id := range s.peers {
		out.Targets = append(out.Targets, d.targetStats(s, d.sites[id], out.At))
	}

	for _, p := range parts[1:] {
		if p.home == s.id {
			d.includeGroup(&out, p)
			continue
		}
		for _, id := range p.sites[p.home].peers {
			t := d.targetStats(p.sites[p.home], p.sites[id], out.At)
			t.Group = p.group
			out.Groups = append(out.Groups, t)
		}
	}

	out.Replicas = d.replicaStats(parts)
	requireReplicas(out.Targets, out.Replicas)
	requireReplicas(out.Groups, out.Replicas)
	out.Strays = d.strays(ctx, parts)
	out.SetupFaults = d.emptySiteFaults(out.Targets)

	if s.storage.isHanging() { // Statfs would hang, too
		if _, err := s.state(); err != nil {
			return out, err
		}
	}
	var fs unix.Statfs_t
	if err := unix.Statfs(s.dir, &fs); err != nil {
		err = fmt.Errorf("stats of site %s: %w", s.id, err)
		if errors.Is(err, os.ErrNotExist) {
			err = s.notSetUp(err)
		}
		return out, err
	}
	out.TotalCapacityGiB = float64(fs.Blocks) * float64(fs.Bsize) / gib
	out.FreeCapacityGiB = float64(fs.Bavail) * float64(fs.Bsize) / gib
	return out, s.usable(&fs)
}

// emptySiteFaults returns a fault for each failing target whose directory holds no site.
func (d *Driver) emptySiteFaults(targets []driverhost.TargetStats) (faults []driverhost.SetupFault) {
	for _, t := range targets {
		if s := d.sites[t.BackendID]; !t.Healthy && s.isEmpty() {
			faults = append(faults, driverhost.SetupFault{
				Code: driverhost.SetupEmptySite, BackendID: s.id,
				Message: "no site is set up in " + s.dir, Remedy: "mount its file system",
			})
		}
	}
	return faults
}

// requireReplicas fails the targets with broken replicas that no list names. Their lag would pass for that
// of all volumes.
func requireReplicas(targets []driverhost.TargetStats, replicas []driverhost.ReplicaStats) {
	for i, t := range targets {
		isOfTarget := func(r driverhost.ReplicaStats) bool { return r.BackendID == t.BackendID }
		if t.Unhealthy > 0 && !slices.ContainsFunc(replicas, isOfTarget) {
			targets[i] = driverhost.TargetStats{BackendID: t.BackendID, Group: t.Group, Lag: -1, Error: t.Error}
		}
	}
}

// includeGroup makes each target as bad as it is for a group at the active site. Until its first
// round has ended, a group counts like a new volume, and delays the next round of the backend.
func (d *Driver) includeGroup(out *driverhost.Stats, p part) {
	src := p.sites[p.home]
	if st, err := src.state(); err == nil && st.Role != roleActive {
		return // a failover is under way, or has omitted a deleted group
	}

	for i := range out.Targets {
		t := &out.Targets[i]
		dst := p.sites[t.BackendID]
		r, _ := d.readTarget(src, dst) // the round has the same error
		if r.Tried.IsZero() && d.faults.ofLink(dst.dir) == "" {
			continue
		}

		g := d.targetStats(src, dst, out.At)
		if !r.Tried.IsZero() && g.LastSync.Before(t.LastSync) {
			t.LastSync, t.Lag = g.LastSync, g.Lag
		}
		if (t.Healthy && !g.Healthy) || (t.Error == "" && g.Error != "") {
			t.Healthy = g.Healthy
			t.Error = fmt.Sprintf("group %s: %s", p.group, g.Error)
		}
		t.Unhealthy += g.Unhealthy
	}
}

// usable returns why the active site cannot be used. It does not write to the site.
func (s *site) usable(fs *unix.Statfs_t) error {
	_, err := s.state()
	switch {
	case errors.Is(err, os.ErrNotExist):
		return s.notSetUp(err)
	case err != nil:
		return err
	case fs.Bavail == 0:
		return fmt.Errorf("site %s: no space is left in %s: delete volumes or add space; volumes can be read and deleted", s.id, s.dir)
	}
	return s.writable()
}

// writable returns why the directory of the site cannot be written to. It does not write
// to it.
func (s *site) writable() error {
	var fs unix.Statfs_t
	if err := unix.Statfs(s.dir, &fs); err != nil {
		return fmt.Errorf("site %s: %s: %w", s.id, s.dir, err)
	}
	if fs.Flags&unix.ST_RDONLY != 0 {
		return fmt.Errorf("site %s: %s is mounted read-only", s.id, s.dir)
	}
	for _, dir := range []string{s.dir, s.file("volumes")} {
		if err := unix.Access(dir, unix.R_OK|unix.W_OK|unix.X_OK); err != nil {
			return fmt.Errorf("site %s: read and write %s: %w", s.id, dir, err)
		}
	}
	return nil
}

// A target no longer counts as healthy after this many intervals without a complete
// round, but never before overdueAtLeast has passed.
const (
	overdueIntervals = 10
	overdueAtLeast   = 30 * time.Second
)

func (d *Driver) overdue() time.Duration {
	return max(overdueAtLeast, overdueIntervals*d.cfg.ReplicationInterval)
}

// busyGrace is how long a volume may be too busy to copy before its replica counts as broken. It ends
// well before the link is overdue.
func (d *Driver) busyGrace() time.Duration { return d.overdue() / 3 }

func (d *Driver) targetStats(src, dst *site, now time.Time) driverhost.TargetStats {
	t := driverhost.TargetStats{BackendID: dst.id, Lag: -1}
	r, err := d.readTarget(src, dst)
	t.LastSync = r.Started

	// If only single replicas have failed in the last round, the link works for the others.
	newest := dst.newestRound(r)
	isPartial := len(newest.Failed) > 0 && !newest.Started.Before(r.Tried)
	if isPartial {
		t.LastSync, t.Unhealthy = newest.summarize(d.busyGrace())
	}
	if !t.LastSync.IsZero() {
		t.Lag = max(0, now.Sub(t.LastSync))
	}

	switch fault, idle := d.faults.ofLink(dst.dir), now.Sub(newest.Started); {
	case err != nil:
		t.Error = err.Error()
	case r.Error != "" && !isPartial:
		t.Error = r.Error
	case fault != "":
		t.Error = fault
	case t.LastSync.IsZero():
		t.Error = "no complete copy yet"
	case idle > d.overdue():
		t.Error = fmt.Sprintf("no complete round of replication for %s", idle.Round(time.Second))
	}
	t.Healthy = t.Error == ""
	if broken := newest.fault(d.busyGrace()); t.Healthy && broken != nil {
		t.Error = outcome(broken)
	}
	return t
}

// readTarget returns what a target has recorded about its rounds from the source. It
// ignores a record about another source.
func (d *Driver) readTarget(src, dst *site) (syncRecord, error) {
	st, err := dst.state()
	if errors.Is(err, os.ErrNotExist) {
		err = dst.notSetUp(err)
	}
	if err != nil {
		return syncRecord{}, err
	}
	if st.opened() {
		return syncRecord{}, fmt.Errorf("site %s is %s, not a replica", dst.id, st.Role)
	}
	r, err := dst.lastSync()
	if err != nil {
		return syncRecord{}, fmt.Errorf("site %s: %s: %w", dst.id, dst.file("synced"), err)
	}
	if r.Source != src.id {
		return syncRecord{}, nil
	}
	return r, nil
}
