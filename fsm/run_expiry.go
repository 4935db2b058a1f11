package fsm

import "time"

// Expiring returns the id of the failover or run that cmd can begin. It reports false for other
// commands, and before log format 4, when no request expires.
func (s *State) Expiring(cmd Command) (id string, ok bool) {
	switch c := cmd.(type) {
	case RequestFailover:
		id = c.ID
	case FollowServers:
		id = c.ID
	case RetryRun:
		id = c.ID
	case JudgeAuto:
		if c.Release != "" {
			id = c.ID
		}
	case SkipStep:
		id = c.ID
	}
	return id, id != "" && s.has(expiresRequests)
}

// maxRequestTransit is how old a command that can expire may be when the leader appends it. Its lifetime
// counts from the append, so it must not wait unnoticed in a socket or in a stalled process.
const maxRequestTransit = 15 * time.Second

// RefuseDelayed returns an error if a command that can expire was proposed too long before now, the
// leader's time. A wrong clock looks the same, so the refusal's value is now, in microseconds. A node
// whose caller still waits proposes the command again with that time.
func (s *State) RefuseDelayed(m Meta, cmd Command, now Time) error {
	if _, expires := s.Expiring(cmd); !expires || now.Sub(m.At).Abs() <= maxRequestTransit { //mutant:delayed-request-appended
		return nil
	}
	return refuseField(ErrNoLeader, RequestDelayed, "", int64(now))
}

// Pending reports whether a failover or run has been requested, and no leader has given a member
// work for it yet. Only such a request can expire.
func (s *State) Pending(id string) bool { return s.pendingSince(id) != 0 }

// pendingSince returns the term of a pending request, or zero.
func (s *State) pendingSince(id string) (term uint64) {
	f, begun := s.failovers.Get(id)
	r, isRun := s.runs.Get(id)
	switch {
	case isRun && r.awaitsRelease(): // it need not expire, because the leader evaluates its policy again
		return 0
	case begun && f.Phase == Draining && !isRun:
		return f.AskedTerm
	case begun && f.Phase == Draining:
		return r.AskedTerm
	case isRun && r.State == RunRunning && r.Outcome == "" && (!begun || f.Attempt == 0): //mutant:promotion-expires
		return r.AskedTerm
	}
	return 0
}

// renewRequest makes a stopped run pending again if an operator's command can begin its failover.
func (s *State) renewRequest(r *Run, m Meta) {
	if r.Kind == RunFailover && r.Failover == "" {
		r.AskedTerm = s.requestTerm(m)
	}
}

// planExpiry ends a pending request of the cluster that came late. A leader that has restarted sees
// every request late, so the reports of members overrule it. They do not overrule the leader that
// appended the request, which saw the commit itself.
func (s *State) planExpiry(cl *Cluster, o Observation) Command {
	if len(o.Late) == 0 {
		return nil
	}
	run, _ := s.OpenRun(cl.Name)
	for _, id := range []string{cl.Failover, run.ID} {
		term := s.pendingSince(id)
		f, _ := s.Failover(id)
		if term != 0 && o.Late[id] && (!f.InTime || term == o.Term) { //mutant:late-request-begins,drained-failover-expires
			return ExpireRequest{ID: id, Term: o.Term}
		}
	}
	return nil
}

// ExpireRequest aborts a failover, or cancels a run, whose request was committed after
// [RequestLifetime]. Its caller got an error long ago, and may have decided otherwise since. The
// state rejects the command unless the request is pending, see [State.Pending].
type ExpireRequest struct {
	ID   string `cbor:"1,keyasint,omitempty"`
	Term uint64 `cbor:"2,keyasint,omitempty"`
}

func (c ExpireRequest) apply(s *State, m Meta) error {
	if !s.Pending(c.ID) {
		return refuse(ErrStale, FailoverMovedOn, c.ID)
	}
	if c.Term != m.Term {
		return overtaken()
	}
	why := refuse(ErrConflict, RequestExpired, int(RequestLifetime.Seconds()))
	if f, ok := s.failovers.Get(c.ID); ok && f.Phase == Draining {
		s.abortFailover(f, why, m)
	}
	if r, ok := s.Run(c.ID); ok && r.Outcome == "" {
		r.Outcome = RunCancelled
		r.Error = why
		s.putRun(&r, m)
	}
	return nil
}
