//go:build ceph

package rbd

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"
)

// groupsObject is the RADOS object whose omap has the location of each group. It is separate from the
// site's record, which must stay as released programs read it.
const groupsObject = "lockstep.groups"

// groupLocations has the locations of groups, by group id.
type groupLocations map[string]groupLocation

func (p *pool) readGroupLocations() (groupLocations, error) {
	const atOnce = 100
	raw, err := p.io.GetAllOmapValues(groupsObject, "", "", atOnce)
	if err != nil && cephCode(err) != codeNotFound {
		return nil, fmt.Errorf("read the places of the groups: %w", err)
	}
	all := make(groupLocations, len(raw))
	for group, value := range raw {
		if all[group], err = decodeGroupLocation(value); err != nil {
			return nil, fmt.Errorf("read the place of group %s: %w", group, err)
		}
	}
	return all, nil
}

// writeGroupLocations replaces the locations of some groups in one transaction.
func (p *pool) writeGroupLocations(some groupLocations) (err error) {
	if len(some) == 0 {
		return nil
	}
	raw := make(map[string][]byte, len(some))
	for group, one := range some {
		if raw[group], err = json.Marshal(one); err != nil {
			return err
		}
	}
	if err := p.io.SetOmap(groupsObject, raw); err != nil {
		return fmt.Errorf("write the places of the groups: %w", err)
	}
	return nil
}

// newestLocations merges what two sites know. For each group, the location with the greater token wins.
func newestLocations(a, b groupLocations) groupLocations {
	all := groupLocations{}
	maps.Copy(all, a)
	for group, one := range b {
		if was, ok := all[group]; !ok || was.Token.Less(one.Token) {
			all[group] = one
		}
	}
	return all
}

// tendLockDuration is how long the lock of [pool.withTendLock] outlives a member that has crashed.
const tendLockDuration = time.Minute

var errOtherMember = errors.New("another member works on the groups of the site")

// withTendLock calls do under a RADOS lock, or returns [errOtherMember] if another member holds it. Two
// members that demote the same images would take each other for clients, and blocklist each other.
func (p *pool) withTendLock(do func() error) error {
	const name = "tend"
	refused, err := p.io.LockExclusive(groupsObject, name, name, "", tendLockDuration, nil)
	if err != nil {
		return fmt.Errorf("lock the places of the groups: %w", err)
	}
	if refused != 0 {
		return errOtherMember
	}
	defer func() { _, _ = p.io.Unlock(groupsObject, name, name) }() // or it expires

	// Demoting many images can outlast the lock, so it is renewed.
	done := make(chan struct{})
	var renewer sync.WaitGroup
	defer renewer.Wait()
	defer close(done)
	renewer.Go(func() {
		mayRenew := byte(1) // LIBRADOS_LOCK_FLAG_MAY_RENEW
		for {
			select {
			case <-done:
				return
			case <-time.After(tendLockDuration / 3):
				_, _ = p.io.LockExclusive(groupsObject, name, name, "", tendLockDuration, &mayRenew) // the next turn tries again
			}
		}
	})
	return do()
}
