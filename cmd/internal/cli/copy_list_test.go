package cli_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestEachKindOfCopyHasItsCommandOnce(t *testing.T) {
	t.Parallel()
	disks := []client.PointDisk{{VolumeID: "v1", Name: " "}} // as Nova names a boot volume
	copyOf := func(kind client.CopyKind, id, set string, actions ...client.CopyAction) client.Copy {
		return client.Copy{Kind: kind, ID: id, Set: set, Cluster: "c", Sites: []string{"site-b"}, Disks: disks, Actions: actions}
	}
	s := newScreens(t, jsonObject{}, jsonObject{"/v1/copies": client.CopyList{
		Subject: "v1", Name: " ", Histories: []client.HistoryStatus{{Cluster: "c", History: client.PointHistoryOff}},
		Copies: []client.Copy{
			copyOf(client.CopyKeptWrites, "kept-cccccccc-1", "i1", client.ActionDiscardKept),
			copyOf(client.CopyLostWrites, "v1", "", client.ActionRescue),
			copyOf(client.CopyDeletedVolume, "v1", "", client.ActionUndeleteVolume),
			copyOf(client.CopyPoint, "bbbbbbbb-1", "i1", client.ActionRestorePoint, client.ActionCopyPoint),
			copyOf(client.CopyPoint, "aaaaaaaa-1", "i1", client.ActionRestorePoint),
			copyOf(client.CopySnapshot, "s1", "", client.ActionRestoreSnapshot, "of_a_later_release"),
			copyOf(client.CopyBackup, "b1", "", client.ActionRestoreBackup),
			copyOf(client.CopyDeletedBackup, "b2", "", client.ActionUndeleteBackup),
		},
	}})
	s.expect("copies v1", 0, map[string]int{
		"Copies of v1:": 1, "- v1 site-b": 8, "points restore": 1,

		"lockstep points discard i1 kept-cccccccc":       1,
		"lockstep lost-writes rescue c v1 --site site-b": 1,
		"lockstep volume undelete v1":                    1,
		"lockstep points restore i1 bbbbbbbb":            1,
		"lockstep points copy i1 bbbbbbbb --volume v1":   1,
		"lockstep volume snapshot restore s1":            1,
		"lockstep volume backup restore b1":              1,
		"lockstep volume backup undelete b2":             1,
		"lockstep points set c --history 7d":             1,
	})
}

func TestKeptWritesAreListedWithTheNameOfTheirInstance(t *testing.T) {
	t.Parallel()
	s := newScreens(t, jsonObject{}, jsonObject{"/v1/clusters/c/points": client.PointStatus{
		Cluster: "c", Names: []client.SetName{{Set: "i1", Name: "shop"}},
		Kept: client.KeptWrites{Count: 2, Points: []client.KeptPoint{{Set: "i1", ID: "kept-1"}, {Set: "i2", ID: "kept-2"}}},
	}})
	s.expect("points status c", 0, map[string]int{"shop (i1) kept-1": 1, "i2 kept-2": 1})
}

func TestAFailedRestoreGivesItsCauseEvenIfTheUnlockFails(t *testing.T) {
	t.Parallel()
	const path = "/v1/clusters/c/points/i1"
	point := client.Point{ID: "aaaaaaaa-1", Restores: []string{"v1"}}
	mux := cannedAPI{http.NewServeMux()}
	mux.says("/v1/points", http.StatusOK, client.PointHistories{Subject: "i1", Histories: []client.PointHistory{{Cluster: "c", Set: "i1", Points: []client.Point{point}}}})
	mux.says(path+"/rollback", http.StatusOK, client.Rollback{Set: "i1", Problem: "a guest has the disk open"})
	mux.says(path+"/unlock", http.StatusConflict, jsonObject{"code": "conflict", "detail": "Nova has refused"})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)

	screens{t, server.URL}.expect("points restore i1 aaaaaaaa --yes", term.ExitRefused, map[string]int{
		"a guest has the disk open": 1, "Nova has refused": 1, "the nodes unlock": 1,
	})
}
