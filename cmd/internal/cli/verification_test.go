package cli_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

func TestAPlantedDifferenceIsFoundAndRepaired(t *testing.T) { //nolint:paralleltest // it starts an agent and drivers of its own
	dir := t.TempDir()
	path, addr := soleNode(t, dir)
	must := func(errs ...error) {
		t.Helper()
		if err := errors.Join(errs...); err != nil {
			t.Fatal(err)
		}
	}
	overwrite := func(path, text string) {
		t.Helper()
		must(os.Chmod(path, 0o600))
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		must(err)
		_, err = f.WriteString(text)
		must(err, f.Close())
	}
	must(os.Mkdir(filepath.Join(dir, "site-a"), 0o700), os.Mkdir(filepath.Join(dir, "site-b"), 0o700))
	startAgent(t, path, addr)
	says := func(want, line string) string {
		t.Helper()
		return untilItSays(t, want, line+" --addr "+addr)
	}
	says("", "volume type create replicated --replicated")
	var v client.Volume
	must(json.Unmarshal([]byte(says("available", "volume create --size 1 --type replicated --name db --wait -o json")), &v))
	says("0 of 1 replicated volume verified within 7 days, 1 pending", "cluster verification show prod@files")
	says("1 of 1 replicated volume verified", "cluster verification start prod@files db --wait")

	replica := filepath.Join(dir, "site-b/replicas/volume-"+v.ID)
	before, err := os.Stat(replica)
	must(err)
	overwrite(replica, "x")
	must(os.Chtimes(replica, before.ModTime(), before.ModTime()))
	says("repaired the replica of volume "+v.ID+" at site-b", "cluster verification start prod@files --wait")
	says(`"repairs": 1,`, "cluster verification show prod@files -o json")
	f, err := os.Open(replica)
	must(err)
	first := make([]byte, 1)
	_, err = f.Read(first)
	if must(err, f.Close()); first[0] != 0 {
		t.Errorf("the replica still begins with %q", first)
	}

	_, stdout, _ := runs(t, "protection", "--all", "--addr", addr)
	if !strings.Contains(stdout, "m ago") {
		t.Errorf("protection does not say when the volume was verified:\n%s", stdout)
	}
	says("64 MiB/s", "cluster verification set prod@files --period 14d --rate 64")
	says("turned off", "cluster verification set prod@files --off")
}
