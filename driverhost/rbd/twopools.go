//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// twoPools is the driver of a backend that also replicates Nova's disks. It has one [Driver] for the pool of
// the volumes, and one for Nova's pool. Both get the same tokens. This file divides the calls between them.
//
// A method of Driver that twoPools lacks skips Nova's pool, unless it concerns recovery points.
// TestEachCallSaysWhetherItConcernsNovasPool lists those.
type twoPools struct {
	*Driver // of the volumes

	disks   *Driver
	cleanup diskCleanup

	mu            sync.Mutex
	disksPromoted plannedPromotion
}

var _ interface {
	driverhost.Driver
	driverhost.DiskReplicator
} = (*twoPools)(nil)

// openPools returns the driver for the pools that a configuration names. diskSites is empty without Nova's pool.
func openPools(cfg Config, sites, diskSites map[string]*site, req driverhost.OpenRequest) (driverhost.Driver, error) {
	volumes, err := newDriver(cfg, sites, req)
	if err != nil {
		return nil, err
	}
	if len(diskSites) == 0 {
		volumes.watchDrivers()
		return volumes, nil
	}
	req.Identities = nil // they are those of the volumes' pools
	disks, err := newDriver(cfg.forDisks(), diskSites, req)
	if err != nil {
		return nil, err
	}
	volumes.novaPool = disks
	volumes.watchDrivers()
	disks.watchDrivers()
	return &twoPools{Driver: volumes, disks: disks}, nil
}

// splitDisks divides a list into the volumes and Nova's disks.
func splitDisks(all []driverhost.Volume) (volumes, disks []driverhost.Volume) {
	for _, v := range all {
		if v.Disk {
			disks = append(disks, v)
		} else {
			volumes = append(volumes, v)
		}
	}
	return volumes, disks
}

func (t *twoPools) driverOf(v driverhost.Volume) *Driver {
	if v.Disk {
		return t.disks
	}
	return t.Driver
}

// inNovaPool adds the pool to an error, because both pools have the same messages.
func inNovaPool(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("pool of Nova's disks: %w", err)
}

// Capabilities implements [driverhost.Driver].
func (t *twoPools) Capabilities() driverhost.Capabilities {
	can := t.Driver.Capabilities()
	can.Disks = true
	return can
}

// Close implements [driverhost.Driver].
func (t *twoPools) Close() error { return errors.Join(t.Driver.Close(), t.disks.Close()) }

// Sites implements [driverhost.Driver].
func (t *twoPools) Sites(ctx context.Context) ([]driverhost.SiteReport, error) {
	return readBothReports(ctx, t.sites, t.disks.sites), nil
}

// markSeparator joins the marks of the quarantined images in both pools.
const markSeparator = "+"

// readBothReports returns the reports of the volumes' pools, with the quarantined disks of Nova's pools.
func readBothReports(ctx context.Context, sites, diskSites map[string]*site) []driverhost.SiteReport {
	var quarantined sync.Map
	var reads sync.WaitGroup
	for id, s := range diskSites {
		reads.Go(func() { quarantined.Store(id, s.quarantinedDisks(ctx)) })

		// Find out whether Nova's pool is lost too, so that a forced failover does not have to wait for that.
		if sites[id].isOverdue() {
			reads.Go(func() { s.reportInTime(ctx) })
		}
	}
	reports := readReports(ctx, sites)
	reads.Wait()

	for i := range reports {
		found, _ := quarantined.Load(reports[i].BackendID)
		if disks, _ := found.(driverhost.Aside); disks.Copies > 0 {
			aside := &reports[i].Aside
			aside.Copies += disks.Copies
			aside.Mark += markSeparator + disks.Mark
			aside.Where = strings.TrimPrefix(aside.Where+"; in Nova's pool, "+disks.Where, "; ")
		}
	}
	return reports
}

// Discard implements [driverhost.Discarder].
func (t *twoPools) Discard(ctx context.Context, req driverhost.DiscardRequest) error {
	volumesMark, disksMark, _ := strings.Cut(req.Mark, markSeparator)
	if disksMark != "" {
		req.Mark = disksMark
		if err := t.disks.Discard(ctx, req); err != nil {
			return inNovaPool(err)
		}
	}
	req.Mark = volumesMark
	return t.Driver.Discard(ctx, req)
}

// FailoverCompleted implements [driverhost.Driver]. A fault of Nova's pool does not keep the member from
// serving volumes. Stats reports it, and each later call raises the token there.
func (t *twoPools) FailoverCompleted(ctx context.Context, req driverhost.FailoverCompletedRequest) error {
	if err := t.Driver.FailoverCompleted(ctx, req); err != nil {
		return err
	}
	forDisks := driverhost.FailoverCompletedRequest{Token: req.Token, ActiveBackendID: req.ActiveBackendID}
	t.disks.useSite(forDisks)

	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	_, err := runCancellable(ctx, func() (struct{}, error) { return struct{}{}, t.disks.openSite(ctx, forDisks) })
	if err != nil {
		t.log.Warn("pool of Nova's disks not opened", "error", err)
	}
	return nil
}

// Tend implements [driverhost.Tender].
func (t *twoPools) Tend(ctx context.Context, req driverhost.TendRequest) error {
	disksErr := errors.Join(t.disks.backfillRoster(ctx), t.disks.tendSchedules(ctx, req.RPOTarget), t.disks.renewBlocklists(ctx), t.cleanUpDeletedDisks(ctx, req.Token))
	disksErr = errors.Join(disksErr, t.disks.expireBaselines(ctx), t.disks.repairJournals(ctx, req.Token))
	if err := t.disks.resendDeletions(ctx, t.disks.activeSite(), req.Token); !errors.Is(err, errOtherMember) {
		disksErr = errors.Join(disksErr, err)
	}
	return errors.Join(t.Driver.Tend(ctx, req), inNovaPool(disksErr))
}

// VerifyReplica implements [driverhost.Verifier].
func (t *twoPools) VerifyReplica(ctx context.Context, req driverhost.VerifyRequest) (driverhost.VerifyResult, error) {
	return t.driverOf(req.Volume).VerifyReplica(ctx, req)
}

// SettleVolume implements [driverhost.Settler].
func (t *twoPools) SettleVolume(ctx context.Context, req driverhost.VolumeRequest) error {
	return t.driverOf(req.Volume).SettleVolume(ctx, req)
}

// Find implements [driverhost.Finder].
func (t *twoPools) Find(ctx context.Context, req driverhost.FindRequest) (driverhost.FindResult, error) {
	forDisks := driverhost.FindRequest{ActiveBackendID: req.ActiveBackendID}
	req.Volumes, forDisks.Volumes = splitDisks(req.Volumes)
	found, err := t.Driver.Find(ctx, req)
	if err != nil {
		return found, err
	}
	disks, err := t.disks.Find(ctx, forDisks)
	found.Volumes = append(found.Volumes, disks.Volumes...)
	found.Unreached = unionOf(found.Unreached, disks.Unreached)
	return found, inNovaPool(err)
}

// BeginDrill implements [driverhost.Driller].
func (t *twoPools) BeginDrill(ctx context.Context, req driverhost.DrillRequest) ([]driverhost.DrillCopy, error) {
	return drillBothPools(ctx, t, req, (*Driver).BeginDrill)
}

// ConnectDrill implements [driverhost.Driller].
func (t *twoPools) ConnectDrill(ctx context.Context, req driverhost.DrillRequest) ([]json.RawMessage, error) {
	return drillBothPools(ctx, t, req, (*Driver).ConnectDrill)
}

// drillBothPools makes a call in each pool that has volumes of a request, and returns the results in the request's order.
func drillBothPools[T any](
	ctx context.Context, t *twoPools, req driverhost.DrillRequest, call func(*Driver, context.Context, driverhost.DrillRequest) ([]T, error),
) ([]T, error) {
	results := make([]T, len(req.Volumes))
	for _, d := range []*Driver{t.Driver, t.disks} {
		part := req
		part.Volumes = nil
		var positions []int
		for i, v := range req.Volumes {
			if t.driverOf(v) == d {
				part.Volumes = append(part.Volumes, v)
				positions = append(positions, i)
			}
		}
		if len(positions) == 0 {
			continue
		}

		found, err := call(d, ctx, part)
		if err != nil {
			return nil, err
		}
		for i, result := range found {
			results[positions[i]] = result
		}
	}
	return results, nil
}

// EndDrill implements [driverhost.Driller]. A wrong nova_pool must not keep a drill of volumes from ending.
// Stats reports that fault, and the first drill after its repair removes what the pool's ledger lists.
func (t *twoPools) EndDrill(ctx context.Context, req driverhost.DrillRequest) error {
	err := t.disks.activeSite().withPool(ctx, func(p *pool) error {
		_, err := p.readLedger()
		return err
	})
	if code := cephCode(err); code == codeNotFound || code == codeDenied {
		t.log.Warn("pool of Nova's disks skipped at the end of a drill", "error", err)
		return t.Driver.EndDrill(ctx, req)
	}
	return errors.Join(t.Driver.EndDrill(ctx, req), inNovaPool(t.disks.EndDrill(ctx, req)))
}

// LostWrites implements [driverhost.Rescuer].
func (t *twoPools) LostWrites(ctx context.Context, req driverhost.LostWritesRequest) ([]driverhost.LostCopy, error) {
	volumes, err := t.Driver.LostWrites(ctx, req)
	if err != nil {
		return nil, err
	}
	disks, err := t.disks.LostWrites(ctx, req)
	if err != nil {
		return nil, inNovaPool(err)
	}
	all := slices.Concat(volumes, disks)
	slices.SortFunc(all, func(a, b driverhost.LostCopy) int { return cmp.Compare(a.Reference, b.Reference) })
	return all[:min(len(all), req.Limit)], nil
}

// RescueVolume implements [driverhost.Rescuer]. The lost writes of a disk also become a volume.
func (t *twoPools) RescueVolume(ctx context.Context, req driverhost.RescueRequest) (driverhost.VolumeUpdate, error) {
	ctx = allowLockBreaking(ctx)
	source := t.Driver
	if t.disks.isVolume(req.Reference) || t.disks.isQuarantined(req.Reference) {
		source = t.disks
	}
	return t.rescueFrom(ctx, source, req)
}
