// Package dev runs a deployment of several agent processes on one machine.
package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
)

// Options configures the deployment.
type Options struct {
	Dir          string        // directory for all files; created if missing
	Nodes        int           // 1 to MaxNodes
	Host         string        // address of all nodes; only tests change it
	APIPort      int           // of the first node
	NodePrefix   string        // prefix of the node names, before a number from 1
	Cluster      string        // part of the cluster's name before the @
	Backend      string        // part of the cluster's name after the @
	Targets      []string      // backend ids
	PromoteDelay time.Duration // option of the file driver
	LogLevel     string        // of the agents
	TLS          bool          // encrypt, with certificates in Dir/tls
	Admins       []string      // users with all permissions; empty: every user
	Auth         string        // file with the auth section of all nodes; empty: noauth
	Token        string        // token for requests to the nodes; empty with noauth
	Binary       string        // path of the lockstep program
	Out          io.Writer     // for messages to the user
}

// MaxNodes is the maximum number of nodes on one machine.
const MaxNodes = 20

// maxVoters is the maximum number of nodes that bootstrap the deployment. Further nodes
// join it.
const maxVoters = 7

// Default returns the default options.
func Default() Options {
	return Options{
		Nodes: 3, Host: "127.0.0.1", APIPort: 9776, NodePrefix: "node", Cluster: "dev", Backend: "files",
		Targets: []string{"site-b", "site-c"}, LogLevel: "info",
	}
}

// Validate returns an error for the first option with an invalid value.
func (o Options) Validate() error {
	name := regexp.MustCompile(`^[0-9A-Za-z_-]{1,64}$`)
	values := map[string]string{"node-prefix": o.NodePrefix, "cluster": o.Cluster, "backend": o.Backend}
	for _, flag := range []string{"node-prefix", "cluster", "backend"} {
		if value := values[flag]; !name.MatchString(value) {
			return fmt.Errorf("--%s %q: must be 1 to 64 letters, digits, '-' and '_'", flag, value)
		}
	}
	for _, user := range o.Admins {
		if !name.MatchString(user) {
			return fmt.Errorf("--admins %q: must be 1 to 64 letters, digits, '-' and '_'", user)
		}
	}

	seen := []string{Primary}
	for _, target := range o.Targets {
		if !name.MatchString(target) || slices.Contains(seen, target) {
			return fmt.Errorf("--targets %q: must be 1 to 64 letters, digits, '-' and '_', each once and none %q", target, Primary)
		}
		seen = append(seen, target)
	}

	last := o.APIPort + portStep*(o.Nodes-1) + 2
	switch {
	case o.Auth != "" && len(o.Admins) > 0:
		return errors.New("--admins cannot be combined with --auth: list administrators in its file")
	case o.Dir == "":
		return errors.New("--dir: a directory is required")
	case o.Nodes < 1 || o.Nodes > MaxNodes:
		return fmt.Errorf("--nodes %d: must be 1 to %d", o.Nodes, MaxNodes)
	case o.APIPort < 1 || last > 65535:
		return fmt.Errorf("--api-port %d: the ports up to %d must be 1 to 65535", o.APIPort, last)
	case o.PromoteDelay < 0:
		return fmt.Errorf("--promote-delay %v: must not be negative", o.PromoteDelay)
	case !slices.Contains(config.LogLevels(), o.LogLevel):
		return fmt.Errorf("--log-level %q: must be one of %s", o.LogLevel, strings.Join(config.LogLevels(), ", "))
	}
	return nil
}

// auth returns the content of the auth section in each node's configuration.
func (o Options) auth() (string, error) {
	if o.Auth == "" {
		var users []string
		for _, user := range o.Admins {
			users = append(users, strconv.Quote(user))
		}
		return "  mode: noauth\n  admins: [" + strings.Join(users, ", ") + "]", nil
	}
	content, err := userfile.Read(o.Auth, userfile.MaxText)
	if err == nil {
		content, err = userfile.Text(content)
	}
	if err != nil {
		return "", fmt.Errorf("--auth: %w", err)
	}
	return "  " + strings.ReplaceAll(strings.TrimSpace(string(content)), "\n", "\n  "), nil
}

// Primary is the backend id of the primary site.
const Primary = "default"

// readyIn is how long the nodes may take to form a cluster.
const readyIn = 60 * time.Second

// Run runs the nodes until ctx ends, then stops them and waits for them to exit. It
// returns nil if it ended because of ctx.
func Run(ctx context.Context, o Options) error {
	if err := o.Validate(); err != nil {
		return err
	}

	begin := time.Now()
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return fmt.Errorf("--dir: %w", err)
	}
	o.Dir = dir
	p, err := prepare(ctx, o)
	if err != nil {
		return err
	}

	children := newChildren(o.Out)
	defer children.end()
	for _, n := range p.nodes {
		if err := children.start(ctx, n); err != nil {
			return err
		}
	}

	if err := p.awaitReady(ctx, children); err != nil {
		if ctx.Err() != nil {
			return nil // the caller ended ctx
		}
		return err
	}

	if err := p.write(children); err != nil {
		return err
	}
	p.greet(o.Out, time.Since(begin))

	<-ctx.Done()
	fmt.Fprintln(o.Out, "ending all nodes")
	return os.Remove(p.file()) // the file describes running nodes
}

// awaitReady waits until every member serves the cluster's site, and creates the volume
// type for replicated volumes.
func (p *plan) awaitReady(ctx context.Context, children *children) error {
	ctx, cancel := context.WithTimeoutCause(ctx, readyIn, fmt.Errorf("the cluster was not ready within %v", readyIn))
	defer cancel()
	all, err := client.New(p.addrs(), client.Options{TLS: p.clientTLS, Token: p.options.Token})
	if err != nil {
		return err
	}

	ticker := time.NewTicker(lookEvery)
	defer ticker.Stop()
	for {
		missing := p.missing(ctx, all)
		if missing == nil {
			break
		}
		select {
		case <-ticker.C:
		case name := <-children.died:
			return errors.Join(fmt.Errorf("%s ended before the cluster was ready; the end of its log %s follows", name, p.node(name).log), tail(p.node(name).log))
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), missing)
		}
	}

	return all.EnsureVolumeType(ctx, replicatedType, map[string]string{"replication_enabled": "<is> True"})
}

const (
	lookEvery      = 25 * time.Millisecond
	replicatedType = "replicated"
)

// missing returns why the cluster is not ready, or nil if it is.
func (p *plan) missing(ctx context.Context, all *client.Client) error {
	for _, n := range p.nodes {
		if err := n.client.Ready(ctx); err != nil {
			return fmt.Errorf("%s is not ready: %w", n.Name, err)
		}
	}

	status, err := all.Status(ctx)
	if err != nil {
		return err
	}
	if status.Leader == "" {
		return errors.New("there is no leader")
	}

	cl, err := all.Cluster(ctx, p.Cluster)
	if err != nil {
		return err
	}
	if len(cl.Members) < len(p.nodes) || !cl.Settled() {
		return fmt.Errorf("members of %s are not all current yet: %+v", p.Cluster, cl.Members)
	}
	return nil
}

// tail returns the last lines of a log file, as joined errors.
func tail(path string) error {
	const most = 2000
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var lines []error
	for line := range strings.Lines(string(content[max(0, len(content)-most):])) {
		lines = append(lines, errors.New(strings.TrimSpace(line)))
	}
	return errors.Join(lines...)
}

func (p *plan) greet(w io.Writer, took time.Duration) {
	sites := append([]string{Primary}, p.options.Targets...)
	fmt.Fprintf(w, "%s is ready after %.1fs, with the sites %s\n\n", p.Cluster, took.Seconds(), strings.Join(sites, ", "))
	for _, n := range p.nodes {
		fmt.Fprintf(w, "  %s  %s  pid %d  log %s\n", n.Name, n.API, n.PID, n.log)
	}

	fmt.Fprintf(w, "\nIn a browser: %s/ui\n", p.nodes[0].API)
	fmt.Fprintf(w, "\nIn another terminal:\n\n  export LOCKSTEP_ADDR=%s\n", strings.Join(p.hosts(), ","))
	if p.CACert != "" {
		fmt.Fprintf(w, "  export LOCKSTEP_CACERT=%s\n", p.CACert)
	}

	program := "lockstep"
	if _, err := exec.LookPath(program); err != nil {
		program = os.Args[0]
	}
	fmt.Fprintf(w, "  %[1]s status\n  %[1]s volume create --size 1 --type %[2]s --name first --wait\n", program, replicatedType)
	if len(p.options.Targets) > 0 {
		fmt.Fprintf(w, "  %[1]s failover %[2]s %[3]s --wait\n  %[1]s failback %[2]s --wait\n", program, p.Cluster, p.options.Targets[0])
	}

	fmt.Fprintf(w, "\nThe volumes are files in %s. Write to one with 'dd conv=notrunc'.\n", filepath.Join(p.Sites[Primary], "volumes"))
	fmt.Fprintf(w, "To lose a site, rename its directory, such as %s. To bring it back, restore the name.\n", p.Sites[Primary])
	fmt.Fprintf(w, "\nEverything is in %s. Interrupt to end all nodes.\n", p.options.Dir)
}
