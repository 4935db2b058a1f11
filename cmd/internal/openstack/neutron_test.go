package openstack_test

import (
	"errors"
	"net/http"
	"reflect"
	"testing"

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
