package keep_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/agenttest"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	operator     = "ops" // the user and the project
	offSiteStore = "vault"
	onSiteStore  = "vault-a"
	period       = 10 * time.Minute // of the schedule
)

func tenants() []string { return []string{"shop", "farm"} }

func TestSimulatedTenants(t *testing.T) {
	t.Parallel()
	for seed := *first; seed < *first+*histories; seed += seedsPerBackupHistory {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			sites := storageIn(t, "/dev/shm")
			synctest.Test(t, func(t *testing.T) {
				d := simulate(t, sites, 1)
				defer func() { d.stop() }()
				h := &tenantHistory{
					history: newHistory(t, seed, d, sites), sim: d, stores: storageIn(t, "/dev/shm"),
					contents: map[string][]int{}, finished: map[string]int{}, lastOffSite: map[ownedVolume]string{},
				}
				h.setUp()
				h.runSteps()
				h.loseThePrimary()
				h.checkRescues()
			})
		})
	}
}

// tenantHistory lets two projects use scheduled volumes, while their members make arbitrary requests, the
// leader's date jumps, and the off-site store comes and goes. In the end, the primary site is lost.
type tenantHistory struct {
	*history

	sim    *simulation
	api    http.Handler
	stores *storage // a directory at each site

	contents    map[string][]int // the numbers that a volume had while each scheduled backup was made
	finished    map[string]int   // the order in which those backups have finished
	lastOffSite map[ownedVolume]string
	seenNumbers map[string]int // of each volume, at the last observation
}

type ownedVolume struct{ id, project string }

func (h *tenantHistory) setUp() {
	h.sim.reboot(h.addStores)
	h.settle()
	node := leader{sim: h.sim}
	server, err := api.New(api.Config{
		Node: node, Deployment: name, CheckBackup: h.checkBackup, Admin: func(user string) bool { return user == operator },
	})
	h.must(err)
	h.api = server.Handler()
	runner := &agenttest.ScheduleRunner{Log: node, Now: h.sim.now, CheckBackup: h.checkBackup, Logger: hclog.NewNullLogger()}
	go func() { _ = runner.Run(h.Context()) }() // the bubble waits for it

	h.mustCall(operator, http.MethodPut, "/v1/retention", `{"scope":"all","period":"24h"}`, nil)
	for _, project := range tenants() {
		h.mustCall(project, http.MethodPost, "/v3/volumes", `{"volume":{"size":1,"volume_type":"plain"}}`, nil)
	}
	h.writeAll()
	h.mustCall(operator, http.MethodPut, "/v1/backup-schedules/often", fmt.Sprintf(
		`{"volume_type":"plain","every":%q,"keep":%d,"full_every":%d}`, period, 1+h.rng.IntN(2), 1+h.rng.IntN(3)), nil)
	h.pass(interval)
	if len(h.lastOffSite) != len(tenants()) {
		h.fail("unscheduled: only %d volumes have got a backup", len(h.lastOffSite))
	}
}

// addStores configures the manual's example, in which each site's backups go to the other site.
func (h *tenantHistory) addStores() {
	stores := worker.Backups{
		Offered: []fsm.BackupStore{
			{Name: offSiteStore, Site: "site-b", For: []string{"default"}},
			{Name: onSiteStore, Site: "default", For: []string{"site-b"}},
		},
		Stores:   map[string]backupstore.Store{},
		Catalogs: map[string]worker.StoreCatalog{},
	}
	for _, store := range stores.Offered {
		var err error
		stores.Stores[store.Name], err = agenttest.DirectoryStore(h.stores.mount(store.Site))
		h.must(err)
		stores.Catalogs[store.Name], err = agenttest.DirectoryCatalog(h.stores.mount(store.Site))
		h.must(err)
	}
	h.sim.vault = stores
}

func (h *tenantHistory) checkBackup(ctx context.Context, _, id string) (fault string, _ error) {
	err := h.sim.host.Load().QuickCheckBackup(ctx, id)
	if broken, isBroken := errors.AsType[*backupstore.BrokenBackupError](err); isBroken {
		return broken.Error(), nil
	}
	return "", err
}

func (h *tenantHistory) runSteps() {
	weighted := slices.Concat(
		slices.Repeat([]func(){h.callAsMember}, 6),
		slices.Repeat([]func(){h.writeAll, func() { h.pass(period) }}, 3),
		slices.Repeat([]func(){h.jumpClock, h.transferWiped, h.toggleOffSiteStore}, 2),
	)
	for range *steps {
		step, _ := pick(h.history, weighted)
		step()
		h.observe()
	}
}

func (h *tenantHistory) availableVolumes() []fsm.Volume {
	return slices.DeleteFunc(slices.Collect(h.state().Volumes(0)), func(v fsm.Volume) bool { return v.Status != fsm.StatusAvailable })
}

func (h *tenantHistory) someVolume() (fsm.Volume, bool) { return pick(h.history, h.availableVolumes()) }

func (h *tenantHistory) writeAll() {
	for _, v := range h.availableVolumes() {
		h.writes++
		h.authors[h.writes] = v.ProjectID
		h.must(writeNumber(v.ProviderLocation, h.writes))
		h.tell("%s writes %d to %s", v.ProjectID, h.writes, v.ID)
	}
	h.observe()
}

func (h *tenantHistory) pass(d time.Duration) {
	h.tell("%s pass", d)
	for range d / interval {
		<-time.After(interval)
		synctest.Wait()
		h.observe()
	}
}

// jumpClock makes the leader's date wrong for a minute, or for the rest of the history.
func (h *tenantHistory) jumpClock() {
	const month = 30 * 24 * time.Hour
	skew, _ := pick(h.history, []time.Duration{month, month, time.Hour, -time.Hour, -month})
	h.sim.skew.Store(int64(skew))
	h.tell("the date is off by %s", skew)
	h.pass(interval)
	if h.rng.IntN(4) > 0 {
		h.sim.skew.Store(0)
		h.tell("the date is right")
	}
}

func (h *tenantHistory) toggleOffSiteStore() {
	if h.stores.lost["site-b"] {
		h.must(h.stores.find("site-b"))
	} else {
		h.must(h.stores.lose("site-b"))
	}
	h.tell("lost stores: %v", h.stores.away())
	h.pass(interval)
}

// observe checks that no project has the bytes of another, and notes the progress of the scheduled backups.
func (h *tenantHistory) observe() {
	s := h.state()
	numbers := map[string]int{}
	for v := range s.Volumes(0) {
		number, err := readNumber(v.ProviderLocation)
		if errors.Is(err, os.ErrNotExist) { // it was not created, or its site is lost
			continue
		}
		h.must(err)
		numbers[v.ID] = number
		if number != 0 && h.authors[number] != v.ProjectID {
			h.fail("disclosed: volume %s of %s has write %d of %s", v.ID, v.ProjectID, number, h.authors[number])
		}
	}
	for _, b := range slices.Backward(slices.Collect(s.VolumeBackups(0))) {
		if b.Schedule == "" || h.finished[b.ID] != 0 {
			continue
		}
		h.contents[b.ID] = append(h.contents[b.ID], h.seenNumbers[b.VolumeID], numbers[b.VolumeID])
		if !b.Usable() {
			continue
		}
		h.finished[b.ID] = len(h.finished) + 1
		h.tell("backup %s of %s for %s is in %s", b.ID, b.VolumeID, b.ProjectID, b.Store)
		if b.Store == offSiteStore {
			h.lastOffSite[ownedVolume{b.VolumeID, b.ProjectID}] = b.ID
		}
	}

	// The backups of a former owner may expire.
	for owned := range h.lastOffSite {
		if v, exists := s.Volume(owned.id); exists && v.ProjectID != owned.project {
			delete(h.lastOffSite, owned)
		}
	}
	h.seenNumbers = numbers
}

// loseThePrimary comes just after the off-site store has returned, which lets queued deletions through.
func (h *tenantHistory) loseThePrimary() {
	if h.stores.lost["site-b"] {
		h.toggleOffSiteStore()
	}
	h.mustCall(operator, http.MethodDelete, "/v1/backup-schedules/often", "", nil)
	h.pass(period)
	for _, v := range slices.Collect(h.state().RetainedVolumes()) {
		h.mustCall(operator, http.MethodPost, "/v1/deleted-volumes/"+v.ID+"/restore", "", nil)
	}
	h.must(h.lose("default"))
	h.must(h.stores.lose("default"))
	_, err := h.failOver(fsm.RequestFailover{ID: h.newID(), Cluster: cluster, Target: "site-b", Mode: fsm.Forced}, nil)
	h.must(err)
	h.settle()
}

// checkRescues restores the last off-site backup of each volume, and also the backup that a rescue chooses.
func (h *tenantHistory) checkRescues() {
	s := h.state()
	for owned := range h.lastOffSite {
		if _, exists := s.Volume(owned.id); !exists {
			h.fail("purged: volume %s is gone within its retention period", owned.id)
		}
	}
	for v := range s.Volumes(0) {
		var plan struct{ Fallbacks []client.Fallback }
		h.mustCall(operator, http.MethodGet, "/v1/clusters/"+cluster+"/fallbacks?scope=all&volume_id="+v.ID, "", &plan)
		chosen := plan.Fallbacks[0].BackupID
		last := h.lastOffSite[ownedVolume{v.ID, v.ProjectID}]
		if chosen != "" && chosen != last {
			h.rescue(&v, chosen)
		}
		if last == "" {
			continue
		}
		if order, isScheduled := h.finished[chosen]; chosen == "" || (isScheduled && order < h.finished[last]) {
			h.fail("outdated: the rescue of %s chooses %q, and not the later backup %s", v.ID, chosen, last)
		}
		if number := h.rescue(&v, last); !slices.Contains(h.contents[last], number) {
			h.fail("wrong: backup %s restores write %d, want one of %v", last, number, h.contents[last])
		}
	}
}

// rescue returns the number in the new volume.
func (h *tenantHistory) rescue(original *fsm.Volume, backup string) int {
	var answer struct {
		ID string `json:"volume_id"`
	}
	h.mustCall(operator, http.MethodPost, "/v1/clusters/"+cluster+"/fallbacks",
		fmt.Sprintf(`{"scope":"all","volume_id":%q,"backup_id":%q,"volume_type":"plain"}`, original.ID, backup), &answer)
	h.settle()
	h.observe()
	v, _ := h.state().Volume(answer.ID)
	if v.Status != fsm.StatusAvailable || v.ProjectID != original.ProjectID {
		h.fail("unrestored: the rescue of %s is %s, and belongs to %s", original.ID, v.Status, v.ProjectID)
	}
	return h.seenNumbers[v.ID]
}
