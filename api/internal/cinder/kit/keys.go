package kit

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/lockstep-storage/lockstep/api/internal/web"
	"github.com/lockstep-storage/lockstep/fsm"
)

// Barbican keeps the keys of volumes and the certificates of images. It gives even an administrator no key
// of another project, so keys are made, copied and deleted with the token of the request. An empty token stands
// for the nodes' own account. An answer with a status of 4xx is a [*BarbicanRefusal].
type Barbican interface {
	Secret(ctx context.Context, token, id string) ([]byte, error)
	// Store keeps a new key, which the nodes may read too.
	Store(ctx context.Context, token string, key []byte) (id string, err error)
	// Share lets the nodes read a key.
	Share(ctx context.Context, token, id string) error
	// Release returns at once. When the work on a record has ended, it deletes those of the keys that no record names.
	Release(token, record string, keys ...string)
}

// namingBarbican is a [Barbican] that can name a new key.
type namingBarbican interface {
	StoreNamed(ctx context.Context, token, name string, key []byte) (id string, err error)
}

// BarbicanRefusal is an answer of Barbican that blames the request.
type BarbicanRefusal struct {
	Status  int // of HTTP
	Message string
}

// Error implements error.
func (r *BarbicanRefusal) Error() string {
	return fmt.Sprintf("Barbican answered %d: %s", r.Status, r.Message)
}

// Keys is one account's access to Barbican within a request. Its methods do nothing for an empty id, and
// their errors are faults for the caller.
type Keys struct {
	x     *Exchange
	token string
	name  string // of new keys

	spared string // the key whose spare the account may read, see [Keys.WithSpareOf]
}

// Keys returns the caller's.
func (x *Exchange) Keys() Keys {
	return Keys{x: x, token: cmp.Or(x.Credential(), "none")} // never the nodes' empty one
}

// NodeKeys returns those of the nodes' account.
func (x *Exchange) NodeKeys() Keys { return Keys{x: x} }

// ForVolume names new keys after a volume, so that they can be found if its record is lost.
func (k Keys) ForVolume(id string) Keys {
	k.name = volumeKeyName(id)
	return k
}

func volumeKeyName(volume string) string { return "volume-" + volume }

// ForCopy names new keys after a backup or an image of a volume.
func (k Keys) ForCopy(what, volume string) Keys {
	k.name = what + " of volume-" + volume
	return k
}

// keyBits returns the length of the keys of a type. A key is only the passphrase, so any length works.
func keyBits(e *fsm.Encryption) int64 { return min(max(e.KeySize, 256), 4096) }

// New makes the key for a volume of a type, if that is encrypted.
func (k Keys) New(t *fsm.VolumeType) (string, error) {
	if !t.Encrypted() {
		return "", nil
	}
	key := make([]byte, keyBits(&t.Encryption)/8)
	_, _ = rand.Read(key) // it never fails
	return k.store(key)
}

func (k Keys) store(key []byte) (id string, err error) {
	err = k.ask("store a key", func() error {
		if barbican, ok := k.x.Barbican.(namingBarbican); ok {
			id, err = barbican.StoreNamed(k.x.Context(), k.token, k.name, key)
		} else {
			id, err = k.x.Barbican.Store(k.x.Context(), k.token, key)
		}
		return err
	})
	return id, err
}

// Read returns a key or a certificate.
func (k Keys) Read(id string) (secret []byte, err error) {
	if id == "" {
		return nil, nil
	}
	err = k.ask("read the secret "+web.Cut(id), func() error {
		secret, err = k.x.Barbican.Secret(k.x.Context(), k.token, id)
		if spares, ok := k.x.Barbican.(sparingBarbican); ok && id == k.spared && isNotFound(err) {
			secret, err = spares.Spare(k.x.Context(), id)
		}
		return err
	})
	return secret, err
}

// Copy returns a new id for a key, so that each record can be deleted with its own.
func (k Keys) Copy(id string) (string, error) { return k.CopyTo(k, id) }

// CopyTo is like [Keys.Copy], for another account.
func (k Keys) CopyTo(to Keys, id string) (string, error) {
	key, err := k.Read(id)
	if err != nil || id == "" {
		return "", err
	}
	return to.store(key)
}

// CopyOver is like [Keys.Copy] for bytes that will overwrite a volume. It returns "" if the volume has that key
// already. Its present one may be lost, which is a reason to overwrite it.
func (k Keys) CopyOver(v *fsm.Volume, id string) (string, error) {
	key, err := k.Read(id)
	if err != nil || id == "" {
		return "", err
	}
	k.spared = "" // the volume needs a key that exists
	if present, _ := k.Read(v.KeyID); bytes.Equal(key, present) {
		return "", nil
	}
	return k.ForVolume(v.ID).store(key)
}

// Lend makes sure that the caller and the nodes can read a key. Those from Cinder are not shared yet.
func (k Keys) Lend(id string) error {
	if _, err := k.Read(id); err != nil { //mutant:decrypted-without-the-key
		return err
	}
	if _, err := k.x.NodeKeys().Read(id); err == nil {
		return nil
	}
	return k.ask("share the key "+id, func() error { return k.x.Barbican.Share(k.x.Context(), k.token, id) })
}

// Settle returns the outcome of a commit, and releases the keys that it may have made needless. After an
// unknown outcome they stay, because the entry may still arrive.
func (k Keys) Settle(outcome error, record string, keys ...string) error {
	if isKnown(outcome) { //mutant:key-of-a-late-volume-deleted
		k.Release(record, keys...)
	}
	return outcome
}

// isKnown reports whether a commit has succeeded, or can no longer succeed.
func isKnown(outcome error) bool {
	_, refused := errors.AsType[*fsm.Refusal](outcome)
	return outcome == nil || (refused && web.Final(outcome))
}

// maxPurgedKeysPerDeletion bounds the keys of purged volumes that one request releases.
const maxPurgedKeysPerDeletion = 64

// DeleteWithKeys commits the deletion of some volumes, and releases their present and retired keys. No other
// request releases a key that a volume has had, see [fsm.RetiredKey]. Record is the volume or its group.
func (x *Exchange) DeleteWithKeys(record string, volumes []string, commit func() error) error {
	// By default, Barbican lets only the project delete the keys that its purged volumes have left.
	ofOwner := x.State.PurgedKeysOf(x.Project, maxPurgedKeysPerDeletion)
	var ofNodes []string
	for _, id := range volumes {
		ofOwner = append(ofOwner, x.State.KeysOf(id)...)
		for _, retired := range x.State.RetiredKeysOf(id) {
			if retired.Cause == fsm.KeyTransferEnded {
				ofNodes = append(ofNodes, retired.KeyID)
			} else {
				ofOwner = append(ofOwner, retired.KeyID)
			}
		}
	}
	outcome := x.Keys().Settle(commit(), record, ofOwner...)
	return x.NodeKeys().Settle(outcome, record, ofNodes...)
}

// Release is [Barbican].Release.
func (k Keys) Release(record string, keys ...string) {
	if cmp.Or(keys...) != "" && k.x.Barbican != nil {
		k.x.Barbican.Release(k.token, record, keys...)
	}
}

func (k Keys) ask(what string, call func() error) error {
	if k.x.Barbican == nil {
		return web.BadRequest("Key manager error: this node cannot %s, because Barbican needs Keystone. Set auth.keystone in its configuration.", what)
	}
	err := call()
	switch r, refused := errors.AsType[*BarbicanRefusal](err); {
	case err == nil:
		return nil
	case refused && r.Status == http.StatusNotFound:
		return web.BadRequest("Key manager error: cannot %s, because Barbican does not have it. Use a backup or an image with another one.", what)
	case refused:
		return web.BadRequest("Key manager error: cannot %s. %s. Ask as a user of its project with Barbican's role creator or member.", what, web.Cut(strings.TrimSuffix(r.Error(), ".")))
	}
	k.x.Log.Warn("key service unavailable", "request", k.x.ID, "error", err)
	return web.NewFault(http.StatusServiceUnavailable, "Barbican does not answer, and the node's log says why. Repeat the request later.")
}
