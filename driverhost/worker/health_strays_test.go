package worker_test

import (
	"errors"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/driverhost"
	"github.com/lockstep-storage/lockstep/fsm"
)

func TestStray(t *testing.T) {
	bubble(t, "gets no connection, not even a kept one, while the driver reports it", func(t *testing.T) {
		n, d := hosting(t)
		for _, id := range []string{"unknown", "v", "unknown"} {
			d.mu.Lock()
			d.strays = []driverhost.Stray{{StorageID: id, OpenAt: "site-b"}}
			d.mu.Unlock()
			time.Sleep(time.Hour)
			_, err := n.connect("a")
			if r := n.host.Replication(clusterName)[0]; errors.Is(err, fsm.ErrConflict) != (id == "v") || r.Healthy == (id == "v") {
				t.Errorf("with the stray %s: got %v, and %+v", id, err, r)
			}
		}
	})
}
