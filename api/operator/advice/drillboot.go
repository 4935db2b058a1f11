package advice

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/fsm/explain"
)

// Twin describes a test instance's progress in one word. More has its times and its problem. An instance that
// Nova has only started is not Good yet, because it may hang in its firmware.
func Twin(t client.Twin) Sentence {
	levels := map[string]Level{client.TwinReady: Good, client.TwinFailed: Bad}
	sentence := Sentence{Level: levels[t.State], Text: t.State}
	if t.StartedAfter != "" {
		sentence.More = fmt.Sprintf("Nova started it on %s after %s", t.Host, t.StartedAfter)
	}
	if t.ReadyAfter != "" {
		sentence.More += ", and its console matched after " + t.ReadyAfter
	}
	sentence.More = join("; ", sentence.More, t.Problem)
	return sentence
}

// Booted says what the test instances of a drill have proved. It is empty if the drill boots none.
func Booted(r client.Run) string {
	d := r.Drill
	if d.Boot == nil {
		return ""
	}
	var started, ready int
	for _, t := range d.Twins {
		if t.StartedAfter != "" {
			started++
		}
		if t.ReadyAfter != "" {
			ready++
		}
	}

	// Only a console pattern or a hook shows that a guest has booted.
	var checks string
	if d.Boot.Expect != "" {
		checks = fmt.Sprintf("%s matched %q", explain.Count(ready, "console"), d.Boot.Expect)
	}
	for _, s := range r.Steps {
		if s.Stage == client.StageDrill && (s.State == client.StepDone || s.State == client.StepFailed) {
			checks = join(", and ", checks, "hook "+s.Name+" is "+s.State)
		}
	}
	return fmt.Sprintf("Nova has started %d of %s %s; %s.",
		started, explain.Count(len(d.Twins), "test instance"), networkOf(d.Boot),
		cmp.Or(checks, "no pattern and no hook has checked that a guest boots"))
}

func networkOf(b *client.DrillBoot) string {
	if b.Network == "" {
		return "without a network"
	}
	return "in network " + b.Network
}

func bootWarning(b *client.DrillBoot) string {
	text := fmt.Sprintf("Nova boots test instances for %s from the copies, %s.",
		strings.Join(b.Servers, ", "), networkOf(b))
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
	return notProved("That the former primary can be fenced, that other instances start at the target, " +
		"or that any works in its own network.")
}
