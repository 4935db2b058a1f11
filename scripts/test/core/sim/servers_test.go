package sim

import (
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/fsm"
)

// machines are the servers that use volumes, with what they know about them. story.mu
// guards it.
type machines struct {
	volumes  []owned
	released []owned
	uses     []use // complete attachments that no server is ending
}

// owned is a volume, with the volume as which its data was created.
type owned struct{ id, cluster, data string }

// use is the attachment of a volume to a server.
type use struct{ id, volume string }

// caller is a client that repeats its requests. The main goroutine draws its random numbers.
type caller struct {
	who    int           // the node that it asks first
	within time.Duration // how long it waits for an answer
	again  bool          // it loses the first answer to each request
}

func (s *story) caller() caller {
	return caller{who: s.rnd.IntN(1000), within: s.within(), again: s.rnd.IntN(4) == 0}
}

// server has a server attach or detach a volume, or has a user create or extend one.
func (s *story) server(m *Member, cluster string) {
	n, volume := s.rnd.IntN(15), pick(s, &s.servers.volumes).id
	switch {
	case volume == "" || n < 3:
		s.createForServers(m, cluster)
	case n < 7:
		s.attach(volume)
	case n < 10:
		s.detach()
	case n < 12:
		s.readopt()
	case n < 14:
		s.retype(volume)
	default:
		c, size := s.caller(), 2+s.rnd.Int64N(50)
		s.clients.Go(func() { _ = s.insist(c, fsm.ExtendVolume{ID: volume, Size: size, InUse: true}) }) // refused if the volume is not smaller
	}
}

func (s *story) createForServers(m *Member, cluster string) {
	s.enable(m, cluster)
	c := s.caller()
	v := fsm.Volume{ID: s.name("u"), Size: 1, Host: m.HostIn(cluster), Replicated: s.rnd.IntN(4) > 0, Multiattach: s.rnd.IntN(2) == 0}
	grouped := s.rnd.IntN(4) == 0
	s.clients.Go(func() {
		if grouped {
			s.joinsGroup(c, &v, cluster)
		}
		if s.insist(c, fsm.CreateVolume{Volume: v}) == nil {
			if grouped {
				s.stats.Add("server: volume in a group created", 1)
			}
			s.keepVolume(owned{v.ID, cluster, v.ID})
		}
	})
}

// attach attaches a volume in the steps of the present API or of the older one. A server
// that cannot finish takes its steps back.
func (s *story) attach(volume string) {
	c, older, u := s.caller(), s.rnd.IntN(3) == 0, use{s.name("a"), volume}
	a := fsm.Attachment{ID: u.id, VolumeID: volume, Instance: "server of " + u.id}
	steps := []fsm.Command{
		fsm.CreateAttachment{Attachment: a}, fsm.UpdateAttachment{ID: u.id, HostName: "host of " + u.id, Mode: "rw"}, fsm.UpdateAttachment{ID: u.id, Complete: true},
	}
	var back fsm.Command = fsm.DeleteAttachments{VolumeID: volume, ID: u.id}
	if older {
		a.Status = fsm.AttachAttached
		steps = []fsm.Command{fsm.MoveAttaching{VolumeID: volume, Step: fsm.StepReserve}, fsm.CreateAttachment{Attachment: a}}
		back = fsm.MoveAttaching{VolumeID: volume, Step: fsm.StepUnreserve}
	}
	s.clients.Go(func() {
		for i, step := range steps {
			err := s.insist(c, step)
			if err == nil {
				continue
			}
			s.stats.Add("server: attachment refused", 1)
			if i > 0 {
				s.note("server: takes back attachment %s of %s after step %d: %v: %v", u.id, volume, i, err, s.insist(c, back))
				s.stats.Add("server: attachment taken back", 1)
			}
			return
		}
		s.stats.Add("server: attached", 1)
		s.note("server: attachment %s of %s is complete", u.id, volume)
		s.keepUse(u)
	})
}

func (s *story) keepUse(u use) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.servers.uses = append(s.servers.uses, u)
}

// take removes a random element and returns it, so that only the caller has it.
func take[T any](s *story, from *[]T) (one T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(*from); n > 0 {
		i := s.rnd.IntN(n)
		one = (*from)[i]
		*from = slices.Delete(*from, i, i+1)
	}
	return one
}

// detach ends an attachment. In the older API, a server announces that first, and does not
// name the attachment. The deployment refuses that if there are several.
func (s *story) detach() {
	c, older, u := s.caller(), s.rnd.IntN(3) == 0, take(s, &s.servers.uses)
	if u.id == "" {
		return
	}
	end := fsm.DeleteAttachments{VolumeID: u.volume, ID: u.id}
	s.clients.Go(func() {
		if older {
			if s.insist(c, fsm.MoveAttaching{VolumeID: u.volume, Step: fsm.StepBeginDetaching}) != nil {
				s.keepUse(u)
				return
			}
			end.ID = ""
		}
		err := s.insist(c, end)
		s.note("server: ends attachment %s of %s: %v", u.id, u.volume, err)
		if err == nil {
			s.stats.Add("server: detached", 1)
			return
		}
		if older {
			s.stats.Add("server: detachment taken back", 1)
			_ = s.insist(c, fsm.MoveAttaching{VolumeID: u.volume, Step: fsm.StepRollDetaching})
		}
		s.keepUse(u)
	})
}

// insist sends a request until its outcome is known, each time to the next node and under
// the same id. The same request must not be accepted once and refused another time.
func (s *story) insist(c caller, cmd fsm.Command) error {
	request := uuid.NewString()
	var lost *lostAnswer
	for end := s.c.now() + 2*patience; s.c.now() < end && s.t.Context().Err() == nil; <-time.After(c.within / 4) {
		all := s.c.members()
		m := all[c.who%len(all)]
		c.who++
		if _, up := s.c.node(m.ID); !up {
			continue
		}
		p := s.c.process(m)
		err := s.c.ask(p, c.within, request, cmd)
		switch {
		case answerOf(err).Unknown:
			continue
		case c.again && lost == nil:
			lost = &lostAnswer{err, p.in}
			continue
		case lost != nil && lost.in == p.in && (lost.err == nil) != (err == nil):
			s.t.Errorf("G7: the same request (%+v) is answered with %v, and then with %v", cmd, lost.err, err)
		}
		return err
	}
	s.t.Errorf("servers: no node has answered %+v", cmd)
	return fsm.ErrNoLeader
}

// lostAnswer is an answer that did not reach its client, and the deployment that gave it.
type lostAnswer struct {
	err error
	in  *incarnation
}

// agreeOnAttachments checks that the state has exactly the attachments that the servers know
// of, once no server is attaching or detaching a volume. No volume is left halfway. After a
// recovery, the last steps may be lost.
func (s *story) agreeOnAttachments(state *fsm.State) {
	known := map[string]bool{}
	for _, u := range s.servers.uses {
		known[u.id] = true
		if a, _ := state.Attachment(u.id); a.Status != fsm.AttachAttached && s.c.number == 0 {
			s.t.Errorf("servers: attachment %s of %s is complete, and the state has it as %q", u.id, u.volume, a.Status)
		}
	}
	for v := range state.Volumes(0) {
		status, attached := v.Status, 0
		if status == fsm.StatusError && v.PreviousStatus != "" {
			status = v.PreviousStatus // it shows again when a failover brings the volume back
		}
		for _, a := range state.Attachments(v.ID) {
			attached++
			if !known[a.ID] && s.c.number == 0 {
				s.t.Errorf("servers: volume %s has attachment %s (%s), which no server knows", v.ID, a.ID, a.Status)
			}
		}
		halfway := slices.Contains([]fsm.VolumeStatus{fsm.StatusAttaching, fsm.StatusDetaching, fsm.StatusReserved}, status)
		if halfway && s.c.number == 0 || status == fsm.StatusInUse && attached == 0 || status == fsm.StatusAvailable && attached > 0 {
			s.t.Errorf("servers: volume %s stays %s with %d attachments", v.ID, status, attached)
		}
	}
	s.stats.Add("checked: attachments", len(known))
}
