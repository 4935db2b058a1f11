package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
	"github.com/lockstep-storage/lockstep/cmd/internal/node/seal"
)

// Write creates the files in a directory that is new or empty. If it fails, it removes them.
func (d *Deployment) Write() error {
	for _, n := range d.Nodes {
		if _, err := config.Parse(n.Config, d.configuration(n)); err != nil {
			return err
		}
	}
	if present, err := os.ReadDir(d.dir); len(present) > 0 || errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("%s is in use, and this command never overwrites a file: name a new or empty directory, or add nodes with --add", d.dir)
	}
	if err := os.MkdirAll(d.dir, 0o700); err != nil {
		return err
	}
	if err := closeToGroup(d.dir); err != nil {
		return err
	}
	w := writer{Deployment: d}
	return w.undoAfter(w.all())
}

// closeToGroup makes a directory private that the user has made with umask 002. The group could
// otherwise replace the operator's environment, which is a script.
func closeToGroup(dir string) error {
	info, err := os.Stat(dir)
	if err != nil || info.Mode().Perm()&0o022 != 0o020 {
		return err
	}
	if err := os.Chmod(dir, 0o700); err != nil {
		return fmt.Errorf("%w: name a new directory in it", err)
	}
	return nil
}

// writer remembers its directories, so that a failure removes no others.
type writer struct {
	*Deployment
	made []string
}

// undoAfter removes what was written, unless err is nil.
func (w *writer) undoAfter(err error) error {
	if err != nil {
		for _, dir := range w.made {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	return err
}

func (w *writer) mkdir(dir string) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	w.made = append(w.made, dir)
	return nil
}

func (w *writer) all() error {
	if err := w.mkdir(w.Authority); err != nil {
		return err
	}
	ca, err := tlsfiles.CreateAuthority(w.Authority, w.Name, tlsfiles.AuthorityDays)
	if err != nil {
		return err
	}
	gossip, err := tlsfiles.CreateGossipKey(w.Authority)
	if err != nil {
		return err
	}

	admin, err := json.Marshal(w.admin) // one line, as 'lockstep security token revoke' needs it
	if err != nil {
		return err
	}
	shared := map[string][]byte{tokensFile: fmt.Appendf(nil, "tokens:\n- %s\n", admin), seal.FirstFile: seal.NewFirst()}
	for _, path := range []string{ca.Cert, gossip.Key} {
		if shared[filepath.Base(path)], err = os.ReadFile(path); err != nil {
			return err
		}
	}

	authority, err := tlsfiles.OpenAuthority(w.Authority)
	if err != nil {
		return err
	}
	for _, n := range w.Nodes {
		shared[configFile] = w.configuration(n)
		if err := w.node(n, authority, shared); err != nil {
			return err
		}
	}

	if err := w.stores(); err != nil {
		return err
	}
	return secretfile.Create(w.Env, w.environment(), 0o600)
}

// stores creates the directories of the backup stores, which an agent never does.
func (w *writer) stores() error {
	if len(w.Stores) == 0 {
		return nil
	}
	if err := w.mkdir(filepath.Join(w.dir, sitesDir)); err != nil {
		return err
	}
	for _, dir := range w.Stores {
		if err := w.mkdir(dir); err != nil {
			return err
		}
	}
	return nil
}

// node writes the folder of a node: a new key, its certificate, and further files by name.
func (w *writer) node(n Node, authority *tlsfiles.Authority, files map[string][]byte) error {
	dir := filepath.Dir(n.Config)
	if err := w.mkdir(dir); err != nil {
		return err
	}
	if _, err := authority.Issue(dir, n.Name, []string{n.host}, tlsfiles.NodeDays); err != nil {
		return err
	}
	for name, content := range files {
		if err := secretfile.Create(filepath.Join(dir, name), content, 0o600); err != nil {
			return err
		}
	}
	return nil
}
