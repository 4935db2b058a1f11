package assess_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/cmd/internal/cinder/assess"
	"github.com/lockstep-storage/lockstep/driverhost/worker"
)

func withProbe(site worker.ProbedSite, err error) func(*cloud) {
	probe := func(context.Context, string, []string) (map[string]worker.ProbedSite, error) {
		return map[string]worker.ProbedSite{"site-b": site}, err
	}
	return func(c *cloud) { c.options.Probes = map[string]worker.ReplicationProbe{"rbd": probe} }
}

func withReplica(fields string) func(*cloud) {
	return func(c *cloud) { c.setReplicas(`{"id": "root", ` + fields + `}`) }
}

func withUnimportableVolume(c *cloud) {
	c.addVolume("stray", row{"host": "gone@lvm"})
	c.server.Volumes = append(c.server.Volumes, "stray")
}

func afterCindersFailover(c *cloud) {
	c.tables["services"][0]["active_backend_id"] = "site-b"
	c.tables["services"][0]["replication_status"] = "failed-over"
	c.tables["volumes"][0]["replication_status"] = "failed-over"
	c.options.ComputeHosts = map[string][]string{"default": {"west"}, "site-b": {"east"}}
	c.reader = strings.Replace(c.reader, "site-b", "default", 1)
}

//nolint:paralleltest // see cloud.assess
func TestOnlyWhatWasMeasuredCountsAsProtected(t *testing.T) {
	const unmeasured = "unknown unknown not_measured"
	replicating := worker.ProbedSite{Reachable: true, Replicating: true, Lag: time.Second}
	for name, tc := range map[string]struct {
		change func(*cloud)
		want   string // the verdict, that on the migration, and the first causes
		says   string
	}{
		"a healthy cloud":        {func(*cloud) {}, "protected ready", "up to 12s of writes on 1 volume"},
		"a late replica":         {withReplica(`"lag_seconds": 7200`), "unprotected ready lag", "up to 2h"},
		"a stalled mirror":       {withReplica(`"broken": true, "detail": "stalled"`), "unprotected blocked replica_error", "stalled"},
		"a replica without lag":  {withReplica(`"lag_seconds": null`), "unknown unknown syncing", "unknown for 1 volume"},
		"a reader that fails":    {func(c *cloud) { c.reader = "echo no key >&2; exit 1" }, unmeasured, "no key"},
		"a reader's nonsense":    {func(c *cloud) { c.reader = "echo what" }, unmeasured, "invalid character"},
		"only a dump":            {func(c *cloud) { c.options.Files = nil }, unmeasured, "pass the cinder.conf"},
		"a vendor's driver":      {func(c *cloud) { c.config["rbd"]["volume_driver"] = "Array" }, unmeasured, "--probe rbd="},
		"a probe":                {withProbe(replicating, nil), "protected unknown", "up to 1s"},
		"a probe that fails":     {withProbe(replicating, errors.New("login refused")), unmeasured, "login refused"},
		"a stopped array":        {withProbe(worker.ProbedSite{Reachable: true, Lag: -1}, nil), "unprotected unknown not_following", "repair"},
		"no capacity":            {func(c *cloud) { c.spare = 0 }, "unprotected ready no_room", "0 of 1 would come back"},
		"no compute hosts":       {func(c *cloud) { c.options.ComputeHosts = nil }, "unknown ready no_sites", "east, nova, west"},
		"no login":               {func(c *cloud) { c.options.Nova = nil }, "unknown ready no_nova", "unknown without Nova"},
		"an unimportable volume": {withUnimportableVolume, "unknown blocked unknown_volume not_importable", "1 of 2 would come back"},
		"an invalid record":      {func(c *cloud) { c.addVolume("odd", row{"size": -1}) }, "unknown blocked not_importable", "1 of 2"},
		"a failover by Cinder":   {afterCindersFailover, "protected ready", "must reprotect"},
		"a frozen backend":       {func(c *cloud) { c.tables["services"][0]["frozen"] = 1 }, "protected ready", "1 of 1"},
		"an unreplicated volume": {
			func(c *cloud) { c.addVolume("cache", row{"volume_type_id": "plain"}) },
			"unprotected ready unreplicated", "everything on 1 volume (10 GiB)",
		},
		"swapped sites": {
			func(c *cloud) { c.options.ComputeHosts = map[string][]string{"default": {"west"}, "site-b": {"east"}} },
			"unknown ready active_site_empty", "west at site default (active); east at site site-b",
		},
		"a journal's margin": {withReplica(`"lag_seconds": 61, "from_journal": true`), "unknown unknown syncing", "at most 1m1s"},
		"a fractional lag":   {withReplica(`"lag_seconds": 66.1`), "unprotected ready lag", "the last 1m7s"},
		"a broken replica":   {withReplica(`"broken": true`), "unprotected blocked replica_error", "status rbd/volume-root"},
		"no target": {
			func(c *cloud) { c.config["rbd"]["replication_device"] = ""; c.options.ComputeHosts = nil },
			"unprotected ready no_target", "everything on 1 volume",
		},
		"another host's backend": {func(c *cloud) { c.config = nil; c.options.ComputeHosts = nil }, unmeasured, "on a host that serves it"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCloud()
			tc.change(c)
			r, err := c.assess(t)
			if err != nil {
				t.Fatal(err)
			}
			got := []string{r.Verdict, r.Migration.Verdict}
			for _, cause := range r.Causes {
				got = append(got, cause.Code)
			}
			text := fmt.Sprint(r.Scope(), r.Answers(), r.Causes, r.Limits)
			if !strings.HasPrefix(strings.Join(got, " "), tc.want) || !strings.Contains(text, tc.says) {
				t.Errorf("got %v, want %s with %q\n%s\n%+v", got, tc.want, tc.says, text, r.Migration.Blockers)
			}
			if strings.Contains(text, "lockstep ") || strings.Contains(text, "lockstep:") {
				t.Errorf("a remedy needs a deployment: %s", text)
			}
		})
	}
}

//nolint:paralleltest // see cloud.assess
func TestAMistypedNameIsRefusedWithTheKnownOnes(t *testing.T) {
	for known, hosts := range map[string]map[string][]string{
		"default, site-b":  {"site-c": {"west"}},
		"east, nova, west": {"site-b": {"wets"}},
	} {
		c := newCloud()
		c.options.ComputeHosts = hosts
		if _, err := c.assess(t); !errors.Is(err, assess.ErrUnknownName) || !strings.HasSuffix(err.Error(), known) {
			t.Errorf("%v: %v", hosts, err)
		}
	}
}

//nolint:paralleltest // see cloud.assess
func TestThePageShowsNamesAsTextAndSaysWhatItOmits(t *testing.T) {
	c := newCloud()
	c.server.Name = "<script>\u202e"
	for i := range 2100 {
		c.addVolume(fmt.Sprint("v", i), row{"volume_type_id": "plain", "display_name": c.server.Name, "provider_auth": "hunter2"})
	}
	r, err := c.assess(t)
	if err != nil {
		t.Fatal(err)
	}
	var page strings.Builder
	if err := r.WritePage(&page); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]bool{
		"<script": false, "\u202e": false, "hunter2": false, "&lt;script&gt;": true, "2000 of 2101": true, "and 2095 more": true,
	} {
		if strings.Contains(page.String(), text) != want {
			t.Errorf("the page has %q: %t", text, !want)
		}
	}
}

//nolint:paralleltest // see cloud.assess
func TestMissingOptionsAreReportedBeforeTheWait(t *testing.T) {
	var lines []string
	c := newCloud()
	c.options.Nova = nil
	delete(c.options.ComputeHosts, "site-b")
	c.options.Warn = func(line string) { lines = append(lines, line) }
	c.options.Progress = c.options.Warn
	if _, err := c.assess(t); err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"without a login", "for: site-b", "up to 75 s"} {
		if i >= len(lines) || !strings.Contains(lines[i], want) {
			t.Errorf("line %d lacks %q: %q", i, want, lines)
		}
	}
}

func TestALackOfCapacityHasOnlyTheRemedyOfAnAssessment(t *testing.T) {
	c := newCloud()
	c.spare = 0
	r, err := c.assess(t)
	if err != nil {
		t.Fatal(err)
	}
	cause := r.Causes[0]
	if cause.Code != "no_room" || strings.Contains(cause.Message, "priority") || !strings.Contains(cause.Remedy, "add a compute host") {
		t.Errorf("got the message %q and the remedy %q", cause.Message, cause.Remedy)
	}
	if !strings.HasSuffix(cause.Detail, "GiB of local disk") {
		t.Errorf("the detail %q lacks the size of the instance", cause.Detail)
	}
}
