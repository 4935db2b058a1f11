//go:build contract

package contract_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/lockstep-storage/lockstep/scripts/internal/devcluster"
)

var binary = flag.String("bin", "", "absolute path of lockstep")

// deployment is a cluster of three nodes for one part of a sequence.
type deployment struct {
	*devcluster.Cluster

	nodes []string // base URLs
	next  int      // index of the node for the next request
	http  *http.Client
}

// startDeployment starts a cluster in its own directory. The primary site holds images
// that can be adopted.
func startDeployment(ctx context.Context, dir string) (*deployment, error) {
	if err := layImages(filepath.Join(dir, "sites", "default", "import")); err != nil {
		return nil, err
	}
	cluster, err := devcluster.Start(ctx, *binary, dir,
		"--node-prefix", "vol", "--cluster", "mycluster", "--backend", "aa",
		"--admins", "admin,lockstep", // Cinder had a second API for the other users
	)
	if err != nil {
		return nil, err
	}
	return &deployment{Cluster: cluster, nodes: cluster.Addrs(""), http: &http.Client{
		Timeout:       devcluster.Patience,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// end stops the cluster, if there is one.
func (d *deployment) end() error {
	if d == nil {
		return nil
	}
	return d.End()
}

// layImages creates sparse images where the file driver looks for adoptable data.
func layImages(dir string) error {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}
	for i := range int64(3) {
		path := filepath.Join(dir, fmt.Sprintf("lun-%04d", i+1))
		if err := os.WriteFile(path, nil, 0o600); err != nil {
			return err
		}
		if err := os.Truncate(path, (i+1)<<30); err != nil {
			return err
		}
	}
	return nil
}

// send sends a recorded request unchanged, to each node in turn.
func (d *deployment) send(ctx context.Context, method, target string, headers [][2]string, body *string) (answer, error) {
	d.next = (d.next + 1) % len(d.nodes)
	base, err := url.Parse(d.nodes[d.next])
	if err != nil {
		return answer{}, err
	}
	var content io.Reader
	if body != nil {
		content = bytes.NewReader([]byte(*body))
	}
	r, err := http.NewRequestWithContext(ctx, method, d.nodes[d.next], content)
	if err != nil {
		return answer{}, err
	}
	// Send the path as recorded, escaped or not.
	path, query, _ := strings.Cut(target, "?")
	r.URL = &url.URL{Scheme: base.Scheme, Host: base.Host, Opaque: path, RawQuery: query}
	for _, kv := range headers {
		switch name := http.CanonicalHeaderKey(kv[0]); name {
		case "Host":
			r.Host = kv[1]
		case "Content-Length", "Connection":
		default:
			r.Header[name] = append(r.Header[name], kv[1])
		}
	}
	resp, err := d.http.Do(r)
	if err != nil {
		return answer{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return answer{Status: resp.StatusCode, Header: resp.Header, Body: string(text)}, err
}

// look reads a resource as an administrator.
func (d *deployment) look(ctx context.Context, path string, into any) error {
	a, err := d.send(ctx, http.MethodGet, path, [][2]string{{"X-Auth-Token", adminToken}, {"OpenStack-API-Version", "volume 3.70"}}, nil)
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK {
		return fmt.Errorf("GET %s: %d %s", path, a.Status, a.Body)
	}
	return json.Unmarshal([]byte(a.Body), into)
}
