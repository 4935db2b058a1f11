package session

import (
	"bytes"
	"cmp"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"time"
)

const (
	secretSize  = 32 // AES-256
	keyLifetime = 2 * Lifetime

	// With these bounds, all keys and logouts fit into one request of a node.
	maxKeys          = 16
	maxLogouts       = 2048 // of one key
	maxLogoutsOfUser = 32   // of one key

	formatVersion = 1
)

// errMalformed does not quote its input, which has secrets.
var errMalformed = errors.New("the list of session keys is malformed, or of a later release")

// key encrypts the sessions that begin in the first half of its life, and holds their logouts.
type key struct {
	Secret  []byte `json:"secret"`
	Expires int64  `json:"expires"` // in Unix seconds

	// Logouts has the newest serials that each user has ended, in ascending order. A full list also
	// ends all lower serials. So a user who logs out very often ends only that user's older sessions.
	Logouts map[string][]int64 `json:"logouts,omitempty"`

	// Retired ends all sessions of the key. It replaces more than maxLogouts.
	Retired bool `json:"retired,omitempty"`
}

func newKey(now time.Time) *key {
	k := &key{Secret: make([]byte, secretSize), Expires: now.Add(keyLifetime).Unix()}
	_, _ = rand.Read(k.Secret) // it never fails
	return k
}

// digest names a key or a user, in 16 characters.
func digest(of []byte) string {
	sum := sha256.Sum256(of)
	return hex.EncodeToString(sum[:8])
}

func (k *key) id() string { return digest(k.Secret) }

func (k *key) aead() (cipher.AEAD, error) {
	block, err := aes.NewCipher(k.Secret)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// isCurrent is also false for a key from a clock that was far ahead, which would hold its place for too long.
func (k *key) isCurrent(now time.Time) bool {
	return k.Expires > now.Unix() && k.Expires <= now.Add(2*keyLifetime).Unix()
}

func (k *key) hasEnded(user string, serial int64) bool {
	ended := k.Logouts[user]
	if len(ended) == maxLogoutsOfUser && serial < ended[0] { //mutant:forgotten-logout-revives
		return true
	}
	return k.Retired || slices.Contains(ended, serial)
}

// merge adds the logouts of another copy of the key, and reports whether any was new. The result does
// not depend on the order of merges, so all nodes arrive at the same.
func (k *key) merge(other *key) (changed bool) {
	if k.Retired {
		return false
	}
	if k.Logouts == nil {
		k.Logouts = map[string][]int64{}
	}
	for user, serials := range other.Logouts {
		all := slices.Concat(k.Logouts[user], serials)
		slices.Sort(all)
		all = slices.Compact(all)
		newest := all[max(0, len(all)-maxLogoutsOfUser):]
		if !slices.Equal(newest, k.Logouts[user]) {
			k.Logouts[user] = slices.Clone(newest)
			changed = true
		}
	}

	count := 0
	for _, serials := range k.Logouts {
		count += len(serials)
	}
	if other.Retired || count > maxLogouts {
		k.Retired = true
		k.Logouts = nil
		return true
	}
	return changed
}

// keyring holds keys by their IDs.
type keyring map[string]*key

// newestFirst returns the keys in an order that is the same on all nodes.
func (r keyring) newestFirst() []*key {
	return slices.SortedFunc(maps.Values(r), func(a, b *key) int {
		return cmp.Or(cmp.Compare(b.Expires, a.Expires), bytes.Compare(a.Secret, b.Secret))
	})
}

// merge adds keys with their logouts, drops those that are too old or too many, and reports whether
// the keyring has gained anything.
func (r keyring) merge(others []*key, now time.Time) (changed bool) {
	gained := map[string]bool{}
	for _, other := range others {
		id := other.id()
		if r[id] == nil {
			r[id] = &key{Secret: other.Secret, Expires: other.Expires}
			gained[id] = true
		}
		if r[id].merge(other) {
			gained[id] = true
		}
	}

	kept := 0
	for _, k := range r.newestFirst() {
		if !k.isCurrent(now) || kept == maxKeys {
			delete(r, k.id())
			continue
		}
		kept++
		changed = changed || gained[k.id()]
	}
	return changed
}

// document is the form of a keyring in a file and between nodes.
type document struct {
	Version int    `json:"version"`
	Keys    []*key `json:"keys"`
}

func (r keyring) encode() []byte {
	text, _ := json.Marshal(document{Version: formatVersion, Keys: r.newestFirst()}) //nolint:errchkjson // these types always have a form
	return text
}

func decode(text []byte) ([]*key, error) {
	var d document
	if json.Unmarshal(text, &d) != nil || d.Version != formatVersion || len(d.Keys) > maxKeys {
		return nil, errMalformed
	}
	for _, k := range d.Keys {
		if k == nil || len(k.Secret) != secretSize {
			return nil, errMalformed
		}
		for user := range k.Logouts {
			if len(user) != len(digest(nil)) {
				return nil, errMalformed
			}
		}
	}
	return d.Keys, nil
}
