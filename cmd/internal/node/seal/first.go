package seal

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// FirstFile is the name of the key that a deployment gets at its setup. It lies beside a node's
// TLS key. So the operator has a copy, and the key survives the loss of all data directories.
const FirstFile = "secrets.key"

// NewFirst returns the content of a new [FirstFile].
func NewFirst() []byte { return []byte(newKey().text() + "\n") }

// First is the key in a [FirstFile]. Its zero value stands for a node without that file.
type First struct{ key *key }

// ReadFirst reads the [FirstFile] beside a TLS key, if the node has both.
func ReadFirst(tlsKey string) (First, error) {
	path := filepath.Join(filepath.Dir(tlsKey), FirstFile)
	if _, err := os.Lstat(path); tlsKey == "" || errors.Is(err, fs.ErrNotExist) {
		return First{}, nil
	}
	text, err := secretfile.ReadText(path)
	if err != nil {
		return First{}, fmt.Errorf("key for the secrets of drivers: %w", err)
	}
	k, ok := parseKey(text)
	if !ok {
		return First{}, notAKey(path)
	}
	return First{&k}, nil
}

// IDs returns the id of the key, or none.
func (f First) IDs() []string {
	if f.key == nil {
		return nil
	}
	return []string{f.key.id()}
}

// Store puts the key into a data directory that lacks it, where every release finds it.
func (f First) Store(dataDir string) error {
	if f.key == nil {
		return nil
	}
	if k, err := readKey(filepath.Join(Dir(dataDir), File(f.key.id()))); err == nil && k == *f.key {
		return nil
	}
	return writeKey(Dir(dataDir), *f.key)
}
