//go:build disaster

package disaster_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// burn destroys the storage of the primary site, and the nodes beside it.
func (d *deployment) burn(nodes ...*devcluster.Agent) {
	d.Helper()
	d.Lose(nodes...)
	d.Must(os.RemoveAll(d.Path("default")))
}

// proved checks that the audit files of nodes prove what happened in the last failover.
func (d *deployment) proved(nodes ...*devcluster.Agent) {
	d.Helper()
	page := d.Path("postmortem.md")
	d.Must(os.WriteFile(page, []byte(d.Run(nodes[0], "history", "failovers", "export", "latest")), 0o600))
	for _, n := range nodes {
		d.AwaitOutput(n, 0, "", "security", "audit", "verify", filepath.Join(n.Data, "audit"), "--export", page) // a node records the end within a second
	}
}

// The site with the majority of the nodes burns down. An operator recovers the deployment at
// the other site, and then fails over.
func TestSiteIsLostWithTheMajority(t *testing.T) {
	t.Parallel()
	d := foundAt(t, "a", "a", "b")
	b := d.Nodes[2]
	d.volume(b, kept)
	d.AwaitOutput(b, 0, "site-b after a repair following", "cluster", "show", cluster) // no quorum would survive
	d.refused(b, 9, "", "node", "quorum", "simulate", "--lose", "a")
	d.burn(d.Nodes[:2]...)
	d.refused(b, 6, "no leader", "failover", cluster, "site-b", "--yes")
	d.Stop(b)
	d.Run(b, "state", "recover", b.Config, "--yes", "--reason", "site a is lost")
	d.Start(b)
	d.AwaitOutput(b, 0, "", "failover", cluster, "site-b", "--yes", "--wait")
	d.has(b, kept)

	// The surviving site confirms the owner. Without Nova, only the operator knows the attachments.
	d.Await("only the use is in doubt", func() error {
		if out := d.Run(b, "state", "confirm"); !strings.Contains(out, kept) || strings.Contains(out, "owner") {
			return errors.New(out)
		}
		return nil
	})
	d.refused(b, exitRefused, "lockstep state confirm", "volume", "delete", kept)
	d.Run(b, "state", "confirm", "--all", "--yes")
	d.Run(b, "volume", "delete", kept)
}

// All nodes move to other addresses at once, as after a move to another network.
func TestAllAddressesChange(t *testing.T) {
	t.Parallel()
	d := found(t, 3)
	kept := d.volume(d.Nodes[0], "kept")
	d.Stop(d.Nodes...)
	for _, n := range d.Nodes {
		d.configure(n, len(d.Nodes))
	}
	d.Start(d.Nodes...)
	d.allCurrent(d.Nodes...)
	d.has(d.Nodes[2], kept)
}
