//go:build ceph

package rbd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ceph/go-ceph/rbd"

	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/cls"
	"github.com/lockstep-storage/lockstep/driverhost/rbd/internal/native"
)

// This file gives the exclusive lock to an image that a server has open. librbd reads a changed header only
// during its next request, after it has decided that this request needs no lock. That request then bypasses
// the lock and the journal, however much later it comes. So the driver makes the clients read the header first.

// silentAttribute is an attribute of an image's header with the addresses of the clients that did not answer
// when the image got its lock. Ceph forgets a paused client after 30 s.
const silentAttribute = "lockstep.silent"

// flushSnapshot exists for a moment before mirroring begins. Its prefix hides it from tenants.
const flushSnapshot = syncPointPrefix + "lockstep"

// enforceExclusiveLock enables the exclusive lock of an unmirrored image with the given features. When it returns
// nil, the clients have no write in flight that lacks the lock, and will begin none.
func (p *pool) enforceExclusiveLock(ctx context.Context, image *rbd.Image, features uint64) error {
	isFlushSnapshot := func(s rbd.SnapInfo) bool { return s.Name == flushSnapshot }
	if err := dropSnapshots(image, isFlushSnapshot); err != nil { // of an interrupted call
		return err
	}
	if features&rbd.FeatureExclusiveLock == 0 {
		// If a client does not answer, librbd reports a timeout although it has enabled the lock.
		enableErr := image.UpdateFeatures(rbd.FeatureExclusiveLock, true)
		silentErr := p.recordSilentClients(image)
		if err := cmp.Or(silentErr, enableErr); err != nil {
			return err
		}
	}

	// An interrupted call or an operator may have enabled the lock, so the clients are checked in any case.
	var hasClients bool
	err := retry(ctx, deadClientTimeout, func() (again bool, err error) {
		hasClients, err = p.refreshAnswering(image)
		return cephCode(err) == 0, err
	})
	if err != nil {
		return err
	}
	if err := p.clearSilentClients(image); err != nil || !hasClients {
		return err
	}

	// Writes that began earlier may still be in flight. librbd waits for them when it finds a new snapshot.
	if err := native.CreateSnapshot(image, flushSnapshot); err != nil {
		return err
	}
	if _, err := p.refreshAnswering(image); err != nil {
		return err
	}
	return removeSnapshot(image, flushSnapshot)
}

// refreshClients makes the clients of an image read its header, unless each has the image's lock, and so knows
// of it. It returns the addresses of those that it has asked, and of those that have not answered.
func (p *pool) refreshClients(image *rbd.Image) (asked, silent []string, err error) {
	clients, err := p.otherWatchers(image)
	if err != nil || len(clients) == 0 {
		return nil, nil, err
	}
	owners, _, err := lockOwnersNow(image)
	if err != nil {
		return nil, nil, err
	}
	clients = slices.DeleteFunc(clients, func(w rbd.ImageWatcher) bool { return slices.Contains(owners, fmt.Sprintf("client.%d", w.Id)) })
	if len(clients) == 0 {
		return nil, nil, nil
	}

	id, err := image.GetId()
	if err != nil {
		return nil, nil, err
	}
	informed, _, err := p.notifyClients(id, cls.HeaderUpdate())
	if err != nil {
		return nil, nil, err
	}
	refreshed, _, err := p.notifyClients(id, cls.RefreshRequest())
	if err != nil {
		return nil, nil, err
	}
	for _, client := range clients {
		asked = append(asked, client.Addr)
		if !informed[uint64(client.Id)] || !refreshed[uint64(client.Id)] {
			silent = append(silent, client.Addr)
		}
	}
	return asked, silent, nil
}

// refreshAnswering is [pool.refreshClients] with an error if a client does not answer.
func (p *pool) refreshAnswering(image *rbd.Image) (hasClients bool, err error) {
	asked, silent, err := p.refreshClients(image)
	if err == nil && len(silent) > 0 {
		err = silentClientError(silent[0])
	}
	return len(asked) > 0, err
}

func silentClientError(address string) error {
	return fmt.Errorf("its client %s does not answer, and its next write would not be replicated: "+
		"resume its server, or end it and run ceph osd blocklist add %[1]s", address)
}

// recordSilentClients sets [silentAttribute] and fails, if a client does not answer.
func (p *pool) recordSilentClients(image *rbd.Image) error {
	_, silent, err := p.refreshClients(image)
	if err != nil || len(silent) == 0 {
		return err
	}
	id, err := image.GetId()
	if err != nil {
		return err
	}
	if err := p.io.SetXattr(cls.Header(id), silentAttribute, []byte(strings.Join(silent, " "))); err != nil {
		return err
	}
	return silentClientError(silent[0])
}

// clearSilentClients removes [silentAttribute] after all watchers have answered. It fails if a recorded client
// is neither among them nor blocklisted: it may be paused, and would write without the lock when it resumes.
func (p *pool) clearSilentClients(image *rbd.Image) error {
	recorded, err := p.headerAttribute(image, silentAttribute)
	if err != nil || recorded == "" {
		return err
	}
	watchers, err := p.otherWatchers(image)
	if err != nil {
		return err
	}
	blocklisted, err := p.readBlocklist()
	if err != nil {
		return err
	}
	for address := range strings.FieldsSeq(recorded) {
		_, isBlocked := blocklisted[withoutProtocol(address)]
		isWatching := slices.ContainsFunc(watchers, func(w rbd.ImageWatcher) bool { return w.Addr == address })
		if !isBlocked && !isWatching {
			return silentClientError(address)
		}
	}

	id, err := image.GetId()
	if err != nil {
		return err
	}
	return p.io.RmXattr(cls.Header(id), silentAttribute)
}

// refreshInheritedClients is for an image whose mirroring someone else has enabled, as Cinder does in a retype.
// A server that has been idle since has not noticed the lock yet.
func (p *pool) refreshInheritedClients(image *rbd.Image) error {
	if _, err := image.GetMetadata(completeKey); cephCode(err) != codeNotFound {
		return err
	}
	_, _, err := p.refreshClients(image)
	return err
}
