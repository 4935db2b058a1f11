package file

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/internal/sleep"
)

// drillsDir is the directory of a site that holds the copies of drills, and nothing else.
const drillsDir = "drills"

var _ driverhost.Driller = (*Driver)(nil)

var errDamaged = errors.New("its replica is damaged: it differs from what replication has read at the source")

// BeginDrill implements [driverhost.Driller]. It copies each replica as a forced failover would find
// it, and compares every block with the sum that replication has taken at the source.
func (d *Driver) BeginDrill(ctx context.Context, req driverhost.DrillRequest) ([]driverhost.DrillCopy, error) {
	target, err := d.drillTarget(req)
	if err != nil {
		return nil, err
	}
	if _, err := target.state(); err != nil {
		return nil, fmt.Errorf("%w: %w", driverhost.ErrTargetUnreachable, err)
	}
	all, until := make([]driverhost.DrillCopy, len(req.Volumes)), time.Now().Add(min(req.Within, d.overdue()))
	for i, v := range req.Volumes {
		one := &drilling{d: d, req: req, volume: v, target: target, Age: -1}
		err := one.run(ctx, until)
		if errors.Is(err, syscall.ENOSPC) || errors.Is(err, driverhost.ErrFenced) || driverhost.Allowed(ctx) != nil {
			return nil, errors.Join(err, driverhost.Allowed(ctx))
		}
		if all[i] = one.DrillCopy; err != nil {
			all[i].Problem = err.Error()
		}
	}
	return all, nil
}

// drillTarget returns the target of a request whose names are safe in a path.
func (d *Driver) drillTarget(req driverhost.DrillRequest) (*site, error) {
	err := errors.Join(checkID("drill", req.ID), d.checkSite(req.Target))
	for _, v := range req.Volumes {
		err = errors.Join(err, checkID("volume", v.StorageID()))
	}
	return d.sites[req.Target], err
}

// drilling is the drill of one volume.
type drilling struct {
	driverhost.DrillCopy

	d      *Driver
	req    driverhost.DrillRequest
	volume driverhost.Volume
	target *site // of the backend, also if the replica is in that of a group
}

func (o *drilling) name() string { return volumePrefix + o.volume.StorageID() }

// run makes and tests the copy of one volume. It waits for a new volume's replica until the given time.
func (o *drilling) run(ctx context.Context, until time.Time) error {
	sites, err := o.d.sitesOf(o.volume.Group)
	if err != nil {
		return err
	}
	holder := sites[o.req.Target]
	if id := o.req.Points[o.volume.ID]; id != "" {
		return o.copyPoint(ctx, pointStore{holder, o.name()}, id)
	}

	for holder.lacksReplica(o.name()) {
		if time.Now().After(until) {
			return fmt.Errorf("it has no complete replica at %s: find out why replication fails", holder.id)
		}
		if err := sleep.For(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}

	var read reading
	err = holder.exclusive(ctx, func(siteState) (err error) { // or a round could change the replica meanwhile
		read, err = o.copyFrom(ctx, holder)
		return err
	})
	return errors.Join(err, o.judgeAge(holder, read))
}

func (s *site) lacksReplica(name string) bool {
	there, _ := exists(s.replica(name))
	return !there
}

// copyFrom makes the copy, and returns the reading of the source that it equals.
func (o *drilling) copyFrom(ctx context.Context, holder *site) (reading, error) {
	if err := holder.complete(ctx, o.name()); err != nil {
		return reading{}, err
	}
	o.Follows = true

	sums, err := holder.readMap(o.name())
	if err != nil {
		return reading{}, errors.Join(fmt.Errorf("its replica cannot be compared: %w", err), holder.markSuspect(o.name()))
	}

	f, err := o.newCopy(sums)
	if err != nil {
		return sums.Source, err
	}
	if err = copyFile(ctx, f, openRead, holder.replica(o.name())); err == nil {
		o.Location = f.Name()
		err = o.examine(ctx, f, sums)
	}
	if errors.Is(err, errDamaged) {
		err = errors.Join(fmt.Errorf("%w: replication now copies it again, so drill again", err), holder.markSuspect(o.name()))
	}
	return sums.Source, errors.Join(err, f.Close())
}

// copyPoint makes the copy from a recovery point.
func (o *drilling) copyPoint(ctx context.Context, store pointStore, id string) error {
	if err := checkID("point", id); err != nil {
		return err
	}
	o.Follows = !store.site.lacksReplica(o.name())
	sums, err := store.read(id)
	if err != nil {
		return err
	}
	o.Age = max(time.Since(time.Unix(0, sums.Source.Read)), 0)

	f, err := o.newCopy(sums)
	if err != nil {
		return err
	}
	if err = store.restore(ctx, id, f); err == nil {
		o.Location = f.Name()
		err = o.examine(ctx, f, sums)
	}
	if err == nil {
		err = o.target.growFile(f.Name(), o.volume.SizeGiB*gib)
	}
	return errors.Join(err, f.Close())
}

// newCopy creates the empty file for a copy with these blocks, if they fit.
func (o *drilling) newCopy(sums blockMap) (*os.File, error) {
	path := o.target.file(drillsDir, o.req.NameOf(o.volume))
	if err := errors.Join(o.target.makeDir(filepath.Dir(path)), remove(path), o.fits(sums)); err != nil {
		return nil, err
	}
	return createSparse(path, 0)
}

func (o *drilling) fits(sums blockMap) error {
	var space unix.Statfs_t
	if err := unix.Statfs(o.target.dir, &space); err != nil {
		return err
	}
	unit := float64(space.Bsize) / gib
	return o.req.Fits(float64(int64(len(sums.Sums))*sums.BlockSize)/gib, float64(space.Bavail)*unit, float64(space.Blocks)*unit)
}

// examine compares a copy with the sums of its source, and then writes to it.
func (o *drilling) examine(ctx context.Context, f *os.File, sums blockMap) error {
	found, err := sums.compare(ctx, f, 0, maxSize)
	if err != nil {
		return err
	}
	o.Equal = found.differing == 0 //mutant:damaged-replica-passes
	o.Compared = sums.Size
	err = o.target.rewriteStart(f)
	if o.Writable = err == nil; !o.Equal {
		return errDamaged
	}
	if err != nil {
		return fmt.Errorf("its copy accepts no write: %w", err)
	}
	return nil
}

// rewriteStart writes the first bytes of a file as they are, and reads them back.
func (d disk) rewriteStart(f *os.File) error {
	before, after := make([]byte, probeSize), make([]byte, probeSize)
	_, errBefore := f.ReadAt(before, 0)
	_, errWrite := f.WriteAt(before, 0)
	_, errAfter := f.ReadAt(after, 0)
	if err := errors.Join(errBefore, errWrite, errAfter, d.sync(f)); err != nil || bytes.Equal(before, after) {
		return err
	}
	return errors.New("other bytes came back")
}

// judgeAge notes how far the replica is behind, and returns an error if replication no longer updates it.
func (o *drilling) judgeAge(holder *site, read reading) error {
	source, path, err := o.d.locate(o.volume, o.req.Token)
	if err != nil {
		return fmt.Errorf("its source cannot be read: %w", err)
	}
	if m, err := source.readSidecar(o.name()); err != nil || !m.Replicated {
		return fmt.Errorf("it is no longer replicated: restore %s from site %s", source.file("meta", o.name()), holder.id)
	}
	fi, err := lstat(path)
	if err != nil {
		return err
	}

	// The replica is as new as the later of its last reading and its recovery point.
	last, _ := holder.lastSync() // without one, the reading alone counts
	round := holder.newestRound(last)
	asOf := time.Unix(0, max(read.Read, 0))
	if point := round.recoveryPoint(o.name()); point.After(asOf) {
		asOf = point
	}
	if o.Age = max(time.Since(asOf), 0); fi.ModTime().Add(settled).Before(asOf) {
		o.Age = 0 // nothing was written since
	}

	if round.isBroken(o.name(), o.d.busyGrace()) {
		return fmt.Errorf("its replica is not being updated: %s", round.Failed[o.name()])
	}
	if o.Age > o.d.overdue() {
		return fmt.Errorf("its replica has not been updated for %s: find out why replication fails", o.Age.Round(time.Second))
	}
	return nil
}

// ConnectDrill implements [driverhost.Driller].
func (d *Driver) ConnectDrill(_ context.Context, req driverhost.DrillRequest) (all []json.RawMessage, err error) {
	target, err := d.drillTarget(req)
	if err != nil {
		return nil, err
	}
	for _, v := range req.Volumes {
		path := target.file(drillsDir, req.NameOf(v))
		if _, err := lstat(path); err != nil {
			return nil, fmt.Errorf("connect the copy of volume %s: %w", v.ID, err)
		}
		info, err := d.connection(target.id, path)
		if err != nil {
			return nil, err
		}
		all = append(all, info)
	}
	return all, nil
}

// EndDrill implements [driverhost.Driller]. Only the target must answer, because this drill has
// left nothing elsewhere.
func (d *Driver) EndDrill(ctx context.Context, req driverhost.DrillRequest) error {
	target, err := d.drillTarget(req)
	if err != nil {
		return err
	}
	st, err := d.current().state()
	if err == nil {
		err = st.admit(d.current().id, req.Token)
	}
	if errors.Is(err, driverhost.ErrFenced) { // the copies may be those of another deployment
		return err
	}
	for _, s := range d.sites {
		if err := s.dropCopies(ctx); err != nil && s == target {
			return fmt.Errorf("remove the copies at site %s: %w", s.id, err)
		}
	}
	return nil
}

func (s *site) dropCopies(ctx context.Context) error {
	if _, err := s.state(); err != nil {
		return err
	}
	names, err := listNames(s.file(drillsDir), func(string) bool { return true })
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for i := 0; err == nil && i < len(names); i++ {
		if err = driverhost.Allowed(ctx); err == nil {
			err = remove(s.file(drillsDir, names[i]))
		}
	}
	if err != nil {
		return err
	}
	return s.syncDir(s.file(drillsDir))
}
