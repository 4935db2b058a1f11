//go:build attack

package attack_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/lockstep-storage/lockstep/api/client"
	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

// The users of the deployment.
const (
	root  = "root"  // an administrator, who observes
	alice = "alice" // a member, who attacks
	rita  = "rita"  // a reader, who attacks
)

// deployment is a cluster of three real nodes, with TLS on all ports and tokens for users.
// A fourth node was removed.
type deployment struct {
	dir     string
	id      string
	cluster *devcluster.Cluster
	tokens  map[string]string
	roots   *x509.CertPool
	http    *http.Client   // client of the observing administrator
	api     *client.Client // likewise
	canary  string         // a volume that must survive every attack
	removed string         // a former member
	gossip  string         // path of the gossip key
}

func start(ctx context.Context, dir string) (*deployment, error) {
	d := &deployment{dir: dir, gossip: filepath.Join(dir, "tls", "gossip.key")}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	var args []string
	var err error
	if d.tokens, args, err = devcluster.MakeUsers(dir, devcluster.User{Name: root, Project: "adadad", Role: "admin"},
		devcluster.User{Name: alice, Project: "aaaa", Role: "member"}, devcluster.User{Name: rita, Project: "0000", Role: "reader"}); err != nil {
		return nil, err
	}
	limited, err := d.limitDescriptors()
	if err != nil {
		return nil, err
	}
	d.cluster, err = devcluster.Start(ctx, limited, dir, append(args, "--nodes", "4", "--tls")...)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(d.connect(ctx), d.removeLast(ctx)); err != nil {
		return nil, errors.Join(err, d.end())
	}
	return d, nil
}

// removeLast removes the last node, which has died, and keeps its certificate.
func (d *deployment) removeLast(ctx context.Context) error {
	if d.api == nil {
		return nil
	}
	last := len(d.cluster.Nodes) - 1
	n := d.cluster.Nodes[last]
	d.removed, d.cluster.Nodes = n.Name, d.cluster.Nodes[:last]
	if err := syscall.Kill(n.PID, syscall.SIGKILL); err != nil {
		return fmt.Errorf("kill %s: %w", n.Name, err)
	}
	return devcluster.Await(ctx, n.Name+" is removed", func() error { return d.api.RemovePeer(ctx, n.Name) })
}

// maxDescriptors is the limit for a node's open files and connections. Many systems have
// this default, which gives floods a chance.
const maxDescriptors = 1024

// limitDescriptors writes a script that runs lockstep with maxDescriptors.
func (d *deployment) limitDescriptors() (path string, err error) {
	path = filepath.Join(d.dir, "lockstep-limited")
	script := fmt.Sprintf("#!/bin/sh\nulimit -n %d\nexec %q \"$@\"\n", maxDescriptors, *program)
	return path, os.WriteFile(path, []byte(script), 0o700) //nolint:gosec // the script must be executable
}

// end stops all nodes of the deployment, if there is one.
func (d *deployment) end() error {
	if d == nil {
		return nil
	}
	return d.cluster.End()
}

// lasts returns the duration of an attack.
func lasts(long, brief time.Duration) time.Duration {
	if testing.Short() {
		return brief
	}
	return long
}

func (d *deployment) connect(ctx context.Context) error {
	pem, err := os.ReadFile(d.cluster.CACert)
	if err != nil {
		return err
	}
	d.roots = x509.NewCertPool()
	d.roots.AppendCertsFromPEM(pem)
	secure := &tls.Config{RootCAs: d.roots, MinVersion: tls.VersionTLS13}
	d.http = &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{TLSClientConfig: secure, MaxIdleConnsPerHost: 4}}
	// Each request uses a new connection, like an operator who connects during an attack.
	once := &http.Client{Transport: &http.Transport{TLSClientConfig: secure, DisableKeepAlives: true}}
	d.api, err = client.New(d.cluster.Addrs(""), client.Options{Token: d.tokens[root], HTTP: once})
	if err != nil {
		return err
	}
	status, err := d.api.Status(ctx)
	if err != nil {
		return err
	}
	d.id = status.Deployment
	v, err := d.api.CreateVolume(ctx, client.VolumeRequest{Name: "canary", Size: 1})
	d.canary = v.ID
	return err
}

// leader returns the leader and a follower.
func (d *deployment) leader(ctx context.Context) (leader, follower devcluster.Node, err error) {
	err = devcluster.Await(ctx, "a node leads", func() error {
		status, err := d.api.Status(ctx)
		if err != nil {
			return err
		}
		leader, err = d.cluster.Node(status.Leader)
		return err
	})
	for _, n := range d.cluster.Nodes {
		if n.Name != leader.Name {
			follower = n
		}
	}
	return leader, follower, err
}

// certificate creates the certificate of a node with the deployment's authority.
func (d *deployment) certificate(ctx context.Context, node string) (tls.Certificate, error) {
	dir := filepath.Join(d.dir, "tls")
	cert, key := filepath.Join(dir, node+".pem"), filepath.Join(dir, node+"-key.pem")
	if _, err := os.Stat(cert); err != nil {
		out, err := exec.CommandContext(ctx, *program, "security", "tls", "cert", "create", node, "--dir", dir).CombinedOutput()
		if err != nil {
			return tls.Certificate{}, fmt.Errorf("security tls cert create: %w: %s", err, out)
		}
	}
	return tls.LoadX509KeyPair(cert, key)
}

// port returns the address of another port of a node: offset 1 is Raft, 2 is gossip.
func port(n devcluster.Node, offset int) string {
	host, text, _ := net.SplitHostPort(strings.TrimPrefix(n.API, "https://"))
	var api int
	_, _ = fmt.Sscan(text, &api) // the port in dev.json is a number
	return net.JoinHostPort(host, fmt.Sprint(api+offset))
}

// ask sends a request to a node as a user. It returns the status and at most 64 KiB of the
// body.
func (d *deployment) ask(ctx context.Context, n devcluster.Node, user, method, path string, body any) (int, []byte, error) {
	content, err := json.Marshal(body)
	if err != nil {
		return 0, nil, err
	}
	if body == nil {
		content = nil
	}
	req, err := http.NewRequestWithContext(ctx, method, n.API+path, bytes.NewReader(content))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("X-Auth-Token", d.tokens[user])
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("OpenStack-API-Version", "volume 3.70")
	resp, err := d.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	return resp.StatusCode, answer, err
}
