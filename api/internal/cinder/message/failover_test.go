package message_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

func volumeOf(id, project string) fsm.CreateVolume {
	return fsm.CreateVolume{Volume: fsm.Volume{ID: id, ProjectID: project, Size: 1, Host: "vol1@aa", Replicated: true}}
}

// switchTo commits a failover with the results of its volumes. The replicas were 5 seconds behind at 03:00:05.
func switchTo(tb testing.TB, n *apitest.Node, site string, mode fsm.Mode, results ...fsm.VolumeResult) {
	tb.Helper()
	id := fmt.Sprintf("00000000-0000-4000-8000-%012d", n.Known().Index())
	contact := fsm.Contact{At: fsm.TimeOf(time.Date(2026, 1, 1, 3, 0, 5, 0, time.UTC)), LagKnown: true, LagMS: 5000}
	n.Do(tb, fsm.RequestFailover{ID: id, Cluster: apitest.ClusterAA, Target: site, Mode: mode, Contact: contact})
	f, _ := n.Failover()
	for _, m := range f.Members {
		n.Do(tb, fsm.MemberDrained{Failover: id, Host: m.Host})
	}
	n.Do(tb, fsm.Assign{Failover: id, Executor: "vol1@aa", Term: 1}, fsm.Claim{Failover: id, Attempt: 1, Host: "vol1@aa"})
	f, _ = n.Failover()
	for chunk := range slices.Chunk(results, fsm.MaxStagedResults) {
		n.Do(tb, fsm.StageResults{Failover: id, Attempt: 1, ClaimIndex: f.ClaimIndex, Results: chunk})
	}
	n.Do(tb, fsm.FailoverCompleted{Failover: id, Attempt: 1, ClaimIndex: f.ClaimIndex, Results: uint64(len(results))})
	f, _ = n.Failover()
	for range slices.Chunk(results, fsm.MaxStagedResults) {
		n.Do(tb, fsm.SettleResults{Cluster: f.Cluster, Epoch: f.Epoch, Term: 1})
	}
	n.Do(tb, fsm.FinishFailover{Failover: id, Attempt: 1, Term: 1})
}

// wantTexts pages through a user's messages, expects a text in that of each volume, and returns their ids.
func wantTexts(t *testing.T, user *apitest.Client, query string, want map[string]string) (ids map[string]string) {
	t.Helper()
	ids = map[string]string{}
	marker := ""
	for {
		page, _ := user.Do(http.MethodGet, "/v3/messages?limit=1"+query+marker, nil).At(t, "messages").([]any)
		if len(page) == 0 {
			break
		}
		m := apitest.AsObj(page[0])
		volume := fmt.Sprint(m["resource_uuid"])
		text := fmt.Sprint(m["user_message"])
		if want[volume] == "" || ids[volume] != "" || !strings.Contains(text, want[volume]) || strings.Contains(text, driverSaid) {
			t.Fatalf("volume %s has the message %q, want one with %q", volume, text, want[volume])
		}
		ids[volume] = fmt.Sprint(m["id"])
		wantGuarantee(t, m)
		marker = "&marker=" + ids[volume]
	}
	if len(ids) != len(want) {
		t.Errorf("got messages about %v, want %v", ids, want)
	}
	return ids
}

// wantGuarantee checks that only a message about lost writes or a retained volume is guaranteed to last.
func wantGuarantee(t *testing.T, m map[string]any) {
	t.Helper()
	const layout = "2006-01-02T15:04:05.000000"
	want, err := time.Parse(layout, fmt.Sprint(m["created_at"]))
	days := map[any]int{"VOLUME_VOLUME_FAILOVER_FORCED": 30, "VOLUME_VOLUME_DELETE_RETAINED": 7}
	want = want.AddDate(0, 0, days[m["event_id"]])
	if err != nil || m["guaranteed_until"] != want.Format(layout) {
		t.Errorf("got %v, %v, want a guarantee until %s", m, err, want)
	}
}

func uuidOf(n int) string { return fmt.Sprintf("00000000-0000-4000-8000-%012d", n) }

func TestOwnersLearnWhatAForcedFailoverDidToTheirVolumes(t *testing.T) {
	t.Parallel()
	const point = "recovery point is 2026-01-01T03:00:00Z"
	n := apitest.NewNode(t)
	n.Upgraded(t)
	recovered, missed, plain, foreign := uuidOf(1), uuidOf(2), uuidOf(3), uuidOf(4)
	unreplicated := volumeOf(plain, "ours")
	unreplicated.Volume.Replicated = false
	n.Do(t, volumeOf(recovered, "ours"), volumeOf(missed, "ours"), unreplicated, volumeOf(foreign, "theirs"))
	n.Work(t)
	c := apitest.NewClient(t, apitest.NewServer(t, n, apitest.OnlyAdmin))
	alice := c.With("X-Auth-Token", "alice:ours")
	bob := c.With("X-Auth-Token", "bob:theirs")

	failed := fsm.VolumeResult{
		VolumeID: missed, Failed: true,
		ReplicationExtendedStatus: driverSaid,
	}
	switchTo(t, n, "site-b", fsm.Forced, failed)
	n.Do(t, fsm.SetClusterDisabled{Cluster: apitest.ClusterAA}, volumeOf(uuidOf(5), "ours"))
	n.Work(t)
	want := map[string]string{recovered: point, missed: "replica could not be promoted", plain: "it is not replicated"}
	wantTexts(t, alice, "&sort=created_at:asc", want)
	path := "/v3/messages/" + wantTexts(t, alice, "", want)[recovered]
	apitest.WantStatus(t, bob.Do(http.MethodDelete, path, nil), http.StatusNotFound)

	// A planned failback brings back the volumes that stayed, but no lost writes.
	switchTo(t, n, "default", fsm.Planned)
	wantTexts(t, alice, "", map[string]string{recovered: point})
	apitest.WantStatus(t, alice.Do(http.MethodDelete, path, nil), http.StatusNoContent)
	wantTexts(t, alice, "", nil)
	wantTexts(t, bob, "", map[string]string{foreign: point})
}

// BenchmarkOwnerMessages compares the state machine's work for a forced failover of 100,000 volumes with
// the time until an owner of 100 has read their messages. The failover itself does nothing for them.
func BenchmarkOwnerMessages(b *testing.B) {
	const volumes, perProject = 100_000, 100
	n := apitest.NewNode(b)
	n.Do(b, fsm.FinalizeFormat{Format: fsm.Format},
		fsm.SetQuota{ProjectID: fsm.DefaultQuota, Limits: []fsm.Limit{{Resource: fsm.ResourceVolumes, Max: -1}}})
	results := make([]fsm.VolumeResult, volumes)
	for i := range results {
		results[i] = fsm.VolumeResult{VolumeID: uuidOf(i), ProviderLocation: "/dev/v"}
		n.Do(b, volumeOf(uuidOf(i), fmt.Sprint("p", i/perProject)))
		n.Do(b, fsm.EndOperation{Operation: n.Index, Host: "vol1@aa", Epoch: 1})
	}
	handler := apitest.NewServer(b, n, apitest.OnlyAdmin).Handler()

	var failingOver, reading time.Duration
	sites := []string{"site-b", "default"}
	for b.Loop() {
		began := time.Now()
		switchTo(b, n, sites[0], fsm.Forced, results...)
		failingOver += time.Since(began)
		slices.Reverse(sites)

		request := httptest.NewRequestWithContext(b.Context(), http.MethodGet, "/v3/messages?limit=100", nil)
		request.Header.Set("X-Auth-Token", "alice:p7")
		request.Header.Set("Openstack-Api-Version", "volume 3.70")
		answer := httptest.NewRecorder()
		began = time.Now()
		handler.ServeHTTP(answer, request)
		reading += time.Since(began)
		if got := strings.Count(answer.Body.String(), "recovery point"); got != perProject {
			b.Fatalf("got %d messages, want %d", got, perProject)
		}
	}
	b.ReportMetric(failingOver.Seconds()*1000/float64(b.N), "failover-ms")
	b.ReportMetric(reading.Seconds()*1000/float64(b.N), "messages-ms")
}
