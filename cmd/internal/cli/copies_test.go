package cli_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// A file appears beside a volume, at the other site. The commands keep its bytes until reprotect.
func TestWritesOfASwitchByHandAreSettledAndRescued(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	path, addr := soleNode(t, dir)
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	must(os.Mkdir(filepath.Join(dir, "site-a"), 0o700), os.Mkdir(filepath.Join(dir, "site-b"), 0o700))
	startAgent(t, path, addr)
	says := func(want, line string) string { t.Helper(); return untilItSays(t, want, line+" --addr "+addr) }
	fileOf := func(shown string) string {
		var v client.Volume
		must(json.Unmarshal([]byte(shown), &v))
		return "volume-" + v.ID
	}
	says("", "volume type create replicated --replicated")
	db := fileOf(says("available", "volume create --size 1 --type replicated --name db --wait -o json"))
	says("", "drill prod@files --yes --wait")
	home, other := filepath.Join(dir, "site-a/volumes"), filepath.Join(dir, "site-b/volumes")
	must(os.WriteFile(filepath.Join(other, db), []byte("by hand"), 0o600))

	says("db is writable at both the primary site and site-b", "status")
	says("lockstep cluster settle prod@files", "volume list")
	says("settled 1 volume", "cluster settle prod@files --yes --wait")
	says(" db ", "lost-writes list prod@files")
	rescued, err := os.Open(filepath.Join(home, fileOf(says("db-rescued", "lost-writes rescue prod@files db --wait -o json"))))
	must(err)
	start, err := io.ReadAll(io.LimitReader(rescued, 7))
	if must(err, rescued.Close()); string(start) != "by hand" {
		t.Errorf("the new volume begins with %q", start)
	}
	says("db-rescued  admin\n\nEach of these copies is rescued", "lost-writes list prod@files")
	says("already rescued  db-rescued", "lost-writes rescue --all --wait")
	says("lockstep reprotect prod@files site-b --wait", "lost-writes list prod@files")
	says("has discarded", "reprotect prod@files --yes --wait")
	says("no copy has unreplicated writes", "lost-writes list prod@files")
}

// untilItSays repeats a command until it succeeds and prints a text.
func untilItSays(t *testing.T, want, line string) (stdout string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var stderr string
	err := term.AwaitStatus(ctx, line, "false", "lockstep status", func() (string, error) {
		var code int
		code, stdout, stderr = runs(t, strings.Fields(line)...)
		return strconv.FormatBool(code == 0 && strings.Contains(stdout, want)), nil
	})
	if err != nil {
		t.Fatalf("%s: got %s%s, want %q", line, stdout, stderr, want)
	}
	return stdout
}

func TestALastWriteAfterTheFailoverIsExplained(t *testing.T) {
	t.Parallel()
	for sinceFailover, want := range map[time.Duration]int{-time.Second: 0, 2 * time.Minute: 1} {
		copies := client.LostWrites{Copies: []client.LostCopy{{BackendID: "default", ID: "v1", WrittenAt: at.Add(sinceFailover)}}}
		cluster := jsonObject{"old_sites": []client.OldSite{{BackendID: "default", State: client.OldSiteClosed, LeftAt: at}}}
		newScreens(t, cluster, map[string]any{"/v1/clusters/c/sites/default/lost-writes": copies}).
			expect("lost-writes list c default", term.ExitDone, map[string]int{"replayed the image's journal": want})
	}
}

func TestARescueWarnsOfAVolumeThatIsNotReplicated(t *testing.T) {
	t.Parallel()
	for status, want := range map[string]int{"enabled": 0, "not-capable": 1} {
		newScreens(t, nil, map[string]any{
			"GET /v1/clusters/c/sites/default/lost-writes":  client.LostWrites{Copies: []client.LostCopy{{BackendID: "default", Name: "web_disk"}}},
			"POST /v1/clusters/c/sites/default/lost-writes": jsonObject{"volume_id": "v2"},
			"/v3/volumes/v2": jsonObject{"volume": client.Volume{ID: "v2", Status: "available", VolumeType: "plain", ReplicationStatus: status}},
		}).expect("lost-writes rescue c web_disk --site default --wait", term.ExitDone, map[string]int{"lockstep volume retype v2 TYPE": want})
	}
}
