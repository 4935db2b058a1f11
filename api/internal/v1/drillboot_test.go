package v1_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api"
	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/api/operator/advice"
	"github.com/lockstep-storage/lockstep/fsm"
)

const dbID, production = "00000000-0000-4000-8000-0000000000db", "00000000-0000-4000-8000-00000000abcd"

// originals is a Nova in which only db can have a twin.
type originals struct{ instances.Compute }

func (originals) Servers(context.Context, time.Time) ([]instances.Server, time.Time, error) {
	return []instances.Server{{ID: dbID, Name: "db"}, {Name: dbID}, {ID: "mixed", Name: "mixed"}, {Name: "local"}, {Name: "web"}, {Name: "web"}}, time.Time{}, nil
}

func (originals) Server(_ context.Context, id string) (instances.Server, error) {
	return instances.Server{ID: id}, nil
}

func (originals) TwinOf(_ context.Context, id string) (fsm.Twin, error) {
	return fsm.Twin{Server: id, Disks: map[string][]fsm.TwinDisk{dbID: {{Volume: "drilled"}}, "mixed": {{Volume: "drilled"}, {Volume: "plain"}}}[id]}, nil
}

func (originals) Networks(context.Context, string) ([]string, error) {
	return []string{production}, nil
}

func TestOnlySoundTwinsOpenADrill(t *testing.T) {
	t.Parallel()
	n := apitest.NewNode(t)
	n.Drillable(t)
	n.Do(t, fsm.AnnounceSteps{Host: "vol1@aa", Offer: fsm.Offer{Nova: true}})
	c := goClient(t, apitest.NewServer(t, n, func(cfg *api.Config) { cfg.Compute = originals{} }))
	drill := func(b client.DrillBoot) (client.Run, error) {
		return c.RequestDrill(t.Context(), client.DrillRequest{Cluster: apitest.ClusterAA, BackendID: "site-b", Boot: &b}, "")
	}
	db := []string{"db", dbID}
	for want, b := range map[string]client.DrillBoot{
		"servers":                  {Servers: []string{}},
		"matches 0 instances":      {Servers: []string{"bd"}},
		"matches 2 instances":      {Servers: []string{"web"}},
		"local root disk":          {Servers: []string{"local"}},
		"the volume plain":         {Servers: []string{"mixed"}},
		"is a network of instance": {Servers: db, Network: strings.ToUpper(production)},
		"is not an id":             {Servers: db, Network: "auto"},
		"missing closing":          {Servers: db, Expect: "("},
		"an empty console":         {Servers: db, Expect: "login:|"},
		"boot.timeout":             {Servers: db, Timeout: "7h"},
	} {
		if _, err := drill(b); err == nil || !strings.Contains(strings.ToLower(err.Error()), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if d := must(drill(client.DrillBoot{Servers: db, Network: dbID})).Drill; len(d.Twins) != 1 || d.Twins[0].Server != dbID || d.Boot.Timeout != "10m" {
		t.Errorf("got %+v with %+v", d.Twins, d.Boot)
	}
}

func TestADrillWithDoubtsIsNotGreen(t *testing.T) {
	t.Parallel()
	for want, tt := range map[string]struct {
		found fsm.ReportDrill
		end   fsm.EndStep
	}{
		"but 2 instances would stay behind":          {found: fsm.ReportDrill{StayingServers: fsm.Stragglers{Count: 2}}},
		"but the readiness of 1 instance is unknown": {found: fsm.ReportDrill{UnknownServers: fsm.Stragglers{Count: 1}}},
		"but no fence: mend it, with 1 more warning": {found: fsm.ReportDrill{Warnings: []string{"no fence: mend it", "no Nova"}}},
		"but no Nova":           {end: fsm.EndStep{Message: "no Nova"}},
		"but it has no dry run": {end: fsm.EndStep{Failed: true}},
	} {
		n := apitest.NewNode(t)
		n.Drillable(t)
		n.Do(t, fsm.RequestDrill{ID: dbID, Cluster: apitest.ClusterAA, Target: "site-b"})
		n.Do(t, fsm.EndStep{Task: n.ClaimStep(t)})
		task := n.ClaimStep(t)
		tt.found.Task, tt.end.Task = task, task
		n.Do(t, tt.found, tt.end)
		cl := must(goClient(t, apitest.NewServer(t, n)).Cluster(t.Context(), apitest.ClusterAA))
		for _, said := range []advice.Sentence{advice.Run(*cl.Drill), advice.Drilled(cl.Promise.Sites[0])} {
			if said.Level != advice.Warn || !strings.Contains(said.Text, want) {
				t.Errorf("got %+v, want %q", said, want)
			}
		}
	}
}
