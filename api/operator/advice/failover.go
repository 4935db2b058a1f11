package advice

import (
	"cmp"
	"fmt"

	"github.com/lockstep-storage/lockstep/api/client"
)

// Failover says how far a failover is, or how it has ended.
func Failover(f client.Failover) Sentence {
	took := Duration(f.FinishedAt.Sub(f.RequestedAt))

	switch {
	case f.Completes:
		return completion(f, took)
	case f.Phase == client.PhasePreparing, f.Phase == client.PhaseDraining:
		return StatementAbout(f.Subject(), Busy, "is leaving %s: %s", f.SiteName(f.From), Phase(f, f.Phase)).with(awaitedMembers(f))
	case !f.Finished():
		return StatementAbout(f.Subject(), Busy, "is switching to %s: %s", f.SiteName(f.Target), Phase(f, f.Phase)).with(awaitedMembers(f))
	case f.Phase == client.PhaseAborted:
		return Statement(Warn, "The failover was aborted: %s stayed at %s", f.Subject(), f.SiteName(f.From)).with(f.Error)
	case f.Phase == client.PhaseFailed && f.Unknown:
		return Statement(Bad, "The failover failed, and %s may have been promoted. %s is held to prevent split brain", f.SiteName(f.Target), f.Subject()).
			with(f.Error)
	case f.Phase == client.PhaseFailed:
		return Statement(Bad, "The failover failed: %s stayed at %s", f.Subject(), f.SiteName(f.From)).with(f.Error)
	case Unneeded(f):
		return StatementAbout(f.Subject(), Good, "was already active at %s: nothing has changed", f.SiteName(f.Target))
	case !f.Settled():
		return StatementAbout(f.Subject(), Busy, "switched to %s in %s: %s", f.SiteName(f.Target), took, Returning(f))
	case f.Partial():
		return StatementAbout(f.Subject(), Warn, "switched to %s in %s, but not everything failed over", f.SiteName(f.Target), took)
	}
	return StatementAbout(f.Subject(), Good, "switched to %s in %s", f.SiteName(f.Target), took)
}

// completion is [Failover] for one that promotes only pending volumes.
func completion(f client.Failover, took string) Sentence {
	switch {
	case !f.Finished():
		return StatementAbout(f.Subject(), Busy, "is promoting its pending volumes at %s: %s", f.SiteName(f.Target), Phase(f, f.Phase)).with(awaitedMembers(f))
	case f.Phase != client.PhaseDone:
		return Statement(Bad, "The pending volumes of %s were not promoted at %s", f.Subject(), f.SiteName(f.Target)).with(f.Error)
	case f.Partial():
		return StatementAbout(f.Subject(), Warn, "tried its pending volumes at %s for %s, but not everything failed over", f.SiteName(f.Target), took)
	}
	return StatementAbout(f.Subject(), Good, "promoted its pending volumes at %s in %s", f.SiteName(f.Target), took)
}

// Unneeded reports whether a failover ended at once because its target was already the active site. For a held
// cluster, such a failover is needed: it makes an attempt, and lets the members serve again.
func Unneeded(f client.Failover) bool {
	return f.Phase == client.PhaseDone && f.From == f.Target && f.Attempt == 0
}

// awaitedMembers says for how long a failover still waits for members.
func awaitedMembers(f client.Failover) (text string) {
	for _, m := range f.Now.WaitsFor {
		text = join(", ", text, fmt.Sprintf("%s (at most %s)", m.Host, Duration(m.Left())))
	}
	if text == "" {
		return ""
	}
	return "It waits for " + text + "."
}

// awaitsClaim reports whether the executor has yet to begin. A standby must first load its driver, which may take a minute.
func awaitsClaim(f client.Failover) bool {
	if len(f.Attempts) == 0 {
		return false
	}
	last := f.Attempts[len(f.Attempts)-1]
	return last.End == "" && last.ClaimedAt.IsZero()
}

// Phase says what a failover does in one of the phases before its end.
func Phase(f client.Failover, phase string) string {
	switch phase {
	case client.PhasePreparing:
		return "the first steps of its run have not ended"
	case client.PhaseDraining:
		return "members end their running calls at " + f.SiteName(f.From)
	case client.PhasePromoting:
		text := fmt.Sprintf("%s makes %s writable, attempt %d", cmp.Or(f.Executor, "a member"), f.SiteName(f.Target), f.Attempt)
		if awaitsClaim(f) {
			text += ", once its driver is ready"
		}
		return text
	}
	return f.SiteName(f.Target) + " is committed; members tell their drivers"
}

// Progress names the phase of a failover, what happens in it, and what went wrong before.
func Progress(f client.Failover) string {
	text := f.Phase
	if !f.Finished() {
		text += ": " + Phase(f, f.Phase)
	}
	if why := Trouble(f); why != "" {
		text += " (" + why + ")"
	}
	return text
}

// Trouble says why a failover has failed, or why the attempt before the present one ended. It
// returns "" if all went well.
func Trouble(f client.Failover) string {
	if f.Error != "" {
		return f.Error
	}
	for _, a := range f.Attempts {
		if a.Number+1 == f.Attempt && (a.End == client.AttemptLost || a.End == client.AttemptUnclaimed) {
			return fmt.Sprintf("%s was lost in attempt %d", a.Executor, a.Number)
		}
		if a.Number+1 == f.Attempt && a.Error != "" {
			return a.Error
		}
	}
	return ""
}

// Standing describes a member's progress in a failover in one word. More has the details.
func Standing(f client.Failover, m client.FailoverMember) Sentence {
	isHistory := f.Finished() && m.State == client.MemberSwitched
	down := m.Up != nil && !*m.Up && !isHistory
	switch {
	case down && m.State == client.MemberSwitched:
		return say(Warn, "down").with("it was told of " + f.SiteName(f.Target) + " before")
	case down:
		return say(Warn, "down")
	case m.State == client.MemberError:
		return say(Bad, "error").with(m.Error)
	case m.State == client.MemberSwitched && (m.At.IsZero() || f.RequestedAt.IsZero()):
		return say(Good, "told").with("active at " + f.SiteName(f.Target))
	case m.State == client.MemberSwitched:
		return say(Good, "told").with("active at " + f.SiteName(f.Target) + " after " + Duration(m.At.Sub(f.RequestedAt)))
	case f.Phase == client.PhasePromoting && f.Executor == m.Host:
		return say(Busy, "waiting").with("makes " + f.SiteName(f.Target) + " writable")
	case m.State == client.MemberDrained:
		return say(Unknown, "waiting").with("has ended its calls")
	}
	return say(Unknown, "waiting").with("ends its calls")
}
