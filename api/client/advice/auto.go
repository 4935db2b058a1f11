package advice

import (
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Auto says what a policy for automatic failovers does now.
func Auto(p client.AutoPolicy) Sentence {
	switch name := "Policy " + p.Name; fsm.AutoState(p.State) {
	case fsm.AutoReady:
		if p.Mode == string(fsm.AutoAdvise) {
			return say(Good, "%s watches its site, and would only advise a failover to %s.", name, p.Target)
		}
		return say(Good, "%s would fail over to %s if its site were lost.", name, p.Target)
	case fsm.AutoUnready:
		return say(Warn, "%s could not act today.", name).with(p.Why)
	case fsm.AutoPaused:
		return say(Warn, "%s is paused until %s UTC.", name, p.PausedUntil.UTC().Format(time.DateTime))
	case fsm.AutoDisarmed:
		return say(Warn, "%s is disarmed, and will not act again until you arm it.", name).with(p.Why)
	case fsm.AutoWaiting:
		return say(Busy, "%s finds its site silent, and waits for %s.", name, p.After)
	case fsm.AutoRefused:
		return say(Bad, "%s has found its site silent, and does not fail over.", name).with(p.Why)
	case fsm.AutoDue:
		return say(Bad, "%s advises a failover to %s.", name, p.Target)
	case fsm.AutoActing:
		return say(Busy, "%s fences its site, and fails over to %s.", name, p.Target)
	case client.AutoUnknown:
		return say(Busy, "%s has no verdict yet. A leader gives one within 10 s.", name)
	default:
		return Sentence{Text: name + " is off."}
	}
}

// AutoCheck says in a word how a check stands. On a good day, those that look for a lost site are not met.
func AutoCheck(c client.AutoCheck) Sentence {
	switch {
	case c.Passed:
		return say(Good, "met")
	case fsm.AutoCheck(c).Triggers():
		return Sentence{Text: "not met"}
	}
	return say(Bad, "failed")
}

// AutoSteps returns what a policy needs from an operator.
func AutoSteps(p client.AutoPolicy) []Step {
	said := Auto(p)
	step := Step{Level: said.Level, Problem: join(": ", "p"+strings.TrimSuffix(said.Text[1:], "."), p.Why), Action: "see its checks", Command: "lockstep auto show " + p.Name}
	switch state := fsm.AutoState(p.State); {
	case state == fsm.AutoDue:
		step.Action, step.Command = "make sure that the site is lost, then fail over", p.Command
	case state == fsm.AutoActing:
		step.Action, step.Command = "", "lockstep run watch "+p.Run
	case state == fsm.AutoReady, p.JudgedAt.IsZero():
		return nil
	}
	return []Step{step}
}

func autoNeeds(policies []client.AutoPolicy) (needs []need) {
	for _, p := range policies {
		urgency := rankOutage
		if Auto(p).Level == Warn {
			urgency = rankUpkeep
		}
		needs = append(needs, urgency.each(AutoSteps(p)...)...)
	}
	return needs
}
