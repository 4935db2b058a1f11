//go:build clients

package clients_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/gophercloud/gophercloud/v2"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var (
	binary       = flag.String("bin", "", "absolute path of lockstep")
	withKeystone = flag.Bool("keystone", false, "log in to the Keystone that scripts/test/openstack/keystone/run has started")
)

// commandTimeout bounds one command of a client.
const commandTimeout = 2 * time.Minute

// teller runs the steps of the story.
type teller struct {
	access  access
	cluster *devcluster.Cluster
	known   *memory
	told    int // number of steps so far; each step uses the next node
}

// TestClients runs the story. It stops after the first stage with a failure, because later
// stages need the objects of earlier ones.
func TestClients(t *testing.T) {
	dir := devcluster.TestDir(t)
	args := []string{"--node-prefix", "vol", "--cluster", "mycluster", "--backend", "aa"}
	te, stages := &teller{access: noauth{}, known: newMemory()}, story()
	var k *keystone
	if *withKeystone {
		var err error
		if k, err = newKeystone(t.Context(), dir); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(k.images.Close)
		te.access, stages, args = k, k.story(), append(args, k.arguments()...)
	}
	te.cluster = devcluster.StartTest(t, *binary, dir, args...)
	te.known.sites = te.cluster.Sites
	if k != nil {
		if err := k.publish(t.Context(), te.cluster.Nodes); err != nil {
			t.Fatal(err)
		}
	}
	for _, st := range stages {
		if !t.Run(st.title, func(t *testing.T) { te.stage(t, st) }) {
			return
		}
	}
}

// stage runs all steps of a stage concurrently.
func (te *teller) stage(t *testing.T, st stage) {
	for _, s := range st.steps {
		if s.long && testing.Short() {
			continue
		}
		node := te.cluster.Nodes[te.told%len(te.cluster.Nodes)]
		te.told++
		t.Run(s.client+" "+s.command, func(t *testing.T) {
			t.Parallel()
			te.step(t, s, node)
		})
	}
}

// step runs a step, and repeats it if the step asks for that.
func (te *teller) step(t *testing.T, s step, node devcluster.Node) {
	var o output
	try := func() error {
		o = te.ask(t.Context(), s, node)
		return s.judge(o, te.known)
	}
	var err error
	if s.again {
		err = devcluster.Await(t.Context(), "the result is as expected", try)
	} else {
		err = try()
	}
	if err != nil {
		t.Errorf("at %s, with microversion %q: %v\nstandard output: %s\nstandard error: %s", node.Name, s.version, err, o.stdout, o.stderr)
	}
}

// ask runs the client of a step once.
func (te *teller) ask(ctx context.Context, s step, node devcluster.Node) output {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	s.token = te.known.expand(s.token)
	if s.do == nil {
		return te.run(ctx, s, node, split(te.known.expand(s.command)))
	}
	var client *gophercloud.ServiceClient
	if s.client == gopherClient {
		var err error
		if client, err = te.access.gopher(ctx, s, node); err != nil {
			return output{code: -1, stderr: err.Error()}
		}
	}
	got, err := s.do(ctx, client, te.known)
	if err != nil {
		return output{code: 1, stderr: complain(err)}
	}
	text, err := json.Marshal(got)
	if err != nil {
		return output{code: -1, stderr: err.Error()}
	}
	return output{stdout: string(text)}
}

// run runs the command of a step at a node.
func (te *teller) run(ctx context.Context, s step, node devcluster.Node, args []string) output {
	name := s.client
	if name == lockstepClient {
		name = *binary
	}
	cmd := exec.CommandContext(ctx, name, args...)
	var stdout, stderr bytes.Buffer
	cmd.Env, cmd.Stdout, cmd.Stderr = te.environment(s, node), &stdout, &stderr
	err := cmd.Run()
	o := output{stdout: stdout.String(), stderr: stderr.String()}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		o.code = exit.ExitCode()
	} else if err != nil {
		o.code, o.stderr = -1, err.Error()
	}
	return o
}

// environment returns the complete environment of a command. It includes nothing from the
// environment of this program except PATH.
func (te *teller) environment(s step, node devcluster.Node) []string {
	env := []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + te.cluster.Dir, "LC_ALL=C.UTF-8", "PYTHONWARNINGS=ignore",
		"OS_VOLUME_API_VERSION=" + s.version, "LOCKSTEP_ADDR=" + strings.Join(te.cluster.Addrs(""), ","),
	}
	return append(env, te.access.environment(s, node)...)
}
