// Package luks reads and writes LUKS1 with aes-xts-plain64, as QEMU opens it for a server.
//
// qemu-img could do that only with whole files, and cryptsetup only as root. Here a volume is converted
// while it is copied, and its key never leaves the process.
package luks

import (
	"bytes"
	"crypto/aes"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha1" //nolint:gosec // the default of cryptsetup before 1.7
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"slices"

	"github.com/google/uuid"
	"golang.org/x/crypto/xts"
)

const (
	// Sector is the unit of encryption, in bytes.
	Sector = 512
	// HeaderSize is the number of bytes before the data of a new disk. The key slots of any disk lie within as many.
	HeaderSize = 2 << 20

	magic      = "LUKS\xba\xbe"
	slotOn     = 0x00ac71f3
	slotOff    = 0x0000dead
	stripes    = 4000
	masterSize = 64  // AES-256
	slotLength = 504 // sectors: the stripes of a master key, in whole pages
	// iterations is low, because the passphrase is a random key and cannot be guessed.
	iterations = 10_000
	// maxIterations bounds the work that a forged header can cause.
	maxIterations = 50_000_000
)

// ErrWrongKey means that the passphrase opens no slot.
var ErrWrongKey = errors.New("the key does not open the volume")

// header has the layout of the disk, in big-endian order.
type header struct {
	Magic              [6]byte
	Version            uint16
	Cipher, Mode, Hash [32]byte
	Payload            uint32 // first sector of the data
	KeyBytes           uint32
	Digest             [20]byte
	Salt               [32]byte
	Iterations         uint32
	UUID               [40]byte
	Slots              [8]slot
}

type slot struct {
	Active, Iterations uint32
	Salt               [32]byte
	Sector, Stripes    uint32
}

// Cipher converts the data of one disk. It may be used concurrently.
type Cipher struct {
	Offset int64 // of the data on the disk, in bytes

	xts *xts.Cipher
}

// Encrypt converts whole sectors in place. The offset counts from the beginning of the data.
func (c *Cipher) Encrypt(data []byte, offset int64) { eachSector(c.xts.Encrypt, data, offset) }

// Decrypt undoes [Cipher.Encrypt].
func (c *Cipher) Decrypt(data []byte, offset int64) { eachSector(c.xts.Decrypt, data, offset) }

func eachSector(convert func(dst, src []byte, sector uint64), data []byte, offset int64) {
	number := uint64(offset / Sector) //nolint:gosec // not negative
	for sector := range slices.Chunk(data, Sector) {
		convert(sector, sector, number)
		number++
	}
}

// Format returns the first [HeaderSize] bytes of a new disk, which has a master key of its own.
func Format(passphrase string) ([]byte, error) {
	h := header{Version: 1, Payload: HeaderSize / Sector, KeyBytes: masterSize, Iterations: iterations}
	copy(h.Magic[:], magic)
	copy(h.Cipher[:], "aes")
	copy(h.Mode[:], "xts-plain64")
	copy(h.Hash[:], "sha256")
	copy(h.UUID[:], uuid.NewString())
	for i := range uint32(len(h.Slots)) {
		h.Slots[i] = slot{Active: slotOff, Sector: 8 + i*slotLength, Stripes: stripes}
	}

	// Fill the first key slot with random stripes, which define the master key.
	first, head := &h.Slots[0], make([]byte, HeaderSize)
	first.Active, first.Iterations = slotOn, iterations
	material := head[first.Sector*Sector:][:masterSize*stripes]
	for _, random := range [][]byte{material, first.Salt[:], h.Salt[:]} { // random stripes merge into a random key
		_, _ = rand.Read(random) // it never fails
	}

	// Store a digest of the master key, and then encrypt the stripes with the passphrase.
	digest, err := h.digest(h.merge(material))
	if err != nil {
		return nil, err
	}
	copy(h.Digest[:], digest)
	lock, err := h.lockOf(first, passphrase)
	if err != nil {
		return nil, err
	}
	eachSector(lock.Encrypt, material, 0)
	_, err = binary.Encode(head, binary.BigEndian, &h)
	return head, err
}

// HasHeader reports whether a disk begins like one of LUKS1 or LUKS2.
func HasHeader(head []byte) bool { return bytes.HasPrefix(head, []byte(magic)) }

// Open returns the cipher of a disk, given its first [HeaderSize] bytes. They may be forged.
func Open(head []byte, passphrase string) (*Cipher, error) {
	var h header
	if _, err := binary.Decode(head, binary.BigEndian, &h); err != nil || string(h.Magic[:]) != magic || h.Version != 1 {
		return nil, errors.New("the volume has no header of LUKS1: if no server has ever used it, attach it once")
	}
	if text(h.Cipher) != "aes" || text(h.Mode) != "xts-plain64" || h.hash() == nil || !slices.Contains([]uint32{32, 48, 64}, h.KeyBytes) {
		return nil, fmt.Errorf("the volume has %q with %q: need aes-xts-plain64 with sha1, sha256 or sha512", text(h.Cipher)+"-"+text(h.Mode), text(h.Hash))
	}
	for _, s := range h.Slots {
		if s.Active != slotOn {
			continue
		}
		if c, err := h.unlock(&s, head, passphrase); !errors.Is(err, ErrWrongKey) {
			return c, err
		}
	}
	return nil, ErrWrongKey
}

func (h *header) unlock(s *slot, head []byte, passphrase string) (*Cipher, error) {
	from := int64(s.Sector) * Sector
	to := from + int64(h.KeyBytes)*stripes
	if s.Stripes != stripes || to > min(int64(len(head)), int64(h.Payload)*Sector) || max(s.Iterations, h.Iterations) > maxIterations {
		return nil, errors.New("the header of the volume is damaged: restore a backup")
	}
	lock, err := h.lockOf(s, passphrase)
	if err != nil {
		return nil, err
	}
	material := bytes.Clone(head[from:to])
	eachSector(lock.Decrypt, material, 0)
	master := h.merge(material)
	if digest, err := h.digest(master); err != nil || subtle.ConstantTimeCompare(digest, h.Digest[:]) != 1 {
		return nil, errors.Join(err, ErrWrongKey)
	}
	c, err := xts.NewCipher(aes.NewCipher, master)
	return &Cipher{Offset: int64(h.Payload) * Sector, xts: c}, err
}

func (h *header) hash() func() hash.Hash {
	return map[string]func() hash.Hash{"sha1": sha1.New, "sha256": sha256.New, "sha512": sha512.New}[text(h.Hash)]
}

func (h *header) digest(master []byte) ([]byte, error) {
	return pbkdf2.Key(h.hash(), string(master), h.Salt[:], int(h.Iterations), len(h.Digest))
}

// lockOf returns the cipher of a slot's stripes.
func (h *header) lockOf(s *slot, passphrase string) (*xts.Cipher, error) {
	key, err := pbkdf2.Key(h.hash(), passphrase, s.Salt[:], int(s.Iterations), int(h.KeyBytes))
	if err != nil {
		return nil, err
	}
	return xts.NewCipher(aes.NewCipher, key)
}

// merge returns the master key that is spread over some stripes. Between two stripes, each part of the sum
// is replaced by its hash.
func (h *header) merge(material []byte) []byte {
	key, sum := make([]byte, h.KeyBytes), h.hash()()
	for {
		material = material[subtle.XORBytes(key, key, material):]
		if len(material) == 0 {
			return key
		}
		var number uint32
		for part := range slices.Chunk(key, sum.Size()) {
			sum.Reset()
			_, _ = sum.Write(append(binary.BigEndian.AppendUint32(nil, number), part...)) // it never fails
			copy(part, sum.Sum(nil))
			number++
		}
	}
}

func text(field [32]byte) string { return string(bytes.TrimRight(field[:], "\x00")) }
