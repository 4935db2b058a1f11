package cli_test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/term"
)

// screens runs commands against a node with fixed answers about the cluster c.
type screens struct {
	*testing.T

	addr string
}

// newScreens takes the answers by their route. The cluster is active at site-b, and has the given further fields.
func newScreens(t *testing.T, fields jsonObject, answers map[string]any) screens {
	t.Helper()
	cluster := jsonObject{
		"name": "c", "active_backend_id": "site-b", "targets": []string{"site-b"},
		"members": []client.ClusterMember{{Host: "n1@c", Node: "n1", State: client.StateCurrent, Up: new(true)}},
	}
	maps.Copy(cluster, fields)
	all := map[string]any{
		"/": jsonObject{}, "/v1/clusters/c": cluster, "/v1/clusters": jsonObject{"clusters": []any{cluster}},
		"/v1/status": client.Status{Node: "n1", Leader: "n1", Ready: true}, "/v1/peers": jsonObject{"peers": threeVoters()},
	}
	maps.Copy(all, answers)
	mux := cannedAPI{http.NewServeMux()}
	for route, answer := range all {
		if handler, isComputed := answer.(http.Handler); isComputed {
			mux.Handle(route, handler)
			continue
		}
		mux.says(route, http.StatusOK, answer)
	}
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return screens{t, server.URL}
}

// expect checks the exit code of a command, and how often its output has each phrase.
func (s screens) expect(line string, wantCode int, counts map[string]int) {
	s.Helper()
	code, stdout, stderr := run(s.T, s.addr, strings.Fields(line)...)
	s.Logf("$ lockstep %s\n%s%s", line, stdout, stderr)
	if code != wantCode {
		s.Errorf("%s: got exit code %d, want %d", line, code, wantCode)
	}
	output := strings.Join(strings.Fields(stdout+stderr), " ")
	for phrase, want := range counts {
		if got := strings.Count(output, phrase); got != want {
			s.Errorf("%s: got %q %d times, want %d", line, phrase, got, want)
		}
	}
}

// forcedFailover returns the route and the answer for the finished failover f1, with further fields.
func forcedFailover(fields jsonObject) map[string]any {
	f := jsonObject{"id": "f1", "cluster": "c", "from": "default", "target": "site-b", "mode": "forced", "phase": "done", "attempt": 1}
	maps.Copy(f, fields)
	return map[string]any{"/v1/failovers/f1": f}
}

// outlookWith returns the outlook of the cluster c, whose site default answers but does not replicate.
func outlookWith(readiness client.Readiness) []client.Outlook {
	return []client.Outlook{
		{BackendID: "default", State: client.SiteBehind, Readiness: readiness},
		{BackendID: "site-b", State: client.SiteWorking},
	}
}

func TestPossibleDamageIsShownUntilTheFormerPrimaryIsOverwritten(t *testing.T) {
	t.Parallel()
	risk := jsonObject{"volumes": 6, "verified_at": at}
	answers := forcedFailover(jsonObject{"damage_risk": risk})
	answers["/v1/clusters/c/sites/default/lost-writes"] = client.LostWrites{Copies: []client.LostCopy{
		{BackendID: "default", Reference: "volume-v1", ID: "v1", WrittenAt: at},
	}}
	s := newScreens(t, jsonObject{"old_sites": []jsonObject{{"backend_id": "default", "state": "closed", "damage_risk": risk}}}, answers)

	for _, line := range []string{"history failovers watch f1", "history failovers show f1", "status", "lost-writes list c default", "reprotect c --yes"} {
		s.expect(line, term.ExitDone, map[string]int{
			"may have damaged up to 6 replicas": 1, "2026-11-22 12:00:00 UTC": 1, "rescue the volumes that you doubt": 1,
		})
	}
	s.expect("lost-writes list c default", term.ExitDone, map[string]int{"LAST WRITE": 1})
}

func TestStatusNamesDamagedSnapshotsAndAFullTargetOnce(t *testing.T) {
	t.Parallel()
	s := newScreens(t, jsonObject{
		"changed_snapshot_count": 2,
		"setup_faults":           []client.SetupFault{{Code: "pool_full", BackendID: "default", Message: "pool p is full", Remedy: "free space"}},
		"outlook":                outlookWith(client.Readiness{State: client.TargetNotReady, Code: "target_full", Message: "the pool is full"}),
	}, nil)
	s.expect("status", term.ExitDone, map[string]int{
		"damaged 2 snapshots": 1, "lockstep cluster verification show c": 1, "c: the primary site is full": 1, "the primary site is not ready": 0,
	})
}

func TestVerificationSaysWhatItHasRepairedAndWhatItCannot(t *testing.T) {
	t.Parallel()
	verified := func(fields jsonObject) screens {
		v := jsonObject{"cluster": "c", "state": "on", "period": "168h", "pass_time": "0s", "verified": 1}
		maps.Copy(v, fields)
		return newScreens(t, nil, map[string]any{"/v1/clusters/c/verification": v})
	}
	withSnapshot := func(c client.ChangedSnapshot) screens {
		return verified(jsonObject{"changed_snapshot_count": 1, "changed_snapshots": []client.ChangedSnapshot{c}})
	}
	const start = "cluster verification start c --wait"

	verified(nil).expect(start, term.ExitDone, map[string]int{"repaired nothing": 1})
	verified(jsonObject{"repaired": []jsonObject{{"volume_id": "v1", "site": "default", "bytes": 4096}}}).
		expect(start, term.ExitDone, map[string]int{"repaired the replica of volume v1 at the primary site: 4096 bytes": 1})
	withSnapshot(client.ChangedSnapshot{ID: "s1", VolumeID: "v1", Site: "default"}).
		expect(start, term.ExitUnprotected, map[string]int{"create a volume from": 1, "a snapshot differs, and cannot be repaired": 1})
	withSnapshot(client.ChangedSnapshot{ID: "s1", VolumeID: "v1", Promoted: true}).
		expect(start, term.ExitDone, map[string]int{"create a volume from": 0, "A failback": 1})
	verified(jsonObject{"verified": 0}).
		expect("cluster verification show c", term.ExitDone, map[string]int{"0 of 0": 0, "once it is reprotected": 1})
}

func TestMistakesInVerificationSettingsAreExplainedWithFlags(t *testing.T) {
	t.Parallel()
	s := newScreens(t, nil, nil)
	for _, period := range []string{"0", "0s", "0d"} {
		s.expect("cluster verification set c --period "+period, term.ExitUsage, map[string]int{"pass --off": 1})
	}
	s.expect("cluster verification set c --on --off", term.ExitUsage, map[string]int{"either --on or --off": 1})
}

func TestAPartialFailoverGivesItsReasonOnce(t *testing.T) {
	t.Parallel()
	sick := []client.FailedVolume{{ID: "v1", Reason: "placement group 2.1f does not answer"}}
	s := newScreens(t, jsonObject{"pending": []client.PendingVolumes{{Site: "site-b", Count: 1, Volumes: sick}}},
		forcedFailover(jsonObject{"results": client.FailoverResults{Failed: 1, Volumes: sick}}))
	s.expect("history failovers watch f1", term.ExitPartly, map[string]int{sick[0].Reason: 1, "lockstep failover c site-b --wait": 1})
	s.expect("status", term.ExitDone, map[string]int{sick[0].Reason: 1})
}

func TestACompletionSaysWhatItsVolumesMayHaveLost(t *testing.T) {
	t.Parallel()
	recovery := client.FailoverRecovery{ExceptionCount: 2, Exceptions: []client.RecoveryException{{ID: "v1", Cause: "unmeasured"}}}
	s := newScreens(t, nil, forcedFailover(jsonObject{"from": "site-b", "completes": true, "recovery": recovery}))
	s.expect("history failovers watch f1", term.ExitDone, map[string]int{"lost more": 0, "may have lost writes that had not been replicated": 2})
}

func TestAFormerPrimaryThatAnswersIsNotCalledUnreachable(t *testing.T) {
	t.Parallel()
	s := newScreens(t, jsonObject{
		"old_sites": []client.OldSite{{BackendID: "default", State: client.OldSiteUnreachable, Message: "site default is not demoted yet"}},
		"outlook":   outlookWith(client.Readiness{}),
	}, nil)
	s.expect("status", term.ExitDone, map[string]int{"unreachable": 0, "reachable again": 0, "repair the storage at the primary site": 1})
}

func TestAFailoverAdvisesToReadmitFencedHostsAsStatusDoes(t *testing.T) {
	t.Parallel()
	answers := forcedFailover(nil)
	answers["/v1/status"] = client.Status{Node: "n1", Leader: "n1", Guards: client.GuardCounts{Fenced: 2}}
	s := newScreens(t, nil, answers)
	for _, line := range []string{"history failovers watch f1", "status"} {
		s.expect(line, term.ExitDone, map[string]int{"readmit the hosts: lockstep guard readmit --all": 1})
	}
}
