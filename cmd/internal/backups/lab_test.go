//go:build backups

package backups_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"io"
	"os/exec"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/text/yamlfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/backups"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
)

var rbdProgram = flag.String("rbd", "", "absolute path of lockstep-driver-rbd")

// script starts one of scripts/test/cinder/backups, which ends with its input, and waits for its first line.
func script(t *testing.T, name string, args ...string) (io.Writer, *bufio.Scanner) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	cmd := exec.CommandContext(ctx, filepath.Join("../../../scripts/test/cinder/backups", name), args...)
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	var problems bytes.Buffer
	cmd.Stderr, cmd.Cancel, cmd.WaitDelay = &problems, in.Close, 20*time.Second
	must(t, cmd.Start())
	t.Cleanup(func() {
		cancel()
		if _ = cmd.Wait(); t.Failed() {
			t.Logf("%s:\n%s", name, &problems)
		}
	})
	lines := bufio.NewScanner(out)
	if !lines.Scan() || lines.Text() != "ready" {
		t.Fatalf("%s did not start: %s", name, lines.Text())
	}
	return in, lines
}

// server starts a server, and returns its directory.
func server(t *testing.T, name string) string {
	t.Helper()
	dir := t.TempDir()
	script(t, name, dir, loopback.Host(t), "7400")
	return dir
}

// lab is one store, as Lockstep and Cinder see it.
type lab struct {
	store

	cfg     backups.Config
	calls   io.Writer
	answers *bufio.Scanner
}

// newLab opens the store that KIND.yaml and cinder-KIND.conf in a directory describe.
func newLab(t *testing.T, dir, kind string) lab {
	t.Helper()
	l := lab{t: t, dir: dir}
	root, err := yamlfile.Parse(read(t, filepath.Join(dir, kind+".yaml")))
	must(t, err)
	must(t, yamlfile.Decode(root, &l.cfg))
	if kind == backups.Ceph {
		l.cfg.Ceph.Program = *rbdProgram
	}
	l.calls, l.answers = script(t, "ask-cinder", l.cfg.Service(), filepath.Join(dir, "cinder-"+kind+".conf"))
	return l.with(t, "")
}

func (l lab) with(t *testing.T, compression string) lab {
	t.Helper()
	var err error
	l.t, l.cfg.Compression = t, compression
	l.Store, err = backups.Open(l.cfg)
	must(t, err)
	return l
}

// cinder has Cinder's driver work on a backup and a disk, and returns both as it leaves them.
func (l lab) cinder(verb, how string, b backupstore.Backup, data []byte) (backupstore.Backup, []byte) {
	l.t.Helper()
	file := filepath.Join(l.dir, "volume")
	write(l.t, file, data)
	must(l.t, json.NewEncoder(l.calls).Encode(map[string]any{"verb": verb, "how": how, "backup": b, "file": file}))
	if !l.answers.Scan() {
		l.t.Fatalf("Cinder failed to %s backup %s", verb, b.ID)
	}
	must(l.t, json.Unmarshal(l.answers.Bytes(), &b))
	return b, read(l.t, file)
}

func (l lab) cinderSaves(how string, n int, d *disk, parent *backupstore.Backup) backupstore.Backup {
	l.t.Helper()
	b, _ := l.cinder("save", how, describe(n, d, parent), d.data)
	d.changed = nil
	return b
}

func (l lab) cinderRestores(how string, b backupstore.Backup, want []byte) {
	l.t.Helper()
	bare := b
	bare.Volume = backupstore.BackedUpVolume{}
	got, data := l.cinder("restore", how, bare, usedDisk(b.Size).data)
	if !bytes.Equal(data, want) || !reflect.DeepEqual(got.Volume, b.Volume) {
		l.t.Errorf("Cinder restores other bytes or metadata from backup %s: %+v", b.ID, got.Volume)
	}
}
