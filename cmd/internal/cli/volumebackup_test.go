package cli_test

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

func TestAVolumeThatStaysBehindComesBackFromItsBackups(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	says := func(want, line string) string { t.Helper(); return untilItSays(t, want, line+" --addr "+n.addr) }
	idOf := func(line string) string {
		var shown struct{ ID string }
		n.must(json.Unmarshal([]byte(says("available", line+" -o json")), &shown))
		return shown.ID
	}
	holds := func(site, id, want string) {
		t.Helper()
		f, err := os.Open(filepath.Join(n.dir, site, "volumes/volume-"+id))
		n.must(err)
		got, err := io.ReadAll(io.LimitReader(f, int64(len(want))))
		if n.must(err, f.Close()); string(got) != want {
			t.Errorf("the volume begins with %q, want %q", got, want)
		}
	}
	logs := filepath.Join(n.dir, "site-a/volumes/volume-"+idOf("volume create --size 1 --type __DEFAULT__ --name logs --wait"))
	n.write(logs, 0, "monday")
	oldest := idOf("volume backup create logs --name monday --wait")
	n.write(logs, 0, "tuesday")
	newest := idOf("volume backup create logs --name tuesday --incremental --wait")
	holds("site-a", idOf("volume backup restore monday --over logs --yes --wait"), "monday\x00")

	if list := says("VOLUME NAME", "volume backup list"); !strings.Contains(strings.Join(strings.Fields(list), " "), "logs vault site-b") {
		t.Errorf("the list lacks the volume's name, the store or its site:\n%s", list)
	}
	says(filepath.Join(n.dir, "vault"), "volume backup store list")
	says(newest, "volume backup store import vault")
	says("No volume to restore", "volume backup store restore vault prod@files")

	says("", "volume type create replicated --replicated")
	holds("site-a", idOf("volume backup restore tuesday --type replicated --name copy --wait"), "tuesday")
	says("checked 1 backup of 1 GiB: "+newest, "drill prod@files --backups 3 --yes --wait")
	says("logs stays, and has backup "+newest, "failover prod@files site-b --dry-run")
	if _, _, stderr := run(t, n.addr, "failover", "prod@files", "site-b", "--allow-working-site", "--yes", "--wait"); !strings.Contains(stderr, "lockstep volume backup rescue prod@files") {
		t.Errorf("the failover does not lead to the backups:\n%s", stderr)
	}
	says("lockstep volume backup rescue prod@files --wait", "status")
	exits := func(want int, words, line string) {
		t.Helper()
		code, stdout, stderr := run(t, n.addr, strings.Fields(line)...)
		if said := strings.Join(strings.Fields(stdout+stderr), " "); code != want || !strings.Contains(said, words) {
			t.Errorf("%s gives the exit code %d and %s", line, code, said)
		}
	}
	exits(term.ExitRefused, "backup rescue prod@files --volume", "volume backup restore tuesday --over logs --yes")

	// A missing chunk makes the rescue fall back, but only until the chunk returns.
	chunks, err := filepath.Glob(filepath.Join(n.dir, "vault/*/*", newest, "*-00001"))
	n.must(err, os.Rename(chunks[0], filepath.Join(n.dir, "chunk")))
	exits(term.ExitPartly, "skipped 1 backup, up to "+newest, "volume backup rescue prod@files --wait")
	holds("site-b", idOf("volume show logs-rescued"), "monday\x00")
	says("", "volume rename logs-rescued outdated")
	n.must(os.Rename(filepath.Join(n.dir, "chunk"), chunks[0]))
	if first, again := says(newest, "volume backup rescue prod@files --wait"), says(newest, "volume backup rescue prod@files"); first != again {
		t.Errorf("a repeated rescue differs:\n%s%s", first, again)
	}
	holds("site-b", idOf("volume show logs-rescued"), "tuesday")

	n.must(os.Remove(chunks[0]))
	exits(term.ExitError, "chunk 00001 of backup "+newest, "volume backup restore tuesday --over logs-rescued --yes --wait")
	holds("site-b", idOf("volume show logs-rescued"), "tuesday")
	exits(term.ExitUnprotected, "last failed", "protection")
	exits(term.ExitPartly, "1 volume without a restorable backup", "volume backup rescue prod@files --all --volume outdated")
	says("could not be read", "volume backup list")
	says(oldest, "volume backup rescue prod@files --volume logs --backup "+oldest)
	says("deleted", "volume backup delete tuesday --wait")

	says("02:00", "volume backup schedule set nightly --volume outdated --at 02:00")
	exits(term.ExitUsage, "--yes", "volume backup schedule set nightly --keep 1")
	says("02:00", "volume backup schedule set nightly --keep 9")
	says("removed", "volume backup schedule delete nightly --yes")
}
