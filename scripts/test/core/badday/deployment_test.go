//go:build badday

package badday_test

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
	"github.com/lockstep-storage/lockstep/scripts/internal/freeport"
)

const cluster = "prod@files"

// day is one run.
type day struct {
	*devcluster.Deployment

	storage storage
	data    map[string][]byte // the first bytes of each volume, by id
	command *command
}

// deploy starts the nodes that lockstep init describes. It changes only their backend.
func deploy(t *testing.T, storageName string) *day {
	t.Helper()
	pace := devcluster.Pace{Every: 100 * time.Millisecond, For: 5 * time.Minute} // Cinder loads slowly beside other runs
	d := &day{Deployment: &devcluster.Deployment{TB: t, Program: *binary, Dir: devcluster.TestDir(t), Pace: pace}}
	port, err := freeport.Find(t.Context(), 9)
	d.Must(err)
	args := []string{"init", d.Path("prod"), "--witness", witness}
	for i, site := range []string{"default", target, "site-c"} {
		n := d.Add(site)
		n.API, n.Config, n.Data = fmt.Sprint("127.0.0.1:", port+3*i), d.Path("prod", n.Name, "lockstep.yaml"), d.Path("prod", n.Name, "data")
		args = append(args, fmt.Sprintf("%s=%s@%s", n.Name, n.API, site))
	}
	d.Run(d.Nodes[0], args...)
	env, err := os.ReadFile(d.Path("prod", "operator.env"))
	d.Must(err)
	for line := range strings.Lines(string(env)) {
		if variable, ok := strings.CutPrefix(strings.TrimSpace(line), "export "); ok {
			d.Env = append(d.Env, variable) // its addresses replace that of a single node
		}
	}
	d.storage, err = newStorage(storageName, d.Path("prod", "sites"))
	d.Must(err)
	if keys := d.storage.backend(); keys != "" {
		d.replaceBackend(d.Node(primary), keys)
		d.replaceBackend(d.Node(member), keys)
	}
	d.Start(d.Nodes...)
	d.awaitCurrent("default", primary, member)
	return d
}

func (d *day) replaceBackend(n *devcluster.Agent, keys string) {
	config, err := os.ReadFile(n.Config)
	d.Must(err)
	before, _, _ := strings.Cut(string(config), "backends:") // init writes them last
	d.Must(os.WriteFile(n.Config, fmt.Appendf(nil, "%sbackends: [{name: files, cluster: %s, %s}]\n", before, cluster, keys), 0o600))
}

// ask runs a command of the operator, and decodes its output.
func (d *day) ask(answer any, args ...string) error {
	code, out := d.Try(d.Node(member), append(args, "-o", "json")...)
	if code != 0 {
		return fmt.Errorf("lockstep %s: exit code %d\n%s", strings.Join(args, " "), code, out)
	}
	return json.Unmarshal([]byte(out), answer)
}

// slowly is the pace of checks that start a process.
func (d *day) slowly(what string, check func() error) {
	d.Helper()
	d.Must(devcluster.Pace{Every: time.Second, For: d.Pace.For}.Await(d.Context(), what, check))
}

// awaitCurrent waits until the members on some nodes work at a site.
func (d *day) awaitCurrent(site string, nodes ...string) {
	d.Helper()
	d.slowly(fmt.Sprintf("%v work at %s", nodes, site), func() error {
		var cl client.Cluster
		if err := d.ask(&cl, "cluster", "show", cluster); err != nil {
			return err
		}
		states := map[string]string{}
		for _, m := range cl.Members {
			states[m.Node] = m.State
		}
		for _, node := range nodes {
			if states[node] != client.StateCurrent || cl.ActiveBackendID != site {
				return fmt.Errorf("the cluster is at %s, with the members %v", cl.ActiveBackendID, states)
			}
		}
		return nil
	})
}

// fill creates volumes, writes to them, and waits until the target has the data.
func (d *day) fill() {
	const volumes, size = 3, 256 << 10
	d.Run(d.Node(member), "volume", "type", "create", "replicated", "--replicated")
	d.data = map[string][]byte{}
	for range volumes {
		var v client.Volume
		d.Must(d.ask(&v, "volume", "create", "--size", "1", "--type", "replicated", "--wait"))
		d.data[v.ID] = make([]byte, size)
		_, _ = rand.Read(d.data[v.ID]) // it never fails
		d.Must(d.storage.write("default", v.ID, d.data[v.ID]))
	}
	d.slowly("the target has the data", func() error { return d.compare(d.storage.replica) })
}

// compare returns an error unless read finds the data of each volume.
func (d *day) compare(read func(volume string, size int) ([]byte, error)) error {
	for id, want := range d.data {
		got, err := read(id, len(want))
		if err != nil {
			return err
		}
		if !bytes.Equal(got, want) {
			return fmt.Errorf("volume %s has other bytes than were written", id)
		}
	}
	return nil
}

// lead makes a node the leader, once all three vote.
func (d *day) lead(node string) {
	d.slowly(node+" leads", func() error {
		_, said := d.Try(d.Node(member), "node", "transfer", node)
		if code, out := d.Try(d.Node(member), "status"); code != 0 {
			return fmt.Errorf("status: exit code %d\n%s", code, out)
		}
		var status client.Status
		if _, out := d.Try(d.Node(member), "status", "-o", "json"); json.Unmarshal([]byte(out), &status) != nil || status.Leader != node {
			return fmt.Errorf("%q leads: %s", status.Leader, said)
		}
		return nil
	})
}

// note adds a line to the file that tells when each fault began.
func (d *day) note(format string, args ...any) {
	f, err := os.OpenFile(d.Path("faults.log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	d.Must(err)
	_, err = fmt.Fprintln(f, time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
	d.Must(errors.Join(err, f.Close()))
}

// command is the one command that the operator types.
type command struct {
	done chan struct{} // closed when it has ended; then the other fields are set
	err  error
	took time.Duration
}

func (c *command) ended() bool {
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// failOver types the command after a while, and returns at once. Its output goes to failover.log.
func (d *day) failOver(after time.Duration) *command {
	out, err := os.Create(d.Path("failover.log"))
	d.Must(err)
	cmd := exec.CommandContext(d.Context(), d.Program, "failover", cluster, target, "--allow-working-site", "--confirm", cluster, "--wait")
	cmd.Env, cmd.Stdout, cmd.Stderr = append(cmd.Environ(), d.Env...), out, out
	c := &command{done: make(chan struct{})}
	d.Cleanup(func() { <-c.done })
	go func() {
		defer close(c.done)
		select {
		case <-time.After(after):
		case <-d.Context().Done():
		}
		began := time.Now()
		c.err = errors.Join(cmd.Run(), out.Close())
		c.took = time.Since(began)
	}()
	return c
}
