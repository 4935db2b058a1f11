package disks_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

func (p *pools) moveToTrash(from pool, name string) {
	if p.trash == nil {
		p.trash = pool{}
	}
	p.trash[name] = from[name]
	delete(from, name)
}

// RetainDisk takes a mirrored image for the one that has the points.
func (s storage) RetainDisk(ctx context.Context, req request) (result, error) {
	return s.call(ctx, "retain "+req.Instance, func(d driver) (result, error) {
		if d.isTrashBroken && req.RetainAs != "" {
			return result{}, errors.New("input/output error")
		}
		name := req.Names[0]
		retained := req.RetainAs + strings.TrimPrefix(name, req.Instance)
		if deleted := d.trash[name]; deleted != nil && req.RetainAs != "" {
			deleted.mirror = 0
			d.home[retained] = deleted
			delete(d.trash, name)
		}
		if present := d.home[name]; present != nil && present.mirror != 0 {
			return d.describe(req.Instance), nil
		}
		if d.home[retained] == nil {
			return result{}, nil
		}
		return result{Disks: []driverhost.InstanceDisk{{ID: strings.ReplaceAll(retained, "_", "-"), Name: retained}}}, nil
	})
}

// takePoint gives the root disk of an instance a point in a history.
func (c *cloud) takePoint(in *instance) {
	state := c.log.Applied()
	member := slices.Collect(state.Members(cluster))[0]
	can := *member.Abilities
	can.Points = true
	for svc := range state.Members(cluster) {
		c.do(fsm.ReportAbilities{Host: svc.Host, Abilities: can})
	}

	epoch := c.cluster().Epoch
	c.do(fsm.SetPointPolicy{Cluster: cluster, Policy: fsm.PointPolicy{History: time.Hour}},
		fsm.BeginPoints{Host: member.Host, Epoch: epoch, Points: []fsm.NewPoint{{Set: in.ID, ID: "p1", Volumes: []string{state.DisksOf(in.ID)[0].ID}}}},
		fsm.ReportPoints{Host: member.Host, Epoch: epoch, Reports: []fsm.PointReport{{Set: in.ID, ID: "p1", Sites: []string{siteA, siteB}}}})
}

func TestG28_TheHistoryOutlivesTheDisk(t *testing.T) {
	for name, change := range map[string]func(*cloud, *instance){"shelve": (*cloud).shelve, "rebuild": (*cloud).rebuild, "delete": (*cloud).delete} {
		t.Run(name, func(t *testing.T) {
			withProtected(t, "i-plain", func(c *cloud, in *instance) {
				c.takePoint(in)
				var before *image
				c.locked(func() { before = c.at[siteA][in.ID+rootDisk] })
				c.tenant(func(in *instance) { change(c, in) }, in)
				c.pass(5 * time.Minute)

				state := c.log.Applied()
				stored := state.StoredVolumes(&state.PointHistory(cluster, in.ID).Points[0])
				if len(stored) != 1 || !stored[0].Retained() || stored[0].Disk.Owner.Stage != fsm.DisksReplicated {
					t.Fatalf("the point has the disks %+v, want a retained one with its replica", stored)
				}
				c.locked(func() {
					if c.at[siteA][stored[0].Name] != before || !c.at[siteB][stored[0].Name].isReplicaOf(before) {
						t.Errorf("%s is not the former root disk at both sites", stored[0].Name)
					}
				})
			})
		})
	}
}

func TestADiskThatCannotBeRetainedIsShownAndKeepsItsPoints(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.takePoint(in)
		c.locked(func() { c.isTrashBroken = true })
		c.tenant(c.rebuild, in)
		c.pass(5 * time.Minute)
		disk := c.log.Applied().DisksOf(in.ID)[0]
		if !strings.Contains(disk.Disk.Owner.Problem, "input/output error") || !c.log.Applied().HasProtectedPoints(disk.ID) {
			t.Fatalf("got %+v, want the problem, and the points", disk.Disk.Owner)
		}

		c.do(fsm.DiscardHistory{Cluster: cluster, Set: in.ID})
		c.pass(5 * time.Minute)
		c.locked(func() { c.checkIsProtected(in) })
	})
}

func TestG28_ADeselectedInstanceReplicatesUntilItsHistoryHasExpired(t *testing.T) {
	withProtected(t, "i-plain", func(c *cloud, in *instance) {
		c.takePoint(in)
		c.do(fsm.SelectDisks{Cluster: cluster, Selection: fsm.DiskSelection{Projects: []string{"another"}}})
		c.pass(5 * time.Minute)
		state := c.log.Applied()
		if len(state.DisksOf(in.ID)) == 0 || len(state.PointSets(cluster)) > 0 {
			t.Fatalf("got the disks %+v, want them recorded, and without further points", state.DisksOf(in.ID))
		}

		c.do(fsm.SetPointPolicy{Cluster: cluster})
		c.pass(5 * time.Minute)
		if left := c.log.Applied().DisksOf(in.ID); len(left) > 0 {
			t.Errorf("%+v is still recorded", left)
		}
	})
}
