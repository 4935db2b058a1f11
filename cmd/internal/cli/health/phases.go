package health

import (
	"cmp"
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
)

// PhaseText describes the phase of a failover, and what went wrong before.
func PhaseText(f client.Failover) string {
	if why := Trouble(f); why != "" {
		return phaseAlone(f) + " (" + why + ")"
	}
	return phaseAlone(f)
}

func phaseAlone(f client.Failover) string {
	if f.Finished() {
		return f.Phase
	}
	return f.Phase + ": " + UnderWay(f)
}

// UnderWay says what happens in the phase of an unfinished failover.
func UnderWay(f client.Failover) string {
	switch f.Phase {
	case client.PhaseDraining:
		return "members end their running calls on " + f.From
	case client.PhasePromoting:
		return fmt.Sprintf("%s makes %s writable, attempt %d", cmp.Or(f.Executor, "a member"), f.Target, f.Attempt)
	}
	return f.Target + " is committed; members tell their drivers"
}

// Trouble says why a failover has failed, or why the attempt before the present one ended.
func Trouble(f client.Failover) string {
	if f.Error != "" {
		return f.Error
	}
	for _, a := range f.Attempts {
		if a.Number+1 == f.Attempt && (a.End == client.AttemptLost || a.End == client.AttemptUnclaimed) {
			return fmt.Sprintf("%s was lost in attempt %d", a.Executor, a.Number)
		}
	}
	return ""
}
