package keep_test

import (
	"bytes"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// routesFile lists every route of the API. A test of the API keeps it complete.
const routesFile = "../../../../api/testdata/access.txt"

// outcomes are what the histories must have seen, besides each step and route.
func outcomes() []string {
	return []string{
		"a deleted volume expires", "a point is renewed", "kept writes are copied", "a point of a deleted volume is copied",
		"a restore is refused", "an instance is restored", "a retype is refused", "an owner is told her moment",
		"a volume is rescued from its backup", "a site is rebuilt", "a point of a former root disk is copied",
	}
}

// exemptRoutes has patterns of the routes that change something and are no step, by the reason.
func exemptRoutes() map[string]string {
	return map[string]string{
		"the pages make the requests of /v1": `^POST /ui/`,
		"they are about nodes, which make sim and make chaos test": `/internal/|/v1/(peers|autopilot|certificate|services|upgrade)|` +
			`^DELETE /v1/clusters/:name$|/v3/(os-services|os-hosts|clusters|workers)`,
		"they need Nova or guards, which make sim and make decide have": `/v1/(auto|guards|forced-down-hosts|runs)|/disks`,
		"they need Glance or Barbican, see TestSimulated and TestSimulatedBackups": `os-reimage|os-volume_upload_image|image_metadata|` +
			`/v1/image-cache|/encryption|/v1/volumes/:id/key`,
		"a move from or to Cinder stops all other work; see make move": `/v1/move/`,
		"TestSimulated has groups, adoptions, damage and the loss of the log": `/v3/(groups|group_snapshots|cgsnapshots|consistencygroups)|manage(able_\w+)?$|` +
			`/v1/clusters/:name/(adopt|settle|verification|sites/:site/)|/v1/unconfirmed-volumes|/v1/volumes/:id/sites|/v1/backup-stores/|^POST /v3/backups/:id$`,
		"TestSimulatedMigrations has the migrations of attached volumes": `os-migrate_volume_completion|/v1/jobs/`,
		"they change settings that decide about no copy": `/v3/(qos-specs|group_types|default-types|os-quota-class-sets)|^DELETE /v3/os-quota-sets|` +
			`^(PUT|DELETE) /v3/types/:id$|/extra_specs|/v1/default-type|/promise|/v3/snapshots/:id/metadata`,
		"they change only a status, or are the older form of an attachment": `/v3/snapshots/:id/action os-(reset|update_snapshot)_status|` +
			`os-(attach|detach|begin_detaching|roll_detaching|force_detach|reserve|unreserve|initialize_connection|terminate_connection|extend_volume_completion)$`,
		"they give up work that has not changed anything yet": `/abort|/abandon|/v1/retention/changes|/followed/`,
	}
}

// coverage collects what all histories of a run have done.
type coverage struct {
	routes map[string]*regexp.Regexp // that must be requested, by their line in [routesFile]

	mu   sync.Mutex
	seen map[string]int
}

func newCoverage(t *testing.T) *coverage {
	t.Helper()
	listed, err := os.ReadFile(routesFile)
	if err != nil {
		t.Fatal(err)
	}
	exempt := regexp.MustCompile(strings.Join(slices.Collect(maps.Values(exemptRoutes())), "|"))
	parameter := regexp.MustCompile(`:\w+`)

	c := &coverage{routes: map[string]*regexp.Regexp{}, seen: map[string]int{}}
	for line := range strings.Lines(string(listed)) {
		words := strings.Fields(line)
		if len(words) < 3 || words[0] == "GET" || words[0] == "HEAD" {
			continue
		}
		route := words[0] + " " + words[1]
		pattern := "^" + parameter.ReplaceAllString(route, `[^/ ]+`) + " "
		if strings.HasSuffix(route, "/action") {
			route += " " + words[2]
			pattern += words[2] + "$"
		}
		if !exempt.MatchString(route) {
			c.routes[route] = regexp.MustCompile(pattern)
		}
	}
	return c
}

func (c *coverage) note(what string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen[what]++
}

// noteRequest records a route. The first key of the body names an action.
func (c *coverage) noteRequest(method, path string, body []byte) {
	action, _, _ := bytes.Cut(bytes.TrimPrefix(body, []byte(`{"`)), []byte(`"`))
	request := method + " " + path + " " + string(action)
	for route, pattern := range c.routes {
		if pattern.MatchString(request) {
			c.note(route)
		}
	}
}

func (c *coverage) check(t *testing.T) {
	t.Helper()
	for _, what := range slices.Concat(slices.Sorted(maps.Keys(allSteps())), outcomes(), slices.Sorted(maps.Keys(c.routes))) {
		t.Logf("%6d %s", c.seen[what], what)
		if c.seen[what] == 0 {
			t.Errorf("no history has seen %q: give it a step, or exempt its route with a reason", what)
		}
	}
}
