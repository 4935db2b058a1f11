//go:build terminal

package terminal_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/lockstep-storage/lockstep/api/client"
)

// withSteps restarts the nodes with a step before and one after each failover. Both run one
// program, which fails unless it can remove the returned file.
func (d *deployment) withSteps() (repaired string) {
	program := filepath.Join(d.TempDir(), "step")
	script := "#!/bin/sh\nrm \"$0.ok\" && exit\necho 'message: the router does not answer'\nexit 1\n"
	err := os.WriteFile(program, []byte(script), 0o700)
	for _, n := range d.Nodes {
		d.kill(n.Name)
		path := filepath.Join(n.Dir, "lockstep.yaml")
		config, readErr := os.ReadFile(path)
		config = fmt.Appendf(config, "steps:\n- {name: flush, when: before, exec: %[1]q}\n- {name: dns, when: after, exec: %[1]q}\n", program)
		err = errors.Join(err, readErr, os.WriteFile(path, config, 0o600))
	}
	if err != nil {
		d.Fatal(err)
	}
	d.start("node1", "node2", "node3")
	d.whole()
	return program + ".ok"
}

func TestTheAdviceLeadsPastFailedSteps(t *testing.T) {
	d := found(t)
	repaired := d.withSteps()
	see := func(name, command, site, state string, texts ...string) {
		t.Helper()
		d.see(moment{name: name, command: command, shows: func(truth) []string { return texts }, when: func(now truth) bool {
			r := now.cluster.Run
			return now.cluster.ActiveBackendID == site && (r == nil && state == "" || r != nil && r.State == state)
		}})
	}
	advised := func(verb string) string {
		_, rest, _ := strings.Cut(d.screen.text(), "lockstep history runs "+verb)
		line, _, _ := strings.Cut(rest, "\n")
		return "lockstep history runs " + verb + line + "; echo code $?"
	}
	request := "lockstep failover " + d.Name + " site-b --mode planned --enable"
	see("The plan names the steps.", request+" --dry-run; echo code $?", "default", "", "steps ok", "flush", "code 0\n")
	d.screen.enter(request + " --wait; echo code $?")
	see("The first step fails.", "", "default", client.RunStopped, "the router does not answer", "code 1\n")
	see("The status says so, too.", "lockstep status --verbose", "default", client.RunStopped, "failovers 0 unfinished", "stopped at step flush, without a switch to site-b", prompt)
	if err := os.WriteFile(repaired, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d.screen.enter(advised("retry"))
	see("After a retry, the last step fails.", "", "site-b", client.RunStopped, "switched to site-b", "stopped at step dns:", "code 4\n")
	d.screen.enter(advised("skip"))
	see("The operator is asked.", "", "site-b", client.RunStopped, "as if step dns had succeeded", "to continue:")
	d.screen.answer(d.Name)
	see("The run ends.", "", "site-b", client.RunDone, "step enable: done", "code 0\n")
	see("Its record has each step.", "lockstep history runs show latest", "site-b", client.RunDone, "flush before done", "dns after skipped")
}
