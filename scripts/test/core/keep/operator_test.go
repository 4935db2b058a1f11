package keep_test

import (
	"bytes"
	"slices"

	"github.com/lockstep-storage/lockstep/fsm"
)

func (h *history) reachable() []string {
	return slices.DeleteFunc(sites(), func(site string) bool { return h.lost[site] })
}

func (h *history) loseSite() {
	if site, _ := pick(h, h.reachable()); len(h.lost) < 2 {
		h.must(h.lose(site))
		h.tell("lose %s", site)
	}
}

func (h *history) findSite() {
	if site, ok := pick(h, h.away()); ok {
		h.must(h.find(site))
		h.tell("find %s", site)
		if h.blind {
			h.rest() // the members learn only now what this site has seen
		}
	}
}

// move fails the cluster or a group over: by force if its site is lost or the cluster is held.
func (h *history) move() {
	before := h.state()
	cl, _ := before.Cluster(cluster)
	cmd, from := fsm.RequestFailover{ID: h.newID(), Cluster: cluster, Mode: fsm.Planned}, cl.ActiveBackendID
	if g, ok := pick(h, slices.Collect(before.Moves(cluster, ""))); ok && h.rng.IntN(3) == 0 && !cl.Held && !h.lost[from] {
		cmd.Group, from = g.ID, g.From
	}
	cmd.Target, _ = pick(h, h.reachable())
	if h.lost[from] || cl.Held || h.rng.IntN(5) == 0 {
		cmd.Mode = fsm.Forced
	}
	h.moveBy(cmd)
}

func (h *history) moveBy(cmd fsm.RequestFailover) {
	before := h.state()
	calm := h.calm(before)
	crash, how := h.crash(cmd.Target)
	id, err := h.failOver(cmd, crash)
	if err != nil {
		h.tell("%s failover to %s, group %q: %v", cmd.Mode, cmd.Target, cmd.Group, err)
		return
	}
	h.settle()
	after := h.state()
	f, _ := after.Failover(id)
	h.tell("%s failover to %s, group %q%s: %s %+v", cmd.Mode, cmd.Target, cmd.Group, how, f.Phase, f.Error)
	if f.Phase == fsm.Done && cmd.Mode == fsm.Forced {
		h.forced(before, after, cmd.Group)
	}
	if f.Phase != fsm.Done && calm && len(h.lost) == 0 {
		h.fail("failed: all sites work, and the failover has not succeeded")
	}
}

// calm reports whether nothing stands in the way of a failover.
func (h *history) calm(s *fsm.State) bool {
	return h.full && len(h.lost) == 0 && !h.blind && h.serves(s)
}

// crash returns what happens when the executor of a failover ends, or nil if it does not.
func (h *history) crash(target string) (crash func(), how string) {
	switch kind := h.rng.IntN(8); {
	case kind == 0 && len(h.lost) < 2:
		return func() { h.must(h.lose(target)) }, ", executor and target lost"
	case kind <= 2:
		return func() {}, ", executor lost"
	}
	return nil, ""
}

// backup is a saved state, with the transfers that its log knew.
type backup struct {
	data   []byte
	logged []string
}

func (h *history) save() {
	var data bytes.Buffer
	h.must(fsm.WriteBackup(&data, fsm.Backup{Deployment: name}, h.state()))
	h.backups = append(h.backups, backup{data.Bytes(), slices.Clone(h.logged)})
	h.tell("save backup %d", len(h.backups))
}

func (h *history) restoreSome() {
	if len(h.backups) > 0 {
		h.restoreBackup(h.rng.IntN(len(h.backups)))
	}
}

func (h *history) restoreBackup(n int) {
	h.save() // as the command advises
	err := h.restore(h.backups[n].data)
	h.blind = h.blind || len(h.lost) > 0
	h.tell("restore backup %d: %v", n+1, err)
}

func (h *history) refoundSome() {
	if len(h.backups) == 0 {
		return
	}
	n := h.rng.IntN(len(h.backups))
	cl, _ := h.state().Cluster(cluster)
	h.blind = h.blind || len(h.lost) > 0 || cl.Held
	if can, _ := h.state().Abilities(cluster); !can.Owners {
		h.logged = slices.Clone(h.backups[n].logged)
	}
	h.logged = slices.DeleteFunc(h.logged, func(project string) bool {
		return !slices.Contains(h.backups[n].logged, project) && h.onlyLostSitesName(project)
	})
	h.refound(h.backups[n].data)
	h.refounded = true
	h.tell("all nodes lost, found again from backup %d", n+1)
}

// reprotect follows the advice for a site that has data of its own.
func (h *history) reprotect() {
	s := h.state()
	for old := range s.OldSites(cluster) {
		if old.State == fsm.OldSiteClosed && !h.lost[old.BackendID] {
			h.giveUp(s, old.BackendID, "closed")
			_, err := h.do(fsm.ReprotectSite{Cluster: cluster, BackendID: old.BackendID})
			h.tell("reprotect %s: %v", old.BackendID, err)
			return
		}
	}
	for site := range s.Sites(cluster) {
		if site.Seen.Aside.Copies > 0 {
			h.giveUp(s, site.BackendID, "aside")
			_, err := h.do(fsm.DiscardAside{Cluster: cluster, BackendID: site.BackendID, Mark: site.Seen.Aside.Mark})
			h.tell("discard at %s: %v", site.BackendID, err)
			return
		}
	}
}
