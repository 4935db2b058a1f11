package fsm

import "time"

// These bounds keep G5 true whatever a driver reports. Beyond them progress is ignored, so each
// remaining attempt ends within [Limits.Promote].
const (
	// maxProgressTime is how long after a failover's first attempt progress counts. A faulty driver
	// may report progress forever.
	maxProgressTime = 24 * time.Hour

	// maxProgressClaims is how many claims of one attempt may report progress. An executor that
	// keeps restarting repeats the same work, and another member must get its turn.
	maxProgressClaims = 3
)

// PromotionProgressed reports that the executor's driver has advanced. It restarts the attempt's
// timeout, [Limits.Promote].
type PromotionProgressed struct {
	Failover   string `cbor:"1,keyasint"`
	Attempt    uint64 `cbor:"2,keyasint"`
	ClaimIndex uint64 `cbor:"3,keyasint"`
}

func (c PromotionProgressed) attempt() (failover string, attempt uint64) {
	return c.Failover, c.Attempt
}

func (c PromotionProgressed) apply(s *State, m Meta) error {
	f, err := s.claimedFailover(c.Failover, c.Attempt, c.ClaimIndex)
	if err != nil {
		return err
	}
	if m.At.Sub(f.PromotingAt).Abs() >= maxProgressTime { //mutant:progress-without-end
		return nil
	}
	next := new(*f)
	if f.ProgressClaimIndex != c.ClaimIndex {
		next.ProgressClaimIndex = c.ClaimIndex
		next.ProgressClaims++
	}
	if next.ProgressClaims > maxProgressClaims {
		return nil
	}
	next.StepAt = m.At
	s.putFailover(next, m)
	return nil
}
