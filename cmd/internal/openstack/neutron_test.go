package openstack_test

import (
	"errors"
	"fmt"
	"net/http"
	"path"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestAgentsAreReadInTheFormsOfOVNAndOfOpenVSwitch(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { // its clock begins at midnight on 2000-01-01
		cloud := always(http.StatusOK, `{"agents": [
			{"id": "1", "host": "c1", "agent_type": "OVN Controller agent", "alive": false, "availability_zone": "",
				"configurations": {"chassis_name": "1", "bridge-mappings": ""}},
			{"host": "c1", "agent_type": "OVN Metadata agent", "alive": true},
			{"id": "2", "host": "n1", "agent_type": "OVN Controller Gateway agent", "alive": true, "availability_zone": "east, all",
				"heartbeat_timestamp": "1999-12-31 23:59:40", "configurations": {"bridge-mappings": "outside:br-ex,vlans:br-vlan"}},
			{"host": "c2", "agent_type": "Open vSwitch agent", "availability_zone": null, "configurations": {"bridge_mappings": {"vlans": "br"}}},
			{"host": "c2", "agent_type": "L3 agent", "configurations": {"agent_mode": "dvr"}},
			{"host": "n2", "agent_type": "L3 agent", "heartbeat_timestamp": "1999-12-31T23:59:00.123+00:00", "configurations": {"agent_mode": "dvr_snat"}},
			{"host": "c3", "agent_type": "Macvtap agent"},
			{"host": "c2", "agent_type": "NIC Switch agent", "alive": true}]}`)
		if _, err := openstack.NewNova(cloud, somewhere).Agents(t.Context()); !errors.Is(err, errors.ErrUnsupported) {
			t.Errorf("without a Neutron in the catalog: got %v", err)
		}

		cloud.Neutron = somewhere
		got, err := openstack.NewNova(cloud, somewhere).Agents(t.Context())
		want := []instances.Agent{
			{ID: "1", Host: "c1", Kind: instances.Chassis, Physnets: []string{}},
			{
				ID: "2", Host: "n1", Kind: instances.GatewayChassis, Alive: true, Silent: 20 * time.Second,
				Zones: []string{"east", "all"}, Physnets: []string{"outside", "vlans"},
			},
			{Host: "c2", Kind: instances.SwitchAgent, Physnets: []string{"vlans"}},
			{Host: "n2", Kind: instances.L3Agent, Silent: time.Minute},
			{Host: "c3", Kind: instances.OtherAgent},
			{Host: "c2", Kind: instances.DeviceAgent, Alive: true},
		}
		if err != nil || fmt.Sprint(got) != fmt.Sprint(want) || got[0].Physnets == nil || got[3].Physnets != nil {
			t.Errorf("got %+v, %v; want %+v", got, err, want)
		}
	})
}

func TestGatewaysAreFoundThroughTheInterfacesOfTheirRouters(t *testing.T) {
	t.Parallel()
	routers := `{"routers": [{"id": "r", "name": "shop", "admin_state_up": true, "availability_zone_hints": ["east"]}, {"id": "off"}]}`
	cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		query := r.URL.Query()
		switch resources := path.Base(r.URL.Path); {
		case resources == "routers":
			return http.StatusOK, routers
		case resources == "networks":
			return http.StatusOK, `{"networks": [{"id": "public", "provider:network_type": "flat", "provider:physical_network": "outside"}]}`
		case resources == "l3-agents":
			return http.StatusNotFound, ""
		case query.Has("marker"):
			return http.StatusOK, `{"ports": [{"device_id": "r", "fixed_ips": [{"subnet_id": "back"}]}, {"device_id": "off"}]}`
		case query.Has("network_id"):
			return http.StatusOK, `{"ports": [{"device_id": "r", "fixed_ips": [{"subnet_id": "front"}]}],
				"ports_links": [{"rel": "next", "href": "?marker=1"}]}`
		}
		return http.StatusOK, `{"ports": [{"device_id": "off", "admin_state_up": true},
			{"id": "g", "device_id": "r", "network_id": "public", "binding:host_id": "n1", "status": "ACTIVE", "admin_state_up": true}]}`
	}))
	cloud.Neutron = somewhere
	nova := openstack.NewNova(cloud, somewhere)
	got, err := nova.Gateways(t.Context(), []string{"n"})
	want := []instances.Gateway{{
		Port: "g", Router: "r", Name: "shop", Subnets: []string{"front", "back"}, ZoneHints: []string{"east"},
		Host: "n1", Status: "ACTIVE", Physnet: "outside",
	}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
	if _, err := nova.RouterHosts(t.Context(), "r"); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("the chassis of a router in Neutron 26: got %v", err)
	}

	routers = `{"routers": []}`
	if got, err := nova.Gateways(t.Context(), []string{"n"}); !errors.Is(err, instances.ErrRefused) {
		t.Errorf("with routers that the account may not see: got %+v, %v", got, err)
	}
}

func TestPlacementIsAskedOnceForEachAggregateThatGuidesTheScheduler(t *testing.T) {
	t.Parallel()
	var asked []string
	members := `{"resource_providers": [{"uuid": "p1"}, {"uuid": "storage"}]}`
	cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		if id := r.URL.Query().Get("member_of"); id != "" {
			asked = append(asked, id)
			return http.StatusOK, members
		}
		return http.StatusOK, `{"provider_summaries": {},
			"hypervisors": [{"id": "p1", "service": {"host": "c1"}}, {"id": "i1", "service": {"host": "ironic"}}, {"id": "i2", "service": {"host": "ironic"}}],
			"aggregates": [{"uuid": "zone", "metadata": {"availability_zone": "az1"}}, {"uuid": "plain", "metadata": {"ssd": "true"}}]}`
	}))
	cloud.Placement = somewhere
	nova := openstack.NewNova(cloud, somewhere)
	got, err := nova.Capacity(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if text := fmt.Sprint(asked, got.Providers, got.Members, got.MembersErr); text != "[zone] map[c1:p1] map[zone:map[c1:true]] <nil>" {
		t.Errorf("got %s", text)
	}

	members = `{}`
	if got, err := nova.Capacity(t.Context()); err != nil || got.MembersErr == nil || len(got.Members) > 0 {
		t.Errorf("after an answer without providers: got %+v, %v", got, err)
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
	want := instances.Port{ID: "p", Server: "s", Subnets: []string{"n"}, Host: "c1", Status: "DOWN", Enabled: true, Passthrough: true}
	if err != nil || asked != count || !reflect.DeepEqual(got[0], want) {
		t.Errorf("asked for %d servers, and got %+v, %v", asked, got, err)
	}
}
