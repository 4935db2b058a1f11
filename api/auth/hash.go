package auth

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/crypto/argon2"
)

// Parameters of new hashes: the minimum that OWASP's password storage cheat sheet
// recommends for argon2id. Tokens are random, so no hash makes them easier to guess. The
// hash only makes a stolen file useless.
const (
	hashMemory  = 19 * 1024 // KiB
	hashTime    = 2
	hashThreads = 1
	hashSalt    = 16
	hashSize    = 32
)

// Upper limits for the hashes in a file, which bound the memory and time of a check.
const (
	maxHashMemory  = 256 * 1024 // KiB
	maxHashTime    = 16
	maxHashThreads = 16
)

// parsedHash is a hash in the format of argon2's reference implementation:
// $argon2id$v=19$m=19456,t=2,p=1$salt$sum.
type parsedHash struct {
	memory, time uint32
	threads      uint8
	salt, sum    []byte
}

var errHash = errors.New("must be one of argon2id, as 'lockstep security token create' makes it")

func hash(token string) string {
	h := parsedHash{memory: hashMemory, time: hashTime, threads: hashThreads, salt: make([]byte, hashSalt)}
	_, _ = rand.Read(h.salt) // never fails, according to its documentation
	h.sum = h.compute(token, hashSize)
	encode := base64.RawStdEncoding.EncodeToString
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version, h.memory, h.time, h.threads, encode(h.salt), encode(h.sum))
}

// compute hashes a token with the salt and the parameters of h.
func (h parsedHash) compute(token string, size uint32) []byte {
	return argon2.IDKey([]byte(token), h.salt, h.time, h.memory, h.threads, size)
}

// parseHash parses a hash. Its errors never contain the input.
func parseHash(text string) (h parsedHash, err error) {
	parts := strings.Split(text, "$")
	if len(parts) != 6 || parts[0] != "" || parts[1] != "argon2id" || parts[2] != "v="+strconv.Itoa(argon2.Version) {
		return h, errHash
	}

	parameters := strings.Split(parts[3], ",")
	if len(parameters) != 3 {
		return h, errHash
	}
	memory, memoryOK := parseHashParameter(parameters[0], "m=", maxHashMemory)
	passes, passesOK := parseHashParameter(parameters[1], "t=", maxHashTime)
	threads, threadsOK := parseHashParameter(parameters[2], "p=", maxHashThreads)
	if !memoryOK || !passesOK || !threadsOK {
		return h, errHash
	}

	salt, saltOK := decodeHashBytes(parts[4], 8, 64)
	sum, sumOK := decodeHashBytes(parts[5], 16, 64)
	if !saltOK || !sumOK {
		return h, errHash
	}

	// The conversions are safe, because the limits are smaller than the types.
	return parsedHash{memory: uint32(memory), time: uint32(passes), threads: uint8(threads), salt: salt, sum: sum}, nil
}

// parseHashParameter parses a parameter such as "t=2", whose value must be from 1 to limit.
func parseHashParameter(text, prefix string, limit uint64) (value uint64, ok bool) {
	digits, hasPrefix := strings.CutPrefix(text, prefix)
	value, err := strconv.ParseUint(digits, 10, 32)
	return value, hasPrefix && err == nil && value >= 1 && value <= limit
}

// decodeHashBytes decodes a salt or a sum, which must have from minSize to maxSize bytes.
func decodeHashBytes(text string, minSize, maxSize int) (data []byte, ok bool) {
	data, err := base64.RawStdEncoding.Strict().DecodeString(text)
	return data, err == nil && len(data) >= minSize && len(data) <= maxSize
}

// verify reports whether text is the hash of token.
func verify(text, token string) bool {
	h, err := parseHash(text)
	if err != nil {
		return false
	}
	sum := h.compute(token, uint32(len(h.sum))) //nolint:gosec // at most 64
	return subtle.ConstantTimeCompare(sum, h.sum) == 1
}
