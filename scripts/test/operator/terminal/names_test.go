//go:build terminal

package terminal_test

import (
	"errors"
	"html"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// The operator names the primary site, uses only that name, and reads every screen at each stage of a site loss.
func TestNoScreenCallsANamedSiteDefault(t *testing.T) {
	d := found(t)
	r := reader{deployment: d, reported: &sync.Map{}}
	r.run("cluster site name fra1")
	r.run("volume type create mirrored --replicated")
	r.run("volume type create local")
	db := d.fileOf("volume create --size 1 --type mirrored --name db --wait")
	r.run("volume create --size 1 --type local --name scratch --wait")
	r.run("rpo set " + d.Name + " 5m")
	d.await("db has a replica", func() error {
		_, err := d.output("drill site-b --yes --wait")
		return err
	})
	r.readAll("is active at fra1")

	back := d.away("default")
	f, err := os.OpenFile(filepath.Join(d.Sites["default"]+".away", db), os.O_WRONLY, 0)
	if err == nil {
		_, err = f.WriteString("the last write")
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	r.readAll("Site fra1 is down. Fail over to site-b.")
	r.run("failover --site fra1 --enable --yes --wait")
	r.run("auto set home --clusters " + d.Name + " --to fra1 --mode advise")
	r.readAll("make fra1 reachable again")

	back()
	r.readAll("lockstep reprotect " + d.Name + " fra1")
	r.run("lost-writes rescue db --site fra1 --wait")
	r.run("reprotect fra1 --yes --wait")
	r.readAll("fra1 is replicating again")
	r.run("drill fra1 --yes --wait")
	r.run("failback " + d.Name + " --guided --yes")
	r.readAll("is active at fra1")

	// Programs still see the ID, and may still send it.
	if cl := d.whole().cluster; cl.ActiveBackendID != "default" || cl.PrimaryName != "fra1" {
		t.Errorf("the API has the site %q with the name %q", cl.ActiveBackendID, cl.PrimaryName)
	}
	r.run("lost-writes list " + d.Name + " default")
}

// reader looks for the ID of the primary site in all that an operator can read.
type reader struct {
	*deployment

	reported *sync.Map // findings, each of which is reported once
}

var (
	// bareDefault leaves out paths, and the English word.
	bareDefault    = regexp.MustCompile(`[^\n]{0,80}(^|[^/\w-])default\b[^\n]{0,40}`)
	englishDefault = regexp.MustCompile(`(?i)by default|default (volume )?type|default-replicated|\(default:`)

	// driverError begins the file driver's error about a path. Screens quote it, and a driver knows only IDs.
	driverError = regexp.MustCompile(`site default: \w+ /`)

	// storedRecord is the part of a report that repeats the stored facts.
	storedRecord = regexp.MustCompile("(?s)```json.*?```")
	htmlTag      = regexp.MustCompile(`<[^>]*>`)
	pageLink     = regexp.MustCompile(`href="(/ui[^"#]*)`)
)

func (r reader) check(where, text string) {
	r.Helper()
	text = englishDefault.ReplaceAllString(storedRecord.ReplaceAllString(text, ""), "")
	text = driverError.ReplaceAllString(text, "/")
	for _, found := range bareDefault.FindAllString(text, -1) {
		if _, known := r.reported.LoadOrStore(found, true); !known {
			r.Errorf("%s shows: %s", where, found)
		}
	}
}

// run reads the output of a command that must succeed.
func (r reader) run(command string) {
	r.Helper()
	if text, err := r.read(command); err != nil {
		r.Fatalf("%s: %v\n%s", command, err, text)
	}
}

// read checks all that a command prints, including its progress and its errors.
func (r reader) read(command string) (string, error) {
	r.Helper()
	cmd := exec.CommandContext(r.Context(), *binary, strings.Fields(command)...)
	cmd.Env = append(os.Environ(), "LOCKSTEP_ADDR="+strings.Join(r.Addrs(""), ","))
	text, err := cmd.CombinedOutput()
	r.check(command, string(text))
	return string(text), err
}

// readAll waits until the status has a text, and then reads all screens. Refusals count as screens too.
func (r reader) readAll(status string) {
	r.Helper()
	r.Log("reading all screens with the status: " + status)
	r.await("the status says "+status, func() error { return expect(r.lockstep("status"), status) })
	var readers sync.WaitGroup
	defer readers.Wait()
	for _, command := range []string{
		"status", "status --verbose", "doctor", "protection", "cluster list", "cluster show", "cluster site list", "node member list",
		"cluster verification show", "node list", "node quorum show", "rpo show", "auto show", "lost-writes list", "points status",
		"volume show db", "volume show scratch", "volume backup store list",
		"history", "history failovers list", "history failovers show latest", "history failovers export latest",
		"history runs list", "history runs show latest", "history drills list", "history drills show latest", "history drills export latest",
		"failover site-b --dry-run", "failover " + r.Name + " fra1 --dry-run", "failover " + r.Name + " typo --dry-run",
		"failover --site fra1 --dry-run", "failover --site site-b --to fra1 --dry-run", "failover --site typo --dry-run",
		"switchover --dry-run", "failback --dry-run", "reprotect typo", "drill typo --yes",
	} {
		readers.Go(func() {
			text, _ := r.read(command)
			if strings.Contains(text, "unknown command") || strings.Contains(text, "unknown flag") {
				r.Errorf("%s: %s", command, text)
			}
		})
	}
	r.readPages()
}

// readPages follows every link of the web UI.
func (r reader) readPages() {
	r.Helper()
	paths := []string{"/ui", "/ui/sites/fra1", "/ui/sites/fra1/failover", "/ui/clusters/" + r.Name + "/failover?target=fra1"}
	for i := 0; i < len(paths); i++ {
		page := r.page(paths[i])
		r.check(paths[i], html.UnescapeString(htmlTag.ReplaceAllString(page, " ")))
		for _, link := range pageLink.FindAllStringSubmatch(page, -1) {
			if path := html.UnescapeString(link[1]); !slices.Contains(paths, path) && !strings.HasPrefix(path, "/ui/assets/") {
				paths = append(paths, path)
			}
		}
	}
	if !slices.Contains(paths, "/ui/nodes") {
		r.Errorf("the pages link only to %v", paths)
	}
}

func (r reader) page(path string) string {
	r.Helper()
	request, err := http.NewRequestWithContext(r.Context(), http.MethodGet, "http://"+strings.TrimPrefix(r.Nodes[0].API, "http://")+path, nil)
	if err != nil {
		r.Fatal(err)
	}
	request.Header.Set("X-Auth-Token", "admin:admin")
	response, err := (&http.Client{Timeout: patience}).Do(request)
	if err != nil {
		r.Fatal(err)
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		r.Errorf("%s: status %d, %v", path, response.StatusCode, err)
	}
	return string(body)
}
