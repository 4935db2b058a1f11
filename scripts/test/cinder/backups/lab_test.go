//go:build backups

// Package backups_test interrupts the jobs of three real nodes, with each kind of store.
package backups_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/driverhost/backupstore"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

var binary = flag.String("bin", "", "absolute path of lockstep, beside which lockstep-driver-rbd is")

// setup chooses a store and a driver.
type setup struct {
	kind, starter string // without a starter, it is a directory
	driver        string // "ceph" or "hosted"; default: files
	compression   string // of a directory
	bandwidth     int    // MiB a second

	proxy *refusingProxy // optional
}

// lab is three nodes with the default timing and one store.
type lab struct {
	*devcluster.Deployment
	setup

	api *client.Client
}

func emptyLab(t testing.TB, s setup) *lab {
	t.Helper()
	l := &lab{setup: s, Deployment: &devcluster.Deployment{
		TB: t, Program: *binary, Dir: devcluster.TestDir(t), Pace: devcluster.Pace{Every: 200 * time.Millisecond, For: 5 * time.Minute},
	}}
	l.Must(errors.Join(os.Mkdir(l.Path("default"), 0o750), os.Mkdir(l.Path("site-b"), 0o750), os.Mkdir(l.Path("store"), 0o750)))
	return l
}

func newLab(t testing.TB, s setup) *lab {
	t.Helper()
	l := emptyLab(t, s)
	l.startStore()
	text, err := os.ReadFile(l.Path("store", l.kind+".yaml"))
	l.Must(err)
	store := strings.NewReplacer("\n", "\n      ", "ceph: {", "ceph: {program: "+filepath.Dir(*binary)+"/lockstep-driver-rbd, ").Replace(string(text))
	if s.proxy != nil {
		store = s.proxy.insertInto(l, store)
	}
	backend := l.backend()
	for range 3 {
		l.Configure(l.Add(""), fmt.Sprintf(`deployment: backups
bootstrap_expect: 3
backends:
  - {name: files, cluster: prod@files, %s}
volume_backups:
  bandwidth_mib: %d
  stores:
    - %s
`, backend, l.bandwidth, store))
	}
	l.start()
	return l
}

func (l *lab) start() {
	l.Start(l.Nodes...)
	l.api = l.Client(client.Options{}, l.Nodes...)
	l.awaitReady()
}

func (l *lab) awaitReady() {
	for _, n := range l.Nodes {
		l.Await(n.Name+" is ready", func() error { return l.get(n, "/readyz", nil) })
	}
}

func (l *lab) startStore() {
	if l.starter == "" {
		l.Write("store/directory.yaml", fmt.Sprintf("{name: vault, directory: %q, compression: %q}", l.Path("store"), l.compression))
		l.Write("store/cinder-directory.conf", "[DEFAULT]\nbackup_posix_path = "+l.Path("store"))
		return
	}
	l.startServer(l.starter, "store")
}

func (l *lab) startServer(starter, dir string, more ...string) {
	port, err := freeport.Find(l.Context(), 20)
	l.Must(err)
	l.script(starter, append([]string{l.Path(dir), "127.0.0.1", fmt.Sprint(port)}, more...)...)
}

// script starts a program that ends with its input, and waits for its first line.
func (l *lab) script(program string, args ...string) (io.Writer, *bufio.Reader) {
	cmd := exec.CommandContext(l.Context(), program, args...)
	in, err := cmd.StdinPipe()
	l.Must(err)
	out, err := cmd.StdoutPipe()
	cmd.Stderr, cmd.Cancel, cmd.WaitDelay = l.Output(), in.Close, 20*time.Second
	l.Must(errors.Join(err, cmd.Start()))
	l.Cleanup(func() { _ = cmd.Wait() })
	answers := bufio.NewReader(out)
	_, err = answers.ReadString('\n')
	l.Must(err)
	return in, answers
}

func (l *lab) get(n *devcluster.Agent, path string, into any) error {
	req, err := http.NewRequestWithContext(l.Context(), http.MethodGet, "http://"+n.API+path, http.NoBody)
	l.Must(err)
	req.Header.Set("X-Auth-Token", "admin:admin")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch body, err := io.ReadAll(resp.Body); {
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("%s: %s", resp.Status, body)
	case err != nil || into == nil:
		return err
	default:
		return json.Unmarshal(body, into)
	}
}

// exported returns a chain as its exported records describe it, and Cinder's driver for it.
func (l *lab) exported(id string) (b *backupstore.Backup, service string) {
	var answer map[string]struct {
		Service string `json:"backup_service"`
		Record  []byte `json:"backup_url"`
	}
	l.Must(l.get(l.Nodes[0], "/v3/backups/"+id+"/export_record", &answer))
	var r struct {
		Volume    string `json:"volume_id"`
		Parent    string `json:"parent_id"`
		Project   string `json:"project_id"`
		Key       string `json:"service_metadata"`
		Container string `json:"container"`
		Size      int64  `json:"size"`
	}
	l.Must(json.Unmarshal(answer["backup-record"].Record, &r))
	b = &backupstore.Backup{ID: id, VolumeID: r.Volume, Account: r.Project, Size: r.Size << 30, Container: r.Container, Key: r.Key}
	if r.Parent != "" {
		b.Parent, _ = l.exported(r.Parent)
	}
	return b, answer["backup-record"].Service
}

// cinderRestores has Cinder's driver restore a backup, and returns the file.
func (l *lab) cinderRestores(id string) string {
	b, service := l.exported(id)
	file := l.emptyFile(b.Size)
	l.startCinder(service)("restore", "", b, file)
	return file
}

func (l *lab) emptyFile(size int64) string {
	l.Write("by-cinder", "")
	l.Must(os.Truncate(l.Path("by-cinder"), size))
	return l.Path("by-cinder")
}

// startCinder returns a function that makes one call of ask-cinder, and updates the backup.
func (l *lab) startCinder(service string) func(verb, how string, b *backupstore.Backup, file string) {
	calls, answers := l.script("./ask-cinder", service, l.Path("store", "cinder-"+l.kind+".conf"))
	return func(verb, how string, b *backupstore.Backup, file string) {
		l.Must(json.NewEncoder(calls).Encode(map[string]any{"verb": verb, "how": how, "backup": b, "file": file}))
		answer, err := answers.ReadBytes('\n')
		l.Must(errors.Join(err, json.Unmarshal(answer, b)))
	}
}
