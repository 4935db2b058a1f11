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
	"syscall"
	"time"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	// spaceEvery is how often Stats asks whether a site is full.
	spaceEvery = 5 * time.Second
	// nearlyFull is the share of a quota from which the driver warns. It is Ceph's default for OSDs.
	nearlyFull = 0.85
	// journalPoolOption is the option of librbd that stores the journals of new images in another pool.
	journalPoolOption = "rbd_journal_pool"
)

// siteSpace says how full the pools of a site are. Two or all three may be the same pool.
type siteSpace struct {
	read                   time.Time
	images, data, journals poolSpace
}

// poolSpace says how full one pool is.
type poolSpace struct {
	Name       string `json:"pool_name"`
	Flags      string `json:"flags_names"`
	CrushRule  int    `json:"crush_rule"`
	MaxBytes   uint64 `json:"quota_max_bytes"`   // 0 without a quota
	MaxObjects uint64 `json:"quota_max_objects"` // 0 without a quota

	// Only a pool with a quota has these. Ceph counts the holes in an object too, unlike in "ceph df".
	Bytes   uint64 `json:"current_num_bytes"`
	Objects uint64 `json:"current_num_objects"`
}

// fullError means that Ceph would hold a request back until a pool has space again.
type fullError struct{ pool poolSpace }

func (e fullError) Error() string {
	message, remedy := e.pool.problem()
	return message + ": " + remedy
}

// Unwrap returns the error that the agent knows.
func (fullError) Unwrap() error { return syscall.ENOSPC }

func (s poolSpace) has(flag string) bool { return slices.Contains(strings.Split(s.Flags, ","), flag) }

func (s poolSpace) isFull() bool { return s.has("full") }

// problem says why the pool is full or nearly full. Both results are empty if it is neither.
func (s poolSpace) problem() (message, remedy string) {
	const (
		freeSpace = "free space in the pool, or "
		addOSDs   = freeSpace + "add OSDs; see ceph health detail"
	)
	bytesUsed := usedFraction(s.Bytes, s.MaxBytes)
	objectsUsed := usedFraction(s.Objects, s.MaxObjects)
	quota := "max_bytes"
	used := bytesUsed
	if objectsUsed > bytesUsed {
		quota = "max_objects"
		used = objectsUsed
	}
	raiseQuota := fmt.Sprintf("%sraise the quota with ceph osd pool set-quota %s %s LIMIT", freeSpace, s.Name, quota)

	switch {
	case s.has("full_quota"):
		return fmt.Sprintf("pool %s is full: it has reached its quota %s", s.Name, quota), raiseQuota
	case s.isFull():
		return fmt.Sprintf("pool %s is full: one of its OSDs has reached the full ratio", s.Name), addOSDs
	case s.has("nearfull"), s.has("backfillfull"):
		return fmt.Sprintf("an OSD of pool %s has reached the nearfull ratio", s.Name), addOSDs
	case used >= nearlyFull:
		return fmt.Sprintf("pool %s uses %d%% of its quota %s", s.Name, int(100*used), quota), raiseQuota
	}
	return "", ""
}

func usedFraction(used, quota uint64) float64 {
	if quota == 0 {
		return 0
	}
	return float64(used) / float64(quota)
}

// pools returns each pool once.
func (s siteSpace) pools() []poolSpace {
	var all []poolSpace
	for _, one := range []poolSpace{s.images, s.data, s.journals} {
		if !slices.Contains(all, one) {
			all = append(all, one)
		}
	}
	return all
}

// blocksData returns a [fullError] if volumes accept no writes.
func (s siteSpace) blocksData() error { return firstFull(s.pools()...) }

// blocksMetadata returns a [fullError] if not even an image's header, lock or journal can change.
func (s siteSpace) blocksMetadata() error { return firstFull(s.images, s.journals) }

func firstFull(pools ...poolSpace) error {
	if i := slices.IndexFunc(pools, poolSpace.isFull); i >= 0 {
		return fullError{pools[i]}
	}
	return nil
}

// faults returns a fault for each pool that is full or nearly full.
func (s siteSpace) faults(site string) []driverhost.SetupFault {
	var faults []driverhost.SetupFault
	for _, one := range s.pools() {
		fault := driverhost.SetupFault{Code: driverhost.SetupPoolNearlyFull, BackendID: site}
		if one.isFull() {
			fault.Code = driverhost.SetupPoolFull
		}
		fault.Message, fault.Remedy = one.problem()
		if fault.Message != "" {
			faults = append(faults, fault)
		}
	}
	return faults
}

// readSpace asks the monitors, and remembers the answer.
func (p *pool) readSpace() (siteSpace, error) {
	space := siteSpace{read: time.Now()}
	own, ownErr := p.io.GetPoolName()
	data, dataErr := p.librbdOption(dataPoolOption)
	journals, journalsErr := p.librbdOption(journalPoolOption)
	var all []poolSpace
	listErr := p.askMonitor(map[string]string{"prefix": "osd pool ls", "detail": "detail"}, &all)
	if err := cmp.Or(ownErr, dataErr, journalsErr, listErr); err != nil {
		return siteSpace{}, fmt.Errorf("read how full the pools are: %w", err)
	}

	byName := map[string]poolSpace{}
	for _, one := range all {
		if !slices.Contains([]string{own, data, journals}, one.Name) {
			continue
		}
		if err := p.readQuotaUsage(&one); err != nil {
			return siteSpace{}, err
		}
		byName[one.Name] = one
	}
	space.images = byName[own]
	space.data = byName[cmp.Or(data, own)]
	space.journals = byName[cmp.Or(journals, own)]
	p.standard().space.Store(&space)
	return space, nil
}

// readQuotaUsage sets the fields that only a pool with a quota has.
func (p *pool) readQuotaUsage(space *poolSpace) error {
	if space.MaxBytes == 0 && space.MaxObjects == 0 {
		return nil
	}
	if err := p.askMonitor(map[string]string{"prefix": "osd pool get-quota", "pool": space.Name}, space); err != nil {
		return fmt.Errorf("read the quota of pool %s: %w", space.Name, err)
	}
	return nil
}

// recentSpace is readSpace for periodic work.
func (p *pool) recentSpace() (siteSpace, error) {
	if last := p.standard().space.Load(); last != nil && time.Since(last.read) < spaceEvery {
		return *last, nil
	}
	return p.readSpace()
}

// freeBytes returns what a pool can still store, within its quota of bytes.
func (p *pool) freeBytes(space poolSpace) (uint64, error) {
	if space.isFull() {
		return 0, nil
	}
	usage, err := p.readUsage(space.Name)
	if err != nil {
		return 0, fmt.Errorf("read the free space: %w", err)
	}
	if space.MaxBytes == 0 {
		return uint64(usage.Free), nil
	}
	return min(uint64(usage.Free), space.MaxBytes-min(space.Bytes, space.MaxBytes)), nil
}

// refuseIfFull returns the error of blocks, so that a call fails instead of waiting for space. It
// costs no request unless the last measurement has found a full pool.
func (p *pool) refuseIfFull(blocks func(siteSpace) error) error {
	if last := p.standard().space.Load(); last == nil || blocks(*last) == nil {
		return nil
	}
	space, err := p.readSpace()
	return cmp.Or(err, blocks(space))
}

// refuseFullSite refuses a failover that has to write at a full site. A site that cannot be asked
// passes, because the failover has its own checks for that.
func refuseFullSite(ctx context.Context, s *site, blocks func(siteSpace) error) error {
	if s.isOverdue() {
		return nil
	}
	err := s.withPool(ctx, func(p *pool) error {
		space, err := p.readSpace()
		return cmp.Or(err, blocks(space))
	})
	if _, isFull := errors.AsType[fullError](err); isFull {
		return fmt.Errorf("site %s: %w", s.id, err)
	}
	return nil
}

// refuseFullSites refuses to begin a planned failover that would stop halfway.
func (h switchover) refuseFullSites(ctx context.Context) error {
	err := cmp.Or(refuseFullSite(ctx, h.target, siteSpace.blocksData), refuseFullSite(ctx, h.from, siteSpace.blocksData))
	if err != nil {
		return notBegun(err)
	}
	return nil
}

// refuseFullTarget refuses a promotion at a site whose volumes would accept no writes. A failover that
// has begun, or that reopens a site, continues for as long as Ceph lets it promote.
func (o *poolPromotion) refuseFullTarget(ctx context.Context, was siteRecord) error {
	target := o.d.sites[o.req.Target]
	hasBegun := was.Token.Epoch >= o.req.Token.Epoch
	blocks := siteSpace.blocksData
	if hasBegun || o.req.From == o.req.Target {
		blocks = siteSpace.blocksMetadata
	}
	err := refuseFullSite(ctx, target, blocks)
	if err != nil && !hasBegun {
		return notBegun(err)
	}
	return err
}

// librbdOption returns an option of librbd. As in librbd, a setting of the pool overrides that of the client.
func (p *pool) librbdOption(name string) (string, error) {
	value, err := rbd.GetPoolMetadata(p.io, "conf_"+name)
	if cephCode(err) == codeNotFound {
		return p.conn.GetConfigOption(name)
	}
	return value, err
}

// askMonitor sends a command that changes nothing, and decodes its answer.
func (p *pool) askMonitor(command map[string]string, answer any) error {
	command["format"] = "json"
	raw, err := json.Marshal(command)
	if err != nil {
		return err
	}
	out, _, err := p.conn.MonCommand(raw)
	if err != nil {
		return err
	}
	return decodeCephJSON(out, answer)
}
