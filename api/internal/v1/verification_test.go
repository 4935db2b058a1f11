package v1_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	verificationPath = "/v1/clusters/" + apitest.ClusterAA + "/verification"
	volumesMetric    = `lockstep_verification_volumes{cluster="mycluster@aa",result=`
)

// verifiedLedger is a node with one replicated volume, and a client.
type verifiedLedger struct {
	*testing.T

	node   *apitest.Node
	client *apitest.Client
}

func newVerifiedLedger(t *testing.T) verifiedLedger {
	t.Helper()
	n := nodeWithLedger(t)
	n.Report(t, apitest.ClusterAA, fsm.Abilities{Verify: true})
	return verifiedLedger{t, n, apitest.NewClient(t, apitest.NewServer(t, n))}
}

// report commits the same report for the replica at each target.
func (l verifiedLedger) report(report fsm.VerificationReport) {
	l.Helper()
	report.VolumeID = ledger
	for _, report.Site = range l.node.Known().Targets(apitest.ClusterAA) {
		l.node.Do(l.T, fsm.ReportVerification{Host: "vol1@aa", Epoch: 1, Reports: []fsm.VerificationReport{report}})
	}
}

func (l verifiedLedger) shows(path string, texts ...string) {
	l.Helper()
	body := string(l.client.Do(http.MethodGet, path, nil).Body)
	for _, text := range texts {
		if !strings.Contains(body, text) {
			l.Errorf("%s lacks %q: %.1500s", path, text, body)
		}
	}
}

func TestAReplicaIsPendingThenVerifiedThenOverdue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		l := newVerifiedLedger(t)
		l.shows("/v1/protection?all=true", `"verification":"pending"`, `"pending":1`)

		l.report(fsm.VerificationReport{Allocated: 1 << 30, Pass: fsm.VerificationPass{BeganIn: 1}, Ended: true})
		l.shows("/v1/protection?all=true", `"verification":"verified","verified_at":"2`, `"too_large":false`)
		l.shows("/metrics", volumesMetric+`"verified"} 1`, volumesMetric+`"overdue"} 0`)

		apitest.WantStatus(t, l.client.Do(http.MethodPut, verificationPath, obj{"period": "10s"}), http.StatusOK)
		time.Sleep(time.Minute)
		l.report(fsm.VerificationReport{Allocated: 1 << 30, Error: "still syncing"})
		l.shows("/v1/protection", "verification is overdue for 1 volume", "longer than the period of 10s")
		l.shows(verificationPath, `"result":"overdue"`, "still syncing")
		l.shows("/metrics", volumesMetric+`"overdue"} 1`)

		apitest.WantStatus(t, l.client.Do(http.MethodPut, verificationPath, obj{"enabled": false}), http.StatusOK)
		l.shows("/metrics", volumesMetric+`"overdue"} 0`, volumesMetric+`"unverified"} 1`)
		l.shows("/ui/protection", "verification is turned off")

		l.node.Report(t, apitest.ClusterAA, fsm.Abilities{})
		l.shows("/ui/protection", "the driver cannot compare them")
	})
}

func TestADifferenceIsShownEverywhere(t *testing.T) {
	t.Parallel()
	l := newVerifiedLedger(t)
	l.node.Do(t, fsm.CreateSnapshot{Snapshot: fsm.Snapshot{ID: "s1", VolumeID: ledger, ProjectID: "owner"}})
	l.node.Locate(t)
	l.report(fsm.VerificationReport{Problem: "object 7 differs", Repaired: 256})
	l.node.Do(t, fsm.ReportChangedSnapshots{Host: "vol1@aa", Epoch: 1, Site: "site-b", Snapshots: []string{"s1"}})

	l.shows("/v1/protection", `"code":"replica_differs","verdict":"unprotected"`, "object 7 differs", "replication has damaged 1 snapshot")
	l.shows("/v1/clusters/"+apitest.ClusterAA, `"changed_snapshot_count":1`)
	l.shows(verificationPath, `"differing":1`, `"id":"s1"`)
	l.shows(verificationPath+"?volume_id=other", `"differing":0`, `"changed_snapshot_count":0`)
	l.shows("/metrics", volumesMetric+`"differs"} 1`, `lockstep_verification_changed_snapshots{cluster="mycluster@aa"} 1`)
	plan := l.client.Do(http.MethodPost, "/v1/failovers?dry_run=true", obj{"cluster": apitest.ClusterAA, "backend_id": "site-b", "mode": "forced"})
	for _, text := range []string{"verification has found 1 replica faulty", "damaged 1 snapshot, first s1"} {
		if !strings.Contains(string(plan.Body), text) {
			t.Errorf("the plan lacks %q: %s", text, plan.Body)
		}
	}
}

func TestBadRequestsAboutVerificationAreRefused(t *testing.T) {
	t.Parallel()
	l := newVerifiedLedger(t)
	for _, body := range []obj{{}, {"period": "0s"}, {"period": "1s"}, {"period": "soon"}, {"rate": 5}} {
		apitest.WantStatus(t, l.client.Do(http.MethodPut, verificationPath, body), http.StatusBadRequest)
	}
	if refusal := l.client.Do(http.MethodPut, verificationPath, obj{"period": "1w"}).Body; !strings.Contains(string(refusal), "7d") {
		t.Errorf("the refusal does not offer days: %s", refusal)
	}
	apitest.WantStatus(t, l.client.Do(http.MethodPost, verificationPath, obj{"trust_volumes": true}), http.StatusBadRequest)
	apitest.WantStatus(t, l.client.Do(http.MethodPost, verificationPath, obj{"volumes": []string{"unknown"}}), http.StatusNotFound)
	apitest.WantStatus(t, l.client.Do(http.MethodGet, "/v1/clusters/unknown/verification", nil), http.StatusNotFound)
}

func TestTheDamageRiskOfAForcedFailoverStaysWithTheFormerPrimary(t *testing.T) {
	t.Parallel()
	l := newVerifiedLedger(t)
	l.report(fsm.VerificationReport{Pass: fsm.VerificationPass{BeganIn: 1}, Ended: true, AtRisk: true})
	const id = "15092c10-b393-5910-a1ec-825a81da95ef"
	l.node.Do(t, fsm.RequestFailover{ID: id, Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Forced})
	l.node.Finish(t, fsm.OldSiteClosed)
	for _, path := range []string{"/v1/failovers/" + id, "/v1/clusters/" + apitest.ClusterAA} {
		l.shows(path, `"damage_risk":{"volumes":1,"verified_at":"2`)
	}
	l.shows("/ui", "may have damaged up to 1 replica")

	// The operator and the owner learn which volume that is.
	l.shows("/v1/failovers/"+id, `"unverified_volumes":[{"id":"`+ledger)
	l.shows("/v1/failovers/"+id+"/unverified-volumes", `"volumes":[{"id":"`+ledger)
	l.shows("/v1/failovers/"+id+"/unverified-volumes?marker="+ledger, `"volumes":[]`)
	l.client = l.client.With("X-Auth-Token", "alice:owner").With("Openstack-Api-Version", "volume 3.70")
	l.shows("/v3/messages", "data that you zeroed or discarded may be back")
}
