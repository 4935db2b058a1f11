package drills_test

import (
	"context"
	"testing"

	"github.com/lockstep-storage/lockstep/api/instances"
	"github.com/lockstep-storage/lockstep/api/instances/novatest"
	"github.com/lockstep-storage/lockstep/api/instances/room"
	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

// novaWithActions has the same list of actions for each instance.
type novaWithActions struct {
	*novatest.Sites

	actions []instances.ActionRecord
}

func (n *novaWithActions) Actions(context.Context, string) ([]instances.ActionRecord, error) {
	return n.actions, nil
}

// bootFromImage adds an instance whose only disk is one that Nova keeps.
func (w *world) bootFromImage(sites *novatest.Sites, id string, stage fsm.DiskStage) {
	if err := sites.Add(instances.Server{ID: id, Name: id, Host: "a", State: instances.Active, LocalDisk: true, Flavor: room.Flavor{MemoryMB: 1}}); err != nil {
		w.Fatal(err)
	}
	w.recordRootDisk(id, stage, "none")
}

func (w *world) recordRootDisk(id string, stage fsm.DiskStage, generation string) {
	w.do(fsm.RecordDisks{
		Host: member, Epoch: 1, Owner: fsm.DiskOwner{ID: id, Name: "name-" + id, Host: "a", Stage: stage, Generation: generation},
		Disks: []fsm.FoundDisk{{ID: id + "-root", Name: id + "_disk", Size: 1, Replicated: stage != fsm.DisksFlattening}},
	})
}

func TestForecastCountsInstancesThatHaveOnlyNovasDisks(t *testing.T) {
	t.Parallel()
	inWorld(t, 3, func(w *world) {
		sites := w.withSites(fsm.Abilities{Zones: perSite("az1", "az2"), Disks: true}, 9)
		w.bootFromImage(sites, "fine", fsm.DisksReplicated)
		w.bootFromImage(sites, "vault", fsm.DisksReplicated)
		sites.Edit("vault", func(g *novatest.Guest) { g.TPM = true })
		w.bootFromImage(sites, "flattening", fsm.DisksFlattening)
		w.bootFromImage(sites, "copying", fsm.DisksCopying)
		d := w.drill(fsm.DrillOptions{}).Drill
		if got, want := names(d.StayingServers)+"|"+names(d.UnknownServers), "flattening vault|copying"; got != want {
			w.Errorf("got %q, want %q: %+v", got, want, d)
		}
		if found, _ := d.Finding("fine-root"); found.Name != "name-fine_disk" || !found.Copied {
			w.Errorf("got %+v", found)
		}
	})
}

func TestADiskThatNovaChangesFailsNoDrill(t *testing.T) {
	t.Parallel()
	edit := func(change func(*novatest.Guest)) func(*world, *novaWithActions) {
		return func(_ *world, nova *novaWithActions) { nova.Edit("app", change) }
	}
	for name, change := range map[string]func(*world, *novaWithActions){
		"unchanged":  func(*world, *novaWithActions) {},
		"deleted":    edit(func(g *novatest.Guest) { g.State = instances.Deleted }),
		"shelved":    edit(func(g *novatest.Guest) { g.State = instances.Offloaded }),
		"rebuilding": edit(func(g *novatest.Guest) { g.Task = "rebuilding" }),
		"resized": func(_ *world, nova *novaWithActions) {
			nova.actions = []instances.ActionRecord{{Name: "resize", Request: "req-2"}}
		},
		"recorded": func(w *world, _ *novaWithActions) { w.recordRootDisk("app", fsm.DisksReplicated, "req-2") },
	} {
		inWorld(t, 3, func(w *world) {
			nova := &novaWithActions{Sites: w.withSites(fsm.Abilities{Zones: perSite("az1", "az2"), Disks: true}, 9)}
			w.runner.Compute = nova
			w.bootFromImage(nova.Sites, "app", fsm.DisksReplicated)
			w.spoil["app-root"] = func(c *driverhost.DrillCopy) {
				change(w, nova)
				c.Equal = false
				c.Problem = "it has no replica"
			}
			run := w.drill(fsm.DrillOptions{})
			mustFail := name == "unchanged"
			if isFaulty := len(w.state.SuspectsOf("app-root")) > 0; run.Passed() == mustFail || isFaulty != mustFail {
				w.Errorf("%s: passed: %t, faulty: %t", name, run.Passed(), isFaulty)
			}
		})
	}
}
