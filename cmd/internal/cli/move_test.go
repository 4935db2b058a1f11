package cli_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/move/dump"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
	"github.com/lockstep-storage/lockstep/cmd/internal/testkit/loopback"
)

// movingCloud is a node that waits for an import, behind a proxy.
type movingCloud struct {
	t         *testing.T
	dir, addr string
	host      string // of Cinder's service
	policy    []dump.PolicyFile
	status    string                            // of all volumes; empty: available
	stopped   time.Time                         // when Cinder stopped: hour 0 of the dumps
	after     atomic.Pointer[func(path string)] // runs between the node's answer and its delivery
}

func startMovingCloud(t *testing.T) *movingCloud {
	t.Helper()
	c, host := &movingCloud{t: t, host: "old@files", stopped: time.Now().UTC().Add(-3 * time.Hour), dir: t.TempDir()}, loopback.Host(t)
	if err := os.Mkdir(filepath.Join(c.dir, "site"), 0o700); err != nil {
		t.Fatal(err)
	}
	direct := net.JoinHostPort(host, "21006")
	startAgent(t, c.write("node.yaml", fmt.Appendf(nil, `
node: node1
deployment: moved
data_dir: %[1]s/data
bootstrap_expect: 1
await_import: true
api: {listen: "%[2]s:21006"}
raft: {listen: "%[2]s:21007"}
gossip: {listen: "%[2]s:21008"}
backends: [{name: files, cluster: old@files, driver: file, options: {sites: {default: %[1]s/site}}}]
`, c.dir, host)), direct)
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: direct})
	proxy.ModifyResponse = func(r *http.Response) error {
		if after := c.after.Load(); after != nil {
			(*after)(r.Request.URL.Path)
		}
		return nil
	}
	s := httptest.NewServer(proxy)
	t.Cleanup(s.Close)
	c.addr = s.URL
	return c
}

func (c *movingCloud) write(name string, content []byte) string {
	c.t.Helper()
	path := filepath.Join(c.dir, name)
	if err := os.WriteFile(path, content, 0o600); err != nil {
		c.t.Fatal(err)
	}
	return path
}

// once calls do after the node's next answer to a step of the move.
func (c *movingCloud) once(step string, do func()) {
	c.after.Store(new(func(path string) {
		if path == "/v1/move/"+step {
			c.after.Store(nil)
			do()
		}
	}))
}

// dump writes the dump of a Cinder whose service has stopped at hour 0. Each volume is ID:NAME.
func (c *movingCloud) dump(cloud string, hour int, volumes ...string) string {
	c.t.Helper()
	var file bytes.Buffer
	w := dump.NewWriter(&file, dump.Header{Policy: c.policy, At: c.stopped.Add(time.Duration(hour) * time.Hour), Config: map[string]map[string]string{"DEFAULT": {"enabled_backends": "files"}, "files": {}}})
	w.Add("services", map[string]any{"id": 1, "host": c.host, "binary": "cinder-volume", "topic": "cinder-volume", "updated_at": c.stopped})
	w.Add("volume_types", map[string]any{"id": cloud, "name": "__DEFAULT__", "is_public": true})
	for _, v := range volumes {
		id, name, _ := strings.Cut(v, ":")
		w.Add("volumes", map[string]any{
			"id": id, "display_name": name, "size": 1, "status": cmp.Or(c.status, "available"), "host": c.host + "#files", "volume_type_id": cloud, "project_id": "admin",
			"created_at": c.stopped, "use_quota": true, "provider_auth": "CHAP user hunter2", "provider_location": c.dir + "/site/volumes/volume-" + id,
		})
	}
	if err := w.Close(); err != nil {
		c.t.Fatal(err)
	}
	return c.write(fmt.Sprint(cloud, hour, ".dump"), file.Bytes())
}

// want types a command, and looks for a text in what it prints, whatever the spaces.
func (c *movingCloud) want(line string, code int, says string) {
	c.t.Helper()
	got, stdout, stderr := run(c.t, c.addr, strings.Fields(line+" --timeout 1m")...)
	if said := strings.Join(strings.Fields(stdout+stderr), " "); got != code || !strings.Contains(said, says) || strings.Contains(said, "hunter2") {
		c.t.Errorf("%s: exit code %d, want %d with %q:\n%s%s", line, got, code, says, stdout, stderr)
	}
}

func TestACloudMovesInAndOut(t *testing.T) {
	t.Parallel()
	c := startMovingCloud(t)
	early, last, other := c.dump("ours", 0, "v1:a", "v2:b"), c.dump("ours", 3, "v1:renamed", "v3:c"), c.dump("theirs", 4, "v9:z")
	lose := func() { panic(http.ErrAbortHandler) }

	c.want("import "+other, term.ExitDone, "volume 1 0 0 0")
	c.want("import "+early, term.ExitRefused, "another cloud")
	c.once("batches", lose)
	c.want("import --replace "+early, term.ExitDone, "volume 2 0 1 0")
	c.want("import -o json "+early, term.ExitDone, `"changed": false`)
	c.want("import -o markdown "+early, term.ExitUsage, "must be one of")
	c.want("import finish --yes "+early, term.ExitRefused, "blocker")
	c.want("import finish --yes "+c.dump("ours", 1, "v1:a"), term.ExitRefused, "over an hour old")
	c.want("import "+last, term.ExitDone, "volume 1 1 1 0")
	c.want("import "+early, term.ExitRefused, "is older")
	c.want("volume type create gold", term.ExitRefused, "shows the migration")
	c.want("export --dry-run "+last, term.ExitRefused, "has not served")

	c.want("import finish "+last, term.ExitUsage, "needs --yes")
	c.want("import finish --yes "+last, term.ExitError, "because of 2 findings")
	if err := os.Truncate(c.write("site/volumes/volume-v1", nil), 1<<30); err != nil {
		t.Fatal(err)
	}
	c.once("open", lose)
	c.want("import finish --yes --accept-findings "+last, term.ExitDone, "1 finding at the storage")
	c.want("import finish "+last, term.ExitDone, "Nothing was changed")
	c.want("import --replace "+other, term.ExitRefused, "is already in service")
	c.want("import correct --dump "+last, term.ExitDone, "No volume needs a correction")
	c.want("import correct --dump "+other, term.ExitRefused, "was not imported from")
	c.want("import correct --replicated v1 --dry-run", term.ExitDone, "v1 renamed replicated not changed yet")
	c.want("import correct --replicated v1 --yes", term.ExitRefused, "has no replication targets")
	c.want("import correct --replicated v9 --yes", term.ExitRefused, "no volume has the id")

	sql := filepath.Join(c.dir, "back.sql")
	export := "export " + c.dump("ours", 5, "v1:renamed", "v3:c")
	c.want(export+" --dry-run", term.ExitDone, "can go back")
	c.want(export+" --sql "+sql, term.ExitUsage, "needs --yes")
	c.want(export+" --yes --sql "+sql+"/x", term.ExitUsage, "choose a directory")
	c.want("export --yes "+last+" --sql "+last, term.ExitUsage, "no earlier export")
	c.want("export --yes "+other+" --sql "+sql, term.ExitRefused, "another")
	c.want("volume type create gold", term.ExitDone, "") // none of these has paused

	c.want(export+" --yes --sql "+sql, term.ExitDone, "volume_types 1 0 0")
	if info, err := os.Stat(sql); err != nil || info.Mode() != 0o600 {
		t.Errorf("the SQL is %v, %v", info, err)
	}
	c.want("volume type create silver", term.ExitRefused, "shows the migration")
	c.want("export cancel", term.ExitUsage, "needs --yes")
	c.once("release", func() { c.want("export cancel --yes", term.ExitDone, "serves again") })
	c.want(export+" --yes --sql "+sql, term.ExitError, "no SQL was written")
	c.want("export cancel", term.ExitDone, "not paused")
}

func TestAnEarlyPassSaysWhatWouldStopTheFinish(t *testing.T) {
	t.Parallel()
	c := startMovingCloud(t)
	early := c.dump("ours", 0, "v1:a")
	c.want("import "+early, term.ExitDone, "v1 missing it is not at site default Do not stop Cinder yet")
	if err := os.MkdirAll(filepath.Join(c.dir, "site/volumes"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(c.write("site/volumes/volume-v1", nil), 1<<30); err != nil {
		t.Fatal(err)
	}
	c.want("import "+early, term.ExitDone, "old@files: 0 findings at the storage. Cinder can continue")
	c.policy = []dump.PolicyFile{{Path: "policy.yaml", Content: []byte(`"volume:delete": "role:admin"`)}}
	c.want("import "+c.dump("ours", 0, "v1:a"), term.ExitDone, "none is in force at node1")
	c.want("import finish --yes "+c.dump("ours", 3, "v1:a"), term.ExitRefused, "or add --drop policy")
	c.want("import --drop policy "+early, term.ExitDone, "Cinder can continue")
	c.host, c.policy = "other@files", nil
	c.want("import "+c.dump("ours", 1, "v1:a"), term.ExitDone, "Do not stop Cinder yet: the finish would fail")
}

func TestTheFinishPassesWithTheFlagsOfAPassedRehearsal(t *testing.T) {
	t.Parallel()
	c := startMovingCloud(t)
	c.status = "deleting" // for three hours, and the data are gone
	file := c.dump("ours", 3, "v1:a")
	c.want("import "+file, term.ExitDone, "Do not stop Cinder yet")
	c.want("import --drop unfinished-work "+file, term.ExitDone, "Cinder can continue")
	c.want("import finish --yes --drop unfinished-work "+file, term.ExitDone, "Deployment moved serves")
}

func TestAnInterruptIsNotBlamedOnTheNodes(t *testing.T) {
	t.Parallel()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	node := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		interrupt()
		<-r.Context().Done()
	}))
	defer node.Close()
	var out bytes.Buffer
	code := cli.Main(ctx, cli.Process{Args: []string{"import", "cinder.dump", "--addr", node.URL}, Out: &out, Err: &out})
	if said := out.String(); code != term.ExitError || !strings.Contains(said, "interrupted") || strings.Contains(said, "--addr") {
		t.Errorf("exit code %d: %s", code, said)
	}
}
