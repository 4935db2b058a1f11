//go:build disaster

package disaster_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// causesAre waits until lockstep protection gives each volume a cause, or none, and ends with an exit code.
func (d *deployment) causesAre(at *devcluster.Agent, code int, want map[string]string) {
	d.Helper()
	d.Await(fmt.Sprint("the causes are ", want), func() error {
		exit, out := d.Try(at, "protection", "--all", "-o", "json")
		var p client.Protection
		err := json.NewDecoder(strings.NewReader(out)).Decode(&p)
		got := map[string]string{}
		for _, v := range p.Volumes {
			got[v.Name] = v.Cause.Code
		}
		if err != nil || exit != code || !maps.Equal(got, want) {
			return fmt.Errorf("exit code %d\n%s", exit, out)
		}
		return nil
	})
}

// The witness has no driver, so it answers from what the members have told it.
func TestProtectionForetellsAForcedFailover(t *testing.T) {
	t.Parallel()
	d := foundAt(t, "default", "site-b", witness)
	first, at := d.Nodes[0], d.Nodes[2]
	d.volume(at, "db")
	d.causesAre(at, 0, map[string]string{"db": ""})
	d.Run(at, "volume", "create", "--size", "1", "--type", "__DEFAULT__", "--name", "scratch", "--wait")
	d.causesAre(at, 10, map[string]string{"db": "", "scratch": "unreplicated"})
	d.refused(at, 10, "1 volume is not protected.", "protection", cluster)

	d.Must(os.Rename(d.Path("site-b"), d.Path("away")))
	d.volume(at, "late")
	d.causesAre(at, 10, map[string]string{"db": "target_lost", "late": "target_lost", "scratch": "unreplicated"})
	d.burn(first)
	d.Must(os.Rename(d.Path("away"), d.Path("site-b")))
	d.causesAre(at, 10, map[string]string{"db": "source_lost", "late": "never_copied", "scratch": "unreplicated"})

	d.refused(at, 4, "", "failover", cluster, "site-b", "--yes", "--wait")
	d.has(at, "db")
	d.causesAre(at, 10, map[string]string{"db": "target_lost", "late": "left_behind", "scratch": "left_behind"})

	// No member measures site-b any more, so a node that restarts can get its past only from the other one.
	for _, n := range d.Nodes[1:] {
		d.Stop(n)
		d.Start(n)
		d.Await(n.Name+" knows the lag from before the failover", func() error {
			h, err := d.client(n).LagHistory(t.Context(), cluster)
			if err == nil && !slices.ContainsFunc(h.Sites, func(s client.SiteLag) bool { return s.BackendID == "site-b" && len(s.Seconds) > 0 }) {
				err = fmt.Errorf("got %+v", h)
			}
			return err
		})
	}
	if page := d.get(at, "/ui/clusters/"+cluster); !strings.Contains(page, "site-b was up to") {
		t.Errorf("the page lacks the lag of site-b:\n%s", page)
	}
}
