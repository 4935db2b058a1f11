package fsm

import "slices"

// MoveOperations moves what a member owes to another member that can work, up to maxMoved
// operations at a time.
type MoveOperations struct {
	From string `cbor:"1,keyasint"`
	To   string `cbor:"2,keyasint"`
	Term uint64 `cbor:"3,keyasint"`

	// Unable says that From is not lost but has reported that it cannot work. The state
	// rejects the move if From can work again.
	Unable bool `cbor:"4,keyasint,omitempty"`
}

func (c MoveOperations) apply(s *State, m Meta) error {
	to, ok := s.services.Get(c.To)
	if !ok || c.Term != m.Term || c.From == c.To {
		return overtaken()
	}
	cl, ok := s.clusters.Get(to.ClusterName())
	if !ok || (to.CannotWork(cl) != nil && s.has(prefersAbleMembers)) {
		return overtaken()
	}

	// Refuse the move if From may still be making driver calls.
	if from, ok := s.services.Get(c.From); ok {
		hasRecovered := c.Unable && !from.givesUp(cl) //mutant:moved-although-healed
		if from.Stuck || hasRecovered {
			return overtaken()
		}
	}

	for _, op := range s.Owed(c.From, maxMoved) {
		if op.Cluster != to.ClusterName() {
			continue
		}

		s.dropOperation(&op)
		moved := op
		moved.Host = to.Host
		moved.Moved = s.has(recordsSites)
		s.putOperation(&moved)
	}

	// The member's other duties move too: a freeze or thaw, the check of an import, and the work at old sites.
	if s.owesFreeze(cl, c.From) {
		next := new(*cl)
		next.FreezeOwner = to.Host
		s.putCluster(next, m)
	}
	s.moveCheck(c.From, to.Host)
	s.reassignOldSites(c.From, to.Host, m) //mutant:old-site-stays-with-a-lost-member
	return nil
}

// planMove hands what a lost or broken member owes to a live member that can work:
// operations, a freeze, or the work at old sites.
func (s *State) planMove(cl *Cluster, o Observation) Command {
	move := MoveOperations{Term: o.Term}

	// Find the members that can work, and the first one whose work must move.
	var able []Service
	for svc := range s.Members(cl.Name) {
		lost := o.LeaseExpired[svc.Host] && !svc.Stuck
		switch {
		case o.Live[svc.Host] && svc.CannotWork(cl) == nil: //mutant:operations-move-to-the-broken
			able = append(able, svc)
		case move.From == "" && (lost || svc.givesUp(cl)) && s.owesWork(cl, svc.Host): //mutant:what-the-broken-owe-stays
			move.From = svc.Host
			move.Unable = !lost
		}
	}
	if move.From == "" || len(able) == 0 {
		return nil
	}

	// Prefer a member whose driver has switched to the current epoch.
	move.To = able[0].Host
	hasSwitched := func(v Service) bool { return v.Reported.Epoch == cl.Epoch }
	if i := slices.IndexFunc(able, hasSwitched); i >= 0 {
		move.To = able[i].Host
	}
	return move
}

// owesWork reports whether a member owes anything that [MoveOperations] moves.
func (s *State) owesWork(cl *Cluster, host string) bool {
	_, checks := s.owedCheckOf(host)
	return checks || s.owesFreeze(cl, host) || s.owesAny(host) || len(s.OwedSites(host)) > 0
}
