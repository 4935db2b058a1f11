package gossip

import (
	"bufio"
	"bytes"
	"compress/lzw"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"io"
	"net"
	"slices"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"

	"github.com/lockstep-storage/lockstep/raftnode/internal/identity"
	"github.com/lockstep-storage/lockstep/raftnode/internal/msgpack"
)

// FirstRelease returns the nodes of a deployment that the node at a gossip address lists, if
// that node runs the release df4a9ef. Only that release compresses its gossip. The result is
// empty after any other answer, and the error is set only if no answer came.
//
// The question names no node, so the other side learns nothing and changes nothing. Like all
// gossip, the result is a hint.
func FirstRelease(ctx context.Context, address, deployment string, keys [][]byte) ([]identity.Peer, error) {
	var ring *memberlist.Keyring
	if len(keys) > 0 {
		var err error
		if ring, err = memberlist.NewKeyring(keys, keys[0]); err != nil {
			return nil, err
		}
	}
	return firstRelease(ctx, address, deployment, ring)
}

func firstRelease(ctx context.Context, address, deployment string, keys *memberlist.Keyring) ([]identity.Peer, error) {
	question, err := emptyPushPull(keys)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // at the timeout, or on return
	if _, err := conn.Write(question); err != nil {
		return nil, err
	}
	answer := bufio.NewReader(io.LimitReader(conn, maxStreamBytes))
	if _, err := answer.Peek(1); err != nil {
		return nil, err
	}
	return compressedPeers(answer, deployment, keys), nil
}

// emptyPushPull returns a message that lists no node. The receiver answers with its own list.
func emptyPushPull(keys *memberlist.Keyring) ([]byte, error) {
	message := bytes.NewBuffer([]byte{msgPushPull})
	err := codec.NewEncoder(message, &codec.MsgpackHandle{}).Encode(stateHead{})
	if err != nil || keys == nil {
		return message.Bytes(), err
	}
	block, err := aes.NewCipher(keys.GetPrimaryKey())
	if err != nil {
		return nil, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, err
	}
	length := uint32(1 + message.Len() + aead.Overhead()) //nolint:gosec // a few bytes
	head := binary.BigEndian.AppendUint32([]byte{msgEncrypt}, length)
	return slices.Concat(head, []byte{encryptionVersion}, aead.Seal(nil, nil, message.Bytes(), head)), nil
}

// compressedPeers returns the nodes of a deployment in a compressed list, as far as it can be
// read. It expands at most maxStreamBytes.
func compressedPeers(r io.Reader, deployment string, keys *memberlist.Keyring) (peers []identity.Peer) {
	if keys != nil {
		var err error
		if r, err = decryptStream(r, keys); err != nil {
			return nil
		}
	}
	var compressed struct{ Buf []byte }
	if decoder, ok := decoderOf(r, msgCompressed); !ok || decoder.Decode(&compressed) != nil {
		return nil
	}
	expanded := lzw.NewReader(bytes.NewReader(compressed.Buf), lzw.LSB, 8)
	defer expanded.Close()
	var head stateHead
	decoder, ok := decoderOf(io.LimitReader(expanded, maxStreamBytes), msgPushPull)
	if !ok || decoder.Decode(&head) != nil {
		return nil
	}
	for range min(head.Nodes, MaxNames) {
		var node stateNode
		if decoder.Decode(&node) != nil {
			break
		}
		meta, err := identity.DecodeMeta(node.Meta)
		if err == nil && meta.Deployment == deployment && identity.ValidateName("node", node.Name) == nil {
			peers = append(peers, identity.Peer{ID: node.Name, Meta: meta})
		}
	}
	return peers
}

// decoderOf returns a decoder for the content of a message, if that is of the given type.
func decoderOf(r io.Reader, kind byte) (_ *codec.Decoder, ok bool) {
	var is [1]byte
	if _, err := io.ReadFull(r, is[:]); err != nil || is[0] != kind {
		return nil, false
	}
	return codec.NewDecoder(msgpack.NewReader(r, maxStreamBytes), &codec.MsgpackHandle{}), true
}
