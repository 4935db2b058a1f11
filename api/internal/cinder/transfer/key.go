package transfer

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1" //nolint:gosec // Cinder chose it, and HMAC needs no resistance to collisions
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"strings"

	"github.com/lockstep-storage/lockstep/fsm"
)

// keyLength is the most that Horizon's form takes. Such a key has 80 random bits, so a fast hash
// protects it.
const keyLength = 16

func newKey() string { return strings.ToLower(rand.Text()[:keyLength]) }

// hashOf returns what the log keeps of a key. The transfer's ID is the salt.
func hashOf(id, key string) string {
	sum := sha256.Sum256([]byte(id + "\x00" + key))
	return hex.EncodeToString(sum[:])
}

// importedPrefix begins the hash of a transfer that Cinder has made. The salt and the sum follow,
// with a colon between them.
const importedPrefix = "hmac-sha1:"

func importedHashOf(salt, key string) string {
	mac := hmac.New(sha1.New, []byte(salt))
	mac.Write([]byte(key))
	return importedPrefix + salt + ":" + hex.EncodeToString(mac.Sum(nil))
}

func opens(t *fsm.Transfer, key string) bool {
	hash := hashOf(t.ID, key)
	if rest, imported := strings.CutPrefix(t.KeyHash, importedPrefix); imported {
		salt, _, _ := strings.Cut(rest, ":")
		hash = importedHashOf(salt, key)
	}
	return subtle.ConstantTimeCompare([]byte(hash), []byte(t.KeyHash)) == 1
}
