package cli_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestScreensShowTheAgeOfTheLastPassOverTheChanges(t *testing.T) {
	t.Parallel()
	with := func(changes client.ComparedChanges) screens {
		v := client.Verification{Cluster: "c", State: "on", Period: "168h", PassTime: "0s", Verified: 2, Changes: &changes}
		return newScreens(t, jsonObject{"coverage": client.Coverage{Changes: &changes}}, map[string]any{"/v1/clusters/c/verification": v})
	}
	const show = "lockstep cluster verification show c"

	fresh := with(client.ComparedChanges{State: "on", Compared: 2, Age: "2m", AtRisk: 2, AtRiskAge: "2m", Interval: "1h0m0s", AtRiskInterval: "3m0s"})
	fresh.expect("status", term.ExitDone, map[string]int{"verification ok changes compared 2m ago": 1, show: 0})
	fresh.expect("cluster verification show c", term.ExitDone, map[string]int{"changes compared 2m ago": 1, "every 3m": 1})

	with(client.ComparedChanges{State: "on", Pending: 2}).
		expect("status", term.ExitDone, map[string]int{"changes not compared yet": 1, "verification ok": 0})
	with(client.ComparedChanges{State: "on", Compared: 2, Age: "2m", UncomparedSnapshots: 1}).
		expect("status", term.ExitDone, map[string]int{"1 snapshot not compared yet": 1, "verification ok": 0})
	with(client.ComparedChanges{State: "off", Pending: 2, UncomparedSnapshots: 3}).
		expect("status", term.ExitDone, map[string]int{"verification ! off (a forced failover would put 3 snapshots into error)": 1})

	late := with(client.ComparedChanges{
		State: "on", Compared: 1, Late: 1, Age: "42m", LateReplicas: []client.LateReplica{{VolumeID: "v1", Site: "default", ComparedAt: at}},
	})
	late.expect("status", term.ExitDone, map[string]int{"verification ! changes compared 42m ago": 1, show: 1})
	late.expect("cluster verification show c", term.ExitDone, map[string]int{"late for 1 replica": 1, "v1 default": 1})
}
