//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
)

// setupEvery is how often the driver checks a site whose mirroring is set up correctly.
const setupEvery = 10 * time.Second

// siteSetup is how the mirroring of a site's pool is set up.
type siteSetup struct {
	read       time.Time // zero if it is unknown
	mode       rbd.MirrorMode
	mirrorUUID string
	peers      []*rbd.MirrorPeerSite
	hasDaemon  bool

	// Only of Nova's pool, see [trashOption].
	lacksTrash  bool
	trashExpiry time.Duration
}

// monitorViewWithSetup is [site.monitorView], with the set-up of the pool and how full it is.
func (s *site) monitorViewWithSetup(ctx context.Context) siteView {
	v := s.monitorView(ctx)
	if v.err != nil {
		return v
	}
	s.journalRepairs.observe(v.images)
	err := s.withPool(ctx, func(p *pool) (err error) {
		v.space, err = p.recentSpace()
		if err == nil {
			v.journals = s.journalStats(p, v.space)
			v.trimming = s.trimBacklog.recent(p, v.space)
		}
		return err
	})
	if err != nil {
		return s.failedView(err)
	}
	driverhost.ReportProgress(ctx)

	s.mu.Lock()
	v.setup = s.setup
	s.mu.Unlock()
	if v.setup.hasDaemon && time.Since(v.setup.read) < setupEvery {
		return v
	}
	err = s.withPool(ctx, func(p *pool) (err error) {
		v.setup, err = p.readSetup()
		return err
	})
	if err != nil {
		return s.failedView(fmt.Errorf("read the mirroring of the pool: %w", err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setup = v.setup
	return v
}

func (p *pool) readSetup() (setup siteSetup, err error) {
	setup.read = time.Now()
	if p.isNovaPool {
		hasTrash, err := p.movesToTrash()
		if err != nil {
			return setup, err
		}
		setup.lacksTrash = !hasTrash
		if setup.trashExpiry, err = p.readTrashExpiry(); err != nil {
			return setup, err
		}
	}

	setup.mode, err = rbd.GetMirrorMode(p.io)
	if err != nil || setup.mode == rbd.MirrorModeDisabled {
		return setup, err
	}
	if setup.mirrorUUID, err = rbd.GetMirrorUUID(p.io); err != nil {
		return setup, err
	}
	setup.mirrorUUID = strings.TrimRight(setup.mirrorUUID, "\x00") // go-ceph keeps the end of the C string
	if setup.peers, err = rbd.ListMirrorPeerSite(p.io); err != nil {
		return setup, err
	}

	daemons, err := p.daemonsWatching(cls.LeaderObject)
	setup.hasDaemon = len(daemons) > 0
	return setup, err
}

// hasPeer reports whether the pool has the other one as a peer, in any but the excluded direction.
// A peer has no UUID until its daemon has connected.
func (s siteSetup) hasPeer(other siteSetup, excluded rbd.MirrorPeerDirection) bool {
	return slices.ContainsFunc(s.peers, func(peer *rbd.MirrorPeerSite) bool {
		mayBeOther := peer.MirrorUUID == "" || other.mirrorUUID == "" || peer.MirrorUUID == other.mirrorUUID
		return mayBeOther && peer.Direction != excluded
	})
}

// setupFaults returns what keeps the site from replicating. Of a site that cannot be read, it
// knows only the missing rights.
func (s *site) setupFaults(own, other siteView) (faults []driverhost.SetupFault) {
	if own.err != nil {
		return s.rightsFaults()
	}
	add := func(code driverhost.SetupFaultCode, message, remedy string) {
		faults = append(faults, driverhost.SetupFault{Code: code, BackendID: s.id, Message: message, Remedy: remedy})
	}
	faults = append(own.space.faults(s.id), s.rightsFaults()...)
	if own.setup.lacksTrash {
		faults = append(faults, s.trashFault())
	} else if s.names.isNovaPool && own.setup.trashExpiry < shortestTrashExpiry {
		faults = append(faults, s.trashExpiryFault(own.setup.trashExpiry))
	}
	if own.setup.mode != rbd.MirrorModeImage {
		message, remedy := wrongMode(s.cfg.Pool, own.setup.mode)
		add(driverhost.SetupPoolMode, message, remedy)
	}

	// A daemon does not join the pool while its peer is lost, or while it cannot register its watches.
	daemonCanJoin := other.err == nil && own.space.blocksMetadata() == nil && other.space.blocksMetadata() == nil
	receives := own.setup.hasPeer(other.setup, rbd.MirrorPeerDirectionTx)
	otherSends := other.err != nil || other.setup.hasPeer(own.setup, rbd.MirrorPeerDirectionRx)
	switch {
	case !receives, own.setup.hasDaemon && !otherSends:
		add(driverhost.SetupPeer,
			fmt.Sprintf("pool %s has no mirroring peer that sends from site %s to site %s", s.cfg.Pool, other.site, s.id),
			fmt.Sprintf("run rbd mirror pool peer bootstrap create %s, and import its token at the other site with --direction rx-tx", s.cfg.Pool))
	case !own.setup.hasDaemon && daemonCanJoin:
		add(driverhost.SetupMirrorDaemon,
			fmt.Sprintf("no rbd-mirror daemon replicates into pool %s", s.cfg.Pool),
			fmt.Sprintf("start or restart rbd-mirror at site %s, and check that it reaches site %s", s.id, other.site))
	}
	return append(faults, s.scheduleFaults()...)
}

// cannotReceive returns an error if a fault stops all replication to a site.
func cannotReceive(site string, faults []driverhost.SetupFault) error {
	for _, fault := range faults {
		stopsAll := fault.Code == driverhost.SetupPeer ||
			fault.Code == driverhost.SetupMirrorDaemon ||
			fault.Code == driverhost.SetupPoolFull
		if fault.BackendID == site && stopsAll {
			return errors.New(fault.Message)
		}
	}
	return nil
}

// requireImageMode refuses a pool in which the driver cannot choose what is mirrored. In the mode
// "pool", Ceph would also refuse the steps that quarantine or remove a diverged image.
func (p *pool) requireImageMode() error {
	mode, err := rbd.GetMirrorMode(p.io)
	if err != nil || mode == rbd.MirrorModeImage {
		return err
	}
	name, err := p.io.GetPoolName()
	if err != nil {
		return err
	}
	message, remedy := wrongMode(name, mode)
	return fmt.Errorf("%s: %s", message, remedy)
}

func wrongMode(pool string, mode rbd.MirrorMode) (message, remedy string) {
	return fmt.Sprintf("pool %s has the mirror mode %q, but replicated volumes need the mode \"image\"", pool, mode),
		fmt.Sprintf("run rbd mirror pool enable %s image; mirrored images stay mirrored", pool)
}
