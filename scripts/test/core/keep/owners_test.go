package keep_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// transfer offers a volume, or accepts an offer that may have seen failovers and restores.
func (h *history) transfer() {
	if offer, ok := pick(h, slices.Collect(h.state().Transfers(0))); ok {
		h.accept(offer.ID, offer.VolumeID)
	} else if v, ok := h.usable(); ok {
		h.offer(&v)
	}
}

func (h *history) offer(v *fsm.Volume) (id string, accepted bool) {
	return h.ask(fsm.CreateTransfer{Transfer: fsm.Transfer{ID: h.newID(), VolumeID: v.ID, ProjectID: v.ProjectID}})
}

// accept gives a volume to a new project, which writes to it at once.
func (h *history) accept(offer, volume string) {
	project := h.newID()
	if _, accepted := h.ask(fsm.AcceptTransfer{ID: offer, ProjectID: project}); !accepted {
		return
	}
	h.takers, h.logged = append(h.takers, project), append(h.logged, project)
	s := h.state()
	if v, _ := s.Volume(volume); !h.unusable(v) && (h.stalled || h.serves(s)) {
		h.writeTo(&v)
	}
}

func (h *history) giveAway(v *fsm.Volume) {
	if offer, accepted := h.offer(v); accepted {
		h.accept(offer, v.ID)
	}
}

// undoTransfer gives a new volume away. It restores any backup that lacks the volume, and then
// one from before the transfer.
func (h *history) undoTransfer() {
	h.save()
	id := h.create()
	v, ok := h.state().Volume(id)
	if !ok || h.unusable(v) || v.GroupID != "" {
		return
	}
	lacking := len(h.backups)
	h.save()
	h.giveAway(&v)
	h.restoreBackup(h.rng.IntN(lacking))
	h.settleAndCheck()
	h.restoreBackup(lacking)
}

// checkOwner checks that a project does not read the write of a later owner. A transfer is lost with
// the whole log, unless the driver keeps owners.
func (h *history) checkOwner(v *fsm.Volume, number int) {
	author := h.authors[number]
	if slices.Contains(h.logged, author) && slices.Index(h.takers, author) > slices.Index(h.takers, v.ProjectID) {
		h.fail("disclosed: project %q owns volume %s, with write %d of the later owner %s", v.ProjectID, v.ID, number, author)
	}
}

// onlyLostSitesName reports whether a site has recorded an owner, and was lost before it replicated that.
func (h *history) onlyLostSitesName(project string) (named bool) {
	records, _ := filepath.Glob(filepath.Join(h.path("*"), "owners", "*"))
	for _, path := range records {
		if data, _ := os.ReadFile(path); !strings.Contains(string(data), project) {
			continue
		}
		if named = strings.Contains(path, ".lost/"); !named {
			break
		}
	}
	return named
}
