// Package monitoring_test checks the alert rules and the dashboard: against the pages that
// they name, and against real nodes that a real Prometheus watches.
package monitoring_test

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/lockstep-storage/lockstep/scripts/internal/anchor"
)

const (
	docs        = "../../docs/"
	metricsPage = docs + "reference/metrics.md"
)

// alert is a rule of rules.yaml.
type alert struct {
	Alert       string
	Expr        string
	Labels      map[string]string
	Annotations map[string]string
}

func read(t testing.TB, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

func alerts(t *testing.T) (all []alert) {
	t.Helper()
	var file struct {
		Groups []struct{ Rules []alert }
	}
	if err := yaml.Unmarshal([]byte(read(t, "rules.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		all = append(all, g.Rules...)
	}
	return all
}

// query is a question of the dashboard to Prometheus.
type query struct{ panel, expr string }

func queries(t *testing.T) (all []query) {
	t.Helper()
	var dashboard struct {
		Panels []struct {
			ID      int
			Title   string
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(read(t, "dashboard.json")), &dashboard); err != nil {
		t.Fatal(err)
	}
	ids := map[int]bool{}
	for _, p := range dashboard.Panels {
		if ids[p.ID] {
			t.Errorf("panel %q has the id %d of another one", p.Title, p.ID)
		}
		ids[p.ID] = true
		for _, target := range p.Targets {
			all = append(all, query{p.Title, target.Expr})
		}
	}
	return all
}

// Every alert says how urgent it is, and leads to a section that exists.
func TestAlertsLeadToARunbook(t *testing.T) {
	t.Parallel()
	for _, a := range alerts(t) {
		if !slices.Contains([]string{"critical", "warning"}, a.Labels["severity"]) || a.Annotations["summary"] == "" {
			t.Errorf("%s lacks a severity or a summary", a.Alert)
		}
		path, ok := strings.CutPrefix(a.Annotations["runbook_url"], "https://github.com/lockstep-storage/lockstep/blob/main/docs/")
		page, section, _ := strings.Cut(path, "#")
		if !ok {
			t.Errorf("%s: runbook_url %q must lead to the manual", a.Alert, a.Annotations["runbook_url"])
			continue
		}
		if !slices.Contains(anchor.Headings(read(t, filepath.Join(docs, page))), section) {
			t.Errorf("%s: %s has no section %q", a.Alert, page, section)
		}
	}
}

// A person who is paged for everything ignores the pages.
func TestFewAlertsPageAndTheManualListsThem(t *testing.T) {
	t.Parallel()
	const most = 12
	var paging, listed []string
	for _, a := range alerts(t) {
		if a.Labels["severity"] == "critical" {
			paging = append(paging, a.Alert)
		}
	}
	for _, row := range regexp.MustCompile("(?m)^\\| `(Lockstep\\w+)`").FindAllStringSubmatch(read(t, docs+"monitoring.md"), -1) {
		listed = append(listed, row[1])
	}
	slices.Sort(paging)
	slices.Sort(listed)
	if len(paging) > most || !slices.Equal(paging, listed) {
		t.Errorf("critical alerts: %v\nwant at most %d, and those of monitoring.md: %v", paging, most, listed)
	}
}

// Operators route and silence alerts by their names.
func TestReleasedAlertsKeepTheirNames(t *testing.T) {
	t.Parallel()
	const released = `AuditIncomplete AutoDue AutoRefused AutoUnready CertificateEnds CertificateExpires ClusterDisabled ClusterHeld DiskFills
		DiskHangs DrillFailed DrillNotCleanedUp DrillOverdue DriverStuck Errors FailoverFailed FailoverSlow GroupLagHigh
		GroupUnprotected GuardFaulty LagHigh LagUnknown LoginsRejected MembersNotCurrent MoveUnfinished NoBackups NoLeader
		NoVoterToSpare NodeDown NodeNotReady NotificationsFailing NotificationsLost OldSiteOpen OldSiteWaits OutboxFilling
		PromiseBroken ReloadFailed ReplicationMisconfigured RunSlow RunStopped RunWaiting ServersBlocked ServersUnchecked
		ServersUnknown SiteNotSpared SnapshotOld StorageAhead SwitchedByHand TargetNotReady VolumeBackupFailed
		VolumeBackupOverdue WebhookFailing`
	all := alerts(t)
	for name := range strings.FieldsSeq(released) {
		if !slices.ContainsFunc(all, func(a alert) bool { return a.Alert == "Lockstep"+name }) {
			t.Errorf("the alert Lockstep%s is gone", name)
		}
	}
}

// Every alert has a test in which it fires, and a moment before that at which it does not.
func TestEveryAlertIsTested(t *testing.T) {
	t.Parallel()
	var file struct {
		Tests []struct {
			AlertRuleTest []struct {
				Alertname string
				ExpAlerts []any `yaml:"exp_alerts"`
			} `yaml:"alert_rule_test"`
		}
	}
	if err := yaml.Unmarshal([]byte(read(t, "rules_test.yaml")), &file); err != nil {
		t.Fatal(err)
	}
	silent, fires := map[string]bool{}, map[string]bool{}
	for _, test := range file.Tests {
		for _, moment := range test.AlertRuleTest {
			if len(moment.ExpAlerts) == 0 {
				silent[moment.Alertname] = true
			} else {
				fires[moment.Alertname] = true
			}
		}
	}
	for _, a := range alerts(t) {
		if !silent[a.Alert] || !fires[a.Alert] {
			t.Errorf("%s: is silent in a test: %v, fires in one: %v; want both", a.Alert, silent[a.Alert], fires[a.Alert])
		}
	}
}

var (
	metricName = regexp.MustCompile(`\blockstep_[a-z_]+`)
	documented = regexp.MustCompile("(?m)^\\| `(lockstep_[a-z_]+)`")
	partOf     = regexp.MustCompile(`_(bucket|sum|count)$`)
)

// The rules and the dashboard name only metrics that the page lists. With the tag
// monitoring, another test compares the page with real nodes.
func TestOnlyDocumentedMetricsAreUsed(t *testing.T) {
	t.Parallel()
	known := map[string]bool{}
	for _, m := range documented.FindAllStringSubmatch(read(t, metricsPage), -1) {
		known[m[1]] = true
	}
	used := map[string]string{}
	for _, a := range alerts(t) {
		for _, name := range metricName.FindAllString(a.Expr, -1) {
			used[name] = a.Alert
		}
	}
	for _, q := range queries(t) {
		for _, name := range metricName.FindAllString(q.expr, -1) {
			used[name] = q.panel
		}
	}
	for _, name := range slices.Sorted(maps.Keys(used)) {
		if !known[name] && !known[partOf.ReplaceAllString(name, "")] {
			t.Errorf("%s uses %s, which %s does not list", used[name], name, metricsPage)
		}
	}
}
