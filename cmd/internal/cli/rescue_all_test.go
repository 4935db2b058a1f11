package cli_test

import (
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestARescueOfAllCopiesReportsEachOne(t *testing.T) {
	t.Parallel()
	copies := []client.LostCopy{
		{BackendID: "default", Reference: "a", Name: "db", RescuedID: "v1", RescuedName: "db-rescued"},
		{BackendID: "default", Reference: "b", Name: "web"},
		{BackendID: "default", Reference: "c", ID: "gone"},
	}
	outcomes := []client.RescueOutcome{{Reference: "b", VolumeID: "v2", Name: "web-rescued"}, {Reference: "c", Error: "its project is unknown"}}
	s := newScreens(t, nil, map[string]any{
		"GET /v1/clusters/c/sites/default/lost-writes": client.LostWrites{Copies: copies},
		"POST /v1/clusters/c/sites/default/rescues":    jsonObject{"outcomes": outcomes},
		"/v3/volumes/v2": jsonObject{"volume": client.Volume{ID: "v2", Status: "available"}},
	})
	s.expect("lost-writes rescue c --all --site default --wait", term.ExitPartly, map[string]int{
		"starting 2 rescues": 1, "already rescued": 1, "web-rescued": 1, "gone: its project is unknown": 1, "not rescued: 1 of 3": 1,
	})
	s.expect("lost-writes rescue c --all --name x", term.ExitUsage, map[string]int{"are for one copy": 1})
}

func TestARepeatedRescueSaysThatItMakesNoVolume(t *testing.T) {
	t.Parallel()
	newScreens(t, nil, map[string]any{
		"GET /v1/clusters/c/sites/default/lost-writes":  client.LostWrites{Copies: []client.LostCopy{{BackendID: "default", Name: "db"}}},
		"POST /v1/clusters/c/sites/default/lost-writes": client.RescueOutcome{VolumeID: "v1", Name: "db-rescued", Existing: true},
		"/v3/volumes/v1": jsonObject{"volume": client.Volume{ID: "v1", Status: "available"}},
	}).expect("lost-writes rescue c db --site default", term.ExitDone, map[string]int{"already rescued as db-rescued": 1, "copying": 0})
}

func TestARescueOfAllCopiesDoesNotPassOffAnEarlierOne(t *testing.T) {
	t.Parallel()
	copies := []client.LostCopy{{BackendID: "default", Reference: "a", Name: "db", EarlierRescueID: "v1"}}
	s := newScreens(t, nil, map[string]any{
		"GET /v1/clusters/c/sites/default/lost-writes": client.LostWrites{Copies: copies},
		"POST /v1/clusters/c/sites/default/rescues":    jsonObject{"outcomes": []client.RescueOutcome{{Reference: "a", VolumeID: "v1", Existing: true}}},
	})
	s.expect("lost-writes rescue c --all --site default --wait", term.ExitDone, map[string]int{"A skipped copy": 1, "rescue c NAME": 1})
}
