//go:build disaster

package disaster_test

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// exitData is the exit code of an agent whose data directory cannot be used.
const exitData = 8

// ends waits until an agent has ended by itself, because it cannot use its data directory.
func (d *deployment) ends(n *devcluster.Agent) {
	d.Helper()
	d.Await(n.Name+" refuses its data directory", func() error {
		if code, exited := n.Exited(); code != exitData {
			return fmt.Errorf("exited: %v, with code %d", exited, code)
		}
		return nil
	})
}

// silent matches the line of recover about a node that does not answer, with its last answer.
var silent = regexp.MustCompile(`node2 +yes +- +- +20[0-9-]+ [0-9:]+Z +connection refused`)

// Two of three nodes are lost. The third continues the deployment. When the lost ones are
// found again, they are a majority of the old deployment, and must not act as one.
func TestTwoOfThreeNodesAreLost(t *testing.T) {
	t.Parallel()
	d := found(t, 3)
	one, two, three := d.Nodes[0], d.Nodes[1], d.Nodes[2]
	before := d.volume(one, "before")
	d.Kill(two, three)
	d.AwaitOutput(one, exitNoLeader, "lockstep state recover CONFIG", "status")
	d.refused(one, exitData, "another process uses it", "state", "recover", one.Config)
	d.Stop(one)
	d.refused(one, 2, "--yes", "state", "recover", one.Config)
	if _, out := d.Try(one, "state", "recover", one.Config); !silent.MatchString(out) {
		t.Errorf("recover does not say since when node2 is silent:\n%s", out)
	}
	d.Run(one, "state", "recover", one.Config, "--yes", "--reason", "fire at site A")
	d.Start(one)
	d.allCurrent(one)
	after := d.volume(one, "after")
	d.has(one, before, after)
	if out := d.Run(one, "status", "--verbose"); !strings.Contains(out, "fire at site A") {
		t.Errorf("the recovery is not shown:\n%s", out)
	}

	d.Start(two, three)
	for _, n := range []*devcluster.Agent{two, three} {
		d.ends(n)
		log, err := os.ReadFile(n.Log)
		if err != nil || !strings.Contains(string(log), "recovered without node") {
			t.Errorf("%s does not say why it ended: %v", n.Name, err)
		}
	}
	d.Lose(two, three)
	d.Start(two, three)
	d.allCurrent(one, two, three)
	d.has(two, before, after)
}

// Three of five nodes are lost. Only the survivor with the newest data may continue.
func TestThreeOfFiveNodesAreLost(t *testing.T) {
	t.Parallel()
	d := found(t, 5)
	one, two := d.Nodes[0], d.Nodes[1]
	d.Kill(one)
	last := d.volume(two, "last")
	d.Lose(d.Nodes[2:]...)
	d.Await("recover names the node with newer data", func() error { // node2 may have led, and takes a moment to notice that it lacks a majority
		code, out := d.Try(one, "state", "recover", one.Config, "--yes")
		if code != exitRefused {
			t.Fatalf("an older copy was recovered: exit code %d\n%s", code, out)
		}
		if !strings.Contains(out, "node node2 has newer data: run this command there") {
			return errors.New(out)
		}
		return nil
	})
	d.Stop(two)
	d.Run(two, "state", "recover", two.Config, "--yes")
	d.Start(two)
	d.allCurrent(two)
	d.has(two, last)
	d.Lose(one)
	d.Start(one)
	d.allCurrent(one, two)
}
