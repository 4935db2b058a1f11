package follow

// event is one transition, in words.
type event struct{ who, what string }

// moves yields the successors of a state.
type moves struct {
	state

	broken string // the name of a mutant
	yield  func(event, state)
}

func (m *moves) add(who, what string, change func(*state)) {
	next := m.state
	change(&next)
	m.yield(event{who, what}, next)
}

func (m *moves) all() {
	m.add("---", "a tick passes", m.tick)
	m.leader()
	m.operator()
	m.nova()
	for i, who := range []string{"member 0", "member 1"} {
		m.claim(i, who)
		m.work(i, who)
		m.report(i, who)
	}
}

func less(ticks uint8) uint8 { return max(ticks, 1) - 1 }

func (m *moves) tick(s *state) {
	copy(s.transit[1:], s.transit[:]) // the oldest are lost
	s.transit[0] = 0
	for i := range s.members {
		v := &s.members[i]
		if v.lapsed && v.stage >= watching && m.broken != outlivesLease {
			v.work = work{}
		}
		v.lapsed = v.lapsed || v.stage != idle && v.lease == 1
		v.lease, v.grace, v.doubt = less(v.lease), less(v.grace), less(v.doubt)
	}
}

func (m *moves) leader() {
	holder := m.members[m.host]
	gone := holder.grace == 0 || m.broken == noGrace && holder.lease == 0
	if m.step.attempt < maxAttempts && (m.step.phase < running || m.step.phase == running && gone) {
		m.add("a leader", "decides to assign the step", func(s *state) { s.deciding, s.saw = true, s.step })
	}
	blind := m.broken == assignBlind && m.saw.attempt == m.step.attempt
	if !m.deciding || m.saw != m.step && !blind {
		return
	}
	for i, who := range []string{"member 0", "member 1"} {
		m.add(who, "gets the next attempt", func(s *state) {
			m.release(s)
			s.step, s.host = step{assigned, s.step.attempt + 1}, int8(i)
			s.members[i].owes, s.deciding, s.saw = s.step, false, step{}
		})
	}
}

// release ends an attempt. If its run is superseded, the step of the next run takes its place.
func (m *moves) release(s *state) {
	if s.unwanted && m.broken == intentForgotten {
		s.intent = false
	}
	s.step.phase, s.unwanted = due, false
}

func (m *moves) operator() {
	if m.superseded || m.step.phase == done {
		return
	}
	m.add("an operator", "supersedes the run", func(s *state) {
		s.superseded, s.unwanted = true, true
		if s.step.phase != running || m.broken == besideOldRun {
			m.release(s)
		}
	})
}

func (m *moves) nova() {
	for age, n := range m.transit {
		if n > 0 {
			m.add("Nova", "gets a request to evacuate", func(s *state) {
				s.transit[age]--
				s.twice, s.guest = s.guest == rebuilding, max(s.guest, rebuilding) // it refuses to leave a live host
			})
		}
	}
	if m.guest == rebuilding {
		m.add("Nova", "has moved the server", func(s *state) { s.guest = moved })
		m.add("Nova", "fails to move the server", func(s *state) { s.guest = stranded })
	}
}

func (m *moves) claim(i int, who string) {
	v := m.members[i]
	m.add(who, "gets a lease", func(s *state) { s.members[i].lease, s.members[i].grace = leaseTicks, graceTicks })
	m.add(who, "crashes, or gives its attempt up", func(s *state) { s.members[i].work = work{} })
	switch {
	case v.stage == idle && v.owes.phase == assigned && v.lease > 0:
		m.add(who, "sends a claim", func(s *state) { s.members[i].work = work{stage: claiming, attempt: v.owes.attempt} })
	case v.stage == claiming && m.accepts(step{assigned, v.attempt}):
		m.add(who, "has its claim committed", func(s *state) {
			s.step.phase = running
			s.members[i].stage, s.members[i].owes = claimed, s.step
		})
	case v.stage == claimed && (!v.lapsed || m.broken == anyLease && v.lease > 0),
		v.stage == claiming && !v.lapsed && m.broken == noClaim:
		m.add(who, "begins to work", func(s *state) {
			s.members[i].stage, s.members[i].lapsed = watching, false
			if s.intent && m.broken != noDoubt {
				s.members[i].doubt = doubtTicks
			}
		})
	}
}

func (m *moves) accepts(want step) bool {
	return m.step == want || m.broken == anyAttempt && m.step.phase == want.phase
}

func (m *moves) work(i int, who string) {
	switch v := m.members[i]; {
	case v.stage == watching && (m.guest == moved || m.guest == rebuilding && m.broken == trustsAnswer):
		m.add(who, "reports that the server has followed", func(s *state) {
			s.members[i].work, s.members[i].report = work{}, step{done, v.attempt}
		})
	case v.stage == watching && v.doubt == 0 && (m.guest == stranded || m.broken == noLook):
		m.add(who, "decides to evacuate", func(s *state) { s.members[i].stage = decided })
	case v.stage == recorded, v.stage == decided && m.broken == noIntent:
		m.add(who, "sends a request to evacuate", func(s *state) {
			s.transit[0]++
			s.members[i].stage, s.members[i].doubt = watching, doubtTicks
		})
	case v.stage == decided && m.accepts(step{running, v.attempt}) && !m.unwanted:
		m.add(who, "commits its intent", func(s *state) { s.intent, s.members[i].stage = true, recorded })
	}
}

func (m *moves) report(i int, who string) {
	v := m.members[i]
	if v.owes.phase == running && (v.stage == idle || m.broken == earlyRelease) {
		m.add(who, "reports an interruption", func(s *state) { s.members[i].report = step{due, v.owes.attempt} })
	}
	if m.accepts(step{running, v.report.attempt}) && v.report.attempt > 0 {
		m.add(who, "has its report committed", func(s *state) {
			m.release(s)
			s.step.phase, s.members[i].report = v.report.phase, step{}
		})
	}
}
