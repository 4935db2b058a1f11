//go:build ceph

package rbd_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/driverhost"
)

// retain returns the name of the disk that has a point of the root disk, or "".
func (p *pointLab) retain(point, as string) string {
	p.Helper()
	req := p.requestFor(p.disks[0])
	req.Points = []string{"expired", point}
	req.RetainAs = as
	retainer, _ := p.driver.(driverhost.DiskRetainer)
	found, err := retainer.RetainDisk(p.leased(), req)
	p.must(err)
	if len(found.Disks) == 0 {
		return ""
	}
	return found.Disks[0].Name
}

func TestG28_APointOutlivesItsDiskAndTheSite(t *testing.T) {
	withPoints(t, 0, func(p *pointLab) {
		root := p.disks[0]
		id := p.usablePoint()
		want := p.content("default", id)
		p.writeEach(p.disks, "after the point")
		retained := diskNamed(uuid.NewString(), "")
		if got := p.retain(id, instanceOf(retained)); got != root.Name {
			p.Fatalf("before the rebuild, the point is in %q", got)
		}

		// The driver's own housekeeping comes first, and must leave the point in the trash.
		p.rebuild(root)
		tender, _ := p.driver.(driverhost.Tender)
		p.must(tender.Tend(p.leased(), driverhost.TendRequest{Token: p.token()}))
		if got := p.retain(id, ""); got != "" {
			p.Fatalf("without a new name, the point is in %q", got)
		}
		for range 2 {
			if got := p.retain(id, instanceOf(retained)); got != retained.Name {
				p.Fatalf("the point is in %q, want %s", got, retained.Name)
			}
		}
		p.remove(root)

		p.disks = []driverhost.Volume{retained}
		p.expectCopy(retained, id)
		p.replicate(p.requestFor(retained))
		check := p.awaitVerdict(id)
		if check.Usable != (p.content(target, id) == want) {
			p.Fatalf("got %+v, although the target has %s of %s", check, p.content(target, id), want)
		}
		if !check.Usable && p.program.name == oursWithSnapshots.name {
			return // rbd-mirror has copied the point wrongly, and the driver has noticed
		}
		if !check.Usable {
			p.Fatalf("got %+v, want the point at the target again", check)
		}

		p.loseSite()
		defer p.control("start a")
		p.tell(target, nil)
		if got := p.content(target, id); got != want {
			p.Errorf("after the site loss, the point has %s, want %s", got, want)
		}
		retained.Site = target
		p.expectCopy(retained, id)

		p.must(p.driver.DeleteVolume(p.leased(), driverhost.VolumeRequest{Token: p.token(), Volume: retained}))
		p.eventually(time.Minute, "purged", func() error {
			if left := p.toolAt(poolsOf[target], "rbd", "ls", novaPool); strings.Contains(left, retained.Name) {
				return fmt.Errorf("the pool has\n%s", left)
			}
			return nil
		})
	})
}
