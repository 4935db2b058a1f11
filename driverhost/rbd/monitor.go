//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

// How often a monitor reads. Together with Ceph's own delays, these times keep the reported lag
// within a minute of the real one. A small pool is read more often, which costs little.
const (
	listEvery        = 10 * time.Second
	listTimePerImage = 30 * time.Millisecond

	busyJournalEvery    = 10 * time.Second
	idleJournalEvery    = 30 * time.Second
	journalTimePerImage = 100 * time.Millisecond
)

// An update of a large, loaded pool leaves some work to the next one, because the agent discards
// a measurement that is 30 s old.
const (
	roleChecksPerUpdate = 2 * parallelImages
	journalsWithin      = 4 * time.Second
)

// monitor keeps track of the mirrored images of a site with few requests. The role of an image is
// expensive to read, so the monitor reads it only when something suggests a change, and in rotation.
// Nothing that changes the storage may rely on it.
type monitor struct {
	doubtful     sync.Map               // its keys are images whose role the next update must read
	hasSnapshots atomic.Bool            // an image has snapshot mirroring
	journalBytes atomic.Pointer[uint64] // the total of sizes

	turn     chan struct{} // a lock for the following fields, for which waiting can be cancelled
	images   map[string]mirroredImage
	listed   time.Time
	roster   roster // at the last update
	rotation int
	journals map[string]*journalState // of primary images, by image id
	sizes    journalSizes
}

// journalState is what a monitor knows about the journal of one image.
type journalState struct {
	history replica.JournalHistory
	backlog backlog
	read    time.Time
}

func newMonitor() *monitor { return &monitor{turn: make(chan struct{}, 1)} }

// update reads what is due, and returns all images by name. The caller must not change the result.
func (m *monitor) update(ctx context.Context, p *pool, open roster) (images map[string]mirroredImage, err error) {
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}

	// List the images, with the reports of the mirror daemons.
	images = maps.Clone(m.images)
	listed := m.listed
	listDue := time.Since(listed) >= min(time.Duration(len(images))*listTimePerImage, listEvery)
	if listDue || !maps.Equal(open, m.roster) {
		listed = time.Now()
		if images, err = p.listMirrored(); err != nil {
			return nil, err
		}
	}

	if err := m.updateRoles(ctx, p, images, open); err != nil {
		return nil, err
	}
	m.updateRecoveryPoints(ctx, p, images)
	m.sizes.update(ctx, p, images)
	m.journalBytes.Store(m.sizes.total())
	m.images = images
	m.listed = listed
	m.roster = open
	return images, nil
}

// updateRoles sets the role of each image, and carries over what is known about the image in that role.
func (m *monitor) updateRoles(ctx context.Context, p *pool, images map[string]mirroredImage, open roster) error {
	// Choose the images whose role must be read.
	var due []string
	checks := 0
	m.rotation++
	for i, name := range slices.Sorted(maps.Keys(images)) {
		before := m.images[name]
		image := images[name]
		image.primary = before.primary
		image.statesAtRole = before.statesAtRole

		_, isDoubtful := m.doubtful.LoadAndDelete(name)
		_, isOpen := open[name]
		_, wasOpen := m.roster[name]
		isUnknown := before.ID != image.ID || before.unreadable != nil
		hasItsTurn := i == m.rotation%len(images)
		isDue := isUnknown || isDoubtful || isOpen != wasOpen || hasItsTurn

		// A daemon that reports another state may have noticed a switch.
		states := before.statesAtRole.Update(image.MirroredImage)
		if states != before.statesAtRole && checks < roleChecksPerUpdate {
			checks++
			isDue = true
		}

		if isDue {
			image.statesAtRole = states
			due = append(due, name)
		}
		images[name] = image
	}
	if err := p.readRoles(ctx, images, due); err != nil {
		return err
	}

	// Forget what was measured in another role, or for another image of that name.
	for name, image := range images {
		before := m.images[name]
		if before.ID != image.ID || before.primary != image.primary {
			before = mirroredImage{firstSeen: time.Now()}
		}
		image.firstSeen = before.firstSeen
		image.recoveryPoint = before.recoveryPoint
		images[name] = image
	}
	return nil
}

// updateRecoveryPoints finds out how recent the other site's replica of each primary image is.
func (m *monitor) updateRecoveryPoints(ctx context.Context, p *pool, images map[string]mirroredImage) {
	// Collect the journals that are due. With snapshot mirroring, the daemon reports the recovery point.
	journals := map[string]*journalState{}
	var due []string
	for name, image := range images {
		switch {
		case !image.primary:
			// The other site measures it.
		case image.Journal:
			journal := cmp.Or(m.journals[image.ID], &journalState{})
			journals[image.ID] = journal
			image.backlog = journal.backlog
			images[name] = image
			// A client that crashes does not save its last position. Only a running daemon still sends those writes.
			if image.Remote.Up && journal.isDue(len(images)) {
				due = append(due, name)
			}
		default:
			m.hasSnapshots.Store(true)
			if image.Remote.State == cls.StateReplaying {
				image.recoveryPoint = image.Remote.LastSnapshot()
			}
			image.backlog = snapshotBacklog(image.Remote)
			images[name] = image
		}
	}
	m.journals = journals

	// Read the journals that have waited longest, until the time is up.
	slices.SortFunc(due, func(a, b string) int { return journals[images[a].ID].read.Compare(journals[images[b].ID].read) })
	ctx, cancel := context.WithTimeout(ctx, journalsWithin)
	defer cancel()
	delay := p.commitDelay()
	points := inParallel(due, func(name string) time.Time { return journals[images[name].ID].measure(ctx, p, images[name], delay) })
	for i, name := range due {
		image := images[name]
		image.recoveryPoint = points[i]
		images[name] = image
	}
}

func (j *journalState) isDue(images int) bool {
	every := busyJournalEvery
	if j.history.Idle() {
		every = max(every, min(time.Duration(images)*journalTimePerImage, idleJournalEvery))
	}
	return time.Since(j.read) >= every
}

// measure returns the recovery point of an image's replica. If the journal cannot be read, the last
// recovery point remains true, and the lag grows.
func (j *journalState) measure(ctx context.Context, p *pool, image mirroredImage, commitDelay time.Duration) time.Time {
	if ctx.Err() != nil {
		return image.recoveryPoint
	}
	j.read = time.Now()
	journal, err := unlessUnreadable(ctx, p, image.name, func(context.Context) (cls.Journal, error) { return p.classes().Journal(image.ID) })
	if err != nil {
		return image.recoveryPoint
	}
	driverhost.ReportProgress(ctx)
	j.backlog = journalBacklog(image.Remote, journal)
	position, isReplaying := journal.Peers[image.Remote.MirrorUUID]
	if !isReplaying { // the first copy, or a resync
		return time.Time{}
	}
	reached := j.history.Add(j.read.Add(-commitDelay), journal.Image, position)
	return cmp.Or(reached, image.recoveryPoint)
}

// commitDelay returns how long a write may be missing from the commit position of its journal.
// Clients save their position every rbd_journal_commit_age, and that request needs time too.
func (p *pool) commitDelay() time.Duration {
	const (
		defaultAge = 5 * time.Second
		margin     = 5 * time.Second
	)
	seconds, _ := p.conn.GetConfigOption("rbd_journal_commit_age")
	age, err := time.ParseDuration(seconds + "s")
	if err != nil {
		age = defaultAge
	}
	return age + margin
}
