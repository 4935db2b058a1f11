package gossip

import (
	"bytes"
	"compress/lzw"
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/memberlist"
)

// encode encodes a message as memberlist does.
func encode(t *testing.T, kind byte, parts ...any) []byte {
	t.Helper()
	buf := bytes.NewBuffer([]byte{kind})
	for _, part := range parts {
		if err := codec.NewEncoder(buf, &codec.MsgpackHandle{}).Encode(part); err != nil {
			t.Fatal(err)
		}
	}
	return buf.Bytes()
}

// compressed returns a message that memberlist would expand to length bytes.
func compressed(t *testing.T, length int) []byte {
	t.Helper()
	var packed bytes.Buffer
	w := lzw.NewWriter(&packed, lzw.LSB, 8)
	if _, err := io.Copy(w, io.LimitReader(zeros{}, int64(length))); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return encode(t, 9, map[string]any{"Algo": 0, "Buf": packed.Bytes()})
}

// zeros is an endless reader of zeros.
type zeros struct{}

func (zeros) Read(b []byte) (int, error) {
	clear(b)
	return len(b), nil
}

// seal encrypts a message as memberlist's encryptPayload does.
func seal(t *testing.T, key, message, extra []byte) []byte {
	t.Helper()
	block, err := aes.NewCipher(key)
	if err != nil {
		t.Fatal(err)
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		t.Fatal(err)
	}
	nonce := make([]byte, aead.NonceSize())
	return aead.Seal(append([]byte{1}, nonce...), nonce, message, extra)
}

// sealStream encrypts a message for a stream.
func sealStream(t *testing.T, key, message []byte) []byte {
	t.Helper()
	const overhead = 1 + 12 + 16
	head := binary.BigEndian.AppendUint32([]byte{msgEncrypt}, uint32(len(message)+overhead)) //nolint:gosec // messages are short
	return append(head, seal(t, key, message, head)...)
}

// compound combines messages into one packet.
func compound(messages ...[]byte) []byte {
	packet := []byte{msgCompound, byte(len(messages))}
	for _, m := range messages {
		packet = binary.BigEndian.AppendUint16(packet, uint16(len(m))) //nolint:gosec // messages are short
	}
	return append(packet, bytes.Join(messages, nil)...)
}

// hostile returns messages that make memberlist panic or exhaust the memory.
func hostile(t *testing.T) map[string][]byte {
	t.Helper()
	node := func(versions int) stateNode { return stateNode{Name: "n", Vsn: make([]uint8, versions)} }
	return map[string][]byte{
		"compressed":                    compressed(t, 1<<20),
		"compressed, empty":             compressed(t, 0),
		"compressed within a compound":  compound(encode(t, msgPing, map[string]any{"SeqNo": 1}), compressed(t, 1<<20)),
		"compressed after a check sum":  append([]byte{msgHasCRC, 0, 0, 0, 0}, compressed(t, 1<<20)...),
		"compressed below a label":      append([]byte{244, 1, 'x'}, compressed(t, 1<<20)...),
		"user message without its text": encode(t, 8, map[string]any{"UserMsgLen": 1 << 62}),
		"state of users":                encode(t, msgPushPull, &stateHead{UserStateLen: 20 << 20}),
		"state without its nodes":       encode(t, msgPushPull, &stateHead{Nodes: 1 << 20}),
		"node without versions":         encode(t, msgPushPull, &stateHead{Nodes: 1, Join: true}, node(0)),
		"node with few versions":        encode(t, msgPushPull, &stateHead{Nodes: 2}, node(nodeVersions), node(2)),
		"time of 4 GiB":                 {msgPing, 0x81, 0xa1, 'x', 0xc9, 0xff, 0xff, 0xff, 0xff, 0xff},
		"nothing":                       {},
	}
}

// A node must not pass memberlist any message that makes it panic or exhaust the memory.
// That must hold for strangers and for machines with the gossip key.
func TestHostileGossipIsRefused(t *testing.T) {
	t.Parallel()
	key := bytes.Repeat([]byte{7}, 32)
	ring, err := memberlist.NewKeyring(nil, key)
	if err != nil {
		t.Fatal(err)
	}
	for name, message := range hostile(t) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if err := checkPacket(message, nil); err == nil {
				t.Error("a packet is taken")
			}
			if err := checkPacket(seal(t, key, message, nil), ring); err == nil {
				t.Error("an encrypted packet is taken")
			}
			if _, err := readMessage(bytes.NewReader(message), nil); err == nil {
				t.Error("a stream is taken")
			}
			if _, err := readMessage(bytes.NewReader(sealStream(t, key, message)), ring); err == nil {
				t.Error("an encrypted stream is taken")
			}
		})
	}
}

// Messages from nodes must pass unchanged. Messages without the key, or with the padding
// of an old version, must not pass.
func TestGossipIsPassedUnchanged(t *testing.T) {
	t.Parallel()
	key := bytes.Repeat([]byte{7}, 32)
	ring, err := memberlist.NewKeyring([][]byte{key}, bytes.Repeat([]byte{8}, 16)) // an old key must still work
	if err != nil {
		t.Fatal(err)
	}
	ping := encode(t, msgPing, map[string]any{"SeqNo": 1, "Node": "n"})
	state := encode(t, msgPushPull, &stateHead{Nodes: 1}, stateNode{Name: "n", Vsn: make([]uint8, nodeVersions)})
	for _, message := range [][]byte{ping, state} {
		for stream, keys := range map[string]*memberlist.Keyring{string(message): nil, string(sealStream(t, key, message)): ring} {
			passed, err := readMessage(strings.NewReader(stream), keys)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(passed); err != nil || string(got) != stream {
				t.Errorf("%q became %q: %v", stream, got, err)
			}
		}
	}
	sealed := seal(t, key, compound(ping, ping), nil)
	if err := checkPacket(sealed, ring); err != nil {
		t.Error(err)
	}
	sealed[0] = 0
	for _, packet := range [][]byte{sealed, ping, seal(t, bytes.Repeat([]byte{9}, 32), ping, nil)} {
		if err := checkPacket(packet, ring); err == nil {
			t.Errorf("%q is taken", packet)
		}
	}
	if _, err := readMessage(bytes.NewReader(state), ring); err == nil {
		t.Error("a plain stream is taken in spite of the key")
	}
}

// The transport must check the messages on both of its ports.
func TestGossipTransportDropsHostileMessages(t *testing.T) {
	t.Parallel()
	cfg := memberlist.DefaultLANConfig()
	cfg.BindAddr, cfg.BindPort, cfg.LogOutput = "127.0.0.1", 0, io.Discard
	transport, err := newTransport(cfg, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = transport.Shutdown() }()
	ping := encode(t, msgPing, map[string]any{"SeqNo": 1})
	send := func(network string, messages ...[]byte) {
		conn, err := (&net.Dialer{}).DialContext(t.Context(), network, net.JoinHostPort("127.0.0.1", strconv.Itoa(cfg.BindPort)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		for _, m := range messages {
			if _, err := conn.Write(m); err != nil {
				t.Fatal(err)
			}
		}
	}
	send("udp", compressed(t, 1<<20), ping)
	if got := <-transport.PacketCh(); !bytes.Equal(got.Buf, ping) {
		t.Errorf("memberlist gets %d bytes of type %d", len(got.Buf), got.Buf[0])
	}
	send("tcp", compressed(t, 1<<20))
	stream := <-transport.StreamCh()
	defer stream.Close()
	if err := stream.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if n, err := stream.Read(make([]byte, 1)); err == nil {
		t.Errorf("memberlist reads %d bytes of a compressed message", n)
	}
}
