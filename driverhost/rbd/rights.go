//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ceph/go-ceph/rados"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// rbd-mirror has a Ceph user of its own, so replication works even if the driver could not promote the replicas.
// This file checks the driver's capabilities beforehand.

const (
	// rightsEvery is how often the capabilities are checked. A new pool is checked at once.
	rightsEvery = 30 * time.Second
	// blocklistRightEvery replaces it for a granted [blocklistRight], because the monitors' audit log records each check.
	blocklistRightEvery = 10 * time.Minute
)

// right is a capability that a promotion needs.
type right struct {
	pool string // in which the driver must write; empty for [blocklistRight]
}

func blocklistRight() right { return right{} }

// problem says what the user of a site may not do without the right, and how to grant it.
func (r right) problem(user string) (message, remedy string) {
	if r == blocklistRight() {
		return fmt.Sprintf("the Ceph user client.%s may not blocklist clients", user), grantStep(user, "mon", "profile rbd")
	}
	return fmt.Sprintf("the Ceph user client.%s may not write to pool %s", user, r.pool), grantStep(user, "osd", "profile rbd pool="+r.pool)
}

// try makes a request that needs the right, and changes nothing. known is false if Ceph has not decided.
func (r right) try(conn *rados.Conn) (granted, known bool) {
	if r == blocklistRight() { // the address fits the profile, but is invalid
		_, _, err := conn.MonCommand([]byte(`{"prefix": "osd blocklist", "blocklistop": "add", "addr": "lockstep-checks-its-capability/1"}`))
		return cephCode(err) == codeInvalid, cephCode(err) == codeInvalid || isDenied(err)
	}
	io, err := conn.OpenIOContext(r.pool)
	if err != nil {
		return false, false
	}
	defer io.Destroy()
	op := rados.CreateWriteOp()
	defer op.Release()
	op.AssertExists()
	op.Remove()
	err = op.Operate(io, "lockstep.absent", evenIfFull)
	return cephCode(err) == codeNotFound, cephCode(err) == codeNotFound || isDenied(err)
}

// siteRights is what the checks of a site have found. A new value replaces it as a whole.
type siteRights struct {
	images  map[string]imageRights
	results map[right]rightResult
}

// imageRights are the rights that the promotion of one image needs, besides those that all need. They never change.
type imageRights struct {
	id    string
	needs []right
}

type rightResult struct {
	denied bool
	at     time.Time
}

// isDue reports whether a right should be checked again.
func (r rightResult) isDue(of right) bool {
	if of == blocklistRight() && !r.denied {
		return time.Since(r.at) >= blocklistRightEvery
	}
	return time.Since(r.at) >= rightsEvery
}

// rightsChecker runs one check at a time.
type rightsChecker struct {
	running sync.Mutex

	mu   sync.Mutex
	last siteRights
}

func (c *rightsChecker) recent() siteRights {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}

// watchRights checks what is due in the background, so that an inactive placement group delays no measurement.
func (s *site) watchRights(ctx context.Context, seen siteView) {
	if !s.rights.running.TryLock() {
		return
	}
	go func() {
		defer s.rights.running.Unlock()
		s.checkRights(context.WithoutCancel(ctx), seen, rightResult.isDue)
	}()
}

// refreshRights checks all rights now, so that a completion has those which the operator has just granted.
func (s *site) refreshRights(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 2*callWithin)
	defer cancel()
	_, _ = runCancellable(ctx, func() (struct{}, error) { // the promotion meets any fault itself
		seen := siteView{}
		seen.err = s.withPool(ctx, func(p *pool) (err error) {
			if seen.images, err = p.listMirrored(); err != nil {
				return err
			}
			seen.space, err = p.recentSpace()
			return err
		})
		s.checkRights(ctx, seen, func(rightResult, right) bool { return true })
		return struct{}{}, nil
	})
}

// checkRights tries the rights that are due on a new connection, because a connection keeps the capabilities
// with which it began. A right that Ceph does not decide keeps its last result.
func (s *site) checkRights(ctx context.Context, seen siteView, isDue func(rightResult, right) bool) {
	last := s.rights.recent()
	next := siteRights{images: s.rightsOfImages(ctx, seen, last.images), results: map[right]rightResult{}}
	for _, r := range s.rightsOfAll() {
		next.results[r] = last.results[r]
	}
	for _, image := range next.images {
		for _, r := range image.needs {
			next.results[r] = last.results[r]
		}
	}

	due := slices.DeleteFunc(slices.Collect(maps.Keys(next.results)), func(r right) bool { return !isDue(next.results[r], r) })
	if len(due) > 0 {
		granted := s.tryRights(due, next.results)
		s.reconnectForRights(ctx, granted)
	}
	s.rights.mu.Lock()
	defer s.rights.mu.Unlock()
	s.rights.last = next
}

// rightsOfAll returns the rights that every promotion needs.
func (s *site) rightsOfAll() []right { return []right{{pool: s.cfg.Pool}, blocklistRight()} }

// tryRights updates the results of some rights, and returns those that Ceph has granted.
func (s *site) tryRights(rights []right, results map[right]rightResult) (granted []right) {
	fresh, err := openPool(s.cfg, s.names, operationTimeout, standardConnection)
	if err != nil {
		return nil // Sites reports a lost site
	}
	defer fresh.close()
	for _, r := range rights {
		result := rightResult{denied: results[r].denied, at: time.Now()}
		isGranted, isKnown := r.try(fresh.conn)
		if isKnown {
			result.denied = !isGranted
		}
		if isGranted {
			granted = append(granted, r)
		}
		results[r] = result
	}
	return granted
}

// reconnectForRights replaces the site's connection if that lacks a right which the user has by now.
func (s *site) reconnectForRights(ctx context.Context, granted []right) {
	if len(granted) == 0 {
		return
	}
	_ = s.withPool(ctx, func(p *pool) error { // the next check tries again
		for _, r := range granted {
			if _, isProven := p.granted.Load(r); isProven {
				continue
			}
			isGranted, isKnown := r.try(p.conn)
			if isGranted {
				p.granted.Store(r, true)
			} else if isKnown {
				s.retire(p, nil)
			}
		}
		return nil
	})
}

// rightsOfImages returns the rights for each image of a view. It reads only the images that known lacks.
func (s *site) rightsOfImages(ctx context.Context, seen siteView, known map[string]imageRights) map[string]imageRights {
	if seen.err != nil {
		return known
	}
	all := make(map[string]imageRights, len(seen.images))
	var unread []string
	for name, image := range seen.images {
		if known[name].id == image.ID {
			all[name] = known[name]
		} else if image.unreadable == nil {
			unread = append(unread, name)
		}
	}
	if len(unread) == 0 {
		return all
	}

	_ = s.withPool(ctx, func(p *pool) error { // the next check reads what is missing
		found := inParallel(unread, func(name string) imageRights {
			image := seen.images[name]
			dataPool, err := unlessUnreadable(ctx, p, name, func(context.Context) (string, error) { return p.dataPoolOf(image.ID) })
			if err != nil {
				return imageRights{}
			}
			needs := []right{{pool: dataPool}}
			if journals := seen.space.journals.Name; image.Journal && journals != "" {
				needs = append(needs, right{pool: journals})
			}
			return imageRights{id: image.ID, needs: needs}
		})
		for i, name := range unread {
			all[name] = found[i]
		}
		return nil
	})
	return all
}

// missingRight returns why the driver could not promote an image at the site, as of the last check.
func (s *site) missingRight(image string) error {
	last := s.rights.recent()
	for _, r := range append(s.rightsOfAll(), last.images[image].needs...) {
		if last.results[r].denied {
			message, remedy := r.problem(s.cfg.User)
			return fmt.Errorf("%s at site %s, which a promotion needs: %s", message, s.id, remedy)
		}
	}
	return nil
}

// rightsFaults returns a fault for each right that the last check has found missing.
func (s *site) rightsFaults() (faults []driverhost.SetupFault) {
	for r, result := range s.rights.recent().results {
		if result.denied {
			message, remedy := r.problem(s.cfg.User)
			faults = append(faults, driverhost.SetupFault{Code: driverhost.SetupRights, BackendID: s.id, Message: message + ", which a promotion needs", Remedy: remedy})
		}
	}
	slices.SortFunc(faults, func(a, b driverhost.SetupFault) int { return strings.Compare(a.Message, b.Message) })
	return faults
}

// explainDenials adds the missing right and its remedy to the errors, by image, that Ceph has caused by a denial.
func (s *site) explainDenials(ctx context.Context, failed map[string]error) {
	refresh := sync.OnceFunc(func() { s.refreshRights(ctx) })
	for name, err := range failed {
		if !isDenied(err) {
			continue
		}
		refresh()
		if cause := s.missingRight(name); cause != nil {
			failed[name] = errors.Join(cause, err)
		}
	}
}
