package tlsfiles

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"fmt"

	"github.com/lockstep-storage/lockstep/api/text/userfile"
	"github.com/lockstep-storage/lockstep/cmd/internal/files/secretfile"
)

// gossipKeySize selects AES-256.
const gossipKeySize = 32

// ReadGossipKeys reads the gossip keys, one base64 line each. Gossip encrypts with the
// first key and decrypts with any of them. Lines that begin with # are comments.
func ReadGossipKeys(path string) ([][]byte, error) {
	content, err := secretfile.Read(path)
	if err != nil {
		return nil, err
	}
	if content, err = userfile.Text(content); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	keys, err := parseGossipKeys(content)
	if err != nil {
		return nil, fmt.Errorf("%s:%w", path, err)
	}
	return keys, nil
}

// parseGossipKeys never quotes a line in an error: the line may be a key with a single
// typo.
func parseGossipKeys(content []byte) (keys [][]byte, err error) {
	line := 0
	for text := range bytes.Lines(content) {
		line++
		text = bytes.TrimSpace(text)
		if len(text) == 0 || text[0] == '#' {
			continue
		}
		key, err := base64.StdEncoding.Strict().DecodeString(string(text))
		if err != nil || len(key) != gossipKeySize {
			return nil, fmt.Errorf("%d: must be %d bytes in base64, as 'lockstep security tls gossip-key create' creates them", line, gossipKeySize)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("1: has no key: 'lockstep security tls gossip-key create' creates one")
	}
	return keys, nil
}

func newGossipKey() string {
	key := make([]byte, gossipKeySize)
	_, _ = rand.Read(key) // rand.Read never returns an error
	return base64.StdEncoding.EncodeToString(key)
}
