package fsm

// Apply commits cmd. A non-nil error wraps a [Code] and means that only the index has
// changed. If a request id was applied before, Apply changes nothing and returns the
// answer of [State.Repeated].
func (s *State) Apply(m Meta, cmd Command) error {
	s.index = m.Index
	s.forgetParts(m.At)
	if m.Request == "" {
		return s.change(m, cmd)
	}
	if seen, refusal := s.requests.repeated(m.Request); seen { //mutant:request-id-ignored
		return refusal
	}
	err := s.change(m, cmd)
	if s.oldRules() {
		m.At = 0 // as in a snapshot of df4a9ef
	}
	s.requests.remember(m, err)
	return err
}

// screened is a command with a rule that log format 2 added. [State.Apply] checks it before the
// command's other rules.
type screened interface{ screen(*State) error }

func (s *State) change(m Meta, cmd Command) error {
	if s.oldRules() {
		err := s.applyOld(m, cmd)
		if s.metLaterRelease() {
			s.leaveOldRules(m)
		}
		return err
	}

	if err := s.refuseMoving(cmd); err != nil {
		return err
	}
	if c, ok := cmd.(ownersCommand); ok {
		if err := c.refuseStranger(s); err != nil {
			return err
		}
	}
	if c, ok := cmd.(screened); ok && s.format > 1 { //mutant:deleted-type-in-flight
		if err := c.screen(s); err != nil {
			return err
		}
	}
	if c, ok := cmd.(guarded); ok && s.has(guardsVolumes) {
		if err := c.guard(s); err != nil {
			return err
		}
	}

	if err := s.applyWithNotices(m, cmd); err != nil {
		return err
	}

	s.advanceRunClock(m)
	s.advanceRuns(m)
	return nil
}

// Repeated reports whether a request id was applied before, and returns its answer. The
// answer is the original refusal or nil, or [ErrReused] if the same key came with a
// different request. The state remembers an id for at least ten minutes.
func (s *State) Repeated(request string) (seen bool, refusal error) {
	return s.requests.repeated(request)
}
