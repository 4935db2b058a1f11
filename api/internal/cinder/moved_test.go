package cinder_test

import (
	"net/http"
	"testing"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

// scripts/test/cinder/move compares all answers with those of a real Cinder. These tests have what its driver
// cannot show, and the rules that guard data.
const (
	movedHost   = "vol1@aa"
	movedID     = "11111111-1111-4111-8111-111111111111" // of each record
	movedNameID = "22222222-2222-4222-8222-222222222222"
	movedVolume = "/v3/volumes/" + movedID
)

func importing(t *testing.T) (*apitest.Node, *apitest.Client, []fsm.Record) {
	t.Helper()
	records := []fsm.Record{
		{Backend: &fsm.Backend{Cluster: apitest.ClusterAA, Site: fsm.DefaultBackendID}},
		{VolumeType: &fsm.VolumeType{ID: movedID, Name: fsm.DefaultTypeName}},
		{GroupType: &fsm.GroupType{ID: movedID, Name: "default_cgsnapshot_type"}},
		{Volume: &fsm.Volume{
			ID: movedID, NameID: movedNameID, ProjectID: "theirs", Size: 1, Status: "awaiting-transfer", CreatedAt: 1,
			VolumeType: fsm.DefaultTypeName, Host: "old@aa", Cluster: apitest.ClusterAA, ProviderLocation: "/dev/sdb",
			AdminMetadata: []fsm.KeyValue{{Key: "array_note", Value: "x"}, {Key: "readonly", Value: "True"}},
			Origin:        fsm.VolumeOrigin{Host: "old@aa#fast", SharedTargets: "null"},
		}},
		{Transfer: &fsm.Transfer{
			ID: movedID, VolumeID: movedID, ProjectID: "theirs", CreatedAt: 1, KeyHash: "hmac-sha1:pepper12:0ca8a4df75a108840cdf86b7cb055bd77c431627",
		}},
	}
	fsm.Arrange(records)
	n := &apitest.Node{State: fsm.NewState(), Changed: make(chan struct{}), Up: map[string]api.Presence{}}
	n.Do(t, fsm.FinalizeFormat{Format: fsm.PreviousFormat},
		fsm.RegisterService{Host: movedHost, Node: "vol1", Cluster: apitest.ClusterAA, AwaitImport: true},
		fsm.ImportRecords{Put: records, Source: fsm.ImportSource{Cloud: movedID, At: 1}})
	return n, apitest.NewClient(t, apitest.NewServer(t, n)).With("OpenStack-API-Version", "volume 3.70"), records
}

func TestAMoveShutsUsersOut(t *testing.T) {
	t.Parallel()
	_, c, _ := importing(t)
	connect := obj{"os-initialize_connection": obj{"connector": obj{"host": "compute1"}}}
	apitest.WantAnswers(t, []apitest.Answered{
		{"a read", c.Do(http.MethodGet, movedVolume, nil), 200, movedID},
		{"a connection, which needs no entry", c.Do(http.MethodPost, movedVolume+"/action", connect), 503, "is moving"},
		{"a volume that may still arrive", c.Do(http.MethodDelete, "/v3/volumes/"+movedNameID, nil), 503, "is moving"},
		{"a freeze", c.Do(http.MethodPut, "/v3/os-services/freeze", obj{"host": movedHost}), 503, "is moving"},
		{"log levels", c.Do(http.MethodPut, "/v3/os-services/get-log", obj{"server": "nobody"}), 200, "log_levels"},
	})
}

func TestImportedRecordsKeepCindersWays(t *testing.T) {
	t.Parallel()
	n, c, records := importing(t)
	n.Do(t, fsm.FinishImport{Tally: fsm.TallyOf(records)})
	cl, _ := n.Known().Cluster(apitest.ClusterAA)
	n.Do(t, fsm.MemberSwitched{Host: movedHost, Epoch: cl.Epoch, ActiveBackendID: fsm.DefaultBackendID})
	check, _ := n.Known().OwedCheck(movedHost, len(records))
	n.Do(t, check.Report, fsm.OpenImport{Round: n.Known().Move().Round})

	shown, older := c.Do(http.MethodGet, movedVolume, nil), c.With("OpenStack-API-Version", "volume 3.68")
	manage := obj{"volume": obj{"host": movedHost, "ref": obj{"source-name": "disk-" + movedNameID}}}
	accept := func(key string) apitest.Answer {
		return c.Do(http.MethodPost, "/v3/volume-transfers/"+movedID+"/accept", obj{"accept": obj{"auth_key": key}})
	}
	apitest.WantAnswers(t, []apitest.Answered{
		{"notes of drivers", shown, 200, `"metadata":{"readonly":"True"}`},
		{"no cluster", shown, 200, `"cluster_name":null`},
		{"forced locks", shown, 200, `"shared_targets":null`},
		{"locks for older clients", older.Do(http.MethodGet, movedVolume, nil), 200, `"shared_targets":true`},
		{"the reserved type", c.Do(http.MethodDelete, "/v3/group_types/"+movedID, nil), 400, "reserved"},
		{"its storage", c.Do(http.MethodPost, "/v3/manageable_volumes", manage), 400, "already managed"},
		{"a wrong key", accept("0123456789abcdee"), 400, "auth key"},
		{"Cinder's key", accept("0123456789abcdef"), 202, movedID},
	})
}
