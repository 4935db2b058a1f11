package drills_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestForecastWarnsOfAnUnaskedNovaAndOfStepsThatCannotStart(t *testing.T) {
	t.Parallel()
	inWorld(t, 1, func(w *world) {
		warned := func() string { return strings.Join(w.drill(fsm.DrillOptions{}).Drill.Warnings, "; ") }
		if got := warned(); got != "" {
			w.Errorf("without servers and steps: %q", got)
		}
		w.do(fsm.CreateAttachment{Attachment: fsm.Attachment{ID: "a", VolumeID: "v0", Instance: "db"}},
			fsm.AnnounceSteps{Host: member, Offer: fsm.Offer{Steps: []fsm.StepOffer{{Name: "power", Kind: fsm.StepFence, Missing: true}, {Name: "dns", Kind: fsm.StepAfter}}}})
		got := warned()
		if !strings.Contains(got, "Nova could not be asked about 1 instance") || !strings.Contains(got, "fence hook power cannot start on n1") || strings.Contains(got, "dns") {
			w.Errorf("got %q", got)
		}
	})
}

func perSite(home, target string) []fsm.KeyValue {
	return []fsm.KeyValue{{Key: "default", Value: home}, {Key: "site-b", Value: target}}
}

// withSites puts the servers db and web on host a. Host b has room for so many.
func (w *world) withSites(able fsm.Abilities, places int64) *novatest.Sites {
	sites := &novatest.Sites{
		Nova:  novatest.New(func(cmd fsm.Command) error { w.do(cmd); return nil }, "a", "b"),
		Zones: map[string]string{"a": "az1", "b": "az2"}, MemoryMB: map[string]int64{"a": 9, "b": places},
		HostAggregates: []room.Aggregate{{Name: "east", Hosts: []string{"a"}}, {Name: "west", Hosts: []string{"b"}}},
	}
	for id, volume := range map[string]string{"db": "v0", "web": "v2"} {
		if err := sites.Add(instances.Server{ID: id, Name: id, Host: "a", State: instances.Active, Volumes: []string{volume}, Flavor: room.Flavor{MemoryMB: 1}}); err != nil {
			w.Fatal(err)
		}
	}
	w.runner.Compute, able.Drill = sites, true
	w.do(fsm.ReportAbilities{Host: member, Abilities: able})
	return sites
}

func TestForecastAssumesThatTheHostsOfTheSiteAreLost(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		finds := func(want string) {
			w.Helper()
			d := w.drill(fsm.DrillOptions{}).Drill
			if got := names(d.StayingServers) + "|" + names(d.UnknownServers) + "|" + strings.Join(d.Warnings, "") + "."; !strings.Contains(got, want) {
				w.Errorf("got %q, want %q", got, want)
			}
		}
		sites := w.withSites(fsm.Abilities{Zones: perSite("az1", "az2")}, 1)
		finds("web||.")
		sites.NoPlacement = errors.New("no answer")
		finds("|db web|.")
		w.do(fsm.ReportAbilities{Host: member, Abilities: fsm.Abilities{Drill: true}})
		finds("compute_hosts")
	})
}
