package dev

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"text/template"

	"github.com/google/uuid"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
	"github.com/lockstep-storage/lockstep/raftnode"
)

// File is the content of DIR/dev.json.
type File struct {
	Cluster string            `json:"cluster"`
	Sites   map[string]string `json:"sites"` // backend id: directory
	Nodes   []Node            `json:"nodes"`
	CACert  string            `json:"cacert,omitempty"` // certificate of the CA that signed the nodes' certificates
}

// Node is one node in DIR/dev.json.
type Node struct {
	Name   string   `json:"name"`
	PID    int      `json:"pid"`
	API    string   `json:"api"`    // base URL
	Raft   string   `json:"raft"`   // host:port
	Gossip string   `json:"gossip"` // host:port
	Dir    string   `json:"dir"`
	Argv   []string `json:"argv"` // command that restarts the node after a kill
}

// FileName is the name of the file in the directory.
const FileName = "dev.json"

// Read reads the file that a ready deployment has written.
func Read(path string) (File, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return File{}, err
	}
	var f File
	if err := json.Unmarshal(content, &f); err != nil {
		return File{}, fmt.Errorf("%s: %w", path, err)
	}
	return f, nil
}

// portStep is the distance between the ports of consecutive nodes.
const portStep = 10

// node is a node with what dev itself needs to run it.
type node struct {
	Node

	listen string // host:port of the API
	log    string
	client *client.Client
}

// plan describes the deployment to run.
type plan struct {
	options Options
	nodes   []*node
	Cluster string
	Sites   map[string]string

	CACert    string      // empty without TLS
	clientTLS *tls.Config // for requests to the nodes
}

// prepare checks the ports and writes all files that the nodes read.
func prepare(ctx context.Context, o Options) (*plan, error) {
	p := &plan{options: o, Cluster: o.Cluster + "@" + o.Backend, Sites: map[string]string{}}
	for _, id := range append([]string{Primary}, o.Targets...) {
		p.Sites[id] = filepath.Join(o.Dir, "sites", id)
	}
	for i := range o.Nodes {
		p.nodes = append(p.nodes, newNode(o, i))
	}

	if err := p.checkPorts(ctx); err != nil {
		return nil, err
	}

	if err := os.MkdirAll(p.backups(), 0o700); err != nil {
		return nil, fmt.Errorf("--dir: %w", err)
	}
	if err := os.Remove(p.file()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("remove the files of an earlier run: %w", err)
	}

	deployment, err := deploymentID(o.Dir)
	if err != nil {
		return nil, err
	}
	if o.TLS {
		if err := p.secure(deployment); err != nil {
			return nil, err
		}
	}

	for _, n := range p.nodes {
		if n.client, err = client.New([]string{n.API}, client.Options{TLS: p.clientTLS, Token: o.Token}); err != nil {
			return nil, err
		}
	}
	return p, p.writeConfigs(deployment)
}

func newNode(o Options, i int) *node {
	name := o.NodePrefix + strconv.Itoa(i+1)
	port := o.APIPort + i*portStep
	at := func(offset int) string { return net.JoinHostPort(o.Host, strconv.Itoa(port+offset)) }
	dir := filepath.Join(o.Dir, name)
	scheme := "http://"
	if o.TLS {
		scheme = "https://"
	}
	return &node{
		Name: name, API: scheme + at(0), Raft: at(1), Gossip: at(2), Dir: dir,
		Argv:   []string{o.Binary, "agent", "--config", filepath.Join(dir, "lockstep.yaml")},
		listen: at(0), log: filepath.Join(dir, "log"),
	}
}

func (p *plan) node(name string) *node {
	for _, n := range p.nodes {
		if n.Name == name {
			return n
		}
	}
	return nil
}

func (p *plan) addrs() (urls []string) {
	for _, n := range p.nodes {
		urls = append(urls, n.API)
	}
	return urls
}

func (p *plan) hosts() (hosts []string) {
	for _, n := range p.nodes {
		hosts = append(hosts, n.listen)
	}
	return hosts
}

func (p *plan) file() string { return filepath.Join(p.options.Dir, FileName) }

// backups returns the directory of the store for backups of volumes.
func (p *plan) backups() string { return filepath.Join(p.options.Dir, "backups") }

// checkPorts returns an error if a port is in use, before any node starts.
func (p *plan) checkPorts(ctx context.Context) error {
	var lc net.ListenConfig
	for _, n := range p.nodes {
		for what, address := range map[string]string{"API": n.listen, "Raft": n.Raft, "gossip": n.Gossip} {
			l, err := lc.Listen(ctx, "tcp", address)
			if err != nil {
				return portError(what, n.Name, address, err)
			}
			if err := l.Close(); err != nil {
				return fmt.Errorf("check port %s: %w", address, err)
			}
		}

		c, err := lc.ListenPacket(ctx, "udp", n.Gossip)
		if err != nil {
			return portError("gossip", n.Name, n.Gossip, err)
		}
		if err := c.Close(); err != nil {
			return fmt.Errorf("check port %s: %w", n.Gossip, err)
		}
	}
	return nil
}

func portError(what, name, address string, err error) error {
	_, port, _ := net.SplitHostPort(address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return fmt.Errorf("port %s, for %s of %s, is in use: stop the process that uses it, or choose others with --api-port", port, what, name)
	}
	return fmt.Errorf("port %s, for %s of %s: %w", port, what, name, err)
}

// deploymentID returns the deployment id stored in dir. A new directory gets a random id,
// so that nodes of two directories never join each other.
func deploymentID(dir string) (string, error) {
	path := filepath.Join(dir, "deployment")
	content, err := os.ReadFile(path)
	if id := strings.TrimSpace(string(content)); err == nil && id != "" {
		return id, nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", fmt.Errorf("deployment id: %w", err)
	}
	id := "dev-" + uuid.NewString()[:8]
	if err := atomicfile.Write(path, []byte(id+"\n")); err != nil {
		return "", err
	}
	return id, nil
}

const configTemplate = `# Written by lockstep dev, anew at each start.
node: {{.Name}}
deployment: {{.Deployment}}
data_dir: {{.Data}}
state_backups: {directory: backups, keep: 2}
log_level: {{.LogLevel}}
auth:
{{.Auth}}
bootstrap_expect: {{.Expect}}
voters: 7
{{- if .TLS}}
tls: {ca: {{.TLS.CA}}, cert: {{.TLS.Cert}}, key: {{.TLS.Key}}}
{{- end}}
api: {listen: "{{.API}}"}
# A quick timing for one machine. Real deployments need the defaults.
raft: {listen: "{{.Raft}}", timing: { {{- with timing}}heartbeat: {{.Heartbeat}}, election: {{.Election}}, leader_lease: {{.LeaderLease}}, commit: {{.Commit}}{{end -}} }}
lease: { {{- with lease}}duration: {{.Duration}}, kill: {{.Kill}}, grace: {{.Grace}}{{end -}} }
gossip:
  listen: "{{.Gossip}}"
{{- if .TLS}}
  key_file: {{.TLS.GossipKey}}
{{- end}}
  join: [{{range $i, $a := .Join}}{{if $i}}, {{end}}"{{$a}}"{{end}}]
volume_backups:
  stores:
    - name: backups
      site: backups
      directory: {{printf "%q" .Backups}}
      for:
{{- range $id, $dir := .Sites}}
        - {{printf "%q" $id}}
{{- end}}
backends:
  - name: {{.Backend}}
    cluster: {{.Cluster}}
    driver: file
    options:
      sites:
{{- range $id, $dir := .Sites}}
        {{$id}}: {{printf "%q" $dir}}
{{- end}}
      replication_interval: 250ms
      promote_delay: {{.PromoteDelay}}
`

// writeConfigs writes the configuration of each node.
func (p *plan) writeConfigs(deployment string) error {
	tmpl, err := template.New("config").Funcs(template.FuncMap{"timing": raftnode.QuickTiming, "lease": raftnode.QuickLeaseTiming}).Parse(configTemplate)
	if err != nil {
		return fmt.Errorf("template: %w", err)
	}

	auth, err := p.options.auth()
	if err != nil {
		return err
	}
	var join []string
	for _, n := range p.nodes {
		join = append(join, n.Gossip)
	}

	for i, n := range p.nodes {
		expect := min(len(p.nodes), maxVoters)
		if i >= maxVoters {
			expect = 0
		}

		var text bytes.Buffer
		err := tmpl.Execute(&text, map[string]any{
			"Name": n.Name, "Deployment": deployment, "Data": strconv.Quote(filepath.Join(n.Dir, "data")),
			"LogLevel": p.options.LogLevel, "Auth": auth, "Expect": expect, "API": n.listen, "Raft": n.Raft, "Gossip": n.Gossip,
			"Join": join, "Backend": p.options.Backend, "Cluster": p.Cluster, "Sites": p.Sites,
			"PromoteDelay": p.options.PromoteDelay, "TLS": p.filesOf(n), "Backups": p.backups(),
		})
		if err != nil {
			return fmt.Errorf("template: %w", err)
		}

		path := filepath.Join(n.Dir, "lockstep.yaml")
		if _, err := config.Parse(path, text.Bytes()); err != nil {
			return err
		}
		if err := os.MkdirAll(n.Dir, 0o700); err != nil {
			return err
		}
		if err := atomicfile.Write(path, text.Bytes()); err != nil {
			return err
		}
	}
	return nil
}

// write replaces dev.json atomically.
func (p *plan) write(children *children) error {
	f := File{Cluster: p.Cluster, Sites: p.Sites, CACert: p.CACert}
	for _, n := range p.nodes {
		n.PID = children.pid(n.Name)
		f.Nodes = append(f.Nodes, n.Node)
	}
	content, err := json.MarshalIndent(f, "", "  ")
	if err != nil {
		return fmt.Errorf("encode %s: %w", FileName, err)
	}
	return atomicfile.Write(p.file(), append(content, '\n'))
}
