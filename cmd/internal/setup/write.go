package setup

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/lockstep-storage/lockstep/cmd/internal/config"
	"github.com/lockstep-storage/lockstep/cmd/internal/secretfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/tlsfiles"
)

const tokensFile = "tokens.yaml"

// Write creates the files in a directory that is new or empty. If it fails, it removes them.
func (d *Deployment) Write() error {
	for _, n := range d.Nodes {
		if _, err := config.Parse(n.Config, d.configuration(n)); err != nil {
			return err
		}
	}
	if present, err := os.ReadDir(d.dir); len(present) > 0 || errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("%s is in use, and this command never overwrites a file: name a new or empty directory", d.dir)
	}
	if err := os.MkdirAll(d.dir, 0o700); err != nil {
		return err
	}
	w := writer{Deployment: d}
	err := w.all()
	if err != nil {
		for _, dir := range w.made {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}
	return err
}

// writer remembers its directories, so that a failure removes no others.
type writer struct {
	*Deployment
	made []string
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
	admin, err := json.Marshal(w.admin) // one line, as 'lockstep token revoke' needs it
	if err != nil {
		return err
	}
	shared := map[string][]byte{tokensFile: fmt.Appendf(nil, "tokens:\n- %s\n", admin)}
	for _, path := range []string{ca.Cert, gossip.Key} {
		if shared[filepath.Base(path)], err = os.ReadFile(path); err != nil {
			return err
		}
	}
	for _, n := range w.Nodes {
		if err := w.node(n, shared); err != nil {
			return err
		}
	}
	return secretfile.Create(w.Env, w.environment(), 0o600)
}

// node writes the folder of a node. shared has the files that all nodes get, by name.
func (w *writer) node(n Node, shared map[string][]byte) error {
	dir := filepath.Dir(n.Config)
	if err := w.mkdir(dir); err != nil {
		return err
	}
	own, err := tlsfiles.CreateCertificate(w.Authority, n.Name, []string{n.host, n.ip.String()}, tlsfiles.NodeDays)
	if err != nil {
		return err
	}
	// Left beside the authority, these files would stand in the way of a renewal.
	for _, path := range []string{own.Cert, own.Key} {
		if err := os.Rename(path, filepath.Join(dir, filepath.Base(path))); err != nil {
			return err
		}
	}
	for name, content := range shared {
		if err := secretfile.Create(filepath.Join(dir, name), content, 0o600); err != nil {
			return err
		}
	}
	return secretfile.Create(n.Config, w.configuration(n), 0o600)
}

func (d *Deployment) environment() []byte {
	var addresses []string
	for _, n := range d.Nodes {
		addresses = append(addresses, n.Address)
	}
	return fmt.Appendf(nil, `# This is the only copy of an administrator's token. Keep it secret.
export LOCKSTEP_ADDR=%s
export LOCKSTEP_CACERT=%s
export LOCKSTEP_TOKEN=%s
`, Quote(strings.Join(addresses, ",")), Quote(filepath.Join(d.dir, authorityDir, "ca.pem")), d.token)
}

var plainWord = regexp.MustCompile(`^[\w./:,@-]+$`)

// Quote returns text as one word of a shell.
func Quote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
