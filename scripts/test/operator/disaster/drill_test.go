//go:build disaster

package disaster_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
)

var killedDrills = flag.Int("drills", 0, "how many drills meet a kill; 0: 100, or 3 with -short")

// fill writes a text to the start of a volume, waits until its replica has that, and returns the replica's file.
func (d *deployment) fill(name, text string) string {
	d.Helper()
	var v client.Volume
	d.Must(json.Unmarshal([]byte(d.Run(d.Nodes[0], "volume", "show", name, "-o", "json")), &v))
	d.overwrite(d.Path("default", "volumes", "volume-"+v.ID), text)
	replica := d.Path("site-b", "replicas", "volume-"+v.ID)
	d.Await("the replica has the text", func() error {
		if got := startOf(replica, len(text)); got != text {
			return fmt.Errorf("it has %q", got)
		}
		return nil
	})
	return replica
}

func (d *deployment) overwrite(path, text string) {
	d.Helper()
	d.Must(os.Chmod(path, 0o600))
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	d.Must(err)
	_, err = f.WriteString(text)
	d.Must(err)
	d.Must(f.Close())
}

func startOf(path string, n int) string {
	f, err := os.Open(path)
	if err != nil {
		return err.Error()
	}
	defer f.Close()
	text, _ := io.ReadAll(io.LimitReader(f, int64(n)))
	return string(text)
}

func (d *deployment) copies() []string {
	all, _ := filepath.Glob(d.Path("*", "drills", "*"))
	return all
}

// A promise starts a drill, whose step reads a copy. Then a replica rots, and everything tells.
func TestDrillsKeepAPromise(t *testing.T) {
	t.Parallel()
	var heard sync.Map
	pager := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var event struct {
			Type string `json:"event_type"`
		}
		if json.NewDecoder(r.Body).Decode(&event) == nil {
			heard.Store(event.Type, nil)
		}
	}))
	t.Cleanup(pager.Close)
	step, secret := filepath.Join(t.TempDir(), "read"), filepath.Join(t.TempDir(), "secret")
	const reads = "#!/usr/bin/python3\nimport json\nprint('message: it begins with', open(json.loads(input())['copies'][0]['connection']['data']['device_path']).read(6))\n"
	if err := errors.Join(os.WriteFile(step, []byte(reads), 0o700), os.WriteFile(secret, []byte("correct horse battery staple"), 0o600)); err != nil { //nolint:gosec // it is a program
		t.Fatal(err)
	}
	d := setup{settings: fmt.Sprintf("webhooks: {pager: {url: %q, secret_file: %s}}\nsteps: [{name: read, when: drill, exec: %s}]\n", pager.URL, secret, step)}.found(t)
	at := d.Nodes[0]
	replica := d.fill(d.replicated(at), "ledger")

	d.Run(at, "rpo", "set", cluster, "--rpo", "5m", "--drill-every", "24h")
	d.AwaitOutput(at, 0, "All test copies and snapshots were removed", "history", "drills", "show", "latest")
	d.refused(at, 0, "it begins with ledger", "history", "drills", "show", "latest")
	d.refused(at, 0, "drill passed on", "status", "--verbose")
	d.Write("report.md", d.Run(at, "history", "drills", "export", "latest"))
	d.AwaitOutput(at, 0, "is as "+at.Name+" recorded it", "security", "audit", "verify", d.Path(at.Name, "audit"), "--export", d.Path("report.md"))

	d.overwrite(replica, "rotten")
	d.refused(at, 1, "its replica is damaged", "drill", cluster, "--yes", "--wait")
	d.refused(at, 0, "lockstep history drills show", "status")
	d.refused(at, 0, "of site-b has failed", "failover", cluster, "--dry-run")
	d.Await("the pager has heard of it", func() error {
		if _, ok := heard.Load("lockstep.promise.broken"); !ok {
			return io.EOF
		}
		return nil
	})

	d.refused(at, 2, "lockstep history drills show latest", "drill", "show", "latest")

	d.Must(os.Remove(replica)) // as the report advises
	d.fill(kept, "mended")
	d.refused(at, 0, d.Path("site-b", "drills"), "drill", cluster, "--yes", "--wait", "--keep", "2d")
	d.Run(at, "failover", cluster, "--allow-working-site", "--yes", "--wait")
	d.AwaitOutput(at, 0, "All test copies and snapshots were removed", "history", "drills", "show", "latest")
	if left := d.copies(); len(left) > 0 {
		t.Errorf("the failover has left %q", left)
	}
}

func TestKilledDrillsLeaveNothing(t *testing.T) {
	t.Parallel()
	rounds := *killedDrills
	if rounds == 0 {
		rounds = map[bool]int{true: 3, false: 100}[testing.Short()]
	}
	d := found(t, 1) // its restart needs no election
	at := d.Nodes[0]
	for i := range 5 {
		d.fill(d.volume(at, fmt.Sprint("v", i)), strings.Repeat("data", 1<<18))
	}
	began := time.Now()
	d.Run(at, "drill", cluster, "--yes", "--wait")
	takes, chance, leftovers := time.Since(began), rand.New(rand.NewPCG(1, 2)), 0 //nolint:gosec // it must repeat
	for range rounds {
		r, err := d.client(at).RequestDrill(t.Context(), client.DrillRequest{Cluster: cluster}, "")
		d.Must(err)
		<-time.After(time.Duration(chance.Int64N(int64(takes))))
		d.Kill(at)
		leftovers += min(len(d.copies()), 1)
		d.Start(at)
		d.AwaitOutput(at, 0, "has passed with 5 of ", "history", "drills", "watch", r.ID)
		if left := d.copies(); len(left) > 0 {
			t.Fatalf("drill %s has left %q", r.ID, left)
		}
		d.allCurrent(at)
	}
	if t.Logf("%d of %d kills found copies", leftovers, rounds); leftovers < rounds/10 {
		t.Error("too few kills have hit a drill")
	}
}
