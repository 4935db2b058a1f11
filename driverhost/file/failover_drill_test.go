package file_test

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/driverhost/file"
)

// drilled returns a backend whose volumes a and b have data and replicas, and a drill of both.
func drilled(t *testing.T) (*backend, *file.Driver, driverhost.DrillRequest) {
	t.Helper()
	b := newBackend(t, secondary, third)
	d := b.open("n1", primary)
	use(t, primary, epoch(1), d)
	req := driverhost.DrillRequest{Token: epoch(1), ID: "d1", Target: secondary, Volumes: []driverhost.Volume{replicated("a"), replicated("b")}}
	for i, v := range req.Volumes {
		create(t, d, epoch(1), v)
		write(t, b.volume(primary, v.ID), block, pattern(byte(i)))
	}
	b.synced(d, secondary)
	b.synced(d, third)
	return b, d, req
}

func TestDrillCopiesReplicasAndLeavesNothing(t *testing.T) {
	t.Parallel()
	b, d, req := drilled(t)
	forgotten := req
	forgotten.ID, forgotten.Target = "d0", third
	must(t, failure(d.BeginDrill(t.Context(), forgotten)))
	copies, err := d.BeginDrill(t.Context(), req)
	must(t, err)
	for i, c := range copies {
		if c.Problem != "" || !c.Follows || !c.Equal || !c.Writable || c.Compared != gib || c.Age < 0 || c.Age > time.Minute {
			t.Errorf("got %+v", c)
		}
		same(t, c.Location, b.volume(primary, req.Volumes[i].ID))
		write(t, c.Location, block, pattern(9))
		same(t, b.replica(secondary, req.Volumes[i].ID), b.volume(primary, req.Volumes[i].ID))
	}
	back := b.away(secondary)
	if err := d.EndDrill(t.Context(), req); err == nil {
		t.Error("the clean-up succeeds without its site")
	}
	back()
	must(t, d.EndDrill(t.Context(), req))
	for _, site := range []string{secondary, third} {
		if left, err := os.ReadDir(b.path(site, "drills")); err != nil || len(left) > 0 {
			t.Errorf("%s has %v, %v", site, left, err)
		}
	}
}

func TestDrillNamesAFaultyReplicaAndPredictsTheFailover(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(*backend){
		"is damaged": func(b *backend) {
			must(b.t, os.Chmod(b.replica(secondary, "b"), 0o600))
			write(b.t, b.replica(secondary, "b"), block+7, []byte("rot"))
		},
		"no complete replica":  func(b *backend) { must(b.t, os.Remove(b.replica(secondary, "b"))) },
		"no longer replicated": func(b *backend) { must(b.t, os.Remove(b.path(primary, "meta", "volume-b"))) },
	} {
		b, d, req := drilled(t)
		must(t, d.Close()) // or it would mend the replica
		spoil(b)
		b.cfg.ReplicationInterval = time.Hour
		d = b.open("n2", primary)
		copies, err := d.BeginDrill(t.Context(), req)
		must(t, err)
		if copies[0].Problem != "" || !strings.Contains(copies[1].Problem, want) {
			t.Errorf("got %+v, want %q only for b", copies, want)
		}
		b.away(primary)
		res, err := failover(t.Context(), d, epoch(2), secondary, req.Volumes...)
		must(t, err)
		for i, v := range res.Volumes {
			if followed := v.Error == ""; followed != copies[i].Follows {
				t.Errorf("%s: the drill said %+v, and the failover %+v", want, copies[i], v)
			}
		}
	}
}

func TestDrillSparesTheReserveOfItsTarget(t *testing.T) {
	t.Parallel()
	b, d, req := drilled(t)
	req.Reserve = 1
	wantErr(t, failure(d.BeginDrill(t.Context(), req)), syscall.ENOSPC)
	missing(t, b.path(secondary, "drills", req.NameOf(req.Volumes[0])))
}
