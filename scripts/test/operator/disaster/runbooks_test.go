//go:build disaster

package disaster_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// scenario is the disaster that a runbook is for.
type scenario struct {
	setup setup
	parts []part            // one for each block of the runbook
	ends  func(*deployment) // checks what the runbook has promised, beside the output of its commands
}

// part is what happens before a block of a runbook. All screens must show the truth before
// the operator types the block, and after it.
type part struct {
	happens       func(*deployment)
	before, after truth
}

// scenarios returns the disasters by the headings of their runbooks.
func scenarios() map[string]scenario {
	oneDown := truth{next: "start the agent of node3"}
	killTwo := func(d *deployment) { d.Kill(d.Nodes[1:]...) }
	recovered := truth{outside: "node2 node3", next: "empty the data directory of node2"}
	unconfirmed := truth{next: "lockstep state confirm"}
	moved := truth{site: "site-b", next: "start the agent of node1"}
	away := truth{site: "site-b", next: "lockstep failback prod@files"}
	undrilled := truth{next: "lockstep drill prod@files site-b"}
	return map[string]scenario{
		"One node is gone": {
			parts: []part{
				{happens: func(d *deployment) { d.Kill(d.Nodes[2]) }, before: oneDown},
				{happens: func(d *deployment) { d.damage(d.Nodes[2]) }, before: oneDown},
			},
			ends: (*deployment).worksAsBefore,
		},
		"There is no leader": {
			parts: []part{
				{happens: killTwo, before: truth{next: "start at least 1 of these agents: node2, node3"}},
				{happens: killTwo, before: truth{next: "lockstep state recover CONFIG"}, after: recovered},
				{happens: func(*deployment) {}, before: recovered, after: unconfirmed}, // the machines that seemed lost are found, with their old data
				{happens: func(*deployment) {}, before: unconfirmed},
			},
			ends: (*deployment).worksAsBefore,
		},
		siteLoss: {
			setup: setup{sites: []string{"default", "site-b", witness}, driver: exampleDriver()},
			parts: []part{
				{happens: (*deployment).loseTheFirstSite, before: truth{lost: true, next: "lockstep failover prod@files site-b"}, after: moved},
				{happens: (*deployment).findTheFirstSite, before: moved, after: truth{next: "lockstep volume attachment list --stale"}},
			},
			ends: (*deployment).worksAsBefore,
		},
		"A cluster is held": {
			setup: setup{settings: "failover: {attempts: 1}\n"},
			parts: []part{{happens: (*deployment).breakThePromotion, before: truth{held: true, next: "lockstep failover prod@files SITE"}, after: undrilled}},
			ends:  (*deployment).worksAsBefore,
		},
		"A driver is stuck": {
			parts: []part{{happens: func(d *deployment) { d.hang(d.Nodes[0]) }, before: truth{stuck: "node1", next: "restart the machine of node1"}}},
			ends:  (*deployment).worksAsBefore,
		},
		"The storage is ahead": {
			parts: []part{{happens: (*deployment).forgetTheFailover, before: truth{ahead: true, next: "lockstep cluster adopt prod@files"}, after: away}},
			ends:  (*deployment).worksAsBefore,
		},
		"All data directories are lost": {
			parts: []part{{happens: (*deployment).loseAll, before: truth{ahead: true, next: "lockstep state restore"}, after: away}},
			ends:  (*deployment).worksAsBefore,
		},
	}
}

// kept is the volume that every scenario begins with, and must have in the end.
const kept = "kept"

// Every runbook brings back a deployment that has broken in the way that it describes. An
// operator who types its commands sees what the page shows, and all screens agree.
func TestRunbooks(t *testing.T) {
	t.Parallel()
	disasters := scenarios()
	for _, book := range readRunbooks(t) {
		if book.title == replaceANode {
			continue // it needs the folder of init
		}
		s, ok := disasters[book.title]
		delete(disasters, book.title)
		if !ok || len(book.blocks) == 0 || len(s.parts) != len(book.blocks) {
			t.Errorf("runbook %q has %d blocks, and its scenario has %d parts", book.title, len(book.blocks), len(s.parts))
			continue
		}
		t.Run(book.title, func(t *testing.T) {
			t.Parallel()
			d := s.setup.found(t)
			d.replicated(d.Nodes[0])
			for i, block := range book.blocks {
				s.parts[i].happens(d)
				d.screensAgree(s.parts[i].before)
				for _, next := range block {
					d.follow(next)
				}
				d.screensAgree(s.parts[i].after)
			}
			s.ends(d)
		})
	}
	for title := range disasters {
		t.Errorf("%s has no runbook %q", runbooksPage, title)
	}
}

// worksAsBefore checks that all members serve, and that the cluster takes new volumes.
func (d *deployment) worksAsBefore() {
	d.Helper()
	d.works(d.Nodes...)
}

func TestAllScreensForgetARemovedNode(t *testing.T) {
	t.Parallel()
	d := found(t, 3)
	d.replicated(d.Nodes[0])
	d.Lose(d.Nodes[2])
	d.screensAgree(truth{next: "start the agent of node3"})
	d.follow(step{command: "lockstep node remove node3 --yes"})
	d.screensAgree(truth{removed: "node3", next: "add a third node"})
	d.works(d.Nodes[:2]...)
}

func (d *deployment) works(nodes ...*devcluster.Agent) {
	d.Helper()
	d.allCurrent(nodes...)
	d.has(nodes[0], kept, d.volume(nodes[0], "new"))
}

// damage overwrites a part of a node's log, so that its agent does not start again.
func (d *deployment) damage(n *devcluster.Agent) {
	d.Helper()
	d.Kill(n)
	logs, err := filepath.Glob(filepath.Join(n.Data, "wal", "*.wal"))
	if err != nil || len(logs) == 0 {
		d.Fatalf("%s has no log", n.Name)
	}
	content, err := os.ReadFile(logs[0])
	if err == nil {
		copy(content[2000:], bytes.Repeat([]byte{0xff}, 100))
		err = os.WriteFile(logs[0], content, 0o600)
	}
	d.Must(err)
	d.Start(n)
	d.ends(n)
	d.AwaitOutput(d.Nodes[0], 0, "none may be lost", "status")
}

// exampleDriver returns the path of a driver whose old sites need an operator. The file
// driver resynchronises them by itself.
func exampleDriver() string {
	path, err := filepath.Abs("../../../../driverhost/python/example.py")
	if err != nil {
		return err.Error() // the agent will say so, too
	}
	return path
}

// loseTheFirstSite takes the storage of the primary site away, and kills the node there. A
// server uses a volume at that moment.
func (d *deployment) loseTheFirstSite() {
	d.Helper()
	d.attach(kept)
	d.Kill(d.Nodes[0])
	d.Must(os.Rename(d.Path("default"), d.Path("away")))
}

func (d *deployment) findTheFirstSite() {
	d.Helper()
	d.Must(os.Rename(d.Path("away"), d.Path("default")))
}

// attach connects a server to a volume, as Nova does.
func (d *deployment) attach(volume string) {
	d.Helper()
	var v client.Volume
	d.Must(json.Unmarshal([]byte(d.Run(d.Nodes[0], "volume", "show", volume, "-o", "json")), &v))
	var created struct {
		Attachment struct {
			ID string `json:"id"`
		} `json:"attachment"`
	}
	answer := d.post("/v3/attachments", `{"attachment": {"volume_uuid": "`+v.ID+`", "instance_uuid": "c4a3a1f0-52a8-4b6e-9d3c-4f6c8d3a1b11",
		"connector": {"host": "compute1", "ip": "192.0.2.1", "initiator": "iqn.2026-01.org.example:compute1"}}}`)
	d.Must(json.Unmarshal(answer, &created))
	d.post("/v3/attachments/"+created.Attachment.ID+"/action", `{"os-complete": {}}`)
}

// post sends a request to Cinder's API of the first node.
func (d *deployment) post(path, body string) (answer []byte) {
	d.Helper()
	req, err := http.NewRequestWithContext(d.Context(), http.MethodPost, "http://"+d.Nodes[0].API+path, strings.NewReader(body))
	d.Must(err)
	for name, value := range map[string]string{
		"Content-Type": "application/json", "X-Auth-Token": "admin:admin", "OpenStack-API-Version": "volume 3.70",
	} {
		req.Header.Set(name, value)
	}
	response, err := http.DefaultClient.Do(req)
	d.Must(err)
	defer response.Body.Close()
	if answer, err = io.ReadAll(response.Body); err != nil || response.StatusCode >= http.StatusBadRequest {
		d.Fatalf("POST %s: %s, %v\n%s", path, response.Status, err, answer)
	}
	return answer
}

// promoting starts a failover, and holds it while a member promotes the other site.
func (d *deployment) promoting() *devcluster.Hold {
	d.Helper()
	hold, err := devcluster.HoldPromotions(d.Path("site-b"))
	d.Must(err)
	d.Run(d.Nodes[0], "failover", cluster, "site-b", "--allow-working-site", "--yes")
	_, err = hold.Reached(d.Context())
	d.Must(err)
	return hold
}

// breakThePromotion kills the drivers while one of them promotes the other site. The only
// attempt has then ended with an unknown outcome.
func (d *deployment) breakThePromotion() {
	d.Helper()
	hold := d.promoting()
	for _, n := range d.Nodes {
		for _, pid := range devcluster.Children(n.PID()) {
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have ended
		}
	}
	d.Must(hold.Release())
}

// hang restarts an agent beside a driver process that survives every signal. The agent
// knows such a process by its lock, which the test holds in its place.
func (d *deployment) hang(n *devcluster.Agent) {
	d.Helper()
	d.Kill(n)
	lock, err := os.OpenFile(filepath.Join(n.Data, "drivers", "files.lock"), os.O_RDWR, 0)
	if err == nil {
		err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX) // once the killed driver has ended
	}
	d.Must(err)
	d.stuck = lock
	d.Start(n)
}

// reboot ends everything on a node at once, and starts its agent again.
func (d *deployment) reboot(n *devcluster.Agent) {
	d.Helper()
	d.Kill(n)
	if d.stuck != nil {
		d.Must(d.stuck.Close())
		d.stuck = nil
	}
	d.Start(n)
}

// forgetTheFailover restores a backup from before a failover.
func (d *deployment) forgetTheFailover() {
	d.Helper()
	one, backup := d.Nodes[0], d.Path("old.backup")
	d.Run(one, "state", "save", backup)
	d.Run(one, "failover", cluster, "site-b", "--allow-working-site", "--yes", "--wait")
	d.Lose(d.Nodes...)
	d.Run(one, "state", "restore", backup, one.Config, "--yes")
	d.Start(d.Nodes...)
	d.AwaitOutput(one, 0, "confirmed", "state", "confirm", "--all", "--yes")
}

// loseAll destroys all data directories. The machines are installed again, and their agents
// start a new deployment. It leaves the storage alone, which has seen a failover.
func (d *deployment) loseAll() {
	d.Helper()
	d.Run(d.Nodes[0], "failover", cluster, "site-b", "--mode", "planned", "--wait")
	d.Run(d.Nodes[0], "cluster", "enable", cluster)
	backups := d.Nodes[0].Data + "-backups"
	d.Must(os.MkdirAll(backups, 0o700))
	savedIn := func(later time.Duration) string { // as by another node that shares the directory
		return filepath.Join(backups, "east@node2@"+time.Now().Add(later).UTC().Format("20060102T150405Z")+"@0.snapshot")
	}
	d.Run(d.Nodes[0], "state", "save", savedIn(time.Second))
	d.Lose(d.Nodes...)
	d.Start(d.Nodes...)
	d.Await("the nodes form a new deployment", func() error {
		if code, out := d.Try(d.Nodes[0], "volume", "list"); code != 0 || strings.Contains(out, kept) {
			return errors.New(out)
		}
		return nil
	})
	d.Run(d.Nodes[0], "state", "save", savedIn(time.Minute)) // the restore must skip these two
	d.Must(os.WriteFile(savedIn(time.Hour), []byte("torn"), 0o600))
}
