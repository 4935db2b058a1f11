//go:build disaster

package disaster_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// A driver process is killed, stopped or loses its standard input at each point of a failover in
// turn. The failover completes every time, with one open site that has the data.
func TestDriverFailsAtEveryPoint(t *testing.T) {
	t.Parallel()
	driver, err := filepath.Abs("testdata/faulty.py")
	if err != nil {
		t.Fatal(err)
	}
	for i, kind := range []string{"kill", "stop", "stdin"} {
		for _, mode := range []string{client.Planned, client.Forced} {
			first, step := 1, 1
			if testing.Short() {
				first, step = 3+4*i, 100
			}
			if testing.Short() && mode == client.Forced {
				continue
			}
			t.Run(kind+"/"+mode, func(t *testing.T) {
				t.Parallel()
				s := setup{driver: driver}
				if kind == "stop" { // each point waits for the end of a lease
					s.settings = "lease: {duration: 3s, kill: 1s, grace: 4.2s}\n"
				}
				d := s.found(t)
				d.volume(d.Nodes[0], kept)
				at := first
				for s := (sweep{d, "default", "site-b"}); s.hits(kind, mode, at); at += step {
					s.from, s.to = s.to, s.from
				}
				if at == first {
					t.Errorf("no failover passed point %d", first)
				}
			})
		}
	}
}

// sweep is a deployment before one failover of many.
type sweep struct {
	*deployment

	from, to string
}

// hits runs a failover with a fault at a point, and reports whether it has that many points.
func (s sweep) hits(kind, mode string, at int) bool {
	s.Helper()
	data := fmt.Sprintf("before point %d", at)
	s.write(s.file(s.from, "volumes"), data)
	if mode == client.Forced { // it may lose what is not copied yet
		s.Await("the data are copied", func() error { return s.holds(s.file(s.to, "copies"), data) })
	}
	s.write(s.Path("points"), "")
	s.write(s.Path("fault"), fmt.Sprint(kind, " ", at))
	code, out := s.Try(s.Nodes[0], "failover", cluster, s.to, "--mode", mode, "--allow-working-site", "--yes", "--wait")
	s.allCurrent(s.Nodes...)
	s.write(s.Path("fault"), "kill 0")
	text, _ := os.ReadFile(s.Path("points")) // it was written above
	points := strings.Split(strings.TrimSpace(string(text)), "\n")
	hit := at <= len(points)
	if hit {
		s.Logf("point %d, %s: exit code %d", at, points[at-1], code)
	}

	var f client.Failover
	s.Must(json.Unmarshal([]byte(s.Run(s.Nodes[0], "history", "failovers", "show", "latest", "-o", "json")), &f))
	if f.Phase != client.PhaseDone || f.Target != s.to || f.Results.NotFollowed() > 0 {
		s.Fatalf("the failover is %s:\n%s", f.Phase, out)
	}
	s.Must(s.holds(s.file(s.to, "volumes"), data))
	if _, err := os.Stat(s.Path(s.from, "site", "volumes")); err == nil {
		s.Fatalf("site %s is still open", s.from)
	}
	if mode == client.Forced {
		s.Run(s.Nodes[0], "reprotect", cluster, "--yes", "--wait")
	}
	return hit
}

// file returns the path of the only volume in a folder of a site.
func (s sweep) file(site, folder string) string {
	s.Helper()
	var v client.Volume
	s.Must(json.Unmarshal([]byte(s.Run(s.Nodes[0], "volume", "show", kept, "-o", "json")), &v))
	return s.Path(site, "site", folder, v.ID)
}

// write replaces a file in one step, because drivers read it at any time.
func (s sweep) write(path, text string) {
	s.Helper()
	next := s.Path("next")
	s.Must(errors.Join(os.WriteFile(next, []byte(text), 0o600), os.Rename(next, path)))
}

// holds returns an error unless a file starts with a text. A failover
// fills the file up to the size of its volume.
func (s sweep) holds(path, want string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	if got, err := io.ReadAll(io.LimitReader(f, 64)); strings.TrimRight(string(got), "\x00") != want {
		return errors.Join(err, fmt.Errorf("%s has %.40q, not %q", path, got, want))
	}
	return nil
}
