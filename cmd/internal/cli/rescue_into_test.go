package cli_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestARescueAsksForTheConsentThatTheNodeNeeds(t *testing.T) {
	t.Parallel()
	const command = "volume backup rescue c --all --into other"
	listing := func(f client.Fallback) screens {
		return newScreens(t, jsonObject{}, jsonObject{"/v1/clusters/c/fallbacks": jsonObject{"fallbacks": []client.Fallback{f}}})
	}
	working := listing(client.Fallback{VolumeID: "v1", NeedsConsent: true})
	working.expect(command, term.ExitUsage, map[string]int{"needs --yes": 1})
	working.expect(command+" --yes", term.ExitPartly, map[string]int{"needs --yes": 0})

	listing(client.Fallback{VolumeID: "v1"}).expect(command, term.ExitPartly, map[string]int{"needs --yes": 0})
}
