package gossip

import (
	"bufio"
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"github.com/lockstep-storage/lockstep/raftnode/internal/msgpack"
)

// Message types of memberlist, in the order of its net.go.
const (
	msgPing = iota
	msgIndirectPing
	msgAck
	msgSuspect
	msgAlive
	msgDead
	msgPushPull
	msgCompound
	_ // user message
	_ // compressed message
	msgEncrypt
	msgNack
	msgHasCRC
	msgError
)

// encryptionVersion is the version of memberlist's encryption that nodes use.
const encryptionVersion = 1

// maxStreamBytes limits the size of a message in a stream. The list of all nodes fits,
// even with MaxNames nodes and the longest metadata.
const maxStreamBytes = 256 << 10

var (
	errLongStream = fmt.Errorf("gossip stream is longer than %d bytes", maxStreamBytes)
	errKey        = errors.New("no gossip key decrypts the message")
	errMalformed  = errors.New("malformed gossip message")
)

// stateHead and stateNode have the same fields in the same order as memberlist's
// pushPullHeader and pushNodeState. So this check decodes each message exactly as
// memberlist does.
type (
	stateHead struct {
		Nodes, UserStateLen int
		Join                bool
	}
	stateNode struct {
		Name        string
		Addr        []byte
		Port        uint16
		Meta        []byte
		Incarnation uint32
		State       int
		Vsn         []uint8
	}
)

// nodeVersions is how many version numbers memberlist reads for each node. It does not
// check how many the message contains.
const nodeVersions = 6

// checkPacket rejects packets that no node sends. memberlist expands compressed messages
// without a limit, so one small packet could otherwise exhaust the memory. Some malformed
// packets would make memberlist panic.
func checkPacket(packet []byte, keys *memberlist.Keyring) error {
	if keys != nil {
		var err error
		if packet, err = decrypt(packet, nil, keys); err != nil {
			return err
		}
	}

	// Skip the type byte and the four bytes of a checksum.
	if len(packet) >= 5 && packet[0] == msgHasCRC {
		packet = packet[5:]
	}
	parts := [][]byte{packet}
	if len(packet) >= 2 && packet[0] == msgCompound {
		var err error
		if parts, err = splitCompound(int(packet[1]), packet[2:]); err != nil {
			return err
		}
	}

	for _, part := range parts {
		if err := checkType(part, msgPing, msgIndirectPing, msgAck, msgSuspect, msgAlive, msgDead, msgNack); err != nil {
			return err
		}
		if err := msgpack.Check(part[1:]); err != nil { //mutant:gossip-packet-with-a-false-length
			return err
		}
	}
	return nil
}

// splitCompound returns the parts of a compound message. Their lengths precede them.
func splitCompound(count int, packet []byte) (parts [][]byte, err error) {
	if len(packet) < 2*count {
		return nil, errMalformed
	}
	lengths := packet[:2*count]
	rest := packet[2*count:]
	for ; len(lengths) > 0; lengths = lengths[2:] {
		n := int(binary.BigEndian.Uint16(lengths))
		if n > len(rest) {
			return nil, errMalformed
		}
		parts = append(parts, rest[:n])
		rest = rest[n:]
	}
	return parts, nil
}

func checkType(message []byte, allowed ...byte) error {
	if len(message) == 0 {
		return errMalformed
	}
	if !slices.Contains(allowed, message[0]) { //mutant:gossip-compressed
		return fmt.Errorf("gossip message of type %d: no node sends it here", message[0])
	}
	return nil
}

// readMessage reads the message of a stream, checks it, and returns its original bytes.
// Like [checkPacket], it rejects messages that no node sends. It also rejects wrong
// lengths.
func readMessage(stream io.Reader, keys *memberlist.Keyring) (io.Reader, error) {
	var message bytes.Buffer
	limited := &io.LimitedReader{R: stream, N: maxStreamBytes}
	plain := io.TeeReader(bufio.NewReader(limited), &message)
	var err error
	if keys != nil {
		plain, err = decryptStream(plain, keys)
	}
	if err == nil {
		err = checkStream(plain)
	}
	var decoding interface{ Cause() error } // the errors of go-msgpack have no Unwrap
	streamTooLong := err != nil && limited.N == 0
	valueTooLong := errors.As(err, &decoding) && errors.Is(decoding.Cause(), msgpack.ErrTooLong)
	if streamTooLong || valueTooLong {
		err = errLongStream
	}
	return &message, err
}

func checkStream(r io.Reader) error {
	var kind [1]byte
	if _, err := io.ReadFull(r, kind[:]); err != nil {
		return err
	}
	if err := checkType(kind[:], msgPing, msgAck, msgPushPull, msgError); err != nil {
		return err
	}

	decoder := codec.NewDecoder(msgpack.NewReader(r, maxStreamBytes), &codec.MsgpackHandle{})
	if kind[0] != msgPushPull {
		return decoder.Decode(&struct{}{})
	}

	var head stateHead
	if err := decoder.Decode(&head); err != nil {
		return err
	}
	if head.UserStateLen != 0 {
		return errMalformed // nodes never send user state
	}
	for range head.Nodes {
		var node stateNode
		if err := decoder.Decode(&node); err != nil {
			return err
		}
		if len(node.Vsn) != nodeVersions {
			return errMalformed
		}
	}
	return nil
}

// decryptStream decrypts the message of a stream, which consists of a type, a length and the
// ciphertext.
func decryptStream(r io.Reader, keys *memberlist.Keyring) (io.Reader, error) {
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	if err := checkType(head[:], msgEncrypt); err != nil {
		return nil, err
	}
	length := int64(binary.BigEndian.Uint32(head[1:]))
	sealed, err := io.ReadAll(io.LimitReader(r, length)) // allocates only for bytes that arrive, whatever the length says
	if err != nil {
		return nil, err
	}
	if int64(len(sealed)) < length {
		return nil, io.ErrUnexpectedEOF
	}
	plain, err := decrypt(sealed, head[:], keys)
	return bytes.NewReader(plain), err
}

// decrypt decrypts a message with the first key that fits, as memberlist does. The
// message consists of a version, a nonce and the AES-GCM ciphertext. It rejects version
// 0, because memberlist panics on wrong padding there.
func decrypt(sealed, extra []byte, keys *memberlist.Keyring) ([]byte, error) {
	for _, key := range keys.GetKeys() {
		block, err := aes.NewCipher(key)
		if err != nil {
			return nil, err
		}
		aead, err := cipher.NewGCM(block)
		if err != nil {
			return nil, err
		}
		nonce := 1 + aead.NonceSize()
		if len(sealed) < nonce || sealed[0] != encryptionVersion {
			return nil, errMalformed
		}
		if plain, err := aead.Open(nil, sealed[1:nonce], sealed[nonce:], extra); err == nil {
			return plain, nil
		}
	}
	return nil, errKey
}
