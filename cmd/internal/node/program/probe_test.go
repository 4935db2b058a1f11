package program_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/node/program"
)

func TestAProbeGivesAMeasurementOrTheCauseOfItsFailure(t *testing.T) {
	target := func(fields string) string {
		return `echo '{"sites": {"default": {"reachable": true}, "b": {` + fields + `}}}'`
	}
	const replicating = `"reachable": true, "replicating": true`
	const readsInput = `grep -qF '{"backend":"array","active_site":"default","targets":["b"]}' && `
	for _, tc := range []struct{ script, want string }{
		{readsInput + target(replicating+`, "lag_seconds": 1.5`), "Replicating:true Lag:1.5s"},
		{target(`"reachable": true, "replicating": false, "message": "paused"`), "Lag:-1ns Message:paused"},
		{target(`"reachable": false`), "Reachable:false Replicating:false Lag:-1ns"},
		{target(``), "site b: reachable is missing"},
		{target(`"reachable": true`), "replicating is missing"},
		{target(replicating), "lag_seconds is missing"},
		{target(replicating + `, "lag_seconds": -1`), "must be between"},
		{target(replicating + `, "lag_seconds": 1e30`), "must be between"},
		{target(replicating + `, "lag_seconds": "hunter2"`), "lag_seconds has the wrong type"},
		{target(replicating + `, "lag_seconds": 1, "heartbeat": "7"`), "heartbeat needs"},
		{target(replicating+`, "lag_seconds": 1`) + "; exit 3", "exit status 3"},
		{`echo '{"error": "login refused"}'; exit 1`, "login refused"},
		{"echo hunter2", "not one JSON object"},
		{"head -c 200000 /dev/zero", "more than 65536 bytes"},
	} {
		probe := program.ReplicationProbe(install(t, "#!/bin/sh\n"+tc.script+"\n"), "array")
		sites, err := probe(t.Context(), "default", []string{"b"})
		if got := fmt.Sprintf("%+v %v", sites["b"], err); !strings.Contains(got, tc.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s: got %s, want %q", tc.script, got, tc.want)
		}
	}
}
