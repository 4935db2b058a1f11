package cli_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAReasonIsShownAsTheOperatorTypedIt(t *testing.T) {
	t.Parallel()
	const reason = "back to default settings"
	member := client.Service{Host: "n1@c", Binary: "cinder-volume", Cluster: "c", Status: "disabled", DisabledReason: reason}
	s := newScreens(t, jsonObject{"primary_site_name": "fra1"}, map[string]any{
		"/v3/os-services": jsonObject{"services": []client.Service{member}},
	})
	s.expect("node member list", term.ExitDone, map[string]int{reason: 1, "fra1": 1})
}
