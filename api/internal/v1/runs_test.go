package v1_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// direct takes requests to a handler without a network.
type direct struct{ http.Handler }

func (d direct) RoundTrip(r *http.Request) (*http.Response, error) {
	w, in := httptest.NewRecorder(), httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.RequestURI(), r.Body)
	in.Header = r.Header
	d.ServeHTTP(w, in)
	return w.Result(), nil
}

func goClient(t *testing.T, s *api.Server) *client.Client {
	t.Helper()
	return must(client.New([]string{"node.invalid:9776"}, client.Options{HTTP: &http.Client{Transport: direct{apitest.Checked(t, s.Handler())}}}))
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func toSiteB(mode string, o client.RunOptions) client.RunRequest {
	return client.RunRequest{Cluster: apitest.ClusterAA, BackendID: "site-b", Mode: mode, RunOptions: o}
}

func TestACinderFailbackCanBeFollowedThroughItsSteps(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	s := apitest.NewServer(t, n)
	c, cinder := goClient(t, s), apitest.NewClient(t, s)
	must(c.RequestRun(t.Context(), toSiteB(client.Planned, client.RunOptions{}), ""))
	n.Finish(t, "")
	n.Offer(t, fsm.StepOffer{Name: "flush", Kind: fsm.StepBefore})
	failBack := func(key string, status int) string {
		got := cinder.With("Idempotency-Key", key).Do(http.MethodPut, "/v3/os-services/failover", obj{"cluster": apitest.ClusterAA, "backend_id": "default"})
		apitest.WantStatus(t, got, status)
		return got.Header.Get("X-Lockstep-Failover-Id")
	}
	want := func(id, phase, problem string) {
		t.Helper()
		if f := must(c.Failover(t.Context(), id)); f.Phase != phase || f.Error != problem || f.Run != id || f.Record != nil || f.Finished() == f.FinishedAt.IsZero() {
			t.Errorf("got %+v, want it %s with the error %q", f, phase, problem)
		}
	}
	id := failBack("first", http.StatusAccepted)
	if again := failBack("first", http.StatusAccepted); again != id {
		t.Errorf("the repeat names %s, want %s", again, id)
	}
	failBack("second", http.StatusBadRequest)
	want(id, client.PhasePreparing, "")
	must(c.AbortFailover(t.Context(), id))
	want(id, client.PhaseAborted, "")

	id = failBack("third", http.StatusAccepted)
	n.FailStep(t)
	want(id, client.PhasePreparing, "no luck")
	if st := must(c.RetryRun(t.Context(), id)).Steps[0]; st.Executor != "" {
		t.Errorf("got %+v, want no member for a step that is not assigned yet", st)
	}
	n.FailStep(t)
	if st := must(c.SkipStep(t.Context(), id)).Steps[0]; st.RetriedBy != "admin" || st.SkippedBy != "admin" || len(st.Attempts) != 2 {
		t.Errorf("got %+v, want two attempts and the operator's name", st)
	}
	want(id, client.PhaseDraining, "")
}

func TestFollowingARunEndsAtAFailedStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.Offer(t)
		c := goClient(t, apitest.NewServer(t, n))
		id := must(c.FollowServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA}, "")).ID
		task, began := n.ClaimStep(t), time.Now()
		time.AfterFunc(time.Second, func() { n.Do(t, fsm.EndStep{Task: task, Failed: true, Message: "no luck"}) })
		var got []string
		for r, err := range c.FollowRun(t.Context(), id) {
			got = append(got, fmt.Sprintf("%s %s %q", time.Since(began), must(r, err).State, r.Error))
		}
		if want := []string{`0s running ""`, `1s stopped "no luck"`}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestAFailoverShowsItsRunsWithTheirRecords(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Offer(t)
	c := goClient(t, apitest.NewServer(t, n))
	id := must(c.RequestRun(t.Context(), toSiteB(client.Forced, client.RunOptions{Servers: true}), "")).Run
	n.Finish(t, "")
	list := n.ClaimStep(t)
	n.Do(t, fsm.ReportServers{Task: list, Servers: []fsm.RunServer{{ID: "a", State: fsm.ServerBlocked}, {ID: "b", State: fsm.ServerCurrent, Priority: 1}}}, fsm.EndStep{Task: list})
	n.FailStep(t)
	must(c.CancelRun(t.Context(), id))
	later := must(c.FollowServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA}, "")).ID

	runs := must(c.Failover(t.Context(), id)).Runs
	if len(runs) != 2 || runs[1].ID != later || runs[1].Record != nil || runs[0].Servers[0].ID != "b" || runs[0].Counts[client.ServerBlocked] != 1 {
		t.Fatalf("got %+v, want the ended run with its servers, then the open one", runs)
	}
	recorded := client.Run{Record: runs[0].Record}
	if err := json.Unmarshal(must(api.RecordedRun(recorded.Record)), &recorded); err != nil {
		t.Fatal(err)
	}
	if runs[0].Index = 0; !reflect.DeepEqual(recorded, runs[0]) {
		t.Errorf("the record gives %+v, want %+v", recorded, runs[0])
	}
	for cluster, want := range map[string][]string{"": {later, id}, "solo@bb": nil} {
		var got []string
		for r, err := range c.Runs(t.Context(), cluster) {
			got = append(got, must(r, err).ID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("runs of %q: got %v, want %v", cluster, got, want)
		}
	}
}

func TestEventsShowEachServerThatChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := apitest.NewNode(t)
		n.Offer(t)
		s := apitest.NewServer(t, n)
		r := must(goClient(t, s).FollowServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA}, ""))
		task := n.ClaimStep(t)
		n.Do(t, fsm.ReportServers{Task: task, Servers: []fsm.RunServer{{ID: "a", State: fsm.ServerWaiting}, {ID: "b", State: fsm.ServerWaiting}}})
		st := openStream(t, s, "", fmt.Sprint(r.Index))
		defer st.close()
		if got := st.read(); strings.Count(got, "event: server\n") != 2 {
			t.Errorf("after a return: got %s, want both servers", got)
		}
		n.Do(t, fsm.ReportServers{Task: task, Servers: []fsm.RunServer{{ID: "b", State: fsm.ServerCurrent}}})
		if got := st.read(); strings.Contains(got, `"id":"a"`) || !strings.Contains(got, `"id":"b"`) || !strings.Contains(got, fmt.Sprintf("id: %d\nevent: run\n", n.Index)) {
			t.Errorf("got %s, want the server b, then the run", got)
		}
	})
}

func TestLostHostsAreAddedToARunThatIsStillAtWork(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Offer(t)
	c := goClient(t, apitest.NewServer(t, n))
	open := must(c.FollowServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA, LostHosts: []string{"c2"}}, ""))

	for range 2 { // with the same key
		got := must(c.FollowServers(t.Context(), client.FollowRequest{Cluster: apitest.ClusterAA, LostHosts: []string{"c1"}}, "key"))
		if hosts := strings.Join(got.Asked.LostHosts, ","); got.ID != open.ID || hosts != "c1,c2" {
			t.Errorf("got run %s with the lost hosts %s, want run %s with both", got.ID, hosts, open.ID)
		}
	}

	// A run cannot leave a server that it may already have stopped.
	for _, r := range []client.FollowRequest{{}, {LostHosts: []string{"c3"}, Leave: []string{"db"}}} {
		r.Cluster = apitest.ClusterAA
		_, err := c.FollowServers(t.Context(), r, "")
		if !refusesField(err, client.CodeConflict, "cluster", apitest.ClusterAA) || !strings.Contains(err.Error(), open.ID) {
			t.Errorf("%+v: got %v, want a refusal", r, err)
		}
	}
}
