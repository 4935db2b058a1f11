package keep_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

const (
	pointInterval = 5 * time.Minute
	historySpan   = 7 * day
	day           = 24 * time.Hour

	// historiesForCoverage is how many histories take every step, and see every outcome, with room to spare.
	historiesForCoverage = 100
)

// Each history has its own seed.
//
//race:skip A history takes 20 s under the detector, and TestSimulated has the same workers.
func TestSimulatedCloud(t *testing.T) {
	t.Parallel()
	count := *histories
	if !testing.Short() && count == defaultHistories {
		count = historiesForCoverage
	}

	seen := newCoverage(t)
	t.Cleanup(func() {
		if count >= historiesForCoverage && !t.Failed() {
			seen.check(t)
		}
	})
	for seed := *first; seed < *first+count; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			disks := storageIn(t, "/dev/shm")
			synctest.Test(t, func(t *testing.T) {
				h := newCloudHistory(t, seed, disks, seen)
				defer func() { h.cloud.stop() }()
				h.setUp()
				h.run(cloudSteps(), *steps)

				// The owners join late, so that a seed's earlier steps stay those that have found a fault.
				if seed%4 == 0 {
					h.look()
					h.run(allSteps(), *steps*2/3)
				}
			})
		})
	}
}

// cloudHistory is weeks in a cloud with two projects, whose members and operator use only the API and the commands.
type cloudHistory struct {
	*testing.T
	oracle

	cloud *cloud
	disks *storage
	rng   *rand.Rand
	seen  *coverage
	story []string
	began time.Time

	keepsHistory bool
	retainsAll   bool
	withImages   backend  // its guests boot from an image; it may be zero
	deck         []string // the requests that have yet to be drawn
	lostCentre   string   // until its storage is repaired
}

func newCloudHistory(t *testing.T, seed uint64, disks *storage, seen *coverage) *cloudHistory {
	t.Helper()
	h := &cloudHistory{T: t, oracle: newOracle(), disks: disks, seen: seen, began: time.Now()}
	h.rng = rand.New(rand.NewPCG(seed, 2)) //nolint:gosec // it must repeat
	h.keepsHistory = seed%5 != 0

	// Mostly, the data centres protect each other.
	backends := []backend{{"east", "fra1", "ams2"}, {"west", "ams2", "fra1"}}
	if seed%3 == 0 {
		backends[1] = backend{"west", "fra1", "ams2"}
	}
	h.cloud = newCloud(t, disks, backends)
	return h
}

func (h *cloudHistory) tell(format string, args ...any) {
	h.story = append(h.story, time.Now().UTC().Format("Jan 2 15:04:05 ")+fmt.Sprintf(format, args...))
}

// fail ends the history. The first word of the message is the kind of the fault.
func (h *cloudHistory) fail(format string, args ...any) {
	h.Fatalf("%s\n  %s", fmt.Sprintf(format, args...), strings.Join(h.story, "\n  "))
}

func (h *cloudHistory) must(err error) {
	if err != nil {
		h.fail("failed: %v", err)
	}
}

func (h *cloudHistory) chance(percent int) bool { return h.rng.IntN(100) < percent }

func oneOf[T any](h *cloudHistory, from ...T) (one T) {
	if len(from) == 0 {
		return one
	}
	return from[h.rng.IntN(len(from))]
}

func (h *cloudHistory) setUp() {
	h.pass(interval)
	for i, b := range h.cloud.backends {
		if isAddedLater := i > 0 && b.primary == h.cloud.backends[0].primary && h.chance(50); !isAddedLater {
			h.mustRun("cluster site name %s %s", b.cluster(), b.primary)
		}
		if h.keepsHistory {
			h.mustRun("points set %s --history %s", b.cluster(), historySpan)
		}
		const newType = `POST /v3/types {"volume_type":{"name":"%s-%s","extra_specs":{"volume_backend_name":%[2]q%s}}}`
		h.mustCall(operator, fmt.Sprintf(newType, "plain", b.name, ""), nil)
		h.mustCall(operator, fmt.Sprintf(newType, "mirrored", b.name, `,"replication_enabled":"<is> True"`), nil)
	}
	h.mustCall(operator, `POST /v3/types {"volume_type":{"name":"private","os-volume-type-access:is_public":false}}`, nil)
	scope := oneOf(h, "all", "all", "none")
	h.retainsAll = scope == "all"
	h.mustCall(operator, fmt.Sprintf(`PUT /v1/retention {"scope":%q,"period":"24h","limit":"pool"}`, scope), nil)
	h.mustCall(operator, fmt.Sprintf(`PUT /v1/backup-schedules/often {"volume_type":"plain-east","every":"1h","keep":%d,"full_every":%d}`,
		oneOf(h, 1, 2), oneOf(h, 1, 3)), nil)

	if h.chance(50) {
		h.protectDisks(oneOf(h, h.cloud.backends...))
	}
	for i, project := range tenants() {
		h.mustCall(operator, "PUT /v3/os-quota-sets/"+project+` {"quota_set":{"volumes":-1}}`, nil)
		h.boot(project, h.cloud.backends[i], 2-i*h.rng.IntN(2))
	}
	h.createVolume(tenants()[0], "plain-east")
	h.work()
}

// cloudStep is something that a tenant, the operator or chance does. It reports whether it was possible.
type cloudStep struct {
	weight int
	take   func(*cloudHistory) bool
}

func cloudSteps() map[string]cloudStep {
	return map[string]cloudStep{
		"work":             {6, (*cloudHistory).work},
		"requests":         {8, (*cloudHistory).makeRequests},
		"attach":           {2, (*cloudHistory).attachAnother},
		"borrow":           {1, (*cloudHistory).borrowDisk},
		"detach":           {2, (*cloudHistory).detachOne},
		"delete":           {2, (*cloudHistory).deleteVolume},
		"delete instance":  {1, (*cloudHistory).deleteInstance},
		"rebuild":          {2, (*cloudHistory).rebuildInstance},
		"shelve":           {2, (*cloudHistory).toggleShelved},
		"retype":           {2, (*cloudHistory).retypeAndBack},
		"transfer":         {2, (*cloudHistory).transfer},
		"restore point":    {4, (*cloudHistory).restorePoint},
		"old gap":          {1, (*cloudHistory).restoreIntoOldGap},
		"copy point":       {3, (*cloudHistory).copySomePoint},
		"discard":          {1, (*cloudHistory).discardKept},
		"discard history":  {1, (*cloudHistory).discardHistory},
		"hold":             {2, (*cloudHistory).toggleHold},
		"undelete":         {1, (*cloudHistory).undelete},
		"purge":            {1, (*cloudHistory).purge},
		"drill":            {1, (*cloudHistory).drill},
		"state backup":     {2, (*cloudHistory).saveOrRestoreState},
		"switchover":       {1, (*cloudHistory).switchOverAndBack},
		"needless force":   {1, (*cloudHistory).forceFromWorkingSite},
		"disaster":         {3, (*cloudHistory).loseCentre},
		"failback":         {5, (*cloudHistory).repairAndFailBack},
		"link":             {2, (*cloudHistory).toggleLink},
		"store":            {1, (*cloudHistory).toggleStore},
		"days":             {4, (*cloudHistory).passDays},
		"wrong date":       {1, (*cloudHistory).jumpDate},
		"full pool":        {1, (*cloudHistory).fillPools},
		"accept a blocked": {4, (*cloudHistory).acceptBlocked},
	}
}

func allSteps() map[string]cloudStep {
	all := cloudSteps()
	maps.Copy(all, ownersSteps())
	return all
}

func (h *cloudHistory) run(all map[string]cloudStep, count int) {
	var weighted []string
	for _, step := range slices.Sorted(maps.Keys(all)) {
		weighted = append(weighted, slices.Repeat([]string{step}, all[step].weight)...)
	}

	for range count {
		step := oneOf(h, weighted...)
		if all[step].take(h) {
			h.seen.note(step)
			h.look()
		}
	}

	// In the end, whatever was kept must still give its bytes.
	for _, p := range h.listedPoints() {
		if !p.isScheduled() || (p.isPinned && h.chance(20)) {
			h.copyPoint(p)
		}
	}
	h.copySomePoint()
}

func (h *cloudHistory) pass(span time.Duration) {
	<-time.After(span + time.Second)
	synctest.Wait()
}

// passDays lets hours or days pass in which no member runs. The guests may continue to write.
func (h *cloudHistory) passDays() bool {
	span := oneOf(h, 30*time.Minute, 3*time.Hour, day+time.Hour, day+time.Hour, 3*day, 6*day)
	h.tell("%s pass without members", span)
	h.cloud.pause(span, oneOf(h, func() {}, h.writeAll))
	h.pass(2 * interval)
	return true
}

// jumpDate makes the leader's date wrong for a minute.
func (h *cloudHistory) jumpDate() bool {
	skew := oneOf(h, 30*day, 30*day, time.Hour, -time.Hour, -30*day)
	h.tell("the date is off by %s", skew)
	h.cloud.skew.Store(int64(skew))
	h.pass(interval)
	h.cloud.skew.Store(0)
	return true
}

// fillPools leaves the pools nearly full for most of an hour. Volumes that hold a few bytes cannot end that.
func (h *cloudHistory) fillPools() bool {
	h.tell("the pools are nearly full")
	h.cloud.isFull.Store(true)
	h.pass(2 * interval)
	h.cloud.pause(40*time.Minute, func() {})
	h.pass(4 * interval)
	h.cloud.isFull.Store(false)
	h.pass(2 * interval)
	h.promisesNothingUntil = time.Now()
	return true
}

// standbyOf returns the directory of the storage that a cluster does not use.
func (h *cloudHistory) standbyOf(b backend) string {
	if h.centreInUse(b) == b.primary {
		return b.storageAt(b.target)
	}
	return b.storageAt(b.primary)
}

func (h *cloudHistory) toggle(dir string) {
	if h.disks.lost[dir] {
		h.must(h.disks.find(dir))
	} else {
		h.must(h.disks.lose(dir))
	}
	h.tell("out of reach: %v", h.disks.away())
	h.pass(2 * interval)
}

// toggleLink cuts or repairs the way to the target of a cluster.
func (h *cloudHistory) toggleLink() bool {
	if h.lostCentre != "" {
		return false
	}
	h.toggle(h.standbyOf(oneOf(h, h.cloud.backends...)))
	return true
}

func (h *cloudHistory) toggleStore() bool {
	if h.lostCentre != "" {
		return false
	}
	h.toggle(storeAt(oneOf(h, dataCentres()...)))
	return true
}

// isDone reports whether a command has done all that was asked, or says what is missing.
func (r commandResult) isDone() bool { return r.code == 0 || r.code == 4 }

func (h *cloudHistory) backendOf(cluster string) backend {
	return h.cloud.backends[slices.IndexFunc(h.cloud.backends, func(b backend) bool { return b.cluster() == cluster })]
}

func (h *cloudHistory) centreInUse(b backend) string {
	return b.centreOf(h.clusters[b.cluster()].ActiveBackendID)
}

// serves reports whether a cluster takes new volumes, by what it tells.
func serves(cl client.Cluster) bool { return !cl.Disabled && !cl.Held && !cl.Frozen && !cl.Down() }
