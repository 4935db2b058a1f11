package health

import (
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestTheStatusAndTheProtectionShowEveryCondition(t *testing.T) {
	t.Parallel()
	for _, known := range fsm.AllConditions() {
		code := string(known.Condition)
		counts := []client.ConditionCount{{Code: code, Cluster: "c", Volumes: 1}}
		row := client.VolumeProtection{ID: "v1", Conditions: []client.Condition{{Code: code}}}
		cl := client.Cluster{Name: "c", ActiveBackendID: "default", Coverage: &client.Coverage{Conditions: counts}}

		for screen, show := range map[string]func(*term.Screen){
			"status": func(w *term.Screen) { printGlance(w, health{Membership: []client.Cluster{cl}}) },
			"causes": func(w *term.Screen) {
				printProtection(w, client.Protection{Conditions: counts}, client.ProtectionQuery{})
			},
			"rows": func(w *term.Screen) {
				printProtection(w, client.Protection{Volumes: []client.VolumeProtection{row}}, client.ProtectionQuery{})
			},
		} {
			var text strings.Builder
			show(term.NewScreen(&text))
			if !strings.Contains(text.String(), code) {
				t.Errorf("%s lacks %s:\n%s", screen, code, &text)
			}
		}
	}
}
