package setup

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// Addition is a checked plan for adding nodes to a deployment. Its Nodes are only the new ones.
type Addition struct {
	*Deployment

	folder  folder
	present []Node
	seeds   []string // gossip addresses of the present nodes
}

// PlanAddition checks the further nodes of the deployment in o.Dir, and writes nothing.
func PlanAddition(o Options) (*Addition, error) {
	d, err := newDeployment(o)
	if err != nil {
		return nil, err
	}
	f, err := openFolder(o.Dir)
	if err != nil {
		return nil, err
	}
	if !f.authority.Lasts(tlsfiles.NodeDays) {
		return nil, fmt.Errorf("the CA certificate expires on %s: first type 'lockstep security tls renew %s'", f.authority.Until().Format(time.DateOnly), Quote(o.Dir))
	}

	d.Name = f.authority.Deployment
	a := &Addition{Deployment: d, folder: f}
	for _, name := range f.nodes {
		if err := a.read(name); err != nil {
			return nil, err
		}
	}

	for i, n := range d.Nodes {
		if d.Nodes[i].Model, err = a.modelFor(n); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// read notes a present node, and checks the new ones against it.
func (a *Addition) read(name string) error {
	path := a.folder.file(name, configFile)
	cfg, err := config.Load(path)
	if err != nil {
		return fmt.Errorf("each folder needs a valid configuration, with its node's own name and addresses: %w", err)
	}
	old, err := parseNode(name + "=" + cfg.API.Endpoint().Address())
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	old.Site = cfg.Site
	old.Witness = len(cfg.Backends) == 0

	for _, n := range a.Nodes {
		if err := old.conflict(n); err != nil {
			return fmt.Errorf("%w; if %s is gone for good, first remove %s", err, name, filepath.Dir(path))
		}
	}

	a.present = append(a.present, old)
	a.seeds = append(a.seeds, cfg.Gossip.Endpoint().Address())
	return nil
}

// modelFor chooses the present node whose settings a new node copies. It prefers the same role, and then the same site.
func (a *Addition) modelFor(n Node) (string, error) {
	candidates := slices.DeleteFunc(slices.Clone(a.present), func(o Node) bool { return o.Witness != n.Witness })
	if len(candidates) == 0 && !n.Witness {
		return "", fmt.Errorf("no folder in %s has a backend for %s: copy %s from a member to a folder with its name",
			a.folder.dir, n.Name, ConfigDir)
	}
	if len(candidates) == 0 {
		candidates = a.present // a witness can also copy a member
	}

	for _, candidate := range candidates {
		if candidate.Site == n.Site {
			return candidate.Name, nil
		}
	}
	return candidates[0].Name, nil
}

// Write creates the folders, and adds the nodes to the operator's environment. If it fails, it
// removes the folders.
func (a *Addition) Write() error {
	w := writer{Deployment: a.Deployment}
	for _, n := range a.Nodes {
		files, err := a.filesFor(n)
		if err == nil {
			err = w.node(n, a.folder.authority, files)
		}
		if err != nil {
			return w.undoAfter(err)
		}
	}
	return w.undoAfter(updateAddresses(a.Env, slices.Concat(a.present, a.Nodes)))
}

// filesFor returns the files that a new node gets from the folder of its model, including any that the operator has
// added there. It leaves out the model's own certificates and keys.
func (a *Addition) filesFor(n Node) (map[string][]byte, error) {
	model, errModel := config.Load(a.folder.file(n.Model, configFile))
	entries, err := os.ReadDir(a.folder.file(n.Model, ""))
	if err = cmp.Or(errModel, err); err != nil {
		return nil, err
	}

	files := map[string][]byte{}
	for _, entry := range entries {
		if entry.IsDir() {
			continue
		}
		if files[entry.Name()], err = userfile.Read(a.folder.file(n.Model, entry.Name()), userfile.MaxText); err != nil {
			return nil, err
		}
	}

	for _, own := range []string{model.TLS.Cert, model.TLS.Key, model.API.Cert, model.API.Key} {
		delete(files, filepath.Base(own))
	}

	if files[configFile], err = a.adapt(files[configFile], n); err != nil {
		return nil, err
	}
	_, err = config.Parse(n.Config, files[configFile])
	return files, err
}
