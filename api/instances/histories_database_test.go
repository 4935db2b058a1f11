package instances_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/fsm"
)

// volumeUse is what the log says about one server when the site is lost.
type volumeUse struct {
	written []string // its guest has them, and is to keep them
	allowed []string // they have any attachment to it
}

func TestANovaDatabaseOfAnyAgeHarmsNoTenant(t *testing.T) {
	seeds := uint64(100)
	if testing.Short() {
		seeds = 10
	}
	for seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			atTwoSites(t, func(_ *testing.T, s *twoSites) {
				h := newHistory(s, seed)
				defer h.printIfFailed()
				h.work(time.Minute)
				h.note("the database is copied")
				db := h.CopyDatabase()
				h.work(time.Duration(h.random.IntN(60)) * time.Second)
				h.loseSite()
				uses := h.volumeUses()

				h.loseQueues()
				h.RestoreDatabase(db)
				h.recoverWithoutTenants()
				for id, use := range uses {
					h.checkVolumeUse(id, use)
				}
			})
		})
	}
}

// loseQueues empties the message bus. A deletion that no host has carried out may then have left no trace at all.
func (h *history) loseQueues() {
	clear(h.queues)
	for id, wish := range h.wishes {
		if g := h.guest(id); g.Task == "deleting" {
			wish.state = g.State
			h.contested[id] = true
		}
	}
}

func (h *history) volumeUses() map[string]volumeUse {
	uses := map[string]volumeUse{}
	for id := range h.wishes {
		uses[id] = volumeUse{}
	}
	state := h.log.Applied()
	for a := range state.EveryAttachment(0) {
		use := uses[a.Instance]
		use.allowed = append(use.allowed, a.VolumeID)
		if v, _ := state.Volume(a.VolumeID); a.Status == fsm.AttachAttached && v.Status != fsm.StatusDetaching {
			use.written = append(use.written, a.VolumeID)
		}
		uses[a.Instance] = use
	}
	return uses
}

func (h *history) recoverWithoutTenants() {
	h.crashesLeft(h.random.IntN(3))
	h.request(cluster, "site-b", fsm.Forced, second)
	h.request(second, "site-b", fsm.Forced, cluster)
	h.lead()
	h.storageIsLost = false
	h.play(func(time.Duration) { h.tick() })
}

// checkVolumeUse holds when the runs rest: a server has the volumes that it had last, or a run names a command for it.
func (h *history) checkVolumeUse(id string, use volumeUse) {
	g := h.guest(id)
	records := h.recordsOf(id)
	for _, r := range records {
		h.note("%s: %s: %s", id, r.State, r.Problem)
		if r.State == fsm.ServerFailed {
			h.log.t.Errorf("%s has failed: %s", id, r.Problem)
		}
	}
	isBlocked := slices.ContainsFunc(records, func(r fsm.RunServer) bool {
		return r.State == fsm.ServerBlocked && strings.Contains(r.Problem, "`")
	})
	isRecovered := strings.HasPrefix(g.Host, "b")

	switch {
	case isBlocked && !isRecovered, g.State == instances.Deleted && (h.wishes[id].state == instances.Deleted || h.contested[id]):
	case !isRecovered && (len(use.written) > 0 || h.dead[g.Host]):
		h.log.t.Errorf("%s is %s on %q, and no run names it: %+v", id, g.State, g.Host, records)
	case isRecovered:
		for _, volume := range g.Volumes {
			if !slices.Contains(use.allowed, volume) {
				h.log.t.Errorf("%s has got volume %s back", id, volume)
			}
		}
		for _, volume := range use.written {
			if !slices.Contains(g.Volumes, volume) {
				h.log.t.Errorf("%s lacks volume %s", id, volume)
			}
		}
	}
}
