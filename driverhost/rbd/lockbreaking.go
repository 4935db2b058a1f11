//go:build ceph

package rbd

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"regexp"
	"slices"
	"sync"
)

// This file decides which calls may cut off a client. Whenever librbd needs the exclusive lock of an image whose
// owner has been silent for 30 s, it blocklists the owner and breaks the lock. That is right for a crashed guest, but
// fails all later writes of a stalled one. No check beforehand prevents it, because a guest can stall at any moment.
//
// So a site has several connections. The standard one cannot break a lock, and every call uses it unless its context
// comes from allowLockBreaking. TestOnlyFailoversAndRequestsMayBreakLocks lists the callers of that function.

var errBackgroundWork = errors.New("background work may not blocklist a client")

// connectionKind names one of a site's connections to its pool.
type connectionKind int

const (
	standardConnection connectionKind = iota
	breakingConnection                // the only one that may break the lock of a client, or blocklist it
	snapshotConnection                // gives up on the monitors soon, see [limitMonitorWait]
	connectionKinds
)

// options returns the settings of librbd for a kind of connection.
//
// librbd has no setting that forbids breaking a lock. But it breaks none unless it has blocklisted the owner, and
// it encodes a custom duration as a string, which the monitors reject. TestStalledGuestKeepsItsLock proves that
// for each release of Ceph. See also [librbdSparesLocks].
func (kind connectionKind) options() map[string]string {
	if kind == breakingConnection { // a duration in the cluster's configuration must not stop a failover
		return map[string]string{"rbd_blocklist_expire_seconds": "0"}
	}
	return map[string]string{"rbd_blocklist_on_break_lock": "true", "rbd_blocklist_expire_seconds": "3600"}
}

// librbdSparesLocks reports whether the options keep the loaded librbd from breaking locks. Ceph has corrected the
// encoding after release 21, and may backport that, so no version number tells. The library's format string does.
//
// Otherwise background work opens no image whose owner has stalled. That misses a guest which stalls during the call.
var librbdSparesLocks = sync.OnceValue(func() bool { //nolint:gochecknoglobals // a process has one librbd
	mappings, _ := os.ReadFile("/proc/self/maps") // any failure gives the cautious answer
	path := regexp.MustCompile(`/\S*/librbd\.so\S*`).Find(mappings)
	library, _ := os.ReadFile(string(path))
	return bytes.Contains(library, []byte(`"expire": "{}.0"`))
})

type connectionKey struct{}

// allowLockBreaking returns the context for a failover, or for a user's request to change a volume.
func allowLockBreaking(ctx context.Context) context.Context {
	return context.WithValue(ctx, connectionKey{}, breakingConnection)
}

func (p *pool) mayBreakLocks() bool { return p.kind == breakingConnection }

// forCall returns the connection to the same pool that a call may use.
func (p *pool) forCall(ctx context.Context) *pool {
	kind, _ := ctx.Value(connectionKey{}).(connectionKind) // the standard one without a value
	if p.siblings == nil {
		return p
	}
	return p.siblings[kind]
}

// standard returns the standard connection to the same pool, which has the state that all of them share.
func (p *pool) standard() *pool {
	if p.siblings == nil {
		return p
	}
	return p.siblings[standardConnection]
}

// isOwnClient reports whether Ceph knows one of the connections to the same pool by an id.
func (p *pool) isOwnClient(id uint64) bool {
	hasID := func(one *pool) bool { return one.conn.GetInstanceID() == id }
	return hasID(p) || slices.ContainsFunc(p.siblings, hasID)
}

// openConnections makes one connection of each kind, and returns the standard one. All are made
// in advance, so that a failover does not have to connect.
func openConnections(cfg SiteConfig, names naming) (*pool, error) {
	all := make([]*pool, connectionKinds)
	errs := make([]error, connectionKinds)
	var dialing sync.WaitGroup
	for kind := range connectionKinds {
		dialing.Go(func() { all[kind], errs[kind] = openPool(cfg, names, operationTimeout, kind) })
	}
	dialing.Wait()

	if err := cmp.Or(errs...); err != nil {
		for _, p := range all {
			if p != nil {
				p.close()
			}
		}
		return nil, err
	}

	standard := all[standardConnection]
	for _, p := range all {
		p.siblings = all
		p.unreadable = standard.unreadable
		p.deletions.unreadable = standard.unreadable
	}
	return standard, nil
}
