// Package setup makes the files of a deployment: a folder for each node, the certificate
// authority, and the operator's environment. Later it adds nodes, and renews their certificates.
package setup

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/lockstep-storage/lockstep/api/auth"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/fsm"
	"github.com/lockstep-storage/lockstep/fsm/preflight"
)

// The names beside the nodes' folders.
const (
	authorityDir = "tls"
	sitesDir     = "sites"
	envFile      = "operator.env"
)

// storeSuffix follows the name of a site in the name of its backup store.
const storeSuffix = "-backups"

// The names in a node's folder, beside its certificate and keys.
const (
	configFile = "lockstep.yaml"
	caFile     = "ca.pem"
	tokensFile = "tokens.yaml"
)

// The directories of a node that the package has installed.
const (
	ConfigDir  = "/etc/lockstep"
	dataDir    = "/var/lib/lockstep"
	BackupDir  = "/var/lib/lockstep-backups" // it survives when an operator empties dataDir
	cephDir    = "/etc/ceph"
	storageDir = "/srv/lockstep"
)

// Options describe a new deployment.
type Options struct {
	Dir       string
	Name      string   // empty: the last element of Dir
	User      string   // of the administrator's token
	Nodes     []string // each as NAME=HOST[:PORT][@SITE]
	Witnesses []string // names of the nodes without a backend
	CephPool  string   // empty: the nodes get the file driver
}

// Deployment is a checked plan. Its exported fields hold no secret.
type Deployment struct {
	Name      string            `json:"deployment"`
	Nodes     []Node            `json:"nodes"`
	Storage   map[string]string `json:"storage"` // of each site: its directory, or its ceph.conf
	CephPool  string            `json:"ceph_pool,omitempty"`
	Authority string            `json:"authority"` // directory of the CA and its key
	Env       string            `json:"env"`       // file with the operator's variables
	// Local is set if all nodes have loopback addresses. Each then runs from its folder.
	Local bool `json:"local"`

	// Stores has the directory of each site's backup store. Only a local deployment with the file driver has
	// a known place for them.
	Stores map[string]string `json:"backup_stores,omitempty"`

	dir   string // absolute
	token string
	admin auth.Entry
}

// Plan checks the options, and writes nothing.
func Plan(o Options) (*Deployment, error) {
	d, err := newDeployment(o)
	if err != nil {
		return nil, err
	}
	if err := tlsfiles.CheckName("deployment", d.Name); err != nil {
		return nil, fmt.Errorf("%w: choose a name with --deployment", err)
	}
	if o.CephPool != "" {
		if err := tlsfiles.CheckName("--ceph: pool", o.CephPool); err != nil {
			return nil, err
		}
	}
	if err := d.placeStorage(); err != nil {
		return nil, err
	}
	if d.token, d.admin, err = auth.NewToken(o.User, "admin", []string{auth.RoleAdmin}, time.Time{}); err != nil {
		return nil, err
	}
	return d, nil
}

// newDeployment returns a plan with the nodes of the options.
func newDeployment(o Options) (*Deployment, error) {
	dir, err := filepath.Abs(o.Dir)
	if err != nil {
		return nil, err
	}
	d := &Deployment{
		Name: cmp.Or(o.Name, filepath.Base(dir)), CephPool: o.CephPool, Storage: map[string]string{}, dir: dir,
		Authority: filepath.Join(o.Dir, authorityDir), Env: filepath.Join(o.Dir, envFile),
	}
	for _, text := range o.Nodes {
		if err := d.add(text, o); err != nil {
			return nil, fmt.Errorf("node %q: %w", text, err)
		}
	}
	for _, name := range o.Witnesses {
		if !slices.ContainsFunc(d.Nodes, func(n Node) bool { return n.Name == name }) {
			return nil, fmt.Errorf("--witness %q: must be the name of one of the nodes", name)
		}
	}
	return d, nil
}

func (d *Deployment) add(text string, o Options) error {
	n, err := parseNode(text)
	if err != nil {
		return err
	}
	if err := cmp.Or(tlsfiles.CheckName("name", n.Name), tlsfiles.CheckName("site", cmp.Or(n.Site, fsm.DefaultBackendID))); err != nil {
		return err
	}
	if slices.Contains([]string{authorityDir, sitesDir, envFile, "ca", "ca-key"}, n.Name) {
		return fmt.Errorf("other files are called %q: choose another name", n.Name)
	}
	for _, other := range d.Nodes {
		if err := other.conflict(n); err != nil {
			return err
		}
	}
	n.Witness, n.Config = slices.Contains(o.Witnesses, n.Name), filepath.Join(o.Dir, n.Name, configFile)
	d.Nodes, d.Local = append(d.Nodes, n), n.local()
	return nil
}

// placeStorage gives each site with a member its storage. The storage has the name of its
// site, so that the screens can tell which clusters the loss of a site concerns.
func (d *Deployment) placeStorage() error {
	var sites []string
	for _, n := range d.Nodes {
		if site := cmp.Or(n.Site, fsm.DefaultBackendID); !n.Witness && !slices.Contains(sites, site) {
			sites = append(sites, site)
		}
	}

	switch {
	case len(sites) == 0:
		return errors.New("no node would serve volumes: name a node that is not a witness")
	case !slices.Contains(sites, fsm.DefaultBackendID):
		return fmt.Errorf("the site of the primary storage must be called %q: write that in place of %s", fsm.DefaultBackendID, strings.Join(sites, " or "))
	case len(sites) == 1:
		sites = append(sites, "site-b")
	}

	root := storageDir
	if d.Local {
		root = filepath.Join(d.dir, sitesDir)
	}
	for _, site := range sites {
		d.Storage[site] = filepath.Join(root, site)
		if d.CephPool != "" {
			d.Storage[site] = filepath.Join(cephDir, site+".conf")
		}
	}

	if d.Local && d.CephPool == "" {
		d.Stores = map[string]string{}
		for site, dir := range d.Storage {
			d.Stores[site] = dir + storeSuffix
		}
	}
	return nil
}

// VitalSite returns a site whose loss would leave no quorum, or "". A node without a site
// stands alone.
func (d *Deployment) VitalSite() string {
	var nodes []preflight.Node
	for _, n := range d.founders() {
		nodes = append(nodes, preflight.Node{ID: n.Name, Site: cmp.Or(n.Site, n.Name), Voter: true, Alive: true})
	}
	for _, site := range preflight.SitesOf(nodes) {
		if !preflight.CountVotes(nodes).Without(site).Quorum() {
			return site
		}
	}
	return ""
}

// founders returns the first voters. Further nodes join them.
func (d *Deployment) founders() []Node { return d.Nodes[:min(len(d.Nodes), config.Default().Voters)] }
