package openstack_test

import (
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func failedIn(functions ...string) string {
	traceback := ""
	for _, name := range functions {
		traceback += `  File "/usr/lib/python3/dist-packages/nova/compute/manager.py", line 1, in ` + name + "\n    self.driver.finish_migration(\n"
	}
	return fmt.Sprintf(`{"event": "compute_finish_resize", "result": "Error", "traceback": %q}`, traceback)
}

func TestOnlyATracebackShowsThatAnEvacuationHasRunNoGuest(t *testing.T) {
	t.Parallel()
	const noKey = "libvirt.libvirtError: internal error: process exited while connecting to monitor: error connecting: Permission denied"
	const noAnswer = "libvirt.libvirtError: internal error: connection closed due to keepalive timeout"
	launch := failedIn("spawn", "_create_guest_with_network", "_create_guest", "launch")
	portTimeout := strings.Replace(failedIn("spawn", "_create_guest_with_network"),
		"self.driver.finish_migration(", "raise exception.VirtualInterfaceCreateException()", 2)
	for _, c := range []struct {
		newest, event, fault string
		want                 bool
	}{
		{"evacuate", launch, noKey, true},
		{"evacuate", launch, noAnswer, false},
		{"evacuate", launch, "", false},
		{"evacuate", launch + "," + failedIn("_do_rebuild_instance", "save"), noKey, false},
		{"evacuate", portTimeout, "", true},
		{"evacuate", failedIn("spawn", "_get_guest_xml", "_connect_volume"), "", true},
		{"evacuate", failedIn("spawn", "_create_guest_with_network", "plug_vifs"), "", true},
		{"evacuate", failedIn("spawn", "_create_guest_with_network", "_create_guest", "undefine"), "", false},
		{"evacuate", failedIn("spawn", "_create_guest_with_network", "_cleanup"), "", false},
		{"evacuate", failedIn("spawn", "_create_guest_with_network", "resume"), "", false},
		{"evacuate", failedIn("spawn", "_wait_for_boot"), "", false},
		{"evacuate", failedIn("_do_rebuild_instance", "save"), "", false},
		{"evacuate", failedIn(), "", false},
		{"reboot", launch, noKey, false},
	} {
		cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			if strings.HasSuffix(r.URL.Path, "/servers/s") {
				return http.StatusOK, fmt.Sprintf(`{"server": {"fault": {"message": "libvirtError", "details": %q}}}`, c.fault)
			}
			if strings.HasSuffix(r.URL.Path, "/newest") {
				event := strings.ReplaceAll(c.event, "compute_finish_resize", "compute_rebuild_instance")
				return http.StatusOK, `{"instanceAction": {"events": [` + event + `]}}`
			}
			return http.StatusOK, `{"instanceActions": [{"action": "` + c.newest + `", "request_id": "newest"}]}`
		}))
		if got, err := openstack.NewNova(cloud, somewhere).FailedBeforeGuest(t.Context(), "s"); err != nil || got != c.want {
			t.Errorf("%+v: got %t, %v", c, got, err)
		}
	}
}

func TestTheStageOfAFailedMigrationIsReadFromItsEvents(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		newest, event string
		want          instances.MoveResult
	}{
		{"stop", failedIn("_finish_resize", "finish_migration", "get_config"), instances.FailedAfterConnections},
		{"migrate", failedIn("_finish_resize", "_complete_volume_attachments"), instances.FailedAfterConnections},
		{"stop", failedIn("_finish_resize", "refresh_conn_infos"), instances.FailedBeforeConnections},
		{"stop", failedIn(), instances.FailedAtUnknownStage},
		{"stop", `{"event": "compute_finish_resize", "result": null, "traceback": null}`, instances.FailedAtUnknownStage},
		{"stop", `{"event": "compute_finish_resize", "result": "Success"}`, instances.MoveNotFailed},
		{"unshelve", failedIn("_finish_resize"), instances.MoveNotFailed},
		{"stop", "", instances.MoveUnrecorded},
	} {
		cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
			switch {
			case strings.HasSuffix(r.URL.Path, "/newest"): // it has failed on its source
				return http.StatusOK, `{"instanceAction": {"events": [{"event": "compute_resize_instance", "result": "Error"}]}}`
			case strings.HasSuffix(r.URL.Path, "/older"):
				return http.StatusOK, `{"instanceAction": {"events": [` + c.event + `]}}`
			}
			return http.StatusOK, `{"instanceActions": [{"action": "` + c.newest + `", "request_id": "newest"},
				{"action": "migrate", "request_id": "older"}]}`
		}))
		if got, err := openstack.NewNova(cloud, somewhere).LastMove(t.Context(), "s"); err != nil || got != c.want {
			t.Errorf("%s after %s: got %d, %v; want %d", c.newest, c.event, got, err, c.want)
		}
	}
}

func TestOnlyAGuestWithDiagnosticsRuns(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]string{http.StatusOK: "true false", http.StatusConflict: "false false", http.StatusForbidden: "false true"} {
		runs, err := openstack.NewNova(always(status, `{"state": "running"}`), somewhere).GuestRuns(t.Context(), "s")
		if got := fmt.Sprint(runs, err != nil); got != want {
			t.Errorf("after status %d: got %t, %v", status, runs, err)
		}
	}
}

func TestFailedAndInactiveBindingsAreListed(t *testing.T) {
	t.Parallel()
	cloud := cloudOf(answers(func(r *http.Request, _ string) (int, string) {
		if strings.HasSuffix(r.URL.Path, "/p/bindings") {
			return http.StatusOK, `{"bindings": [{"host": "c1", "status": "ACTIVE"}, {"host": "c2", "status": "INACTIVE"}]}`
		}
		return http.StatusOK, `{"ports": [{"id": "p", "binding:host_id": "c1", "binding:vif_type": "binding_failed", "binding:vnic_type": "direct"}]}`
	}))
	cloud.Neutron = somewhere
	got, err := openstack.NewNova(cloud, somewhere).Bindings(t.Context(), "s")
	want := []instances.Binding{{Port: "p", Host: "c1", Failed: true, Passthrough: true}, {Port: "p", Host: "c2", Inactive: true}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
