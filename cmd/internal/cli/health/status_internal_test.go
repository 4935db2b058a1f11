package health

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestAClusterWithoutTargetsDoesNotReadAsDisabled(t *testing.T) {
	t.Parallel()
	for want, targets := range map[string][]string{"not replicated": nil, "disabled": {"site-b"}} {
		if got := remarks(client.Cluster{ReplicationStatus: "disabled", Targets: targets}); got != want {
			t.Errorf("with the targets %q: got %q, want %q", targets, got, want)
		}
	}
}
