package preflight

import (
	"errors"
	"fmt"
	"time"

	"github.com/lockstep-storage/lockstep/fsm"
)

// Reach tells whether a member can execute a failover.
type Reach struct {
	NoExecutor *fsm.Refusal // all members work on other storage
	Unreached  error
	At         time.Time
}

func (r Reach) warns() bool       { return r.Unreached != nil }
func (Reach) fingerprint() string { return "" }

func (s subject) checkReach() Finding {
	return Reach{NoExecutor: s.state.NoExecutor(s.Cluster, s.To), Unreached: s.Unreached, At: s.Now}
}

// Answer is a node's answer to a [Request.Question].
type Answer struct {
	Node string
	Err  error  // nil if its member reaches the sites; [fsm.ErrNotFound] if it has no member
	Site string // the site that is out of reach; empty if Err has another cause
}

// Gap says how the members fall short of reaching the sites of a failover.
type Gap string

// Values of Gap.
const (
	Unconfirmed Gap = "unconfirmed"  // no node has a member to ask
	CannotClose Gap = "cannot close" // no member reaches the site to leave
	CannotOpen  Gap = "cannot open"  // no member reaches the target
	Strands     Gap = "strands"      // some members reach the target, and the others would stop serving
)

// ReachError is why the members cannot carry out a failover.
type ReachError struct {
	Gap     Gap
	Site    string
	Answers []Answer // of the members concerned; empty if they were not asked
}

// Error implements the error interface. Package explain has the sentence for people.
func (e *ReachError) Error() string { return fmt.Sprintf("site %q: %s", e.Site, e.Gap) }

// CheckReach returns a [*ReachError] if no member could execute a failover, or if it would
// strand one. A member that has no driver, or does not answer, does not stop a failover to a
// site that another one reaches: it is out of service already.
func CheckReach(closes, target string, answers []Answer) error {
	var able, cannotClose bool
	var stranded, unable []Answer
	for _, a := range answers {
		if a.Err == nil {
			able = true
			continue
		}
		if errors.Is(a.Err, fsm.ErrNotFound) {
			continue // the node has no member of this cluster
		}
		unable = append(unable, a)
		if closes != "" && a.Site == closes {
			cannotClose = true
		}
		if a.Site == target {
			stranded = append(stranded, a)
		}
	}

	switch {
	case able && len(stranded) > 0: //mutant:planned-strands-a-member
		return &ReachError{Strands, target, stranded}
	case able:
		return nil
	case len(unable) == 0:
		return &ReachError{Unconfirmed, target, nil}
	case cannotClose:
		return &ReachError{CannotClose, closes, unable}
	}
	return &ReachError{CannotOpen, target, unable}
}
