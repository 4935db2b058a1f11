package openstack_test

import (
	"errors"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/servers"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestOnlyAgentsThatConnectPortsAreListed(t *testing.T) {
	t.Parallel()
	cloud := always(http.StatusOK, `{"agents": [
		{"host": "c1", "agent_type": "OVN Controller agent", "alive": false},
		{"host": "c1", "agent_type": "OVN Metadata agent", "alive": true},
		{"host": "c2", "agent_type": "NIC Switch agent", "alive": true}]}`)
	if _, err := openstack.NewNova(cloud, somewhere).Agents(t.Context()); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("without a Neutron in the catalog: got %v", err)
	}

	cloud.Neutron = somewhere
	got, err := openstack.NewNova(cloud, somewhere).Agents(t.Context())
	want := []servers.Agent{{Host: "c1"}, {Host: "c2", Alive: true, Passthrough: true}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}

func TestThePortsOfManyServersFitIntoNeutronsRequestLine(t *testing.T) {
	t.Parallel()
	const count = 250
	asked := 0
	cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		if len(r.URL.RequestURI()) > 8000 {
			return http.StatusRequestURITooLong, ""
		}
		asked += len(r.URL.Query()["device_id"])
		return http.StatusOK, `{"ports": [{"id": "p", "device_id": "s", "status": "DOWN", "admin_state_up": true,
			"binding:host_id": "c1", "binding:vnic_type": "direct", "fixed_ips": [{"subnet_id": "n"}]}]}`
	}))
	cloud.Neutron = somewhere
	var ids []string
	for n := range count {
		ids = append(ids, serverID(n))
	}
	got, err := openstack.NewNova(cloud, somewhere).Ports(t.Context(), ids)
	want := servers.Port{ID: "p", Server: "s", Subnets: []string{"n"}, Host: "c1", Status: "DOWN", Enabled: true, Passthrough: true}
	if err != nil || asked != count || !reflect.DeepEqual(got[0], want) {
		t.Errorf("asked for %d servers, and got %+v, %v", asked, got, err)
	}
}

func TestNovaKnowsThePropertiesOfADeletedImage(t *testing.T) {
	t.Parallel()
	for novaStatus, want := range map[int]string{http.StatusOK: "2.0", http.StatusNotAcceptable: ""} {
		cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			if strings.HasPrefix(r.URL.Path, "/v2/images/") {
				return http.StatusNotFound, ""
			}
			return novaStatus, `{"server": {"image": {"properties": {"hw_tpm_version": "2.0"}}}}`
		}))
		cloud.Glance = somewhere
		got, err := openstack.NewNova(cloud, somewhere).ImageProperty(t.Context(), &servers.Server{ID: "s", Image: "i"}, "hw_tpm_version")
		if got != want || (err == nil) != (want != "") {
			t.Errorf("Nova answers %d: got %q, %v; want %q", novaStatus, got, err, want)
		}
	}
}

func TestAListThatWaitsForADeadCellEndsAfterOnePage(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nova := openstack.NewNova(cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			time.Sleep(time.Minute)
			if r.Context().Err() != nil {
				return 0, ""
			}
			return http.StatusOK, `{"servers": [{"id": "1"}], "servers_links": [{"rel": "next"}]}`
		})), somewhere)
		if got, _, err := nova.Servers(t.Context(), time.Time{}); len(got) != 1 || !errors.Is(err, servers.ErrCellDown) {
			t.Errorf("got %d servers and %v", len(got), err)
		}
		if _, err := nova.Hosts(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
