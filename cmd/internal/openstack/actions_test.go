package openstack_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/cmd/internal/openstack"
)

func TestOnlyAPinMakesAMoveNameAZoneOrBypassTheScheduler(t *testing.T) {
	t.Parallel()
	const pinned = `{"conflictingRequest": {"message": "Host \"b1\" is not in the availability zone \"az1\"."}}`
	for _, tt := range []struct {
		action      instances.Action
		status      int // of the first request, and of all that read
		answer, ask string
	}{
		{instances.Unshelve, 202, "", `2.91 {"unshelve":{"host":"b1"}}`},
		{instances.Unshelve, 409, "it is in task_state unshelving", `2.91 {"unshelve":{"host":"b1"}}`},
		{instances.Unshelve, 409, pinned, `2.91 {"unshelve":{"availability_zone":"az2","host":"b1"}}`},
		{instances.Unshelve, 406, "", `2.77 {"unshelve":{"availability_zone":"az2"}}`},
		{instances.Evacuate, 406, "", `2.59 {"evacuate":{"force":true,"host":"b1"}}`},
		{instances.Evacuate, 200, `{"server": {"pinned_availability_zone": "az1"}}`, `2.59 {"evacuate":{"force":true,"host":"b1"}}`},
		{instances.Evacuate, 200, `{"server": {"pinned_availability_zone": null}}`, `2.59 {"evacuate":{"host":"b1"}}`},
		{instances.Evacuate, 200, `{"server": {"pinned_availability_zone": "az1"}, "allocations": {"a": {}, "b": {}}}`, `2.59 {"evacuate":{"host":"b1"}}`},
		{instances.Migrate, 202, "", `2.59 {"migrate":{"host":"b1"}}`},
	} {
		last := ""
		cloud := cloudOf(answers(func(r *http.Request, body string) (int, string) {
			first := last == "" || r.Method == http.MethodGet
			if last = strings.TrimPrefix(r.Header.Get("OpenStack-API-Version"), "compute ") + " " + body; first {
				return tt.status, tt.answer
			}
			return http.StatusAccepted, ""
		}))
		cloud.Placement = somewhere
		nova := openstack.NewNova(cloud, somewhere)
		if err := nova.Place(t.Context(), "s", tt.action, instances.Destination{Host: "b1", Zone: "az2", Force: true}); last != tt.ask {
			t.Errorf("after %d %s: asked %s, %v; want %s", tt.status, tt.answer, last, err, tt.ask)
		}
	}
}

func TestAnEvacuationThatMustNotBootIsNotRepeatedWithAnOlderMicroversion(t *testing.T) {
	t.Parallel()
	asked := 0
	cloud := cloudOf(answers(func(*http.Request, string) (int, string) {
		asked++
		return http.StatusNotAcceptable, ""
	}))
	to := instances.Destination{Stopped: true, OnlyStopped: true}
	err := openstack.NewNova(cloud, somewhere).Place(t.Context(), "s", instances.Evacuate, to)
	if asked != 1 || !errors.Is(err, instances.ErrWouldBoot) {
		t.Errorf("got %v after %d requests", err, asked)
	}
}

func TestAnEvacuationLeavesAServerStoppedWhereNovaCan(t *testing.T) {
	t.Parallel()
	const stopped, running = `2.95 {"evacuate":{}}`, `2.59 {"evacuate":{}}`
	for status, want := range map[int][]string{200: {stopped}, 503: {stopped}, 406: {stopped, running}, 400: {stopped, running}} {
		var asked []string
		cloud := cloudOf(answers(func(r *http.Request, body string) (int, string) {
			asked = append(asked, strings.TrimPrefix(r.Header.Get("OpenStack-API-Version"), "compute ")+" "+body)
			if len(asked) == 1 {
				return status, ""
			}
			return http.StatusOK, ""
		}))
		err := openstack.NewNova(cloud, somewhere).Place(t.Context(), "s", instances.Evacuate, instances.Destination{Stopped: true})
		if !slices.Equal(asked, want) || (err != nil) != (status == 503) {
			t.Errorf("after %d: asked %s, %v; want %s", status, asked, err, want)
		}
	}
}
