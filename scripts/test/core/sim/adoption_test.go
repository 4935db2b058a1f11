package sim

import (
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// retype changes whether a volume is replicated, also while servers use it.
func (s *story) retype(volume string) {
	c, to := s.caller(), []string{fsm.DefaultTypeName, "mirrored"}[s.rnd.IntN(2)]
	s.clients.Go(func() {
		_ = s.insist(c, fsm.CreateVolumeType{Type: fsm.VolumeType{ // refused if it is there
			ID: "mirrored", Name: "mirrored", ExtraSpecs: []fsm.KeyValue{{Key: "replication_enabled", Value: "<is> True"}},
		}})
		if s.insist(c, fsm.RetypeVolume{ID: volume, Type: to}) == nil {
			s.stats.Add("server: volume retyped", 1)
		}
	})
}

// readopt has a user release a volume, and adopt its data as another one. If the adoption
// fails, the user deletes the new volume. The data must survive all that.
func (s *story) readopt() {
	c, v := s.caller(), take(s, &s.servers.volumes)
	next := owned{s.name("u"), v.cluster, v.data}
	if v.id == "" {
		return
	}
	s.clients.Go(func() {
		if s.insist(c, fsm.UnmanageVolume{ID: v.id}) != nil {
			s.keepVolume(v)
			return
		}
		s.stats.Add("server: volume released", 1)
		defer s.keepData(v)
		for range 20 { // the volume is released only after a while, and the cluster may fail over
			all := s.c.members()
			host := all[c.who%len(all)].HostIn(v.cluster)
			c.who++
			if s.insist(c, fsm.ManageVolume{Volume: fsm.Volume{ID: next.id, Host: host, Reference: nameOf(v.id)}}) == nil {
				s.adopted(c, next)
				return
			}
			<-time.After(500 * time.Millisecond)
		}
	})
}

// adopted waits for the end of an adoption, and deletes the volume if that has failed.
func (s *story) adopted(c caller, v owned) {
	for range 100 {
		for _, m := range s.c.Live() {
			switch is := s.c.volume(m, v.id); {
			case is.Status == fsm.StatusError && is.Size == 0:
				s.stats.Add("server: adoption failed", 1)
				s.note("server: deletes %s, which was not adopted: %v", v.id, s.insist(c, fsm.DeleteVolume{ID: v.id}))
				return
			case is.Size > 0:
				s.stats.Add("server: volume adopted", 1)
				s.keepVolume(v)
				return
			}
		}
		<-time.After(200 * time.Millisecond)
	}
}

func (s *story) keepVolume(v owned) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.servers.volumes = append(s.servers.volumes, v)
}

func (s *story) keepData(v owned) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.servers.released = append(s.servers.released, v)
}

// agreeOnData checks that no adoption or release has destroyed data, and that each volume
// still has its own. After a recovery, the log may not know what became of a volume.
func (s *story) agreeOnData(state *fsm.State) {
	if s.c.number > 0 {
		return
	}
	for _, v := range s.servers.released {
		if s.c.Arrays[v.cluster].isDestroyed(v.data) {
			s.t.Errorf("data: %s was released, and its data %s is deleted", v.id, v.data)
		}
	}
	for _, v := range s.servers.volumes {
		is, ok := state.Volume(v.id)
		if data := s.c.Arrays[v.cluster].holds(v.id); !ok || data != v.data && !is.Uncreated {
			s.t.Errorf("data: volume %s (%s) has %q, and should have %q", v.id, is.Status, data, v.data)
		}
	}
	s.stats.Add("checked: data of volumes", len(s.servers.volumes)+len(s.servers.released))
}
