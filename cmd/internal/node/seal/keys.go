// Package seal encrypts the secrets that drivers report, such as CHAP passwords. Its keys are
// files in the data directories, so neither the log nor a snapshot reveals a secret. Without a
// [FirstFile], the first node that needs a key makes one, and hands it to the others.
package seal

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/atomicfile"
)

const (
	keySize = 32 // AES-256
	maxKeys = 64 // nodes make a second one only if they cannot ask each other
	suffix  = ".key"
)

// key is a secret key. Its file has it in hex.
type key [keySize]byte

func newKey() (k key) {
	_, _ = rand.Read(k[:]) // it never fails
	return k
}

func parseKey(text string) (k key, ok bool) {
	decoded, err := userfile.UTF8([]byte(text))
	if err != nil {
		return k, false
	}
	raw, err := hex.DecodeString(strings.TrimSpace(string(decoded)))
	return k, err == nil && len(raw) == keySize && copy(k[:], raw) > 0
}

func (k key) text() string { return hex.EncodeToString(k[:]) }

// id names a key without revealing it.
func (k key) id() string {
	sum := sha256.Sum256(k[:])
	return hex.EncodeToString(sum[:8])
}

func (k key) aead() (cipher.AEAD, error) {
	block, err := aes.NewCipher(k[:])
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// seal returns the key's id, a dot, and the encrypted secret in base64.
func (k key) seal(secret string) (string, error) {
	aead, err := k.aead()
	if err != nil {
		return "", err
	}
	return k.id() + "." + base64.RawURLEncoding.EncodeToString(aead.Seal(nil, nil, []byte(secret), nil)), nil
}

func (k key) unseal(sealed string) (string, error) {
	aead, err := k.aead()
	if err != nil {
		return "", err
	}
	raw, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(sealed, k.id()+"."))
	if err == nil {
		raw, err = aead.Open(nil, nil, raw, nil)
	}
	if err != nil {
		return "", fmt.Errorf("a secret under key %s is damaged: %w", k.id(), err)
	}
	return string(raw), nil
}

func idOf(sealed string) string {
	id, _, _ := strings.Cut(sealed, ".")
	return id
}

// Needed returns the ids of the keys of sealed texts, in order.
func Needed(sealed iter.Seq[string]) []string {
	ids := map[string]bool{}
	for text := range sealed {
		ids[idOf(text)] = true
	}
	return slices.Sorted(maps.Keys(ids))
}

// Dir returns the directory of the keys in a data directory.
func Dir(dataDir string) string { return filepath.Join(dataDir, "keys") }

// File returns the name of a key's file.
func File(id string) string { return id + suffix }

// Stored returns the ids of the keys in a data directory, in order.
func Stored(dataDir string) ([]string, error) {
	keys, err := readKeys(Dir(dataDir))
	return slices.Sorted(maps.Keys(keys)), err
}

// readKeys returns the keys in a directory by their ids, and what is wrong with the other files.
func readKeys(dir string) (map[string]key, error) {
	keys := map[string]key{}
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return keys, nil
	}
	for _, entry := range entries {
		if !strings.HasSuffix(entry.Name(), suffix) || len(keys) == maxKeys {
			continue
		}
		k, unread := readKey(filepath.Join(dir, entry.Name()))
		err = errors.Join(err, unread)
		if unread == nil {
			keys[k.id()] = k
		}
	}
	return keys, err
}

func readKey(path string) (key, error) {
	f, err := os.Open(path)
	if err != nil {
		return key{}, err
	}
	defer func() { _ = f.Close() }() // it was only read
	text, err := io.ReadAll(io.LimitReader(f, 4*keySize))
	k, ok := parseKey(string(text))
	if err == nil && !ok {
		err = notAKey(path)
	}
	return k, err
}

func notAKey(path string) error {
	return fmt.Errorf("%s is not a key of %d hex digits: copy it again", path, 2*keySize)
}

func writeKey(dir string, k key) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if err := atomicfile.Write(filepath.Join(dir, File(k.id())), []byte(k.text()+"\n")); err != nil {
		return err
	}
	return errors.Join(atomicfile.SyncDir(dir), atomicfile.SyncDir(filepath.Dir(dir)))
}
