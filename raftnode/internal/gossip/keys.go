package gossip

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
)

// checkKeys rejects keys of a wrong length. Its error contains the position of the key,
// and never the key.
func checkKeys(keys [][]byte) error {
	for i, key := range keys {
		if n := len(key); n != 16 && n != 24 && n != 32 {
			return fmt.Errorf("gossip key %d of %d bytes: must be 16, 24 or 32 bytes long", i+1, n)
		}
	}
	return nil
}

// SetKeys replaces the keys that decrypt gossip. The first key also encrypts. A message
// that both the old and the new keys can decrypt stays readable throughout the change.
func (g *List) SetKeys(keys [][]byte) error {
	if err := checkKeys(keys); err != nil {
		return err
	}
	if (g.keys == nil) != (len(keys) == 0) {
		return errors.New("gossip key: whether gossip is encrypted changes only with a restart")
	}
	if g.keys == nil {
		return nil
	}
	for _, key := range keys {
		if err := g.keys.AddKey(key); err != nil {
			return fmt.Errorf("gossip key: %w", err)
		}
	}
	if err := g.keys.UseKey(keys[0]); err != nil {
		return fmt.Errorf("gossip key: %w", err)
	}
	return g.dropKeys(keys)
}

// dropKeys removes all keys except those in keep. memberlist's keyring removes a key in
// place, which races with its readers, unless the key is the last one. UseKey moves a key
// to the front. So dropKeys first calls UseKey for each key in keep, in reverse order,
// which leaves the unwanted keys at the end.
func (g *List) dropKeys(keep [][]byte) error {
	unwanted := func(old []byte) bool {
		return !slices.ContainsFunc(keep, func(key []byte) bool { return bytes.Equal(key, old) })
	}
	if !slices.ContainsFunc(g.keys.GetKeys(), unwanted) {
		return nil
	}

	for _, key := range slices.Backward(keep) {
		if err := g.keys.UseKey(key); err != nil {
			return fmt.Errorf("gossip key: %w", err)
		}
	}

	for _, old := range slices.Backward(slices.Clone(g.keys.GetKeys())) {
		if !unwanted(old) {
			return nil // all keys before it are wanted, too
		}
		if err := g.keys.RemoveKey(old); err != nil {
			return fmt.Errorf("gossip key: %w", err)
		}
	}
	return nil
}
