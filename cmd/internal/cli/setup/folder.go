package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/tlsfiles"
)

// folder is a directory that [Deployment.Write] has filled.
type folder struct {
	dir       string
	authority *tlsfiles.Authority
	nodes     []string // those with a folder that holds their certificate
}

func openFolder(dir string) (f folder, err error) {
	f.dir = dir
	f.authority, err = tlsfiles.OpenAuthority(filepath.Join(dir, authorityDir))
	if errors.Is(err, fs.ErrNotExist) {
		return f, fmt.Errorf("%w: name the directory that 'lockstep init' wrote", err)
	}
	if err != nil {
		return f, err
	}
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if _, err := os.Stat(f.certificate(entry.Name())); err == nil || errors.Is(err, fs.ErrPermission) {
			f.nodes = append(f.nodes, entry.Name())
		}
	}
	if err == nil && len(f.nodes) == 0 {
		err = fmt.Errorf("%s has no folder of a node: copy %s from each node to %s", dir, ConfigDir, filepath.Join(dir, "NODE"))
	}
	return f, err
}

func (f folder) file(node, name string) string  { return filepath.Join(f.dir, node, name) }
func (f folder) certificate(node string) string { return f.file(node, node+".pem") }
