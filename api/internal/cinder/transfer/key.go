package transfer

import (
	"crypto/rand"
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

func opens(t *fsm.Transfer, key string) bool {
	return subtle.ConstantTimeCompare([]byte(hashOf(t.ID, key)), []byte(t.KeyHash)) == 1
}
