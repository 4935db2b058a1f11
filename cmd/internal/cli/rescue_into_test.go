package cli_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestARescueBlocksTheVolumesOfAWorkingClusterOnlyWithConsent(t *testing.T) {
	t.Parallel()
	const command = "volume backup rescue c --all --into other"
	volumes := jsonObject{"/v1/clusters/c/fallbacks": jsonObject{"fallbacks": []client.Fallback{{VolumeID: "v1"}}}}
	working := newScreens(t, jsonObject{}, volumes)
	working.expect(command, term.ExitUsage, map[string]int{"needs --yes": 1})
	working.expect(command+" --yes", term.ExitPartly, map[string]int{"needs --yes": 0})

	down := jsonObject{"members": []client.ClusterMember{{Host: "n1@c", Node: "n1", State: client.StateDown, Up: new(false)}}}
	newScreens(t, down, volumes).expect(command, term.ExitPartly, map[string]int{"needs --yes": 0})
}
