package cli_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// vaultNode is a running agent with the backup store "vault".
type vaultNode struct {
	t         *testing.T
	dir, addr string
}

func startVaultNode(t *testing.T) vaultNode {
	t.Helper()
	dir := t.TempDir()
	path, addr := soleNode(t, dir)
	n := vaultNode{t: t, dir: dir, addr: addr}
	for _, name := range []string{"site-a", "site-b", "vault"} {
		n.must(os.Mkdir(filepath.Join(dir, name), 0o700))
	}
	n.write(path, os.O_APPEND, fmt.Sprintf("volume_backups: {stores: [{name: vault, site: site-b, directory: %s/vault}]}\n", dir))
	startAgent(t, path, addr)
	return n
}

func (n vaultNode) must(errs ...error) {
	n.t.Helper()
	if err := errors.Join(errs...); err != nil {
		n.t.Fatal(err)
	}
}

func (n vaultNode) write(path string, flag int, text string) {
	n.t.Helper()
	f, err := os.OpenFile(path, os.O_WRONLY|flag, 0o600)
	n.must(err)
	_, err = f.WriteString(text)
	n.must(err, f.Close())
}

func (n vaultNode) create(line string) (id string) {
	n.t.Helper()
	var shown struct{ ID string }
	n.must(json.Unmarshal([]byte(untilItSays(n.t, "available", line+" --wait -o json --addr "+n.addr)), &shown))
	return shown.ID
}

// deleteType uses the API, because no command deletes a type.
func (n vaultNode) deleteType(id string) {
	n.t.Helper()
	request, err := http.NewRequestWithContext(n.t.Context(), http.MethodDelete, "http://"+n.addr+"/v3/types/"+id, http.NoBody)
	n.must(err)
	request.Header.Set("X-Auth-Token", "admin:admin")
	response, err := http.DefaultClient.Do(request)
	n.must(err)
	n.must(response.Body.Close())
	if response.StatusCode != http.StatusAccepted {
		n.t.Fatalf("deleting the type: got %s", response.Status)
	}
}

func (n vaultNode) expect(line string, wantCode int, phrases ...string) (said string) {
	n.t.Helper()
	code, stdout, stderr := run(n.t, n.addr, strings.Fields(line)...)
	n.t.Logf("%s\n%s%s", line, stdout, stderr)
	if code != wantCode {
		n.t.Errorf("got the exit code %d, want %d", code, wantCode)
	}
	said = strings.Join(strings.Fields(stdout+stderr), " ")
	for _, phrase := range phrases {
		if !strings.Contains(said, phrase) {
			n.t.Errorf("the output lacks %q", phrase)
		}
	}
	return said
}

func TestAStoreRestoreFallsBackToAnOlderBackup(t *testing.T) {
	t.Parallel()
	const restore = "volume backup store restore vault prod@files"
	n := startVaultNode(t)
	var gold struct{ ID string }
	n.must(json.Unmarshal([]byte(n.expect("volume type create gold -o json", term.ExitDone)), &gold))
	data := filepath.Join(n.dir, "site-a/volumes/volume-"+n.create("volume create --size 1 --name logs --type gold"))
	n.write(data, 0, "monday")
	older := n.create("volume backup create logs")
	n.write(data, 0, "tuesday")
	newest := n.create("volume backup create logs --incremental")
	n.expect("volume retention set --scope none", term.ExitDone)
	n.expect("volume delete logs --wait", term.ExitDone)

	// The older backup was made while the leader's clock was far ahead.
	entry := filepath.Join(n.dir, "vault/lockstep-catalog/backup_"+older+".json")
	document, err := os.ReadFile(entry)
	n.must(err)
	n.write(entry, 0, strings.Replace(string(document), `"data_timestamp": "20`, `"data_timestamp": "21`, 1))

	n.deleteType(gold.ID)
	n.expect(restore+" --dry-run", term.ExitRefused, `had the type "gold"`)
	n.expect("volume type create gold", term.ExitDone)
	n.expect(restore+" --dry-run", term.ExitDone, newest)

	// A missing chunk is found before any volume is created.
	chunks, err := filepath.Glob(filepath.Join(n.dir, "vault/*/*", newest, "*-00001"))
	n.must(err)
	intact, err := os.ReadFile(chunks[0])
	n.must(err, os.Remove(chunks[0]))
	skipped := "skipped 1 backup, up to " + newest
	for range 2 {
		n.expect(restore+" --dry-run", term.ExitDone, older, skipped)
		n.expect(restore, term.ExitPartly, older, skipped)
	}
	n.expect(restore+" --backup "+newest, term.ExitPartly, "none restorable")
	if list := n.expect("volume list", term.ExitDone); strings.Count(list, "logs") != 1 || strings.Contains(list, "error") {
		t.Error("want one volume, and none in error")
	}

	// A corrupt chunk fails one restore. Its backup is then skipped until the operator names it.
	n.write(chunks[0], os.O_CREATE, strings.Repeat("x", len(intact)))
	n.expect(restore, term.ExitError, "delete any failed volumes")
	n.write(chunks[0], 0, string(intact))
	n.expect(restore, term.ExitPartly, "add --backup "+newest)
	n.expect(restore+" --backup "+newest, term.ExitDone)
	n.expect(restore, term.ExitDone, older+" is already restored")
}

func TestRestoringADeletedVolumeWarnsOfADuplicateName(t *testing.T) {
	t.Parallel()
	n := startVaultNode(t)
	n.create("volume create --size 1 --name db")
	n.expect("volume retention set --scope all --period 720h", term.ExitDone)
	n.expect("volume delete db --wait", term.ExitDone, "is retained until")
	n.expect("volume show db", term.ExitRefused, "lockstep volume undelete")
	if strings.Contains(n.expect("volume undelete db", term.ExitDone), "warning") {
		t.Error("want no warning about a unique name")
	}
	n.expect("volume delete db --wait", term.ExitDone)
	live := n.create("volume create --size 1 --name db")
	n.expect("volume undelete db", term.ExitDone, `already has a volume named "db": `+live)
}
