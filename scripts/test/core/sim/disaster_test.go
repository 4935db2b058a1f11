package sim

import (
	"bytes"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// disaster loses all nodes but one, at most once at a time. An operator continues with the
// copy of that node, or with a backup if its disk is lost, too. The others may only be cut
// off, and work on.
func (s *story) disaster(m *Member) {
	what, wait := s.rnd.IntN(5), time.Duration(s.rnd.Int64N(int64(5*time.Second)))
	if len(s.c.behind) > 0 || s.leaving != nil || !m.disk.used() || !s.c.oracle.settled(m) {
		return
	}
	s.beforeDisaster()
	cutOff := what == 1 || what == 2
	if cutOff {
		s.note("cut off from all others, which work on: %s", m.ID)
		s.c.net.separate(m.ID)
	} else {
		s.note("lost: all nodes except %s", m.ID)
		for _, o := range s.c.members() {
			if o != m {
				s.c.PowerOff(o)
			}
		}
	}
	<-time.After(wait)
	s.c.PowerOff(m)
	if (what == 0 || what == 4) && s.backup != nil {
		s.note("operator: restores a backup up to entry %d on %s", s.backup.state.Index(), m.ID)
		s.stats.Add("recovery: from a backup", 1)
		s.c.restores(m, s.backup)
	} else {
		s.note("operator: recovers %s", m.ID)
		s.stats.Add("recovery: from a copy", 1)
		s.c.recovers(m)
	}
	if cutOff {
		s.stats.Add("recovery: beside a running majority", 1)
	}
	s.c.oracle.contest(cutOff)
	s.backAgain = false
	for _, name := range s.c.opts.Clusters {
		s.raised[name] = true // it may be, see adoptAll
	}
	s.c.Restart(m)
}

// beforeDisaster ends the faults that belong to nodes, because those are all lost or start
// again.
func (s *story) beforeDisaster() {
	if s.misplaced != nil {
		s.broken[s.misplaced]()
	}
	if s.stuck != nil {
		s.unstick(s.stuck)
	}
	s.reopenDriver()
	clear(s.broken)
	s.returned, s.doubted = nil, nil
}

// backUp takes a backup, which later replaces the one before.
func (s *story) backUp(m *Member) {
	node, up := s.c.node(m.ID)
	if !up || !s.c.oracle.settled(m) || node.Applied().VolumeCount() == 0 {
		return
	}
	var file bytes.Buffer
	if err := fsm.WriteBackup(&file, fsm.Backup{Deployment: "test", Node: m.ID}, node.Applied()); err != nil {
		s.t.Fatal(err)
	}
	about, state, err := fsm.ReadBackup(&file)
	if err != nil {
		s.t.Fatal(err)
	}
	s.note("backup of %s up to entry %d", m.ID, about.Index)
	s.backup = &backup{state, s.c.incarnation}
}

// carryOn takes a backup now and then, and continues with the nodes that a recovery has left
// behind. They first return with their old data, and later with empty disks.
func (s *story) carryOn() {
	next, who := s.rnd.IntN(8) == 0, s.rnd.IntN(8*1000)
	if who < 1000 {
		s.backUp(s.someone(who, false))
	}
	if !next || len(s.c.behind) == 0 {
		return
	}
	if s.backAgain {
		s.joinAgain()
		return
	}
	s.note("the nodes that were left behind return with their old data")
	s.backAgain = true
	s.c.oracle.contest(true) // they may not find a node of the recovered deployment
	s.c.returnOld()
}

func (s *story) joinAgain() {
	s.note("the nodes that were left behind join with empty disks")
	s.stats.Add("recovery: all nodes are back", 1)
	s.c.rejoin()
	s.c.oracle.contest(false)
}

// turnAway checks that the nodes that a recovery has left behind end by themselves when
// they return with their old data, as soon as they reach the recovered deployment. They are
// a majority of the old one, and must neither accept a change nor serve.
func (s *story) turnAway() {
	if len(s.c.behind) == 0 {
		return
	}
	s.c.Leader()
	s.note("the nodes that were left behind return with their old data, and reach the others")
	s.c.returnOld()
	s.c.turnsAway(&s.clients)
	s.stats.Add("recovery: old nodes are refused", len(s.c.behind))
	s.joinAgain()
}

// mayAdopt reports whether an operator adopts a cluster after a recovery. As the runbook
// says, the other deployment is stopped first. Then the members measure the storage again.
func (s *story) mayAdopt(cluster string, most fsm.Site, active string) bool {
	if s.c.oracle.isContested() {
		s.note("operator: stops the nodes that were left behind")
		s.c.stopOld()
		s.c.oracle.contest(false)
		return false
	}
	return s.c.Arrays[cluster].isShownAs(most.Seen, active)
}

// measured reports whether a member works with a cluster's storage, or the log shows why none
// does.
func (s *story) measured(cluster string) bool {
	state := s.c.Leader().Node.Applied()
	cl, _ := state.Cluster(cluster)
	_, ahead := state.Ahead(cluster)
	return ahead || cl.Held || cl.Frozen || slices.ContainsFunc(s.c.Live(), func(m *Member) bool {
		_, serves := m.Hosts.Serves(cluster)
		return serves
	})
}
