//go:build ceph

package rbd

import (
	"fmt"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/replica"
)

const (
	// reportsStall is three times the interval at which a mirror daemon renews its reports.
	reportsStall = 90 * time.Second
	// copiesStall is long, because a copy shows progress only in whole objects, and only every 30 s.
	copiesStall = 5 * time.Minute
	// stallBlindSpot is the longest pause between two measurements that still counts as waiting.
	stallBlindSpot = time.Minute
)

// backlog is what a mirror daemon still has to do for an image.
type backlog struct {
	firstCopy bool
	position  string // changes with the daemon's progress; empty if the replica has caught up
}

// snapshotBacklog returns the backlog of an image with snapshot mirroring. The daemon's report has
// the share that is copied, and the bytes per second.
func snapshotBacklog(report cls.Status) backlog {
	firstCopy := report.LastSnapshot().IsZero()
	if !firstCopy && !report.CopiesSnapshot() {
		return backlog{}
	}
	return backlog{firstCopy: firstCopy, position: fmt.Sprint(report.State, report.Description)}
}

// journalBacklog returns the backlog of an image with journal mirroring.
func journalBacklog(report cls.Status, journal cls.Journal) backlog {
	position, isReplaying := journal.Peers[report.MirrorUUID]
	switch {
	case !isReplaying:
		return backlog{firstCopy: true, position: fmt.Sprint(report.State, report.Description, journal.SyncPoints)}
	case position.Before(journal.Image):
		return backlog{position: fmt.Sprint(position)}
	}
	return backlog{}
}

// stallDetector notices that the daemon which reads from a site hangs, although it is still connected.
// Ceph reports such a daemon as up. First copies can hang while other images replicate, so each kind
// of work has its own queue.
type stallDetector struct {
	mu                            sync.Mutex
	observed                      time.Time
	reports, firstCopies, changes replica.Queue
}

// stall describes a daemon that hangs. The zero value means that it works.
type stall struct {
	images  []string
	symptom string
}

// observe adds a measurement of both sites.
func (s *stallDetector) observe(source, target siteView) stall {
	// The daemon is not to blame for a lost or full site.
	bothAnswer := source.err == nil && target.err == nil
	canWork := bothAnswer && source.space.blocksData() == nil && target.space.blocksData() == nil

	reports := map[string]string{}
	firstCopies := map[string]string{}
	changes := map[string]string{}
	for name, image := range source.images {
		if !canWork || !image.primary || !image.Remote.Up {
			continue
		}
		reports[name] = fmt.Sprint(image.Remote.Updated.UnixNano())
		switch {
		case image.backlog.position == "", !image.Remote.IsAtWork():
			// No copy is pending.
		case image.backlog.firstCopy:
			firstCopies[name] = image.backlog.position
		default:
			changes[name] = image.backlog.position
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Sub(s.observed) > stallBlindSpot {
		s.reports = replica.Queue{}
		s.firstCopies = replica.Queue{}
		s.changes = replica.Queue{}
	}
	s.observed = now
	unreported := s.reports.Stalled(now, reports, reportsStall)
	uncopied := append(s.firstCopies.Stalled(now, firstCopies, copiesStall), s.changes.Stalled(now, changes, copiesStall)...)
	switch {
	case len(unreported) > 0:
		return stall{images: unreported, symptom: fmt.Sprintf("has sent no status for %.0f s", reportsStall.Seconds())}
	case len(uncopied) > 0:
		return stall{images: uncopied, symptom: fmt.Sprintf("has not advanced its pending copies for %.0f minutes", copiesStall.Minutes())}
	}
	return stall{}
}

// faults returns the fault of the site at which the daemon runs.
func (s stall) faults(site string) []driverhost.SetupFault {
	if len(s.images) == 0 {
		return nil
	}
	return []driverhost.SetupFault{{
		Code:      driverhost.SetupMirrorStalled,
		BackendID: site,
		Message:   "rbd-mirror is still connected, but " + s.symptom,
		Remedy:    fmt.Sprintf("restart rbd-mirror at site %s; if that does not help, check its log and the health of both Ceph clusters", site),
	}}
}
