package advice

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Twin says in one word how far a twin has got. More has its times and its problem. A twin that
// Nova has only started is not good yet: it may hang in its firmware.
func Twin(t client.Twin) Sentence {
	said := Sentence{Level: map[string]Level{client.TwinReady: Good, client.TwinFailed: Bad}[t.State], Text: t.State}
	if t.StartedAfter != "" {
		said.More = fmt.Sprintf("Nova started it on %s after %s", t.Host, t.StartedAfter)
	}
	if t.ReadyAfter != "" {
		said.More += ", and its console matched after " + t.ReadyAfter
	}
	said.More = join("; ", said.More, t.Problem)
	return said
}

// Booted says what the twins of a drill have shown, and no more. It is empty without twins.
func Booted(r client.Run) string {
	d := r.Drill
	if d.Boot == nil {
		return ""
	}
	started, ready, judges := 0, 0, ""
	for _, t := range d.Twins {
		if t.StartedAfter != "" {
			started++
		}
		if t.ReadyAfter != "" {
			ready++
		}
	}
	if d.Boot.Expect != "" {
		judges = fmt.Sprintf("%s matched %q", explain.Count(ready, "console"), d.Boot.Expect)
	}
	for _, s := range r.Steps {
		if s.Stage == client.StageDrill && (s.State == client.StepDone || s.State == client.StepFailed) {
			judges = join(", and ", judges, "your step "+s.Name+" is "+s.State)
		}
	}
	return fmt.Sprintf("Nova has started %d of %s %s; %s.", started, explain.Count(len(d.Twins), "test instance"), networkOf(d.Boot),
		cmp.Or(judges, "no pattern and no step has checked that a guest boots"))
}

func networkOf(b *client.DrillBoot) string {
	if b.Network == "" {
		return "without a network"
	}
	return "in network " + b.Network
}

func bootStakes(b *client.DrillBoot) string {
	text := fmt.Sprintf("Nova boots test instances for %s from the copies, %s.", strings.Join(b.Servers, ", "), networkOf(b))
	if b.Network != "" {
		text += " They have the passwords and the jobs of their originals, so that network must be isolated."
	}
	return text
}

// NotProvedBy is [NotProved] for one drill.
func NotProvedBy(r client.Run) []string {
	if r.Drill.Boot == nil || !r.Drill.Passed {
		return NotProved()
	}
	return notProved("That the former primary can be fenced, that other instances start at the target, or that any works in its own network.")
}
