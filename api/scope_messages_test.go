package api_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/internal/apitest"
	"github.com/lockstep-storage/lockstep/fsm"
)

const (
	secretNamed     = "5ec2e708-0000-4000-8000-000000000008" // an instance with the planted name
	secretNamedDisk = "5ec2e709-0000-4000-8000-000000000009" // its volume
	secretDeleted   = "5ec2e70a-0000-4000-8000-00000000000a" // unknown to the state

	passedDrillID = "00000000-0000-4000-8000-0000000000d2"
	twinDrillID   = "00000000-0000-4000-8000-0000000000d3"

	plantedName = "secret-a\" secret-b) (secret-c, first secret-d: secret-e\nsecret-f\\"

	planPath = "/v1/servers/plan?mode=forced&backend_id=site-b&cluster=" + apitest.ClusterAA
)

// The stored texts of these tests have words that no release uses, so the filter cannot know them.
func TestNoMessageOfADrillOrAPlanNamesAnotherProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTwoProjects(t)
		c.plantInstance(plantedName)
		c.passDrill(plantedName)
		c.failTwin(plantedName)
		c.failReplicas(plantedName)

		c.wantNoSecret()
		c.wantShown(map[string]string{
			planPath:                    "an instance has a bad property, which blocks no recovery: correct it",
			"/v1/protection":            "an instance has a bad property",
			"/v1/clusters":              `"caveat":"1 volume would stay behind`,
			"/v1/runs/" + drillID:       "2 replicas did not pass",
			"/v1/runs/" + twinDrillID:   "1 test instance did not pass",
			"/v1/runs/" + passedDrillID: `"warnings":["(hidden`,
		})
		c.wantOwnDetail("/v1/runs/"+drillID, "our copy is short")
		c.wantOwnDetail("/v1/protection/volumes/"+ourVolume, "our copy is short")
		c.wantOwnDetail("/v1/protection/instances/"+ourServer, "our copy is short")
	})
}

func TestNoMessageOfARunNamesAnotherProject(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTwoProjects(t)
		list := c.blockFailover(plantedName)
		if _, text := c.get(auth.RoleReader, "/v1/runs/"+failoverID); secretText.MatchString(text) {
			t.Errorf("a waiting step shows a reader %s", secretText.FindString(text))
		}

		c.node.Do(t, fsm.EndStep{Task: list})
		c.wantNoSecret()
		c.wantShown(map[string]string{
			"/v1/runs/" + failoverID:      "the step could not finish for 1 instance",
			"/v1/failovers/" + failoverID: "lockstep history runs show " + failoverID,
		})
		c.wantOwnDetail("/v1/runs/"+failoverID, `our \"web\" is slow`)
	})
}

func TestAReaderGetsTheCausesOfOtherProjectsByCode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := newTwoProjects(t)
		c.wantShown(map[string]string{"/v1/protection": "instances of other projects have the cause no_volumes"})
		c.wantShown(map[string]string{"/v1/protection": "the volume is not replicated"})
	})
}

func (c *twoProjects) wantOwnDetail(path, want string) {
	c.t.Helper()
	if _, text := c.get(auth.RoleReader, path); !strings.Contains(text, want) {
		c.t.Errorf("%s does not show a reader %q: %s", path, want, text)
	}
}

// plantInstance adds an instance about which every plan warns, and its volume.
func (c *twoProjects) plantInstance(name string) {
	c.node.Do(c.t, fsm.CreateVolume{Volume: fsm.Volume{
		ID: secretNamedDisk, Name: name, ProjectID: secretProject, Size: 1,
		Cluster: apitest.ClusterAA, Host: "vol1@aa", Replicated: true,
	}})
	c.node.Locate(c.t)
	err := c.nova.Add(instances.Server{
		ID: secretNamed, Name: name, Project: secretProject, Host: "c1", State: instances.Active,
		Volumes: []string{secretNamedDisk}, Metadata: map[string]string{"lockstep:priority": "high"},
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

// endStep ends the next step of the open drill with a report and an output.
func (c *twoProjects) endStep(report fsm.ReportDrill, output string) {
	report.Task = c.node.ClaimStep(c.t)
	c.node.Do(c.t, report, fsm.EndStep{Task: report.Task, Message: output})
}

// passDrill stores warnings in both places that log formats have for them.
func (c *twoProjects) passDrill(name string) {
	c.node.Do(c.t, fsm.RequestDrill{ID: passedDrillID, Cluster: apitest.ClusterAA, Target: "site-b"})
	equal := fsm.DrilledVolume{ID: secretNamedDisk, Name: name, Copied: true, Writable: true, Equal: true}
	c.endStep(fsm.ReportDrill{Chosen: 1, Volumes: []fsm.DrilledVolume{equal}}, "secret-word")
	c.endStep(fsm.ReportDrill{
		Warnings:       []string{"beware of " + name, "secret-word"},
		StayingVolumes: fsm.Stragglers{Count: 1, Named: []fsm.Straggler{{ID: secretDeleted, Name: name, Why: name}}},
	}, "look at "+name)
	c.finishDrill()
}

func (c *twoProjects) failTwin(name string) {
	twin := fsm.Twin{Server: secretNamed, Name: name, Disks: []fsm.TwinDisk{{ID: "copy", Volume: secretNamedDisk}}}
	c.node.Do(c.t, fsm.RequestDrill{
		ID: twinDrillID, Cluster: apitest.ClusterAA, Target: "site-b",
		Boot: &fsm.Boot{Within: time.Minute, Twins: []fsm.Twin{twin}},
	})
	c.endStep(fsm.ReportDrill{Chosen: 1, Volumes: []fsm.DrilledVolume{{ID: secretNamedDisk, Copied: true}}}, "")
	c.endStep(fsm.ReportDrill{}, "")
	c.endStep(fsm.ReportDrill{Twin: fsm.TwinNews{Server: secretNamed, Problem: name + " hangs"}}, "")
	c.finishDrill()
}

// finishDrill ends the remaining steps of the open drill.
func (c *twoProjects) finishDrill() {
	for {
		if _, isOpen := c.node.Known().OpenDrill(apitest.ClusterAA); !isOpen {
			return
		}
		c.node.Do(c.t, fsm.EndStep{Task: c.node.ClaimStep(c.t)})
	}
}

// failReplicas fails a drill, whose error names a volume that is gone. A volume of the caller fails too.
func (c *twoProjects) failReplicas(name string) {
	const first = "00000000-0000-4000-8000-000000000000" // sorts before the caller's volume
	c.node.Do(c.t, fsm.RequestDrill{ID: drillID, Cluster: apitest.ClusterAA, Target: "site-b"})
	c.node.TestDrill(c.t,
		fsm.DrilledVolume{ID: first, Name: name, Copied: true, Problem: "cannot read " + name},
		fsm.DrilledVolume{ID: ourVolume, Name: "our-data", Copied: true, Problem: "our copy is short"})
	c.finishDrill()
}

// blockFailover returns the first step of a planned failover. Once that step ends, the failover shows its error.
func (c *twoProjects) blockFailover(name string) fsm.StepTask {
	c.node.Do(c.t, fsm.RequestFailover{
		ID: failoverID, Cluster: apitest.ClusterAA, Target: "site-b", Mode: fsm.Planned,
		Attached: true, Run: &fsm.RunOptions{Servers: true},
	})
	list := c.node.ClaimStep(c.t)
	c.node.Do(c.t, fsm.ReportServers{Task: list, Fault: "waiting for " + name, Servers: []fsm.RunServer{
		{ID: ourServer, Name: "our-web", Project: apitest.Project, State: fsm.ServerWaiting, Problem: `our "web" is slow`},
		{ID: secretNamed, Name: name, Project: secretProject, State: fsm.ServerBlocked, Problem: name},
	}})
	return list
}
