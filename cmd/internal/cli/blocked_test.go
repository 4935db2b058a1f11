package cli_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestScreensNameABlockedVolumeWithItsCauseAndCommand(t *testing.T) {
	t.Parallel()
	const id = "00000000-0000-4000-8000-000000000001"
	volume := client.BlockedVolume{ID: id, Causes: []string{"transfer"}}
	blocked := jsonObject{"blocked": client.BlockedVolumes{Count: 1, Volumes: []client.BlockedVolume{volume}}}
	answers := forcedFailover(blocked)
	answers["/v1/volumes/"+id+"/block"] = client.VolumeBlock{
		BlockedVolume: volume, Cluster: "c", Site: "site-b", ProjectID: "new", Acceptable: true, Recipient: "old", IntactAt: "default",
	}
	answers["/v1/volumes/"+id+"/accept"] = jsonObject{}
	s := newScreens(t, blocked, answers)

	named := map[string]int{"may be from before its transfer": 1, "lockstep volume accept " + id: 1}
	s.expect("status", 0, named)
	s.expect("history failovers show f1", 0, named)
	s.expect("history failovers watch f1", term.ExitPartly, named)

	consent := map[string]int{"from project new, and returns them to project old": 1, "lockstep lost-writes list c": 1, "is usable": 0}
	s.expect("volume accept "+id, term.ExitUsage, consent)
	consent["is usable"] = 1
	s.expect("volume accept --yes "+id, 0, consent)
}

func TestScreensNameAVolumeThatTheStorageHasFailedToTransfer(t *testing.T) {
	t.Parallel()
	const id = "00000000-0000-4000-8000-000000000001"
	volume := client.BlockedVolume{ID: id, Causes: []string{"storage_transfer"}}
	failed := client.BlockedVolumes{Count: 1, Volumes: []client.BlockedVolume{volume}}
	s := newScreens(t, nil, map[string]any{
		"/v1/status":                    client.Status{Node: "n1", Leader: "n1", Ready: true, UntransferredVolumes: failed},
		"/v1/volumes/" + id + "/block":  client.VolumeBlock{BlockedVolume: volume, ProjectID: "new", Acceptable: true, Recipient: "new"},
		"/v1/volumes/" + id + "/accept": jsonObject{},
	})
	s.expect("status", 0, map[string]int{"failed to transfer 1 volume": 2, "but the storage has failed": 1, "lockstep volume show " + id: 1})
	s.expect("volume accept "+id, term.ExitUsage, map[string]int{"the former project's password": 1, "is usable": 0})
}
