//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// Stats implements [driverhost.Driver]. What it says about a replica comes from the site of its
// volume. The mirror daemons report there every 30 s.
func (d *Driver) Stats(ctx context.Context) (driverhost.Stats, error) {
	told, s := d.lastTold(), d.current()
	other := d.otherThan(s.id)
	var there sight
	var wg sync.WaitGroup
	if other != nil {
		wg.Go(func() { there = other.glance(ctx) })
	}
	m, err := ask(ctx, func() (measured, error) { return d.measureSite(ctx, s) })
	wg.Wait()
	if err != nil {
		err = fmt.Errorf("stats of site %s: %w", s.id, err)
		m = measured{stats: driverhost.Stats{At: time.Now()}, here: sight{site: s.id, err: err}}
	}
	if other == nil {
		return m.stats, err
	}
	strays, away := d.strays(m.here, there, told), d.strays(there, m.here, told)
	lives := func(name string) bool { return !there.standing(name, told).due }
	m.stats.Targets = []driverhost.TargetStats{d.target(other.id, "", m.here.progress(lives, strays, m.unsealed).without(d.turnedOff(m.here, told)))}
	for _, group := range slices.Sorted(maps.Keys(*cmp.Or(told.Groups, &driverhost.GroupSites{}))) {
		if told.SiteOf(group) == other.id {
			member := func(name string) bool { return there.roster[name] == group }
			m.stats.Groups = append(m.stats.Groups, d.target(s.id, group, there.progress(member, away, only(nil))))
		}
	}
	maps.Copy(strays, away)
	for _, name := range slices.Sorted(maps.Keys(strays)) {
		m.stats.Strays = append(m.stats.Strays, strays[name])
	}
	return m.stats, err
}

// measured is what Stats reads at the site in use.
type measured struct {
	stats    driverhost.Stats
	here     sight
	unsealed scope
}

func (d *Driver) measureSite(ctx context.Context, s *site) (m measured, err error) {
	m.stats = driverhost.Stats{At: time.Now(), Thin: true, Offers: d.offers()}
	err = s.use(ctx, func(p *pool) error {
		if err := p.capacity(s.cfg.Pool, &m.stats); err != nil {
			return err
		}
		if m.stats.ProvisionedGiB, err = d.provisioned(p); err != nil {
			return err
		}
		m.here = s.look(ctx)
		m.unsealed = d.unsealed(p, m.here.images)
		return nil
	})
	return m, err
}

// offers returns what volume types may ask for. Cinder's drivers spell the support of QoS in two ways.
func (d *Driver) offers() map[string][]string {
	all := map[string][]string{"multiattach": {"True"}, "thin_provisioning_support": {"True"}, "qos_support": {"True"}, "QoS_support": {"True"}}
	if name := d.cfg.VolumeBackendName; name != "" {
		all["volume_backend_name"] = []string{name}
	}
	return all
}

// progress is how far the other site follows.
type progress struct {
	volumes, broken uint64    // number of mirrored images, and of those that the other site does not follow
	behind          bool      // the other site lacks data of an image
	unknown         bool      // the site of the volumes does not tell
	problem         error     // why an image is not mirrored any more, or why that is unknown
	reported        time.Time // the oldest report about an image
	synced          time.Time // the other site has all writes before this time, unless it is behind
}

// target describes how a site follows a group, or the site in use.
func (d *Driver) target(site, group string, has progress) driverhost.TargetStats {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if !has.behind && has.problem == nil {
		d.synced[group] = cmp.Or(has.synced, now)
	}
	t := driverhost.TargetStats{
		BackendID: site, Group: group, Healthy: has.problem == nil, Unknown: has.unknown, LastSync: d.synced[group], Lag: -1,
		ObservedAt: has.reported, Volumes: has.volumes, Unhealthy: has.broken,
	}
	if !t.LastSync.IsZero() {
		t.Lag = max(0, now.Sub(t.LastSync))
	}
	if has.problem != nil {
		t.Error = has.problem.Error()
	}
	return t
}

// progress sums up what the mirror daemon of the other site reports about some images.
func (v sight) progress(chosen scope, strays map[string]driverhost.Stray, unsealed scope) (has progress) {
	if v.err != nil {
		return progress{unknown: true, problem: v.err}
	}
	var first error
	for _, name := range chosen.of(slices.Sorted(maps.Keys(v.images))) {
		one := v.images[name]
		_, stray := strays[name]
		if !one.primary && !stray {
			continue
		}
		has.volumes++
		synced, reported, err := progressOf(one.sites)
		switch {
		case stray:
			err, first = errStray, nil // it matters most
		case err == nil && unsealed(name):
			err = errUnsealed
		}
		has.behind = has.behind || synced.IsZero()
		has.synced, has.reported = earlier(has.synced, synced), earlier(has.reported, reported)
		if err != nil {
			has.broken++
			first = cmp.Or(first, fmt.Errorf("%s: %w", one.name, err))
		}
	}
	if first != nil {
		has.problem = fmt.Errorf("%d of %d images are not replicated, such as %w", has.broken, has.volumes, first)
	}
	return has
}

var errUnsealed = errors.New("a forced failover would leave it behind: set its metadata " + wholeKey + " to true, or stop mirroring it if it is no volume")

// unsealed returns the primary images that lack wholeKey. It opens only those that were last
// seen without it.
func (d *Driver) unsealed(p *pool, all map[string]mirrored) scope {
	var doubtful, lacking []string
	d.mu.Lock()
	for _, one := range all {
		if one.primary && !d.sizes[one.name].sealed {
			doubtful = append(doubtful, one.name)
		}
	}
	d.mu.Unlock()
	fresh := each(doubtful, p.sizeOf)
	d.mu.Lock()
	defer d.mu.Unlock()
	for i, s := range fresh {
		d.sizes[doubtful[i]] = s
		if !s.sealed && !s.at.IsZero() {
			lacking = append(lacking, doubtful[i])
		}
	}
	return only(lacking)
}

// earlier returns the earlier of two times, and ignores a zero one.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// progressOf returns when the other site reported on an image, and up to when it had all
// writes then. Either time is zero if it is unknown.
func progressOf(sites []rbd.SiteMirrorImageStatus) (synced, reported time.Time, err error) {
	i := slices.IndexFunc(sites, func(s rbd.SiteMirrorImageStatus) bool { return s.MirrorUUID != "" })
	if i < 0 {
		return synced, reported, nil // a new image
	}
	s := sites[i]
	reported = time.Unix(s.LastUpdate, 0)
	switch {
	case !s.Up:
		return synced, reported, errors.New("the mirror daemon of the other site is down")
	case s.State == rbd.MirrorImageStatusStateSyncing, s.State == rbd.MirrorImageStatusStateStartingReplay:
		return synced, reported, nil
	case s.State != rbd.MirrorImageStatusStateReplaying:
		return synced, reported, errors.New(s.Description)
	}
	var replay struct {
		Behind   *int64 `json:"entries_behind_primary"`   // of the journal
		Snapshot int64  `json:"local_snapshot_timestamp"` // of the last mirror snapshot that has arrived
	}
	_ = s.UnmarshalDescriptionJSON(&replay) // the first reports have no figures
	switch {
	case replay.Snapshot > 0:
		synced = time.Unix(replay.Snapshot, 0)
	case replay.Behind != nil && *replay.Behind == 0:
		synced = reported
	}
	return synced, reported, nil
}

// sized is the size of an image at some time.
type sized struct {
	gib    float64
	sealed bool      // it has wholeKey
	at     time.Time // zero if it was not read
}

func (p *pool) sizeOf(name string) (s sized) {
	err := p.view(name, func(i *rbd.Image) error {
		_, err := i.GetMetadata(wholeKey)
		if s.sealed = err == nil; !s.sealed && code(err) != codeNotFound {
			return err
		}
		size, err := i.GetSize()
		s.gib = float64(size) / gib
		return err
	})
	if err == nil { // else it was deleted meanwhile, or is asked for again
		s.at = time.Now()
	}
	return s
}

// sizeFor is how long the driver relies on the size of an image. To read it, librbd has to
// open the image, which is too slow for every measurement of thousands.
const sizeFor = 10 * time.Minute

// provisioned returns the sum of the sizes of all volumes at the site in use.
func (d *Driver) provisioned(p *pool) (sum float64, err error) {
	names, err := p.volumes()
	if err != nil {
		return 0, err
	}
	d.mu.Lock()
	known := maps.Clone(d.sizes)
	d.mu.Unlock()
	fresh := each(names, func(name string) sized {
		if s, ok := known[name]; ok && time.Since(s.at) < sizeFor {
			return s
		}
		return p.sizeOf(name)
	})
	sizes := make(map[string]sized, len(names))
	for i, s := range fresh {
		sizes[names[i]] = s
		sum += s.gib
	}
	d.mu.Lock()
	d.sizes = sizes
	d.mu.Unlock()
	return sum, nil
}
