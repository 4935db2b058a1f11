//go:build ceph

package rbd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
)

const (
	// probeAfter is how long work on an image may take before the image is probed, and the time between probes.
	probeAfter = 2 * time.Second
	// A finding is renewed in the background once it is older than findingRenewal, and is void after findingLifetime.
	findingRenewal  = 5 * time.Second
	findingLifetime = time.Minute
	// probesAtOnce bounds the probes of a call, and those in the background. Each occupies a thread.
	probesAtOnce = 256
	// Each sweepEvery, the next imagesPerSweep replicas of a pool are probed.
	sweepEvery     = 10 * time.Second
	imagesPerSweep = 50
)

// wholePool takes the place of an image's name in the finding about the [pool.poolObjects].
const wholePool = ""

var errStillRunning = errors.New("an earlier request for the image has not ended: see ceph health detail")

// unreadableImages keeps the images of a pool that do not answer from holding up the others. librbd
// cannot cancel a request, and each one would take [operationTimeout].
type unreadableImages struct {
	prober prober

	mu       sync.Mutex
	findings map[string]finding
	renewing map[string]bool
	running  map[string]int // goroutines that use the pool, by image

	sweptAt   time.Time
	sweptUpTo string // the last image of that sweep
}

// finding is the result of the last probe of an unreadable image.
type finding struct {
	err error
	at  time.Time
}

func newUnreadableImages(cfg SiteConfig, names naming) *unreadableImages {
	return &unreadableImages{
		prober:   prober{&site{id: cfg.Pool, cfg: cfg, names: names, onlyProbes: true}},
		findings: map[string]finding{}, renewing: map[string]bool{}, running: map[string]int{},
	}
}

// probe probes an image or the [wholePool] now, and remembers the result.
func (u *unreadableImages) probe(ctx context.Context, name string) (err error) {
	if name == wholePool {
		err = u.prober.probePool(ctx)
	} else {
		err = u.prober.probeImage(ctx, name)
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if err == nil {
		delete(u.findings, name)
	} else {
		u.findings[name] = finding{err, time.Now()}
	}
	return err
}

// probeSoon probes in the background. The connection of the prober waits for that when it is closed.
func (u *unreadableImages) probeSoon(ctx context.Context, name string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.renewing[name] || len(u.renewing) >= probesAtOnce {
		return
	}
	u.renewing[name] = true
	go func() {
		_ = u.probe(context.WithoutCancel(ctx), name) // the result is remembered
		u.mu.Lock()
		defer u.mu.Unlock()
		delete(u.renewing, name)
	}()
}

// lastFinding returns why an image was unreadable when it was last probed, without waiting.
func (u *unreadableImages) lastFinding(ctx context.Context, name string) error {
	u.mu.Lock()
	last, found := u.findings[name]
	u.mu.Unlock()
	age := time.Since(last.at)
	if found && age > findingRenewal {
		u.probeSoon(ctx, name)
	}
	if age > findingLifetime {
		return nil
	}
	return last.err
}

// allFindings returns the images that are known to be unreadable, with the reasons.
func (u *unreadableImages) allFindings(ctx context.Context) map[string]error {
	u.mu.Lock()
	names := slices.Collect(maps.Keys(u.findings))
	u.mu.Unlock()
	reasons := map[string]error{}
	for _, name := range names {
		if name == wholePool {
			continue
		}
		if err := u.lastFinding(ctx, name); err != nil {
			reasons[name] = err
		}
	}
	return reasons
}

// nextSweep returns the replicas that are due for a probe. Nothing else reads a replica regularly, and
// its mirror daemon reports no error while it waits for an object.
func (u *unreadableImages) nextSweep(images map[string]mirroredImage) []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if time.Since(u.sweptAt) < sweepEvery {
		return nil
	}
	var due []string
	for name, image := range images {
		if !image.primary && name > u.sweptUpTo {
			due = append(due, name)
		}
	}
	slices.Sort(due)
	u.sweptAt = time.Now()
	u.sweptUpTo = ""
	if len(due) > imagesPerSweep {
		due = due[:imagesPerSweep]
		u.sweptUpTo = due[imagesPerSweep-1]
	}
	return due
}

// probeAll probes images before they are changed, and returns an error for each.
func (u *unreadableImages) probeAll(ctx context.Context, images []string) []error {
	return inParallelN(probesAtOnce, images, func(name string) error {
		if err := driverhost.Allowed(ctx); err != nil {
			return err
		}
		defer driverhost.ReportProgress(ctx)
		return u.probe(ctx, name)
	})
}

// addRunning notes that a goroutine has begun or ended its work on an image.
func (u *unreadableImages) addRunning(name string, change int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.running[name] += change
	if u.running[name] == 0 {
		delete(u.running, name)
	}
}

// awaitIdle waits until abandoned work on an image has ended, which it does as soon as the image answers.
func (u *unreadableImages) awaitIdle(ctx context.Context, name string) error {
	return retry(ctx, callWithin, func() (bool, error) {
		u.mu.Lock()
		defer u.mu.Unlock()
		if u.running[name] > 0 {
			return true, errStillRunning
		}
		return false, nil
	})
}

// close ends the probes, and reports whether the pool's connection is free of abandoned work.
func (u *unreadableImages) close() (idle bool) {
	u.prober.site.close()
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.running) == 0
}

// unlessUnreadable returns the result of work on an image, an [unreadableError], or [errHung]. In the latter
// cases the work is abandoned: its context ends, but a request that it has sent may still take effect.
func unlessUnreadable[T any](ctx context.Context, p *pool, name string, work func(context.Context) (T, error)) (T, error) {
	var none T
	if err := p.unreadable.lastFinding(ctx, name); err != nil {
		return none, err
	}

	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	workCtx, abandon := driverhost.WithProgressTimeout(ctx, imageStall)
	defer abandon()
	p.unreadable.addRunning(name, 1)
	go func() {
		value, err := work(workCtx)
		p.unreadable.addRunning(name, -1)
		done <- result{value, err}
	}()

	for {
		select {
		case r := <-done:
			return r.value, r.err
		case <-time.After(probeAfter):
		}
		// The probe outlasts a caller that gives up, so that the next one need not wait.
		if err := p.unreadable.probe(context.WithoutCancel(ctx), name); err != nil {
			return none, err
		}
		if ctx.Err() == nil && workCtx.Err() != nil {
			return none, errHung
		}
	}
}

// connectedPool returns the site's pool without connecting, or nil.
func (s *site) connectedPool() *pool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pool
}

// withCause adds the unreadable object to the error of a site that does not answer, once a probe has found it.
func (s *site) withCause(ctx context.Context, err error) error {
	p := s.connectedPool()
	if p == nil || !isUnanswered(err) {
		return err
	}
	if cause := p.unreadable.lastFinding(ctx, wholePool); cause != nil {
		return poolUnreadable(cause)
	}
	p.unreadable.probeSoon(ctx, wholePool)
	return err
}

func poolUnreadable(cause error) error {
	return fmt.Errorf("all volumes need an object that is unreadable: %w", cause)
}

// unreadableVolumes returns the storage ids of the volumes that are known to be unreadable at a site.
func (s *site) unreadableVolumes(ctx context.Context) (ids []string) {
	for _, name := range slices.Sorted(maps.Keys(s.unreadableReasons(ctx))) {
		ids = append(ids, s.names.storageID(name))
	}
	return ids
}

// unreadableReasons returns the images that are known to be unreadable at a site, with the reasons.
func (s *site) unreadableReasons(ctx context.Context) map[string]error {
	p := s.connectedPool()
	if p == nil {
		return nil
	}
	return p.unreadable.allFindings(ctx)
}

// probeReplicas probes some of a site's replicas in the background, unless the monitors report that all
// placement groups are active.
func (s *site) probeReplicas(ctx context.Context, seen siteView) {
	p := s.connectedPool()
	if p == nil || seen.err != nil {
		return
	}
	due := p.unreadable.nextSweep(seen.images)
	if len(due) == 0 || s.allPlacementGroupsServe(ctx) {
		return
	}
	for _, name := range due {
		p.unreadable.probeSoon(ctx, name)
	}
}

// unreadableFaults describes the unreadable images of a target while the active site is lost. Otherwise the
// state of each replica tells it.
func unreadableFaults(site string, reasons map[string]error) []driverhost.SetupFault {
	if len(reasons) == 0 {
		return nil
	}
	first := slices.Min(slices.Collect(maps.Keys(reasons)))
	return []driverhost.SetupFault{{
		Code:      driverhost.SetupUnreadable,
		BackendID: site,
		Message:   fmt.Sprintf("unreadable images: %d, such as %s: %v", len(reasons), first, reasons[first]),
		Remedy:    "make the placement groups active again",
	}}
}
