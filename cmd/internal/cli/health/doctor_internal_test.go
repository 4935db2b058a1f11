package health

import (
	"slices"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/cli/doctor"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

func TestDoctorFindsAHeldCluster(t *testing.T) {
	t.Parallel()
	held := client.Cluster{Name: "c", Held: true, Members: []client.ClusterMember{{Host: "n1@files", Node: "n1", State: client.StateCurrent}}}
	if found := servicesOn("n1", []client.Cluster{held}); doctor.Failed(found) == "" {
		t.Errorf("it finds %v", found)
	}
}

func TestDoctorFindsSitesThatDoNotAnswer(t *testing.T) {
	t.Parallel()
	h := &health{Membership: []client.Cluster{{
		Name: "c", ActiveBackendID: "default", Targets: []string{"site-b"}, Members: []client.ClusterMember{{Node: "n1"}},
		Outlook:     []client.Outlook{{BackendID: "default", State: client.SiteLost}, {BackendID: "site-b", State: client.SiteAway}},
		Replication: []client.Replication{{BackendID: "site-b", Error: "no route"}},
	}}}
	for _, want := range []doctor.Finding{
		{Check: "site", Result: doctor.Broken, Message: "the primary site of c is lost: see 'lockstep cluster show c'"},
		{Check: "site", Result: doctor.Warning, Message: "site-b of c is away (no route): see 'lockstep cluster show c'"},
	} {
		if got := diagnosis("n1", h, nil); !slices.Contains(got, want) {
			t.Errorf("got %v, without %v", got, want)
		}
	}
}

func TestDoctorNamesAMoveInPlaceOfUnmeasuredSites(t *testing.T) {
	t.Parallel()
	h := &health{Membership: []client.Cluster{{Name: "c", ActiveBackendID: "default", Members: []client.ClusterMember{{Node: "n1"}}}}}
	h.Move = client.MoveImporting
	got := diagnosis("n1", h, nil)
	if got[len(got)-1].Check != "move" || slices.ContainsFunc(got, func(f doctor.Finding) bool { return f.Check == "site" }) {
		t.Errorf("got %v", got)
	}
}

func TestDoctorNamesASlowDiskAndAFailingAgent(t *testing.T) {
	t.Parallel()
	got := diagnosis("n1", &health{Peers: []client.Peer{{ID: "n1", Alive: true, SlowSync: "2s"}}}, nil)
	if !slices.ContainsFunc(got, func(f doctor.Finding) bool { return f.Check == "disk" && f.Result == doctor.Warning }) {
		t.Errorf("with a slow disk: %v", got)
	}
	if doctor.Failed(diagnosis("n1", nil, &client.Error{Status: 500})) == "" || doctor.Failed(diagnosis("n1", nil, &client.Error{Status: 403})) != "" {
		t.Error("only an agent that fails is broken, and not one that refuses the user")
	}
}

func TestDoctorFailsIfItsOwnNodeCannotUseKeystone(t *testing.T) {
	t.Parallel()
	report := &client.Upkeep{Access: client.Access{KeystoneError: "timeout"}}
	h := &health{Peers: []client.Peer{{ID: "n1", Alive: true, Upkeep: report}}}
	h.Ready = true
	for node, want := range map[string]string{"n1": "keystone", "n2": ""} {
		if got := doctor.Failed(diagnosis(node, h, nil)); got != want {
			t.Errorf("on %s, the failed checks are %q", node, got)
		}
	}
}

func TestDoctorPassesOnlyAConfirmedVolumeEndpoint(t *testing.T) {
	t.Parallel()
	reported := func(result string) *health {
		catalog := &client.Catalog{Endpoints: []client.VolumeEndpoint{{URL: "u", Result: result}}}
		return &health{Peers: []client.Peer{{ID: "n1", Alive: true, Upkeep: &client.Upkeep{Catalog: catalog}}}}
	}
	cfg := config.Config{Auth: config.Auth{Mode: config.ModeKeystone}, OpenStack: config.OpenStack{CheckCatalog: true}}
	for name, test := range map[string]struct {
		seen *health
		want doctor.Result
	}{
		"this deployment":      {reported(client.EndpointOwn), doctor.Sound},
		"Cinder":               {reported(client.EndpointForeign), doctor.Broken},
		"no answer":            {reported(client.EndpointUnknown), doctor.Warning},
		"no report":            {&health{}, doctor.Warning},
		"the agent is stopped": {nil, doctor.Warning},
	} {
		if got := catalogFindings(cfg, test.seen); len(got) != 1 || got[0].Result != test.want {
			t.Errorf("%s: got %v, want %s", name, got, test.want)
		}
	}
	cfg.OpenStack.CheckCatalog = false
	if got := catalogFindings(cfg, nil); got != nil {
		t.Errorf("with the check off: got %v", got)
	}
}
